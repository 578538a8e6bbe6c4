/**
 * Changes that Redis commands and typed operations share. The shard must be open. `sequence` is the
 * sequence of the whole command, however many keys it changes.
 */
import { INLINE_VALUE_BYTES_MAX } from '../generated/constants';
import { leaveHead } from '../collections/purge';
import { keepUses } from '../eviction/access-bits';
import { header, joinScratch, KIND_RECORDS, textScratch, Thread } from '../arena-layout';
import { copyBytes } from '../memory/bytes';
import { grossBytes } from '../memory/classes';
import { admitOrdinary, mayGrowIntoReserve } from '../memory/growth';
import { hashKey } from '../memory/hash';
import { mayPassBudget } from '../memory/runs';
import { isInteger, parsedInteger, writeInteger } from '../resp/numbers';
import {
  dropBlob,
  expires,
  expiryOrNone,
  footprint,
  FORM_INTEGER,
  FORM_PACKED,
  formOf,
  freeRecord,
  integerOf,
  isExpired,
  makeBlob,
  ownBytes,
  recordOfBlob,
  recordOfBytes,
  recordOfInteger,
  recordOfShort,
  recordWithExpiry,
  setVersion,
  valueBytes,
  valueFieldOf,
  valueLength,
} from '../twin/record';
import { Cell, countArrival } from '../twin/cell';
import { admitFormat } from '../twin/content-format';
import { Shard } from '../twin/shard';
import { changeReference, removeReference } from '../twin/twin';
import { findForWriting } from './command-access';
import { hasNewEntries } from '../streams/stream-entries';
import { isAwaited, isCollection, isLarge, TYPE_STREAM, typeOf } from '../twin/record-type';
import { recordIn } from '../twin/hash-table';

/**
 * Stores a finished record for a key. `slot` is where the key was found, or 0. Returns false if
 * there is no memory, here or at a follower. The record is then freed.
 */
export function storeRecord(
  thread: Thread,
  shard: Shard,
  cell: Cell,
  hash: u64,
  slot: usize,
  record: usize,
  sequence: u64,
  must: bool,
): bool {
  const before: usize = slot == 0 ? 0 : recordIn(slot);
  setVersion(record, sequence);
  keepUses(thread, before, record);
  const admitted = (must || admitOrdinary(shard, before, record)) && admitFormat(thread, record);
  const arrives = isCollection(record) && appears(thread, before, record);
  if (admitted && changeReference(thread, shard, cell, hash, before, record, sequence, must, slot)) {
    if (arrives) countArrival(cell, hash);
    if (before != 0 && isLarge(before)) leaveHead(thread, shard, cell, before, record, sequence);
    return true;
  }
  freeRecord(thread, record);
  return false;
}

/** Whether clients can have waited for this collection, or for an entry of this stream. */
function appears(thread: Thread, before: usize, record: usize): bool {
  const type = typeOf(record);
  if (!isAwaited(type)) return false;
  if (before == 0 || typeOf(before) != type || isExpired(before, thread.nowMs)) return true;
  return type == TYPE_STREAM && hasNewEntries(before, record);
}

/**
 * Makes a record for a key and a value. Stores the value as an integer if that is shorter. Returns
 * 0 if there is no memory.
 */
// @ts-ignore: decorator
@inline
export function makeValue(
  thread: Thread,
  key: usize,
  length: u32,
  value: usize,
  bytes: u32,
  expiryMs: i64,
  must: bool = false,
): usize {
  // A number of fewer than five digits is hardly longer as a string.
  if (bytes - 5 <= 15 && INLINE_VALUE_BYTES_MAX > 0 && isInteger(value, bytes)) {
    const number = parsedInteger(value, bytes);
    return recordOfInteger(thread, key, length, number, expiryMs, must);
  }
  if (length < 255 && bytes <= INLINE_VALUE_BYTES_MAX && expiryMs < 0) {
    return recordOfShort(thread, key, length, value, bytes, must);
  }
  return recordOfBytes(thread, key, length, value, bytes, expiryMs, must);
}

/**
 * Sets a key to a value that needs no more memory than the current one. Like a removal, such a
 * write succeeds on a full node, and while a follower has no memory. Returns false if the value
 * needs more memory. Nothing has changed then.
 */
