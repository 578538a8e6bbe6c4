/**
 * Input of one connection that can't run yet: an incomplete command, or complete ones behind a
 * command that waits for its shard. `placeInput` puts it on the heap or into the arena, and
 * `InputAllowance` bounds both for a whole thread.
 */

import { frameEnd } from './frame.ts';
import { HeldBuffer } from './held-buffer.ts';
import type { InputAllowance, Place } from './input-allowance.ts';
import { inputLimits } from './limits.ts';
import { placeInput } from './place-input.ts';

export class HeldInput {
  readonly #buffer: HeldBuffer;
  readonly #isStranger: () => boolean;

  /**
   * `isWhole`: whether the bytes begin with a whole command, which waits for its shard.
   * `isStranger`: whether the client has not logged in.
   */
  constructor(allowance: InputAllowance, isWhole: () => boolean, isStranger = () => false) {
    this.#isStranger = isStranger;
    this.#buffer = new HeldBuffer(allowance, isWhole);
  }

  get length(): number {
    return this.#buffer.length;
  }

  /** Arena address of the bytes, or 0 while they are on the heap. */
  get address(): number {
    return this.#buffer.address;
  }

  get place(): Place {
    return this.#buffer.address === 0 ? 'heap' : 'arena';
  }

  /** Bytes of the buffer in that place. */
  get roomBytes(): number {
    return this.#buffer.roomBytes;
  }

  /**
   * Why the last bytes were not added. True: data uses the whole budget. False: other waiting
   * commands use their share.
   */
  get memoryIsFull(): boolean {
    return this.#buffer.memoryIsFull;
  }

  /**
   * Adds bytes. `needed` is the length of the incomplete command, in bytes, as far as it is known.
   * Returns false if there is no room; then nothing was added.
   */
  append(bytes: Uint8Array, needed = 0): boolean {
    if (!this.reserve(bytes.length, needed)) {
      return false;
    }
    const length = this.length + bytes.length;
    this.view(0, length).set(bytes, this.length);
    this.#buffer.length = length;
    return true;
  }

  /** Makes room for this many more bytes. Returns false if a bound is reached. */
  reserve(bytes: number, needed = 0): boolean {
    const length = this.length + bytes;
    if (length <= this.roomBytes) return true;
    return placeInput(this.#buffer, { length, needed, isStranger: this.#isStranger() });
  }

  /** Returns bytes [start, end). The view is valid until the next change. */
  view(start: number, end: number): Uint8Array {
    return this.#buffer.view(start, end);
  }

  /** Removes the first `count` bytes. */
  drop(count: number): void {
    if (count === 0) {
      return;
    }
    const rest = this.length - count;
    if (rest > 0) {
      this.view(0, this.length).copyWithin(0, count);
    }
    this.#buffer.length = rest;
    if (rest === 0) {
      // A small buffer remains, so that a stream of small commands allocates nothing.
      this.#buffer.releaseMemory(inputLimits.heldKeptBytesMax);
    }
  }

  /** The first command, which must be complete. The view is valid until the next change. */
  get firstCommand(): Uint8Array {
    return this.view(0, this.#commandEnd());
  }

  /** Removes the first command, which must be complete. */
  dropCommand(): void {
    this.drop(this.#commandEnd());
  }

  /** Replaces the first command, which must be complete. Returns false if there is no room. */
  replaceCommand(command: Uint8Array): boolean {
    const end = this.#commandEnd();
    const length = this.length;
    const growth = command.length - end;
    if (growth > 0 && !this.reserve(growth)) return false;
    const bytes = this.view(0, Math.max(length, length + growth));
    bytes.copyWithin(command.length, end, length);
    bytes.set(command);
    this.#buffer.length = length + growth;
    return true;
  }

  #commandEnd(): number {
    const end = frameEnd(this.view(0, this.length), 0, this.length);
    if (end < 0) {
      throw new Error('a command that waits is not whole');
    }
    return end;
  }

  /** Moves all bytes to the start of `target`, which must be large enough. Returns their number. */
  moveTo(target: Uint8Array): number {
    const length = this.length;
    target.set(this.view(0, length));
    this.drop(length);
    return length;
  }

  free(): void {
    this.#buffer.length = 0;
    this.#buffer.releaseMemory(0);
  }
}
