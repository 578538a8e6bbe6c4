/**
 * XREADGROUP. The ID `>` returns entries that no consumer of the group has received, and can wait for them. Other IDs return
 * entries that this consumer has not acknowledged.
 */
import {
  CONSUMER_SEEN_MILLISECONDS,
  MESSAGE_GROUP_DOLLAR,
  MESSAGE_GROUP_DOLLAR_LENGTH,
  MESSAGE_IN_XREADGROUP,
  MESSAGE_IN_XREADGROUP_LENGTH,
  MESSAGE_LONG_XREADGROUP,
  MESSAGE_LONG_XREADGROUP_LENGTH,
  MESSAGE_MANY_PAGES,
  MESSAGE_MANY_PAGES_LENGTH,
  MESSAGE_MISSING_GROUP,
  MESSAGE_MISSING_GROUP_LENGTH,
  MESSAGE_NO_GROUP,
  MESSAGE_NO_GROUP_LENGTH,
  MESSAGE_OR_GROUP,
  MESSAGE_OR_GROUP_LENGTH,
  MESSAGE_REPEATED_STREAM,
  MESSAGE_REPEATED_STREAM_LENGTH,
  READ_GROUPS_BYTES_MAX,
} from '../generated/constants';
import { numberScratch, Thread } from '../arena-layout';
import { mayWait, waitForElements } from '../collections/blocking';
import { openTarget, Target, targetOf } from '../collections/collection-access';
import { beginReply, dropReply, endReply, replyArrayHeader, replyMapHeader, roomOfReply } from '../collections/collection-reply';
import { mayRewrite } from '../collections/page-records';
import {
  cellOfArgument,
  fail,
  failCrossSlot,
  failed,
  failOutOfMemory,
  failWrongType,
  PROCEED,
  sameSlotUntil,
  startWrite,
} from '../commands/command-access';
import { argumentAt, argumentLength } from '../commands/names';
import { copyBytes } from '../memory/bytes';
import { keyBytesOf } from '../memory/key-length';
import { writeUnsigned } from '../resp/numbers';
import { isResp3, replyNullArray, replyText, writeBulk } from '../resp/write-reply';
import { Cell, shardOfCell } from '../twin/cell';
import { TYPE_STREAM } from '../twin/record-type';
import { Shard } from '../twin/shard';
import { rollbackEntries } from '../twin/twin';
import {
  addPending,
  beginDraft,
  draftedGroup,
  draftOf,
  endDraft,
  ensureConsumer,
  failDraft,
  findPending,
  setDeliveries,
} from './group-draft';
import { parseRead, readOptionsOf } from './read-streams';
import { beginChange } from './store-stream';
import { cursorOf, headAt, idAt, moveNext, openCursor, seekExact, seekFrom } from './stream-entries';
import {
  Consumer,
  findConsumer,
  findGroup,
  Group,
  noteDelivery,
  pendingAt,
  pendingOf,
  replyShown,
  seekPending,
} from './stream-groups';
import { failStreamId, increaseId, isLetter, parseId, replyId, setId, StreamId } from './stream-id';
import { abandonMeasure, beginMeasure, isReplyFull, measureEntry, measureNext, measureOf, replyEntry } from './stream-reply';

const DOLLAR: u32 = 36;
const GREATER: u32 = 62;
/** Headers around the entries of a stream. */
const STREAM_REPLY_BYTES: u32 = 64;
/** Results of `changeStream`, if a repeated key needs more than was measured before the changes. */
const NO_ROOM: i32 = -100;
const LONG_GROUPS: i32 = -101;
const LONG_BATCH: i32 = -102;

