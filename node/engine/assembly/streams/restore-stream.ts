/**
 * Reads streams from payloads of RESTORE (dump-stream.ts describes them). The first step collects the content in temporary
 * memory:
 *
 *   segments   a Segment, whose `page` is the length of its entries, and the entries
 *   groups     as in the root of a stream
 *   head       StreamHead
 *
 * The second step stores it.
 */
import { STREAM_EXACT_SEGMENTS_MAX, STREAM_SEGMENT_ENTRIES_MAX, STREAM_SEGMENTS_MAX } from '../generated/constants';
import { header, Thread } from '../arena-layout';
import { buildPage, makeLarge, pageFits, storePageWithExpiry, Target } from '../collections/collection-access';
import { integerItemBytes, integerOfItem, isIntegerItem, writeIntegerItem } from '../collections/page';
import { collectionAt, putPage } from '../collections/page-records';
import { readEntry, TOO_LONG_STREAM, Writer } from '../collections/restore-collection';
import { failOutOfMemory, PROCEED } from '../commands/command-access';
import { LISTPACK_END, LISTPACK_HEADER_BYTES, skipTail } from '../commands/listpack';
import { readCount, readNumber } from '../commands/rdb-numbers';
import { findString } from '../commands/rdb-strings';
import { copyBytes } from '../memory/bytes';
import { dropBlob } from '../twin/record';
import { Shard } from '../twin/shard';
import { rollbackEntries } from '../twin/twin';
import { ENTRY_DELETED, ENTRY_SAME_FIELDS } from './dump-stream';
import { readGroups } from './restore-groups';
import { buildSegment, entryFits, failLongStream, putSegment, storeStreamHead } from './store-stream';
import {
  FIRST_SEGMENT_PAGE,
  HEAD_BYTES,
  headAt,
  LONG,
  ROOT_PAGE,
  Segment,
  SEGMENT_BYTES,
  StreamHead,
  opensSegment,
} from './stream-entries';
import { isLower } from './stream-id';

/** Room in front of the fields of a new entry: the segment that it opens, its length, and its ID. */
const ENTRY_ROOM: u32 = SEGMENT_BYTES + 5 + 18;

/** The versions of the format: Redis 5, 7.0, 7.2, 8.6 and 8.8. */
const RDB_STREAM_5: u32 = 15;
const RDB_STREAM_7: u32 = 19;
const RDB_STREAM_7_2: u32 = 21;
/** It ends with the IDs of producers, which r_db doesn't have. */
const RDB_STREAM_8_6: u32 = 26;
/** Each group also lists the entries that XNACK has released. */
const RDB_STREAM_8_8: u32 = 27;

export function isStreamInPayload(rdb: u32): bool {
  const hasProducers = rdb == RDB_STREAM_8_6 || rdb == RDB_STREAM_8_8;
  return rdb == RDB_STREAM_5 || rdb == RDB_STREAM_7 || rdb == RDB_STREAM_7_2 || hasProducers;
}

/** Makes room in the temporary memory. Returns false if there is none. Then the caller begins again with more. */
export function hasRoom(writer: Writer, bytes: u32): bool {
  if (<u64>writer.at + bytes <= <u64>writer.end) return true;
  writer.isLong = 1;
  return false;
}

/** The stream that is being read. It is in front of the segments. */
@unmanaged
class Reading {
  lastMs: u64;
  lastSeq: u64;
  entries: u32;
  segments: u32;
  /** The current segment; 0: there is none. */
  segment: usize;
  /** Length of all listpacks so far. */
  packBytes: u32;
}
const READING_BYTES: u32 = 40;

