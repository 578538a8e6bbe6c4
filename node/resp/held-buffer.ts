/**
 * The memory of a `HeldInput`: one buffer, on the heap or in the arena, that `InputAllowance` counts.
 * `place-input.ts` decides where it grows.
 */
import type { InputAllowance } from './input-allowance.ts';

const nothing = new Uint8Array(0);

export class HeldBuffer {
  readonly allowance: InputAllowance;
  /** Whether the bytes begin with a whole command, which waits for its shard. */
  readonly isWhole: () => boolean;
  /** Bytes in use. A larger buffer gets a copy of them. */
  length = 0;
  /** Why the last growth failed. True: data uses the whole budget. False: other input uses its share. */
  memoryIsFull = false;
  /** The heap was full when an incomplete command last needed it. That command can then also wait in the arena. */
  isDisplaced = false;
  #local = nothing;
  #address = 0;
  #capacity = 0;
  #growths = 0;

  constructor(allowance: InputAllowance, isWhole: () => boolean) {
    this.allowance = allowance;
    this.isWhole = isWhole;
  }

  /** Arena address of the bytes, or 0 while they are on the heap. */
  get address(): number {
    return this.#address;
  }

  /** Bytes of the buffer in the arena. */
  get capacity(): number {
    return this.#capacity;
  }

  /** Bytes of the buffer, on the heap or in the arena. */
  get roomBytes(): number {
    return this.#address === 0 ? this.#local.length : this.#capacity;
  }

  /** How often a buffer in the arena has replaced another one since the bytes began. */
  get growths(): number {
    return this.#growths;
  }

  /** Returns bytes [start, end). The view is valid until the next change. */
  view(start: number, end: number): Uint8Array {
    return this.#address === 0
      ? this.#local.subarray(start, end)
      : this.allowance.engine.view(this.#address + start, end - start);
  }

  /** Moves the bytes to a new buffer on the heap. Returns false if there is no room. */
  growOnHeap(capacity: number): boolean {
    const local = this.#local;
    const growth = capacity - local.length;
    if (!this.allowance.takeBytes('heap', growth, this.isWhole())) return false;
    if (this.#local !== local) {
      // This client was the slowest one, so the search for room has disconnected it and freed its buffer.
      this.allowance.cancelBytes('heap', growth);
      return false;
    }
    const next = new Uint8Array(capacity);
    next.set(this.view(0, this.length));
    this.#local = next;
    this.isDisplaced = false;
    this.#freeArena();
    return true;
  }

  /** Moves the bytes to a new buffer in the arena. Returns false if there is no room. */
  growInArena(capacity: number): boolean {
    const { allowance } = this;
    const { engine } = allowance;
    this.memoryIsFull = false;
    const hasRoom =
      allowance.takeBytes('arena', capacity, this.isWhole()) ||
      (this.#address !== 0 && !this.isWhole() && allowance.takeExempt(this, capacity));
    if (!hasRoom) return false;
    const address = engine.allocateBuffer(capacity);
    if (address === 0) {
      // If keys are evicted, there is room soon.
      this.memoryIsFull = !engine.evictsKeys();
      if (this.memoryIsFull) allowance.cancelBytes('arena', capacity);
      else allowance.giveBack('arena', capacity);
      return false;
    }
    engine.view(address, this.length).set(this.view(0, this.length));
    this.#growths = this.#address === 0 ? 0 : this.#growths + 1;
    if (this.#address === 0) this.releaseMemory(0);
    else allowance.freeBuffer({ address: this.#address, bytes: this.#capacity });
    this.#address = address;
    this.#capacity = capacity;
    return true;
  }

  /** Frees the buffer, unless it is on the heap and has at most `keptBytesMax` bytes. */
  releaseMemory(keptBytesMax: number): void {
    this.#freeArena();
    if (this.#local.length > keptBytesMax) {
      this.allowance.giveBack('heap', this.#local.length);
      this.#local = nothing;
    }
  }

  #freeArena(): void {
    if (this.#address === 0) return;
    const buffer = { address: this.#address, bytes: this.#capacity };
    this.#address = 0;
    this.#capacity = 0;
    this.allowance.freeBuffer(buffer);
    this.allowance.endExemption(this);
  }
}