export function readGroups(thread: Thread): i32 {
  const parsed = parseRead(thread);
  if (parsed != PROCEED) return parsed;
  const options = readOptionsOf(thread);
  if (options.group == 0) return fail(thread, MESSAGE_MISSING_GROUP, MESSAGE_MISSING_GROUP_LENGTH);
  const first = options.first;
  const end = first + options.streams;
  const cell = cellOfArgument(thread, first);
  if (!sameSlotUntil(thread, first, 1, end)) return failCrossSlot(thread);
  const shard = shardOfCell(cell);
  const started = startWrite(thread, shard);
  if (started != PROCEED) return started;
  const measure = beginMeasure(thread);
  let served: u32 = 0;
  let newBytes: u64 = 0;
  for (let index = first; index < end; index++) {
    const before = measure.bytes;
    const found = measureStream(thread, shard, cell, index);
    if (found != PROCEED) return abandonMeasure(thread, found);
    if (measure.groupBytes > READ_GROUPS_BYTES_MAX) return abandonMeasure(thread, failLongGroups(thread));
    // A key can occur twice. Then its new entries are also among those that the consumer must acknowledge.
    if (isLetter(thread, idOf(thread, index), GREATER)) newBytes += measure.bytes - before;
    else measure.bytes += newBytes;
    if (!isServed(thread, index)) continue;
    served++;
    measure.bytes += bytesOfHeaders(thread, index);
  }
  const start = thread.out;
  let roomBytes: u64 = 0;
  if (served != 0) {
    const room = beginReply(thread, measure.bytes);
    if (room != PROCEED) return room;
    roomBytes = roomOfReply(thread, start, measure.bytes);
    if (isResp3(thread)) replyMapHeader(thread, served);
    else replyArrayHeader(thread, served);
  }
  const content = thread.out;
  const entries = shard.logEntries;
  const sequence = shard.sequence;
  beginMeasure(thread);
  let replied: u32 = 0;
  for (let index = first; index < end; index++) {
    const from = thread.out;
    const changed = changeStream(thread, shard, cell, index, replied < served ? roomBytes - <u64>(from - content) : 0);
    if (thread.out != from) replied++;
    if (changed == PROCEED) continue;
    rollbackEntries(thread, shard, entries);
    shard.sequence = sequence;
    return failChange(thread, start, changed);
  }
  if (replied != served) correctHeader(thread, content, served, replied);
  if (served != 0) return endReply(thread, start);
  if (options.timeoutMs >= 0 && mayWait(thread)) {
    thread.number = options.timeoutMs;
    return waitForElements(thread, shard, cell);
  }
  replyNullArray(thread);
  return PROCEED;
}

/** Replaces the reply that began at `start` by the error for a result of `changeStream`. */
function failChange(thread: Thread, start: usize, result: i32): i32 {
  if (result != NO_ROOM && result != LONG_GROUPS && result != LONG_BATCH) return failDraft(thread, start, result);
  dropReply(thread, start);
  if (result == LONG_BATCH) return fail(thread, MESSAGE_MANY_PAGES, MESSAGE_MANY_PAGES_LENGTH);
  if (result == LONG_GROUPS) return failLongGroups(thread);
  return abandonMeasure(thread, fail(thread, MESSAGE_REPEATED_STREAM, MESSAGE_REPEATED_STREAM_LENGTH));
}

function failLongGroups(thread: Thread): i32 {
  return fail(thread, MESSAGE_LONG_XREADGROUP, MESSAGE_LONG_XREADGROUP_LENGTH);
}

function bytesOfHeaders(thread: Thread, index: u32): u32 {
  return keyBytesOf(argumentLength(thread, index)) + STREAM_REPLY_BYTES;
}

/** Corrects the number of streams in front of a reply, because a key that occurs twice has new entries only once. */
function correctHeader(thread: Thread, content: usize, served: u32, replied: u32): void {
  const digits = numberScratch(thread);
  const before = writeUnsigned(digits, served);
  const length = writeUnsigned(digits, replied);
  // The line break follows the number.
  const number = content - 2 - before;
  copyBytes(number, digits, length);
  memory.copy(number + length, content - 2, <usize>thread.out + 2 - content);
  thread.out -= before - length;
}

