/** SORT and SORT_RO (BY LIMIT GET ASC DESC ALPHA STORE). This file checks the arguments. */
import {
  CMD_SORT,
  MESSAGE_EMPTY_ARRAY,
  MESSAGE_EMPTY_ARRAY_LENGTH,
  MESSAGE_SORT_BY,
  MESSAGE_SORT_BY_LENGTH,
  MESSAGE_SORT_GET,
  MESSAGE_SORT_GET_LENGTH,
  MESSAGE_SYNTAX,
  MESSAGE_SYNTAX_LENGTH,
  WORD_ALPHA,
  WORD_ASC,
  WORD_BY,
  WORD_DESC,
  WORD_GET,
  WORD_LIMIT,
  WORD_STORE,
} from '../generated/constants';
import { Thread } from '../arena-layout';
import { endCollectionRead, openTarget, removeTarget, setPage, targetOf } from '../collections/collection-access';
import { freeSorted, sortElements } from '../collections/sort-elements';
import { replySorted, storeSorted } from '../collections/sort-results';
import { hashKey, slotOf } from '../memory/hash';
import { slotOfDatabase } from '../memory/key-length';
import { isInteger } from '../resp/numbers';
import { replyInteger, replyText } from '../resp/write-reply';
import { Cell, shardOfCell } from '../twin/cell';
import { TYPE_LIST, TYPE_SET, TYPE_SORTED_SET, typeOf } from '../twin/record-type';
import { Shard } from '../twin/shard';
import { Side } from '../twin/table-directory';
import {
  beginRead,
  cellOfArgument,
  fail,
  failCrossSlot,
  failKeyTooLong,
  failWrongType,
  findForWriting,
  keyFits,
  liveRecordAt,
  PROCEED,
  refuseType,
  sideToRead,
  startWrite,
} from './command-access';
import { failNotAnInteger } from './increments';
import { addDatabaseAt, argumentAt, argumentLength, optionAt } from './names';

export function sort(thread: Thread): i32 {
  const cell = cellOfArgument(thread, 1);
  const target = findTarget(thread);
  if (target != 0) addDatabaseAt(thread, target);
  if (target != 0 && slotOf(argumentAt(thread, target), argumentLength(thread, target)) != thread.slot) {
    return failCrossSlot(thread);
  }
  const checked = checkOptions(thread);
  if (checked != PROCEED) return checked;
  const shard = shardOfCell(cell);
  return target == 0 ? sortToReply(thread, shard, cell) : sortToKey(thread, shard, cell, target);
}

/** Returns the argument with the key for the result, or 0. */
export function findTarget(thread: Thread): u32 {
  if (thread.command != CMD_SORT) return 0;
  let target: u32 = 0;
  for (let index: u32 = 2; index + 1 < thread.argc; index++) {
    const word = optionAt(thread, index);
    if (word == WORD_STORE) target = ++index;
    else if (word == WORD_LIMIT) index += 2;
    else if (word == WORD_GET || word == WORD_BY) index++;
  }
  return target;
}

function checkOptions(thread: Thread): i32 {
  for (let index: u32 = 2; index < thread.argc; index++) {
    const word = optionAt(thread, index);
    const more = thread.argc - index - 1;
    if (word == WORD_ASC || word == WORD_DESC || word == WORD_ALPHA) continue;
    if (word == WORD_LIMIT && more >= 2) {
      if (!hasInteger(thread, index + 1) || !hasInteger(thread, index + 2)) return failNotAnInteger(thread);
      index += 2;
    } else if (word == WORD_STORE && thread.command == CMD_SORT && more >= 1) {
      index++;
    } else if (word == WORD_BY && more >= 1) {
      index++;
      // Without a star, the elements aren't sorted, and no other key is read.
      if (hasByte(thread, index, 42) && slotOfPattern(thread, index) != <i32>thread.slot) {
        return fail(thread, MESSAGE_SORT_BY, MESSAGE_SORT_BY_LENGTH);
      }
    } else if (word == WORD_GET && more >= 1) {
      index++;
      // The pattern # means the element itself.
      const isElement = argumentLength(thread, index) == 1 && hasByte(thread, index, 35);
      if (!isElement && slotOfPattern(thread, index) != <i32>thread.slot) {
        return fail(thread, MESSAGE_SORT_GET, MESSAGE_SORT_GET_LENGTH);
      }
    } else {
      return fail(thread, MESSAGE_SYNTAX, MESSAGE_SYNTAX_LENGTH);
    }
  }
  return PROCEED;
}