export function putShorter(
  thread: Thread,
  shard: Shard,
  cell: Cell,
  hash: u64,
  slot: usize,
  key: usize,
  length: u32,
  value: usize,
  bytes: u32,
  expiryMs: i64,
  sequence: u64,
): bool {
  if (slot == 0) return false;
  const before = recordIn(slot);
  // Compare the lengths first, so that a long value isn't copied in vain.
  if (bytes > valueLength(before, textScratch(thread)) || !mayPassBudget(bytes)) return false;
  // Replacing a compressed value needs memory, which never returns if the new one can't be compressed.
  // So it gets the same part of the reserve as bookkeeping, and leaves room for the input of clients.
  const isPacked = formOf(before) == FORM_PACKED;
  const mayGrow = isPacked && mayGrowIntoReserve(shard, bytes);
  // Refuse before allocating, because the next ordinary write would get the freed memory.
  if (isPacked && !mayGrow && valueFieldOf(before) + bytes > before + ownBytes(before)) return false;
  const record = makeValue(thread, key, length, value, bytes, expiryMs, true);
  if (record == 0) return false;
  const fits = mayGrow || footprint(record) <= footprint(before);
  if (fits) return storeRecord(thread, shard, cell, hash, slot, record, sequence, true);
  freeRecord(thread, record);
  return false;
}

/**
 * Sets a key to a value. `slot` is where the key was found, or 0. Returns false if there is no
 * memory. Nothing has changed then.
 */
// @ts-ignore: decorator
@inline
export function putKey(
  thread: Thread,
  shard: Shard,
  cell: Cell,
  hash: u64,
  slot: usize,
  key: usize,
  length: u32,
  value: usize,
  bytes: u32,
  expiryMs: i64,
  sequence: u64,
): bool {
  const record = makeValue(thread, key, length, value, bytes, expiryMs);
  if (record != 0 && storeRecord(thread, shard, cell, hash, slot, record, sequence, false)) return true;
  return putShorter(thread, shard, cell, hash, slot, key, length, value, bytes, expiryMs, sequence);
}

/**
 * The last step of every SET, after its conditions are met. Stores the value with its expiry (-1:
 * none). If the expiry has already passed, removes the key. Returns false if there is no memory.
 * Nothing has changed then.
 */
// @ts-ignore: decorator
@inline
export function setKey(
  thread: Thread,
  shard: Shard,
  cell: Cell,
  hash: u64,
  slot: usize,
  key: usize,
  length: u32,
  value: usize,
  bytes: u32,
  expiryMs: i64,
): bool {
  const sequence = shard.sequence + 1;
  if (expiryMs >= 0 && expiryMs <= thread.nowMs) {
    if (slot == 0) return true;
    putNothing(thread, shard, cell, hash, slot, sequence);
  } else if (!putKey(thread, shard, cell, hash, slot, key, length, value, bytes, expiryMs, sequence)) {
    return false;
  }
  shard.sequence = sequence;
  return true;
}

/**
 * Removes the record at `slot`. This never fails, because deletions free memory. It can move the slots of other keys.
 */
export function putNothing(
  thread: Thread,
  shard: Shard,
  cell: Cell,
  hash: u64,
  slot: usize,
  sequence: u64,
): void {
  const before = recordIn(slot);
  removeReference(thread, shard, cell, hash, before, sequence, slot);
  if (isLarge(before)) leaveHead(thread, shard, cell, before, 0, sequence);
}

/**
 * Gives the record at `slot` another expiry (-1: none). As in Redis, this can exceed the budget.
 * But there is a limit, because the first expiry makes a record 8 bytes longer.
 */
export function putExpiry(
  thread: Thread,
  shard: Shard,
  cell: Cell,
  hash: u64,
  slot: usize,
  expiryMs: i64,
  sequence: u64,
): bool {
  const before = recordIn(slot);
  const bytes = ownBytes(before);
  // A compressed record can have another size on followers, so its unused bytes don't count.
  const grows = !expires(before) && (formOf(before) == FORM_PACKED || bytes + 8 > grossBytes(bytes));
  const must = expiryMs < 0 || (grows ? mayGrowIntoReserve(shard, bytes) : mayPassBudget(bytes));
  const record = recordWithExpiry(thread, before, expiryMs, must);
  return record != 0 && storeRecord(thread, shard, cell, hash, slot, record, sequence, must);
}

/**
 * The last step of commands that only change an expiry (-1: none). If it has already passed, removes
 * the key. Returns false if there is no memory. Nothing has changed then.
 */
export function changeExpiry(
  thread: Thread,
  shard: Shard,
  cell: Cell,
  hash: u64,
  slot: usize,
  expiryMs: i64,
): bool {
  const sequence = shard.sequence + 1;
  if (expiryMs >= 0 && expiryMs <= thread.nowMs) putNothing(thread, shard, cell, hash, slot, sequence);
  else if (!putExpiry(thread, shard, cell, hash, slot, expiryMs, sequence)) return false;
  shard.sequence = sequence;
  return true;
}

