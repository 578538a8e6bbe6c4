/** XCLAIM and XAUTOCLAIM: a consumer takes over pending entries of others. */
import {
  MESSAGE_CLAIM_COUNT,
  MESSAGE_CLAIM_COUNT_LENGTH,
  MESSAGE_CLAIM_IDLE,
  MESSAGE_CLAIM_IDLE_LENGTH,
  MESSAGE_CLAIM_OPTION,
  MESSAGE_CLAIM_OPTION_LENGTH,
  MESSAGE_CLAIM_RETRIES,
  MESSAGE_CLAIM_RETRIES_LENGTH,
  MESSAGE_CLAIM_TIME,
  MESSAGE_CLAIM_TIME_LENGTH,
  MESSAGE_MIN_IDLE,
  MESSAGE_MIN_IDLE_LENGTH,
  MESSAGE_AUTO_MIN_IDLE,
  MESSAGE_AUTO_MIN_IDLE_LENGTH,
  MESSAGE_QUOTE_END,
  MESSAGE_QUOTE_END_LENGTH,
  MESSAGE_SYNTAX,
  MESSAGE_SYNTAX_LENGTH,
  WORD_COUNT,
  WORD_FORCE,
  WORD_IDLE,
  WORD_JUSTID,
  WORD_LASTID,
  WORD_RETRYCOUNT,
  WORD_RETRYCOUNT_END,
  WORD_TIME,
} from '../generated/constants';
import { Thread } from '../arena-layout';
import { beginCollectionWrite, Target, targetOf } from '../collections/collection-access';
import { beginReply, endReply, replyArrayHeader } from '../collections/collection-reply';
import { isIntegerArgument, numberAt } from '../commands/bits';
import { fail, failed, failOutOfMemory, PROCEED } from '../commands/command-access';
import { isLongOption, optionAt } from '../commands/names';
import { replyText } from '../resp/write-reply';
import { TYPE_STREAM } from '../twin/record-type';
import {
  addPending,
  beginDraft,
  draftedGroup,
  draftOf,
  endDraft,
  ensureConsumer,
  failDraft,
  findPending,
  freeDraft,
  mergePending,
  removePending,
  setDeliveries,
} from './group-draft';
import { placeOfEntry } from './change-stream';
import { sortNumbers } from './sort-numbers';
import { beginChange } from './store-stream';
import { cursorOf, idAt, openCursor, optionsOf, seekExact, seekPlace } from './stream-entries';
import { Consumer, failNoGroup, findGroup, Pending, PENDING_BYTES, pendingAt, replyShown, seekPending } from './stream-groups';
import { failStreamId, isLower, parseId, parseRangeId, replyId, setId } from './stream-id';
import { beginMeasure, isReplyFull, measureEntry, measureOf, replyEntry } from './stream-reply';

/** An ID in a reply. */
const ID_REPLY_BYTES: u32 = 64;

@unmanaged
class ClaimOptions {
  minIdleMs: i64;
  deliveredMs: i64;
  /** -1: each claim counts as a delivery. */
  retries: i64;
  /** The argument behind the last ID. */
  end: u32;
  makesPending: u32;
  onlyIds: u32;
}

// @ts-ignore: decorator
@inline
function claimOptionsOf(thread: Thread): ClaimOptions {
  return changetype<ClaimOptions>(optionsOf(thread));
}

export function claimEntries(thread: Thread): i32 {
  const started = beginCollectionWrite(thread, TYPE_STREAM);
  if (started != PROCEED) return started;
  const target = targetOf(thread);
  beginChange(thread, target, false);
  const group = findGroup(thread, target, 2);
  if (changetype<usize>(group) == 0) return failNoGroup(thread, 1, 2);
  const parsed = parseClaim(thread);
  if (parsed != PROCEED) return parsed;
  const options = claimOptionsOf(thread);
  const ids = options.end - 5;
  const more: u32 = options.makesPending ? ids : 0;
  // Behind the pending entries, there is room for a copy of the new ones, and for a list.
  if (!beginDraft(thread, group, 3, more, more * PENDING_BYTES + ids * 4)) return failOutOfMemory(thread);
  const drafted = draftedGroup(thread);
  const last = idAt(thread, 3);
  if (isLower(drafted.lastMs, drafted.lastSeq, last.ms, last.seq)) {
    drafted.lastMs = last.ms;
    drafted.lastSeq = last.seq;
  }
  openCursor(cursorOf(thread), target);
  const list = draftOf(thread).extra + more * PENDING_BYTES;
  if (more != 0) makePending(thread, list);
  const consumer = ensureConsumer(thread, 3);
  consumer.seenMs = thread.nowMs;
  return replyClaimed(thread, target, consumer, list);
}

