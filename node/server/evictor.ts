/**
 * Evicts keys when memory is short. Each data thread does its share, in slices between which clients are
 * served. Followers receive the evictions through the log.
 */
import { randomBytes } from 'node:crypto';
import type { EvictionPolicy } from '@r-db/proto/eviction-policies.ts';
import type { Engine } from '../engine/types.ts';
import type { Batches } from '../replication/batches.ts';
import type { NodeMemory } from '../replication/follower-memory.ts';
import type { Clock } from '../runtime/clock.ts';
import { ledShards } from '../runtime/led-shards.ts';
import { processLimits } from './limits.ts';
import { TimeShare } from './time-share.ts';

export interface EvictorOptions {
  readonly engine: Engine;
  readonly batches: Pick<Batches, 'hold'>;
  readonly clock: Clock;
  readonly policy: EvictionPolicy;
  /** Returns the memory of a shard's followers. Only one thread knows any, the replication home. */
  readonly followerMemory: (shard: number) => readonly NodeMemory[];
}

/**
 * Returns the free memory that eviction keeps, in bytes. A leader refuses writes when a follower has
 * less than `followerFreeBytesAgain`, so it must be more.
 */
export function spareBytesOf(budgetBytes: number): number {
  const { evictionSpareShare, evictionSpareBytesMin, evictionSpareShareMax } = processLimits;
  return Math.min(
    Math.max(budgetBytes * evictionSpareShare, evictionSpareBytesMin),
    budgetBytes * evictionSpareShareMax,
  );
}

/** Each node counts with its own budget, because nodes differ during a change of the memory limit. */
function measureShortage({ freeBytes, budgetBytes }: NodeMemory) {
  const spareBytes = spareBytesOf(budgetBytes);
  const wantedBytes = spareBytes * processLimits.evictionSharedSpares;
  return { spareBytes, missing: wantedBytes - freeBytes, usableBytes: budgetBytes - wantedBytes };
}

export class Evictor {
  readonly #options: EvictorOptions;
  readonly #budgetBytes: number;
  readonly #spareBytes: number;
  #policy: EvictionPolicy;
  /** When to check the followers again, monotonic milliseconds. */
  #followersMs = 0;
  /** Shards whose copies lack memory. */
  #fullShards: number[] = [];
  /**
   * The missing bytes of each shard, summed over the checks since the last eviction. So each leader evicts its share,
   * also if another one has already made room.
   */
  readonly #missingSums = new Map<number, number>();
  /** These sums at the last check, if it has begun an eviction. */
  #dueSums: ReadonlyMap<number, number> | undefined;
  /** The rest of an eviction that has found no key, probably because of batches in flight. */
  #waitingBytes = 0;
  readonly #commitTime = new TimeShare();
  #timer: NodeJS.Timeout | undefined;
  #nextSlice: NodeJS.Immediate | undefined;
  #isStopped = false;

  constructor(options: EvictorOptions) {
    this.#options = options;
    this.#budgetBytes = options.engine.memoryStatistics().budget;
    this.#spareBytes = spareBytesOf(this.#budgetBytes);
    this.#policy = options.policy;
    this.setPolicy(options.policy);
  }

  /** Every thread sets the same policy, because the settings of a node reach all of them. */
  setPolicy(policy: EvictionPolicy): void {
    this.#policy = policy;
    this.#options.engine.setEvictionPolicy(policy, this.#spareBytes);
    this.#schedule(0);
  }

