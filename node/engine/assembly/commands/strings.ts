/** GET, MGET, STRLEN, SETNX, MSET, APPEND. SET is in set.ts. */
import {
  MESSAGE_STRING_TOO_LONG,
  MESSAGE_STRING_TOO_LONG_LENGTH,
  MESSAGE_VALUE_TOO_LONG,
  MESSAGE_VALUE_TOO_LONG_LENGTH,
  STOP_OUTPUT_FULL,
} from '../generated/constants';
import { mayAnswer } from '../gate';
import { header, outputWindow, textScratch, Thread } from '../arena-layout';
import { hashKey } from '../memory/hash';
import {
  replyInteger,
  replyNull,
  writeArrayHeader,
  writeBulk,
  writeNull,
} from '../resp/write-reply';
import { connectionOf } from '../resp/parse';
import { dropPieces, makePieces } from '../resp/pieces';
import { touchKeys } from '../resp/command-runs';
import { valueFieldOf, inlineLength, isExpired, isInline, valueLength } from '../twin/record';
import { Shard } from '../twin/shard';
import { shardOfCell } from '../twin/cell';
import {
  beginReadOfType,
  cellOfArgument,
  fail,
  failCrossSlot,
  failKeyTooLong,
  failOutOfMemory,
  failWrongType,
  findForWriting,
  keyFits,
  lookUp,
  lookUpKey,
  parkRead,
  PROCEED,
  refuseType,
  replyCopied,
  replyToRead,
  replyValue,
  sameSlot,
  sideToRead,
  startRead,
  startWithoutPromise,
  startWrite,
  valueHasRoom,
} from './command-access';
import { countMiss, countReads } from '../engine-counters';
import { argumentAt, argumentLength } from './names';
import { AT_END, OVERWRITTEN, overwriteValue, setKey, TOO_LONG, WRONG_TYPE } from './write';
import { isCollection, TYPE_STRING } from '../twin/record-type';
import { recordIn } from '../twin/hash-table';

export function get(thread: Thread): i32 {
  const cell = cellOfArgument(thread, 1);
  const shard = shardOfCell(cell);
  const started = startWithoutPromise(thread, shard);
  if (started != PROCEED) return started;
  const record = lookUpKey(thread, shard, cell);
  let out = thread.out;
  if (record == 0) {
    out += writeNull(thread, out);
    countMiss(thread);
  } else if (isInline(record)) {
    // This is the most frequent case. The output always has room for an inline value.
    out += writeBulk(out, valueFieldOf(record), inlineLength(record));
  } else {
    return getLong(thread, shard, record);
  }
  if (!mayAnswer(thread, shard)) return parkRead(thread, shard);
  thread.out = out;
  return PROCEED;
}

/**
 * Replies with a value that is not inline. It can be long, and is pinned only if the read is still
 * valid.
 */
function getLong(thread: Thread, shard: Shard, record: usize): i32 {
  if (isCollection(record)) return refuseType(thread, shard);
  if (!valueHasRoom(thread, record)) return STOP_OUTPUT_FULL;
  if (!mayAnswer(thread, shard)) return parkRead(thread, shard);
  const start = thread.out;
  const result = replyValue(thread, record);
  if (result != PROCEED || mayAnswer(thread, shard)) return result;
  thread.out = start;
  return parkRead(thread, shard);
}

export function stringLength(thread: Thread): i32 {
  const started = beginReadOfType(thread, TYPE_STRING);
  if (started != PROCEED) return started;
  const record = thread.record;
  const bytes = record == 0 ? 0 : valueLength(record, textScratch(thread));
  return replyToRead(thread, bytes);
}

export function multiGet(thread: Thread): i32 {
  const cell = cellOfArgument(thread, 1);
  const shard = shardOfCell(cell);
  if (!sameSlot(thread, 1, 1)) return failCrossSlot(thread);
  const started = startRead(thread, shard);
  if (started != PROCEED) return started;
  const start = thread.out;
  const count = thread.argc - 1;
  // All values come from one side, so they are from the same moment.
  const side = sideToRead(thread, shard, cell);
  thread.out += writeArrayHeader(start, count);
  let fits = true;
  let misses: u32 = 0;
  for (let index: u32 = 1; index <= count; index++) {
    touchKeys(thread, cell, index, 1, false);
    const key = argumentAt(thread, index);
    const length = argumentLength(thread, index);
    const record = lookUp(thread, shard, side, hashKey(key, length), key, length);
    if (record == 0) misses++;
    const isString = record != 0 && !isCollection(record);
    const bytes = isString ? valueLength(record, textScratch(thread)) : 0;
    fits = fits && <u64>thread.out + bytes + 112 <= <u64>thread.outLimit;
    if (!fits) continue;
    if (isString) replyCopied(thread, record);
    else replyNull(thread);
  }
  if (!fits) {
    thread.out = start;
    if (thread.transaction != 0 || start != outputWindow(thread)) return STOP_OUTPUT_FULL;
    if (!makePieces(thread, shard, side)) return failOutOfMemory(thread);
    if (!mayAnswer(thread, shard)) {
      dropPieces(thread, connectionOf(thread));
      return parkRead(thread, shard);
    }
    countReads(thread, count, misses);
    return PROCEED;
  }
  if (mayAnswer(thread, shard)) {
    countReads(thread, count, misses);
    return PROCEED;
  }
  thread.out = start;
  return parkRead(thread, shard);
}

export function setIfAbsent(thread: Thread): i32 {
  const key = argumentAt(thread, 1);
  const length = argumentLength(thread, 1);
  if (!keyFits(length)) return failKeyTooLong(thread);
  if (argumentLength(thread, 2) > header().valueBytesMax) return failValueTooLong(thread);
  const cell = cellOfArgument(thread, 1);
  const shard = shardOfCell(cell);
  const started = startWrite(thread, shard);
  if (started != PROCEED) return started;
  const hash = hashKey(key, length);
  const slot = findForWriting(thread, shard, cell, hash, key, length);
  if (slot != 0 && !isExpired(recordIn(slot), thread.nowMs)) {
    replyInteger(thread, 0);
    return PROCEED;
  }
  const value = argumentAt(thread, 2);
  const bytes = argumentLength(thread, 2);
  if (!setKey(thread, shard, cell, hash, slot, key, length, value, bytes, -1)) {
    return failOutOfMemory(thread);
  }
  replyInteger(thread, 1);
  return PROCEED;
}

export function append(thread: Thread): i32 {
  const key = argumentAt(thread, 1);
  const length = argumentLength(thread, 1);
  if (!keyFits(length)) return failKeyTooLong(thread);
  const cell = cellOfArgument(thread, 1);
  const shard = shardOfCell(cell);
  const started = startWrite(thread, shard);
  if (started != PROCEED) return started;
  const value = argumentAt(thread, 2);
  const bytes = argumentLength(thread, 2);
  const result = overwriteValue(thread, shard, cell, key, length, AT_END, value, bytes);
  if (result == TOO_LONG) return fail(thread, MESSAGE_STRING_TOO_LONG, MESSAGE_STRING_TOO_LONG_LENGTH);
  if (result == WRONG_TYPE) return failWrongType(thread);
  if (result != OVERWRITTEN) return failOutOfMemory(thread);
  replyInteger(thread, thread.length);
  return PROCEED;
}

export function failValueTooLong(thread: Thread): i32 {
  return fail(thread, MESSAGE_VALUE_TOO_LONG, MESSAGE_VALUE_TOO_LONG_LENGTH);
}
