/**
 * INCREX adds a number within bounds, and sets the expiry in the same step. Rate limiters need that. It replies with the
 * new value and with the difference to the old one. A sum outside of the bounds changes nothing, unless the command saturates.
 */
import {
  CHANGE_EXPIRING_DECIMAL,
  CHANGE_EXPIRING_INTEGER,
  CHANGE_PERSISTED_DECIMAL,
  CHANGE_PERSISTED_INTEGER,
  CMD_INCRBY,
  CMD_INCRBYFLOAT,
  MESSAGE_APPLIED_INFINITE,
  MESSAGE_APPLIED_INFINITE_LENGTH,
  MESSAGE_APPLIED_OVERFLOW,
  MESSAGE_APPLIED_OVERFLOW_LENGTH,
  MESSAGE_NOT_A_FLOAT,
  MESSAGE_NOT_A_FLOAT_LENGTH,
  MESSAGE_VALUE_INFINITE,
  MESSAGE_VALUE_INFINITE_LENGTH,
  STOP_OUTPUT_FULL,
} from '../generated/constants';
import { textScratch, Thread } from '../arena-layout';
import { hashKey } from '../memory/hash';
import { addLongDouble, copyLongDouble, DECIMAL_BYTES_MAX, formatDecimal, isBelow } from '../resp/long-double';
import { isInteger, parsedInteger, writeInteger } from '../resp/numbers';
import { replyDouble, replyInteger, writeArrayHeader } from '../resp/write-reply';
import { shardOfCell } from '../twin/cell';
import { expiryOrNone, valueBytes, valueLength } from '../twin/record';
import { isCollection } from '../twin/record-type';
import {
  cellOfArgument,
  fail,
  failKeyTooLong,
  failOutOfMemory,
  failWrongType,
  findForWriting,
  keyFits,
  liveRecordAt,
  PROCEED,
  startWrite,
} from './command-access';
import {
  AFTER,
  BEFORE,
  BY,
  decimalAt,
  decimalWork,
  HIGHEST,
  IncrementOptions,
  incrementOptionsOf,
  LOWEST,
  numberText,
  parseDecimalAt,
  parseIncrementOptions,
} from './increment-options';
import { failNotAnInteger } from './increments';
import { argumentAt, argumentLength } from './names';
import { setKey } from './write';

/** The longest reply: two decimal numbers with their headers. */
const DECIMAL_REPLY_BYTES: u32 = 2 * DECIMAL_BYTES_MAX + 64;

export function incrementWithinBounds(thread: Thread): i32 {
  const key = argumentAt(thread, 1);
  const length = argumentLength(thread, 1);
  if (!keyFits(length)) return failKeyTooLong(thread);
  const parsed = parseIncrementOptions(thread);
  if (parsed != PROCEED) return parsed;
  const options = incrementOptionsOf(thread);
  const start = thread.out;
  if (options.isDecimal && start + DECIMAL_REPLY_BYTES > thread.outLimit) return STOP_OUTPUT_FULL;
  const cell = cellOfArgument(thread, 1);
  const shard = shardOfCell(cell);
  const started = startWrite(thread, shard);
  if (started != PROCEED) return started;
  const hash = hashKey(key, length);
  const slot = findForWriting(thread, shard, cell, hash, key, length);
  const record = liveRecordAt(thread, slot);
  if (record != 0 && isCollection(record)) return failWrongType(thread);
  const replied = options.isDecimal ? replyDecimalSum(thread, options, record) : replyIntegerSum(thread, options, record);
  const bytes = thread.length;
  if (replied != PROCEED || bytes == 0) return replied;

  const expiryBefore: i64 = record == 0 ? -1 : expiryOrNone(record);
  const setsExpiry = options.expiryMs >= 0 && !(options.keepsExpiry && expiryBefore >= 0);
  const expiryMs: i64 = setsExpiry ? options.expiryMs : options.persists ? -1 : expiryBefore;
  thread.changeKind = options.isDecimal ? CMD_INCRBYFLOAT : CMD_INCRBY;
  if (setsExpiry && expiryMs > thread.nowMs) {
    thread.changeKind = options.isDecimal ? CHANGE_EXPIRING_DECIMAL : CHANGE_EXPIRING_INTEGER;
  } else if (options.persists && expiryBefore >= 0) {
    thread.changeKind = options.isDecimal ? CHANGE_PERSISTED_DECIMAL : CHANGE_PERSISTED_INTEGER;
  }
  const isStored = setKey(thread, shard, cell, hash, slot, key, length, numberText(thread), bytes, expiryMs);
  thread.changeKind = 0;
  if (isStored) return PROCEED;
  thread.out = start;
  return failOutOfMemory(thread);
}

