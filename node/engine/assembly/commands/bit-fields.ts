/**
 * BITFIELD and BITFIELD_RO. The arguments are read twice: first to check them all, then to execute the
 * operations.
 */
import {
  MESSAGE_FIELD_OVERFLOW,
  MESSAGE_FIELD_OVERFLOW_LENGTH,
  MESSAGE_FIELD_READ_ONLY,
  MESSAGE_FIELD_READ_ONLY_LENGTH,
  MESSAGE_FIELD_TYPE,
  MESSAGE_FIELD_TYPE_LENGTH,
  MESSAGE_SYNTAX,
  MESSAGE_SYNTAX_LENGTH,
  STOP_OUTPUT_FULL,
  WORD_FAIL,
  WORD_GET,
  WORD_INCRBY,
  WORD_OVERFLOW,
  WORD_SAT,
  WORD_SET,
  WORD_WRAP,
} from '../generated/constants';
import { textScratch, Thread } from '../arena-layout';
import { readField, writeField } from '../memory/bits';
import { hashKey } from '../memory/hash';
import { isInteger, parsedInteger } from '../resp/numbers';
import { replyInteger, replyNull, writeArrayHeader } from '../resp/write-reply';
import { expiryOrNone, valueBytes, valueLength } from '../twin/record';
import { shardOfCell } from '../twin/cell';
import { failBitOffset, failLongBitmap, isBitOffset, isIntegerArgument, isWritableBit } from './bits';
import { dropBuilt, extendValue, putBuilt } from './changed-value';
import {
  beginReadOfType,
  cellOfArgument,
  fail,
  failKeyTooLong,
  failOutOfMemory,
  failWrongType,
  findForWriting,
  finishRead,
  keyFits,
  liveRecordAt,
  PROCEED,
  startWrite,
} from './command-access';
import { failNotAnInteger } from './increments';
import { argumentAt, argumentLength, optionAt } from './names';
import { isCollection, TYPE_STRING } from '../twin/record-type';

/** Bytes of the longest number in a reply. */
const NUMBER_BYTES: u32 = 23;

/** Returns the number of arguments of an operation, including its name; 0 if it is malformed. */
function operationLength(thread: Thread, index: u32): u32 {
  const word = optionAt(thread, index);
  const left = thread.argc - index;
  if (word == WORD_GET && left >= 3) return 3;
  if ((word == WORD_SET || word == WORD_INCRBY) && left >= 4) return 4;
  return word == WORD_OVERFLOW && left >= 2 ? 2 : 0;
}

/** Returns the bits of a type such as `u8` or `i64`, negative if it is signed; 0 if it is malformed. */
function fieldType(thread: Thread, index: u32): i32 {
  const word = argumentAt(thread, index);
  const sign = load<u8>(word);
  const length = argumentLength(thread, index);
  if (length < 2 || (sign != 105 && sign != 117) || !isInteger(word + 1, length - 1)) return 0;
  const bits = parsedInteger(word + 1, length - 1);
  if (bits < 1 || bits > (sign == 105 ? 64 : 63)) return 0;
  return sign == 105 ? -<i32>bits : <i32>bits;
}

/** Returns the position of an operation's field. `#n` is the field number n. Returns -1 if it is malformed. */
function fieldPosition(thread: Thread, index: u32, bits: u32): i64 {
  const word = argumentAt(thread, index);
  const length = argumentLength(thread, index);
  const isNumbered = length > 0 && load<u8>(word) == 35;
  const from = isNumbered ? 1 : 0;
  if (!isInteger(word + from, length - from)) return -1;
  return parsedInteger(word + from, length - from) * (isNumbered ? bits : 1);
}

/**
 * Checks all operations. Returns PROCEED, or writes the error. `thread.number` is then the last bit that
 * they write, or -1. `thread.length` is the number of results.
 */
function checkOperations(thread: Thread): i32 {
  let last: i64 = -1;
  let results: u32 = 0;
  let index: u32 = 2;
  while (index < thread.argc) {
    const length = operationLength(thread, index);
    if (length == 0) return fail(thread, MESSAGE_SYNTAX, MESSAGE_SYNTAX_LENGTH);
    if (length == 2) {
      const word = optionAt(thread, index + 1);
      if (word != WORD_WRAP && word != WORD_SAT && word != WORD_FAIL) {
        return fail(thread, MESSAGE_FIELD_OVERFLOW, MESSAGE_FIELD_OVERFLOW_LENGTH);
      }
    } else {
      const type = fieldType(thread, index + 1);
      if (type == 0) return fail(thread, MESSAGE_FIELD_TYPE, MESSAGE_FIELD_TYPE_LENGTH);
      const bits = abs(type);
      const position = fieldPosition(thread, index + 2, bits);
      if (!isBitOffset(position)) return failBitOffset(thread);
      if (length == 4) {
        if (!isIntegerArgument(thread, index + 3)) return failNotAnInteger(thread);
        last = max(last, position + bits - 1);
        // The end of the field could be behind the end of the longest value.
        if (!isWritableBit(last)) return failLongBitmap(thread);
      }
      results++;
    }
    index += length;
  }
  thread.number = last;
  thread.length = results;
  return PROCEED;
}