/** Does the first step. Returns false if the payload is malformed, or if it needs more memory. */
export function readStream(thread: Thread, writer: Writer, payload: usize, end: usize): bool {
  const rdb = <u32>load<u8>(payload);
  if (!hasRoom(writer, READING_BYTES)) return false;
  const reading = changetype<Reading>(writer.at);
  memory.fill(writer.at, 0, READING_BYTES);
  writer.at += READING_BYTES;
  let at = readCount(thread, payload + 1, end, 1);
  for (let left = thread.number; left > 0 && at != 0; left--) at = readNode(thread, writer, reading, at, end);
  if (at == 0) return false;
  const groupsStart = writer.at;
  if (!hasRoom(writer, HEAD_BYTES)) return false;
  // The head is in front of the groups first, because their number of bytes is unknown.
  const head = changetype<StreamHead>(writer.at);
  memory.fill(writer.at, 0, HEAD_BYTES);
  writer.at += HEAD_BYTES;
  at = readNumber(thread, at, end);
  if (thread.number != reading.entries) return false;
  head.length = reading.entries;
  head.segments = reading.segments;
  head.added = reading.entries;
  at = readNumber(thread, at, end);
  head.lastMs = thread.number;
  at = readNumber(thread, at, end);
  head.lastSeq = thread.number;
  if (rdb != RDB_STREAM_5) {
    // The first ID follows from the entries.
    at = readNumber(thread, readNumber(thread, at, end), end);
    at = readNumber(thread, at, end);
    head.deletedMs = thread.number;
    at = readNumber(thread, at, end);
    head.deletedSeq = thread.number;
    at = readNumber(thread, at, end);
    head.added = thread.number;
  }
  if (at == 0 || isLower(head.lastMs, head.lastSeq, reading.lastMs, reading.lastSeq)) return false;
  at = readCount(thread, at, end, 1);
  if (at == 0) return false;
  head.groups = <u32>thread.number;
  at = readGroups(thread, writer, head.groups, at, end, rdb >= RDB_STREAM_7, rdb >= RDB_STREAM_7_2, rdb >= RDB_STREAM_8_8);
  if (at == 0 || (at != end && rdb < RDB_STREAM_8_6)) return false;
  head.groupBytes = <u32>(writer.at - groupsStart) - HEAD_BYTES;
  // Moves the head behind the groups.
  if (!hasRoom(writer, HEAD_BYTES)) return false;
  memory.copy(writer.at, groupsStart, HEAD_BYTES);
  memory.copy(groupsStart, groupsStart + HEAD_BYTES, writer.at - groupsStart);
  return true;
}

/** Reads an ID and a listpack of entries. Returns the address behind them, or 0. */
function readNode(thread: Thread, writer: Writer, reading: Reading, at: usize, end: usize): usize {
  const idBlob = findString(thread, at, end);
  const isId = thread.address != 0 && thread.length == 16;
  const ms: u64 = isId ? bswap<u64>(load<u64>(thread.address)) : 0;
  const seq: u64 = isId ? bswap<u64>(load<u64>(thread.address, 8)) : 0;
  const pack = at + thread.offset;
  if (idBlob != 0) dropBlob(thread, idBlob);
  if (!isId) return 0;
  const blob = findString(thread, pack, end);
  if (thread.address == 0) return 0;
  const next = pack + thread.offset;
  // Deleted entries need no room. Without this bound, compressed ones could keep the thread busy for many seconds.
  reading.packBytes += thread.length;
  const isShort = reading.packBytes <= 2 * header().valueBytesMax;
  if (!isShort) writer.isLong = TOO_LONG_STREAM;
  const isRead = isShort && readEntries(thread, writer, reading, thread.address, thread.length, ms, seq);
  if (blob != 0) dropBlob(thread, blob);
  return isRead ? next : 0;
}

/** Skips an element of a listpack, or appends it if `isKept`. Returns the address behind it, or 0. */
function takeElement(thread: Thread, writer: Writer, at: usize, end: usize, isKept: bool): usize {
  if (at == 0 || at >= end) return 0;
  const start = writer.at;
  const next = readEntry(thread, writer, at, end);
  if (next == 0) return 0;
  if (!isKept) writer.at = start;
  return skipTail(at, next);
}

/** Stores an integer of a listpack in `thread.number`. Returns the address behind it, or 0. */
function takeInteger(thread: Thread, writer: Writer, at: usize, end: usize): usize {
  if (at == 0 || at >= end) return 0;
  const item = writer.at;
  const next = takeElement(thread, writer, at, end, false);
  if (next == 0 || !isIntegerItem(item)) return 0;
  thread.number = integerOfItem(item);
  return next;
}