function hasInteger(thread: Thread, index: u32): bool {
  return isInteger(argumentAt(thread, index), argumentLength(thread, index));
}

function hasByte(thread: Thread, index: u32, byte: u32): bool {
  const from = argumentAt(thread, index);
  for (let at: u32 = 0; at < argumentLength(thread, index); at++) {
    if (load<u8>(from + at) == byte) return true;
  }
  return false;
}

/** Returns the slot of all keys that a pattern can form, or -1 if they can have several. */
function slotOfPattern(thread: Thread, index: u32): i32 {
  if (thread.database != 0) return <i32>slotOfDatabase(thread.database);
  const from = argumentAt(thread, index);
  const length = argumentLength(thread, index);
  let open: i32 = -1;
  for (let at: u32 = 0; at < length; at++) {
    const byte = load<u8>(from + at);
    // A star, a question mark, an opening bracket, or a backslash.
    if (byte == 42 || byte == 63 || byte == 91 || byte == 92) return -1;
    if (byte == 123 && open < 0) open = <i32>at;
    else if (byte == 125 && open >= 0 && <i32>at != open + 1) break;
  }
  return <i32>slotOf(from, length);
}

function sortToReply(thread: Thread, shard: Shard, cell: Cell): i32 {
  const started = beginRead(thread);
  if (started != PROCEED) return started;
  const record = thread.record;
  const start = thread.out;
  if (record != 0 && !isSortable(record)) return refuseType(thread, shard);
  if (record == 0) {
    replyText(thread, MESSAGE_EMPTY_ARRAY, MESSAGE_EMPTY_ARRAY_LENGTH);
    return endCollectionRead(thread, start);
  }
  const target = targetOf(thread);
  // `beginRead` has found the record on this side.
  const side = changetype<Side>(thread.pageSide);
  setPage(thread, target, record);
  const sorted = sortElements(thread, shard, side, target, typeOf(record), false);
  if (sorted != PROCEED) return sorted;
  const replied = replySorted(thread, shard, side);
  freeSorted(thread);
  return replied == PROCEED ? endCollectionRead(thread, start) : replied;
}

// @ts-ignore: decorator
@inline
function isSortable(record: usize): bool {
  const type = typeOf(record);
  return type == TYPE_LIST || type == TYPE_SET || type == TYPE_SORTED_SET;
}

/** Stores the result as a list. An empty one removes the key. */
function sortToKey(thread: Thread, shard: Shard, cell: Cell, argument: u32): i32 {
  if (!keyFits(argumentLength(thread, argument))) return failKeyTooLong(thread);
  const started = startWrite(thread, shard);
  if (started != PROCEED) return started;
  const key = argumentAt(thread, 1);
  const length = argumentLength(thread, 1);
  const record = liveRecordAt(thread, findForWriting(thread, shard, cell, hashKey(key, length), key, length));
  if (record != 0 && !isSortable(record)) return failWrongType(thread);
  const target = targetOf(thread);
  if (record == 0) {
    openTarget(thread, target, shard, cell, argument, TYPE_LIST);
    removeTarget(thread, target);
    replyInteger(thread, 0);
    return PROCEED;
  }
  const side = sideToRead(thread, shard, cell);
  thread.pageSide = changetype<usize>(side);
  setPage(thread, target, record);
  const sorted = sortElements(thread, shard, side, target, typeOf(record), true);
  if (sorted != PROCEED) return sorted;
  openTarget(thread, target, shard, cell, argument, TYPE_LIST);
  const stored = storeSorted(thread, shard, side, target);
  freeSorted(thread);
  return stored;
}
