/**
 * Reads collections from payloads of RESTORE. Redis writes small collections as listpacks or sets of integers,
 * which are strings in the payload, and long ones element by element.
 */
import {
  COLLECTION_BYTES_MAX,
  LISTED_BYTES_MAX,
  LISTED_ELEMENTS_MAX,
  PAYLOAD_OVERHEAD_BYTES,
} from '../generated/constants';
import { numberScratch, Thread } from '../arena-layout';
import { countValueWork, failOutOfMemory, PROCEED } from '../commands/command-access';
import { LISTPACK_END, LISTPACK_HEADER_BYTES, skipTail } from '../commands/listpack';
import { failPayload, findString, readLength } from '../commands/rdb-strings';
import { copyBytes } from '../memory/bytes';
import { parseDouble } from '../resp/double';
import { isStreamInPayload, readStream, storeRestoredStream } from '../streams/restore-stream';
import { failLongStream } from '../streams/store-stream';
import { TYPE_HASH, TYPE_LIST, TYPE_SET, TYPE_SORTED_SET, TYPE_STREAM } from '../twin/record-type';
import { dropBlob, makeBuffer } from '../twin/record';
import {
  buildPage,
  failLongCollection,
  failLongList,
  removeTarget,
  secondTargetOf,
  storePageWithExpiry,
  Target,
  targetOf,
} from './collection-access';
import { earliestExpiry, plainValue } from './field-expiry';
import { addEntry, freeTable, makeTable } from './item-table';
import {
  countElements,
  elementEnd,
  integerItemBytes,
  isNumberItem,
  itemBytes,
  itemEnd,
  scoreOfItem,
  textLength,
  textOf,
  widthOf,
  writeIntegerItem,
  writeItem,
  writeScoreItem,
} from './page';
import {
  hasFieldExpiry,
  packFields,
  RDB_HASH_EXPIRING,
  RDB_HASH_EXPIRING_PACKED,
  readExpiringFields,
} from './restore-fields';
import { orderScored, SCORED_BYTES, scoredAt, storeScored } from './scored-elements';

/** Types of values in RDB files. */
export const RDB_LIST: u32 = 1;
export const RDB_SET: u32 = 2;
export const RDB_HASH: u32 = 4;
export const RDB_SORTED_SET: u32 = 5;
const RDB_INTEGERS: u32 = 11;
const RDB_HASH_PACKED: u32 = 16;
const RDB_SORTED_SET_PACKED: u32 = 17;
const RDB_LIST_PACKED: u32 = 18;
const RDB_SET_PACKED: u32 = 20;
/** A node of a long list contains a single element, or a listpack. */
const NODE_PLAIN: u32 = 1;
const NODE_PACKED: u32 = 2;

/** Items of scores can be longer here than in the sorted set that DUMP has read. */
const ROOM_MAX: u32 = LISTED_BYTES_MAX + PAYLOAD_OVERHEAD_BYTES;
/** An internal result. */
const NEEDS_ROOM: i32 = -101;

/** Returns the type of a collection in a payload, or 0. */
export function typeInPayload(rdb: u32): u32 {
  if (rdb == RDB_HASH || rdb == RDB_HASH_PACKED || hasFieldExpiry(rdb)) return TYPE_HASH;
  if (rdb == RDB_SET || rdb == RDB_INTEGERS || rdb == RDB_SET_PACKED) return TYPE_SET;
  if (rdb == RDB_SORTED_SET || rdb == RDB_SORTED_SET_PACKED) return TYPE_SORTED_SET;
  if (isStreamInPayload(rdb)) return TYPE_STREAM;
  return rdb == RDB_LIST || rdb == RDB_LIST_PACKED ? TYPE_LIST : 0;
}

/** The page that is being written. */
@unmanaged
export class Writer {
  at: usize;
  end: usize;
  /** 1: the collection needs more room. TOO_LONG_STREAM: more room would not help. */
  isLong: u32;
}
export const TOO_LONG_STREAM: u32 = 2;

