/** GETDEL and GETEX (EX PX EXAT PXAT PERSIST). GETSET is in set.ts. */
import {
  MESSAGE_SYNTAX,
  MESSAGE_SYNTAX_LENGTH,
  STOP_OUTPUT_FULL,
  WORD_PERSIST,
} from '../generated/constants';
import { Thread } from '../arena-layout';
import { countMiss } from '../engine-counters';
import { hashKey } from '../memory/hash';
import { replyNull } from '../resp/write-reply';
import { shardOfCell } from '../twin/cell';
import { expires, isExpired } from '../twin/record';
import {
  cellOfArgument,
  fail,
  failOutOfMemory,
  failWrongType,
  findForWriting,
  PROCEED,
  REPLIED,
  replyValue,
  startWrite,
  valueHasRoom,
} from './command-access';
import { EXPIRES, expiryInArgument, NO_NEW_EXPIRY, withExpiryOption } from './expiry-options';
import { argumentAt, argumentLength, optionAt } from './names';
import { changeExpiry, putNothing } from './write';
import { isCollection } from '../twin/record-type';
import { recordIn } from '../twin/hash-table';

const DELETES: u32 = 1;

export function getAndDelete(thread: Thread): i32 {
  return getAndChange(thread, DELETES, 0);
}

export function getAndExpire(thread: Thread): i32 {
  const argc = thread.argc;
  let options: u32 = 0;
  let expiryArgument: u32 = 0;
  for (let index: u32 = 2; index < argc; index++) {
    const word = optionAt(thread, index);
    if (word == WORD_PERSIST && !(options & EXPIRES)) {
      options |= NO_NEW_EXPIRY;
    } else if (index + 1 < argc && withExpiryOption(options, word) != 0) {
      options = withExpiryOption(options, word);
      expiryArgument = ++index;
    } else {
      return fail(thread, MESSAGE_SYNTAX, MESSAGE_SYNTAX_LENGTH);
    }
  }
  return getAndChange(thread, options, expiryArgument);
}

function getAndChange(thread: Thread, options: u32, expiryArgument: u32): i32 {
  const cell = cellOfArgument(thread, 1);
  const shard = shardOfCell(cell);
  const started = startWrite(thread, shard);
  if (started != PROCEED) return started;
  const key = argumentAt(thread, 1);
  const length = argumentLength(thread, 1);
  const hash = hashKey(key, length);
  const slot = findForWriting(thread, shard, cell, hash, key, length);
  const record: usize = slot == 0 ? 0 : recordIn(slot);
  if (record == 0 || isExpired(record, thread.nowMs)) {
    countMiss(thread);
    replyNull(thread);
    return PROCEED;
  }
  if (isCollection(record)) return failWrongType(thread);
  // As in Redis, the time is only checked if the key exists.
  let expiryMs: i64 = -1;
  if (options & EXPIRES) {
    expiryMs = expiryInArgument(thread, expiryArgument, options);
    if (expiryMs < 0) return REPLIED;
  }
  // If the value doesn't fit, the output must be sent before anything changes.
  if (!valueHasRoom(thread, record)) return STOP_OUTPUT_FULL;
  if (options & DELETES) {
    const sequence = shard.sequence + 1;
    putNothing(thread, shard, cell, hash, slot, sequence);
    shard.sequence = sequence;
  } else if (options & EXPIRES || (options & NO_NEW_EXPIRY && expires(record))) {
    if (!changeExpiry(thread, shard, cell, hash, slot, expiryMs)) return failOutOfMemory(thread);
  }
  // The record exists until this batch is published.
  return replyValue(thread, record);
}
