/** Runs typed operations, for gRPC. operation-layout.ts describes their binary form. */
import {
  COPIED_VALUE_BYTES_MAX,
  OP_APPEND,
  OP_DELETE,
  OP_GET,
  OP_INCREMENT,
  OP_SET,
  OP_TOUCH,
  OUTPUT_WINDOW_BYTES,
  PARK_BUSY,
  PARK_MEMORY,
  STATUS_CONDITION_FAILED,
  STATUS_NOT_AN_INTEGER,
  STATUS_NOT_ENOUGH_IN_SYNC,
  STATUS_NOT_FOUND,
  STATUS_NOT_LEADER,
  STATUS_OK,
  STATUS_OUT_OF_MEMORY,
  STATUS_OVERFLOW,
  STATUS_PARK,
  STATUS_TOO_LARGE,
  STATUS_VERSION_MISMATCH,
  STATUS_WRONG_TYPE,
  STOP_CALL,
  STOP_DONE,
  STOP_OUTPUT_FULL,
  STOP_PARK,
} from './generated/constants';
import { findAgain, findForWriting, lookUp, sideToRead } from './commands/command-access';
import {
  ADDED,
  addToKey,
  AT_END,
  NOT_AN_INTEGER,
  OVERFLOW,
  overwriteValue,
  OVERWRITTEN,
  putExpiry,
  putNothing,
  setKey,
  TOO_LONG,
  WRONG_TYPE,
} from './commands/write';
import { awaitShard } from './control';
import { awaitsEviction } from './eviction/memory-need';
import {
  admitRead,
  admitWrite,
  LED_ELSEWHERE,
  MAY_RUN,
  mayAnswer,
  NOT_SERVING,
  parkReasonOf,
  TOO_FEW_REPLICAS,
  waitForWriter,
} from './gate';
import { header, outputWindow, textScratch, Thread } from './arena-layout';
import { copyBytes } from './memory/bytes';
import { hashKey } from './memory/hash';
import {
  ANY_REPLICA,
  clearHead,
  HAS_EXPIRY,
  IF_ABSENT,
  IF_PRESENT,
  IF_VERSION,
  KEEP_EXPIRY,
  NO_EXPIRY,
  Operation,
  OPERATION_BYTES,
  padded,
  Result,
  RESULT_BYTES,
  RESULT_EXPIRY,
  RESULT_NUMBER,
  RESULT_VALUE,
  RESULT_VERSION,
} from './operation-layout';
import { Cell, cellOfKey, shardOfCell, sideOf } from './twin/cell';
import { findSlot, Side, tableOf } from './twin/table-directory';
import {
  blobOf,
  dropBlob,
  expiryOrNone,
  FORM_POINTER,
  formOf,
  holdBlob,
  isExpired,
  valueBytes,
  valueLength,
  versionOf,
} from './twin/record';
import { countOperation, countReads } from './engine-counters';
import { hasRoomToReport } from './twin/gather';
import { commandOfOperation } from './twin/key-events';
import { enterSection, leaveSection } from './twin/sections';
import {
  addressOfShard,
  idOfShard,
  Shard,
} from './twin/shard';
import { hiddenSide, publishHeld, shouldPublish } from './twin/twin';
import { isCollection } from './twin/record-type';
import { toAddress, toReference } from './memory/references';
import { resumeTime, stopReadTime } from './twin/renewals';
import { recordIn } from './twin/hash-table';

/**
 * Runs the operations in [start, end), and writes their results to the output window. `onlyPlain`: returns STOP_CALL
 * before an operation that fails, waits or has a long value. It has no effect then, and can run again.
 */
export function executeOperations(thread: Thread, start: usize, end: usize, onlyPlain: bool): i32 {
  const window = outputWindow(thread);
  thread.base = start;
  thread.position = start;
  thread.end = end;
  thread.out = window;
  thread.outLimit = window + OUTPUT_WINDOW_BYTES;
  thread.committedPosition = start;
  thread.committedOut = window;
  thread.armed = 0;
  let patient = true;
  while (true) {
    enterSection(thread);
    const stop = runOperations(thread, patient, onlyPlain);
    leaveSection(thread);
    if (!publishHeld(thread)) {
      dropPins(thread.committedOut, thread.out, thread);
      thread.position = thread.committedPosition;
      thread.out = thread.committedOut;
      continue;
    }
    thread.committedPosition = thread.position;
    thread.committedOut = thread.out;
    // If the report is full, the rest needs another call.
    const ends = stop == STOP_OUTPUT_FULL || stop == STOP_CALL || !hasRoomToReport(thread);
    if (stop == STOP_PARK && !ends) {
      // Wait only once. After that, operations of busy shards have the status `park`.
      const shard = changetype<Shard>(thread.shardAddress);
      patient = waitForWriter(thread, shard) == MAY_RUN;
      continue;
    }
    if (ends || thread.position >= thread.end) {
      thread.consumed = <u32>(thread.position - thread.base);
      thread.outputEnd = <u32>(thread.out - window);
      if (stop == STOP_CALL) return STOP_CALL;
      return thread.position >= thread.end ? STOP_DONE : STOP_OUTPUT_FULL;
    }
  }
}

