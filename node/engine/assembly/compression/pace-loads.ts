/**
 * Volumes, snapshots and backups contain uncompressed values, and deliver them faster than a walk compresses them.
 * So a load may use only a part of the free memory. Then it waits for one whole walk, and gets the next part.
 * It also continues if the walk has saved nothing, so the writes of clients can't stop it forever.
 */
import { POLICY_REFUSE } from '../generated/constants';
import { COMPRESSION, header, UNIT_BITS } from '../arena-layout';
import { evictionState } from '../eviction/state';
import { Compression, compression } from './state';

const WAIT: usize = COMPRESSION + offsetof<Compression>('loadWait');
const NONE: u32 = 0;
const REQUESTED: u32 = 1;
const WALKING: u32 = 2;

/** Whether a load must wait. Any thread can ask. The parameters are those of `Engine.awaitsCompression`. */
export function awaitsCompression(keptBytes: u32, stepShare: f64): bool {
  const state = compression();
  if (!state.enabled) return false;
  if (isWalkAwaited()) return true;
  const used = <i32>header().usedUnits;
  const budget = <i32>header().budgetUnits;
  if (used < state.settledUnits) state.settledUnits = used;
  const settled = state.settledUnits;
  const eviction = evictionState();
  // Early eviction begins at twice the spare memory.
  const spare = eviction.policy == POLICY_REFUSE ? 0 : 2 * eviction.spareUnits;
  const free = budget - settled - <i32>max<u32>(spare, keptBytes >> UNIT_BITS);
  if (used - settled <= max(free - free / 4, <i32>(<f64>budget * stepShare))) return false;
  atomic.cmpxchg<u32>(WAIT, NONE, REQUESTED);
  return true;
}

export function isWalkAwaited(): bool {
  return atomic.load<u32>(WAIT) != NONE;
}

/** Only a walk that begins after the request visits all values of the load. */
export function noteWalkBegin(): void {
  atomic.cmpxchg<u32>(WAIT, REQUESTED, WALKING);
}

export function noteWalkEnd(state: Compression): void {
  if (atomic.load<u32>(WAIT) != WALKING) return;
  state.settledUnits = <i32>header().usedUnits;
  atomic.store<u32>(WAIT, NONE);
}
