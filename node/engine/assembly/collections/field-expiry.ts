/**
 * Fields of hashes that expire. The item of such a value begins with the time (page.ts), so other fields need no memory
 * for this feature.
 *
 * A hash that has had such a field has the form of a large collection, even if it is short. The expiry of each page record
 * is the earliest one of its fields. So the sweep finds expired fields like expired keys, and removes them
 * (expire-pages.ts). Until then, readers skip them, and writes remove those in the pages that they change.
 */
import { CHANGE_EXPIRED_FIELDS, CHANGE_SWEEP } from '../generated/constants';
import { Thread } from '../arena-layout';
import { copyBytes } from '../memory/bytes';
import { expiryOrNone } from '../twin/record';
import { Shard } from '../twin/shard';
import { rollbackEntries } from '../twin/twin';
import { buildPage, reopenTarget, storeHead, Target } from './collection-access';
import { selectFirst, selectNext, selectPage, selectPageOf, storeGained } from './hash-pages';
import { encodeArgument, entryAt, freeItems, ItemTable } from './item-table';
import { FIELD_EXPIRY_BYTES, itemEnd, TAG_EXPIRING } from './page';
import { collectionAt, isPageExpired } from './page-records';

/** The highest time (ms since the epoch) that Redis accepts. It is in the year 4199. */
export const FIELD_EXPIRY_MAX: i64 = 0x3fffffffffff;
const TIME_MASK: u64 = 0xffffffffffff;

/** Returns when a value expires (ms since the epoch); -1: never. */
// @ts-ignore: decorator
@inline
export function expiryOfValue(value: usize): i64 {
  return load<u8>(value) == TAG_EXPIRING ? <i64>((load<u64>(value) >> 8) & TIME_MASK) : -1;
}

/** Returns the item of a value without its expiry. */
// @ts-ignore: decorator
@inline
export function plainValue(value: usize): usize {
  return load<u8>(value) == TAG_EXPIRING ? value + FIELD_EXPIRY_BYTES : value;
}

/** Writes the part of a value that contains its expiry. */
export function writeFieldExpiry(to: usize, expiryMs: i64): void {
  store<u8>(to, <u8>TAG_EXPIRING);
  store<u32>(to, <u32>expiryMs, 1);
  store<u16>(to, <u16>(expiryMs >> 32), 5);
}

/** Whether the value of a field has expired. */
// @ts-ignore: decorator
@inline
export function isGone(thread: Thread, value: usize): bool {
  return load<u8>(value) == TAG_EXPIRING && expiryOfValue(value) <= thread.nowMs;
}

/** Returns the earliest expiry of the fields in a page; -1: none expires. No field expires before `floorMs`. */
export function earliestExpiry(from: usize, end: usize, floorMs: i64 = 0): i64 {
  let earliest: i64 = -1;
  for (let at = from; at < end; ) {
    const value = itemEnd(at);
    const expiryMs = expiryOfValue(value);
    if (expiryMs == floorMs) return expiryMs;
    if (expiryMs >= 0 && (earliest < 0 || expiryMs < earliest)) earliest = expiryMs;
    at = itemEnd(value);
  }
  return earliest;
}

/** Whether the fields of a collection can expire. */
// @ts-ignore: decorator
@inline
export function canExpire(target: Target): bool {
  return target.collection != 0 && collectionAt(target.collection).isExpiring != 0;
}

/** Whether the selected page contains expired fields. */
export function hasGone(thread: Thread, target: Target): bool {
  return canExpire(target) && isPageExpired(target.collection, target.number, thread.nowMs);
}

/** Returns the number of expired fields that a hash still contains. If it is 0, a command needn't check each field. */
export function countGone(thread: Thread, target: Target): u32 {
  if (!canExpire(target)) return 0;
  let gone: u32 = 0;
  selectFirst(target);
  do {
    if (hasGone(thread, target)) gone += countGoneIn(thread, target);
  } while (selectNext(target));
  return gone;
}

function countGoneIn(thread: Thread, target: Target): u32 {
  let gone: u32 = 0;
  for (let at = target.page; at < target.end; ) {
    const value = itemEnd(at);
    if (isGone(thread, value)) gone++;
    at = itemEnd(value);
  }
  return gone;
}

/** Whether a hash has only expired fields. */
export function isAllGone(thread: Thread, target: Target): bool {
  return canExpire(target) && countGone(thread, target) == collectionAt(target.collection).elements;
}

/** Hides the expired fields that `findEntries` has found. */
export function hideGone(thread: Thread, target: Target, table: ItemTable): void {
  if (!canExpire(target)) return;
  for (let number: u32 = 1; number <= table.count; number++) {
    const entry = entryAt(table, number);
    if (entry.found != 0 && isGone(thread, itemEnd(entry.found))) entry.found = 0;
  }
}

/** Returns the length of the selected page without its expired fields. */
export function liveBytes(thread: Thread, target: Target): u32 {
  let bytes = <u32>(target.end - target.page);
  for (let at = target.page; at < target.end; ) {
    const value = itemEnd(at);
    const next = itemEnd(value);
    if (isGone(thread, value)) bytes -= <u32>(next - at);
    at = next;
  }
  return bytes;
}

/** Copies the selected page without its expired fields. */
export function copyLive(thread: Thread, target: Target, to: usize): void {
  let out = to;
  for (let at = target.page; at < target.end; ) {
    const value = itemEnd(at);
    const next = itemEnd(value);
    if (!isGone(thread, value)) {
      copyBytes(out, at, <u32>(next - at));
      out += next - at;
    }
    at = next;
  }
}

/** Removes the expired fields of the selected page. The caller then stores the head. Returns false if there is no memory. */
export function removeGone(thread: Thread, target: Target): bool {
  const gone = countGoneIn(thread, target);
  const to = buildPage(thread, target, liveBytes(thread, target));
  if (to == 0) return false;
  copyLive(thread, target, to);
  const kind = thread.changeKind;
  thread.changeKind = CHANGE_EXPIRED_FIELDS;
  const isStored = storeGained(target, -<i32>gone);
  thread.changeKind = kind;
  if (!isStored) return false;
  thread.expiredFields += gone;
  selectPage(target, target.number);
  return true;
}

/** Stores the head after changes of pages. `onlyExpired`: only `removeGone` has made them, so the command has no event. */
export function storeChangedHead(thread: Thread, target: Target, onlyExpired: bool): bool {
  const kind = thread.changeKind;
  if (onlyExpired) thread.changeKind = CHANGE_SWEEP;
  const isStored = storeHead(thread, target, expiryOrNone(target.record));
  thread.changeKind = kind;
  return isStored;
}

/**
 * Encodes the field or member in an argument, before a write of this element alone. Removes expired fields from its page, so
 * that the write finds none. Returns 0 if there is no memory.
 */
export function encodeForWrite(thread: Thread, target: Target, index: u32): usize {
  const field = encodeArgument(thread, index);
  if (field == 0 || clearPageOf(thread, target, field)) return field;
  freeItems(thread, field);
  return 0;
}

function clearPageOf(thread: Thread, target: Target, field: usize): bool {
  if (!canExpire(target)) return true;
  selectPageOf(target, field, <u32>(itemEnd(field) - field));
  if (!hasGone(thread, target)) return true;
  const shard = changetype<Shard>(target.shard);
  const entries = shard.logEntries;
  if (removeGone(thread, target) && storeChangedHead(thread, target, true)) {
    reopenTarget(thread, target);
    return true;
  }
  rollbackEntries(thread, shard, entries);
  return false;
}
