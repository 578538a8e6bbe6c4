/** PFADD, PFCOUNT, PFMERGE. The format of the values is described in hyperloglog/registers.ts. */
import {
  HYPER_LOG_LOGS_MAX,
  MESSAGE_CORRUPTED_HYPER_LOG_LOG,
  MESSAGE_CORRUPTED_HYPER_LOG_LOG_LENGTH,
  MESSAGE_NOT_A_HYPER_LOG_LOG,
  MESSAGE_NOT_A_HYPER_LOG_LOG_LENGTH,
  MESSAGE_TOO_MANY_HYPER_LOG_LOGS,
  MESSAGE_TOO_MANY_HYPER_LOG_LOGS_LENGTH,
} from '../generated/constants';
import { mayAnswer } from '../gate';
import { KIND_BUFFERS, textScratch, Thread } from '../arena-layout';
import { COUNTS_BYTES, estimateElements } from '../hyperloglog/estimate';
import {
  DENSE,
  denseRegister,
  encodingOf,
  hashElement,
  isHyperLogLog,
  mergeDense,
  rankOfHash,
  registerOfHash,
  REGISTERS,
  storedEstimate,
} from '../hyperloglog/registers';
import { MALFORMED, mergeSparse } from '../hyperloglog/sparse';
import {
  beginSketch,
  beginUnion,
  CHANGED,
  dropSketch,
  NO_MEMORY,
  putSketch,
  raiseRegister,
} from '../hyperloglog/sketch';
import { allocate, free } from '../memory/allocator';
import { hashKey } from '../memory/hash';
import { mayUseReserve } from '../memory/runs';
import { replyInteger, replyOk } from '../resp/write-reply';
import { countReads } from '../engine-counters';
import { expiryOrNone, valueBytes, valueLength } from '../twin/record';
import { shardOfCell } from '../twin/cell';
import {
  cellOfArgument,
  fail,
  failCrossSlot,
  failKeyTooLong,
  failOutOfMemory,
  failWrongType,
  findForWriting,
  keyFits,
  liveRecordAt,
  lookUp,
  parkRead,
  PROCEED,
  sameSlot,
  sideToRead,
  startRead,
  startWrite,
} from './command-access';
import { argumentAt, argumentLength } from './names';
import { isCollection } from '../twin/record-type';

/** From this number of elements on, unpacked registers save more time than they cost. */
const MANY_ELEMENTS: u32 = 64;
const UNPACKED_BYTES: u32 = REGISTERS + COUNTS_BYTES;
/** Unpacking or counting registers takes as long as this number of arguments. */
const UNPACKING_WORK: u32 = 8;

const NOT_A_HYPER_LOG_LOG: i32 = -4;
const NOT_A_STRING: i32 = -5;

function failWith(thread: Thread, reason: i32): i32 {
  if (reason == NO_MEMORY) return failOutOfMemory(thread);
  if (reason == NOT_A_STRING) return failWrongType(thread);
  if (reason == NOT_A_HYPER_LOG_LOG) {
    return fail(thread, MESSAGE_NOT_A_HYPER_LOG_LOG, MESSAGE_NOT_A_HYPER_LOG_LOG_LENGTH);
  }
  return fail(thread, MESSAGE_CORRUPTED_HYPER_LOG_LOG, MESSAGE_CORRUPTED_HYPER_LOG_LOG_LENGTH);
}

/** Returns memory for unpacked registers, which are all 0. Returns 0 if there is no memory. */
function makeRegisters(thread: Thread): usize {
  const registers = allocate(thread, UNPACKED_BYTES, KIND_BUFFERS, mayUseReserve(UNPACKED_BYTES));
  if (registers != 0) memory.fill(registers, 0, REGISTERS);
  return registers;
}

// @ts-ignore: decorator
@inline
function freeRegisters(thread: Thread, registers: usize): void {
  if (registers != 0) free(thread, registers, UNPACKED_BYTES, KIND_BUFFERS);
}

