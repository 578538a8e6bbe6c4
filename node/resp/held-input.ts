/**
 * Input of one connection that can't run yet: an incomplete command, or complete ones behind a
 * command that waits for its shard. Long input is in a buffer of the arena, and short input on the
 * heap while that has room. `InputAllowance` bounds both for a whole thread.
 */

import { frameEnd } from './frame.ts';
import type { InputAllowance, Place } from './input-allowance.ts';
import { inputLimits } from './limits.ts';

const nothing = new Uint8Array(0);

export class HeldInput {
  readonly #allowance: InputAllowance;
  readonly #isWhole: () => boolean;
  readonly #isStranger: () => boolean;
  #local = nothing;
  #address = 0;
  #capacity = 0;
  #length = 0;
  /** How often a buffer in the arena has replaced another one since the bytes began. */
  #growths = 0;
  #memoryIsFull = false;
  /** The heap was full when an incomplete command last needed it. That command can then also wait in the arena. */
  #isDisplaced = false;

  /**
   * `isWhole`: whether the bytes begin with a whole command, which waits for its shard.
   * `isStranger`: whether the client has not logged in.
   */
  constructor(allowance: InputAllowance, isWhole: () => boolean, isStranger = () => false) {
    this.#isStranger = isStranger;
    this.#allowance = allowance;
    this.#isWhole = isWhole;
  }

  get length(): number {
    return this.#length;
  }

  /** Arena address of the bytes, or 0 while they are on the heap. */
  get address(): number {
    return this.#address;
  }

  get place(): Place {
    return this.#address === 0 ? 'heap' : 'arena';
  }

  /** Bytes of the buffer in that place. */
  get roomBytes(): number {
    return this.#address === 0 ? this.#local.length : this.#capacity;
  }

  /** Bytes of the buffer in the arena. */
  get capacity(): number {
    return this.#capacity;
  }

  /**
   * Why the last bytes were not added. True: data uses the whole budget. False: other waiting
   * commands use their share.
   */
  get memoryIsFull(): boolean {
    return this.#memoryIsFull;
  }