/** Releases the pins of results that were rolled back. */
function dropPins(from: usize, to: usize, thread: Thread): void {
  let at = from;
  while (at < to) {
    const result = changetype<Result>(at);
    if (result.pinned != 0) dropBlob(thread, toAddress(result.pinned));
    at += RESULT_BYTES + (result.pinned != 0 ? 0 : padded(result.valueLength));
  }
}

function runOperations(thread: Thread, patient: bool, onlyPlain: bool): i32 {
  while (thread.position < thread.end) {
    if (thread.out + RESULT_BYTES + COPIED_VALUE_BYTES_MAX + 16 > thread.outLimit) {
      return STOP_OUTPUT_FULL;
    }
    const operation = changetype<Operation>(thread.position);
    const result = changetype<Result>(thread.out);
    clearHead(thread.out);
    const key = thread.position + OPERATION_BYTES;
    const cell = cellOfKey(key, operation.keyLength);
    const shard = shardOfCell(cell);
    result.shard = idOfShard(shard);
    let status = runOperation(thread, shard, cell, operation, result, key);
    if (status == STATUS_OUT_OF_MEMORY && awaitsEviction()) {
      result.reason = PARK_MEMORY;
      status = STATUS_PARK;
    }
    if (status == STATUS_PARK) {
      if (patient && result.reason == PARK_BUSY) {
        thread.shardAddress = addressOfShard(shard);
        return STOP_PARK;
      }
      if (onlyPlain) return STOP_CALL;
      if (requestWakeUp(thread, shard, result.reason == PARK_BUSY)) continue;
      result.number = thread.seen;
    }
    if (onlyPlain && !isPlain(status, result)) {
      if (result.pinned != 0) dropBlob(thread, toAddress(result.pinned));
      return STOP_CALL;
    }
    result.status = <u8>status;
    thread.out += RESULT_BYTES + (result.pinned != 0 ? 0 : padded(result.valueLength));
    thread.position += OPERATION_BYTES + padded(operation.keyLength + operation.valueLength);
    // Later operations of the same shard must not overtake this one, so the call ends here.
    if (status == STATUS_PARK) return STOP_OUTPUT_FULL;
    if (shouldPublish(thread)) return STOP_DONE;
  }
  return STOP_DONE;
}

/** Whether protobuf/encode-results.ts can encode a result. */
function isPlain(status: i32, result: Result): bool {
  if (status == STATUS_OK) return result.pinned == 0;
  return status == STATUS_NOT_FOUND || status == STATUS_CONDITION_FAILED;
}

/**
 * Requests a wake-up, once in a call. Returns true if the caller must try again, so that it doesn't
 * miss a change in between.
 */
function requestWakeUp(thread: Thread, shard: Shard, forMutex: bool): bool {
  if (thread.armed == addressOfShard(shard)) return false;
  thread.armed = addressOfShard(shard);
  thread.seen = awaitShard(shard, forMutex);
  return true;
}

/** Turns a refusal of the gate into a status. */
function refuseOperation(result: Result, reason: i32): i32 {
  if (reason == LED_ELSEWHERE) return STATUS_NOT_LEADER;
  if (reason == TOO_FEW_REPLICAS) return STATUS_NOT_ENOUGH_IN_SYNC;
  result.reason = parkReasonOf(reason);
  return STATUS_PARK;
}

