/** The commands for a single stream: XADD, XTRIM, XDEL, XLEN, XRANGE, XREVRANGE, XSETID. */
import {
  MESSAGE_HIGH_ADDED,
  MESSAGE_HIGH_ADDED_LENGTH,
  MESSAGE_LAST_STREAM_ID,
  MESSAGE_LAST_STREAM_ID_LENGTH,
  MESSAGE_LONG_STREAM_REPLY,
  MESSAGE_LONG_STREAM_REPLY_LENGTH,
  MESSAGE_LOW_ADDED,
  MESSAGE_LOW_ADDED_LENGTH,
  MESSAGE_LOW_DELETED,
  MESSAGE_LOW_DELETED_LENGTH,
  MESSAGE_LOW_LAST_ID,
  MESSAGE_LOW_LAST_ID_LENGTH,
  MESSAGE_LOW_STREAM_ID,
  MESSAGE_LOW_STREAM_ID_LENGTH,
  MESSAGE_NEW_DELETED,
  MESSAGE_NEW_DELETED_LENGTH,
  MESSAGE_NO_SUCH_KEY,
  MESSAGE_NO_SUCH_KEY_LENGTH,
  MESSAGE_SYNTAX,
  MESSAGE_SYNTAX_LENGTH,
  MESSAGE_ZERO_STREAM_ID,
  MESSAGE_ZERO_STREAM_ID_LENGTH,
  WORD_COUNT,
  WORD_ENTRIESADDED,
  WORD_ENTRIESADDED_END,
  WORD_MAXDELETEDID,
  WORD_MAXDELETEDID_END,
} from '../generated/constants';
import { Thread } from '../arena-layout';
import { isIntegerArgument, numberAt } from '../commands/bits';
import { fail, failArity, failOutOfMemory, PROCEED } from '../commands/command-access';
import { failNotAnInteger } from '../commands/increments';
import { isLongOption, optionAt } from '../commands/names';
import {
  beginCollectionRead,
  beginCollectionWrite,
  endCollectionRead,
  Target,
  targetOf,
} from '../collections/collection-access';
import { beginReply, replyArrayHeader } from '../collections/collection-reply';
import { freeTemporary, takeTemporary } from '../collections/item-table';
import { copyBytes } from '../memory/bytes';
import { replyInteger, replyNull, replyNullArray, replyOk } from '../resp/write-reply';
import { TYPE_STREAM } from '../twin/record-type';
import { appendEntry, buildWithout, noteDeleted, placeOfEntry, storeCut } from './change-stream';
import { sortNumbers } from './sort-numbers';
import { beginChange, buildCopy, storeStream, undoChange } from './store-stream';
import { cursorOf, groupsAt, headAt, idAt, openCursor, openRoot, seekExact, seekFrom, seekLast, seekUntil } from './stream-entries';
import { failStreamId, increaseId, isLower, isZero, parseId, parseRangeId, replyId, setId, StreamId } from './stream-id';
import { abandonMeasure, beginMeasure, measureRange, replyEntries } from './stream-reply';
import { GIVEN_ID, NEW_ID, parseTrim, planCut, trimOptionsOf } from './trim-stream';

export function addToStream(thread: Thread): i32 {
  const id = idAt(thread, 0);
  const parsed = parseTrim(thread, true, id);
  if (parsed != PROCEED) return parsed;
  const options = trimOptionsOf(thread);
  const first = options.next;
  if (first + 2 > thread.argc || ((thread.argc - first) & 1) != 0) return failArity(thread);
  if (options.idKind == GIVEN_ID && isZero(id)) {
    return fail(thread, MESSAGE_ZERO_STREAM_ID, MESSAGE_ZERO_STREAM_ID_LENGTH);
  }
  const started = beginCollectionWrite(thread, TYPE_STREAM);
  if (started != PROCEED) return started;
  const target = targetOf(thread);
  if (target.record == 0 && options.mustExist) {
    replyNull(thread);
    return PROCEED;
  }
  beginChange(thread, target, false);
  const found = findNewId(thread, target, id, options.idKind);
  if (found != PROCEED) return found;
  const stored = appendEntry(thread, target, id, first);
  if (stored == PROCEED) replyId(thread, id.ms, id.seq);
  return stored;
}

