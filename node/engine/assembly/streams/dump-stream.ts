/**
 * Writes streams in the format of RDB files, for DUMP. Redis 7.2 and Valkey 7.2 introduced this version of the format:
 *
 *   number of segments; ID of the first entry (16 bytes), a listpack with the entries
 *   length, last ID, first ID, highest deleted ID, number of added entries
 *   number of groups; name, last ID, number of read entries, pending entries, consumers
 *
 * A listpack begins with the fields of its first entry. Most entries have the same fields, so they contain only values.
 */
import { freeTemporary, takeTemporary } from '../collections/item-table';
import { Target } from '../collections/collection-access';
import { itemEnd } from '../collections/page';
import { LISTPACK_END, LISTPACK_HEADER_BYTES, writeListpackInteger, writeListpackItem } from '../commands/listpack';
import { writeNumber } from '../commands/rdb-numbers';
import { writeLength, writeString } from '../commands/rdb-strings';
import { Thread } from '../arena-layout';
import { LISTED_BYTES_MAX } from '../generated/constants';
import { equalBytes } from '../memory/bytes';
import { cursorOf, EntryCursor, groupsAt, HEAD_BYTES, headAt, moveNext, openCursor, openRoot, seekFrom, segmentAt, segmentBytes } from './stream-entries';
import {
  Consumer,
  consumersOf,
  Group,
  GROUP_BYTES,
  nameOfConsumer,
  nextConsumer,
  pendingAt,
  pendingOf,
} from './stream-groups';

export const RDB_STREAM: u32 = 21;
/** Bits of the first element of an entry. */
export const ENTRY_DELETED: u32 = 1;
export const ENTRY_SAME_FIELDS: u32 = 2;
const ID_BYTES: u32 = 16;
/** The IDs of an entry can become longer, because they are relative to another one. */
const ENTRY_GROWTH: u32 = 32;
const SEGMENT_GROWTH: u32 = 64;

/** The most bytes that `writeStream` writes; 0: the stream is too long. */
export function streamBytesMax(target: Target): u32 {
  openRoot(target);
  const head = headAt(target.end);
  let bytes = <u32>(target.end - target.page);
  // The stored length must not size a buffer, because an error in it would overwrite other keys.
  for (let number: u32 = 0; target.collection != 0 && number < head.segments; number++) {
    bytes += segmentBytes(target, number);
    if (bytes > LISTED_BYTES_MAX) return 0;
  }
  return bytes * 3 + head.length * ENTRY_GROWTH + head.segments * SEGMENT_GROWTH + 256;
}

/** Writes an ID as in radix trees: two numbers, the highest byte first. */
function writeRawId(to: usize, ms: u64, seq: u64): usize {
  store<u64>(to, bswap<u64>(ms));
  store<u64>(to, bswap<u64>(seq), 8);
  return to + ID_BYTES;
}

function writeId(to: usize, ms: u64, seq: u64): usize {
  const next = to + writeNumber(to, ms);
  return next + writeNumber(next, seq);
}

/** Writes the payload without its footer, and returns its end; 0: there is no memory. */
export function writeStream(thread: Thread, to: usize, target: Target): usize {
  openRoot(target);
  const head = headAt(target.end);
  store<u8>(to, <u8>RDB_STREAM);
  let out = to + 1;
  out += writeLength(out, head.segments);
  const cursor = cursorOf(thread);
  openCursor(cursor, target);
  seekFrom(cursor, 0, 0);
  const firstMs: u64 = cursor.at == 0 ? 0 : cursor.ms;
  const firstSeq: u64 = cursor.at == 0 ? 0 : cursor.seq;
  while (cursor.at != 0) out = writeSegment(out, cursor);
  out += writeLength(out, head.length);
  out = writeId(out, head.lastMs, head.lastSeq);
  out = writeId(out, firstMs, firstSeq);
  out = writeId(out, head.deletedMs, head.deletedSeq);
  out += writeNumber(out, head.added);
  out += writeLength(out, head.groups);
  const end = target.end - HEAD_BYTES;
  for (let at = groupsAt(target.end); at < end && out != 0; ) {
    const group = changetype<Group>(at);
    out = writeGroup(thread, out, group);
    at += group.bytes;
  }
  return out;
}

