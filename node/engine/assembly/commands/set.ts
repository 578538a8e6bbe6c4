/** SET with every option: NX XX IFEQ IFNE IFDEQ IFDNE GET VERSION EX PX EXAT PXAT KEEPTTL. Also SETEX, PSETEX and GETSET. */
import {
  CMD_GETSET,
  MESSAGE_SYNTAX,
  MESSAGE_SYNTAX_LENGTH,
  STOP_OUTPUT_FULL,
  WORD_GET,
  WORD_KEEPTTL,
  WORD_NX,
  WORD_VERSION,
  WORD_XX,
} from '../generated/constants';
import { header, Thread } from '../arena-layout';
import { hashKey } from '../memory/hash';
import { replyInteger, replyNull, replyOk } from '../resp/write-reply';
import { expiryOrNone, isExpired } from '../twin/record';
import { shardOfCell } from '../twin/cell';
import {
  fail,
  failKeyTooLong,
  failOutOfMemory,
  failWrongType,
  findForWriting,
  keyFits,
  PROCEED,
  REPLIED,
  replyValue,
  cellOfArgument,
  startWrite,
  valueHasRoom,
} from './command-access';
import { EXPIRES, expiryInArgument, NO_NEW_EXPIRY, withExpiryOption } from './expiry-options';
import { argumentAt, argumentLength, optionAt } from './names';
import { failValueTooLong } from './strings';
import { compareValue, COMPARISON, comparisonOf } from './value-conditions';
import { setKey } from './write';
import { isCollection } from '../twin/record-type';
import { recordIn } from '../twin/hash-table';

const IF_ABSENT: u32 = 1;
const IF_PRESENT: u32 = 2;
const CONDITION: u32 = IF_ABSENT | IF_PRESENT | COMPARISON;
const GET: u32 = 8;
/** The reply is the new version of the key. */
const VERSION: u32 = 16;
/** Options that need the current value. With KEEPTTL, SET has the option NO_NEW_EXPIRY. */
const NEEDS_OLD: u32 = CONDITION | GET | NO_NEW_EXPIRY;

export function set(thread: Thread): i32 {
  const argc = thread.argc;
  let options: u32 = 0;
  let expiryArgument: u32 = 0;
  let compared: u32 = 0;
  for (let index: u32 = 3; index < argc; index++) {
    const word = optionAt(thread, index);
    const more = index + 1 < argc;
    if (word == WORD_NX && !(options & (CONDITION & ~IF_ABSENT))) {
      options |= IF_ABSENT;
    } else if (word == WORD_XX && !(options & (CONDITION & ~IF_PRESENT))) {
      options |= IF_PRESENT;
    } else if (comparisonOf(word) != 0 && !(options & CONDITION) && more) {
      options |= comparisonOf(word);
      compared = ++index;
    } else if (word == WORD_GET && !(options & VERSION)) {
      options |= GET;
    } else if (word == WORD_VERSION && !(options & GET)) {
      options |= VERSION;
    } else if (word == WORD_KEEPTTL && !(options & EXPIRES)) {
      options |= NO_NEW_EXPIRY;
    } else if (more && withExpiryOption(options, word) != 0) {
      options = withExpiryOption(options, word);
      expiryArgument = ++index;
    } else {
      return fail(thread, MESSAGE_SYNTAX, MESSAGE_SYNTAX_LENGTH);
    }
  }
  let expiryMs: i64 = -1;
  if (options & EXPIRES) {
    expiryMs = expiryInArgument(thread, expiryArgument, options);
    if (expiryMs < 0) return REPLIED;
  }
  return storeWithOptions(thread, options, expiryMs, compared, 2);
}

/** SETEX and PSETEX. `unit`: SECONDS or 0. */
export function setExpiring(thread: Thread, unit: u32): i32 {
  const expiryMs = expiryInArgument(thread, 2, unit);
  return expiryMs < 0 ? REPLIED : storeWithOptions(thread, 0, expiryMs, 0, 3);
}

export function getAndSet(thread: Thread): i32 {
  return storeWithOptions(thread, GET, -1, 0, 2);
}

function storeWithOptions(thread: Thread, options: u32, expiryMs: i64, compared: u32, valueArgument: u32): i32 {
  return storeValue(thread, options, expiryMs, compared, valueArgument);
}

/**
 * SET without options is the most frequent form. With constant arguments, the compiler removes the
 * code for options.
 */
export function setPlain(thread: Thread): i32 {
  return storeValue(thread, 0, -1, 0, 2);
}

// @ts-ignore: decorator
@inline
function storeValue(thread: Thread, options: u32, expiry: i64, compared: u32, valueArgument: u32): i32 {
  const key = argumentAt(thread, 1);
  const length = argumentLength(thread, 1);
  if (!keyFits(length)) return failKeyTooLong(thread);
  const value = argumentAt(thread, valueArgument);
  const bytes = argumentLength(thread, valueArgument);
  if (bytes > header().valueBytesMax) return failValueTooLong(thread);
  const cell = cellOfArgument(thread, 1);
  const shard = shardOfCell(cell);
  const started = startWrite(thread, shard);
  if (started != PROCEED) return started;
  const hash = hashKey(key, length);
  const slot = findForWriting(thread, shard, cell, hash, key, length);
  let expiryMs = expiry;
  let old: usize = 0;
  if (options & NEEDS_OLD) {
    old = slot == 0 ? 0 : recordIn(slot);
    if (old != 0 && isExpired(old, thread.nowMs)) old = 0;
    if (options & (GET | COMPARISON) && old != 0 && isCollection(old)) return failWrongType(thread);
    // Check the room for the old value before anything changes. If it doesn't fit, the output must
    // be sent first.
    if (options & GET && old != 0 && !valueHasRoom(thread, old)) return STOP_OUTPUT_FULL;
    if (options & COMPARISON) {
      const done = compareValue(thread, options, old, compared);
      if (done != PROCEED) return done;
    }
    if (!meetsCondition(thread, options, old)) return replyOld(thread, options, old);
    if (options & NO_NEW_EXPIRY && old != 0) expiryMs = expiryOrNone(old);
  }
  // Only a new expiry has an event. That of GETSET never includes one.
  if (options & NO_NEW_EXPIRY) thread.changeKind = CMD_GETSET;
  const isStored = setKey(thread, shard, cell, hash, slot, key, length, value, bytes, expiryMs);
  if (options & NO_NEW_EXPIRY) thread.changeKind = 0;
  if (!isStored) return failOutOfMemory(thread);
  // The old record exists until this batch is published. Its long value exists as long as it is
  // pinned.
  if (options & GET) return replyOld(thread, options, old);
  if (options & VERSION) replyInteger(thread, shard.sequence);
  else replyOk(thread);
  return PROCEED;
}

/** `compareValue` has compared the old value. */
function meetsCondition(thread: Thread, options: u32, old: usize): bool {
  if (options & IF_ABSENT) return old == 0;
  if (options & IF_PRESENT) return old != 0;
  return !(options & COMPARISON) || thread.number != 0;
}

/**
 * Replies with the old value if the command asked for it and there was one, otherwise with null.
 */
function replyOld(thread: Thread, options: u32, old: usize): i32 {
  if (options & GET && old != 0) return replyValue(thread, old);
  replyNull(thread);
  return PROCEED;
}