/** Completes the ID of a new entry, which must be higher than all earlier ones. */
function findNewId(thread: Thread, target: Target, id: StreamId, kind: u32): i32 {
  const last = idAt(thread, 1);
  if (target.record == 0) setId(last, 0, 0);
  else setId(last, headAt(target.end).lastMs, headAt(target.end).lastSeq);
  const ms = last.ms;
  if (!increaseId(last)) return fail(thread, MESSAGE_LAST_STREAM_ID, MESSAGE_LAST_STREAM_ID_LENGTH);
  if (kind == NEW_ID) {
    if (<u64>thread.nowMs > ms) setId(id, <u64>thread.nowMs, 0);
    else setId(id, last.ms, last.seq);
  } else if (kind != GIVEN_ID && id.ms == ms && last.ms == ms) {
    id.seq = last.seq;
  }
  if (!isLower(id.ms, id.seq, last.ms, last.seq)) return PROCEED;
  return fail(thread, MESSAGE_LOW_STREAM_ID, MESSAGE_LOW_STREAM_ID_LENGTH);
}

export function trimStream(thread: Thread): i32 {
  const parsed = parseTrim(thread, false, changetype<StreamId>(<usize>0));
  if (parsed != PROCEED) return parsed;
  const started = beginCollectionWrite(thread, TYPE_STREAM);
  if (started != PROCEED) return started;
  const target = targetOf(thread);
  if (target.record == 0) {
    replyInteger(thread, 0);
    return PROCEED;
  }
  beginChange(thread, target, true);
  const cut = planCut(thread, target, changetype<StreamId>(<usize>0), false);
  const removed = cut.entries;
  const stored = storeCut(thread, target, cut);
  if (stored == PROCEED) replyInteger(thread, removed);
  return stored;
}

export function countEntries(thread: Thread): i32 {
  const started = beginCollectionRead(thread, TYPE_STREAM);
  if (started != PROCEED) return started;
  const target = targetOf(thread);
  const start = thread.out;
  openRoot(target);
  replyInteger(thread, target.record == 0 ? 0 : headAt(target.end).length);
  return endCollectionRead(thread, start);
}

/** XDEL. */
export function deleteEntries(thread: Thread): i32 {
  const started = beginCollectionWrite(thread, TYPE_STREAM);
  if (started != PROCEED) return started;
  const target = targetOf(thread);
  if (target.record == 0) {
    replyInteger(thread, 0);
    return PROCEED;
  }
  beginChange(thread, target, true);
  const id = idAt(thread, 0);
  for (let index: u32 = 2; index < thread.argc; index++) {
    if (!parseId(thread, index, id, 0)) return failStreamId(thread);
  }
  const list = takeTemporary(thread, thread.argc << 2);
  if (list == 0) return failOutOfMemory(thread);
  const count = findDeleted(thread, target, list);
  const stored = count == 0 ? PROCEED : storeDeleted(thread, target, list, count);
  freeTemporary(thread, list);
  if (stored == PROCEED) replyInteger(thread, count);
  return stored;
}

/** Lists the entries that the arguments name, in their order, and each only once. Notes their highest ID. */
function findDeleted(thread: Thread, target: Target, list: usize): u32 {
  const cursor = cursorOf(thread);
  const id = idAt(thread, 0);
  const highest = idAt(thread, 1);
  setId(highest, 0, 0);
  openCursor(cursor, target);
  let found: u32 = 0;
  for (let index: u32 = 2; index < thread.argc; index++) {
    parseId(thread, index, id, 0);
    if (!seekExact(cursor, id.ms, id.seq)) continue;
    store<u32>(list + (<usize>found << 2), placeOfEntry(cursor.segment, <u32>(cursor.at - cursor.from)));
    found++;
    if (isLower(highest.ms, highest.seq, id.ms, id.seq)) setId(highest, id.ms, id.seq);
  }
  return sortNumbers(list, found);
}

function storeDeleted(thread: Thread, target: Target, list: usize, count: u32): i32 {
  const groupBytes = headAt(target.end).groupBytes;
  const end = buildWithout(thread, target, list, count, groupBytes);
  if (end == 0) return undoChange(thread, target);
  copyBytes(groupsAt(end), groupsAt(target.end), groupBytes);
  noteDeleted(end, idAt(thread, 1));
  return storeStream(thread, target);
}

/** XRANGE and XREVRANGE. */
export function getEntries(thread: Thread, isBackward: bool): i32 {
  const first = idAt(thread, 0);
  const last = idAt(thread, 1);
  let parsed = parseRangeId(thread, isBackward ? 3 : 2, first, false);
  if (parsed == PROCEED) parsed = parseRangeId(thread, isBackward ? 2 : 3, last, true);
  if (parsed != PROCEED) return parsed;
  let most: u64 = u64.MAX_VALUE;
  for (let index: u32 = 4; index < thread.argc; index += 2) {
    if (optionAt(thread, index) != WORD_COUNT || index + 1 == thread.argc) {
      return fail(thread, MESSAGE_SYNTAX, MESSAGE_SYNTAX_LENGTH);
    }
    if (!isIntegerArgument(thread, index + 1)) return failNotAnInteger(thread);
    most = max<i64>(numberAt(thread, index + 1), 0);
  }
  const started = beginCollectionRead(thread, TYPE_STREAM);
  if (started != PROCEED) return started;
  const target = targetOf(thread);
  const start = thread.out;
  if (target.record == 0 || most == 0) {
    if (target.record == 0) replyArrayHeader(thread, 0);
    else replyNullArray(thread);
    return endCollectionRead(thread, start);
  }
  return replyRange(thread, target, first, last, most, isBackward);
}

