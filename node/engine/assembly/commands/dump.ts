/**
 * DUMP, RESTORE (REPLACE ABSTTL IDLETIME FREQ).
 *
 * A payload contains a type, the value in the format of RDB files, the version of that format, and a
 * CRC64. DUMP doesn't compress values. RESTORE also accepts compressed ones (LZF).
 */
import {
  MESSAGE_BUSY_KEY,
  MESSAGE_BUSY_KEY_LENGTH,
  MESSAGE_INVALID_FREQUENCY,
  MESSAGE_INVALID_FREQUENCY_LENGTH,
  MESSAGE_NEGATIVE_IDLE_TIME,
  MESSAGE_NEGATIVE_IDLE_TIME_LENGTH,
  MESSAGE_NEGATIVE_TTL,
  MESSAGE_NEGATIVE_TTL_LENGTH,
  MESSAGE_PAYLOAD,
  MESSAGE_PAYLOAD_LENGTH,
  MESSAGE_SYNTAX,
  MESSAGE_SYNTAX_LENGTH,
  STOP_OUTPUT_FULL,
  WORD_ABSTTL,
  WORD_FREQ,
  WORD_IDLETIME,
  WORD_REPLACE,
} from '../generated/constants';
import { header, textScratch, Thread } from '../arena-layout';
import { countListWork, failLongList, openTarget, targetOf } from '../collections/collection-access';
import { collectionBytesMax, writeCollection } from '../collections/dump-collection';
import { isAllGone } from '../collections/field-expiry';
import { RDB_HASH_EXPIRING } from '../collections/restore-fields';
import { restoreCollection, typeInPayload } from '../collections/restore-collection';
import { countMiss } from '../engine-counters';
import { mayAnswer } from '../gate';
import { crc64 } from '../memory/crc64';
import { hashKey } from '../memory/hash';
import { isInteger, parsedInteger } from '../resp/numbers';
import { replyNull, replyOk, writeBulkHeader } from '../resp/write-reply';
import { shardOfCell } from '../twin/cell';
import { dropBlob, isExpired, makeBuffer, valueBytes, valueLength } from '../twin/record';
import { isCollection, TYPE_STRING } from '../twin/record-type';
import {
  cellOfArgument,
  fail,
  failKeyTooLong,
  failOutOfMemory,
  findForWriting,
  isSentDirectly,
  keyFits,
  lookUp,
  parkRead,
  PROCEED,
  replyPinned,
  sideToRead,
  startRead,
  startWrite,
} from './command-access';
import { failNotAnInteger } from './increments';
import { argumentAt, argumentLength, optionAt } from './names';
import { failValueTooLong } from './strings';
import { setKey } from './write';
import { failPayload, findString, writeString } from './rdb-strings';
import { recordIn } from '../twin/hash-table';

/** The format of Valkey 8.1 and Redis 7.2, and the newest one with the same strings (Valkey 9). */
const FORMAT: u16 = 11;
/** The format of Redis 7.4, which is the first one with fields that expire. */
const FORMAT_OF_FIELD_EXPIRY: u16 = 12;
const FORMAT_MAX: u16 = 80;
const FOOTER_BYTES: u32 = 10;
/** Type, and the longest length of a string. */
const HEADER_BYTES_MAX: u32 = 6;

export function dump(thread: Thread): i32 {
  const cell = cellOfArgument(thread, 1);
  const shard = shardOfCell(cell);
  const started = startRead(thread, shard);
  if (started != PROCEED) return started;
  const key = argumentAt(thread, 1);
  const length = argumentLength(thread, 1);
  const side = sideToRead(thread, shard, cell);
  const record = lookUp(thread, shard, side, hashKey(key, length), key, length);
  const start = thread.out;
  if (record == 0) {
    if (!mayAnswer(thread, shard)) return parkRead(thread, shard);
    countMiss(thread);
    replyNull(thread);
    return PROCEED;
  }
  const bytes = isCollection(record) ? collectionBytesMax(thread, record, side) : valueLength(record, textScratch(thread));
  if (isCollection(record) && bytes == 0) {
    return mayAnswer(thread, shard) ? failLongList(thread) : parkRead(thread, shard);
  }
  if (isCollection(record) && isAllGone(thread, targetOf(thread))) {
    if (!mayAnswer(thread, shard)) return parkRead(thread, shard);
    replyNull(thread);
    return PROCEED;
  }
  if (isCollection(record)) countListWork(thread, targetOf(thread));
  const room = bytes + HEADER_BYTES_MAX + FOOTER_BYTES;
  if (!isSentDirectly(thread, room)) {
    if (thread.out + room + 64 > thread.outLimit) return STOP_OUTPUT_FULL;
    // The length precedes the payload. It is known only afterwards.
    const payload = thread.out + 32;
    const total = writePayload(thread, payload, record);
    if (total == 0) return failOutOfMemory(thread);
    thread.out += writeBulkHeader(thread.out, total);
    memory.copy(thread.out, payload, total);
    thread.out += total;
    store<u16>(thread.out, 0x0a0d);
    thread.out += 2;
    if (mayAnswer(thread, shard)) return PROCEED;
    thread.out = start;
    return parkRead(thread, shard);
  }
  const blob = makeBuffer(thread, room);
  if (blob == 0) return failOutOfMemory(thread);
  const total = writePayload(thread, blob, record);
  if (total != 0 && mayAnswer(thread, shard)) return replyPinned(thread, blob, total);
  dropBlob(thread, blob);
  return total == 0 ? failOutOfMemory(thread) : parkRead(thread, shard);
}

