/** XINFO STREAM, GROUPS and CONSUMERS. */
import {
  MESSAGE_FIELD_ACTIVE,
  MESSAGE_FIELD_ACTIVE_LENGTH,
  MESSAGE_FIELD_ADDED,
  MESSAGE_FIELD_ADDED_LENGTH,
  MESSAGE_FIELD_CONSUMERS,
  MESSAGE_FIELD_CONSUMERS_LENGTH,
  MESSAGE_FIELD_DELETED,
  MESSAGE_FIELD_DELETED_LENGTH,
  MESSAGE_FIELD_DELIVERED,
  MESSAGE_FIELD_DELIVERED_LENGTH,
  MESSAGE_FIELD_ENTRIES,
  MESSAGE_FIELD_ENTRIES_LENGTH,
  MESSAGE_FIELD_FIRST,
  MESSAGE_FIELD_FIRST_LENGTH,
  MESSAGE_FIELD_FIRST_ID,
  MESSAGE_FIELD_FIRST_ID_LENGTH,
  MESSAGE_FIELD_GROUPS,
  MESSAGE_FIELD_GROUPS_LENGTH,
  MESSAGE_FIELD_IDLE,
  MESSAGE_FIELD_IDLE_LENGTH,
  MESSAGE_FIELD_INACTIVE,
  MESSAGE_FIELD_INACTIVE_LENGTH,
  MESSAGE_FIELD_KEYS,
  MESSAGE_FIELD_KEYS_LENGTH,
  MESSAGE_FIELD_LAG,
  MESSAGE_FIELD_LAG_LENGTH,
  MESSAGE_FIELD_LAST,
  MESSAGE_FIELD_LAST_LENGTH,
  MESSAGE_FIELD_LAST_ID,
  MESSAGE_FIELD_LAST_ID_LENGTH,
  MESSAGE_FIELD_LENGTH,
  MESSAGE_FIELD_LENGTH_LENGTH,
  MESSAGE_FIELD_NAME,
  MESSAGE_FIELD_NAME_LENGTH,
  MESSAGE_FIELD_NODES,
  MESSAGE_FIELD_NODES_LENGTH,
  MESSAGE_FIELD_PEL,
  MESSAGE_FIELD_PEL_LENGTH,
  MESSAGE_FIELD_PENDING,
  MESSAGE_FIELD_PENDING_LENGTH,
  MESSAGE_FIELD_READ,
  MESSAGE_FIELD_READ_LENGTH,
  MESSAGE_FIELD_SEEN,
  MESSAGE_FIELD_SEEN_LENGTH,
  MESSAGE_LONG_STREAM_REPLY,
  MESSAGE_LONG_STREAM_REPLY_LENGTH,
  MESSAGE_NO_SUCH_KEY,
  MESSAGE_NO_SUCH_KEY_LENGTH,
  STOP_CALL,
  STREAM_REPLY_ITEMS_MAX,
  WORD_COUNT,
  WORD_FULL,
} from '../generated/constants';
import { Thread } from '../arena-layout';
import { endCollectionRead, setPage, Target, targetOf } from '../collections/collection-access';
import { beginReply, replyArrayHeader, replyMapHeader } from '../collections/collection-reply';
import { isIntegerArgument, numberAt } from '../commands/bits';
import {
  cellOfArgument,
  fail,
  failOutOfMemory,
  lookUp,
  PROCEED,
  refuseType,
  sideToRead,
  startRead,
} from '../commands/command-access';
import { failNotAnInteger } from '../commands/increments';
import { argumentAt, argumentLength, optionAt } from '../commands/names';
import { hashKey } from '../memory/hash';
import { replyInteger, replyNull, replyText, writeBulk } from '../resp/write-reply';
import { shardOfCell } from '../twin/cell';
import { TYPE_STREAM, typeOf } from '../twin/record-type';
import { addressOfShard } from '../twin/shard';
import { failNoConsumerGroup, failSubcommand, INFO_CONSUMERS, INFO_GROUPS, subcommandOf } from './group-commands';
import { cursorOf, groupsAt, headAt, HEAD_BYTES, idAt, openCursor, openRoot, seekFrom, seekLast } from './stream-entries';
import {
  Consumer,
  consumersOf,
  findGroup,
  freeTally,
  Group,
  GROUP_BYTES,
  lagOf,
  nameOfConsumer,
  nextConsumer,
  pendingAt,
  pendingOf,
  tallyConsumers,
  tallied,
  tallyOf,
} from './stream-groups';
import { replyId, setId } from './stream-id';
import { abandonMeasure, beginMeasure, measureEntry, measureRange, replyEntries, replyEntry } from './stream-reply';