export const ADDED: i32 = 0;
export const NOT_AN_INTEGER: i32 = 1;
export const OVERFLOW: i32 = 2;
export const NO_MEMORY: i32 = 3;
export const TOO_LONG: i32 = 4;
export const WRONG_TYPE: i32 = 5;
export const OVERWRITTEN: i32 = 0;

/**
 * Adds to the integer value of a key, which is 0 if the key is absent. Stores the sum in
 * `thread.number`.
 */
export function addToKey(thread: Thread, shard: Shard, cell: Cell, key: usize, length: u32, by: i64): i32 {
  const hash = hashKey(key, length);
  const slot = findForWriting(thread, shard, cell, hash, key, length);
  let value: i64 = 0;
  let expiryMs: i64 = -1;
  if (slot != 0 && !isExpired(recordIn(slot), thread.nowMs)) {
    const record = recordIn(slot);
    expiryMs = expiryOrNone(record);
    if (formOf(record) == FORM_INTEGER) {
      value = integerOf(record);
    } else {
      if (isCollection(record)) return WRONG_TYPE;
      const bytes = valueLength(record, textScratch(thread));
      const from = valueBytes(record, textScratch(thread));
      if (!isInteger(from, bytes)) return NOT_AN_INTEGER;
      value = parsedInteger(from, bytes);
    }
  }
  const sum = value + by;
  // The sum overflows if both summands have the other sign.
  if (((value ^ sum) & (by ^ sum)) < 0) return OVERFLOW;
  const sequence = shard.sequence + 1;
  const record = recordOfInteger(thread, key, length, sum, expiryMs, false);
  if (record == 0 || !storeRecord(thread, shard, cell, hash, slot, record, sequence, false)) {
    // The text scratch is in use: `putShorter` writes the old value there to compare it.
    const text = joinScratch(thread);
    const digits = writeInteger(text, sum);
    if (!putShorter(thread, shard, cell, hash, slot, key, length, text, digits, expiryMs, sequence)) return NO_MEMORY;
  }
  shard.sequence = sequence;
  thread.number = sum;
  return ADDED;
}

/** The offset of `overwriteValue` that appends. */
export const AT_END: u32 = u32.MAX_VALUE;

/**
 * Replaces the bytes of a value from `offset` on. An absent key counts as an empty value. Zeros fill a
 * gap before the offset. Stores the new length in `thread.length`.
 */
export function overwriteValue(
  thread: Thread,
  shard: Shard,
  cell: Cell,
  key: usize,
  length: u32,
  offset: u32,
  value: usize,
  bytes: u32,
): i32 {
  const hash = hashKey(key, length);
  const slot = findForWriting(thread, shard, cell, hash, key, length);
  const scratch = textScratch(thread);
  let from: usize = 0;
  let old: u32 = 0;
  let expiryMs: i64 = -1;
  if (slot != 0 && !isExpired(recordIn(slot), thread.nowMs)) {
    const before = recordIn(slot);
    if (isCollection(before)) return WRONG_TYPE;
    old = valueLength(before, scratch);
    from = valueBytes(before, scratch);
    expiryMs = expiryOrNone(before);
  }
  const start = offset == AT_END ? old : offset;
  if (<u64>start + bytes > header().valueBytesMax) return TOO_LONG;
  const total = max(old, start + bytes);
  thread.length = total;
  let record: usize;
  if (total <= INLINE_VALUE_BYTES_MAX || total <= 24) {
    const joined = joinScratch(thread);
    joinValue(joined, from, old, start, value, bytes);
    record = makeValue(thread, key, length, joined, total, expiryMs);
  } else {
    const blob = makeBlob(thread, total, KIND_RECORDS);
    if (blob == 0) return NO_MEMORY;
    joinValue(blob, from, old, start, value, bytes);
    record = recordOfBlob(thread, key, length, blob, total, expiryMs, false);
    if (record == 0) dropBlob(thread, blob);
  }
  if (record == 0) return NO_MEMORY;
  const sequence = shard.sequence + 1;
  if (!storeRecord(thread, shard, cell, hash, slot, record, sequence, false)) return NO_MEMORY;
  shard.sequence = sequence;
  return OVERWRITTEN;
}

function joinValue(to: usize, from: usize, old: u32, start: u32, value: usize, bytes: u32): void {
  copyBytes(to, from, old);
  if (start > old) memory.fill(to + old, 0, start - old);
  copyBytes(to + start, value, bytes);
}