function readEntries(
  thread: Thread,
  writer: Writer,
  reading: Reading,
  from: usize,
  length: u32,
  ms: u64,
  seq: u64,
): bool {
  if (length <= LISTPACK_HEADER_BYTES || load<u32>(from) != length) return false;
  const end = from + length - 1;
  if (load<u8>(end) != <u8>LISTPACK_END) return false;
  // Number of entries, and of deleted ones.
  let at = takeInteger(thread, writer, from + LISTPACK_HEADER_BYTES, end);
  at = takeInteger(thread, writer, at, end);
  at = takeInteger(thread, writer, at, end);
  const fields = thread.number;
  const names = at;
  for (let left = fields; left > 0 && at != 0; left--) at = takeElement(thread, writer, at, end, false);
  at = takeInteger(thread, writer, at, end);
  while (at != 0 && at < end) {
    at = takeInteger(thread, writer, at, end);
    const flags = <u32>thread.number;
    at = takeInteger(thread, writer, at, end);
    const entryMs = ms + <u64>thread.number;
    at = takeInteger(thread, writer, at, end);
    const entrySeq = seq + <u64>thread.number;
    const isSame = (flags & ENTRY_SAME_FIELDS) != 0;
    let count = fields;
    if (!isSame) {
      at = takeInteger(thread, writer, at, end);
      count = thread.number;
    }
    const isKept = (flags & ENTRY_DELETED) == 0;
    if (at == 0 || count < 1 || count > <i64>length || !hasRoom(writer, ENTRY_ROOM)) return false;
    const start = writer.at;
    writer.at += ENTRY_ROOM;
    const items = <u32>count * 2;
    let name = names;
    for (; count > 0 && at != 0; count--) {
      // Each deleted entry could repeat a megabyte of names, which no room limits.
      if (!isSame) at = takeElement(thread, writer, at, end, true);
      else if (isKept) name = takeElement(thread, writer, name, end, true);
      if (name != 0) at = takeElement(thread, writer, at, end, true);
      else return false;
    }
    if (at == 0) return false;
    if (isKept && !entryFits(items, writer.at - start - ENTRY_ROOM)) {
      writer.isLong = TOO_LONG_STREAM;
      return false;
    }
    if (!isKept) writer.at = start;
    else if (!addEntry(writer, reading, start, entryMs, entrySeq)) return false;
    at = takeInteger(thread, writer, at, end);
  }
  return at == end;
}

/** Completes an entry whose fields are `ENTRY_ROOM` bytes behind `start`. Returns false if the order of IDs is wrong. */
function addEntry(writer: Writer, reading: Reading, start: usize, ms: u64, seq: u64): bool {
  // As in XADD, the first ID must be above 0-0.
  if (!isLower(reading.lastMs, reading.lastSeq, ms, seq)) return false;
  const fields = start + ENTRY_ROOM;
  const fieldBytes = <u32>(writer.at - fields);
  let segment = changetype<Segment>(reading.segment);
  let at = start;
  const seqBytes = integerItemBytes(<i64>seq);
  let opens: bool = reading.segment == 0;
  if (!opens) {
    const bytes = integerItemBytes(<i64>(ms - segment.ms)) + seqBytes + fieldBytes;
    opens = opensSegment(reading.segments, segment, segment.page, bytes);
  }
  if (opens) {
    reading.segments++;
    reading.segment = start;
    segment = changetype<Segment>(start);
    segment.ms = ms;
    segment.seq = seq;
    segment.page = 0;
    segment.entries = 0;
    at += SEGMENT_BYTES;
  }
  const distance = <i64>(ms - segment.ms);
  const bytes = integerItemBytes(distance) + seqBytes + fieldBytes;
  const isLong = bytes >= LONG;
  const entry = at;
  store<u8>(at, <u8>min(bytes, LONG));
  if (isLong) store<u32>(at, bytes, 1);
  at += isLong ? 5 : 1;
  at += writeIntegerItem(at, distance);
  at += writeIntegerItem(at, <i64>seq);
  // This is never behind the present place of the fields.
  memory.copy(at, fields, fieldBytes);
  at += fieldBytes;
  if (isLong) {
    store<u32>(at, bytes);
    at += 4;
  }
  store<u8>(at, <u8>min(bytes, LONG));
  at++;
  segment.entries++;
  segment.page += <u32>(at - entry);
  reading.lastMs = ms;
  reading.lastSeq = seq;
  reading.entries++;
  writer.at = at;
  return true;
}