/** Appends an item. Returns false if the page becomes too long. */
function appendText(writer: Writer, from: usize, length: u32): bool {
  if (length > COLLECTION_BYTES_MAX || writer.at + itemBytes(from, length) > writer.end) {
    writer.isLong = 1;
    return false;
  }
  writer.at += writeItem(writer.at, from, length);
  return true;
}

export function appendInteger(writer: Writer, value: i64): bool {
  if (writer.at + integerItemBytes(value) > writer.end) {
    writer.isLong = 1;
    return false;
  }
  writer.at += writeIntegerItem(writer.at, value);
  return true;
}

/**
 * Stores the collection in a payload (without its footer) as the value of the target, whose slot is known. Returns
 * PROCEED, or what the command must return.
 */
export function restoreCollection(thread: Thread, payload: usize, end: usize, expiryMs: i64): i32 {
  let room: u32 = COLLECTION_BYTES_MAX;
  let done = restoreWithin(thread, payload, end, expiryMs, room);
  while (done == NEEDS_ROOM) {
    room = min<u32>(room * 4, ROOM_MAX);
    done = restoreWithin(thread, payload, end, expiryMs, room);
  }
  return done;
}

/** Does this with temporary memory for `room` bytes. Returns NEEDS_ROOM if the collection needs more. */
function restoreWithin(thread: Thread, payload: usize, end: usize, expiryMs: i64, room: u32): i32 {
  const bytes = room + 16;
  const page = makeBuffer(thread, bytes);
  if (page == 0) return failOutOfMemory(thread);
  const writer = changetype<Writer>(changetype<usize>(secondTargetOf(thread)));
  writer.at = page;
  writer.end = page + room;
  writer.isLong = 0;
  let isRead = readElements(thread, writer, payload, end);
  // The entries of a stream can repeat long names, so a short payload can fill the whole room.
  countValueWork(thread, <u32>(writer.at - page));
  const target = targetOf(thread);
  if (isRead && hasFieldExpiry(load<u8>(payload))) {
    writer.at = packFields(thread, page, writer.at);
    isRead = writer.at != 0;
    target.hasExpiry = isRead && earliestExpiry(page, writer.at) >= 0 ? 1 : 0;
  }
  let done: i32;
  if (writer.isLong == TOO_LONG_STREAM) done = failLongStream(thread);
  else if (writer.isLong && room < ROOM_MAX) done = NEEDS_ROOM;
  else if (writer.isLong) done = failLongCollection(thread);
  else if (!isRead) done = failPayload(thread);
  else done = storeRestored(thread, target, page, <u32>(writer.at - page), expiryMs);
  dropBlob(thread, page);
  return done;
}

function storeRestored(thread: Thread, target: Target, page: usize, bytes: u32, expiryMs: i64): i32 {
  if (target.type == TYPE_STREAM) return storeAsOnly(thread, target, page, bytes, expiryMs);
  const width = widthOf(target.type);
  const elements = countElements(page, page + bytes, width);
  if (elements > LISTED_ELEMENTS_MAX / width) return failLongList(thread);
  if (hasLongElement(target.type, page, page + bytes)) return failLongCollection(thread);
  if (target.type != TYPE_LIST && !isUnique(thread, page, page + bytes, width, elements)) {
    return failPayload(thread);
  }
  return storeAsOnly(thread, target, page, bytes, expiryMs);
}

/** Whether HSET and the like would refuse an element. Scores and expiry times don't count there. */
function hasLongElement(type: u32, from: usize, end: usize): bool {
  for (let at = from; end - at > COLLECTION_BYTES_MAX; at = elementEnd(at, widthOf(type))) {
    const second = itemEnd(at);
    const valueBytes: usize = type == TYPE_HASH ? itemEnd(second) - plainValue(second) : 0;
    if (second - at + valueBytes > COLLECTION_BYTES_MAX) return true;
  }
  return false;
}

