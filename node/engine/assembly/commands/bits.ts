/** SETBIT, GETBIT, BITCOUNT, BITPOS. BITOP is in bit-operation.ts, and BITFIELD in bit-fields.ts. */
import {
  MESSAGE_BIT_ARGUMENT,
  MESSAGE_BIT_ARGUMENT_LENGTH,
  MESSAGE_BIT_OFFSET,
  MESSAGE_BIT_OFFSET_LENGTH,
  MESSAGE_BIT_VALUE,
  MESSAGE_BIT_VALUE_LENGTH,
  MESSAGE_SYNTAX,
  MESSAGE_SYNTAX_LENGTH,
  WORD_BIT,
  WORD_BYTE,
} from '../generated/constants';
import { header, numberScratch, textScratch, Thread } from '../arena-layout';
import { countBits, findBit } from '../memory/bits';
import { hashKey } from '../memory/hash';
import { isInteger, parsedInteger } from '../resp/numbers';
import { replyInteger } from '../resp/write-reply';
import { blobOf, hasOwnBlob, notePrefix, valueBytes, valueLength } from '../twin/record';
import { shardOfCell } from '../twin/cell';
import {
  beginReadOfType,
  cellOfArgument,
  countValueWork,
  fail,
  failKeyTooLong,
  failOutOfMemory,
  failWrongType,
  findAgain,
  findForWriting,
  keyFits,
  liveRecordAt,
  PROCEED,
  replyToRead,
  startWrite,
} from './command-access';
import { failNotAnInteger } from './increments';
import { argumentAt, argumentLength, optionAt } from './names';
import { OVERWRITTEN, overwriteValue } from './write';
import { isCollection, TYPE_STRING } from '../twin/record-type';

export function failBitOffset(thread: Thread): i32 {
  return fail(thread, MESSAGE_BIT_OFFSET, MESSAGE_BIT_OFFSET_LENGTH);
}

/** Redis has longer values, so this counts as one of `limitErrors`. */
export function failLongBitmap(thread: Thread): i32 {
  thread.exceedsLimit = 1;
  return failBitOffset(thread);
}

/** Whether the longest value of Redis, 512 MiB, can contain the bit at this position. Reads return 0 behind the end of a value. */
export function isBitOffset(position: i64): bool {
  return position >= 0 && position >> 32 == 0;
}

/** Whether a value can be long enough to contain the bit at this position. */
export function isWritableBit(position: i64): bool {
  return position >= 0 && position >> 3 < <i64>header().valueBytesMax;
}

// @ts-ignore: decorator
@inline
export function numberAt(thread: Thread, index: u32): i64 {
  return parsedInteger(argumentAt(thread, index), argumentLength(thread, index));
}

// @ts-ignore: decorator
@inline
export function isIntegerArgument(thread: Thread, index: u32): bool {
  return isInteger(argumentAt(thread, index), argumentLength(thread, index));
}

export function setBit(thread: Thread): i32 {
  const key = argumentAt(thread, 1);
  const length = argumentLength(thread, 1);
  if (!keyFits(length)) return failKeyTooLong(thread);
  if (!isIntegerArgument(thread, 2)) return failBitOffset(thread);
  const position = numberAt(thread, 2);
  if (!isBitOffset(position)) return failBitOffset(thread);
  const bit = isIntegerArgument(thread, 3) ? numberAt(thread, 3) : -1;
  if (bit != 0 && bit != 1) return fail(thread, MESSAGE_BIT_VALUE, MESSAGE_BIT_VALUE_LENGTH);
  if (!isWritableBit(position)) return failLongBitmap(thread);

  const cell = cellOfArgument(thread, 1);
  const shard = shardOfCell(cell);
  const started = startWrite(thread, shard);
  if (started != PROCEED) return started;
  const hash = hashKey(key, length);
  const slot = findForWriting(thread, shard, cell, hash, key, length);
  const record = liveRecordAt(thread, slot);
  if (record != 0 && isCollection(record)) return failWrongType(thread);
  const scratch = textScratch(thread);
  const bytes: u32 = record == 0 ? 0 : valueLength(record, scratch);
  const at = <u32>(position >> 3);
  const shift = <u32>(~position) & 7;
  const byte = at < bytes ? <u32>load<u8>(valueBytes(record, scratch) + at) : 0;
  const before = (byte >> shift) & 1;
  if (at >= bytes || before != <u32>bit) {
    const changed = <u8>((byte & ~(<u32>1 << shift)) | (<u32>bit << shift));
    if (at < bytes && isOwnBitmap(thread, record)) {
      store<u8>(blobOf(record) + at, changed);
      notePrefix(record);
    } else {
      store<u8>(numberScratch(thread), changed);
      const result = overwriteValue(thread, shard, cell, key, length, at, numberScratch(thread), 1);
      if (result != OVERWRITTEN) return failOutOfMemory(thread);
      if (thread.transaction != 0) {
        thread.ownBitmap = liveRecordAt(thread, findAgain(shard, cell, hash, key, length));
      }
    }
  }
  replyInteger(thread, before);
  return PROCEED;
}

/**
 * Whether SETBIT can change a value without a copy. Bloom filters set hundreds of bits of a long value in one script or
 * transaction. No other client can see the copy that the first of them made, and a rollback drops it as a whole.
 */
function isOwnBitmap(thread: Thread, record: usize): bool {
  return thread.transaction != 0 && record == thread.ownBitmap && hasOwnBlob(record);
}

