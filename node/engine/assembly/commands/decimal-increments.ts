/** INCRBYFLOAT. */
import {
  MESSAGE_NOT_A_FLOAT,
  MESSAGE_NOT_A_FLOAT_LENGTH,
  MESSAGE_NOT_FINITE,
  MESSAGE_NOT_FINITE_LENGTH,
  STOP_OUTPUT_FULL,
} from '../generated/constants';
import { textScratch, Thread } from '../arena-layout';
import { hashKey } from '../memory/hash';
import {
  addLongDouble,
  DECIMAL_BYTES_MAX,
  formatDecimal,
  LongDouble,
  WORK_BYTES,
} from '../resp/long-double';
import { writeBulk } from '../resp/write-reply';
import { shardOfCell } from '../twin/cell';
import { expiryOrNone, isExpired, valueBytes, valueLength } from '../twin/record';
import {
  cellOfArgument,
  fail,
  failKeyTooLong,
  failOutOfMemory,
  failWrongType,
  findForWriting,
  keyFits,
  PROCEED,
  startWrite,
} from './command-access';
import { countDecimalWork, parseAndCount } from './decimal-work';
import { argumentAt, argumentLength } from './names';
import { setKey } from './write';
import { isCollection } from '../twin/record-type';
import { recordIn } from '../twin/hash-table';

/** The free part of the output window contains two numbers, the text of the sum, and work memory. */
const SUM_AT: u32 = DECIMAL_BYTES_MAX + 64;
const WORK_AT: u32 = SUM_AT + 64;
const TEXT_AT: u32 = WORK_AT + WORK_BYTES;
const ROOM: u32 = TEXT_AT + DECIMAL_BYTES_MAX;

export function incrementByFloat(thread: Thread): i32 {
  const key = argumentAt(thread, 1);
  const length = argumentLength(thread, 1);
  if (!keyFits(length)) return failKeyTooLong(thread);
  if (thread.out + ROOM > thread.outLimit) return STOP_OUTPUT_FULL;
  const cell = cellOfArgument(thread, 1);
  const shard = shardOfCell(cell);
  const started = startWrite(thread, shard);
  if (started != PROCEED) return started;
  const hash = hashKey(key, length);
  const slot = findForWriting(thread, shard, cell, hash, key, length);
  const free = (thread.out + 7) & ~7;
  const sum = changetype<LongDouble>(free + SUM_AT);
  const increment = changetype<LongDouble>(free + SUM_AT + 32);
  const work = free + WORK_AT;
  let expiryMs: i64 = -1;
  let isNumber: bool = true;
  if (slot != 0 && !isExpired(recordIn(slot), thread.nowMs)) {
    const record = recordIn(slot);
    if (isCollection(record)) return failWrongType(thread);
    expiryMs = expiryOrNone(record);
    const bytes = valueLength(record, textScratch(thread));
    isNumber = parseAndCount(thread, valueBytes(record, textScratch(thread)), bytes, sum, work);
  } else {
    memory.fill(changetype<usize>(sum), 0, offsetof<LongDouble>());
  }
  if (!isNumber || !parseAndCount(thread, argumentAt(thread, 2), argumentLength(thread, 2), increment, work)) {
    return fail(thread, MESSAGE_NOT_A_FLOAT, MESSAGE_NOT_A_FLOAT_LENGTH);
  }
  if (!addLongDouble(sum, increment)) return fail(thread, MESSAGE_NOT_FINITE, MESSAGE_NOT_FINITE_LENGTH);
  countDecimalWork(thread, sum);
  const text = free + TEXT_AT;
  const bytes = formatDecimal(text, sum, work);
  if (!setKey(thread, shard, cell, hash, slot, key, length, text, bytes, expiryMs)) {
    return failOutOfMemory(thread);
  }
  thread.out += writeBulk(thread.out, text, bytes);
  return PROCEED;
}