function replyRange(thread: Thread, target: Target, first: StreamId, last: StreamId, most: u64, isBackward: bool): i32 {
  const cursor = cursorOf(thread);
  const measure = beginMeasure(thread);
  const start = thread.out;
  openRoot(target);
  openCursor(cursor, target);
  if (isBackward) seekUntil(cursor, last.ms, last.seq);
  else seekFrom(cursor, first.ms, first.seq);
  const at = cursor.at;
  measureRange(measure, cursor, isBackward ? first : last, most, isBackward);
  if (measure.isLong) return abandonMeasure(thread, fail(thread, MESSAGE_LONG_STREAM_REPLY, MESSAGE_LONG_STREAM_REPLY_LENGTH));
  const room = beginReply(thread, measure.bytes);
  if (room != PROCEED) return room;
  if (at != 0 && isBackward) seekUntil(cursor, last.ms, last.seq);
  else if (at != 0) seekFrom(cursor, first.ms, first.seq);
  replyEntries(thread, cursor, measure.entries, isBackward);
  return endCollectionRead(thread, start);
}

/** XSETID. */
export function setLastId(thread: Thread): i32 {
  const id = idAt(thread, 0);
  const deleted = idAt(thread, 1);
  setId(deleted, 0, 0);
  if (!parseId(thread, 2, id, 0)) return failStreamId(thread);
  let added: i64 = -1;
  for (let index: u32 = 3; index < thread.argc; index += 2) {
    const hasValue = index + 1 < thread.argc;
    if (hasValue && isLongOption(thread, index, WORD_ENTRIESADDED, WORD_ENTRIESADDED_END)) {
      if (!isIntegerArgument(thread, index + 1)) return failNotAnInteger(thread);
      added = numberAt(thread, index + 1);
      if (added < 0) return fail(thread, MESSAGE_LOW_ADDED, MESSAGE_LOW_ADDED_LENGTH);
    } else if (hasValue && isLongOption(thread, index, WORD_MAXDELETEDID, WORD_MAXDELETEDID_END)) {
      if (!parseId(thread, index + 1, deleted, 0)) return failStreamId(thread);
      if (isLower(id.ms, id.seq, deleted.ms, deleted.seq)) {
        return fail(thread, MESSAGE_NEW_DELETED, MESSAGE_NEW_DELETED_LENGTH);
      }
    } else {
      return fail(thread, MESSAGE_SYNTAX, MESSAGE_SYNTAX_LENGTH);
    }
  }
  const started = beginCollectionWrite(thread, TYPE_STREAM);
  if (started != PROCEED) return started;
  const target = targetOf(thread);
  if (target.record == 0) return fail(thread, MESSAGE_NO_SUCH_KEY, MESSAGE_NO_SUCH_KEY_LENGTH);
  beginChange(thread, target, false);
  const before = headAt(target.end);
  if (isLower(id.ms, id.seq, before.deletedMs, before.deletedSeq)) {
    return fail(thread, MESSAGE_LOW_DELETED, MESSAGE_LOW_DELETED_LENGTH);
  }
  const cursor = cursorOf(thread);
  openCursor(cursor, target);
  seekLast(cursor);
  if (cursor.at != 0) {
    if (isLower(id.ms, id.seq, cursor.ms, cursor.seq)) return fail(thread, MESSAGE_LOW_LAST_ID, MESSAGE_LOW_LAST_ID_LENGTH);
    if (added != -1 && added < <i64>before.length) return fail(thread, MESSAGE_HIGH_ADDED, MESSAGE_HIGH_ADDED_LENGTH);
  }
  const end = buildCopy(thread, target);
  if (end == 0) return failOutOfMemory(thread);
  const head = headAt(end);
  head.lastMs = id.ms;
  head.lastSeq = id.seq;
  if (added != -1) head.added = added;
  if (!isZero(deleted)) {
    head.deletedMs = deleted.ms;
    head.deletedSeq = deleted.seq;
  }
  const stored = storeStream(thread, target);
  if (stored == PROCEED) replyOk(thread);
  return stored;
}