function runOperation(
  thread: Thread,
  shard: Shard,
  cell: Cell,
  operation: Operation,
  result: Result,
  key: usize,
): i32 {
  const length = operation.keyLength;
  if (length > header().keyBytesMax || operation.valueLength > header().valueBytesMax) {
    return STATUS_TOO_LARGE;
  }
  const kind = operation.kind;
  const flags = operation.flags;
  const reads = kind == OP_GET || (kind == OP_TOUCH && !(flags & (HAS_EXPIRY | NO_EXPIRY)));
  const anyReplica = kind == OP_GET && (flags & ANY_REPLICA) != 0;
  const reason = reads ? admitRead(thread, shard, anyReplica) : admitWrite(thread, shard);
  if (reason != MAY_RUN) return refuseOperation(result, reason);
  countOperation(thread, shard);
  const hash = hashKey(key, length);
  if (reads) {
    stopReadTime(thread, shard);
    const status = readOperation(thread, shard, cell, operation, result, key, hash);
    resumeTime(thread);
    return status;
  }
  thread.command = commandOfOperation(kind, (flags & KEEP_EXPIRY) != 0);
  if (kind == OP_SET) return setOperation(thread, shard, cell, operation, result, key, hash);
  if (kind == OP_DELETE) return deleteOperation(thread, shard, cell, operation, result, key, hash);
  if (kind == OP_TOUCH) return touchOperation(thread, shard, cell, operation, result, key, hash);
  const value = key + length;
  if (kind == OP_INCREMENT) {
    const added = addToKey(thread, shard, cell, key, length, operation.by);
    if (added == WRONG_TYPE) return STATUS_WRONG_TYPE;
    if (added == NOT_AN_INTEGER) return STATUS_NOT_AN_INTEGER;
    if (added == OVERFLOW) return STATUS_OVERFLOW;
    if (added != ADDED) return STATUS_OUT_OF_MEMORY;
    result.number = thread.number;
  } else if (kind == OP_APPEND) {
    const done = overwriteValue(thread, shard, cell, key, length, AT_END, value, operation.valueLength);
    if (done == WRONG_TYPE) return STATUS_WRONG_TYPE;
    if (done == TOO_LONG) return STATUS_TOO_LARGE;
    if (done != OVERWRITTEN) return STATUS_OUT_OF_MEMORY;
    result.number = thread.length;
  }
  result.flags |= RESULT_NUMBER;
  describeKey(result, recordIn(findAgain(shard, cell, hash, key, length)));
  return STATUS_OK;
}

/** Adds the current version and expiry of the key to the result. */
function describeKey(result: Result, record: usize): void {
  result.version = versionOf(record);
  result.flags |= RESULT_VERSION;
  const expiryMs = expiryOrNone(record);
  if (expiryMs < 0) return;
  result.expiryMs = expiryMs;
  result.flags |= RESULT_EXPIRY;
}

/**
 * An absent key has the version of the last removal in its table. This is never older than its own
 * removal. An expired record counts too, because it was a change since all earlier versions.
 */
function absentVersion(side: Side, hash: u64, key: usize, length: u32): u64 {
  const removal = tableOf(side, hash).removal;
  const slot = findSlot(side, hash, key, length);
  return slot == 0 ? removal : max(removal, versionOf(recordIn(slot)));
}

function describeAbsent(side: Side, result: Result, hash: u64, key: usize, length: u32): void {
  result.version = absentVersion(side, hash, key, length);
  result.flags |= RESULT_VERSION;
}

function readOperation(
  thread: Thread,
  shard: Shard,
  cell: Cell,
  operation: Operation,
  result: Result,
  key: usize,
  hash: u64,
): i32 {
  const side = sideToRead(thread, shard, cell);
  const record = lookUp(thread, shard, side, hash, key, operation.keyLength);
  if (record == 0) describeAbsent(side, result, hash, key, operation.keyLength);
  else describeKey(result, record);
  if (!mayAnswer(thread, shard)) return refuseOperation(result, NOT_SERVING);
  // Typed reads have no row in the command table. `countReads` subtracts one key for each call, so
  // count two.
  countReads(thread, 2, record == 0 ? 1 : 0);
  if (record == 0) return STATUS_NOT_FOUND;
  if (operation.kind == OP_GET) {
    if (isCollection(record)) return STATUS_WRONG_TYPE;
    giveValue(thread, result, record);
  }
  // If the leadership ended while the value was copied, the value must not be returned.
  if (mayAnswer(thread, shard)) return STATUS_OK;
  if (result.pinned != 0) dropBlob(thread, toAddress(result.pinned));
  result.pinned = 0;
  result.valueLength = 0;
  return refuseOperation(result, NOT_SERVING);
}

function giveValue(thread: Thread, result: Result, record: usize): void {
  const scratch = textScratch(thread);
  const length = valueLength(record, scratch);
  result.flags |= RESULT_VALUE;
  result.valueLength = length;
  if (length > COPIED_VALUE_BYTES_MAX && formOf(record) == FORM_POINTER) {
    const blob = blobOf(record);
    holdBlob(blob);
    result.pinned = toReference(blob);
    return;
  }
  copyBytes(thread.out + RESULT_BYTES, valueBytes(record, scratch), length);
}

