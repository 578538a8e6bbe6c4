/** Stores the root of a stream, and the pages of a large one. */
import {
  COMMAND_ARGUMENTS_MAX,
  INLINE_VALUE_BYTES_MAX,
  MESSAGE_LONG_STREAM,
  MESSAGE_LONG_STREAM_LENGTH,
  STREAM_ENTRY_BYTES_MAX,
} from '../generated/constants';
import { joinScratch, KIND_RECORDS, Thread } from '../arena-layout';
import { fitsAsBookkeeping } from '../collections/bookkeeping';
import { buildPage, pageFits, storePage, Target } from '../collections/collection-access';
import {
  beginCollection,
  collectionAt,
  mustFitPage,
  newPage,
  pageLength,
  putBuiltPage,
  putPage,
  removePage,
  writeHead,
} from '../collections/page-records';
import { fail, failOutOfMemory, findAgain, PROCEED } from '../commands/command-access';
import { storeRecord } from '../commands/write';
import { copyBytes } from '../memory/bytes';
import { mayPassBudget } from '../memory/runs';
import { Cell, idOfCell, sideOf } from '../twin/cell';
import { expiryOrNone, makeBlob, recordOfBytes } from '../twin/record';
import { isLarge, LARGE, setType, TYPE_STREAM } from '../twin/record-type';
import { Shard } from '../twin/shard';
import { hiddenSide, rollbackEntries } from '../twin/twin';
import {
  FIRST_SEGMENT_PAGE,
  groupsAt,
  HEAD_BYTES,
  headAt,
  indexAt,
  openRoot,
  optionsOf,
  ROOT_PAGE,
  SEGMENT_BYTES,
  segmentAt,
} from './stream-entries';

/** Fields in the head of a large stream: its last ID. */
const FIELD_BYTES: u32 = 16;

export function failLongStream(thread: Thread): i32 {
  return fail(thread, MESSAGE_LONG_STREAM, MESSAGE_LONG_STREAM_LENGTH);
}

/** Where the length of the shard's log at the start of a change is noted. */
// @ts-ignore: decorator
@inline
function startOf(thread: Thread): usize {
  return optionsOf(thread) + 512;
}

/** Must be called before a command changes a stream. `onlyRemoves`: it succeeds also while memory is short. */
export function beginChange(thread: Thread, target: Target, onlyRemoves: bool): void {
  openRoot(target);
  store<u32>(startOf(thread), changetype<Shard>(target.shard).logEntries);
  if (target.collection != 0) collectionAt(target.collection).isShrinking = onlyRemoves ? 1 : 0;
}

/** Undoes the changes of pages, and fails. */
export function undoChange(thread: Thread, target: Target): i32 {
  rollbackEntries(thread, changetype<Shard>(target.shard), load<u32>(startOf(thread)));
  return failOutOfMemory(thread);
}

/**
 * Builds a new value with the head and the groups of the old one. The caller fills `bytes` bytes at its start and the
 * index, and corrects the head. Returns its end, or 0 if there is no memory.
 */
export function buildRoot(thread: Thread, target: Target, bytes: u32, segments: u32): usize {
  const groupBytes: u32 = target.record == 0 ? 0 : headAt(target.end).groupBytes;
  const end = buildBareRoot(thread, target, bytes, segments, groupBytes);
  if (end != 0 && groupBytes != 0) copyBytes(groupsAt(end), groupsAt(target.end), groupBytes);
  return end;
}

/** Does the same, but the caller also writes the groups. */
export function buildBareRoot(thread: Thread, target: Target, bytes: u32, segments: u32, groupBytes: u32): usize {
  const page = buildPage(thread, target, bytes + segments * SEGMENT_BYTES + groupBytes + HEAD_BYTES);
  if (page == 0) return 0;
  const end = page + target.builtBytes;
  if (target.record == 0) memory.fill(end - HEAD_BYTES, 0, HEAD_BYTES);
  else copyBytes(end - HEAD_BYTES, target.end - HEAD_BYTES, HEAD_BYTES);
  headAt(end).segments = segments;
  headAt(end).groupBytes = groupBytes;
  return end;
}

/** Builds a copy with room for other groups, which the caller writes. Returns its end, or 0 if there is no memory. */
export function buildGroups(thread: Thread, target: Target, groupBytes: u32): usize {
  const before: u32 = target.record == 0 ? 0 : <u32>(groupsAt(target.end) - target.page);
  const page = buildPage(thread, target, before + groupBytes + HEAD_BYTES);
  if (page == 0) return 0;
  const end = page + target.builtBytes;
  copyBytes(page, target.page, before);
  if (target.record == 0) memory.fill(end - HEAD_BYTES, 0, HEAD_BYTES);
  else copyBytes(end - HEAD_BYTES, target.end - HEAD_BYTES, HEAD_BYTES);
  headAt(end).groupBytes = groupBytes;
  return end;
}

