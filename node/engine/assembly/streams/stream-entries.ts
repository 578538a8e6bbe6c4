/**
 * The value of a stream ends with its root:
 *
 *   index    a Segment for each segment
 *   groups   stream-groups.ts
 *   head     StreamHead
 *
 * Segments contain the entries in the order of their IDs: up to 100 (`opensSegment`). The only segment of a small stream is
 * in front of its root. The segments of a large one are in pages of their own, and its root is in page 0
 * (collections/page-records.ts). So a new entry changes few bytes, all close to the end.
 *
 * An entry contains its length, its ID relative to the segment, fields and values as items (collections/page.ts), and its
 * length again. So it can be read in both directions. A length below 255 has one byte. Otherwise this byte is 255, and the
 * length has four more bytes.
 */
import {
  STREAM_ENTRY_OFFSET_BYTES_MAX,
  STREAM_EXACT_SEGMENTS_MAX,
  STREAM_SEGMENT_BYTES_MAX,
  STREAM_SEGMENT_ENTRIES_MAX,
  STREAM_SEGMENT_ENTRIES_MIN,
  STREAM_SHARED_SEGMENT_BYTES_MAX,
} from '../generated/constants';
import { otherScratch, Thread } from '../arena-layout';
import { Target } from '../collections/collection-access';
import { integerOfItem, itemEnd } from '../collections/page';
import { HEAD_BYTES as COLLECTION_HEAD_BYTES, pageAt, pageLength, storedLength, storedValue } from '../collections/page-records';
import { isLarge } from '../twin/record-type';
import { isLower, StreamId } from './stream-id';

@unmanaged
export class StreamHead {
  /** The highest ID that was ever used. */
  lastMs: u64;
  lastSeq: u64;
  /** The highest ID that XDEL has removed. */
  deletedMs: u64;
  deletedSeq: u64;
  /** How many entries were ever added. */
  added: u64;
  /** Number of entries. */
  length: u32;
  segments: u32;
  groupBytes: u32;
  groups: u32;
}
export const HEAD_BYTES: u32 = 56;

@unmanaged
export class Segment {
  /** No entry has a lower ID. The milliseconds of the entries are relative to `ms`. */
  ms: u64;
  seq: u64;
  /** The page of a large stream. The segment of a small one moves to this page when the stream grows. */
  page: u32;
  entries: u32;
}
export const SEGMENT_BYTES: u32 = 24;

/**
 * Whether an entry of `added` bytes begins a new segment. In a long stream, an entry must only begin within the limit of
 * the last segment, and a few long entries share one. Otherwise the stream would be full too early.
 */
export function opensSegment(segments: u32, last: Segment, lastBytes: u32, added: u32): bool {
  if (last.entries >= STREAM_SEGMENT_ENTRIES_MAX) return true;
  if (segments <= STREAM_EXACT_SEGMENTS_MAX) return lastBytes + added > STREAM_SEGMENT_BYTES_MAX;
  if (lastBytes < STREAM_SEGMENT_BYTES_MAX) return false;
  if (last.entries >= STREAM_SEGMENT_ENTRIES_MIN || lastBytes >= STREAM_ENTRY_OFFSET_BYTES_MAX) return true;
  return lastBytes + added > STREAM_SHARED_SEGMENT_BYTES_MAX;
}
export const ROOT_PAGE: u32 = 0;
export const FIRST_SEGMENT_PAGE: u32 = 1;

/** An entry of a stream, and its neighbours. */
@unmanaged
export class EntryCursor {
  ms: u64;
  seq: u64;
  /** `ms` of the segment. */
  base: u64;
  /** The value, whose end is the end of the root. 0: there is no stream. */
  page: usize;
  root: usize;
  collection: usize;
  segment: u32;
  /** The segment. */
  from: usize;
  end: usize;
  /** The entry; 0: there is none. */
  at: usize;
  next: usize;
  fields: usize;
  fieldsEnd: usize;
}

/** A length of this value has four more bytes. */
export const LONG: u32 = 255;