/** The fields of a stream, group or consumer in a reply, without names. */
const FIELDS_BYTES: u32 = 640;
const PENDING_REPLY_BYTES: u32 = 160;

export function describeStream(thread: Thread): i32 {
  const subcommand = subcommandOf(thread);
  if (subcommand == 0) return STOP_CALL;
  const cell = cellOfArgument(thread, 2);
  const shard = shardOfCell(cell);
  const started = startRead(thread, shard);
  if (started != PROCEED) return started;
  const key = argumentAt(thread, 2);
  const length = argumentLength(thread, 2);
  const side = sideToRead(thread, shard, cell);
  const record = lookUp(thread, shard, side, hashKey(key, length), key, length);
  thread.shardAddress = addressOfShard(shard);
  thread.record = record;
  thread.pageSide = changetype<usize>(side);
  if (record == 0) return fail(thread, MESSAGE_NO_SUCH_KEY, MESSAGE_NO_SUCH_KEY_LENGTH);
  if (typeOf(record) != TYPE_STREAM) return refuseType(thread, shard);
  const target = targetOf(thread);
  setPage(thread, target, record);
  openRoot(target);
  openCursor(cursorOf(thread), target);
  noteFirstId(thread);
  if (subcommand == INFO_GROUPS) return replyGroups(thread, target);
  if (subcommand == INFO_CONSUMERS) return replyConsumers(thread, target);
  return thread.argc == 3 ? replyStream(thread, target) : replyAll(thread, target);
}

/** Stores the ID of the first entry in `idAt(thread, 2)`, or zeros. */
function noteFirstId(thread: Thread): void {
  const cursor = cursorOf(thread);
  const first = idAt(thread, 2);
  setId(first, 0, 0);
  seekFrom(cursor, 0, 0);
  if (cursor.at != 0) setId(first, cursor.ms, cursor.seq);
}

function replyNumberOrNull(thread: Thread, value: i64): void {
  if (value == -1) replyNull(thread);
  else replyInteger(thread, value);
}

function replyName(thread: Thread, name: usize, length: u32): void {
  replyText(thread, MESSAGE_FIELD_NAME, MESSAGE_FIELD_NAME_LENGTH);
  thread.out += writeBulk(thread.out, name, length);
}

function replyGroups(thread: Thread, target: Target): i32 {
  const head = headAt(target.end);
  const first = idAt(thread, 2);
  const start = thread.out;
  const room = beginReply(thread, <u64>head.groupBytes + <u64>head.groups * FIELDS_BYTES);
  if (room != PROCEED) return room;
  thread.work += head.groups;
  replyArrayHeader(thread, head.groups);
  const end = target.end - HEAD_BYTES;
  for (let at = groupsAt(target.end); at < end; at += changetype<Group>(at).bytes) {
    const group = changetype<Group>(at);
    replyMapHeader(thread, 6);
    replyName(thread, at + GROUP_BYTES, group.nameBytes);
    replyText(thread, MESSAGE_FIELD_CONSUMERS, MESSAGE_FIELD_CONSUMERS_LENGTH);
    replyInteger(thread, group.consumers);
    replyText(thread, MESSAGE_FIELD_PENDING, MESSAGE_FIELD_PENDING_LENGTH);
    replyInteger(thread, group.pending);
    replyText(thread, MESSAGE_FIELD_DELIVERED, MESSAGE_FIELD_DELIVERED_LENGTH);
    replyId(thread, group.lastMs, group.lastSeq);
    replyText(thread, MESSAGE_FIELD_READ, MESSAGE_FIELD_READ_LENGTH);
    replyNumberOrNull(thread, group.read);
    replyText(thread, MESSAGE_FIELD_LAG, MESSAGE_FIELD_LAG_LENGTH);
    replyNumberOrNull(thread, lagOf(group, head, first));
  }
  return endCollectionRead(thread, start);
}

