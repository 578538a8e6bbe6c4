/**
 * Decides how much memory eviction must free, and which writes wait for it.
 *
 * Eviction keeps some memory free (`spareUnits`), so that writes rarely wait. Free objects in
 * slabs count as free memory, because the next writes use them. Records that were replaced or removed
 * count as well. They are freed as soon as their batch is committed and their readers have left.
 */
import { CELL_COUNT, POLICY_EVICTTTL, POLICY_REFUSE } from '../generated/constants';
import { EVICTION, header, threadAt, UNIT_BITS } from '../arena-layout';
import { neededSlabUnits } from '../memory/slabs';
import { Cell, cellAt, countersOf, shardOfCell } from '../twin/cell';
import { wakeWaiting } from '../twin/lock';
import { addressOfShard, EXISTS, Shard, shardAt } from '../twin/shard';
import { Eviction, evictionState } from './state';

/** The least that a thread evicts, so that it always gets closer to the goal. */
const STEP_BYTES: f64 = 65536;

/** With this many units, an object of any size class finds room. */
const SLAB_UNITS: i32 = 16;

const WAITING: usize = EVICTION + offsetof<Eviction>('waiting');

/** Sets what happens to writes that find no memory. Every thread sees the change in its next call. */
export function setEvictionPolicy(policy: u32, spareBytes: f64): void {
  const eviction = evictionState();
  eviction.spareUnits = <u32>(spareBytes / <f64>(1 << UNIT_BITS));
  eviction.stuck = 0;
  eviction.policy = policy;
}

/** Whether a full node accepts writes, because it evicts keys. */
export function evictsKeys(): bool {
  return evictionState().policy != POLICY_REFUSE && evictionState().stuck == 0;
}

/**
 * Whether a write that finds no memory waits for eviction. Call it only for such a write. False: the
 * write is refused, because nothing is evicted, or because there is nothing left to evict.
 */
export function awaitsEviction(): bool {
  if (!evictsKeys()) return false;
  atomic.store<u32>(WAITING, 1);
  return true;
}

/**
 * Called for a command that waits for memory, and has freed the `units` that it had taken. This free memory is not
 * enough for it, so eviction doubles it. That ends at a third of the budget, because the command may never fit.
 */
export function requestRoomForUndone(units: u32): void {
  const eviction = evictionState();
  eviction.refusedUnits = max(eviction.refusedUnits, limitUndone(units));
}

function limitUndone(units: u32): u32 {
  return min(units, header().budgetUnits / 6);
}

/**
 * The free units with which a command that has just undone `units` has a new chance. Its request must be met,
 * and clearly more must be free than now. Waiting for the spare units, too, would evict keys without need.
 */
export function unitsForRetry(units: u32): i32 {
  const requested = <i32>limitUndone(units);
  return max(requested * 2, freeUnits() + (requested >> 3));
}

/** Whether this node leads a shard, so that it can evict its keys. */
// @ts-ignore: decorator
@inline
export function isEvictable(shard: Shard): bool {
  return shard.exists == EXISTS && (atomic.load<u32>(addressOfShard(shard)) & 1) == 0;
}

/** Free units of the budget. It is negative if a part of the reserve is in use. */
export function freeUnits(): i32 {
  return <i32>header().budgetUnits - <i32>header().usedUnits;
}

/**
 * The units to free for the largest refused write. It counts twice, because a waiting command is in memory, too.
 * The budget limits this goal, so that eviction can reach it.
 */
function unitsForRefused(): u32 {
  return min(evictionState().refusedUnits, header().budgetUnits / 3) * 2;
}

/** Units of slabs that their objects don't need. */
function unneededUnits(): u32 {
  const needed = neededSlabUnits();
  const units = header().slabUnits;
  return units > needed ? units - needed : 0;
}

/** Free objects in slabs, in bytes. If keys are evicted, the next writes use them. Otherwise 0. */
export function reusableBytes(): f64 {
  return evictionState().policy == POLICY_REFUSE ? 0 : <f64>unneededUnits() * <f64>(1 << UNIT_BITS);
}

