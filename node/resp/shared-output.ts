/**
 * The parts of one connection's unsent output that other connections send, too. Their memory counts only once in
 * the bound of the thread. Otherwise one long message for many subscribers would disconnect some of them.
 */
import { limits } from '../sockets/limits.ts';
import type { UnsentReplies } from './unsent-replies.ts';

export class SharedOutput {
  readonly #unsent: UnsentReplies;
  /** `start`: the offset of the part in all output of the connection. The bound of the thread limits their number. */
  readonly #parts: { readonly bytes: Uint8Array; readonly start: number }[] = [];
  #bytes = 0;

  constructor(unsent: UnsentReplies) {
    this.#unsent = unsent;
  }

  /** Memory of the objects that refer to the parts. */
  get objectBytes(): number {
    return this.#parts.length * limits.chunkObjectBytes;
  }

  addPart(bytes: Uint8Array, start: number): void {
    this.#parts.push({ bytes, start });
    this.#bytes += bytes.length;
    this.#unsent.share(bytes, 1);
  }

  /** Releases the parts that end at or before this offset. Returns the shared bytes behind it. */
  releaseSent(offset: number): number {
    for (let first = this.#parts[0]; first !== undefined; first = this.#parts[0]) {
      const { bytes, start } = first;
      if (offset < start + bytes.length) return this.#bytes - Math.max(0, offset - start);
      this.#parts.shift();
      this.#bytes -= bytes.length;
      this.#unsent.share(bytes, -1);
    }
    return 0;
  }

  releaseAll(): void {
    this.releaseSent(Number.POSITIVE_INFINITY);
  }
}
