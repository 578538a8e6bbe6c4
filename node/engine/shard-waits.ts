/** Waits until a shard can serve commands that parked. */
import type { AwaitedRoom } from './eviction-functions.ts';
import { type EngineExports, unitBytes } from './exports.ts';
import { controlBlock } from './serving.ts';

/**
 * How long to wait for readers to leave an old side. No event signals this, and it takes
 * microseconds.
 */
const drainWaitMs = 1;

/** What a parked caller waits for. */
interface Parked {
  /** Publication counter of the shard when the caller parked. */
  readonly seen: number;
  /** Whether readers still use an old side. */
  readonly draining: boolean;
}

export class ShardWaits {
  readonly #exports: EngineExports;
  readonly #words: Int32Array;
  readonly #parked = new Map<number, Parked>();

  constructor(exports: EngineExports, memory: WebAssembly.Memory) {
    this.#exports = exports;
    this.#words = new Int32Array(memory.buffer);
  }

  /** Called when a command parked. The next `wait` for its shard uses this. */
  park(shard: number, parked: Parked): void {
    this.#parked.set(shard, parked);
  }

  /** `Engine.parkForEviction` */
  parkForEviction(shard: number): boolean {
    // Listening comes first, because another thread can make room at once.
    const seen = this.#exports.listen(shard);
    const waits = this.#exports.awaitsEviction() !== 0;
    if (waits) this.park(shard, { seen, draining: false });
    return waits;
  }

  /** `Engine.awaitedRoom` */
  awaitedRoom({ shard, units }: { readonly shard: number; readonly units: number }): AwaitedRoom {
    const exports = this.#exports;
    const wantedUnits = exports.unitsForRetry(units);
    const parkAgain = (): boolean => {
      const seen = exports.listen(shard);
      if (exports.freeUnits() >= wantedUnits || exports.awaitsEviction() === 0) return false;
      // Eviction forgets a request before it has also freed the spare memory.
      exports.requestRoomForUndone(units);
      // Another command can have parked before, and must not miss its wake-up.
      if (!this.#parked.has(shard)) this.park(shard, { seen, draining: false });
      return true;
    };
    return { undoneBytes: units * unitBytes, parkAgain };
  }

  /** `Engine.waitForShard` */
  async wait(shard: number, timeoutMs: number): Promise<void> {
    const parked = this.#parked.get(shard);
    this.#parked.delete(shard);
    const index = (this.#exports.shardAddress(shard) + controlBlock.publication) >> 2;
    const seen = parked?.seen ?? this.#exports.listen(shard);
    const wait = parked?.draining === true ? Math.min(timeoutMs, drainWaitMs) : timeoutMs;
    const waited = Atomics.waitAsync(this.#words, index, seen | 0, wait);
    if (!waited.async) return;
    // A pending waitAsync doesn't keep the event loop of a thread alive. So a timer is needed, too.
    let timer: ReturnType<typeof setTimeout> | undefined;
    const timeout = new Promise<void>((resolve) => {
      timer = setTimeout(resolve, wait);
    });
    await Promise.race([waited.value, timeout]);
    clearTimeout(timer);
  }
}
