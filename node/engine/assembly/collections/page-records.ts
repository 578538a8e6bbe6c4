/**
 * The pages of large collections. A small collection is in the record of its key. The record of a large one is only
 * its head, and its elements are in pages: further records of the same cell, under internal keys.
 *
 *   internal key  u16 cell, u48 number of the collection, u32 number of the page
 *   head          u64 cell and number of the collection, and the fields of `Collection` from `nextPage` on
 *
 * Clients never see internal records. In all other respects they are ordinary records, which never change. So batches,
 * rollbacks, snapshots, splits of shards and compaction need no code for them. A reader sees all pages of one side of
 * the index, so they always fit together.
 *
 * Each write of a collection also replaces its head, so the version of the key changes. If a head leaves the index, its
 * pages become garbage (purge.ts).
 */
import { PAGE_BYTES_MAX, REWRITTEN_BYTES_MAX } from '../generated/constants';
import { collectionMemory, header, REFUSED_PAGE, REFUSED_PAGES, Thread } from '../arena-layout';
import { copyBytes } from '../memory/bytes';
import { admitOrdinary } from '../memory/growth';
import { hashKey } from '../memory/hash';
import { INTERNAL_LENGTH } from '../memory/key-length';
import { mayPassBudget } from '../memory/runs';
import { fitsAsBookkeeping } from './bookkeeping';
import { Cell, cellAt, shardOfCell } from '../twin/cell';
import { earliestExpiry } from './field-expiry';
import {
  blobOf,
  dropBlob,
  expiryOrNone,
  FORM_POINTER,
  formOf,
  freeRecord,
  inlineLength,
  isExpired,
  notePrefix,
  recordOfBlob,
  recordOfBytes,
  setVersion,
  valueFieldOf,
  versionOf,
} from '../twin/record';
import { setType, TYPE_PAGE, TYPE_SORTED_SET, typeOf } from '../twin/record-type';
import { Shard } from '../twin/shard';
import { findSlot, Side } from '../twin/table-directory';
import { changeReference, removeReference } from '../twin/twin';
import { INLINE_VALUE_BYTES_MAX } from '../generated/constants';
import { recordIn } from '../twin/hash-table';

/** The page number of the records of purge-trees.ts. No page has it. */
export const CUT_TREES: u32 = u32.MAX_VALUE - 1;
/** Whether the last look-up is no longer valid. */
const NOTHING: u32 = u32.MAX_VALUE;

/** A large collection that the current command uses. Its address is the `collection` of the functions below. */
@unmanaged
export class Collection {
  /** The internal key of the last look-up. The number of the collection is above the 16 bits of the cell. */
  number: u64;
  page: u32;
  thread: usize;
  hash: u64;
  /** The slot that the look-up has found, and the length of the shard's log at that time. */
  slot: usize;
  slotEntries: u32;
  shard: usize;
  cell: usize;
  side: usize;
  /** 1: the command only removes elements. Then it can exceed the memory budget. */
  isShrinking: u32;
  /** The version of the records that the command stores. */
  sequence: u64;
  /** Where a walk through the pages continues (hash-pages.ts). */
  place: u64;
  // The head contains the following fields.
  /** The lowest page number that was never used. */
  nextPage: u32;
  /** The first of a list of free page numbers, plus 1. 0: there is none. */
  freePage: u32;
  elements: u32;
  /** Bytes of all pages. */
  bytes: u32;
  // The type of the collection decides about these fields, for example the root of a tree.
  fields: u64;
  fields1: u64;
  fields2: u64;
  fields3: u64;
  // The head ends here.
  /** 1: the pages are a tree (order-tree.ts). 0: they are those of hash-pages.ts. */
  isTree: u32;
  /** 1: a hash whose fields can expire. Its pages then have the earliest expiry of their fields (field-expiry.ts). */
  isExpiring: u32;
  /** No field of the page that is being stored expires before this time. 0: unknown. */
  expiryFloorMs: i64;
}
/** This bit of a collection's number belongs to the member pages of a sorted set (large-sorted-set.ts). */
export const MEMBER_PAGES: u64 = 1 << 63;
/** Where the head of a sorted set contains how many of them it has. */
export const MEMBER_PAGES_PLACE: usize = 52;
/** Length of a head without the fields of its type. */
export const HEAD_BYTES: u32 = 24;
/** Memory of a page in addition to its bytes: its record, the header of its blob, and its place in the index. */
const PAGE_OVERHEAD_BYTES: u32 = 60;

/** Longer pages are rare, and copying them takes longer than the wait for memory. */
const TOUCHED_BYTES_MAX: u32 = 1024;

// @ts-ignore: decorator
@inline
export function collectionAt(collection: usize): Collection {
  return changetype<Collection>(collection);
}
// @ts-ignore: decorator
@inline
function shardOf(state: Collection): Shard {
  return changetype<Shard>(state.shard);
}

