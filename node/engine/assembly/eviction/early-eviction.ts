/**
 * A leader can compare only its own keys. But all leaders see the free memory of their followers, so it serves as a
 * common scale. Shortly before each must evict its share, they evict only unimportant keys. The less memory is free,
 * the more keys count as unimportant. So the leader with the worst keys makes the room.
 */
import { POLICY_EVICTLFU, POLICY_EVICTTTL } from '../generated/constants';
import { UNIT_BITS } from '../arena-layout';
import { Shard } from '../twin/shard';
import { FIRST_USES } from './access-bits';
import { evictionState } from './state';

/** The idle time of evicted keys falls from 2^17 steps of the access clock (37 hours) to 2 steps. */
const IDLE_DOUBLINGS: f64 = 16;
/** Their time to live rises from 2^10 ms to 2^30 ms (12 days). */
const EXPIRY_BITS_MIN: u32 = 10;
const EXPIRY_DOUBLINGS: f64 = 20;

/** `rangeBytes`: the missing memory at the end of the scale. 0: any key can be evicted. */
export function setEarlyEviction(rangeBytes: f64): void {
  evictionState().earlyUnits = <u32>(rangeBytes / <f64>(1 << UNIT_BITS));
}

/** Returns the lowest score (candidates.ts) with which a key of this shard is evicted now. */
export function scoreMinOf(shard: Shard): u32 {
  const eviction = evictionState();
  const range = eviction.earlyUnits;
  if (range == 0 || eviction.missingUnits != 0) return 0;
  const need = min<f64>(<f64>shard.followerMissing / <f64>range, 1);
  if (eviction.policy == POLICY_EVICTLFU) return 256 - <u32>(need * <f64>(FIRST_USES + 2));
  if (eviction.policy == POLICY_EVICTTTL) {
    return u32.MAX_VALUE - (<u32>1 << (EXPIRY_BITS_MIN + <u32>(need * EXPIRY_DOUBLINGS)));
  }
  // Short idle times get a longer part of the scale, because the memory of such a cache changes quickly.
  return 1 + (<u32>2 << <u32>((1 - need) * (1 - need) * IDLE_DOUBLINGS));
}