function replyConsumers(thread: Thread, target: Target): i32 {
  const group = findGroup(thread, target, 3);
  if (changetype<usize>(group) == 0) return failNoConsumerGroup(thread);
  const tally = tallyConsumers(thread, group);
  if (tally == 0) return failOutOfMemory(thread);
  const start = thread.out;
  const room = beginReply(thread, <u64>group.consumerBytes + <u64>group.consumers * FIELDS_BYTES);
  if (room != PROCEED) {
    freeTally(thread, tally);
    return room;
  }
  thread.work += group.consumers;
  replyArrayHeader(thread, group.consumers);
  let consumer = changetype<Consumer>(consumersOf(group));
  for (let left = group.consumers; left > 0; left--) {
    replyMapHeader(thread, 4);
    replyName(thread, nameOfConsumer(consumer), consumer.nameBytes);
    replyText(thread, MESSAGE_FIELD_PENDING, MESSAGE_FIELD_PENDING_LENGTH);
    replyInteger(thread, tallied(tallyOf(tally, consumer.number)));
    replyText(thread, MESSAGE_FIELD_IDLE, MESSAGE_FIELD_IDLE_LENGTH);
    replyInteger(thread, max<i64>(thread.nowMs - consumer.seenMs, 0));
    replyText(thread, MESSAGE_FIELD_INACTIVE, MESSAGE_FIELD_INACTIVE_LENGTH);
    replyInteger(thread, consumer.activeMs == -1 ? -1 : max<i64>(thread.nowMs - consumer.activeMs, 0));
    consumer = nextConsumer(consumer);
  }
  freeTally(thread, tally);
  return endCollectionRead(thread, start);
}

/** Appends the fields that both forms of XINFO STREAM have. */
function replyHead(thread: Thread, target: Target): void {
  const head = headAt(target.end);
  const first = idAt(thread, 2);
  replyText(thread, MESSAGE_FIELD_LENGTH, MESSAGE_FIELD_LENGTH_LENGTH);
  replyInteger(thread, head.length);
  replyText(thread, MESSAGE_FIELD_KEYS, MESSAGE_FIELD_KEYS_LENGTH);
  replyInteger(thread, head.segments);
  replyText(thread, MESSAGE_FIELD_NODES, MESSAGE_FIELD_NODES_LENGTH);
  replyInteger(thread, head.segments + 1);
  replyText(thread, MESSAGE_FIELD_LAST_ID, MESSAGE_FIELD_LAST_ID_LENGTH);
  replyId(thread, head.lastMs, head.lastSeq);
  replyText(thread, MESSAGE_FIELD_DELETED, MESSAGE_FIELD_DELETED_LENGTH);
  replyId(thread, head.deletedMs, head.deletedSeq);
  replyText(thread, MESSAGE_FIELD_ADDED, MESSAGE_FIELD_ADDED_LENGTH);
  replyInteger(thread, head.added);
  replyText(thread, MESSAGE_FIELD_FIRST_ID, MESSAGE_FIELD_FIRST_ID_LENGTH);
  replyId(thread, first.ms, first.seq);
}

