/** A copy of a consumer group that a command changes. Then `storeDraft` stores the stream with it. */
import {
  CHANGE_GROUP_CREATECONSUMER,
  CONSUMER_RESERVE_PARTS,
  GROUP_RESERVE_PARTS,
  MESSAGE_LONG_STREAM_GROUPS,
  MESSAGE_LONG_STREAM_GROUPS_LENGTH,
  MESSAGE_MANY_PENDING,
  MESSAGE_MANY_PENDING_LENGTH,
  STOP_PARK,
} from '../generated/constants';
import { otherScratch, Thread } from '../arena-layout';
import { pageFits, Target } from '../collections/collection-access';
import { dropReply } from '../collections/collection-reply';
import { freeTemporary, takeTemporary } from '../collections/item-table';
import { compareTexts } from '../collections/sort-elements';
import { fail, failOutOfMemory } from '../commands/command-access';
import { argumentAt, argumentLength } from '../commands/names';
import { copyBytes } from '../memory/bytes';
import { buildGroups, storeStream, undoChange } from './store-stream';
import { groupsAt, HEAD_BYTES, headAt } from './stream-entries';
import {
  Consumer,
  CONSUMER_BYTES,
  consumersOf,
  findConsumer,
  Group,
  GROUP_BYTES,
  nameOfConsumer,
  nextConsumer,
  Pending,
  PENDING_BYTES,
  pendingAt,
  pendingOf,
  seekPending,
} from './stream-groups';
import { isLower } from './stream-id';

/** The deliveries of a pending entry that is removed. */
const GONE: u32 = u32.MAX_VALUE;

@unmanaged
export class Draft {
  /** The group in the stream, or the place for a new one (`placeBytes` is 0). */
  place: usize;
  placeBytes: u32;
  /** The copy: head, name and consumers. 0: the group is removed. */
  group: usize;
  /** Its pending entries, and new ones with other IDs. Both are in the order of their IDs. */
  pending: usize;
  added: usize;
  addedCount: u32;
  /** Further memory for the command. */
  extra: usize;
  /** 1: the groups of the stream are too long. */
  isLong: u32;
}

// @ts-ignore: decorator
@inline
export function draftOf(thread: Thread): Draft {
  return changetype<Draft>(otherScratch(thread) + 1024);
}
// @ts-ignore: decorator
@inline
export function draftedGroup(thread: Thread): Group {
  return changetype<Group>(draftOf(thread).group);
}

/**
 * Copies a group, with room for a consumer whose name is an argument, for `more` pending entries, and for `extra`
 * bytes. Returns false if there is no memory. Otherwise, the caller frees the draft.
 */
export function beginDraft(thread: Thread, group: Group, name: u32, more: u32, extra: u32): bool {
  const draft = draftOf(thread);
  const head = <u32>(pendingOf(group) - changetype<usize>(group));
  const room = CONSUMER_BYTES + argumentLength(thread, name);
  const memory = takeTemporary(thread, group.bytes + room + more * PENDING_BYTES + extra + 16);
  if (memory == 0) return false;
  draft.place = changetype<usize>(group);
  draft.placeBytes = group.bytes;
  draft.group = memory;
  draft.pending = memory + head + room;
  draft.added = draft.pending + group.pending * PENDING_BYTES;
  draft.addedCount = 0;
  draft.isLong = 0;
  draft.extra = draft.added + more * PENDING_BYTES;
  copyBytes(memory, changetype<usize>(group), head);
  copyBytes(draft.pending, pendingOf(group), group.pending * PENDING_BYTES);
  return true;
}

/** Begins a new group whose name is an argument. `place`: where it belongs, or 0 in a new stream. */
export function beginNewGroup(thread: Thread, place: usize, name: u32): bool {
  const draft = draftOf(thread);
  const length = argumentLength(thread, name);
  const block = takeTemporary(thread, GROUP_BYTES + length + 16);
  if (block == 0) return false;
  memory.fill(changetype<usize>(draft), 0, offsetof<Draft>());
  memory.fill(block, 0, GROUP_BYTES);
  draft.place = place;
  draft.group = block;
  changetype<Group>(block).nameBytes = length;
  copyBytes(block + GROUP_BYTES, argumentAt(thread, name), length);
  return true;
}

/** Begins the removal of a group. */
export function beginRemoval(thread: Thread, group: Group): void {
  const draft = draftOf(thread);
  memory.fill(changetype<usize>(draft), 0, offsetof<Draft>());
  draft.place = changetype<usize>(group);
  draft.placeBytes = group.bytes;
}

export function freeDraft(thread: Thread): void {
  freeTemporary(thread, draftOf(thread).group);
}