  /**
   * Adds bytes. `needed` is the length of the incomplete command, in bytes, as far as it is known.
   * Returns false if there is no room; then nothing was added.
   */
  append(bytes: Uint8Array, needed = 0): boolean {
    if (!this.reserve(bytes.length, needed)) {
      return false;
    }
    const length = this.#length + bytes.length;
    this.view(0, length).set(bytes, this.#length);
    this.#length = length;
    return true;
  }

  /** Makes room for this many more bytes. Returns false if a bound is reached. */
  reserve(bytes: number, needed = 0): boolean {
    const length = this.#length + bytes;
    return length <= this.roomBytes || this.#grow(length, needed);
  }

  /** Returns bytes [start, end). The view is valid until the next change. */
  view(start: number, end: number): Uint8Array {
    return this.#address === 0
      ? this.#local.subarray(start, end)
      : this.#allowance.engine.view(this.#address + start, end - start);
  }

  /** Removes the first `count` bytes. */
  drop(count: number): void {
    if (count === 0) {
      return;
    }
    const rest = this.#length - count;
    if (rest > 0) {
      this.view(0, this.#length).copyWithin(0, count);
    }
    this.#length = rest;
    if (rest === 0) {
      this.#release(inputLimits.heldKeptBytesMax);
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
    const length = this.#length;
    const growth = command.length - end;
    if (growth > 0 && !this.reserve(growth)) return false;
    const bytes = this.view(0, Math.max(length, length + growth));
    bytes.copyWithin(command.length, end, length);
    bytes.set(command);
    this.#length = length + growth;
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
    const length = this.#length;
    target.set(this.view(0, length));
    this.drop(length);
    return length;
  }

  free(): void {
    this.#length = 0;
    this.#release(0);
  }

  /**
   * Frees the buffers. Keeps a small one on the heap, so that a stream of small commands allocates
   * nothing.
   */
  #release(keptBytesMax: number): void {
    this.#freeArena();
    if (this.#local.length > keptBytesMax) {
      this.#allowance.giveBack('heap', this.#local.length);
      this.#local = nothing;
    }
  }

  #freeArena(): void {
    if (this.#address === 0) return;
    const buffer = { address: this.#address, bytes: this.#capacity };
    this.#address = 0;
    this.#capacity = 0;
    this.#allowance.freeBuffer(buffer);
    this.#allowance.endExemption(this);
  }

  #grow(length: number, needed: number): boolean {
    const { heldLocalBytesMax, heldFirstBytes } = inputLimits;
    this.#memoryIsFull = false;
    // Doubling copies each byte a constant number of times, even if a command arrives in many
    // pieces.
    let capacity = 128;
    while (capacity < length) {
      capacity *= 2;
    }
    if (this.#isStranger()) return this.#growForStranger(capacity);
    // An incomplete command is still short after it has begun in the arena.
    if (capacity <= heldLocalBytesMax && (this.#address === 0 || !this.#isWhole())) {
      const hasGrown = this.#growShort(length, capacity);
      // Short input can wait for the heap, even if data uses the whole budget.
      this.#memoryIsFull = false;
      return hasGrown;
    }
    // A client gets room for the announced length only after it has sent part of the command.
    const isAnnounced = needed >= length && (needed <= heldFirstBytes || length > heldFirstBytes);
    const wanted = Math.max(length, Math.min(capacity, this.#allowance.commandBytesMax));
    // With many arguments, `needed` grows in thousands of small steps, and each would copy all bytes.
    const hasManyParts = this.#growths >= inputLimits.heldExactGrowthsMax && wanted > needed;
    if (isAnnounced && hasManyParts && this.#growArena(wanted)) return true;
    if (this.#growArena(isAnnounced ? needed : wanted)) return true;
    // Only closing the connection could refuse whole commands. So they wait on the heap while the arena is full.
    const waits = this.#isWhole() && (this.#memoryIsFull || this.#allowance.engine.evictsKeys());
    // Bytes on the heap can only run through the input window.
    return waits && length <= this.#allowance.engine.input.length && this.#growLocal(length);
  }

  #growShort(length: number, capacity: number): boolean {
    if (!this.#isWhole()) {
      // The records of TLS end inside of commands, so a few hundred pipelines can fill the heap at once.
      if (this.#growLocal(capacity)) return true;
      this.#isDisplaced = true;
      return this.#growArena(capacity);
    }
    const prefersArena = this.#allowance.prefersArena && length > inputLimits.heldKeptBytesMax;
    if ((prefersArena && this.#growArena(length)) || this.#growLocal(capacity)) return true;
    // A command that has begun in the arena must not lose its connection when it waits for its shard.
    return this.#isDisplaced && this.#growArena(capacity);
  }

  /** A buffer in the arena could evict keys, or make the node refuse writes. */
  #growForStranger(capacity: number): boolean {
    const { engine, hasRoomForStrangers } = this.#allowance;
    const bytesMax = hasRoomForStrangers ? engine.input.length : inputLimits.heldLocalBytesMax;
    return capacity <= bytesMax && this.#growLocal(capacity);
  }

  #growLocal(capacity: number): boolean {
    const local = this.#local;
    const growth = capacity - local.length;
    if (!this.#allowance.takeBytes('heap', growth, this.#isWhole())) return false;
    if (this.#local !== local) {
      // This client was the slowest one, so the search for room has disconnected it and freed its buffer.
      this.#allowance.cancelBytes('heap', growth);
      return false;
    }
    const next = new Uint8Array(capacity);
    next.set(this.view(0, this.#length));
    this.#local = next;
    this.#isDisplaced = false;
    this.#freeArena();
    return true;
  }

  #growArena(capacity: number): boolean {
    const { engine } = this.#allowance;
    this.#memoryIsFull = false;
    const hasRoom =
      this.#allowance.takeBytes('arena', capacity, this.#isWhole()) ||
      (this.#address !== 0 && !this.#isWhole() && this.#allowance.takeExempt(this, capacity));
    if (!hasRoom) return false;
    const address = engine.allocateBuffer(capacity);
    if (address === 0) {
      // If keys are evicted, there is room soon.
      this.#memoryIsFull = !engine.evictsKeys();
      if (this.#memoryIsFull) this.#allowance.cancelBytes('arena', capacity);
      else this.#allowance.giveBack('arena', capacity);
      return false;
    }
    engine.view(address, this.#length).set(this.view(0, this.#length));
    this.#growths = this.#address === 0 ? 0 : this.#growths + 1;
    if (this.#address === 0) this.#release(0);
    else this.#allowance.freeBuffer({ address: this.#address, bytes: this.#capacity });
    this.#address = address;
    this.#capacity = capacity;
    return true;
  }
}
