/**
 * Consumer groups, in the root of a stream, in the order of their names:
 *
 *   Group, name
 *   consumers, in the order of their names: Consumer, name
 *   entries that a consumer has received but not acknowledged, in the order of their IDs: Pending
 */
import {
  MESSAGE_NO_GROUP,
  MESSAGE_NO_GROUP_LENGTH,
  MESSAGE_OR_GROUP,
  MESSAGE_OR_GROUP_LENGTH,
  MESSAGE_QUOTE_END,
  MESSAGE_QUOTE_END_LENGTH,
} from '../generated/constants';
import { Thread } from '../arena-layout';
import { Target } from '../collections/collection-access';
import { freeTemporary, takeTemporary } from '../collections/item-table';
import { compareTexts } from '../collections/sort-elements';
import { failed } from '../commands/command-access';
import { argumentAt, argumentLength } from '../commands/names';
import { equalBytes } from '../memory/bytes';
import { keyBytesOf } from '../memory/key-length';
import { replyText } from '../resp/write-reply';
import { groupsAt, HEAD_BYTES, headAt, StreamHead } from './stream-entries';
import { isLower, StreamId } from './stream-id';

@unmanaged
export class Group {
  /** The last entry that was delivered. */
  lastMs: u64;
  lastSeq: u64;
  /** How many entries were delivered, from the first one that was ever added; -1: unknown. */
  read: i64;
  bytes: u32;
  nameBytes: u32;
  consumers: u32;
  consumerBytes: u32;
  pending: u32;
}
export const GROUP_BYTES: u32 = 44;

@unmanaged
export class Consumer {
  /** When it last tried to read, and when it last received an entry (-1: never). */
  seenMs: i64;
  activeMs: i64;
  /** From 1 to the number of consumers. */
  number: u32;
  nameBytes: u32;
}
export const CONSUMER_BYTES: u32 = 24;

@unmanaged
export class Pending {
  ms: u64;
  seq: u64;
  deliveredMs: i64;
  deliveries: u32;
  /** The number of the consumer. */
  consumer: u32;
}
export const PENDING_BYTES: u32 = 32;
const TALLY_BYTES: u32 = <u32>sizeof<usize>() * 2;

// @ts-ignore: decorator
@inline
export function consumersOf(group: Group): usize {
  return changetype<usize>(group) + GROUP_BYTES + group.nameBytes;
}
// @ts-ignore: decorator
@inline
export function nameOfConsumer(consumer: Consumer): usize {
  return changetype<usize>(consumer) + CONSUMER_BYTES;
}
// @ts-ignore: decorator
@inline
export function nextConsumer(consumer: Consumer): Consumer {
  return changetype<Consumer>(nameOfConsumer(consumer) + consumer.nameBytes);
}
// @ts-ignore: decorator
@inline
export function pendingOf(group: Group): usize {
  return consumersOf(group) + group.consumerBytes;
}
// @ts-ignore: decorator
@inline
export function pendingAt(list: usize, index: u32): Pending {
  return changetype<Pending>(list + <usize>index * PENDING_BYTES);
}

/** Returns the place of a group in the order of names. It can have another name, or be the end of all groups. */
export function placeOfGroup(target: Target, name: usize, length: u32): usize {
  if (target.record == 0) return 0;
  const end = target.end - HEAD_BYTES;
  let at = groupsAt(target.end);
  while (at < end) {
    const group = changetype<Group>(at);
    if (compareTexts(at + GROUP_BYTES, group.nameBytes, name, length) >= 0) break;
    at += group.bytes;
  }
  return at;
}

/** Returns the group that an argument names, or 0. */
export function findGroup(thread: Thread, target: Target, index: u32): Group {
  const name = argumentAt(thread, index);
  const length = argumentLength(thread, index);
  const at = placeOfGroup(target, name, length);
  // This includes one walk through the consumers or the pending entries of the group.
  if (at != 0) thread.work += headAt(target.end).groupBytes >> 14;
  if (at == 0 || at == target.end - HEAD_BYTES) return changetype<Group>(<usize>0);
  const group = changetype<Group>(at);
  const isFound = group.nameBytes == length && equalBytes(at + GROUP_BYTES, name, length);
  return changetype<Group>(isFound ? at : <usize>0);
}

/** Returns the consumer that an argument names, or 0. */
export function findConsumer(thread: Thread, group: Group, index: u32): Consumer {
  const name = argumentAt(thread, index);
  const length = argumentLength(thread, index);
  let consumer = changetype<Consumer>(consumersOf(group));
  for (let left = group.consumers; left > 0; left--) {
    if (consumer.nameBytes == length && equalBytes(nameOfConsumer(consumer), name, length)) return consumer;
    consumer = nextConsumer(consumer);
  }
  return changetype<Consumer>(<usize>0);
}

/** Returns the index of the first pending entry whose ID isn't lower. */
export function seekPending(list: usize, count: u32, ms: u64, seq: u64): u32 {
  let low: u32 = 0;
  let high = count;
  while (low < high) {
    const middle = (low + high) >> 1;
    const pending = pendingAt(list, middle);
    if (isLower(pending.ms, pending.seq, ms, seq)) low = middle + 1;
    else high = middle;
  }
  return low;
}

