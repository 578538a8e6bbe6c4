/** GETRANGE, SUBSTR, SETRANGE. */
import {
  MESSAGE_OFFSET,
  MESSAGE_OFFSET_LENGTH,
  MESSAGE_STRING_TOO_LONG,
  MESSAGE_STRING_TOO_LONG_LENGTH,
  STOP_LONG_VALUE,
  STOP_OUTPUT_FULL,
} from '../generated/constants';
import { header, textScratch, Thread } from '../arena-layout';
import { countMiss } from '../engine-counters';
import { mayAnswer } from '../gate';
import { hashKey } from '../memory/hash';
import { isInteger, parsedInteger } from '../resp/numbers';
import { replyInteger, writeBulk } from '../resp/write-reply';
import { shardOfCell } from '../twin/cell';
import { blobOf, holdBlob, isExpired, valueBytes, valueLength } from '../twin/record';
import {
  cellOfArgument,
  fail,
  failKeyTooLong,
  failOutOfMemory,
  failWrongType,
  findForWriting,
  isSentDirectly,
  keyFits,
  lookUpKey,
  parkRead,
  PROCEED,
  refuseType,
  replyPinned,
  startRead,
  startWrite,
} from './command-access';
import { failNotAnInteger } from './increments';
import { argumentAt, argumentLength } from './names';
import { NO_MEMORY, overwriteValue, TOO_LONG, WRONG_TYPE } from './write';
import { isCollection } from '../twin/record-type';
import { recordIn } from '../twin/hash-table';

export function getRange(thread: Thread): i32 {
  if (!hasInteger(thread, 2) || !hasInteger(thread, 3)) return failNotAnInteger(thread);
  const cell = cellOfArgument(thread, 1);
  const shard = shardOfCell(cell);
  const started = startRead(thread, shard);
  if (started != PROCEED) return started;
  const record = lookUpKey(thread, shard, cell);
  if (record != 0 && isCollection(record)) return refuseType(thread, shard);
  const scratch = textScratch(thread);
  const total: i64 = record == 0 ? 0 : valueLength(record, scratch);
  let start = integerAt(thread, 2);
  let last = integerAt(thread, 3);
  const isReversed = start < 0 && last < 0 && start > last;
  if (start < 0) start = max<i64>(start + total, 0);
  if (last < 0) last = max<i64>(last + total, 0);
  last = min<i64>(last, total - 1);
  const bytes: u32 = isReversed || start > last ? 0 : <u32>(last - start + 1);
  if (!isSentDirectly(thread, bytes) && thread.out + bytes + 64 > thread.outLimit) return STOP_OUTPUT_FULL;
  if (!mayAnswer(thread, shard)) return parkRead(thread, shard);
  if (record == 0) countMiss(thread);
  if (isSentDirectly(thread, bytes)) {
    const blob = blobOf(record);
    holdBlob(blob);
    replyPinned(thread, blob, bytes);
    thread.offset = <u32>start;
    return STOP_LONG_VALUE;
  }
  const from = bytes == 0 ? 0 : valueBytes(record, scratch) + <usize>start;
  thread.out += writeBulk(thread.out, from, bytes);
  return PROCEED;
}

function hasInteger(thread: Thread, index: u32): bool {
  return isInteger(argumentAt(thread, index), argumentLength(thread, index));
}

function integerAt(thread: Thread, index: u32): i64 {
  return parsedInteger(argumentAt(thread, index), argumentLength(thread, index));
}

export function setRange(thread: Thread): i32 {
  if (!hasInteger(thread, 2)) return failNotAnInteger(thread);
  const offset = integerAt(thread, 2);
  if (offset < 0) return fail(thread, MESSAGE_OFFSET, MESSAGE_OFFSET_LENGTH);
  const key = argumentAt(thread, 1);
  const length = argumentLength(thread, 1);
  if (!keyFits(length)) return failKeyTooLong(thread);
  const cell = cellOfArgument(thread, 1);
  const shard = shardOfCell(cell);
  const started = startWrite(thread, shard);
  if (started != PROCEED) return started;
  const bytes = argumentLength(thread, 3);
  if (bytes == 0) {
    // Writes nothing, whatever the offset. The reply is the current length.
    const slot = findForWriting(thread, shard, cell, hashKey(key, length), key, length);
    const isThere = slot != 0 && !isExpired(recordIn(slot), thread.nowMs);
    if (isThere && isCollection(recordIn(slot))) return failWrongType(thread);
    replyInteger(thread, isThere ? valueLength(recordIn(slot), textScratch(thread)) : 0);
    return PROCEED;
  }
  if (offset > <i64>header().valueBytesMax) return failTooLong(thread);
  const result = overwriteValue(thread, shard, cell, key, length, <u32>offset, argumentAt(thread, 3), bytes);
  if (result == TOO_LONG) return failTooLong(thread);
  if (result == WRONG_TYPE) return failWrongType(thread);
  if (result == NO_MEMORY) return failOutOfMemory(thread);
  replyInteger(thread, thread.length);
  return PROCEED;
}

function failTooLong(thread: Thread): i32 {
  return fail(thread, MESSAGE_STRING_TOO_LONG, MESSAGE_STRING_TOO_LONG_LENGTH);
}