  /** Continues an eviction that has waited for a batch. See `Sweeper.handleCommit`. */
  handleCommit(): void {
    if (this.#waitingBytes <= 0 || this.#nextSlice !== undefined || this.#isStopped) return;
    this.#commitTime.runSlices(() => {
      this.#clearMissing();
      if (this.#dueSums !== undefined) this.#reportMissing(this.#dueSums, 0);
      const bytes = Math.min(this.#waitingBytes, this.#options.engine.bytesToEvict());
      const evicted = bytes > 0 ? this.#evictSlice(bytes) : 0;
      this.#waitingBytes = bytes - evicted;
      // Otherwise other threads would evict these bytes again and again.
      this.#clearMissing();
      return evicted > 0 && evicted < bytes;
    });
  }

  stop(): void {
    this.#isStopped = true;
    clearTimeout(this.#timer);
    clearImmediate(this.#nextSlice);
  }

  #schedule(delayMs: number): void {
    clearTimeout(this.#timer);
    this.#timer = undefined;
    if (this.#isStopped || this.#policy === 'Refuse') return;
    this.#timer = setTimeout(() => this.#check(), delayMs).unref();
  }

  #check(): void {
    if (this.#nextSlice !== undefined) return;
    this.#checkCopies();
    const bytes = this.#options.engine.bytesToEvict();
    if (bytes > 0) this.#evict(bytes);
    else this.#schedule(this.#isNearlyFull() ? processLimits.evictionMs : processLimits.sweepMs);
  }

  /**
   * Followers can't evict. So all leaders evict for the fullest copy of a shard, also if it is their own. This
   * begins before the engine of that node evicts. Otherwise the shards that this node leads would lose all their keys.
   */
  #checkCopies(): void {
    const { engine, clock, followerMemory } = this.#options;
    this.#clearMissing();
    const nowMs = clock.monotonicMs();
    if (nowMs < this.#followersMs) return;
    // A node with much free memory checks less often. The engine takes the share of a shard from the data of this
    // node, which can have less than the full one. Neither may change the part that a shard loses.
    const checks = Math.min(2, 1 + (nowMs - this.#followersMs) / processLimits.followerMemoryMs);
    this.#followersMs = nowMs + processLimits.followerMemoryMs;
    const budgetBytes = this.#budgetBytes;
    const usedBytes = engine.memoryStatistics().used - engine.reusableBytes();
    const own = measureShortage({ budgetBytes, freeBytes: budgetBytes - usedBytes });
    const sums = this.#missingSums;
    const rangeBytes = Math.min(processLimits.earlyEvictionBytes, this.#spareBytes / 2);
    const early = new Map<number, number>();
    let isStepDue = false;
    for (const shard of ledShards(engine)) {
      const followers = followerMemory(shard).map(measureShortage);
      if (followers.length === 0) continue;
      const { missing, spareBytes, usableBytes } = followers.reduce(
        (fullest, one) => (one.missing > fullest.missing ? one : fullest),
        own,
      );
      if (missing > -rangeBytes) early.set(shard, missing + rangeBytes);
      if (missing <= 0) continue;
      const sum = (sums.get(shard) ?? 0) + checks * Math.min(1, usedBytes / usableBytes) * missing;
      sums.set(shard, sum);
      isStepDue ||= sum >= spareBytes * processLimits.evictionStepSpares;
    }
    this.#dueSums = isStepDue ? new Map(sums) : undefined;
    if (isStepDue) {
      this.#reportMissing(sums, 0);
      sums.clear();
    } else if (early.size > 0) {
      this.#reportMissing(early, rangeBytes);
    }
  }

  #clearMissing(): void {
    for (const shard of this.#fullShards) this.#options.engine.setFollowerMissing(shard, 0);
    this.#fullShards = [];
  }

  #reportMissing(bytesOfShards: ReadonlyMap<number, number>, earlyRangeBytes: number): void {
    const { engine } = this.#options;
    engine.setEarlyEviction(earlyRangeBytes);
    for (const [shard, bytes] of bytesOfShards) engine.setFollowerMissing(shard, bytes);
    this.#fullShards = [...bytesOfShards.keys()];
  }

  /** Whether writes could use the rest of the memory before a check after `sweepMs`. */
  #isNearlyFull(): boolean {
    const { used } = this.#options.engine.memoryStatistics();
    return this.#budgetBytes - used < 4 * this.#spareBytes;
  }

  /** Returns the evicted bytes. */
  #evictSlice(bytes: number): number {
    const { engine, batches, clock } = this.#options;
    const random = randomBytes(8).readBigInt64LE();
    const evicted = engine.evict(bytes, random, clock.nowMs(), clock.monotonicMs());
    batches.hold(undefined);
    return evicted;
  }

  /** Runs one slice, and the next one after the sockets had their turn. */
  #evict(bytes: number): void {
    const evicted = this.#evictSlice(bytes);
    this.#waitingBytes = evicted === 0 ? bytes : 0;
    if (evicted === 0 || evicted >= bytes) {
      this.#schedule(processLimits.evictionPauseMs);
      return;
    }
    this.#nextSlice = setImmediate(() => {
      this.#nextSlice = undefined;
      if (this.#isStopped || this.#policy === 'Refuse') return;
      this.#evict(bytes - evicted);
    });
  }
}