/**
 * Whether compaction must turn free objects into free units, for other sizes and for long values.
 */
export function needsFreeUnits(): bool {
  const eviction = evictionState();
  if (eviction.policy == POLICY_REFUSE) return false;
  const spare = eviction.spareUnits;
  const wanted = unitsForRefused() + spare - (spare >> 2);
  return freeUnits() < <i32>wanted && unneededUnits() > spare >> 2;
}

/**
 * The missing memory for a shard, in units: that of this node, or that of the fullest follower. A follower can't
 * evict, so its leaders do it.
 */
export function missingFor(shard: Shard): u32 {
  return isEvictable(shard) ? max(evictionState().missingUnits, shard.followerMissing) : 0;
}

/** Sets how much memory the fullest follower of a shard lacks. */
export function setFollowerMissing(id: u32, bytes: f64): void {
  shardAt(id).followerMissing = <u32>(bytes / <f64>(1 << UNIT_BITS));
}

/** Number of keys in a cell that the policy can evict. */
export function evictableKeys(cell: Cell): u32 {
  const counters = countersOf(cell);
  return evictionState().policy == POLICY_EVICTTTL ? counters.expiring : counters.keys;
}

/**
 * Returns the bytes that this thread should evict now. Each node evicts its share: the part of the data that it
 * leads. So all shards lose the same part of their keys.
 */
export function bytesToEvict(): f64 {
  const eviction = evictionState();
  if (eviction.policy == POLICY_REFUSE) return 0;
  let bytes: u64 = 0;
  for (let id: u32 = 0; id < CELL_COUNT; id++) bytes += countersOf(cellAt(id)).bytes;
  measureMissing(bytes);
  let wanted: f64 = 0;
  let keys: u64 = 0;
  for (let id: u32 = 0; id < CELL_COUNT; id++) {
    const cell = cellAt(id);
    const missing = missingFor(shardOfCell(cell));
    if (missing == 0) continue;
    wanted += <f64>countersOf(cell).bytes * <f64>missing;
    keys += evictableKeys(cell);
  }
  eviction.stuck = eviction.missingUnits != 0 && keys == 0 ? 1 : 0;
  if (eviction.stuck != 0) {
    // The waiting writes fail now, so later keys must not be evicted for them.
    eviction.refusedUnits = 0;
    wakeWriters();
  }
  if (keys == 0) return 0;
  return max<f64>((wanted / <f64>bytes / <f64>header().threads) * <f64>(1 << UNIT_BITS), STEP_BYTES);
}

/** Measures how much memory this node lacks. `bytes`: of all records in the index. */
function measureMissing(bytes: u64): void {
  const eviction = evictionState();
  let records: i64 = 0;
  for (let id: u32 = 0; id <= header().threads; id++) records += threadAt(id).recordBytes;
  // These records have left the index and will soon be freed.
  const leaving = max<i64>(records - <i64>bytes, 0) >> UNIT_BITS;
  const free = freeUnits() + <i32>unneededUnits();
  const refused = <i32>unitsForRefused();
  if (free > refused + SLAB_UNITS) wakeWriters();
  // Until then, compaction turns free objects into free units.
  if (freeUnits() > refused + SLAB_UNITS) eviction.refusedUnits = 0;
  const missing = <i64>(<i32>eviction.spareUnits + refused - free) - leaving;
  eviction.missingUnits = <u32>max<i64>(missing, 0);
}

/** Wakes all writes that wait for memory. */
export function wakeWriters(): void {
  if (atomic.load<u32>(WAITING) == 0) return;
  atomic.store<u32>(WAITING, 0);
  for (let id: u32 = 0; id < CELL_COUNT; id++) {
    const shard = shardOfCell(cellAt(id));
    if (atomic.load<u32>(addressOfShard(shard) + offsetof<Shard>('awaited')) != 0) wakeWaiting(shard);
  }
}
