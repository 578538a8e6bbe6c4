/** Received bytes that wait in blocks of the arena (`spooling-socket.ts`). */
import type { ByteSocket } from '../sockets/byte-socket.ts';
import { inputLimits } from './limits.ts';
import type { SpoolMemory } from './spool-memory.ts';

const { spoolBlockBytes } = inputLimits;

/** A queue of bytes. */
export class InputSpool {
  readonly owner: Pick<ByteSocket, 'destroy'>;
  readonly #memory: SpoolMemory;
  readonly #blocks: Uint8Array[] = [];
  /** The range of the bytes, counted from the beginning of the first block. */
  #start = 0;
  #end = 0;

  constructor(memory: SpoolMemory, owner: InputSpool['owner']) {
    this.owner = owner;
    this.#memory = memory;
  }

  get length(): number {
    return this.#end - this.#start;
  }

  /** Makes room for this many more bytes. Returns false if a bound is reached. */
  reserveBytes(bytes: number): boolean {
    while (this.#end + bytes > this.#blocks.length * spoolBlockBytes) {
      const block = this.#memory.allocateBlock(this);
      if (block === undefined) return false;
      this.#blocks.push(block);
    }
    return true;
  }

  /** Copies the chunk. Returns false if there is no room. */
  appendChunk(chunk: Uint8Array): boolean {
    if (!this.reserveBytes(chunk.length)) return false;
    for (let at = 0; at < chunk.length;) {
      const room = this.#viewBlock(this.#end, chunk.length - at);
      room.set(chunk.subarray(at, at + room.length));
      at += room.length;
      this.#end += room.length;
    }
    return true;
  }

  /** Removes the first bytes and passes them to `receive`. They are valid only during that call. */
  removeChunk(bytesMax: number, receive: (chunk: Uint8Array) => void): void {
    const chunk = this.#viewBlock(this.#start, Math.min(bytesMax, this.length));
    this.#start += chunk.length;
    receive(chunk);
    if (this.#start < spoolBlockBytes) return;
    this.#freeBlocks(1);
    this.#start = 0;
    this.#end -= spoolBlockBytes;
  }

  free(): void {
    this.#freeBlocks(this.#blocks.length);
    this.#start = 0;
    this.#end = 0;
  }

  #freeBlocks(count: number): void {
    for (const block of this.#blocks.splice(0, count)) this.#memory.freeBlock(this, block);
  }

  /** Returns the bytes from a position on, at most to the end of their block. */
  #viewBlock(position: number, bytesMax: number): Uint8Array {
    const block = this.#blocks[Math.floor(position / spoolBlockBytes)];
    if (block === undefined) throw new Error(`the spool has no block for byte ${position}`);
    const offset = position % spoolBlockBytes;
    return block.subarray(offset, offset + bytesMax);
  }
}
