/**
 * What all commands for collections share. A command that reads or changes the collection in its first argument
 * has this form:
 *
 *   const started = beginCollectionRead(thread, TYPE_SET);         or beginCollectionWrite
 *   if (started != PROCEED) return started;
 *   const target = targetOf(thread);                               its elements: target.page to target.end
 *   ...
 *   return endCollectionRead(thread, start);                       or storePage, then the reply
 *
 * A page never changes. A write builds a new one (`buildPage`) and stores it (`storePage`).
 *
 * A large hash or set has many pages, and the target contains one at a time (hash-pages.ts). Commands that name elements
 * select the page of each one. Others visit all pages.
 */
import {
  COLLECTION_BYTES_MAX,
  INLINE_VALUE_BYTES_MAX,
  LISTED_BYTES_MAX,
  LISTED_ELEMENTS_MAX,
  MESSAGE_LONG_ELEMENT,
  MESSAGE_LONG_ELEMENT_LENGTH,
  MESSAGE_LONG_LIST,
  MESSAGE_LONG_LIST_LENGTH,
  SMALL_COLLECTION_BYTES_MAX,
  SMALL_SORTED_SET_BYTES_MAX,
} from '../generated/constants';
import { addressOf, header, joinScratch, KIND_RECORDS, Thread, THREAD_COLLECTIONS } from '../arena-layout';
import {
  beginReadOfType,
  cellOfArgument,
  fail,
  failKeyTooLong,
  failWrongType,
  findAgain,
  findForWriting,
  keyFits,
  liveRecordAt,
  parkRead,
  PROCEED,
  startWrite,
} from '../commands/command-access';
import { argumentAt, argumentLength } from '../commands/names';
import { putNothing, storeRecord } from '../commands/write';
import { countMiss } from '../engine-counters';
import { mayAnswer } from '../gate';
import { copyBytes } from '../memory/bytes';
import { hashKey } from '../memory/hash';
import { mayPassBudget } from '../memory/runs';
import { fitsAsBookkeeping } from './bookkeeping';
import { Cell, idOfCell, shardOfCell, sideOf } from '../twin/cell';
import {
  blobHeader,
  blobOf,
  dropBlob,
  elementsInHeader,
  expiryOrNone,
  FORM_POINTER,
  formOf,
  inlineLength,
  makeBlob,
  noteElements,
  recordOfBlob,
  recordOfBytes,
  RUN_HEADER_BYTES,
  valueFieldOf,
} from '../twin/record';
import { isLarge, LARGE, setType, TYPE_LIST, TYPE_SORTED_SET, typeOf } from '../twin/record-type';
import { Shard } from '../twin/shard';
import { Side } from '../twin/table-directory';
import { hiddenSide, rollbackEntries } from '../twin/twin';
import { dropReply, endReply } from './collection-reply';
import { EXPIRING_FIELD_BYTES, keepOwner, noteForm } from './expire-pages';
import { resolveItem } from './far-items';
import { balancePages, hasHashPages, pagesFor, selectFirst, selectNext, spreadElements, storeSelected } from './hash-pages';
import { fillList, isLongList } from './large-list-commands';
import { TREE_FIELD_BYTES } from './order-tree';
import { fillSortedSet } from './large-sorted-set';
import { countElements, elementEnd, itemEnd, widthOf } from './page';
import { beginCollection, collectionAt, openCollection, writeHead } from './page-records';

/** What the list of commands of one type returns for the commands of other types. */
export const NOT_HERE: i32 = -100;

/** A collection that the current command uses. The last fields are only for writes. */
@unmanaged
export class Target {
  hash: u64;
  /** The first element, and the end of the last one. Both are 0 if the key is absent. */
  page: usize;
  end: usize;
  record: usize;
  type: u32;
  shard: usize;
  cell: usize;
  slot: usize;
  key: usize;
  length: u32;
  /** A new page that isn't stored yet, and its length. */
  built: usize;
  builtBytes: u32;
  /** The state of a large collection (page-records.ts), or 0, and the number of the selected page. */
  collection: usize;
  number: u32;
  /** 1: the new page is that of a hash, and has fields that expire. */
  hasExpiry: u32;
}

// @ts-ignore: decorator
@inline
export function targetOf(thread: Thread): Target {
  return changetype<Target>(addressOf(thread) + THREAD_COLLECTIONS);
}

/** For commands that use two collections. */
// @ts-ignore: decorator
@inline
export function secondTargetOf(thread: Thread): Target {
  return changetype<Target>(addressOf(thread) + THREAD_COLLECTIONS + 128);
}

/**
 * Sets the page of a target to that of a record (0: none). Compaction can move it later. A large collection has no
 * selected page yet. `thread.pageSide` is the side that contains the record.
 */
