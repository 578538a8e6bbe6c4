/**
 * A write can renew a key just before its expiry, and commit after it. Readers would miss the key meanwhile, and
 * find it again later. So their time stops before the first such expiry of a batch, until that batch ends.
 * A removal counts, too, because its transaction can create the key again.
 */
import { RENEWAL_MS_MAX } from '../generated/constants';
import { Thread } from '../arena-layout';
import { isExpiringHead } from '../collections/expire-pages';
import { storedValue } from '../collections/page-records';
import { holdsMutex } from './lock';
import { expires, expiryOf } from './record';
import { isInternalRecord, isLarge } from './record-type';
import { addressOfShard, Shard } from './shard';

// @ts-ignore: decorator
@inline
function renewedExpiryAt(shard: Shard): usize {
  return addressOfShard(shard) + offsetof<Shard>('renewedExpiryMs');
}

/** Called with the mutex for each change that joins a batch. A record is 0 if there is none. */
// @ts-ignore: decorator
@inline
export function noteRenewal(thread: Thread, shard: Shard, before: usize, after: usize): void {
  if (before != 0 && !thread.isSweeping) {
    if (expires(before)) noteReplacedExpiry(thread, shard, before, after);
    if (isLarge(before)) noteReplacedHead(thread, shard, before, after);
  }
}

/** The pages of a replaced hash are removed later, and its head doesn't show when their fields expire. */
function noteReplacedHead(thread: Thread, shard: Shard, before: usize, after: usize): void {
  if (!isExpiringHead(before)) return;
  const hasSamePages = after != 0 && isLarge(after) && load<u64>(storedValue(after)) == load<u64>(storedValue(before));
  if (!hasSamePages) noteExpiry(shard, thread.nowMs + 1);
}

function noteReplacedExpiry(thread: Thread, shard: Shard, before: usize, after: usize): void {
  let expiryMs = expiryOf(before);
  // A page only shows the expiry of its first field, and the write can have renewed any other one.
  if (isInternalRecord(before)) expiryMs = max(expiryMs, thread.nowMs + 1);
  else if (after != 0 && expires(after) && expiryOf(after) <= expiryMs) return;
  if (expiryMs > thread.nowMs && expiryMs <= thread.nowMs + RENEWAL_MS_MAX) noteExpiry(shard, expiryMs);
}

function noteExpiry(shard: Shard, expiryMs: i64): void {
  const firstMs = shard.renewedExpiryMs;
  if (firstMs == 0 || expiryMs < firstMs) atomic.store<i64>(renewedExpiryAt(shard), expiryMs);
}

/** Called when a batch ends. A commit must have swapped the sides before. */
export function forgetRenewals(shard: Shard): void {
  if (shard.renewedExpiryMs != 0) atomic.store<i64>(renewedExpiryAt(shard), 0);
}

/** Sets the time of a read, before it chooses its side. All commands of a transaction keep one time. */
// @ts-ignore: decorator
@inline
export function stopReadTime(thread: Thread, shard: Shard): void {
  const expiryMs = atomic.load<i64>(renewedExpiryAt(shard));
  if (expiryMs == 0 || thread.nowMs < expiryMs || thread.nowMs >= expiryMs + RENEWAL_MS_MAX) return;
  if (thread.transaction != 0 || holdsMutex(thread, shard)) return;
  if (thread.callNowMs == 0) thread.callNowMs = thread.nowMs;
  thread.nowMs = expiryMs - 1;
}

/** Returns to the time of the call, after a read and before a write. */
// @ts-ignore: decorator
@inline
export function resumeTime(thread: Thread): void {
  if (thread.callNowMs == 0) return;
  thread.nowMs = thread.callNowMs;
  thread.callNowMs = 0;
}

/** Returns the time for replies such as that of TTL, which never stops. */
export function timeOfCall(thread: Thread): i64 {
  return thread.callNowMs == 0 ? thread.nowMs : thread.callNowMs;
}