/** Writes the payload of a value, and returns its length; 0: there is no memory. */
function writePayload(thread: Thread, to: usize, record: usize): u32 {
  let at: usize;
  if (isCollection(record)) {
    at = writeCollection(thread, to, record);
    if (at == 0) return 0;
  } else {
    const scratch = textScratch(thread);
    const bytes = valueLength(record, scratch);
    store<u8>(to, 0);
    at = writeString(to + 1, valueBytes(record, scratch), bytes);
  }
  store<u16>(at, load<u8>(to) == RDB_HASH_EXPIRING ? FORMAT_OF_FIELD_EXPIRY : FORMAT);
  at += 2;
  store<u64>(at, crc64(0, to, <u32>(at - to)));
  return <u32>(at - to) + 8;
}

export function restore(thread: Thread): i32 {
  let replaces = false;
  let isAbsolute = false;
  let hasIdleTime = false;
  let hasFrequency = false;
  for (let index: u32 = 4; index < thread.argc; index++) {
    const word = optionAt(thread, index);
    const more = index + 1 < thread.argc;
    if (word == WORD_REPLACE) replaces = true;
    else if (word == WORD_ABSTTL) isAbsolute = true;
    else if (word == WORD_IDLETIME && more && !hasFrequency) {
      hasIdleTime = true;
      if (!isIntegerAt(thread, ++index)) return failNotAnInteger(thread);
      if (integerAt(thread, index) < 0) return fail(thread, MESSAGE_NEGATIVE_IDLE_TIME, MESSAGE_NEGATIVE_IDLE_TIME_LENGTH);
    } else if (word == WORD_FREQ && more && !hasIdleTime) {
      hasFrequency = true;
      if (!isIntegerAt(thread, ++index)) return failNotAnInteger(thread);
      const frequency = integerAt(thread, index);
      if (frequency < 0 || frequency > 255) return fail(thread, MESSAGE_INVALID_FREQUENCY, MESSAGE_INVALID_FREQUENCY_LENGTH);
    } else return fail(thread, MESSAGE_SYNTAX, MESSAGE_SYNTAX_LENGTH);
  }
  return restoreKey(thread, replaces, isAbsolute);
}

function isIntegerAt(thread: Thread, index: u32): bool {
  return isInteger(argumentAt(thread, index), argumentLength(thread, index));
}

function integerAt(thread: Thread, index: u32): i64 {
  return parsedInteger(argumentAt(thread, index), argumentLength(thread, index));
}

function restoreKey(thread: Thread, replaces: bool, isAbsolute: bool): i32 {
  const key = argumentAt(thread, 1);
  const length = argumentLength(thread, 1);
  if (!keyFits(length)) return failKeyTooLong(thread);
  const cell = cellOfArgument(thread, 1);
  const shard = shardOfCell(cell);
  const started = startWrite(thread, shard);
  if (started != PROCEED) return started;
  const hash = hashKey(key, length);
  const slot = findForWriting(thread, shard, cell, hash, key, length);
  if (!replaces && slot != 0 && !isExpired(recordIn(slot), thread.nowMs)) {
    return fail(thread, MESSAGE_BUSY_KEY, MESSAGE_BUSY_KEY_LENGTH);
  }
  if (!isIntegerAt(thread, 2)) return failNotAnInteger(thread);
  const lifetime = integerAt(thread, 2);
  if (lifetime < 0) return fail(thread, MESSAGE_NEGATIVE_TTL, MESSAGE_NEGATIVE_TTL_LENGTH);
  const payload = argumentAt(thread, 3);
  const total = argumentLength(thread, 3);
  if (!isIntact(payload, total)) return fail(thread, MESSAGE_PAYLOAD, MESSAGE_PAYLOAD_LENGTH);
  let expiryMs: i64 = -1;
  if (lifetime > 0) expiryMs = isAbsolute ? lifetime : min<i64>(lifetime, i64.MAX_VALUE - thread.nowMs) + thread.nowMs;
  const end = payload + total - FOOTER_BYTES;
  const type = total == FOOTER_BYTES ? TYPE_STRING : typeInPayload(load<u8>(payload));
  thread.lacksBuffer = 0;
  if (type != TYPE_STRING) {
    openTarget(thread, targetOf(thread), shard, cell, 1, type);
    const done = restoreCollection(thread, payload, end, expiryMs);
    if (done == PROCEED) replyOk(thread);
    return done;
  }
  thread.address = 0;
  const isString = total > FOOTER_BYTES && load<u8>(payload) == 0;
  const blob = isString ? findString(thread, payload + 1, end) : 0;
  if (thread.address == 0) return failPayload(thread);
  if (thread.length > header().valueBytesMax) return failValueTooLong(thread);
  const stored = setKey(thread, shard, cell, hash, slot, key, length, thread.address, thread.length, expiryMs);
  if (blob != 0) dropBlob(thread, blob);
  if (!stored) return failOutOfMemory(thread);
  replyOk(thread);
  return PROCEED;
}

function isIntact(payload: usize, total: u32): bool {
  if (total < FOOTER_BYTES) return false;
  const footer = payload + total - FOOTER_BYTES;
  return load<u16>(footer) <= FORMAT_MAX && crc64(0, payload, total - 8) == load<u64>(footer, 2);
}