/**
 * Makes a list for the consumers, by their numbers: the address of each (usize), and how many entries it has to
 * acknowledge (u32).
 * Returns 0 if there is no memory. The caller frees it with `freeTally`.
 */
export function tallyConsumers(thread: Thread, group: Group): usize {
  const tally = takeTemporary(thread, (group.consumers + 1) * TALLY_BYTES);
  if (tally == 0) return 0;
  let consumer = changetype<Consumer>(consumersOf(group));
  for (let left = group.consumers; left > 0; left--) {
    const entry = tallyOf(tally, consumer.number);
    store<usize>(entry, changetype<usize>(consumer));
    store<u32>(entry, 0, sizeof<usize>());
    consumer = nextConsumer(consumer);
  }
  const list = pendingOf(group);
  for (let index: u32 = 0; index < group.pending; index++) {
    const entry = tallyOf(tally, pendingAt(list, index).consumer);
    store<u32>(entry, tallied(entry) + 1, sizeof<usize>());
  }
  thread.work += group.pending >> 8;
  return tally;
}
// @ts-ignore: decorator
@inline
export function tallyOf(tally: usize, consumer: u32): usize {
  return tally + <usize>(consumer - 1) * TALLY_BYTES;
}
/** How many entries the consumer of a tally has to acknowledge. */
// @ts-ignore: decorator
@inline
export function tallied(entry: usize): u32 {
  return load<u32>(entry, sizeof<usize>());
}
export function freeTally(thread: Thread, tally: usize): void {
  freeTemporary(thread, tally);
}

/** Whether XDEL has removed an entry behind this ID. Then the entries can't be counted from there. */
function hasGaps(head: StreamHead, ms: u64, seq: u64): bool {
  const isDeleted = head.length != 0 && (head.deletedMs | head.deletedSeq) != 0;
  return isDeleted && !isLower(head.deletedMs, head.deletedSeq, ms, seq);
}

/** Returns how many entries were added up to an ID; -1: unknown. `first`: the ID of the first entry. */
function countUntil(head: StreamHead, first: StreamId, ms: u64, seq: u64): i64 {
  const added = <i64>head.added;
  const isBehind = isLower(head.lastMs, head.lastSeq, ms, seq);
  if (added == 0 || (head.length == 0 && !isBehind)) return added;
  if ((ms | seq) != 0 && isLower(ms, seq, head.deletedMs, head.deletedSeq)) return -1;
  if (isBehind) return -1;
  if (ms == head.lastMs && seq == head.lastSeq) return added;
  const hasNoGaps =
    (head.deletedMs | head.deletedSeq) == 0 || isLower(head.deletedMs, head.deletedSeq, first.ms, first.seq);
  if (!hasNoGaps) return -1;
  if (isLower(ms, seq, first.ms, first.seq)) return added - head.length;
  return ms == first.ms && seq == first.seq ? added - head.length + 1 : -1;
}

/** Notes that the next entry was delivered to a group. */
export function noteDelivery(group: Group, head: StreamHead, first: StreamId, ms: u64, seq: u64): void {
  const isCounted =
    group.read != -1 &&
    !isLower(group.lastMs, group.lastSeq, first.ms, first.seq) &&
    !hasGaps(head, group.lastMs, group.lastSeq);
  if (isCounted) group.read++;
  else if (head.added != 0) group.read = countUntil(head, first, ms, seq);
  group.lastMs = ms;
  group.lastSeq = seq;
}

/** Returns how many entries a group has not received yet; -1: unknown. */
export function lagOf(group: Group, head: StreamHead, first: StreamId): i64 {
  const added = <i64>head.added;
  if (added == 0) return 0;
  if (group.read != -1 && !hasGaps(head, group.lastMs, group.lastSeq)) return added - group.read;
  const read = countUntil(head, first, group.lastMs, group.lastSeq);
  return read == -1 ? -1 : added - read;
}

/** Appends an argument to an error: at most 256 bytes, up to the first zero byte, and without line breaks. */
export function replyShown(thread: Thread, index: u32): void {
  const from = argumentAt(thread, index);
  const length = min<u32>(keyBytesOf(argumentLength(thread, index)), 256);
  for (let at: u32 = 0; at < length; at++) {
    const byte = <u32>load<u8>(from + at);
    if (byte == 0) return;
    store<u8>(thread.out++, <u8>(byte == 10 || byte == 13 ? 32 : byte));
  }
}

/** Replies that the key at an argument, or the group at the next one, doesn't exist. */
export function failNoGroup(thread: Thread, key: u32, group: u32): i32 {
  replyText(thread, MESSAGE_NO_GROUP, MESSAGE_NO_GROUP_LENGTH);
  replyShown(thread, key);
  replyText(thread, MESSAGE_OR_GROUP, MESSAGE_OR_GROUP_LENGTH);
  replyShown(thread, group);
  replyText(thread, MESSAGE_QUOTE_END, MESSAGE_QUOTE_END_LENGTH);
  return failed(thread);
}