export function setPage(thread: Thread, target: Target, record: usize): void {
  target.record = record;
  target.collection = 0;
  if (record == 0 || isLarge(record)) {
    target.page = 0;
    target.end = 0;
    if (record == 0) return;
    const index: u32 = target == targetOf(thread) ? 0 : 1;
    target.collection = openCollection(thread, index, record, changetype<Side>(thread.pageSide));
    noteForm(target.collection, typeOf(record));
  } else if (formOf(record) == FORM_POINTER) {
    target.page = blobOf(record);
    target.end = target.page + load<u32>(valueFieldOf(record));
  } else {
    target.page = valueFieldOf(record);
    target.end = target.page + inlineLength(record);
  }
}

/** Begins a command that reads only the collection in its first argument. */
export function beginCollectionRead(thread: Thread, type: u32): i32 {
  const started = beginReadOfType(thread, type);
  if (started != PROCEED) return started;
  const target = targetOf(thread);
  setPage(thread, target, thread.record);
  countPageWork(thread, target);
  return PROCEED;
}

/**
 * Ends a command that `beginCollectionRead` has begun. Its reply began at `start`. If the client must not receive
 * it, the command waits and runs again.
 */
export function endCollectionRead(thread: Thread, start: usize): i32 {
  const shard = changetype<Shard>(thread.shardAddress);
  if (!mayAnswer(thread, shard)) {
    dropReply(thread, start);
    return parkRead(thread, shard);
  }
  if (thread.record == 0) countMiss(thread);
  return endReply(thread, start);
}

/** Begins a command that can change the collection in its first argument. */
export function beginCollectionWrite(thread: Thread, type: u32): i32 {
  if (!keyFits(argumentLength(thread, 1))) return failKeyTooLong(thread);
  const cell = cellOfArgument(thread, 1);
  const shard = shardOfCell(cell);
  const started = startWrite(thread, shard);
  if (started != PROCEED) return started;
  return openTarget(thread, targetOf(thread), shard, cell, 1, type) ? PROCEED : failWrongType(thread);
}

/**
 * Finds the collection with the key at an argument. The shard must be open. Returns false if the key has another
 * type. Each stored page can move the slots of other keys, so open a target again after that.
 */
export function openTarget(thread: Thread, target: Target, shard: Shard, cell: Cell, index: u32, type: u32): bool {
  return openTargetOf(thread, target, shard, cell, argumentAt(thread, index), argumentLength(thread, index), type);
}

/** Does the same for a key that isn't an argument. */
export function openTargetOf(
  thread: Thread,
  target: Target,
  shard: Shard,
  cell: Cell,
  key: usize,
  length: u32,
  type: u32,
): bool {
  const hash = hashKey(key, length);
  const slot = findForWriting(thread, shard, cell, hash, key, length);
  const record = liveRecordAt(thread, slot);
  thread.pageSide = changetype<usize>(sideOf(cell, hiddenSide(shard)));
  target.hash = hash;
  target.type = type;
  target.shard = changetype<usize>(shard);
  target.cell = changetype<usize>(cell);
  target.slot = slot;
  target.key = key;
  target.length = length;
  target.hasExpiry = 0;
  setPage(thread, target, record);
  countPageWork(thread, target);
  return record == 0 || typeOf(record) == type;
}

/** Opens a target again after its collection has changed, because the command continues with it. */
export function reopenTarget(thread: Thread, target: Target): void {
  const cell = changetype<Cell>(<usize>target.cell);
  openTargetOf(thread, target, changetype<Shard>(<usize>target.shard), cell, target.key, target.length, target.type);
}

/** Counts the work of one walk through a page. A kibibyte takes about as long as an argument. */
// @ts-ignore: decorator
@inline
function countPageWork(thread: Thread, target: Target): void {
  thread.work += <u32>(target.end - target.page) >> 10;
}

/** Whether the page has a header with the number of its elements (0: unknown). Only long pages have one. */
// @ts-ignore: decorator
@inline
function notesElements(bytes: u32): bool {
  return blobHeader(bytes) == RUN_HEADER_BYTES && bytes > INLINE_VALUE_BYTES_MAX;
}

/** Returns the number of elements of a collection. Readers note it in long pages, so that only the first one counts. */
export function elementsOf(target: Target, width: u32): u32 {
  if (target.collection != 0) return collectionAt(target.collection).elements;
  const notes = notesElements(<u32>(target.end - target.page));
  const noted = notes ? elementsInHeader(target.page) : 0;
  if (noted != 0) return noted;
  const count = countElements(target.page, target.end, width);
  if (notes) noteElements(target.page, count);
  return count;
}

/**
 * Whether one command can read all elements of a collection, or choose from them. If not, it fails with `failLongList`.
 */
