/**
 * Data can only grow into the first quarter of the reserve, because that memory doesn't return by itself.
 * Removals, reads and the input of clients need the rest.
 */
import { evictsKeys } from '../eviction/memory-need';
import { followersHaveReserve, mayTakeMemory } from '../gate';
import { footprint } from '../twin/record';
import { Shard } from '../twin/shard';
import { hasRoomForBookkeeping, isPastFirstQuarter } from './runs';

/** Whether a write that makes data longer can take `bytes` bytes from the reserve, here and on all followers. */
export function mayGrowIntoReserve(shard: Shard, bytes: u32): bool {
  return followersHaveReserve(shard) && hasRoomForBookkeeping(bytes);
}

/** Whether only compaction or removals can make room for more data. Nodes that evict keys get their reserve back by that. */
// @ts-ignore: decorator
@inline
export function isGrowthStopped(): bool {
  return isPastFirstQuarter() && !evictsKeys();
}

/**
 * Whether a write without a right to the reserve can replace `before` (0: nothing) with `record`. Its allocation doesn't
 * prove that: it can be in a slab that another write took from the reserve. Filling such slabs would use up the reserve.
 */
// @ts-ignore: decorator
@inline
export function admitOrdinary(shard: Shard, before: usize, record: usize): bool {
  return mayTakeMemory(shard) && (!isGrowthStopped() || fitsInPlaceOf(before, record));
}

function fitsInPlaceOf(before: usize, record: usize): bool {
  return before != 0 && footprint(record) <= footprint(before);
}