/**
 * Writes the reply, and the new value into `numberText`. Its length is in `thread.length`; 0: nothing changes. Returns
 * PROCEED, or what the command must return. `record` is 0 if the key is absent.
 */
function replyIntegerSum(thread: Thread, options: IncrementOptions, record: usize): i32 {
  let before: i64 = 0;
  if (record != 0) {
    const bytes = valueLength(record, textScratch(thread));
    const text = valueBytes(record, textScratch(thread));
    if (!isInteger(text, bytes)) return failNotAnInteger(thread);
    before = parsedInteger(text, bytes);
  }
  const sum = before + options.by;
  // A sum overflows if both summands have the other sign.
  const overflows = ((before ^ sum) & (options.by ^ sum)) < 0;
  const isHigh = overflows ? options.by > 0 : sum > options.highest;
  const isOutside = overflows || isHigh || sum < options.lowest;
  const isRefused = isOutside && !options.saturates;
  let after = sum;
  if (isOutside) after = isRefused ? before : isHigh ? options.highest : options.lowest;
  const applied = after - before;
  if (((after ^ before) & (after ^ applied)) < 0) {
    return fail(thread, MESSAGE_APPLIED_OVERFLOW, MESSAGE_APPLIED_OVERFLOW_LENGTH);
  }
  thread.out += writeArrayHeader(thread.out, 2);
  replyInteger(thread, after);
  replyInteger(thread, applied);
  thread.length = isRefused ? 0 : writeInteger(numberText(thread), after);
  return PROCEED;
}

/** The same for BYFLOAT. */
function replyDecimalSum(thread: Thread, options: IncrementOptions, record: usize): i32 {
  if (record != 0) {
    const bytes = valueLength(record, textScratch(thread));
    if (!parseDecimalAt(thread, valueBytes(record, textScratch(thread)), bytes, BEFORE)) {
      return fail(thread, MESSAGE_NOT_A_FLOAT, MESSAGE_NOT_A_FLOAT_LENGTH);
    }
  }
  const before = decimalAt(thread, BEFORE);
  if (before.infinite != 0) return fail(thread, MESSAGE_VALUE_INFINITE, MESSAGE_VALUE_INFINITE_LENGTH);
  const by = decimalAt(thread, BY);
  const after = decimalAt(thread, AFTER);
  copyLongDouble(after, before);
  const overflows = !addLongDouble(after, by);
  const isHigh = overflows ? by.negative == 0 : isBelow(decimalAt(thread, HIGHEST), after);
  const isOutside = overflows || isHigh || isBelow(after, decimalAt(thread, LOWEST));
  const isRefused = isOutside && !options.saturates;
  if (isOutside) copyLongDouble(after, decimalAt(thread, isRefused ? BEFORE : isHigh ? HIGHEST : LOWEST));
  // The old value becomes the difference.
  before.negative ^= 1;
  if (!addLongDouble(before, after)) return fail(thread, MESSAGE_APPLIED_INFINITE, MESSAGE_APPLIED_INFINITE_LENGTH);
  thread.out += writeArrayHeader(thread.out, 2);
  const text = numberText(thread);
  const bytes = formatDecimal(text, after, decimalWork(thread));
  replyDouble(thread, text, bytes);
  const applied = textScratch(thread);
  replyDouble(thread, applied, formatDecimal(applied, before, decimalWork(thread)));
  thread.length = isRefused ? 0 : bytes;
  return PROCEED;
}
