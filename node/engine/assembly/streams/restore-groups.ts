/** Reads the consumer groups of a stream from a payload of RESTORE, and writes them as in the root of a stream. */
import { Thread } from '../arena-layout';
import { Writer } from '../collections/restore-collection';
import { compareTexts } from '../collections/sort-elements';
import { readCount, readNumber } from '../commands/rdb-numbers';
import { findString } from '../commands/rdb-strings';
import { copyBytes } from '../memory/bytes';
import { dropBlob } from '../twin/record';
import { setDeliveries } from './group-draft';
import { hasRoom } from './restore-stream';
import {
  Consumer,
  CONSUMER_BYTES,
  Group,
  GROUP_BYTES,
  nameOfConsumer,
  PENDING_BYTES,
  pendingAt,
  seekPending,
} from './stream-groups';
import { isLower } from './stream-id';

/** An ID has 16 bytes, and the time of a delivery 8. */
const ID_BYTES: u32 = 16;
const TIME_BYTES: u32 = 8;

/**
 * Reads `count` groups. `hasRead` and `hasActive`: whether the version of the format contains the number of read entries, and the
 * time when a consumer last received one. `hasReleased`: whether it lists released entries. Returns the address behind the
 * groups, or 0 if they are malformed.
 */
export function readGroups(
  thread: Thread,
  writer: Writer,
  count: u32,
  from: usize,
  end: usize,
  hasRead: bool,
  hasActive: bool,
  hasReleased: bool,
): usize {
  let at = from;
  let before: usize = 0;
  for (let left = count; left > 0 && at != 0; left--) {
    const start = writer.at;
    at = readGroup(thread, writer, at, end, hasRead, hasActive);
    if (at != 0 && hasReleased) {
      // Released entries have no consumer, but each pending entry of r_db needs one.
      at = readNumber(thread, at, end);
      if (thread.number != 0) return 0;
    }
    if (at == 0) return 0;
    const group = changetype<Group>(start);
    if (before != 0) {
      const other = changetype<Group>(before);
      if (compareTexts(before + GROUP_BYTES, other.nameBytes, start + GROUP_BYTES, group.nameBytes) >= 0) return 0;
    }
    before = start;
  }
  return at;
}

/** Appends a name behind a structure of `bytes` bytes, which is 0 at first. Returns the address behind the name, or 0. */
function readName(thread: Thread, writer: Writer, bytes: u32, at: usize, end: usize): usize {
  const blob = findString(thread, at, end);
  if (thread.address == 0) return 0;
  const length = thread.length;
  const hasPlace = hasRoom(writer, bytes + length);
  if (hasPlace) {
    memory.fill(writer.at, 0, bytes);
    copyBytes(writer.at + bytes, thread.address, length);
    writer.at += bytes + length;
  }
  const next = at + thread.offset;
  if (blob != 0) dropBlob(thread, blob);
  return hasPlace ? next : 0;
}

