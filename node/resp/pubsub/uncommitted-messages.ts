/** Counts the messages of one thread's scripts and transactions that wait for a commit. */
import { serverLimits } from '../../runtime/limits.ts';

export class UncommittedMessages {
  readonly #bytesMax: number;
  #counted = { bytes: 0 };

  constructor(bytesMax: number) {
    this.#bytesMax = bytesMax;
  }

  /** Commands must wait, because each further one can add megabytes. */
  get isFull(): boolean {
    return this.#counted.bytes > this.#bytesMax;
  }

  /** Returns the function that removes these bytes again. */
  addBytes(bytes: number): () => void {
    const counted = this.#counted;
    counted.bytes += bytes;
    if (this.isFull) {
      // A commit can be stuck for as long as the API server is away. Its shard accepts no more writes meanwhile.
      setTimeout(() => {
        if (this.#counted === counted) this.#counted = { bytes: 0 };
      }, serverLimits.uncommittedPauseMs).unref();
    }
    return () => {
      counted.bytes -= bytes;
    };
  }
}
