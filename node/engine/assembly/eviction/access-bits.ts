/**
 * The 24 access bits of a record, which eviction compares. They are like those of Redis.
 *
 * - EvictLFU: the time of the last decay (16 bits, steps of 65 s) and a counter of uses (8 bits). The counter
 *   rises with a probability that falls with its value, so 255 means about a million uses.
 * - Otherwise: the time of the last use, in steps of 1,024 ms. So 24 bits last half a year.
 *
 * A read stores the time only if the clock has advanced. Most readers then write nothing to memory that threads
 * share. Unless keys are evicted by their last use, the clock advances every 8 s.
 */
import { POLICY_EVICTLFU, POLICY_EVICTLRU } from '../generated/constants';
import { Thread } from '../arena-layout';
import { evictionState } from './state';

const CLOCK_BITS: i64 = 10;
const BITS_MASK: u32 = 0xffffff;
/** The lowest bits of a clock that advances every 8 s. */
const COARSE_MASK: u32 = 7;
/** Differs from all access bits. So each use of a record is counted. */
const COUNTS_USES: u32 = u32.MAX_VALUE;

const DECAY_BITS: i64 = 16;
const DECAY_MASK: u32 = 0xffff;
/** New keys need some uses before they can be compared with others. */
export const FIRST_USES: u32 = 5;
/** How much each step of the counter lowers the probability of the next one. */
const USES_FACTOR: u32 = 10;

/** Sets the access bits of new records, and those that a read leaves as they are. */
export function setAccessClock(thread: Thread): void {
  const policy = evictionState().policy;
  if (policy == POLICY_EVICTLFU) {
    thread.accessClock = (decayTime(thread) << 8) | FIRST_USES;
    thread.accessMark = COUNTS_USES;
    return;
  }
  const steps = <u32>(thread.nowMs >> CLOCK_BITS) & BITS_MASK;
  thread.accessClock = policy == POLICY_EVICTLRU ? steps : steps & ~COARSE_MASK;
  thread.accessMark = thread.accessClock;
}

/** Notes that a record is used. */
// @ts-ignore: decorator
@inline
export function noteAccess(thread: Thread, record: usize): void {
  const word = load<u32>(record);
  if ((word & BITS_MASK) != thread.accessMark) storeAccess(thread, record, word);
}

function storeAccess(thread: Thread, record: usize, word: u32): void {
  const bits = thread.accessMark == COUNTS_USES ? countUse(thread, word) : thread.accessClock;
  if ((word & BITS_MASK) != bits) store<u32>(record, (word & ~BITS_MASK) | bits);
}

/** A write makes a new record. It keeps the number of uses of the old one, which includes this write. */
// @ts-ignore: decorator
@inline
export function keepUses(thread: Thread, before: usize, record: usize): void {
  if (thread.accessMark != COUNTS_USES || before == 0) return;
  store<u32>(record, (load<u32>(record) & ~BITS_MASK) | (load<u32>(before) & BITS_MASK));
}

function decayTime(thread: Thread): u32 {
  return <u32>(thread.nowMs >> DECAY_BITS) & DECAY_MASK;
}

/** Returns the decay time for a record. It never goes back, although the clock of another thread can be slightly ahead. */
function decayTimeFor(thread: Thread, word: u32): u32 {
  const now = decayTime(thread);
  const stored = (word >> 8) & DECAY_MASK;
  return stored == ((now + 1) & DECAY_MASK) ? stored : now;
}

/** Returns the number of uses. It falls by 1 in each step of the decay time. */
function usesIn(thread: Thread, word: u32): u32 {
  const uses = word & 255;
  const steps = (decayTimeFor(thread, word) - (word >> 8)) & DECAY_MASK;
  return uses > steps ? uses - steps : 0;
}

function countUse(thread: Thread, word: u32): u32 {
  let uses = usesIn(thread, word);
  const step = uses > FIRST_USES ? (uses - FIRST_USES) * USES_FACTOR + 1 : 1;
  if (uses < 255 && nextRandom(thread) % step == 0) uses++;
  return (decayTimeFor(thread, word) << 8) | uses;
}

/** xorshift32 */
export function nextRandom(thread: Thread): u32 {
  let word = thread.accessRandom == 0 ? 0x9e3779b9 ^ thread.id : thread.accessRandom;
  word ^= word << 13;
  word ^= word >> 17;
  word ^= word << 5;
  thread.accessRandom = word;
  return word;
}

/** Time since the last use of a record, in steps of 1,024 ms. */
// @ts-ignore: decorator
@inline
function idleSteps(thread: Thread, record: usize): u32 {
  const steps = (thread.accessClock - load<u32>(record)) & BITS_MASK;
  // The clock of another thread can be slightly ahead.
  return steps > BITS_MASK - COARSE_MASK ? 0 : steps;
}

/** Returns a number that is higher the less a record is used. */
// @ts-ignore: decorator
@inline
export function unimportance(thread: Thread, record: usize): u32 {
  if (thread.accessMark != COUNTS_USES) return idleSteps(thread, record);
  return 255 - usesIn(thread, load<u32>(record));
}

/** Values of OBJECT IDLETIME and OBJECT FREQ. */
export function idleSeconds(thread: Thread, record: usize): i64 {
  return (<i64>idleSteps(thread, record) << CLOCK_BITS) / 1000;
}
export function usesOf(thread: Thread, record: usize): u32 {
  return usesIn(thread, load<u32>(record));
}
export function countsUses(thread: Thread): bool {
  return thread.accessMark == COUNTS_USES;
}