function readGroup(thread: Thread, writer: Writer, from: usize, end: usize, hasRead: bool, hasActive: bool): usize {
  const group = changetype<Group>(writer.at);
  let at = readName(thread, writer, GROUP_BYTES, from, end);
  if (at == 0) return 0;
  group.nameBytes = <u32>(writer.at - changetype<usize>(group)) - GROUP_BYTES;
  at = readNumber(thread, at, end);
  group.lastMs = thread.number;
  at = readNumber(thread, at, end);
  group.lastSeq = thread.number;
  group.read = -1;
  if (hasRead) {
    at = readNumber(thread, at, end);
    group.read = thread.number;
  }
  at = readCount(thread, at, end, ID_BYTES + TIME_BYTES);
  if (at == 0) return 0;
  const pending = <u32>thread.number;
  const list = at;
  for (let left = pending; left > 0 && at != 0; left--) at = readNumber(thread, at + ID_BYTES + TIME_BYTES, end);
  at = readCount(thread, at, end, 1);
  if (at == 0) return 0;
  const consumers = <u32>thread.number;
  const first = at;
  const consumerStart = writer.at;
  const timeBytes = hasActive ? TIME_BYTES * 2 : TIME_BYTES;
  let before: usize = 0;
  for (let number: u32 = 1; number <= consumers; number++) {
    const consumer = changetype<Consumer>(writer.at);
    const start = writer.at;
    at = readName(thread, writer, CONSUMER_BYTES, at, end);
    if (at == 0 || at + timeBytes > end) return 0;
    consumer.number = number;
    consumer.nameBytes = <u32>(writer.at - start) - CONSUMER_BYTES;
    if (before != 0) {
      const other = changetype<Consumer>(before);
      if (compareTexts(nameOfConsumer(other), other.nameBytes, nameOfConsumer(consumer), consumer.nameBytes) >= 0) return 0;
    }
    before = start;
    consumer.seenMs = load<i64>(at);
    consumer.activeMs = hasActive ? load<i64>(at, TIME_BYTES) : consumer.seenMs;
    at += timeBytes;
    at = readCount(thread, at, end, ID_BYTES);
    if (at == 0) return 0;
    at += <usize>thread.number * ID_BYTES;
  }
  group.consumers = consumers;
  group.consumerBytes = <u32>(writer.at - consumerStart);
  group.pending = pending;
  if (!readPending(thread, writer, pending, list, end)) return 0;
  const next = assignPending(thread, group, writer.at - pending * PENDING_BYTES, first, end, hasActive);
  group.bytes = <u32>(writer.at - changetype<usize>(group));
  return next;
}

/** Reads the pending entries, whose consumers are still unknown. */
function readPending(thread: Thread, writer: Writer, count: u32, from: usize, end: usize): bool {
  if (<u64>count * PENDING_BYTES > <u64>i32.MAX_VALUE || !hasRoom(writer, count * PENDING_BYTES)) return false;
  let at = from;
  for (let index: u32 = 0; index < count; index++) {
    const pending = pendingAt(writer.at, index);
    pending.ms = bswap<u64>(load<u64>(at));
    pending.seq = bswap<u64>(load<u64>(at, 8));
    pending.deliveredMs = load<i64>(at, ID_BYTES);
    pending.consumer = 0;
    at = readNumber(thread, at + ID_BYTES + TIME_BYTES, end);
    setDeliveries(pending, thread.number < 0 ? i64.MAX_VALUE : thread.number);
    if (index == 0) continue;
    const before = pendingAt(writer.at, index - 1);
    if (!isLower(before.ms, before.seq, pending.ms, pending.seq)) return false;
  }
  writer.at += count * PENDING_BYTES;
  return true;
}

/** Notes the consumer of each pending entry. Returns the address behind the consumers, or 0 if an entry has none. */
function assignPending(thread: Thread, group: Group, list: usize, from: usize, end: usize, hasActive: bool): usize {
  let at = from;
  let left = group.pending;
  for (let number: u32 = 1; number <= group.consumers; number++) {
    const blob = findString(thread, at, end);
    // There can be no memory for a compressed name.
    if (thread.address == 0) return 0;
    at += thread.offset + (hasActive ? TIME_BYTES * 2 : TIME_BYTES);
    if (blob != 0) dropBlob(thread, blob);
    at = readNumber(thread, at, end);
    for (let count = thread.number; count > 0; count--) {
      const ms = bswap<u64>(load<u64>(at));
      const seq = bswap<u64>(load<u64>(at, 8));
      const index = seekPending(list, group.pending, ms, seq);
      const pending = pendingAt(list, index);
      if (index == group.pending || pending.ms != ms || pending.seq != seq || pending.consumer != 0) return 0;
      pending.consumer = number;
      left--;
      at += ID_BYTES;
    }
  }
  return left == 0 ? at : 0;
}
