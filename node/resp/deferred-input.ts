/**
 * Input behind a command that waits, if the buffer of that command can't grow. A full node has no room for
 * a second copy of a long command, but the heap has room for the chunk that was already read.
 */
import { copyChunks } from '../sockets/compact-chunks.ts';
import type { InputAllowance } from './input-allowance.ts';

const nothing = new Uint8Array(0);

export class DeferredInput {
  readonly #allowance: InputAllowance;
  #bytes: Uint8Array = nothing;

  constructor(allowance: InputAllowance) {
    this.#allowance = allowance;
  }

  get length(): number {
    return this.#bytes.length;
  }

  /** Copies the chunk. Returns false if there is no room. */
  appendChunk(chunk: Uint8Array): boolean {
    if (!this.#allowance.takeBytes('heap', chunk.length, true)) return false;
    this.#bytes = copyChunks([this.#bytes, chunk]);
    return true;
  }

  /** Returns all bytes, and releases their room. */
  removeBytes(): Uint8Array {
    const bytes = this.#bytes;
    this.#bytes = nothing;
    this.#allowance.giveBack('heap', bytes.length);
    return bytes;
  }
}
