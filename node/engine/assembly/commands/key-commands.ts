/** DEL, DELIFEQ, DELEX, EXISTS, TYPE. */
import {
  MESSAGE_CONDITION,
  MESSAGE_CONDITION_LENGTH,
  MESSAGE_TYPE_HASH,
  MESSAGE_TYPE_HASH_LENGTH,
  MESSAGE_TYPE_LIST,
  MESSAGE_TYPE_LIST_LENGTH,
  MESSAGE_TYPE_NONE,
  MESSAGE_TYPE_NONE_LENGTH,
  MESSAGE_TYPE_SET,
  MESSAGE_TYPE_SET_LENGTH,
  MESSAGE_TYPE_STREAM,
  MESSAGE_TYPE_STREAM_LENGTH,
  MESSAGE_TYPE_STRING,
  MESSAGE_TYPE_STRING_LENGTH,
  MESSAGE_TYPE_ZSET,
  MESSAGE_TYPE_ZSET_LENGTH,
} from '../generated/constants';
import { mayAnswer } from '../gate';
import { Thread } from '../arena-layout';
import { hashKey } from '../memory/hash';
import { replyInteger, replyText } from '../resp/write-reply';
import { touchKeys } from '../resp/command-runs';
import { isExpired } from '../twin/record';
import { shardOfCell } from '../twin/cell';
import {
  beginRead,
  cellOfArgument,
  fail,
  failArity,
  failCrossSlot,
  failWrongType,
  findForWriting,
  finishRead,
  lookUp,
  parkRead,
  PROCEED,
  sameSlot,
  sideToRead,
  startRead,
  startWrite,
} from './command-access';
import { countReads } from '../engine-counters';
import { argumentAt, argumentLength, optionAt } from './names';
import { compareValue, comparisonOf, IF_EQUAL } from './value-conditions';
import { putNothing } from './write';
import {
  isCollection,
  TYPE_HASH,
  TYPE_LIST,
  TYPE_SET,
  TYPE_SORTED_SET,
  TYPE_STREAM,
  typeOf,
} from '../twin/record-type';
import { recordIn } from '../twin/hash-table';

export function deleteKeys(thread: Thread): i32 {
  const cell = cellOfArgument(thread, 1);
  const shard = shardOfCell(cell);
  if (!sameSlot(thread, 1, 1)) return failCrossSlot(thread);
  const started = startWrite(thread, shard);
  if (started != PROCEED) return started;
  const sequence = shard.sequence + 1;
  let deleted: i64 = 0;
  for (let index: u32 = 1; index < thread.argc; index++) {
    touchKeys(thread, cell, index, 1, true);
    const key = argumentAt(thread, index);
    const length = argumentLength(thread, index);
    const hash = hashKey(key, length);
    const slot = findForWriting(thread, shard, cell, hash, key, length);
    if (slot == 0) continue;
    if (!isExpired(recordIn(slot), thread.nowMs)) deleted++;
    putNothing(thread, shard, cell, hash, slot, sequence);
    shard.sequence = sequence;
  }
  replyInteger(thread, deleted);
  return PROCEED;
}

/** DELEX: deletes a key, perhaps only if its value meets a condition. */
export function deleteWithCondition(thread: Thread): i32 {
  if (thread.argc == 2) return deleteKeys(thread);
  if (thread.argc != 4) return failArity(thread);
  const comparison = comparisonOf(optionAt(thread, 2));
  if (comparison == 0) return fail(thread, MESSAGE_CONDITION, MESSAGE_CONDITION_LENGTH);
  return deleteComparing(thread, 3, comparison);
}

export function deleteIfEqual(thread: Thread): i32 {
  return deleteComparing(thread, 2, IF_EQUAL);
}

/** Deletes a key if its value meets the condition with an argument. */
function deleteComparing(thread: Thread, argument: u32, comparison: u32): i32 {
  const cell = cellOfArgument(thread, 1);
  const shard = shardOfCell(cell);
  const started = startWrite(thread, shard);
  if (started != PROCEED) return started;
  const key = argumentAt(thread, 1);
  const length = argumentLength(thread, 1);
  const hash = hashKey(key, length);
  const slot = findForWriting(thread, shard, cell, hash, key, length);
  const record: usize = slot == 0 ? 0 : recordIn(slot);
  const isThere = record != 0 && !isExpired(record, thread.nowMs);
  if (isThere && isCollection(record)) return failWrongType(thread);
  if (isThere) {
    const done = compareValue(thread, comparison, record, argument);
    if (done != PROCEED) return done;
  }
  const isDeleted = isThere && thread.number != 0;
  if (isDeleted) {
    const sequence = shard.sequence + 1;
    putNothing(thread, shard, cell, hash, slot, sequence);
    shard.sequence = sequence;
  }
  replyInteger(thread, isDeleted ? 1 : 0);
  return PROCEED;
}

export function exists(thread: Thread): i32 {
  const cell = cellOfArgument(thread, 1);
  const shard = shardOfCell(cell);
  if (!sameSlot(thread, 1, 1)) return failCrossSlot(thread);
  const started = startRead(thread, shard);
  if (started != PROCEED) return started;
  const side = sideToRead(thread, shard, cell);
  let there: i64 = 0;
  for (let index: u32 = 1; index < thread.argc; index++) {
    touchKeys(thread, cell, index, 1, false);
    const key = argumentAt(thread, index);
    const length = argumentLength(thread, index);
    if (lookUp(thread, shard, side, hashKey(key, length), key, length) != 0) there++;
  }
  if (!mayAnswer(thread, shard)) return parkRead(thread, shard);
  countReads(thread, thread.argc - 1, thread.argc - 1 - <u32>there);
  replyInteger(thread, there);
  return PROCEED;
}

export function typeOfKey(thread: Thread): i32 {
  const started = beginRead(thread);
  if (started != PROCEED) return started;
  const record = thread.record;
  const finished = finishRead(thread);
  if (finished != PROCEED) return finished;
  if (record == 0) replyText(thread, MESSAGE_TYPE_NONE, MESSAGE_TYPE_NONE_LENGTH);
  else replyType(thread, typeOf(record));
  return PROCEED;
}

function replyType(thread: Thread, type: u32): void {
  if (type == TYPE_HASH) replyText(thread, MESSAGE_TYPE_HASH, MESSAGE_TYPE_HASH_LENGTH);
  else if (type == TYPE_SET) replyText(thread, MESSAGE_TYPE_SET, MESSAGE_TYPE_SET_LENGTH);
  else if (type == TYPE_LIST) replyText(thread, MESSAGE_TYPE_LIST, MESSAGE_TYPE_LIST_LENGTH);
  else if (type == TYPE_SORTED_SET) replyText(thread, MESSAGE_TYPE_ZSET, MESSAGE_TYPE_ZSET_LENGTH);
  else if (type == TYPE_STREAM) replyText(thread, MESSAGE_TYPE_STREAM, MESSAGE_TYPE_STREAM_LENGTH);
  else replyText(thread, MESSAGE_TYPE_STRING, MESSAGE_TYPE_STRING_LENGTH);
}