function replyStream(thread: Thread, target: Target): i32 {
  const head = headAt(target.end);
  const cursor = cursorOf(thread);
  const measure = beginMeasure(thread);
  if (cursor.at != 0) {
    measureEntry(measure, cursor);
    seekLast(cursor);
    measureEntry(measure, cursor);
  }
  const start = thread.out;
  const room = beginReply(thread, measure.bytes + FIELDS_BYTES);
  if (room != PROCEED) return room;
  replyMapHeader(thread, 10);
  replyHead(thread, target);
  replyText(thread, MESSAGE_FIELD_GROUPS, MESSAGE_FIELD_GROUPS_LENGTH);
  replyInteger(thread, head.groups);
  replyText(thread, MESSAGE_FIELD_FIRST, MESSAGE_FIELD_FIRST_LENGTH);
  seekFrom(cursor, 0, 0);
  if (cursor.at == 0) replyNull(thread);
  else replyEntry(thread, cursor);
  replyText(thread, MESSAGE_FIELD_LAST, MESSAGE_FIELD_LAST_LENGTH);
  seekLast(cursor);
  if (cursor.at == 0) replyNull(thread);
  else replyEntry(thread, cursor);
  return endCollectionRead(thread, start);
}

/** XINFO STREAM FULL. COUNT limits all lists in the reply; 0 removes the limit. */
function replyAll(thread: Thread, target: Target): i32 {
  const hasCount = thread.argc == 6 && optionAt(thread, 4) == WORD_COUNT;
  if (optionAt(thread, 3) != WORD_FULL || (thread.argc != 4 && !hasCount)) return failSubcommand(thread);
  if (hasCount && !isIntegerArgument(thread, 5)) return failNotAnInteger(thread);
  const wanted = hasCount ? numberAt(thread, 5) : 10;
  const most: u64 = wanted < 0 ? 10 : wanted == 0 ? u64.MAX_VALUE : wanted;
  const head = headAt(target.end);
  const cursor = cursorOf(thread);
  const measure = beginMeasure(thread);
  const last = idAt(thread, 1);
  setId(last, u64.MAX_VALUE, u64.MAX_VALUE);
  measureRange(measure, cursor, last, most, false);
  let bytes = measure.bytes + FIELDS_BYTES;
  let listed: u64 = measure.items;
  const end = target.end - HEAD_BYTES;
  for (let at = groupsAt(target.end); at < end; at += changetype<Group>(at).bytes) {
    const group = changetype<Group>(at);
    // Each pending entry is in the list of its group and in that of its consumer.
    const pending = min<u64>(group.pending, most * 2);
    listed += pending * 2 + group.consumers * 4;
    thread.work += 1 + group.consumers;
    bytes += FIELDS_BYTES + group.nameBytes + <u64>group.consumers * FIELDS_BYTES + group.consumerBytes;
    bytes += <u64>group.pending * 2 * PENDING_REPLY_BYTES + min<u64>(group.pending, most) * longestName(group);
  }
  if (measure.isLong || listed > STREAM_REPLY_ITEMS_MAX) {
    return abandonMeasure(thread, fail(thread, MESSAGE_LONG_STREAM_REPLY, MESSAGE_LONG_STREAM_REPLY_LENGTH));
  }
  const start = thread.out;
  const room = beginReply(thread, bytes);
  if (room != PROCEED) return room;
  replyMapHeader(thread, 9);
  replyHead(thread, target);
  replyText(thread, MESSAGE_FIELD_ENTRIES, MESSAGE_FIELD_ENTRIES_LENGTH);
  seekFrom(cursor, 0, 0);
  replyEntries(thread, cursor, measure.entries, false);
  replyText(thread, MESSAGE_FIELD_GROUPS, MESSAGE_FIELD_GROUPS_LENGTH);
  replyArrayHeader(thread, head.groups);
  for (let at = groupsAt(target.end); at < end; at += changetype<Group>(at).bytes) {
    replyWholeGroup(thread, target, changetype<Group>(at), most);
  }
  return endCollectionRead(thread, start);
}

function longestName(group: Group): u32 {
  let longest: u32 = 0;
  let consumer = changetype<Consumer>(consumersOf(group));
  for (let left = group.consumers; left > 0; left--) {
    longest = max(longest, consumer.nameBytes);
    consumer = nextConsumer(consumer);
  }
  return longest;
}

