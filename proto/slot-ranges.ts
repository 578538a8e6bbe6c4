/**
 * Maps slots to shards in a cluster whose shards can split.
 *
 * A shard begins at its first slot and ends where the next shard begins. So only the first slots
 * count here, and a split needs only the Lease of the new shard. The numbers of shards have no order,
 * and can have gaps.
 */
import { slotCount } from './limits.ts';
import type { ShardLeaseContent } from './shard-lease-content.ts';
import { keyToSlot, type SlotRange, shardToSlots } from './slots.ts';

export interface ShardStart {
  readonly shard: number;
  readonly firstSlot: number;
}

/** Immutable. Every slot has exactly one shard, also if the first slots contradict each other. */
export class SlotRanges {
  /** The shard of each slot. A table, because clients look up a slot for each operation. */
  readonly #shardOfSlot = new Uint16Array(slotCount);
  /** In the order of the slots. */
  readonly #ranges = new Map<number, SlotRange>();

  /** `starts`: at least one shard. If two begin at the same slot, the lower number counts. */
  constructor(starts: Iterable<ShardStart>) {
    const sorted = [...starts].sort((a, b) => a.firstSlot - b.firstSlot || a.shard - b.shard);
    const distinct = sorted.filter((one, i) => one.firstSlot !== sorted[i - 1]?.firstSlot);
    for (const [i, { shard, firstSlot }] of distinct.entries()) {
      const range = {
        // No slot may be without a shard.
        firstSlot: i === 0 ? 0 : firstSlot,
        lastSlot: (distinct[i + 1]?.firstSlot ?? slotCount) - 1,
      };
      this.#ranges.set(shard, range);
      this.#shardOfSlot.fill(shard, range.firstSlot, range.lastSlot + 1);
    }
  }

  /** All shards with slots, in the order of their slots. */
  get shards(): readonly number[] {
    return [...this.#ranges.keys()];
  }

  /** `slot`: 0 to 16383. */
  shardOfSlot(slot: number): number {
    return this.#shardOfSlot[slot] ?? 0;
  }

  shardOfKey(key: Uint8Array | string): number {
    return this.shardOfSlot(keyToSlot(key));
  }

  /** Returns undefined if the shard has no slots. */
  slotsOf(shard: number): SlotRange | undefined {
    return this.#ranges.get(shard);
  }
}

/**
 * Returns the ranges that the Leases of a cluster describe. `initialShards`: number of shards at the
 * creation of the cluster. Their Leases contain no first slot, because they divide the slots
 * equally. A planned shard has no slots yet: its Lease still names a parent.
 */
export function slotRangesOfLeases(
  initialShards: number,
  leases: Iterable<readonly [number, Pick<ShardLeaseContent, 'firstSlot' | 'parent'>]>,
): SlotRanges {
  const starts = new Map(
    Array.from({ length: initialShards }, (_, shard) => [
      shard,
      shardToSlots(shard, initialShards).firstSlot,
    ]),
  );
  for (const [shard, { firstSlot, parent }] of leases) {
    if (firstSlot !== undefined && parent === undefined) starts.set(shard, firstSlot);
  }
  return new SlotRanges([...starts].map(([shard, firstSlot]) => ({ shard, firstSlot })));
}

/** Returns a shard by its number. `shards`: sorted by number. Without gaps this needs no search. */
export function findShard<Shard extends { readonly shard: number }>(
  shards: readonly Shard[],
  shard: number,
): Shard | undefined {
  const direct = shards[shard];
  return direct?.shard === shard ? direct : shards.find((one) => one.shard === shard);
}
