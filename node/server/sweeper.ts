/**
 * Removes expired keys and compacts the arena, in short slices. The shards are divided among the
 * threads.
 */
import type { Engine } from '../engine/types.ts';
import type { Batches } from '../replication/batches.ts';
import type { Clock } from '../runtime/clock.ts';
import { ledShards } from '../runtime/led-shards.ts';
import { processLimits } from './limits.ts';
import { TimeShare } from './time-share.ts';

const isFullSlice = (expired: number): boolean => expired >= processLimits.sweepRecordsMax;

export class Sweeper {
  readonly #engine: Engine;
  readonly #batches: Pick<Batches, 'hold'>;
  readonly #clock: Pick<Clock, 'nowMs'>;
  readonly #thread: number;
  readonly #threads: number;
  readonly #walkTime = new TimeShare();
  readonly #sweepTime = new TimeShare();
  #timer: NodeJS.Timeout | undefined;
  #soon: NodeJS.Immediate | undefined;
  #nextSlice: NodeJS.Immediate | undefined;

  constructor(options: {
    readonly engine: Engine;
    readonly batches: Pick<Batches, 'hold'>;
    readonly clock: Pick<Clock, 'nowMs'>;
    readonly thread: number;
    readonly threads: number;
  }) {
    this.#engine = options.engine;
    this.#batches = options.batches;
    this.#clock = options.clock;
    this.#thread = options.thread;
    this.#threads = options.threads;
    this.#timer = setInterval(() => {
      this.sweep();
      this.#compact();
    }, processLimits.sweepMs).unref();
  }

  /**
   * Runs one slice. Returns the number of keys that have expired. It also runs if the thread leads no shard,
   * because copied and loaded keys get this time as their last use.
   */
  sweep(): number {
    const home = ledShards(this.#engine).filter((shard) => shard % this.#threads === this.#thread);
    const expired = this.#sweepShards(home);
    // Probably more keys have expired. Continue right after the sockets had their turn.
    if (isFullSlice(expired) && this.#soon === undefined && this.#timer !== undefined) {
      this.#soon = setImmediate(() => {
        this.#soon = undefined;
        this.sweep();
      });
    }
    return expired;
  }

  /**
   * Continues the work that has waited for this batch. The replication home must call this before its clients
   * continue, because they begin the next batch at once.
   */
  handleCommit(shard: number): void {
    if (this.#timer === undefined) return;
    const { waitingWork } = this.#engine;
    if (waitingWork.canContinueWalk(shard)) {
      this.#walkTime.runSlices(() => {
        // This batch can have been the last one, for example because writes wait for memory.
        this.#compactSoon();
        return waitingWork.continueWalks(shard);
      });
    }
    // The first slice replaces that of the timer. So shards that commit together don't starve each other.
    if (waitingWork.isSweepDue(shard) && isFullSlice(this.#sweepShards([shard]))) {
      this.#sweepTime.runSlices(() => isFullSlice(this.#sweepShards([shard])));
    }
  }

  /** Returns the number of keys that have expired. */
  #sweepShards(shards: readonly number[]): number {
    const expired = this.#engine.sweep(shards, processLimits.sweepRecordsMax, this.#clock.nowMs());
    this.#batches.hold(undefined);
    return expired;
  }

  /**
   * Runs one slice, and the next one after the sockets had their turn. Writes may wait for the
   * freed memory.
   */
  #compact(): void {
    if (this.#nextSlice === undefined && this.#engine.compact()) this.#compactSoon();
  }

  #compactSoon(): void {
    this.#nextSlice ??= setImmediate(() => {
      this.#nextSlice = undefined;
      this.#compact();
    });
  }

  stop(): void {
    clearInterval(this.#timer);
    this.#timer = undefined;
    if (this.#soon !== undefined) {
      clearImmediate(this.#soon);
    }
    if (this.#nextSlice !== undefined) {
      clearImmediate(this.#nextSlice);
    }
  }
}