/** The ID that belongs to a key. */
// @ts-ignore: decorator
@inline
function idOf(thread: Thread, index: u32): u32 {
  return index + readOptionsOf(thread).streams;
}

/** Whether the reply contains a stream that was just measured. */
function isServed(thread: Thread, index: u32): bool {
  return measureOf(thread).entries != 0 || !isLetter(thread, idOf(thread, index), GREATER);
}

/** Measures the entries that a stream returns. Returns PROCEED, or what the command must return. */
function measureStream(thread: Thread, shard: Shard, cell: Cell, index: u32): i32 {
  const options = readOptionsOf(thread);
  const target = targetOf(thread);
  const known = idOf(thread, index);
  if (!openTarget(thread, target, shard, cell, index, TYPE_STREAM)) return failWrongType(thread);
  beginChange(thread, target, false);
  const group = findGroup(thread, target, options.group);
  if (changetype<usize>(group) == 0) return failNoReaders(thread, index);
  if (isLetter(thread, known, DOLLAR)) return fail(thread, MESSAGE_GROUP_DOLLAR, MESSAGE_GROUP_DOLLAR_LENGTH);
  const from = idAt(thread, 0);
  const isNews = isLetter(thread, known, GREATER);
  if (isNews) setId(from, group.lastMs, group.lastSeq);
  else if (!parseId(thread, known, from, 0)) return failStreamId(thread);
  const hasMore = increaseId(from);
  const measure = measureOf(thread);
  measure.entries = 0;
  measure.groupBytes += headAt(target.end).groupBytes;
  const cursor = cursorOf(thread);
  openCursor(cursor, target);
  if (!hasMore) return PROCEED;
  if (isNews) {
    seekFrom(cursor, from.ms, from.seq);
    measureNext(measure, cursor, options.most);
  } else {
    measureHistory(thread, group, from);
  }
  return PROCEED;
}

function failNoReaders(thread: Thread, index: u32): i32 {
  replyText(thread, MESSAGE_NO_GROUP, MESSAGE_NO_GROUP_LENGTH);
  replyShown(thread, index);
  replyText(thread, MESSAGE_OR_GROUP, MESSAGE_OR_GROUP_LENGTH);
  replyShown(thread, readOptionsOf(thread).group);
  replyText(thread, MESSAGE_IN_XREADGROUP, MESSAGE_IN_XREADGROUP_LENGTH);
  return failed(thread);
}

/** Measures the pending entries of the consumer from an ID on. */
function measureHistory(thread: Thread, group: Group, from: StreamId): void {
  const options = readOptionsOf(thread);
  const measure = measureOf(thread);
  const cursor = cursorOf(thread);
  const consumer = findConsumer(thread, group, options.group + 1);
  if (changetype<usize>(consumer) == 0) return;
  const list = pendingOf(group);
  for (let index = seekPending(list, group.pending, from.ms, from.seq); index < group.pending; index++) {
    const pending = pendingAt(list, index);
    if (pending.consumer != consumer.number) continue;
    if (measure.entries == options.most || isReplyFull(measure)) return;
    measure.entries++;
    if (seekExact(cursor, pending.ms, pending.seq)) {
      measureEntry(measure, cursor);
    } else {
      measure.bytes += STREAM_REPLY_BYTES;
      measure.items++;
    }
  }
}