function replyWholeGroup(thread: Thread, target: Target, group: Group, most: u64): void {
  const head = headAt(target.end);
  const tally = tallyConsumers(thread, group);
  const list = pendingOf(group);
  replyMapHeader(thread, 7);
  replyName(thread, changetype<usize>(group) + GROUP_BYTES, group.nameBytes);
  replyText(thread, MESSAGE_FIELD_DELIVERED, MESSAGE_FIELD_DELIVERED_LENGTH);
  replyId(thread, group.lastMs, group.lastSeq);
  replyText(thread, MESSAGE_FIELD_READ, MESSAGE_FIELD_READ_LENGTH);
  replyNumberOrNull(thread, group.read);
  replyText(thread, MESSAGE_FIELD_LAG, MESSAGE_FIELD_LAG_LENGTH);
  replyNumberOrNull(thread, lagOf(group, head, idAt(thread, 2)));
  replyText(thread, MESSAGE_FIELD_PEL, MESSAGE_FIELD_PEL_LENGTH);
  replyInteger(thread, group.pending);
  replyText(thread, MESSAGE_FIELD_PENDING, MESSAGE_FIELD_PENDING_LENGTH);
  // Without memory for the tally, there are no pending entries to list.
  const listed: u32 = tally == 0 ? 0 : <u32>min<u64>(group.pending, most);
  replyArrayHeader(thread, listed);
  for (let index: u32 = 0; index < listed; index++) {
    const pending = pendingAt(list, index);
    const owner = changetype<Consumer>(load<usize>(tallyOf(tally, pending.consumer)));
    replyArrayHeader(thread, 4);
    replyId(thread, pending.ms, pending.seq);
    thread.out += writeBulk(thread.out, nameOfConsumer(owner), owner.nameBytes);
    replyInteger(thread, pending.deliveredMs);
    replyInteger(thread, pending.deliveries);
  }
  replyText(thread, MESSAGE_FIELD_CONSUMERS, MESSAGE_FIELD_CONSUMERS_LENGTH);
  replyArrayHeader(thread, group.consumers);
  let consumer = changetype<Consumer>(consumersOf(group));
  for (let left = group.consumers; left > 0; left--) {
    const count: u32 = tally == 0 ? 0 : tallied(tallyOf(tally, consumer.number));
    replyWholeConsumer(thread, group, consumer, count, most);
    consumer = nextConsumer(consumer);
  }
  if (tally != 0) freeTally(thread, tally);
}

function replyWholeConsumer(thread: Thread, group: Group, consumer: Consumer, count: u32, most: u64): void {
  const list = pendingOf(group);
  replyMapHeader(thread, 5);
  replyName(thread, nameOfConsumer(consumer), consumer.nameBytes);
  replyText(thread, MESSAGE_FIELD_SEEN, MESSAGE_FIELD_SEEN_LENGTH);
  replyInteger(thread, consumer.seenMs);
  replyText(thread, MESSAGE_FIELD_ACTIVE, MESSAGE_FIELD_ACTIVE_LENGTH);
  replyInteger(thread, consumer.activeMs);
  replyText(thread, MESSAGE_FIELD_PEL, MESSAGE_FIELD_PEL_LENGTH);
  replyInteger(thread, count);
  replyText(thread, MESSAGE_FIELD_PENDING, MESSAGE_FIELD_PENDING_LENGTH);
  let left = <u32>min<u64>(count, most);
  replyArrayHeader(thread, left);
  let index: u32 = 0;
  for (; left > 0; index++) {
    const pending = pendingAt(list, index);
    if (pending.consumer != consumer.number) continue;
    left--;
    replyArrayHeader(thread, 3);
    replyId(thread, pending.ms, pending.seq);
    replyInteger(thread, pending.deliveredMs);
    replyInteger(thread, pending.deliveries);
  }
  // The search for the entries of each consumer passes those of all others.
  thread.work += index >> 8;
}