export function canList(target: Target, width: u32): bool {
  if (target.collection == 0) return true;
  const state = collectionAt(target.collection);
  if (state.elements > LISTED_ELEMENTS_MAX / width) return false;
  // The length that a list stores is only an estimate after LTRIM (purge-trees.ts).
  return (typeOf(target.record) == TYPE_LIST ? measureItems(target) : state.bytes) <= LISTED_BYTES_MAX;
}

/** Returns the length of all items of a large collection. It stops when they exceed `LISTED_BYTES_MAX`. */
export function measureItems(target: Target): u32 {
  let bytes: u32 = 0;
  selectFirst(target);
  do {
    for (let at = target.page; at < target.end && bytes <= LISTED_BYTES_MAX; at = itemEnd(at)) {
      const item = resolveItem(target.collection, at);
      bytes += <u32>(itemEnd(item) - item);
    }
  } while (bytes <= LISTED_BYTES_MAX && selectNext(target));
  const state = collectionAt(target.collection);
  changetype<Thread>(state.thread).work += (state.elements >> 6) + (bytes >> 14);
  return bytes;
}

/** Counts the work of a walk through all elements of a large collection, unless the reply has them all. */
export function countListWork(thread: Thread, target: Target): void {
  if (target.collection != 0) thread.work += collectionAt(target.collection).elements >> 4;
}

export function failLongList(thread: Thread): i32 {
  return fail(thread, MESSAGE_LONG_LIST, MESSAGE_LONG_LIST_LENGTH);
}

/** Whether an element of this length can be stored. Longer ones would block the thread at each change. */
// @ts-ignore: decorator
@inline
export function pageFits(bytes: u64): bool {
  return bytes <= <u64>min<u32>(COLLECTION_BYTES_MAX, header().valueBytesMax);
}

export function failLongCollection(thread: Thread): i32 {
  return fail(thread, MESSAGE_LONG_ELEMENT, MESSAGE_LONG_ELEMENT_LENGTH);
}

/** A page that isn't longer than the old one can also be stored while memory is short. So can bookkeeping. */
function mustFit(thread: Thread, target: Target, bytes: u32): bool {
  if (fitsAsBookkeeping(thread, target.shard, bytes)) return true;
  return target.record != 0 && bytes <= target.end - target.page && mayPassBudget(bytes);
}

/**
 * Returns memory for a new page of `bytes` bytes, or 0 if there is none. The caller fills it, and then calls
 * `storePage` or `dropPage`.
 */
export function buildPage(thread: Thread, target: Target, bytes: u32): usize {
  const built =
    bytes <= INLINE_VALUE_BYTES_MAX
      ? joinScratch(thread)
      : makeBlob(thread, bytes, KIND_RECORDS, mustFit(thread, target, bytes));
  target.built = built;
  target.builtBytes = bytes;
  return built;
}

/**
 * Builds a page in which the bytes from `from` to `to` are replaced by a gap of `bytes` bytes. Returns the address of
 * the gap, which the caller fills, or 0 if there is no memory.
 */
export function replaceRange(thread: Thread, target: Target, from: usize, to: usize, bytes: u32): usize {
  const before = <u32>(from - target.page);
  const behind = <u32>(target.end - to);
  const page = buildPage(thread, target, before + bytes + behind);
  if (page == 0) return 0;
  copyBytes(page, target.page, before);
  copyBytes(page + before + bytes, to, behind);
  return page + before;
}

/** Frees a page that isn't stored. */
export function dropPage(thread: Thread, target: Target): void {
  if (target.built != joinScratch(thread)) dropBlob(thread, target.built);
}

/**
 * Stores the page that `buildPage` has returned. The key keeps its expiry. A collection without elements removes the key.
 * Returns false if there is no memory. Nothing has changed then, and the page is freed.
 */
export function storePage(thread: Thread, target: Target): bool {
  if (target.collection != 0) {
    const shard = changetype<Shard>(target.shard);
    const entries = shard.logEntries;
    if (storeSelected(target) && storeHead(thread, target, expiryOrNone(target.record))) return true;
    rollbackEntries(thread, shard, entries);
    return false;
  }
  return storePageWithExpiry(thread, target, target.record == 0 ? -1 : expiryOrNone(target.record));
}

/**
 * Stores the head of a large collection after changes of its pages, and balances them. Without elements, removes the key.
 * Returns false if there is no memory. Then the caller undoes the changes of the pages.
 */