/** IDs that the current command uses. `number` is 0 to 7. */
// @ts-ignore: decorator
@inline
export function idAt(thread: Thread, number: u32): StreamId {
  return changetype<StreamId>(otherScratch(thread) + (<usize>number << 4));
}
// @ts-ignore: decorator
@inline
export function cursorOf(thread: Thread): EntryCursor {
  return changetype<EntryCursor>(otherScratch(thread) + 128);
}
/** Memory for the options of a command. */
// @ts-ignore: decorator
@inline
export function optionsOf(thread: Thread): usize {
  return otherScratch(thread) + 256;
}

/** The root is in front of `end`. */
// @ts-ignore: decorator
@inline
export function headAt(end: usize): StreamHead {
  return changetype<StreamHead>(end - HEAD_BYTES);
}
// @ts-ignore: decorator
@inline
export function groupsAt(end: usize): usize {
  return end - HEAD_BYTES - headAt(end).groupBytes;
}
// @ts-ignore: decorator
@inline
export function indexAt(end: usize): usize {
  return groupsAt(end) - <usize>headAt(end).segments * SEGMENT_BYTES;
}
// @ts-ignore: decorator
@inline
export function segmentAt(end: usize, number: u32): Segment {
  return changetype<Segment>(indexAt(end) + <usize>number * SEGMENT_BYTES);
}

/** Lets a target contain the root of its stream, if it is a large one. */
export function openRoot(target: Target): void {
  if (target.collection == 0) return;
  target.page = pageAt(target.collection, ROOT_PAGE);
  target.end = target.page + pageLength(target.collection, ROOT_PAGE);
}

/** Returns the start of a segment. */
export function segmentStart(target: Target, number: u32): usize {
  return target.collection == 0 ? target.page : pageAt(target.collection, segmentAt(target.end, number).page);
}
export function segmentBytes(target: Target, number: u32): u32 {
  if (target.collection == 0) return <u32>(indexAt(target.end) - target.page);
  return pageLength(target.collection, segmentAt(target.end, number).page);
}

/** Returns the address behind an entry. */
export function entryEnd(at: usize): usize {
  const length = <u32>load<u8>(at);
  return length == LONG ? at + 10 + load<u32>(at, 1) : at + 2 + length;
}

function readEntry(cursor: EntryCursor, at: usize): void {
  const short = <u32>load<u8>(at);
  const isLong = short == LONG;
  const from = isLong ? at + 5 : at + 1;
  const end = from + (isLong ? load<u32>(at, 1) : short);
  const seq = itemEnd(from);
  cursor.at = at;
  cursor.next = end + (isLong ? 5 : 1);
  cursor.ms = cursor.base + <u64>integerOfItem(from);
  cursor.seq = <u64>integerOfItem(seq);
  cursor.fields = itemEnd(seq);
  cursor.fieldsEnd = end;
}

function enterSegment(cursor: EntryCursor, number: u32): void {
  const segment = segmentAt(cursor.root, number);
  cursor.segment = number;
  cursor.base = segment.ms;
  if (cursor.collection == 0) {
    cursor.from = cursor.page;
    cursor.end = indexAt(cursor.root);
  } else {
    cursor.from = pageAt(cursor.collection, segment.page);
    cursor.end = cursor.from + pageLength(cursor.collection, segment.page);
  }
}

/** Moves to the next entry. Afterwards, `cursor.at` is 0 if there was none. */
export function moveNext(cursor: EntryCursor): void {
  if (cursor.next < cursor.end) {
    readEntry(cursor, cursor.next);
  } else if (cursor.segment + 1 < headAt(cursor.root).segments) {
    enterSegment(cursor, cursor.segment + 1);
    readEntry(cursor, cursor.from);
  } else {
    cursor.at = 0;
  }
}

export function movePrevious(cursor: EntryCursor): void {
  if (cursor.at == cursor.from) {
    if (cursor.segment == 0) {
      cursor.at = 0;
      return;
    }
    enterSegment(cursor, cursor.segment - 1);
    cursor.at = cursor.end;
  }
  const short = <u32>load<u8>(cursor.at - 1);
  readEntry(cursor, short == LONG ? cursor.at - 10 - load<u32>(cursor.at - 5) : cursor.at - 2 - short);
}