/** Writes the entries of the cursor's segment, and moves behind them. */
function writeSegment(to: usize, cursor: EntryCursor): usize {
  const number = cursor.segment;
  const ms = cursor.ms;
  const seq = cursor.seq;
  const fields = cursor.fields;
  const fieldsEnd = cursor.fieldsEnd;
  let out = to + writeLength(to, ID_BYTES);
  out = writeRawId(out, ms, seq);
  // The length of the listpack precedes it. It is known only afterwards.
  const pack = out + 5;
  let at = writeListpackInteger(pack + LISTPACK_HEADER_BYTES, segmentAt(cursor.root, number).entries);
  at = writeListpackInteger(at, 0);
  const count = countFields(fields, fieldsEnd);
  at = writeListpackInteger(at, count);
  for (let field = fields; field < fieldsEnd; field = itemEnd(itemEnd(field))) at = writeListpackItem(at, field);
  at = writeListpackInteger(at, 0);
  let elements = count + 4;
  while (cursor.at != 0 && cursor.segment == number) {
    const isSame = hasSameFields(cursor.fields, cursor.fieldsEnd, fields, fieldsEnd);
    at = writeListpackInteger(at, isSame ? ENTRY_SAME_FIELDS : 0);
    at = writeListpackInteger(at, <i64>(cursor.ms - ms));
    at = writeListpackInteger(at, <i64>(cursor.seq - seq));
    const own = isSame ? count : countFields(cursor.fields, cursor.fieldsEnd);
    if (!isSame) at = writeListpackInteger(at, own);
    for (let field = cursor.fields; field < cursor.fieldsEnd; ) {
      const value = itemEnd(field);
      if (!isSame) at = writeListpackItem(at, field);
      at = writeListpackItem(at, value);
      field = itemEnd(value);
    }
    // The number of elements of this entry, so that the list can be read backwards.
    const written = isSame ? own + 3 : own * 2 + 4;
    at = writeListpackInteger(at, written);
    elements += written + 1;
    moveNext(cursor);
  }
  store<u8>(at, <u8>LISTPACK_END);
  const bytes = <u32>(at + 1 - pack);
  store<u32>(pack, bytes);
  store<u16>(pack, <u16>min<u32>(elements, 0xffff), 4);
  out += writeLength(out, bytes);
  memory.copy(out, pack, bytes);
  return out + bytes;
}

function countFields(from: usize, end: usize): u32 {
  let count: u32 = 0;
  for (let at = from; at < end; at = itemEnd(itemEnd(at))) count++;
  return count;
}

function hasSameFields(from: usize, end: usize, other: usize, otherEnd: usize): bool {
  let one = from;
  let two = other;
  while (one < end && two < otherEnd) {
    const bytes = <u32>(itemEnd(one) - one);
    if (<u32>(itemEnd(two) - two) != bytes || !equalBytes(one, two, bytes)) return false;
    one = itemEnd(one + bytes);
    two = itemEnd(two + bytes);
  }
  return one == end && two == otherEnd;
}

/** Writes a group, and returns its end; 0: there is no memory. */
function writeGroup(thread: Thread, to: usize, group: Group): usize {
  let out = writeString(to, changetype<usize>(group) + GROUP_BYTES, group.nameBytes);
  out = writeId(out, group.lastMs, group.lastSeq);
  out += writeNumber(out, <u64>group.read);
  const list = pendingOf(group);
  out += writeLength(out, group.pending);
  for (let index: u32 = 0; index < group.pending; index++) {
    const pending = pendingAt(list, index);
    out = writeRawId(out, pending.ms, pending.seq);
    store<i64>(out, pending.deliveredMs);
    out += 8;
    out += writeNumber(out, pending.deliveries);
  }
  out += writeLength(out, group.consumers);
  // Where the pending entries of each consumer begin in the list behind: their indexes, ordered by consumers.
  const starts = takeTemporary(thread, (group.consumers + 2 + group.pending) << 2);
  if (starts == 0) return 0;
  const indexes = starts + (<usize>(group.consumers + 2) << 2);
  orderPending(group, list, starts, indexes);
  let consumer = changetype<Consumer>(consumersOf(group));
  for (let left = group.consumers; left > 0; left--) {
    out = writeString(out, nameOfConsumer(consumer), consumer.nameBytes);
    store<i64>(out, consumer.seenMs);
    store<i64>(out, consumer.activeMs, 8);
    out += 16;
    const start = starts + (<usize>consumer.number << 2);
    const first = load<u32>(start);
    const end = load<u32>(start, 4);
    out += writeLength(out, end - first);
    for (let index = first; index < end; index++) {
      const pending = pendingAt(list, load<u32>(indexes + (<usize>index << 2)));
      out = writeRawId(out, pending.ms, pending.seq);
    }
    consumer = nextConsumer(consumer);
  }
  freeTemporary(thread, starts);
  return out;
}

/** Orders the indexes of pending entries by the numbers of their consumers. Word n of `starts` is the start of consumer n. */
function orderPending(group: Group, list: usize, starts: usize, indexes: usize): void {
  memory.fill(starts, 0, <usize>(group.consumers + 2) << 2);
  for (let index: u32 = 0; index < group.pending; index++) {
    const start = starts + (<usize>pendingAt(list, index).consumer << 2);
    store<u32>(start, load<u32>(start, 4) + 1, 4);
  }
  for (let number: u32 = 1; number <= group.consumers; number++) {
    const start = starts + (<usize>number << 2);
    store<u32>(start, load<u32>(start) + load<u32>(start, 4), 4);
  }
  // From the last entry on, so that each start becomes the one of its consumer again.
  for (let index: u32 = 0; index < group.pending; index++) {
    const start = starts + (<usize>pendingAt(list, index).consumer << 2);
    const place = load<u32>(start);
    store<u32>(indexes + (<usize>place << 2), index);
    store<u32>(start, place + 1);
  }
  for (let number = group.consumers + 1; number > 0; number--) {
    const start = starts + (<usize>number << 2);
    store<u32>(start, load<u32>(start - 4));
  }
  store<u32>(starts, 0);
}
