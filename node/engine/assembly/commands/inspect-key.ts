/**
 * OBJECT and MEMORY USAGE. Other subcommands, and those with a wrong number of arguments, return to
 * JavaScript.
 */
import {
  MESSAGE_ENCODING_INTEGER,
  MESSAGE_ENCODING_INTEGER_LENGTH,
  MESSAGE_ENCODING_RAW,
  MESSAGE_ENCODING_RAW_LENGTH,
  MESSAGE_ENCODING_SHORT,
  MESSAGE_ENCODING_SHORT_LENGTH,
  MESSAGE_NO_FREQUENCY,
  MESSAGE_NO_FREQUENCY_LENGTH,
  MESSAGE_NO_IDLE_TIME,
  MESSAGE_NO_IDLE_TIME_LENGTH,
  MESSAGE_SYNTAX,
  MESSAGE_SYNTAX_LENGTH,
  STOP_CALL,
  WORD_ENCODING,
  WORD_FREQ,
  WORD_IDLETIME,
  WORD_REFCOUNT,
  WORD_SAMPLES,
  WORD_USAGE,
  WORD_VERSION,
  WORD_WATCHED,
} from '../generated/constants';
import { textScratch, Thread } from '../arena-layout';
import { countsUses, idleSeconds, usesOf } from '../eviction/access-bits';
import { mayAnswer } from '../gate';
import { hashKey } from '../memory/hash';
import { isInteger, parsedInteger } from '../resp/numbers';
import { replyInteger, replyNull, replyText } from '../resp/write-reply';
import { watchedNumber } from '../transactions/watch';
import { shardOfCell } from '../twin/cell';
import { footprint, isExpired, valueBytes, valueLength, versionOf } from '../twin/record';
import { findSlot } from '../twin/table-directory';
import { cellOfArgument, fail, parkRead, PROCEED, sideToRead, startRead } from './command-access';
import { failNotAnInteger } from './increments';
import { argumentAt, argumentLength, optionAt } from './names';
import { bytesOfPages } from '../collections/page-records';
import { isCollection, isLarge } from '../twin/record-type';
import { replyCollectionEncoding } from '../collections/object-encoding';
import { recordIn } from '../twin/hash-table';

/** Redis stores strings up to this length together with their object. */
const SHORT_BYTES_MAX: u32 = 44;
/** Each of the two sides of the index has a control byte and a reference for a key. */
const INDEX_BYTES: u32 = 10;

/** A reader of the key at argument 2 that doesn't count as an access. */
export function object(thread: Thread): i32 {
  const word = optionAt(thread, 1);
  const isKnown = asksForProperty(thread) || (thread.argc == 3 && word == WORD_WATCHED);
  return isKnown ? inspect(thread, word) : STOP_CALL;
}

/** Whether the current OBJECT command reads a property of a key. Only these forms can be in a transaction. */
export function asksForProperty(thread: Thread): bool {
  if (thread.argc != 3) return false;
  const word = optionAt(thread, 1);
  return word == WORD_ENCODING || word == WORD_FREQ || word == WORD_IDLETIME || word == WORD_REFCOUNT || word == WORD_VERSION;
}

export function memoryUsage(thread: Thread): i32 {
  if (optionAt(thread, 1) != WORD_USAGE || thread.argc < 3) return STOP_CALL;
  for (let index: u32 = 3; index < thread.argc; index += 2) {
    if (optionAt(thread, index) != WORD_SAMPLES || index + 1 == thread.argc) {
      return fail(thread, MESSAGE_SYNTAX, MESSAGE_SYNTAX_LENGTH);
    }
    const from = argumentAt(thread, index + 1);
    const length = argumentLength(thread, index + 1);
    if (!isInteger(from, length)) return failNotAnInteger(thread);
    if (parsedInteger(from, length) < 0) return fail(thread, MESSAGE_SYNTAX, MESSAGE_SYNTAX_LENGTH);
  }
  return inspect(thread, WORD_USAGE);
}

function inspect(thread: Thread, word: u64): i32 {
  const cell = cellOfArgument(thread, 2);
  const shard = shardOfCell(cell);
  const started = startRead(thread, shard);
  if (started != PROCEED) return started;
  const key = argumentAt(thread, 2);
  const length = argumentLength(thread, 2);
  const side = sideToRead(thread, shard, cell);
  thread.pageSide = changetype<usize>(side);
  const slot = findSlot(side, hashKey(key, length), key, length);
  const record: usize = slot == 0 ? 0 : recordIn(slot);
  const isThere = record != 0 && !isExpired(record, thread.nowMs);
  const start = thread.out;
  let result = PROCEED;
  if (word == WORD_WATCHED) replyInteger(thread, watchedNumber(thread, side, key, length));
  else if (isThere) result = replyProperty(thread, record, word);
  else replyNull(thread);
  if (mayAnswer(thread, shard)) return result;
  thread.out = start;
  return parkRead(thread, shard);
}

function replyProperty(thread: Thread, record: usize, word: u64): i32 {
  if (word == WORD_FREQ) {
    if (!countsUses(thread)) return fail(thread, MESSAGE_NO_FREQUENCY, MESSAGE_NO_FREQUENCY_LENGTH);
    replyInteger(thread, usesOf(thread, record));
  } else if (word == WORD_ENCODING && isCollection(record)) {
    replyCollectionEncoding(thread, record);
  } else if (word == WORD_ENCODING) {
    const length = valueLength(record, textScratch(thread));
    if (isInteger(valueBytes(record, textScratch(thread)), length)) {
      replyText(thread, MESSAGE_ENCODING_INTEGER, MESSAGE_ENCODING_INTEGER_LENGTH);
    } else if (length <= SHORT_BYTES_MAX) {
      replyText(thread, MESSAGE_ENCODING_SHORT, MESSAGE_ENCODING_SHORT_LENGTH);
    } else {
      replyText(thread, MESSAGE_ENCODING_RAW, MESSAGE_ENCODING_RAW_LENGTH);
    }
  } else if (word == WORD_IDLETIME) {
    if (countsUses(thread)) return fail(thread, MESSAGE_NO_IDLE_TIME, MESSAGE_NO_IDLE_TIME_LENGTH);
    replyInteger(thread, idleSeconds(thread, record));
  } else if (word == WORD_REFCOUNT) {
    replyInteger(thread, 1);
  } else if (word == WORD_VERSION) {
    replyInteger(thread, versionOf(record));
  } else {
    replyInteger(thread, footprint(record) + INDEX_BYTES + (isLarge(record) ? bytesOfPages(record) : 0));
  }
  return PROCEED;
}
