/** Wakes a thread whose clients wait for elements, when some have arrived (assembly/twin/cell.ts). */
import { addressOfWord } from './shared-words.ts';
import type { Arena } from './types.ts';

/** The number of threads that wait, and what they wait on. */
const waiters = addressOfWord('arrivalWaiters') >> 2;
const event = addressOfWord('arrivalEvent') >> 2;

export class ArrivalWake {
  readonly #words: Int32Array;
  readonly #onArrival: () => void;
  #listens = false;

  constructor({ memory }: Pick<Arena, 'memory'>, onArrival: () => void) {
    this.#words = new Int32Array(memory.buffer);
    this.#onArrival = onArrival;
  }

  /** Calls `onArrival` once, after the next arrival. */
  listen(): void {
    if (this.#listens) return;
    const words = this.#words;
    const seen = Atomics.load(words, event);
    Atomics.add(words, waiters, 1);
    const waited = Atomics.waitAsync(words, event, seen);
    this.#listens = true;
    void Promise.resolve(waited.value).then(() => {
      Atomics.sub(words, waiters, 1);
      // Many arrivals must not starve the sockets.
      setImmediate(() => {
        this.#listens = false;
        this.#onArrival();
      });
    });
  }
}