function isSketch(thread: Thread, record: usize): bool {
  if (isCollection(record)) return false;
  const scratch = textScratch(thread);
  const bytes = valueLength(record, scratch);
  return isHyperLogLog(valueBytes(record, scratch), bytes);
}

// @ts-ignore: decorator
@inline
function whyNoSketch(record: usize): i32 {
  return isCollection(record) ? NOT_A_STRING : NOT_A_HYPER_LOG_LOG;
}

/** Raises unpacked registers to those of a record. Returns CHANGED, or why that is impossible. */
function mergeRecord(thread: Thread, registers: usize, record: usize): i32 {
  if (!isSketch(thread, record)) return whyNoSketch(record);
  thread.work += UNPACKING_WORK;
  const scratch = textScratch(thread);
  const value = valueBytes(record, scratch);
  if (encodingOf(value) == DENSE) mergeDense(registers, value);
  else if (!mergeSparse(registers, 0, value, valueLength(record, scratch))) return MALFORMED;
  return CHANGED;
}

export function addElements(thread: Thread): i32 {
  const key = argumentAt(thread, 1);
  const length = argumentLength(thread, 1);
  if (!keyFits(length)) return failKeyTooLong(thread);
  const cell = cellOfArgument(thread, 1);
  const shard = shardOfCell(cell);
  const started = startWrite(thread, shard);
  if (started != PROCEED) return started;
  const hash = hashKey(key, length);
  const slot = findForWriting(thread, shard, cell, hash, key, length);
  const record = liveRecordAt(thread, slot);
  if (record != 0 && !isSketch(thread, record)) return failWith(thread, whyNoSketch(record));
  const first = record == 0 ? 2 : firstNews(thread, record);
  if (record != 0 && first == thread.argc) {
    replyInteger(thread, 0);
    return PROCEED;
  }
  const begun = beginSketch(thread, record);
  if (begun != CHANGED) return failWith(thread, begun);
  const added = raiseAll(thread, first, record);
  if (added < 0) {
    dropSketch(thread);
    return failWith(thread, added);
  }
  if (added == 0 && record != 0) {
    dropSketch(thread);
  } else {
    const expiryMs = record == 0 ? -1 : expiryOrNone(record);
    if (!putSketch(thread, shard, cell, hash, slot, key, length, expiryMs)) return failOutOfMemory(thread);
  }
  replyInteger(thread, added > 0 || record == 0 ? 1 : 0);
  return PROCEED;
}

/**
 * Returns the first argument that changes a dense value, so that it is only copied if it changes. Of a sparse
 * value, it returns the first element.
 */
function firstNews(thread: Thread, record: usize): u32 {
  const value = valueBytes(record, textScratch(thread));
  if (encodingOf(value) != DENSE) return 2;
  let index: u32 = 2;
  for (; index < thread.argc; index++) {
    const hash = hashElement(argumentAt(thread, index), argumentLength(thread, index));
    if (denseRegister(value, registerOfHash(hash)) < rankOfHash(hash)) break;
  }
  return index;
}

/** Adds the elements from argument `first` on. Returns the number of changes, or why it failed. */
function raiseAll(thread: Thread, first: u32, record: usize): i32 {
  let registers: usize = 0;
  if (thread.argc - first > MANY_ELEMENTS) {
    registers = makeRegisters(thread);
    if (registers == 0) return NO_MEMORY;
    const merged = record == 0 ? CHANGED : mergeRecord(thread, registers, record);
    if (merged != CHANGED) {
      freeRegisters(thread, registers);
      return merged;
    }
  }
  let changes = 0;
  for (let index = first; index < thread.argc; index++) {
    const hash = hashElement(argumentAt(thread, index), argumentLength(thread, index));
    const register = registerOfHash(hash);
    const rank = rankOfHash(hash);
    if (registers != 0) {
      if (load<u8>(registers + register) >= rank) continue;
      store<u8>(registers + register, <u8>rank);
    }
    const raised = raiseRegister(thread, register, rank);
    if (raised < 0) {
      freeRegisters(thread, registers);
      return raised;
    }
    changes += raised;
  }
  freeRegisters(thread, registers);
  return changes;
}

