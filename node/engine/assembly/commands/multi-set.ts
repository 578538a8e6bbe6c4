/** MSET, MSETNX, MSETEX (NX XX EX PX EXAT PXAT KEEPTTL). */
import {
  CMD_MSET,
  MESSAGE_KEY_COUNT,
  MESSAGE_KEY_COUNT_LENGTH,
  MESSAGE_SYNTAX,
  MESSAGE_SYNTAX_LENGTH,
  WORD_KEEPTTL,
  WORD_NX,
  WORD_XX,
} from '../generated/constants';
import { header, Thread } from '../arena-layout';
import { hashKey } from '../memory/hash';
import { touchKeys } from '../resp/command-runs';
import { isInteger, parsedInteger } from '../resp/numbers';
import { replyInteger, replyOk } from '../resp/write-reply';
import { Cell, shardOfCell } from '../twin/cell';
import { expiryOrNone, isExpired } from '../twin/record';
import { Shard } from '../twin/shard';
import { rollbackEntries } from '../twin/twin';
import {
  cellOfArgument,
  fail,
  failArity,
  failCrossSlot,
  failKeyTooLong,
  failOutOfMemory,
  findForWriting,
  keyFits,
  PROCEED,
  REPLIED,
  sameSlotUntil,
  startWrite,
} from './command-access';
import { EXPIRES, expiryInArgument, NO_NEW_EXPIRY, withExpiryOption } from './expiry-options';
import { argumentAt, argumentLength, optionAt } from './names';
import { failValueTooLong } from './strings';
import { putKey, putNothing } from './write';
import { recordIn } from '../twin/hash-table';

/** Sets the keys only if none of them exists. */
const IF_ABSENT: u32 = 1;
/** Sets the keys only if all of them exist. */
const IF_PRESENT: u32 = 2;
/** The reply is 1 or 0 instead of OK. */
const COUNTS: u32 = 4;

export function multiSet(thread: Thread): i32 {
  return setAll(thread, 0);
}

export function multiSetIfAbsent(thread: Thread): i32 {
  return setAll(thread, IF_ABSENT | COUNTS);
}

function setAll(thread: Thread, options: u32): i32 {
  const cell = cellOfArgument(thread, 1);
  if (!sameSlotUntil(thread, 1, 2, thread.argc)) return failCrossSlot(thread);
  if ((thread.argc & 1) == 0) return failArity(thread);
  return setPairs(thread, cell, 1, thread.argc, options, -1);
}

export function multiSetExpiring(thread: Thread): i32 {
  const argc = thread.argc;
  const pairs = countOfKeys(thread);
  if (pairs < 0) return fail(thread, MESSAGE_KEY_COUNT, MESSAGE_KEY_COUNT_LENGTH);
  const end: i64 = 2 + pairs * 2;
  if (end > <i64>argc) return fail(thread, MESSAGE_SYNTAX, MESSAGE_SYNTAX_LENGTH);
  // As in a Redis Cluster, the slots of the keys are checked before the options.
  const cell = cellOfArgument(thread, 2);
  if (!sameSlotUntil(thread, 2, 2, <u32>end)) return failCrossSlot(thread);
  let options = COUNTS;
  let expiryArgument: u32 = 0;
  for (let index = <u32>end; index < argc; index++) {
    const word = optionAt(thread, index);
    if (word == WORD_NX && !(options & IF_PRESENT)) {
      options |= IF_ABSENT;
    } else if (word == WORD_XX && !(options & IF_ABSENT)) {
      options |= IF_PRESENT;
    } else if (word == WORD_KEEPTTL && !(options & EXPIRES)) {
      options |= NO_NEW_EXPIRY;
    } else if (index + 1 < argc && withExpiryOption(options, word) != 0) {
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
  // An expiry that stays has no event.
  if (options & NO_NEW_EXPIRY) thread.changeKind = CMD_MSET;
  const result = setPairs(thread, cell, 2, <u32>end, options, expiryMs);
  thread.changeKind = 0;
  return result;
}

/** Returns the number of keys in the first argument, or -1. */
function countOfKeys(thread: Thread): i64 {
  const from = argumentAt(thread, 1);
  const length = argumentLength(thread, 1);
  if (!isInteger(from, length)) return -1;
  const count = parsedInteger(from, length);
  return count > 0 && count <= i32.MAX_VALUE ? count : -1;
}

/** Sets the keys at the arguments from `first` to `end`, each with the value behind it. */
function setPairs(thread: Thread, cell: Cell, first: u32, end: u32, options: u32, expiryMs: i64): i32 {
  for (let index = first; index < end; index += 2) {
    if (!keyFits(argumentLength(thread, index))) return failKeyTooLong(thread);
    if (argumentLength(thread, index + 1) > header().valueBytesMax) return failValueTooLong(thread);
  }
  const shard = shardOfCell(cell);
  const started = startWrite(thread, shard);
  if (started != PROCEED) return started;
  if (options & (IF_ABSENT | IF_PRESENT) && !allMatch(thread, shard, cell, first, end, (options & IF_PRESENT) != 0)) {
    replyInteger(thread, 0);
    return PROCEED;
  }
  const before = shard.logEntries;
  const sequence = shard.sequence + 1;
  for (let index = first; index < end; index += 2) {
    touchKeys(thread, cell, index, 2, true);
    if (!setPair(thread, shard, cell, index, options, expiryMs, sequence)) {
      // If one key fails, the whole command fails. So the earlier keys are rolled back.
      rollbackEntries(thread, shard, before);
      return failOutOfMemory(thread);
    }
  }
  shard.sequence = sequence;
  if (options & COUNTS) replyInteger(thread, 1);
  else replyOk(thread);
  return PROCEED;
}

/** Whether each key exists, or none of them. */
function allMatch(thread: Thread, shard: Shard, cell: Cell, first: u32, end: u32, exists: bool): bool {
  for (let index = first; index < end; index += 2) {
    const key = argumentAt(thread, index);
    const length = argumentLength(thread, index);
    const slot = findForWriting(thread, shard, cell, hashKey(key, length), key, length);
    const isThere = slot != 0 && !isExpired(recordIn(slot), thread.nowMs);
    if (isThere != exists) return false;
  }
  return true;
}

function setPair(
  thread: Thread,
  shard: Shard,
  cell: Cell,
  index: u32,
  options: u32,
  expiry: i64,
  sequence: u64,
): bool {
  const key = argumentAt(thread, index);
  const length = argumentLength(thread, index);
  const hash = hashKey(key, length);
  const slot = findForWriting(thread, shard, cell, hash, key, length);
  let expiryMs = expiry;
  if (options & NO_NEW_EXPIRY && slot != 0 && !isExpired(recordIn(slot), thread.nowMs)) {
    expiryMs = expiryOrNone(recordIn(slot));
  }
  if (expiryMs >= 0 && expiryMs <= thread.nowMs) {
    if (slot != 0) putNothing(thread, shard, cell, hash, slot, sequence);
    return true;
  }
  const value = argumentAt(thread, index + 1);
  const bytes = argumentLength(thread, index + 1);
  return putKey(thread, shard, cell, hash, slot, key, length, value, bytes, expiryMs, sequence);
}