/** Stores the new value instead of the old one, whose elements don't count. */
function storeAsOnly(thread: Thread, target: Target, page: usize, bytes: u32, expiryMs: i64): i32 {
  target.page = 0;
  target.end = 0;
  if (expiryMs >= 0 && expiryMs <= thread.nowMs) {
    removeTarget(thread, target);
    return PROCEED;
  }
  if (target.type == TYPE_STREAM) return storeRestoredStream(thread, target, page, page + bytes, expiryMs);
  const elements = countElements(page, page + bytes, widthOf(target.type));
  if (target.type == TYPE_SORTED_SET) return restoreScored(thread, target, page, page + bytes, elements, expiryMs);
  const to = buildPage(thread, target, bytes);
  if (to == 0) return failOutOfMemory(thread);
  copyBytes(to, page, bytes);
  return storePageWithExpiry(thread, target, expiryMs) ? PROCEED : failOutOfMemory(thread);
}

/** Whether no field or member occurs twice. Also returns false if there is no memory to check it. */
function isUnique(thread: Thread, from: usize, end: usize, width: u32, elements: u32): bool {
  const table = makeTable(thread, elements);
  if (changetype<usize>(table) == 0) {
    thread.lacksBuffer = 1;
    return false;
  }
  for (let at = from; at < end; at = elementEnd(at, width)) addEntry(table, at, <u32>(itemEnd(at) - at));
  const unique = table.count == elements;
  freeTable(thread, table);
  return unique;
}

/** Returns false if the payload is malformed, has no elements, or is too long. */
function readElements(thread: Thread, writer: Writer, payload: usize, end: usize): bool {
  const rdb = <u32>load<u8>(payload);
  if (isStreamInPayload(rdb)) return readStream(thread, writer, payload, end);
  if (hasFieldExpiry(rdb)) return readExpiringFields(thread, writer, rdb, payload + 1, end) == end;
  if (rdb == RDB_INTEGERS || rdb == RDB_SET_PACKED || rdb == RDB_HASH_PACKED || rdb == RDB_SORTED_SET_PACKED) {
    return readString(thread, writer, rdb, payload + 1, end) == end;
  }
  let at = readLength(thread, payload + 1, end);
  if (at == 0 || thread.length == 0) return false;
  let left: u64 = rdb == RDB_HASH ? <u64>thread.length * 2 : thread.length;
  for (; left > 0 && at != 0; left--) {
    let kind = rdb;
    if (rdb == RDB_LIST_PACKED) {
      at = readLength(thread, at, end);
      if (at == 0 || (thread.length != NODE_PLAIN && thread.length != NODE_PACKED)) return false;
      kind = thread.length == NODE_PACKED ? RDB_LIST_PACKED : RDB_LIST;
    }
    at = readString(thread, writer, kind, at, end);
    if (rdb == RDB_SORTED_SET && at != 0) at = readScore(writer, at, end);
  }
  return at == end;
}

/** Appends the string at `at`, or the elements in it. Returns the address behind the string, or 0. */
export function readString(thread: Thread, writer: Writer, rdb: u32, at: usize, end: usize): usize {
  const blob = findString(thread, at, end);
  if (thread.address == 0) return 0;
  const next = at + thread.offset;
  const from = thread.address;
  const length = thread.length;
  let isRead: bool;
  if (rdb == RDB_INTEGERS) isRead = readIntegers(writer, from, length);
  else if (rdb == RDB_HASH_EXPIRING_PACKED) isRead = readListpack(thread, writer, from, length, 3);
  else if (rdb >= RDB_HASH_PACKED && rdb != RDB_HASH_EXPIRING) {
    isRead = readListpack(thread, writer, from, length, rdb <= RDB_SORTED_SET_PACKED ? 2 : 1);
  }
  else isRead = appendText(writer, from, length);
  if (blob != 0) dropBlob(thread, blob);
  return isRead ? next : 0;
}

/** Appends a score, which has 8 bytes in the payload. */
function readScore(writer: Writer, at: usize, end: usize): usize {
  if (at + 8 > end || writer.at + 9 > writer.end) {
    writer.isLong = at + 8 > end ? 0 : 1;
    return 0;
  }
  writer.at += writeScoreItem(writer.at, load<f64>(at));
  return at + 8;
}