export function bitField(thread: Thread, readOnly: bool): i32 {
  const checked = checkOperations(thread);
  if (checked != PROCEED) return checked;
  const last = thread.number;
  if (thread.out + thread.length * NUMBER_BYTES + 64 > thread.outLimit) return STOP_OUTPUT_FULL;
  if (last < 0) return readFields(thread);
  if (readOnly) return fail(thread, MESSAGE_FIELD_READ_ONLY, MESSAGE_FIELD_READ_ONLY_LENGTH);
  return changeFields(thread, <u32>(last >> 3) + 1);
}

function readFields(thread: Thread): i32 {
  const started = beginReadOfType(thread, TYPE_STRING);
  if (started != PROCEED) return started;
  const record = thread.record;
  const scratch = textScratch(thread);
  const bytes: u32 = record == 0 ? 0 : valueLength(record, scratch);
  const start = thread.out;
  runOperations(thread, record == 0 ? 0 : valueBytes(record, scratch), bytes);
  const finished = finishRead(thread);
  if (finished != PROCEED) thread.out = start;
  return finished;
}

/** `bytes`: the length that the value must have at least. */
function changeFields(thread: Thread, bytes: u32): i32 {
  const key = argumentAt(thread, 1);
  const length = argumentLength(thread, 1);
  if (!keyFits(length)) return failKeyTooLong(thread);
  const cell = cellOfArgument(thread, 1);
  const shard = shardOfCell(cell);
  const started = startWrite(thread, shard);
  if (started != PROCEED) return started;
  const hash = hashKey(key, length);
  const slot = findForWriting(thread, shard, cell, hash, key, length);
  const record = liveRecordAt(thread, slot);
  if (record != 0 && isCollection(record)) return failWrongType(thread);
  const before: u32 = record == 0 ? 0 : valueLength(record, textScratch(thread));
  const total = max(before, bytes);
  const value = extendValue(thread, record, total);
  if (value == 0) return failOutOfMemory(thread);
  const start = thread.out;
  if (!runOperations(thread, value, total) && total == before) {
    dropBuilt(thread, value, total);
    return PROCEED;
  }
  const expiryMs = record == 0 ? -1 : expiryOrNone(record);
  if (putBuilt(thread, shard, cell, hash, slot, key, length, value, total, expiryMs)) return PROCEED;
  thread.out = start;
  return failOutOfMemory(thread);
}

/** Executes all operations and writes their results. Returns whether the value has changed. */
function runOperations(thread: Thread, value: usize, bytes: u32): bool {
  thread.out += writeArrayHeader(thread.out, thread.length);
  let overflow = WORD_WRAP;
  let changed = false;
  let index: u32 = 2;
  while (index < thread.argc) {
    const word = optionAt(thread, index);
    if (word == WORD_OVERFLOW) {
      overflow = optionAt(thread, index + 1);
      index += 2;
      continue;
    }
    const type = fieldType(thread, index + 1);
    const bits = <u32>abs(type);
    const position = <u64>fieldPosition(thread, index + 2, bits);
    const field = readField(value, bytes, position, bits);
    const before = type < 0 ? signedField(field, bits) : <i64>field;
    if (word == WORD_GET) {
      replyInteger(thread, before);
      index += 3;
      continue;
    }
    const number = parsedInteger(argumentAt(thread, index + 3), argumentLength(thread, index + 3));
    const from = word == WORD_SET ? number : before;
    const by = word == WORD_SET ? 0 : number;
    const direction = type < 0 ? signedOverflow(from, by, bits) : unsignedOverflow(from, by, bits);
    if (direction != 0 && overflow == WORD_FAIL) {
      replyNull(thread);
    } else {
      let after = from + by;
      if (direction != 0 && overflow == WORD_SAT) after = limitOf(type, direction);
      after = type < 0 ? signedField(after, bits) : after & (((<i64>1) << bits) - 1);
      writeField(value, position, bits, after);
      if (after != before) changed = true;
      replyInteger(thread, word == WORD_SET ? before : after);
    }
    index += 4;
  }
  return changed;
}

/** Returns the lowest bits of a number as a signed number. */
// @ts-ignore: decorator
@inline
function signedField(field: i64, bits: u32): i64 {
  return (field << (64 - bits)) >> (64 - bits);
}

/**
 * Returns 1 if `value + by` is above the highest number, -1 if it is below the lowest one, or 0. As in Redis,
 * SET with a number that is far outside of the range can return the other direction, because the differences
 * wrap around.
 */
function signedOverflow(value: i64, by: i64, bits: u32): i32 {
  const highest = i64.MAX_VALUE >> (64 - bits);
  const lowest = -highest - 1;
  const up = highest - value;
  const down = lowest - value;
  if (value > highest || (by > up && (bits != 64 || (value >= 0 && by > 0)))) return 1;
  return value < lowest || (by < down && (bits != 64 || (value < 0 && by < 0))) ? -1 : 0;
}

/** Does the same for unsigned numbers. As in Redis, a negative `value` is a very high one. */
function unsignedOverflow(value: i64, by: i64, bits: u32): i32 {
  const highest = ((<i64>1) << bits) - 1;
  if (value < 0 || value > highest || (by > 0 && by > highest - value)) return 1;
  return by < 0 && by < -value ? -1 : 0;
}

/** The highest or the lowest number of a type. */
function limitOf(type: i32, direction: i32): i64 {
  if (type > 0) return direction > 0 ? ((<i64>1) << type) - 1 : 0;
  const highest = i64.MAX_VALUE >> (64 + type);
  return direction > 0 ? highest : -highest - 1;
}