/** Returns the consumer that an argument names, and adds it if there is none. */
export function ensureConsumer(thread: Thread, name: u32): Consumer {
  const group = draftedGroup(thread);
  const known = findConsumer(thread, group, name);
  if (changetype<usize>(known) != 0) return known;
  const text = argumentAt(thread, name);
  const length = argumentLength(thread, name);
  let consumer = changetype<Consumer>(consumersOf(group));
  for (let left = group.consumers; left > 0; left--) {
    if (compareTexts(nameOfConsumer(consumer), consumer.nameBytes, text, length) > 0) break;
    consumer = nextConsumer(consumer);
  }
  const at = changetype<usize>(consumer);
  const bytes = CONSUMER_BYTES + length;
  memory.copy(at + bytes, at, consumersOf(group) + group.consumerBytes - at);
  group.consumers++;
  group.consumerBytes += bytes;
  consumer.seenMs = thread.nowMs;
  consumer.activeMs = -1;
  consumer.number = group.consumers;
  consumer.nameBytes = length;
  copyBytes(at + CONSUMER_BYTES, text, length);
  return consumer;
}

/** Removes a consumer and its pending entries. Returns how many there were. */
export function removeConsumer(thread: Thread, consumer: Consumer): u32 {
  const draft = draftOf(thread);
  const group = draftedGroup(thread);
  const number = consumer.number;
  const last = group.consumers;
  let removed: u32 = 0;
  // The last consumer gets the free number.
  for (let index: u32 = 0; index < group.pending; index++) {
    const pending = pendingAt(draft.pending, index);
    if (pending.consumer == number) {
      pending.deliveries = GONE;
      removed++;
    } else if (pending.consumer == last) {
      pending.consumer = number;
    }
  }
  let other = changetype<Consumer>(consumersOf(group));
  for (let left = last; left > 0; left--) {
    if (other.number == last) other.number = number;
    other = nextConsumer(other);
  }
  const at = changetype<usize>(consumer);
  const next = changetype<usize>(nextConsumer(consumer));
  const end = consumersOf(group) + group.consumerBytes;
  memory.copy(at, next, end - next);
  group.consumers--;
  group.consumerBytes -= <u32>(next - at);
  return removed;
}

/** Returns the pending entry with this ID, or 0. It isn't a new one. */
export function findPending(thread: Thread, ms: u64, seq: u64): Pending {
  const draft = draftOf(thread);
  const count = draftedGroup(thread).pending;
  const index = seekPending(draft.pending, count, ms, seq);
  const pending = pendingAt(draft.pending, index);
  const isFound = index < count && pending.ms == ms && pending.seq == seq && pending.deliveries != GONE;
  return isFound ? pending : changetype<Pending>(<usize>0);
}

/** The number stays below the one that marks a removed entry. */
export function setDeliveries(pending: Pending, deliveries: i64): void {
  pending.deliveries = <u32>min<i64>(deliveries, <i64>GONE - 1);
}

export function removePending(pending: Pending): void {
  pending.deliveries = GONE;
}

/** Adds a pending entry. Its ID is higher than those that were added before. */
export function addPending(thread: Thread, ms: u64, seq: u64, consumer: u32): void {
  const draft = draftOf(thread);
  const pending = pendingAt(draft.added, draft.addedCount++);
  pending.ms = ms;
  pending.seq = seq;
  pending.deliveredMs = thread.nowMs;
  pending.deliveries = 1;
  pending.consumer = consumer;
}

/** Moves the added pending entries to their places among the others, so that `findPending` finds them. */
export function mergePending(thread: Thread): void {
  const draft = draftOf(thread);
  const group = draftedGroup(thread);
  let old = group.pending;
  let added = draft.addedCount;
  // The added ones are behind the others. So they are first copied to the end of the room.
  const source = draft.extra;
  copyBytes(source, draft.added, added * PENDING_BYTES);
  for (let to = old + added; added > 0; ) {
    const last = pendingAt(source, added - 1);
    const other = pendingAt(draft.pending, old - 1);
    const takesOld = old > 0 && isLower(last.ms, last.seq, other.ms, other.seq);
    copyBytes(
      changetype<usize>(pendingAt(draft.pending, --to)),
      changetype<usize>(takesOld ? other : last),
      PENDING_BYTES,
    );
    if (takesOld) old--;
    else added--;
  }
  group.pending += draft.addedCount;
  draft.addedCount = 0;
}