/** Builds a copy, whose head the caller changes. Returns its end, or 0 if there is no memory. */
export function buildCopy(thread: Thread, target: Target): usize {
  const bytes = headAt(target.end).groupBytes;
  const end = buildGroups(thread, target, bytes);
  if (end != 0) copyBytes(groupsAt(end), groupsAt(target.end), bytes);
  return end;
}

/**
 * Whether XADD can write an entry with so many fields and values (`items`). This must not depend on the rest of the
 * stream, because its copy can have other segments.
 */
export function entryFits(items: u32, bytes: u64): bool {
  return items + 3 <= COMMAND_ARGUMENTS_MAX && bytes <= STREAM_ENTRY_BYTES_MAX && pageFits(bytes);
}

/** Stores the value that was built. Returns PROCEED, or what the command must return. */
export function storeStream(thread: Thread, target: Target): i32 {
  if (target.collection == 0) return storePage(thread, target) ? PROCEED : failOutOfMemory(thread);
  const collection = target.collection;
  const state = collectionAt(collection);
  const head = headAt(target.built + target.builtBytes);
  state.elements = max<u32>(head.length, 1);
  state.fields = head.lastMs;
  state.fields1 = head.lastSeq;
  const expiryMs = target.record == 0 ? -1 : expiryOrNone(target.record);
  const isStored = putSegment(collection, ROOT_PAGE, target.built, target.builtBytes) && storeStreamHead(thread, target, expiryMs);
  return isStored ? PROCEED : undoChange(thread, target);
}

/** Stores the head of a large stream after its pages. Returns false if there is no memory. */
export function storeStreamHead(thread: Thread, target: Target, expiryMs: i64): bool {
  const shard = changetype<Shard>(target.shard);
  const cell = changetype<Cell>(target.cell);
  // The pages can have moved the slot of the key.
  const slot = findAgain(shard, cell, target.hash, target.key, target.length);
  const value = joinScratch(thread);
  const bytes = writeHead(target.collection, value, FIELD_BYTES);
  // A head that replaces another one needs no more memory. So only the pages decide whether a change fits.
  const replacesHead = target.record != 0 && isLarge(target.record);
  const must = replacesHead ? mayPassBudget(bytes) : fitsAsBookkeeping(thread, target.shard, bytes);
  const record = recordOfBytes(thread, target.key, target.length, value, bytes, expiryMs, must);
  if (record == 0) return false;
  setType(record, TYPE_STREAM | LARGE);
  const sequence = shard.sequence + 1;
  if (!storeRecord(thread, shard, cell, target.hash, slot, record, sequence, must)) return false;
  shard.sequence = sequence;
  return true;
}

/** Returns an unused page number. It can have a record of the free list, which `putSegment` will subtract. */
export function newSegmentPage(collection: usize): u32 {
  const page = newPage(collection);
  collectionAt(collection).bytes += pageLength(collection, page);
  return page;
}

/** Returns memory for a page, or 0. `putSegment` takes it over. */
export function buildSegment(thread: Thread, collection: usize, page: u32, bytes: u32): usize {
  if (bytes <= INLINE_VALUE_BYTES_MAX) return joinScratch(thread);
  return makeBlob(thread, bytes, KIND_RECORDS, mustFitPage(collection, page, bytes));
}

export function putSegment(collection: usize, page: u32, built: usize, bytes: u32): bool {
  collectionAt(collection).bytes += bytes - pageLength(collection, page);
  return putBuiltPage(collection, page, built, bytes);
}

export function dropSegment(collection: usize, page: u32): void {
  collectionAt(collection).bytes -= pageLength(collection, page);
  removePage(collection, page);
}

/** Moves the segment of a small stream to a page. Returns false if there is no memory. */
export function enlargeStream(thread: Thread, target: Target): bool {
  const shard = changetype<Shard>(target.shard);
  const cell = changetype<Cell>(target.cell);
  const number = ((shard.sequence + 1) << 16) | idOfCell(cell);
  const collection = beginCollection(thread, 0, number, sideOf(cell, hiddenSide(shard)));
  const root = indexAt(target.end);
  const bytes = <u32>(root - target.page);
  collectionAt(collection).nextPage = FIRST_SEGMENT_PAGE + 1;
  collectionAt(collection).bytes = bytes;
  if (segmentAt(target.end, 0).page != FIRST_SEGMENT_PAGE) unreachable();
  if (!putPage(collection, FIRST_SEGMENT_PAGE, target.page, bytes)) return false;
  target.collection = collection;
  target.page = root;
  return true;
}