function parseClaim(thread: Thread): i32 {
  const options = claimOptionsOf(thread);
  memory.fill(changetype<usize>(options), 0, offsetof<ClaimOptions>());
  const id = idAt(thread, 0);
  const last = idAt(thread, 3);
  setId(last, 0, 0);
  if (!isIntegerArgument(thread, 4)) return fail(thread, MESSAGE_MIN_IDLE, MESSAGE_MIN_IDLE_LENGTH);
  options.minIdleMs = max<i64>(numberAt(thread, 4), 0);
  options.retries = -1;
  let delivered: i64 = -1;
  let index: u32 = 5;
  while (index < thread.argc && parseId(thread, index, id, 0)) index++;
  options.end = index;
  for (; index < thread.argc; index++) {
    const word = optionAt(thread, index);
    const hasValue = index + 1 < thread.argc;
    if (word == WORD_FORCE) {
      options.makesPending = 1;
    } else if (word == WORD_JUSTID) {
      options.onlyIds = 1;
    } else if (word == WORD_IDLE && hasValue) {
      if (!isIntegerArgument(thread, ++index)) return fail(thread, MESSAGE_CLAIM_IDLE, MESSAGE_CLAIM_IDLE_LENGTH);
      delivered = thread.nowMs - numberAt(thread, index);
    } else if (word == WORD_TIME && hasValue) {
      if (!isIntegerArgument(thread, ++index)) return fail(thread, MESSAGE_CLAIM_TIME, MESSAGE_CLAIM_TIME_LENGTH);
      delivered = numberAt(thread, index);
    } else if (hasValue && isLongOption(thread, index, WORD_RETRYCOUNT, WORD_RETRYCOUNT_END)) {
      if (!isIntegerArgument(thread, ++index)) return fail(thread, MESSAGE_CLAIM_RETRIES, MESSAGE_CLAIM_RETRIES_LENGTH);
      options.retries = numberAt(thread, index);
    } else if (word == WORD_LASTID && hasValue) {
      if (!parseId(thread, ++index, last, 0)) return failStreamId(thread);
    } else {
      replyText(thread, MESSAGE_CLAIM_OPTION, MESSAGE_CLAIM_OPTION_LENGTH);
      replyShown(thread, index);
      replyText(thread, MESSAGE_QUOTE_END, MESSAGE_QUOTE_END_LENGTH);
      return failed(thread);
    }
  }
  options.deliveredMs = delivered < 0 || delivered > thread.nowMs ? thread.nowMs : delivered;
  return PROCEED;
}

/** Adds the entries of the arguments that are not pending yet, without a consumer. */
function makePending(thread: Thread, list: usize): void {
  const cursor = cursorOf(thread);
  const id = idAt(thread, 0);
  let count: u32 = 0;
  for (let index: u32 = 5; index < claimOptionsOf(thread).end; index++) {
    parseId(thread, index, id, 0);
    if (changetype<usize>(findPending(thread, id.ms, id.seq)) != 0 || !seekExact(cursor, id.ms, id.seq)) continue;
    store<u32>(list + (<usize>count << 2), placeOfEntry(cursor.segment, <u32>(cursor.at - cursor.from)));
    count++;
  }
  count = sortNumbers(list, count);
  for (let index: u32 = 0; index < count; index++) {
    seekPlace(cursor, load<u32>(list + (<usize>index << 2)));
    addPending(thread, cursor.ms, cursor.seq, 0);
  }
  mergePending(thread);
}

/** Gives a pending entry to the consumer, if it was idle for long enough. */
function claim(thread: Thread, pending: Pending, consumer: Consumer): bool {
  const options = claimOptionsOf(thread);
  const isIdle = pending.consumer == 0 || thread.nowMs - pending.deliveredMs >= options.minIdleMs;
  if (options.minIdleMs != 0 && !isIdle) return false;
  pending.consumer = consumer.number;
  pending.deliveredMs = options.deliveredMs;
  if (options.retries >= 0) setDeliveries(pending, options.retries);
  else if (!options.onlyIds) setDeliveries(pending, <i64>pending.deliveries + 1);
  consumer.activeMs = thread.nowMs;
  return true;
}

/** Claims the entries of the arguments, replies with them, and stores the group. */
function replyClaimed(thread: Thread, target: Target, consumer: Consumer, list: usize): i32 {
  const options = claimOptionsOf(thread);
  const cursor = cursorOf(thread);
  const measure = beginMeasure(thread);
  const id = idAt(thread, 0);
  let count: u32 = 0;
  for (let index: u32 = 5; index < options.end; index++) {
    parseId(thread, index, id, 0);
    const pending = findPending(thread, id.ms, id.seq);
    if (changetype<usize>(pending) == 0) continue;
    if (!seekExact(cursor, id.ms, id.seq)) {
      removePending(pending);
    } else if (!isReplyFull(measure) && claim(thread, pending, consumer)) {
      store<u32>(list + (<usize>count << 2), index);
      count++;
      if (options.onlyIds) measure.bytes += ID_REPLY_BYTES;
      else measureEntry(measure, cursor);
    } else if (pending.consumer == 0) {
      removePending(pending);
    }
  }
  const start = thread.out;
  const room = beginReply(thread, measure.bytes);
  if (room != PROCEED) {
    freeDraft(thread);
    return room;
  }
  replyArrayHeader(thread, count);
  for (let number: u32 = 0; number < count; number++) {
    parseId(thread, load<u32>(list + (<usize>number << 2)), id, 0);
    if (options.onlyIds) {
      replyId(thread, id.ms, id.seq);
    } else {
      seekExact(cursor, id.ms, id.seq);
      replyEntry(thread, cursor);
    }
  }
  return endClaim(thread, target, start);
}

