/**
 * Input that sockets read directly into the arena, where the engine can parse it. A copy of it would cost more than the
 * engine needs for a value of some hundred bytes, because copies into shared memory are slow.
 */
import type { Engine } from '../engine/types.ts';
import { limits } from '../sockets/limits.ts';
import { ReadBuffer } from '../sockets/read-buffer.ts';
import type { HeldInput } from './held-input.ts';
import { inputLimits } from './limits.ts';

const { heldBeforeBytes } = inputLimits;

export class ReceivedInput {
  /** All sockets of the thread read here. Undefined if the arena has no room for it. */
  readonly buffer: ReadBuffer | undefined;
  readonly #engine: Engine;

  constructor(engine: Engine) {
    this.#engine = engine;
    const address = engine.allocateBuffer(heldBeforeBytes + limits.inputBytes);
    if (address === 0) return;
    this.buffer = new ReadBuffer(engine.view(address + heldBeforeBytes, limits.inputBytes));
  }

  /**
   * Puts the stored bytes of a connection before a received chunk, and returns their arena address. Both together must
   * fit into the input window of the engine.
   */
  join(held: HeldInput, chunk: Uint8Array): number {
    const { input } = this.#engine;
    if (this.#isInArena(chunk) && held.length <= heldBeforeBytes) {
      const start = chunk.byteOffset - held.length;
      if (held.length > 0) held.moveTo(this.#engine.view(start, held.length));
      return start;
    }
    const at = held.length === 0 ? 0 : held.moveTo(input);
    input.set(chunk, at);
    return input.byteOffset;
  }

  #isInArena(chunk: Uint8Array): boolean {
    const own = this.buffer?.bytes;
    if (own === undefined || chunk.buffer !== own.buffer) return false;
    return chunk.byteOffset >= own.byteOffset && chunk.byteOffset < own.byteOffset + own.length;
  }
}
