/** BITOP: AND, OR, XOR and NOT of whole values. */
import {
  BIT_SOURCES_MAX,
  MESSAGE_BIT_NOT_SOURCES,
  MESSAGE_BIT_NOT_SOURCES_LENGTH,
  MESSAGE_LONG_SOURCES,
  MESSAGE_LONG_SOURCES_LENGTH,
  MESSAGE_SYNTAX,
  MESSAGE_SYNTAX_LENGTH,
  WORD_AND,
  WORD_NOT,
  WORD_OR,
  WORD_XOR,
} from '../generated/constants';
import { header, otherScratch, textScratch, Thread } from '../arena-layout';
import { AND, combineBits, invertBits, OR, XOR } from '../memory/bits';
import { copyBytes } from '../memory/bytes';
import { hashKey } from '../memory/hash';
import { replyInteger } from '../resp/write-reply';
import { Cell, shardOfCell } from '../twin/cell';
import { dropBlob, makeBuffer, valueBytes, valueLength } from '../twin/record';
import { Shard } from '../twin/shard';
import { buildValue, putBuilt } from './changed-value';
import {
  cellOfArgument,
  countValueWork,
  fail,
  failCrossSlot,
  failKeyTooLong,
  failOutOfMemory,
  failWrongType,
  findForWriting,
  keyFits,
  liveRecordAt,
  PROCEED,
  sameSlot,
  startWrite,
} from './command-access';
import { argumentAt, argumentLength, optionAt } from './names';
import { putNothing } from './write';
import { isCollection } from '../twin/record-type';
import { toAddress, toReference } from '../memory/references';

const NOT: u32 = 3;
const UNKNOWN: u32 = 4;
const TARGET: u32 = 2;
const FIRST_SOURCE: u32 = 3;

function operationAt(thread: Thread, index: u32): u32 {
  const word = optionAt(thread, index);
  if (word == WORD_AND) return AND;
  if (word == WORD_OR) return OR;
  if (word == WORD_XOR) return XOR;
  return word == WORD_NOT ? NOT : UNKNOWN;
}

export function bitOperation(thread: Thread): i32 {
  const cell = cellOfArgument(thread, TARGET);
  const shard = shardOfCell(cell);
  if (!sameSlot(thread, TARGET, 1)) return failCrossSlot(thread);
  const operation = operationAt(thread, 1);
  if (operation == UNKNOWN) return fail(thread, MESSAGE_SYNTAX, MESSAGE_SYNTAX_LENGTH);
  if (operation == NOT && thread.argc != 4) {
    return fail(thread, MESSAGE_BIT_NOT_SOURCES, MESSAGE_BIT_NOT_SOURCES_LENGTH);
  }
  if (!keyFits(argumentLength(thread, TARGET))) return failKeyTooLong(thread);
  const started = startWrite(thread, shard);
  if (started != PROCEED) return started;

  const bytes = thread.argc << 2;
  const records = makeBuffer(thread, bytes);
  if (records == 0) return failOutOfMemory(thread);
  const done = operateOn(thread, shard, cell, operation, records);
  dropBlob(thread, records);
  return done;
}

/** `records`: room for a reference to the record of each source. */
function operateOn(thread: Thread, shard: Shard, cell: Cell, operation: u32, records: usize): i32 {
  let total: u32 = 0;
  let sum: u64 = 0;
  for (let index = FIRST_SOURCE; index < thread.argc; index++) {
    const record = findSource(thread, shard, cell, index);
    if (record != 0 && isCollection(record)) return failWrongType(thread);
    store<u32>(records + (<usize>index << 2), toReference(record));
    const bytes: u32 = record == 0 ? 0 : valueLength(record, textScratch(thread));
    total = max(total, bytes);
    sum += bytes;
  }
  if (sum > <u64>header().valueBytesMax * BIT_SOURCES_MAX) {
    return fail(thread, MESSAGE_LONG_SOURCES, MESSAGE_LONG_SOURCES_LENGTH);
  }
  countValueWork(thread, <u32>sum);
  if (!storeResult(thread, shard, cell, operation, total, records)) return failOutOfMemory(thread);
  replyInteger(thread, total);
  return PROCEED;
}

/** Returns the record of the source key at an argument, or 0. */
function findSource(thread: Thread, shard: Shard, cell: Cell, index: u32): usize {
  const key = argumentAt(thread, index);
  const length = argumentLength(thread, index);
  return liveRecordAt(thread, findForWriting(thread, shard, cell, hashKey(key, length), key, length));
}

/** An empty result removes the target. Returns false if there is no memory. */
function storeResult(
  thread: Thread,
  shard: Shard,
  cell: Cell,
  operation: u32,
  total: u32,
  records: usize,
): bool {
  const key = argumentAt(thread, TARGET);
  const length = argumentLength(thread, TARGET);
  const hash = hashKey(key, length);
  const slot = findForWriting(thread, shard, cell, hash, key, length);
  if (total == 0) {
    if (slot != 0) putNothing(thread, shard, cell, hash, slot, ++shard.sequence);
    return true;
  }
  const result = buildValue(thread, total);
  if (result == 0) return false;
  combineSources(thread, records, operation, result, total);
  return putBuilt(thread, shard, cell, hash, slot, key, length, result, total, -1);
}

// @ts-ignore: decorator
@inline
function sourceIn(records: usize, index: u32): usize {
  return toAddress(load<u32>(records + (<usize>index << 2)));
}

function combineSources(
  thread: Thread,
  records: usize,
  operation: u32,
  result: usize,
  total: u32,
): void {
  const scratch = textScratch(thread);
  const first = sourceIn(records, FIRST_SOURCE);
  const firstBytes: u32 = first == 0 ? 0 : valueLength(first, scratch);
  const firstValue = first == 0 ? 0 : valueBytes(first, scratch);
  if (operation == NOT) {
    invertBits(result, firstValue, <usize>firstBytes);
    return;
  }
  // The first two sources are combined at once. It would take longer to copy the first one before.
  let index = FIRST_SOURCE + 1;
  let written = firstBytes;
  if (index == thread.argc) {
    copyBytes(result, firstValue, firstBytes);
  } else {
    const second = sourceIn(records, index++);
    const secondBytes: u32 = second == 0 ? 0 : valueLength(second, otherScratch(thread));
    const secondValue = second == 0 ? 0 : valueBytes(second, otherScratch(thread));
    written = min(firstBytes, secondBytes);
    combineBits(operation, result, firstValue, secondValue, written);
    if (operation != AND) {
      const longer = firstBytes > secondBytes ? firstValue : secondValue;
      copyBytes(result + written, longer + written, max(firstBytes, secondBytes) - written);
      written = max(firstBytes, secondBytes);
    }
  }
  memory.fill(result + written, 0, total - written);
  // Behind this length, the result of AND contains only zeros.
  let live = operation == AND ? written : total;
  for (; index < thread.argc; index++) {
    const record = sourceIn(records, index);
    const bytes: u32 = record == 0 ? 0 : valueLength(record, scratch);
    const value = record == 0 ? 0 : valueBytes(record, scratch);
    combineBits(operation, result, result, value, min(bytes, live));
    if (bytes < live && operation == AND) {
      memory.fill(result + bytes, 0, live - bytes);
      live = bytes;
    }
  }
}