/** Stores the stream with the changed group. Returns PROCEED, or what the command must return. */
export function storeDraft(thread: Thread, target: Target): i32 {
  const draft = draftOf(thread);
  const start: usize = target.record == 0 ? 0 : groupsAt(target.end);
  const groupBytes: u32 = target.record == 0 ? 0 : headAt(target.end).groupBytes;
  const bytes = bytesOfDraft(thread);
  const all = <u64>groupBytes - draft.placeBytes + bytes;
  if (bytes > draft.placeBytes && !groupsFit(draft, all + HEAD_BYTES)) {
    draft.isLong = 1;
    return failLongDraft(thread);
  }
  const end = buildGroups(thread, target, <u32>all);
  if (end == 0) return undoChange(thread, target);
  const to = groupsAt(end);
  const before: u32 = draft.place == 0 ? 0 : <u32>(draft.place - start);
  copyBytes(to, start, before);
  if (draft.group != 0) writeDraft(thread, to + before, bytes);
  copyBytes(to + before + bytes, draft.place + draft.placeBytes, groupBytes - before - draft.placeBytes);
  const head = headAt(end);
  if (draft.group == 0) head.groups--;
  else if (draft.placeBytes == 0) head.groups++;
  return storeStream(thread, target);
}

/** Whether XREADGROUP has added pending entries. Those of XCLAIM are already merged with the others. */
function hasNewDeliveries(draft: Draft): bool {
  return draft.addedCount != 0;
}

/**
 * Whether all groups can grow to this length. New deliveries must leave room for other groups and new consumers.
 * Other commands can use all of it, because a restore repeats any group with XGROUP and XCLAIM.
 */
function groupsFit(draft: Draft, bytes: u64): bool {
  if (!hasNewDeliveries(draft)) return pageFits(bytes);
  const pendingBytes = (changetype<Group>(draft.group).pending + draft.addedCount) * PENDING_BYTES;
  const needed = bytes + pendingBytes / (GROUP_RESERVE_PARTS - 1);
  return pageFits(needed + needed / (CONSUMER_RESERVE_PARTS - 1));
}

function failLongDraft(thread: Thread): i32 {
  if (hasNewDeliveries(draftOf(thread))) return fail(thread, MESSAGE_MANY_PENDING, MESSAGE_MANY_PENDING_LENGTH);
  return fail(thread, MESSAGE_LONG_STREAM_GROUPS, MESSAGE_LONG_STREAM_GROUPS_LENGTH);
}

function bytesOfDraft(thread: Thread): u32 {
  const draft = draftOf(thread);
  if (draft.group == 0) return 0;
  const group = draftedGroup(thread);
  let count = draft.addedCount;
  for (let index: u32 = 0; index < group.pending; index++) {
    if (pendingAt(draft.pending, index).deliveries != GONE) count++;
  }
  return GROUP_BYTES + group.nameBytes + group.consumerBytes + count * PENDING_BYTES;
}

function writeDraft(thread: Thread, to: usize, bytes: u32): void {
  const draft = draftOf(thread);
  const group = draftedGroup(thread);
  const head = <u32>(consumersOf(group) - draft.group) + group.consumerBytes;
  copyBytes(to, draft.group, head);
  const written = changetype<Group>(to);
  written.bytes = bytes;
  written.pending = (bytes - head) / PENDING_BYTES;
  let at = to + head;
  let added: u32 = 0;
  for (let index: u32 = 0; index < group.pending; index++) {
    const pending = pendingAt(draft.pending, index);
    if (pending.deliveries == GONE) continue;
    while (added < draft.addedCount) {
      const other = pendingAt(draft.added, added);
      if (!isLower(other.ms, other.seq, pending.ms, pending.seq)) break;
      copyBytes(at, changetype<usize>(other), PENDING_BYTES);
      at += PENDING_BYTES;
      added++;
    }
    copyBytes(at, changetype<usize>(pending), PENDING_BYTES);
    at += PENDING_BYTES;
  }
  copyBytes(at, changetype<usize>(pendingAt(draft.added, added)), (draft.addedCount - added) * PENDING_BYTES);
}

/** Does the same, and frees the draft. */
export function endDraft(thread: Thread, target: Target): i32 {
  const draft = draftOf(thread);
  const isKnown = draft.group != 0 && draft.placeBytes != 0;
  if (thread.changeKind == 0 && isKnown && draftedGroup(thread).consumers > changetype<Group>(draft.place).consumers) {
    thread.changeKind = CHANGE_GROUP_CREATECONSUMER;
  }
  const stored = storeDraft(thread, target);
  thread.changeKind = 0;
  if (draftOf(thread).group != 0) freeDraft(thread);
  return stored;
}

/**
 * Replaces a reply that began at `start` by an error, because the draft wasn't stored. `stored`: the result of `endDraft`. Returns what the
 * command must return.
 */
export function failDraft(thread: Thread, start: usize, stored: i32): i32 {
  dropReply(thread, start);
  if (stored == STOP_PARK) return stored;
  return draftOf(thread).isLong ? failLongDraft(thread) : failOutOfMemory(thread);
}