/** Returns the address of a value that isn't an integer and isn't compressed, and its length. */
// @ts-ignore: decorator
@inline
export function storedValue(record: usize): usize {
  return formOf(record) == FORM_POINTER ? blobOf(record) : valueFieldOf(record);
}
// @ts-ignore: decorator
@inline
export function storedLength(record: usize): u32 {
  return formOf(record) == FORM_POINTER ? load<u32>(valueFieldOf(record)) : inlineLength(record);
}

/** Returns how much memory the pages of a collection occupy. `head`: its record. */
export function bytesOfPages(head: usize): u32 {
  const value = storedValue(head);
  const bytes = load<u32>(value, 20) + load<u32>(value, 8) * PAGE_OVERHEAD_BYTES;
  if (typeOf(head) != TYPE_SORTED_SET) return bytes;
  return bytes + load<u32>(value, 20) + load<u32>(value + MEMBER_PAGES_PLACE) * PAGE_OVERHEAD_BYTES;
}

/** Prepares the state of a collection whose number is known. `index`: 0 to 3, which of the thread's states it uses. */
export function beginCollection(thread: Thread, index: u32, number: u64, side: Side): usize {
  const collection = collectionMemory(thread, index);
  const state = collectionAt(collection);
  memory.fill(collection, 0, offsetof<Collection>());
  const cell = cellAt(<u32>number & 0xffff);
  state.number = number;
  state.thread = changetype<usize>(thread);
  state.slotEntries = NOTHING;
  state.cell = changetype<usize>(cell);
  state.shard = changetype<usize>(shardOfCell(cell));
  state.sequence = shardOf(state).sequence + 1;
  state.side = changetype<usize>(side);
  return collection;
}

/** Opens the collection with this head, on the side that contains the head. */
export function openCollection(thread: Thread, index: u32, head: usize, side: Side): usize {
  const value = storedValue(head);
  const collection = beginCollection(thread, index, load<u64>(value), side);
  memory.copy(collection + offsetof<Collection>('nextPage'), value + 8, storedLength(head) - 8);
  return collection;
}

/** Writes the head with `fieldBytes` bytes of the type's fields to `to`, and returns its length. */
export function writeHead(collection: usize, to: usize, fieldBytes: u32): u32 {
  store<u64>(to, collectionAt(collection).number);
  const bytes = HEAD_BYTES - 8 + fieldBytes;
  memory.copy(to + 8, collection + offsetof<Collection>('nextPage'), bytes);
  return bytes + 8;
}

/** Finds a page. Returns its record, or 0. */
function findPage(state: Collection, page: u32): usize {
  const entries = shardOf(state).logEntries;
  if (state.page != page || state.slotEntries != entries) {
    const key = changetype<usize>(state);
    state.page = page;
    state.hash = hashKey(key, INTERNAL_LENGTH);
    state.slot = findSlot(changetype<Side>(state.side), state.hash, key, INTERNAL_LENGTH);
    state.slotEntries = entries;
  }
  return state.slot == 0 ? 0 : recordIn(state.slot);
}

/** Returns the expiry of a new page; -1: none. */
// @ts-ignore: decorator
@inline
function expiryOfPage(collection: usize, from: usize, length: u32): i64 {
  const state = collectionAt(collection);
  return state.isExpiring == 0 ? -1 : earliestExpiry(from, from + length, state.expiryFloorMs);
}

/** Returns the earliest expiry of the fields in a stored page; -1: none. The page must exist. */
export function storedPageExpiry(collection: usize, page: u32): i64 {
  return expiryOrNone(findPage(collectionAt(collection), page));
}

/** Whether a page contains fields that have expired. */
export function isPageExpired(collection: usize, page: u32, nowMs: i64): bool {
  const record = findPage(collectionAt(collection), page);
  return record != 0 && isExpired(record, nowMs);
}

/** Returns the address of a page's bytes, or 0 if it is absent. It is valid until the end of the command. */
export function pageAt(collection: usize, page: u32): usize {
  const record = findPage(collectionAt(collection), page);
  return record == 0 ? 0 : storedValue(record);
}

/**
 * Loads all cache lines of a page at once. In a walk, each element leads to the next one, so its waits for memory
 * wouldn't overlap.
 */
// @ts-ignore: decorator
@inline
export function touchLines(collection: usize, page: usize, bytes: u32): void {
  let sum: u32 = 0;
  for (let at: u32 = 0; at < min(bytes, TOUCHED_BYTES_MAX); at += 64) sum += load<u8>(page + at);
  changetype<Thread>(collectionAt(collection).thread).touched = sum;
}

/** Returns the length of a page, or 0 if it is absent. */
export function pageLength(collection: usize, page: u32): u32 {
  const record = findPage(collectionAt(collection), page);
  return record == 0 ? 0 : storedLength(record);
}

/** Whether a page can also be stored while memory is short, because the collection gets no new data. */
export function mustFitPage(collection: usize, page: u32, length: u32): bool {
  const before = pageLength(collection, page);
  const state = collectionAt(collection);
  if (fitsAsBookkeeping(changetype<Thread>(state.thread), state.shard, length)) return true;
  return (length <= before || state.isShrinking != 0) && mayPassBudget(length);
}