function failTooMany(thread: Thread): i32 {
  return fail(thread, MESSAGE_TOO_MANY_HYPER_LOG_LOGS, MESSAGE_TOO_MANY_HYPER_LOG_LOGS_LENGTH);
}

export function countElements(thread: Thread): i32 {
  const cell = cellOfArgument(thread, 1);
  const shard = shardOfCell(cell);
  if (!sameSlot(thread, 1, 1)) return failCrossSlot(thread);
  if (thread.argc > HYPER_LOG_LOGS_MAX + 1) return failTooMany(thread);
  const started = startRead(thread, shard);
  if (started != PROCEED) return started;
  const side = sideToRead(thread, shard, cell);
  let registers: usize = 0;
  let misses: u32 = 0;
  let count: i64 = 0;
  let failure: i32 = CHANGED;
  for (let index: u32 = 1; index < thread.argc && failure == CHANGED; index++) {
    const key = argumentAt(thread, index);
    const length = argumentLength(thread, index);
    const record = lookUp(thread, shard, side, hashKey(key, length), key, length);
    if (record == 0) {
      misses++;
      continue;
    }
    if (thread.argc == 2 && isSketch(thread, record)) {
      count = storedEstimate(valueBytes(record, textScratch(thread)));
      if (count >= 0) break;
    }
    if (registers == 0) registers = makeRegisters(thread);
    failure = registers == 0 ? NO_MEMORY : mergeRecord(thread, registers, record);
  }
  if (registers != 0 && failure == CHANGED) {
    thread.work += UNPACKING_WORK;
    count = estimateElements(registers);
  }
  freeRegisters(thread, registers);
  if (!mayAnswer(thread, shard)) return parkRead(thread, shard);
  countReads(thread, thread.argc - 1, misses);
  if (failure != CHANGED) return failWith(thread, failure);
  replyInteger(thread, count);
  return PROCEED;
}

export function mergeSketches(thread: Thread): i32 {
  const key = argumentAt(thread, 1);
  const length = argumentLength(thread, 1);
  const cell = cellOfArgument(thread, 1);
  const shard = shardOfCell(cell);
  if (!sameSlot(thread, 1, 1)) return failCrossSlot(thread);
  if (thread.argc > HYPER_LOG_LOGS_MAX + 1) return failTooMany(thread);
  if (!keyFits(length)) return failKeyTooLong(thread);
  const started = startWrite(thread, shard);
  if (started != PROCEED) return started;
  const registers = makeRegisters(thread);
  if (registers == 0) return failOutOfMemory(thread);
  let anyDense = false;
  let result: i32 = CHANGED;
  for (let index: u32 = 1; index < thread.argc && result == CHANGED; index++) {
    const source = argumentAt(thread, index);
    const bytes = argumentLength(thread, index);
    const record = liveRecordAt(thread, findForWriting(thread, shard, cell, hashKey(source, bytes), source, bytes));
    if (record == 0) continue;
    result = mergeRecord(thread, registers, record);
    if (result == CHANGED && encodingOf(valueBytes(record, textScratch(thread))) == DENSE) anyDense = true;
  }
  if (result == CHANGED) {
    const hash = hashKey(key, length);
    const slot = findForWriting(thread, shard, cell, hash, key, length);
    const record = liveRecordAt(thread, slot);
    const expiryMs = record == 0 ? -1 : expiryOrNone(record);
    result = beginUnion(thread, record, registers, anyDense);
    if (result == CHANGED && !putSketch(thread, shard, cell, hash, slot, key, length, expiryMs)) result = NO_MEMORY;
  }
  freeRegisters(thread, registers);
  if (result != CHANGED) return failWith(thread, result);
  replyOk(thread);
  return PROCEED;
}