/** Begins to use a stream. Afterwards, the cursor has no entry. */
export function openCursor(cursor: EntryCursor, target: Target): void {
  cursor.page = target.page;
  cursor.root = target.end;
  cursor.collection = target.collection;
  cursor.at = 0;
}

// @ts-ignore: decorator
@inline
function hasEntries(cursor: EntryCursor): bool {
  return cursor.root != 0 && headAt(cursor.root).length != 0;
}

/** Whether the walk to an ID can begin at the current entry, because both are in the same segment. */
function isAhead(cursor: EntryCursor, ms: u64, seq: u64): bool {
  if (cursor.at == 0 || isLower(ms, seq, cursor.ms, cursor.seq)) return false;
  if (cursor.segment + 1 == headAt(cursor.root).segments) return true;
  const next = segmentAt(cursor.root, cursor.segment + 1);
  return isLower(ms, seq, next.ms, next.seq);
}

/** Moves to the first entry whose ID isn't lower. */
export function seekFrom(cursor: EntryCursor, ms: u64, seq: u64): void {
  if (isAhead(cursor, ms, seq)) {
    while (cursor.at != 0 && isLower(cursor.ms, cursor.seq, ms, seq)) moveNext(cursor);
    return;
  }
  cursor.at = 0;
  if (!hasEntries(cursor)) return;
  let low: u32 = 0;
  let high = headAt(cursor.root).segments;
  while (high - low > 1) {
    const middle = (low + high) >> 1;
    const segment = segmentAt(cursor.root, middle);
    if (isLower(ms, seq, segment.ms, segment.seq)) high = middle;
    else low = middle;
  }
  enterSegment(cursor, low);
  readEntry(cursor, cursor.from);
  while (cursor.at != 0 && isLower(cursor.ms, cursor.seq, ms, seq)) moveNext(cursor);
}

export function seekLast(cursor: EntryCursor): void {
  cursor.at = 0;
  if (hasEntries(cursor)) seekSegmentEnd(cursor, headAt(cursor.root).segments - 1);
}

/** Moves to the last entry whose ID isn't higher. */
export function seekUntil(cursor: EntryCursor, ms: u64, seq: u64): void {
  seekFrom(cursor, ms, seq);
  if (cursor.at == 0) seekLast(cursor);
  else if (cursor.ms != ms || cursor.seq != seq) movePrevious(cursor);
}

/** Moves to the entry with this ID. Returns false if there is none. */
export function seekExact(cursor: EntryCursor, ms: u64, seq: u64): bool {
  seekFrom(cursor, ms, seq);
  return cursor.at != 0 && cursor.ms == ms && cursor.seq == seq;
}

/** Moves to the last entry of a segment, which is never empty. */
export function seekSegmentEnd(cursor: EntryCursor, number: u32): void {
  enterSegment(cursor, number);
  cursor.at = cursor.end;
  movePrevious(cursor);
}

/** Moves to an entry whose segment and offset are known (`placeOfEntry`). */
export function seekPlace(cursor: EntryCursor, place: u32): void {
  enterSegment(cursor, place / STREAM_ENTRY_OFFSET_BYTES_MAX);
  readEntry(cursor, cursor.from + (place % STREAM_ENTRY_OFFSET_BYTES_MAX));
}

/** Whether the last ID of a stream has changed. Clients that wait for entries then read again. */
export function hasNewEntries(before: usize, record: usize): bool {
  const old = lastIdOf(before);
  const last = lastIdOf(record);
  return load<u64>(old) != load<u64>(last) || load<u64>(old, 8) != load<u64>(last, 8);
}

/** The record of a large stream also contains its last ID. */
function lastIdOf(record: usize): usize {
  const value = storedValue(record);
  return isLarge(record) ? value + COLLECTION_HEAD_BYTES : value + storedLength(record) - HEAD_BYTES;
}
