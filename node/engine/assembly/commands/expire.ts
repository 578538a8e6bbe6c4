/** EXPIRE, PEXPIRE, EXPIREAT, PEXPIREAT (NX XX GT LT), TTL, PTTL, EXPIRETIME, PEXPIRETIME, PERSIST. */
import {
  MESSAGE_GT_AND_LT,
  MESSAGE_GT_AND_LT_LENGTH,
  MESSAGE_NX_AND_OTHERS,
  MESSAGE_NX_AND_OTHERS_LENGTH,
  MESSAGE_UNSUPPORTED_OPTION,
  MESSAGE_UNSUPPORTED_OPTION_LENGTH,
  WORD_GT,
  WORD_LT,
  WORD_NX,
  WORD_XX,
} from '../generated/constants';
import { Thread } from '../arena-layout';
import { hashKey } from '../memory/hash';
import { isInteger, parsedInteger } from '../resp/numbers';
import { replyInteger, replyText } from '../resp/write-reply';
import { expires, expiryOf, expiryOrNone, isExpired } from '../twin/record';
import { shardOfCell } from '../twin/cell';
import {
  beginRead,
  cellOfArgument,
  fail,
  failed,
  failOutOfMemory,
  findForWriting,
  PROCEED,
  replyToRead,
  startWrite,
} from './command-access';
import { failNotAnInteger } from './increments';
import { argumentAt, argumentLength, optionAt } from './names';
import { failExpiry } from './expiry-options';
import { changeExpiry } from './write';
import { recordIn } from '../twin/hash-table';

const NX: u32 = 1;
const XX: u32 = 2;
const GT: u32 = 4;
const LT: u32 = 8;

/** `unit`: the unit of the argument, in milliseconds. `since`: the time that it counts from. */
export function expire(thread: Thread, unit: i64, since: i64): i32 {
  let options: u32 = 0;
  for (let index: u32 = 3; index < thread.argc; index++) {
    const word = optionAt(thread, index);
    if (word == WORD_NX) options |= NX;
    else if (word == WORD_XX) options |= XX;
    else if (word == WORD_GT) options |= GT;
    else if (word == WORD_LT) options |= LT;
    else return failWithArgument(thread, MESSAGE_UNSUPPORTED_OPTION, MESSAGE_UNSUPPORTED_OPTION_LENGTH, index);
  }
  if (options & NX && options & (XX | GT | LT)) {
    return fail(thread, MESSAGE_NX_AND_OTHERS, MESSAGE_NX_AND_OTHERS_LENGTH);
  }
  if (options & GT && options & LT) return fail(thread, MESSAGE_GT_AND_LT, MESSAGE_GT_AND_LT_LENGTH);
  const from = argumentAt(thread, 2);
  const bytes = argumentLength(thread, 2);
  if (!isInteger(from, bytes)) return failNotAnInteger(thread);
  let expiryMs = parsedInteger(from, bytes);
  if (expiryMs > i64.MAX_VALUE / unit || expiryMs < i64.MIN_VALUE / unit) return failExpiry(thread);
  expiryMs *= unit;
  if (expiryMs > i64.MAX_VALUE - since) return failExpiry(thread);
  expiryMs += since;

  const cell = cellOfArgument(thread, 1);
  const shard = shardOfCell(cell);
  const started = startWrite(thread, shard);
  if (started != PROCEED) return started;
  const key = argumentAt(thread, 1);
  const length = argumentLength(thread, 1);
  const hash = hashKey(key, length);
  const slot = findForWriting(thread, shard, cell, hash, key, length);
  const record: usize = slot == 0 ? 0 : recordIn(slot);
  if (record == 0 || isExpired(record, thread.nowMs) || !meetsOptions(options, record, expiryMs)) {
    replyInteger(thread, 0);
    return PROCEED;
  }
  // A time before 1970 has passed, too. Negative numbers have another meaning there.
  if (!changeExpiry(thread, shard, cell, hash, slot, max<i64>(expiryMs, 0))) return failOutOfMemory(thread);
  replyInteger(thread, 1);
  return PROCEED;
}

/** As in Redis, a key without an expiry counts as one that expires in the infinite future. */
function meetsOptions(options: u32, record: usize, expiryMs: i64): bool {
  const has = expires(record);
  if (options & NX && has) return false;
  if (options & XX && !has) return false;
  if (options & GT && (!has || expiryMs <= expiryOf(record))) return false;
  return !(options & LT && has && expiryMs >= expiryOf(record));
}

/** Replies with an error that ends with an argument. */
export function failWithArgument(thread: Thread, message: u32, messageLength: u32, index: u32): i32 {
  replyText(thread, message, messageLength);
  const word = argumentAt(thread, index);
  // The option must fit into the line of the error and can't contain line breaks. Redis also omits
  // everything after a zero byte.
  const length = min<u32>(argumentLength(thread, index), 512);
  for (let at: u32 = 0; at < length; at++) {
    const byte = load<u8>(word + at);
    if (byte == 0) break;
    store<u8>(thread.out++, byte == 13 || byte == 10 ? 32 : byte);
  }
  store<u16>(thread.out, 0x0a0d);
  thread.out += 2;
  return failed(thread);
}

/**
 * Replies with the time from `since` to the expiry. `seconds`: whether the reply is in seconds,
 * rounded as in Redis.
 */
export function timeToLive(thread: Thread, seconds: bool, since: i64): i32 {
  const started = beginRead(thread);
  if (started != PROCEED) return started;
  const record = thread.record;
  let answer: i64 = record == 0 ? -2 : expiryOrNone(record);
  if (answer >= 0) {
    // A key can outlive its time for a moment (twin/renewals.ts).
    answer = max<i64>(answer - since, 1);
    // Unsigned: the sum can be above the highest integer.
    if (seconds) answer = (<u64>answer + 500) / 1000;
  }
  return replyToRead(thread, answer);
}

export function persist(thread: Thread): i32 {
  const cell = cellOfArgument(thread, 1);
  const shard = shardOfCell(cell);
  const started = startWrite(thread, shard);
  if (started != PROCEED) return started;
  const key = argumentAt(thread, 1);
  const length = argumentLength(thread, 1);
  const hash = hashKey(key, length);
  const slot = findForWriting(thread, shard, cell, hash, key, length);
  const record: usize = slot == 0 ? 0 : recordIn(slot);
  if (record == 0 || !expires(record) || isExpired(record, thread.nowMs)) {
    replyInteger(thread, 0);
    return PROCEED;
  }
  if (!changeExpiry(thread, shard, cell, hash, slot, -1)) return failOutOfMemory(thread);
  replyInteger(thread, 1);
  return PROCEED;
}