export function storeHead(thread: Thread, target: Target, expiryMs: i64): bool {
  const collection = target.collection;
  const state = collectionAt(collection);
  const shard = changetype<Shard>(target.shard);
  const cell = changetype<Cell>(target.cell);
  if (state.elements != 0 && hasHashPages(target.type)) balancePages(thread, collection, target.type);
  // The sweep finds the key of expired fields with this record.
  if (state.isExpiring != 0 && state.elements != 0 && !keepOwner(collection, target.key, target.length)) return false;
  // The pages can have moved the slot of the key.
  target.slot = findAgain(shard, cell, target.hash, target.key, target.length);
  if (state.elements == 0) {
    removeTarget(thread, target);
    return true;
  }
  const head = joinScratch(thread);
  const bytes = writeHead(collection, head, fieldBytesOf(target));
  // The old head has the same length, so this needs no more memory.
  const isSameLength = target.record != 0 && isLarge(target.record);
  const must = isSameLength || fitsAsBookkeeping(thread, target.shard, bytes);
  const record = recordOfBytes(thread, target.key, target.length, head, bytes, expiryMs, must);
  if (record == 0) return false;
  setType(record, target.type | LARGE);
  const sequence = shard.sequence + 1;
  if (!storeRecord(thread, shard, cell, target.hash, target.slot, record, sequence, must)) return false;
  shard.sequence = sequence;
  return true;
}

/** Returns how many bytes of the head belong to the type of the collection. */
function fieldBytesOf(target: Target): u32 {
  if (!hasHashPages(target.type)) return TREE_FIELD_BYTES;
  return collectionAt(target.collection).isExpiring != 0 ? EXPIRING_FIELD_BYTES : 0;
}

/** Begins a new large collection for a target. */
export function makeLarge(thread: Thread, target: Target): void {
  const shard = changetype<Shard>(target.shard);
  const cell = changetype<Cell>(target.cell);
  const number = ((shard.sequence + 1) << 16) | idOfCell(cell);
  const index: u32 = target == targetOf(thread) ? 0 : 1;
  target.collection = beginCollection(thread, index, number, sideOf(cell, hiddenSide(shard)));
}

/** Stores a page that is too long for a single record in a new large collection. */
function storeSpread(thread: Thread, target: Target, expiryMs: i64): bool {
  const shard = changetype<Shard>(target.shard);
  const entries = shard.logEntries;
  const built = target.built;
  const end = built + target.builtBytes;
  makeLarge(thread, target);
  collectionAt(target.collection).isExpiring = target.hasExpiry;
  let spread: bool;
  if (target.type == TYPE_LIST) spread = fillList(target, built, end);
  else if (target.type == TYPE_SORTED_SET) spread = fillSortedSet(thread, target, built, end);
  else spread = spreadElements(thread, target.collection, built, end, widthOf(target.type));
  const stored = spread && storeHead(thread, target, expiryMs);
  dropPage(thread, target);
  if (!stored) rollbackEntries(thread, shard, entries);
  return stored;
}

function isSpread(target: Target): bool {
  const bytes = target.builtBytes;
  const built = target.built;
  // Fields that expire need pages (field-expiry.ts).
  if (target.hasExpiry != 0) return true;
  if (target.type == TYPE_LIST) return isLongList(bytes, itemEnd(built) < built + bytes);
  if (target.type == TYPE_SORTED_SET) {
    return bytes > SMALL_SORTED_SET_BYTES_MAX && elementEnd(built, 2) < built + bytes;
  }
  if (bytes <= SMALL_COLLECTION_BYTES_MAX || !hasHashPages(target.type)) return false;
  return pagesFor(bytes, countElements(built, built + bytes, widthOf(target.type))) > 1;
}

/** Does the same as `storePage` with another expiry (-1: none). Commands that replace the whole value use this. */
export function storePageWithExpiry(thread: Thread, target: Target, expiryMs: i64): bool {
  const bytes = target.builtBytes;
  if (isSpread(target)) return storeSpread(thread, target, expiryMs);
  if (bytes == 0) {
    removeTarget(thread, target);
    return true;
  }
  const shard = changetype<Shard>(target.shard);
  const cell = changetype<Cell>(target.cell);
  const must = mustFit(thread, target, bytes);
  const built = target.built;
  let record: usize;
  if (bytes <= INLINE_VALUE_BYTES_MAX) {
    record = recordOfBytes(thread, target.key, target.length, built, bytes, expiryMs, must);
  } else {
    record = recordOfBlob(thread, target.key, target.length, built, bytes, expiryMs, must);
    if (record == 0) dropBlob(thread, built);
  }
  if (record == 0) return false;
  setType(record, target.type);
  const sequence = shard.sequence + 1;
  if (!storeRecord(thread, shard, cell, target.hash, target.slot, record, sequence, must)) return false;
  shard.sequence = sequence;
  return true;
}

/** Removes the key, because a collection without elements doesn't exist. */
export function removeTarget(thread: Thread, target: Target): void {
  if (target.slot == 0) return;
  const shard = changetype<Shard>(target.shard);
  const sequence = shard.sequence + 1;
  putNothing(thread, shard, changetype<Cell>(target.cell), target.hash, target.slot, sequence);
  shard.sequence = sequence;
}
