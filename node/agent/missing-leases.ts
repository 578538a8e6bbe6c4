/** Finds the shards whose Leases a node has not seen. Pure. */
import type { ShardLeaseContent } from '@r-db/proto/leases.ts';
import { slotRangesOfLeases } from '@r-db/proto/slot-ranges.ts';

/**
 * Returns the number of each such shard. A shard that was split off is named by its first slot, because only the
 * last slot of its neighbour shows it. `initialShards`: number of shards at the creation of the cluster.
 */
export function findMissingLeases(
  initialShards: number,
  leases: ReadonlyMap<number, ShardLeaseContent>,
): string[] {
  const ranges = slotRangesOfLeases(initialShards, leases);
  return ranges.shards.flatMap((shard) => {
    const lease = leases.get(shard);
    if (lease === undefined) return [String(shard)];
    const { lastSlot = Infinity } = lease;
    return lastSlot < (ranges.slotsOf(shard)?.lastSlot ?? 0) ? [`at slot ${lastSlot + 1}`] : [];
  });
}