function setOperation(
  thread: Thread,
  shard: Shard,
  cell: Cell,
  operation: Operation,
  result: Result,
  key: usize,
  hash: u64,
): i32 {
  const length = operation.keyLength;
  const flags = operation.flags;
  const slot = findForWriting(thread, shard, cell, hash, key, length);
  let old: usize = slot == 0 ? 0 : recordIn(slot);
  if (old != 0 && isExpired(old, thread.nowMs)) old = 0;
  if (flags & IF_VERSION && !isVersion(shard, cell, operation, hash, key, old)) {
    if (old != 0) describeKey(result, old);
    else describeAbsent(sideToRead(thread, shard, cell), result, hash, key, operation.keyLength);
    return STATUS_VERSION_MISMATCH;
  }
  if ((flags & IF_ABSENT && old != 0) || (flags & IF_PRESENT && old == 0)) {
    if (old != 0) describeKey(result, old);
    else describeAbsent(sideToRead(thread, shard, cell), result, hash, key, operation.keyLength);
    return STATUS_CONDITION_FAILED;
  }
  let expiryMs: i64 = -1;
  if (flags & HAS_EXPIRY) expiryMs = max<i64>(operation.expiryMs, 0);
  else if (flags & KEEP_EXPIRY && old != 0) expiryMs = expiryOrNone(old);
  const value = key + length;
  const bytes = operation.valueLength;
  if (!setKey(thread, shard, cell, hash, slot, key, length, value, bytes, expiryMs)) {
    return STATUS_OUT_OF_MEMORY;
  }
  const stored = findAgain(shard, cell, hash, key, length);
  if (stored != 0) describeKey(result, recordIn(stored));
  else describeAbsent(sideToRead(thread, shard, cell), result, hash, key, operation.keyLength);
  return STATUS_OK;
}

/**
 * Whether a key still has the version that the client has read. For an absent key, this is the
 * version of the last removal in its table, or 0. If it hasn't changed, no key of the table was
 * removed since.
 */
function isVersion(
  shard: Shard,
  cell: Cell,
  operation: Operation,
  hash: u64,
  key: usize,
  record: usize,
): bool {
  if (record != 0) return versionOf(record) == operation.version;
  return absentVersion(sideOf(cell, hiddenSide(shard)), hash, key, operation.keyLength) <= operation.version;
}

function deleteOperation(
  thread: Thread,
  shard: Shard,
  cell: Cell,
  operation: Operation,
  result: Result,
  key: usize,
  hash: u64,
): i32 {
  const slot = findForWriting(thread, shard, cell, hash, key, operation.keyLength);
  if (slot == 0 || isExpired(recordIn(slot), thread.nowMs)) {
    describeAbsent(sideToRead(thread, shard, cell), result, hash, key, operation.keyLength);
    return STATUS_NOT_FOUND;
  }
  if (operation.flags & IF_VERSION && versionOf(recordIn(slot)) != operation.version) {
    describeKey(result, recordIn(slot));
    return STATUS_VERSION_MISMATCH;
  }
  const sequence = shard.sequence + 1;
  putNothing(thread, shard, cell, hash, slot, sequence);
  shard.sequence = sequence;
  result.version = sequence;
  result.flags |= RESULT_VERSION;
  return STATUS_OK;
}

function touchOperation(
  thread: Thread,
  shard: Shard,
  cell: Cell,
  operation: Operation,
  result: Result,
  key: usize,
  hash: u64,
): i32 {
  const slot = findForWriting(thread, shard, cell, hash, key, operation.keyLength);
  if (slot == 0 || isExpired(recordIn(slot), thread.nowMs)) {
    describeAbsent(sideToRead(thread, shard, cell), result, hash, key, operation.keyLength);
    return STATUS_NOT_FOUND;
  }
  const sequence = shard.sequence + 1;
  const expiryMs = operation.flags & NO_EXPIRY ? -1 : max<i64>(operation.expiryMs, 0);
  if (expiryMs >= 0 && expiryMs <= thread.nowMs) {
    putNothing(thread, shard, cell, hash, slot, sequence);
    shard.sequence = sequence;
    describeAbsent(sideToRead(thread, shard, cell), result, hash, key, operation.keyLength);
    return STATUS_OK;
  }
  if (expiryMs == expiryOrNone(recordIn(slot))) {
    describeKey(result, recordIn(slot));
    return STATUS_OK;
  }
  if (!putExpiry(thread, shard, cell, hash, slot, expiryMs, sequence)) return STATUS_OUT_OF_MEMORY;
  shard.sequence = sequence;
  describeKey(result, recordIn(findAgain(shard, cell, hash, key, operation.keyLength)));
  return STATUS_OK;
}