/** Orders the members in a page, and stores them. A listpack can contain scores as texts. */
function restoreScored(thread: Thread, target: Target, from: usize, end: usize, elements: u32, expiryMs: i64): i32 {
  const bytes = elements * SCORED_BYTES * 2;
  const list = makeBuffer(thread, bytes);
  if (list == 0) return failOutOfMemory(thread);
  let areNumbers = true;
  let at = from;
  for (let index: u32 = 0; index < elements; index++) {
    const scored = scoredAt(list, index);
    const item = itemEnd(at);
    scored.item = at;
    scored.bytes = <u32>(item - at);
    scored.score = isNumberItem(item)
      ? scoreOfItem(item)
      : parseDouble(textOf(item, 0), textLength(item, 0), false, numberScratch(thread));
    areNumbers = areNumbers && !isNaN(scored.score);
    at = itemEnd(item);
  }
  let done: i32;
  if (areNumbers) {
    const ordered = orderScored(thread, list, list + elements * SCORED_BYTES, elements);
    done = storeScored(thread, target, ordered, elements, expiryMs);
  } else {
    done = failPayload(thread);
  }
  dropBlob(thread, list);
  return done;
}

/** A set of integers: the bytes of each (u32), their number (u32), and the integers. */
function readIntegers(writer: Writer, from: usize, length: u32): bool {
  if (length < 8) return false;
  const bytes = load<u32>(from);
  if ((bytes != 2 && bytes != 4 && bytes != 8) || <u64>load<u32>(from, 4) * bytes + 8 != length) return false;
  for (let at = from + 8; at < from + length; at += bytes) {
    const value: i64 = bytes == 2 ? <i64>load<i16>(at) : bytes == 4 ? <i64>load<i32>(at) : load<i64>(at);
    if (!appendInteger(writer, value)) return false;
  }
  return length > 8;
}

/** Appends the elements of a listpack. Their number must be a multiple of `width`. */
function readListpack(thread: Thread, writer: Writer, from: usize, length: u32, width: u32): bool {
  if (length <= LISTPACK_HEADER_BYTES || load<u32>(from) != length) return false;
  const end = from + length - 1;
  let at = from + LISTPACK_HEADER_BYTES;
  let items: u32 = 0;
  for (; at < end; items++) {
    const next = readEntry(thread, writer, at, end);
    if (next == 0) return false;
    at = skipTail(at, next);
  }
  return at == end && load<u8>(end) == LISTPACK_END && items > 0 && items % width == 0;
}

/** Appends an element of a listpack. Returns the address behind its data, or 0. */
export function readEntry(thread: Thread, writer: Writer, at: usize, end: usize): usize {
  const first = <u32>load<u8>(at);
  if (first < 0x80) return appendInteger(writer, first) ? at + 1 : 0;
  if (first < 0xc0) return readText(writer, at + 1, first & 63, end);
  if (first < 0xe0) {
    // A signed integer of 13 bits.
    const value = <i32>(((first & 31) << 8) | load<u8>(at, 1));
    return appendInteger(writer, value >= 4096 ? value - 8192 : value) ? at + 2 : 0;
  }
  if (first < 0xf0) return readText(writer, at + 2, ((first & 15) << 8) | load<u8>(at, 1), end);
  if (first == 0xf0) return readText(writer, at + 5, load<u32>(at, 1), end);
  if (first == 0xf1) return appendInteger(writer, load<i16>(at, 1)) ? at + 3 : 0;
  if (first == 0xf2) return appendInteger(writer, load<i32>(at) >> 8) ? at + 4 : 0;
  if (first == 0xf3) return appendInteger(writer, load<i32>(at, 1)) ? at + 5 : 0;
  return first == 0xf4 && appendInteger(writer, load<i64>(at, 1)) ? at + 9 : 0;
}

function readText(writer: Writer, from: usize, length: u32, end: usize): usize {
  return from <= end && length <= <u32>(end - from) && appendText(writer, from, length) ? from + length : 0;
}