function endClaim(thread: Thread, target: Target, start: usize): i32 {
  const stored = endDraft(thread, target);
  return stored == PROCEED ? endReply(thread, start) : failDraft(thread, start, stored);
}

export function claimIdleEntries(thread: Thread): i32 {
  const options = claimOptionsOf(thread);
  const from = idAt(thread, 0);
  memory.fill(changetype<usize>(options), 0, offsetof<ClaimOptions>());
  options.retries = -1;
  options.deliveredMs = thread.nowMs;
  if (!isIntegerArgument(thread, 4)) return fail(thread, MESSAGE_AUTO_MIN_IDLE, MESSAGE_AUTO_MIN_IDLE_LENGTH);
  options.minIdleMs = max<i64>(numberAt(thread, 4), 0);
  const parsed = parseRangeId(thread, 5, from, false);
  if (parsed != PROCEED) return parsed;
  let most: i64 = 100;
  for (let index: u32 = 6; index < thread.argc; index++) {
    const word = optionAt(thread, index);
    if (word == WORD_COUNT && index + 1 < thread.argc) {
      most = isIntegerArgument(thread, ++index) ? numberAt(thread, index) : 0;
      if (most < 1 || most > i64.MAX_VALUE / 16) return fail(thread, MESSAGE_CLAIM_COUNT, MESSAGE_CLAIM_COUNT_LENGTH);
    } else if (word == WORD_JUSTID) {
      options.onlyIds = 1;
    } else {
      return fail(thread, MESSAGE_SYNTAX, MESSAGE_SYNTAX_LENGTH);
    }
  }
  const started = beginCollectionWrite(thread, TYPE_STREAM);
  if (started != PROCEED) return started;
  const target = targetOf(thread);
  beginChange(thread, target, false);
  const group = findGroup(thread, target, 2);
  if (changetype<usize>(group) == 0) return failNoGroup(thread, 1, 2);
  const size = <u32>min<i64>(most, group.pending);
  if (!beginDraft(thread, group, 3, 0, size * 8)) return failOutOfMemory(thread);
  openCursor(cursorOf(thread), target);
  return claimFrom(thread, target, most, size);
}

/** Claims up to `most` pending entries from an ID on. Deleted entries are no longer pending, and count, too. */
function claimFrom(thread: Thread, target: Target, most: i64, size: u32): i32 {
  const options = claimOptionsOf(thread);
  const group = draftedGroup(thread);
  const list = draftOf(thread).pending;
  const claimed = draftOf(thread).extra;
  const deleted = claimed + <usize>size * 4;
  const consumer = ensureConsumer(thread, 3);
  const cursor = cursorOf(thread);
  const from = idAt(thread, 0);
  const measure = beginMeasure(thread);
  consumer.seenMs = thread.nowMs;
  let claims: u32 = 0;
  let deletions: u32 = 0;
  let index = seekPending(list, group.pending, from.ms, from.seq);
  const end = <u32>min<u64>(<u64>index + <u64>most * 10, group.pending);
  for (; index < end && <i64>(claims + deletions) < most && !isReplyFull(measure); index++) {
    const pending = pendingAt(list, index);
    if (!seekExact(cursor, pending.ms, pending.seq)) {
      removePending(pending);
      store<u32>(deleted + (<usize>deletions << 2), index);
      deletions++;
      measure.bytes += ID_REPLY_BYTES;
    } else if (claim(thread, pending, consumer)) {
      store<u32>(claimed + (<usize>claims << 2), index);
      claims++;
      if (options.onlyIds) measure.bytes += ID_REPLY_BYTES;
      else measureEntry(measure, cursor);
    }
  }
  const start = thread.out;
  const room = beginReply(thread, measureOf(thread).bytes + 4 * ID_REPLY_BYTES);
  if (room != PROCEED) {
    freeDraft(thread);
    return room;
  }
  const next = pendingAt(list, index);
  replyArrayHeader(thread, 3);
  if (index < group.pending) replyId(thread, next.ms, next.seq);
  else replyId(thread, 0, 0);
  replyArrayHeader(thread, claims);
  for (let number: u32 = 0; number < claims; number++) {
    const pending = pendingAt(list, load<u32>(claimed + (<usize>number << 2)));
    if (options.onlyIds) {
      replyId(thread, pending.ms, pending.seq);
    } else {
      seekExact(cursor, pending.ms, pending.seq);
      replyEntry(thread, cursor);
    }
  }
  replyArrayHeader(thread, deletions);
  for (let number: u32 = 0; number < deletions; number++) {
    const pending = pendingAt(list, load<u32>(deleted + (<usize>number << 2)));
    replyId(thread, pending.ms, pending.seq);
  }
  return endClaim(thread, target, start);
}
