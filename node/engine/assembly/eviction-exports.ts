/** Functions that JavaScript calls to evict keys. */
import { CHANGE_SWEEP } from './generated/constants';
import { header, threadAt } from './arena-layout';
import { evictRecords } from './eviction/evict-records';
import { setTime } from './resp/execute';

export {
  awaitsEviction,
  bytesToEvict,
  evictsKeys,
  freeUnits,
  requestRoomForUndone,
  reusableBytes,
  setEvictionPolicy,
  setFollowerMissing,
  unitsForRetry,
} from './eviction/memory-need';
export { setEarlyEviction } from './eviction/early-eviction';

/** `random`: a random number, which selects the sample. */
export function evict(id: u32, bytes: f64, random: u64, nowMs: f64, monotonicMs: f64): f64 {
  const thread = threadAt(id);
  setTime(thread, nowMs, monotonicMs);
  thread.command = CHANGE_SWEEP;
  return evictRecords(thread, bytes, random);
}
export function parkedUnits(id: u32): u32 {
  return threadAt(id).parkedUnits;
}
export function evictedKeys(): f64 {
  let evicted: f64 = 0;
  for (let id: u32 = 0; id <= header().threads; id++) evicted += <f64>threadAt(id).evicted;
  return evicted;
}