/**
 * Copies bytes into a new record of a page. Returns false if there is no memory. The command then undoes all its
 * changes and fails.
 */
export function putPage(collection: usize, page: u32, from: usize, length: u32): bool {
  const must = mustFitPage(collection, page, length);
  const thread = changetype<Thread>(collectionAt(collection).thread);
  const record = recordOfBytes(thread, collection, INTERNAL_LENGTH, from, length, expiryOfPage(collection, from, length), must);
  return record != 0 && storePageRecord(collection, record, must);
}

/**
 * Does the same with bytes that are in a new blob, or in other memory if they fit into a record. Takes over the
 * blob, also if it fails.
 */
export function putBuiltPage(collection: usize, page: u32, built: usize, length: u32): bool {
  if (length <= INLINE_VALUE_BYTES_MAX) return putPage(collection, page, built, length);
  const must = mustFitPage(collection, page, length);
  const thread = changetype<Thread>(collectionAt(collection).thread);
  const record = recordOfBlob(thread, collection, INTERNAL_LENGTH, built, length, expiryOfPage(collection, built, length), must);
  if (record == 0) dropBlob(thread, built);
  return record != 0 && storePageRecord(collection, record, must);
}

/** Whether the current batch has room for `bytes` more bytes of pages. */
export function mayRewrite(thread: Thread, bytes: u32): bool {
  return thread.heldNewBytes + bytes <= header().valueBytesMax + REWRITTEN_BYTES_MAX;
}

/** Whether followers can receive a new page together with the others of its command. If not, notes the reason. */
function fitsBatch(thread: Thread, record: usize): bool {
  if (formOf(record) != FORM_POINTER) return true;
  const length = storedLength(record);
  if (length > PAGE_BYTES_MAX) thread.refusal = REFUSED_PAGE;
  else if (!mayRewrite(thread, length)) thread.refusal = REFUSED_PAGES;
  else return true;
  return false;
}

/** Stores a record for the page of the last look-up. */
export function storePageRecord(collection: usize, record: usize, must: bool): bool {
  const state = collectionAt(collection);
  const before = findPage(state, state.page);
  const thread = changetype<Thread>(state.thread);
  const shard = shardOf(state);
  const cell = changetype<Cell>(state.cell);
  const sequence = state.sequence;
  setType(record, TYPE_PAGE);
  setVersion(record, sequence);
  // The record of cut trees has at most 512 bytes, and storing it must not fail.
  const admitted = (state.page == CUT_TREES || fitsBatch(thread, record)) && (must || admitOrdinary(shard, before, record));
  state.slotEntries = NOTHING;
  if (admitted && changeReference(thread, shard, cell, state.hash, before, record, sequence, must, state.slot)) {
    return true;
  }
  freeRecord(thread, record);
  return false;
}

/**
 * Overwrites a page that this command has stored before. Nobody else can see its record yet. Returns false if another command
 * has stored it, or if its length differs. Addresses in the page then show the new bytes, so this is only for nodes of trees.
 */
export function overwritePage(collection: usize, page: u32, from: usize, length: u32): bool {
  const state = collectionAt(collection);
  const record = findPage(state, page);
  if (record == 0 || versionOf(record) != state.sequence || storedLength(record) != length) return false;
  copyBytes(storedValue(record), from, length);
  if (formOf(record) == FORM_POINTER) notePrefix(record);
  return true;
}

/**
 * Returns the address of a page that this command has stored before, or 0. Nobody else can see it yet, so the command can
 * change its bytes, but not the first four: a record contains them, too.
 */
export function ownPage(collection: usize, page: u32): usize {
  const state = collectionAt(collection);
  const record = findPage(state, page);
  return record != 0 && versionOf(record) == state.sequence ? storedValue(record) : 0;
}

/** Removes the record of a page. Its number stays in use. */
export function clearPage(collection: usize, page: u32): void {
  const state = collectionAt(collection);
  const before = findPage(state, page);
  if (before == 0) return;
  const thread = changetype<Thread>(state.thread);
  const shard = shardOf(state);
  const cell = changetype<Cell>(state.cell);
  state.slotEntries = NOTHING;
  removeReference(thread, shard, cell, state.hash, before, state.sequence, state.slot);
}

/** Removes a page. Its number can be used again. */
export function removePage(collection: usize, page: u32): void {
  const state = collectionAt(collection);
  if (page + 1 == state.nextPage) {
    clearPage(collection, page);
    state.nextPage = page;
    return;
  }
  // The record of a free page contains the next free one.
  const thread = changetype<Thread>(state.thread);
  findPage(state, page);
  const next = collection + offsetof<Collection>('freePage');
  const record = recordOfBytes(thread, collection, INTERNAL_LENGTH, next, 4, -1, true);
  if (record == 0 || !storePageRecord(collection, record, true)) unreachable();
  state.freePage = page + 1;
}

/** Returns an unused page number. */
export function newPage(collection: usize): u32 {
  const state = collectionAt(collection);
  if (state.freePage == 0) return state.nextPage++;
  const page = state.freePage - 1;
  state.freePage = load<u32>(pageAt(collection, page));
  return page;
}