/** Does the second step. `from`: where the first one began. Returns PROCEED, or what the command must return. */
export function storeRestoredStream(thread: Thread, target: Target, from: usize, end: usize, expiryMs: i64): i32 {
  const head = headAt(end);
  const segments = head.segments;
  const rootBytes = segments * SEGMENT_BYTES + head.groupBytes + HEAD_BYTES;
  const start = from + READING_BYTES;
  const fits = pageFits(head.groupBytes + HEAD_BYTES) && head.length <= STREAM_SEGMENTS_MAX * STREAM_SEGMENT_ENTRIES_MAX;
  if (!fits || segments > STREAM_SEGMENTS_MAX + STREAM_EXACT_SEGMENTS_MAX) return failLongStream(thread);
  const tail = end - HEAD_BYTES - head.groupBytes;
  if (segments < 2) {
    const entryBytes = segments == 0 ? 0 : changetype<Segment>(start).page;
    const page = buildPage(thread, target, entryBytes + rootBytes);
    if (page == 0) return failOutOfMemory(thread);
    copyBytes(page, start + SEGMENT_BYTES, entryBytes);
    copyRoot(page + entryBytes, start, segments, tail, end);
    return storePageWithExpiry(thread, target, expiryMs) ? PROCEED : failOutOfMemory(thread);
  }
  const shard = changetype<Shard>(target.shard);
  const entries = shard.logEntries;
  makeLarge(thread, target);
  if (storeSegments(thread, target, start, segments, rootBytes, tail, end, expiryMs)) return PROCEED;
  rollbackEntries(thread, shard, entries);
  return failOutOfMemory(thread);
}

/** Writes the index of all segments, the groups and the head. */
function copyRoot(to: usize, start: usize, segments: u32, tail: usize, end: usize): void {
  let at = to;
  let from = start;
  for (let number: u32 = 0; number < segments; number++) {
    const bytes = changetype<Segment>(from).page;
    copyBytes(at, from, SEGMENT_BYTES);
    changetype<Segment>(at).page = FIRST_SEGMENT_PAGE + number;
    at += SEGMENT_BYTES;
    from += SEGMENT_BYTES + bytes;
  }
  copyBytes(at, tail, <u32>(end - tail));
}

function storeSegments(
  thread: Thread,
  target: Target,
  start: usize,
  segments: u32,
  rootBytes: u32,
  tail: usize,
  end: usize,
  expiryMs: i64,
): bool {
  const collection = target.collection;
  const state = collectionAt(collection);
  let from = start;
  for (let number: u32 = 0; number < segments; number++) {
    const bytes = changetype<Segment>(from).page;
    if (!putPage(collection, FIRST_SEGMENT_PAGE + number, from + SEGMENT_BYTES, bytes)) return false;
    state.bytes += bytes;
    from += SEGMENT_BYTES + bytes;
  }
  state.nextPage = FIRST_SEGMENT_PAGE + segments;
  const root = buildSegment(thread, collection, ROOT_PAGE, rootBytes);
  if (root == 0) return false;
  copyRoot(root, start, segments, tail, end);
  const head = headAt(end);
  state.elements = max<u32>(head.length, 1);
  state.fields = head.lastMs;
  state.fields1 = head.lastSeq;
  return putSegment(collection, ROOT_PAGE, root, rootBytes) && storeStreamHead(thread, target, expiryMs);
}
