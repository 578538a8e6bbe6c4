/**
 * Memory for log entries that this node holds and has not applied yet. An acknowledgement
 * guarantees that they can be applied (rule: ack-without-memory). Therefore the sum of all shards
 * must stay within the budget, or exceed it only slightly.
 */

import { keptBytesOf } from '../engine/content.ts';
import type { Engine } from '../engine/types.ts';
import type { LogEntry } from './core/position.ts';
import { engineOf } from './core/session-codec.ts';
import { splitOf } from './core/split-entry.ts';
import { limits } from './limits.ts';

export type MemoryEngine = Pick<
  Engine,
  'costOf' | 'memoryStatistics' | 'reusableBytes' | 'spareBytes'
>;

export class MemoryReserve {
  readonly #engine: MemoryEngine;
  /** The index is the shard. A Map with frequent changes would leave garbage behind. */
  readonly #reserved: number[] = [];
  #total = 0;
  #unused = 0;
  #reusable = 0;
  #budget = 0;

  constructor(engine: MemoryEngine) {
    this.#engine = engine;
    this.refresh();
  }

  /**
   * Bytes of the budget that are neither used nor reserved, as of the last `refresh`. It is at least 1
   * while there is a reserve for bookkeeping, because leaders reject that at 0.
   */
  get freeBytes(): number {
    const free = this.#unused + this.#reusable - this.#total;
    return free + this.#budget * limits.bookkeepingBeyondBudget > 0 ? Math.max(1, free) : 0;
  }

  get budgetBytes(): number {
    return this.#budget;
  }

  /** Call this once per turn. A turn can contain many messages. */
  refresh(): void {
    const { budget, used } = this.#engine.memoryStatistics();
    this.#unused = budget - used;
    this.#reusable = this.#engine.reusableBytes();
    this.#budget = budget;
  }

  costOf(entries: readonly LogEntry[]): number {
    let bytes = 0;
    for (const { content } of entries) {
      if (splitOf(content) === undefined) bytes += this.#engine.costOf(engineOf(content));
    }
    return bytes;
  }

  /**
   * Returns whether entries of this size can be accepted. A member accepts all small batches: while
   * it is full, leaders only send deletions, shorter values and bounded bookkeeping.
   * They reject no writes for a replica that catches up, so its copy would grow without bound.
   */
  fits(bytes: number, isCatchingUp = false): boolean {
    if (bytes <= limits.smallBatchBytes && !isCatchingUp) return true;
    return this.#hasRoom(bytes, limits.entriesBeyondBudget);
  }

  /** Returns whether a part of a snapshot can be installed. */
  fitsCut(cut: Uint8Array): boolean {
    return this.#hasRoom(this.#engine.costOf(cut), limits.cutsBeyondBudget);
  }

  /** Returns whether a load can take these bytes, so that no leader rejects writes or evicts keys for them. */
  fitsLoad(bytes: number): boolean {
    const evictionBytes = this.#engine.spareBytes() * limits.loadKeptSpares;
    const keptBytes = Math.max(limits.followerFreeBytesMin, evictionBytes);
    return this.freeBytes - bytes >= keptBytes + limits.loadMarginBytes;
  }

  /** Replaces the memory that is reserved for the unapplied entries of a shard. */
  set(shard: number, bytes: number): void {
    this.#total += bytes - (this.#reserved[shard] ?? 0);
    this.#reserved[shard] = bytes;
  }

  #hasRoom(bytes: number, beyondBudget: number): boolean {
    return bytes <= this.#unused - this.#total + this.#budget * beyondBudget;
  }
}

/** Returns how many bytes of old values a follower copies for the patches of an entry. */
export function copiedBytesOf({ content }: LogEntry): number {
  return splitOf(content) === undefined ? keptBytesOf(engineOf(content)) : 0;
}