export function getBit(thread: Thread): i32 {
  if (!isIntegerArgument(thread, 2)) return failBitOffset(thread);
  const position = numberAt(thread, 2);
  if (!isBitOffset(position)) return failBitOffset(thread);
  const started = beginReadOfType(thread, TYPE_STRING);
  if (started != PROCEED) return started;
  const record = thread.record;
  const scratch = textScratch(thread);
  const at = <u32>(position >> 3);
  let bit: u32 = 0;
  if (record != 0 && at < valueLength(record, scratch)) {
    bit = (load<u8>(valueBytes(record, scratch) + at) >> (<u32>(~position) & 7)) & 1;
  }
  return replyToRead(thread, bit);
}

/**
 * Checks the arguments `[start [end [BYTE | BIT]]]`, which begin at `index`. Returns PROCEED, or writes
 * the error.
 */
function checkRange(thread: Thread, index: u32): i32 {
  const count = thread.argc - index;
  if (count > 3) return fail(thread, MESSAGE_SYNTAX, MESSAGE_SYNTAX_LENGTH);
  if (count > 0 && !isIntegerArgument(thread, index)) return failNotAnInteger(thread);
  if (count == 3) {
    const unit = optionAt(thread, index + 2);
    if (unit != WORD_BIT && unit != WORD_BYTE) return fail(thread, MESSAGE_SYNTAX, MESSAGE_SYNTAX_LENGTH);
  }
  return count > 1 && !isIntegerArgument(thread, index + 1) ? failNotAnInteger(thread) : PROCEED;
}

/**
 * Computes the range for a value of `bytes` bytes. Returns false if it is empty. `firstBit` and `lastBit`
 * return its ends.
 */
function resolveRange(thread: Thread, index: u32, bytes: u32): bool {
  const count = thread.argc - index;
  const inBits = count == 3 && optionAt(thread, index + 2) == WORD_BIT;
  const total = inBits ? <i64>bytes << 3 : <i64>bytes;
  let first: i64 = count > 0 ? numberAt(thread, index) : 0;
  let last: i64 = count > 1 ? numberAt(thread, index + 1) : total - 1;
  if (first < 0) first = max<i64>(first + total, 0);
  if (last < 0) last = max<i64>(last + total, 0);
  last = min(last, total - 1);
  if (first > last) return false;
  const range = numberScratch(thread);
  store<i64>(range, inBits ? first : first << 3);
  store<i64>(range, inBits ? last : (last << 3) + 7, 8);
  return true;
}

// @ts-ignore: decorator
@inline
function firstBit(thread: Thread): i64 {
  return load<i64>(numberScratch(thread));
}
// @ts-ignore: decorator
@inline
function lastBit(thread: Thread): i64 {
  return load<i64>(numberScratch(thread), 8);
}

export function bitCount(thread: Thread): i32 {
  const checked = checkRange(thread, 2);
  if (checked != PROCEED) return checked;
  const started = beginReadOfType(thread, TYPE_STRING);
  if (started != PROCEED) return started;
  const record = thread.record;
  const count = record == 0 || isReversed(thread) ? 0 : countRange(thread, record);
  return replyToRead(thread, count);
}

/**
 * Whether both ends are negative and in the wrong order. Redis checks this for BITCOUNT only. In a short
 * value, both ends would otherwise be 0, and the range would contain the first byte.
 */
function isReversed(thread: Thread): bool {
  if (thread.argc < 4) return false;
  const first = numberAt(thread, 2);
  const last = numberAt(thread, 3);
  return last < 0 && first < 0 && first > last;
}

function countRange(thread: Thread, record: usize): i64 {
  const scratch = textScratch(thread);
  const bytes = valueLength(record, scratch);
  if (!resolveRange(thread, 2, bytes)) return 0;
  const first = firstBit(thread);
  const last = lastBit(thread);
  const value = valueBytes(record, scratch);
  const from = value + <usize>(first >> 3);
  const end = value + <usize>(last >> 3);
  countValueWork(thread, <u32>(end - from));
  const before = load<u8>(from) & ~(<u32>255 >> (<u32>first & 7));
  const behind = load<u8>(end) & (((<u32>1) << (<u32>~last & 7)) - 1);
  return countBits(from, <u32>(end - from) + 1) - popcnt<u32>(before) - popcnt<u32>(behind);
}

export function bitPosition(thread: Thread): i32 {
  if (!isIntegerArgument(thread, 2)) return failNotAnInteger(thread);
  const bit = numberAt(thread, 2);
  if (bit != 0 && bit != 1) return fail(thread, MESSAGE_BIT_ARGUMENT, MESSAGE_BIT_ARGUMENT_LENGTH);
  const checked = checkRange(thread, 3);
  if (checked != PROCEED) return checked;
  const started = beginReadOfType(thread, TYPE_STRING);
  if (started != PROCEED) return started;
  const record = thread.record;
  // An absent key is like an endless string of zeros.
  const position = record == 0 ? -bit : findInRange(thread, record, <u32>bit);
  return replyToRead(thread, position);
}

function findInRange(thread: Thread, record: usize, bit: u32): i64 {
  const scratch = textScratch(thread);
  const bytes = valueLength(record, scratch);
  if (!resolveRange(thread, 3, bytes)) return -1;
  const last = lastBit(thread);
  const position = findBit(valueBytes(record, scratch), firstBit(thread), last, bit);
  countValueWork(thread, <u32>((position < 0 ? last : position) >> 3));
  // Without an end, zeros follow the value.
  return position < 0 && bit == 0 && thread.argc < 5 ? last + 1 : position;
}