/** Appends the entries of a stream, and notes that the consumer has received them. The reply has `roomBytes` left. */
function changeStream(thread: Thread, shard: Shard, cell: Cell, index: u32, roomBytes: u64): i32 {
  const options = readOptionsOf(thread);
  const target = targetOf(thread);
  const measure = measureOf(thread);
  measure.bytes = bytesOfHeaders(thread, index);
  const found = measureStream(thread, shard, cell, index);
  if (found != PROCEED) return found;
  if (measure.groupBytes > READ_GROUPS_BYTES_MAX) return LONG_GROUPS;
  if (isServed(thread, index) && measure.bytes > roomBytes) return NO_ROOM;
  const entries = measure.entries;
  const isNews = isLetter(thread, idOf(thread, index), GREATER);
  const group = findGroup(thread, target, options.group);
  const known = findConsumer(thread, group, options.group + 1);
  if (!isServed(thread, index)) {
    // Each attempt of an idle consumer would be a write otherwise.
    const isRecent =
      changetype<usize>(known) != 0 && thread.nowMs - known.seenMs < <i64>CONSUMER_SEEN_MILLISECONDS;
    if (isRecent) return PROCEED;
  }
  // A small stream has its entries in the same record as its groups, so each change copies them, too.
  if (!mayRewrite(thread, <u32>(target.end - target.page))) return LONG_BATCH;
  if (!beginDraft(thread, group, options.group + 1, isNews && !options.noAck ? entries : 0, 0)) {
    return failOutOfMemory(thread);
  }
  const consumer = ensureConsumer(thread, options.group + 1);
  consumer.seenMs = thread.nowMs;
  if (isServed(thread, index)) {
    if (!isResp3(thread)) replyArrayHeader(thread, 2);
    thread.out += writeBulk(thread.out, argumentAt(thread, index), keyBytesOf(argumentLength(thread, index)));
    replyArrayHeader(thread, entries);
    thread.work += entries >> 3;
    if (isNews) deliverEntries(thread, target, consumer, entries);
    else repeatEntries(thread, consumer, entries);
  }
  return endDraft(thread, target);
}

/** Appends new entries, and adds them to those that the consumer has to acknowledge. */
function deliverEntries(thread: Thread, target: Target, consumer: Consumer, entries: u32): void {
  const options = readOptionsOf(thread);
  const group = draftedGroup(thread);
  const head = headAt(target.end);
  const cursor = cursorOf(thread);
  const first = idAt(thread, 2);
  seekFrom(cursor, 0, 0);
  setId(first, cursor.ms, cursor.seq);
  const from = idAt(thread, 0);
  seekFrom(cursor, from.ms, from.seq);
  consumer.activeMs = thread.nowMs;
  for (let left = entries; left > 0; left--) {
    noteDelivery(group, head, first, cursor.ms, cursor.seq);
    replyEntry(thread, cursor);
    if (!options.noAck) deliverEntry(thread, cursor.ms, cursor.seq, consumer.number);
    moveNext(cursor);
  }
}

function deliverEntry(thread: Thread, ms: u64, seq: u64, consumer: u32): void {
  // XGROUP SETID can let a group receive entries again.
  const known = findPending(thread, ms, seq);
  if (changetype<usize>(known) == 0) {
    addPending(thread, ms, seq, consumer);
    return;
  }
  known.consumer = consumer;
  known.deliveredMs = thread.nowMs;
  known.deliveries = 1;
}

/** Appends pending entries again. Those that were deleted have a null instead of their fields. */
function repeatEntries(thread: Thread, consumer: Consumer, entries: u32): void {
  const group = draftedGroup(thread);
  const list = draftOf(thread).pending;
  const cursor = cursorOf(thread);
  const from = idAt(thread, 0);
  let left = entries;
  for (let index = seekPending(list, group.pending, from.ms, from.seq); left > 0; index++) {
    const pending = pendingAt(list, index);
    if (pending.consumer != consumer.number) continue;
    left--;
    if (seekExact(cursor, pending.ms, pending.seq)) {
      replyEntry(thread, cursor);
      pending.deliveredMs = thread.nowMs;
      setDeliveries(pending, <i64>pending.deliveries + 1);
    } else {
      replyArrayHeader(thread, 2);
      replyId(thread, pending.ms, pending.seq);
      replyNullArray(thread);
    }
  }
}
