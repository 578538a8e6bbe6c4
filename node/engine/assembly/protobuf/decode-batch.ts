/**
 * Decodes a `rdb.v1.BatchRequest` (proto/rdb/v1/key_value.proto) to typed operations. It only accepts what ordinary
 * clients send all the time. JavaScript decodes other batches, and finds their errors.
 */
import { header, inputWindow, Thread } from '../arena-layout';
import {
  ENCODED_OPERATIONS_MAX,
  OP_APPEND,
  OP_GET,
  OP_INCREMENT,
  OP_SET,
  OP_TOUCH,
} from '../generated/constants';
import { copyBytes } from '../memory/bytes';
import {
  clearHead,
  HAS_EXPIRY,
  IF_ABSENT,
  IF_PRESENT,
  KEEP_EXPIRY,
  NO_EXPIRY,
  Operation,
  OPERATION_BYTES,
  padded,
} from '../operation-layout';
import { HAS_LENGTH, readVarint } from './read-varint';

// Tags: the number of a field times 8, and its wire type.
const BATCH_OPERATION: u64 = 10;
const BATCH_CONSISTENCY: u64 = 16;
const KEY: u64 = 10;
const VALUE: u64 = 18;
const GET_CONSISTENCY: u64 = 16;
const SET_EXPIRE_AFTER: u64 = 24;
const SET_EXPIRE_AT: u64 = 32;
const SET_KEEP_EXPIRY: u64 = 40;
const SET_CONDITION: u64 = 48;
const INCREMENT_BY: u64 = 16;
const TOUCH_EXPIRE_AFTER: u64 = 16;
const TOUCH_EXPIRE_AT: u64 = 24;
const TOUCH_REMOVE_EXPIRY: u64 = 32;

/** The highest value of `Consistency` that needs the leader. */
const LINEARIZABLE: u64 = 1;
/** Later times are errors, because JavaScript has no exact numbers for them. */
const TIME_MAX: i64 = 9007199254740991;

/**
 * Decodes the batch in [from, end) of the input window. The operations begin at the start of the window. Returns their
 * end, or 0 if JavaScript must decode the batch.
 */
export function decodeBatch(thread: Thread, from: usize, end: usize): usize {
  let to = inputWindow(thread);
  let operations: u32 = 0;
  thread.position = from;
  while (thread.position < end) {
    const source = <u32>(thread.position - from);
    const tag = readVarint(thread, end);
    const number = readVarint(thread, end);
    if (thread.position > end) return 0;
    if (tag == BATCH_CONSISTENCY) {
      // A field behind all operations also belongs to the rest of the batch, if the engine can't run all of it.
      if (number > LINEARIZABLE || thread.position < end) return 0;
      break;
    }
    if (tag != BATCH_OPERATION || number > end - thread.position) return 0;
    if (++operations > ENCODED_OPERATIONS_MAX) return 0;
    const next = decodeOperation(thread, thread.position + <usize>number, to, from);
    if (next == 0) return 0;
    changetype<Operation>(to).source = source;
    to = next;
  }
  return to;
}

/**
 * Decodes one operation, which ends at `end`, to the address `to`. Returns the end of the result, which is at most
 * `limit`, or 0.
 */
function decodeOperation(thread: Thread, end: usize, to: usize, limit: usize): usize {
  const request = readVarint(thread, end);
  const bytes = readVarint(thread, end);
  if (thread.position > end || (request & 7) != HAS_LENGTH || bytes != end - thread.position) return 0;
  // The fields have the order of `operationKinds`, from 1 on.
  const kind = (request >> 3) - 1;
  if (kind > OP_TOUCH || to + OPERATION_BYTES > limit) return 0;
  clearHead(to);
  const operation = changetype<Operation>(to);
  operation.kind = <u8>kind;
  if (kind == OP_INCREMENT) operation.by = 1;
  let key: usize = 0;
  let value: usize = 0;
  let last: u64 = 0;
  while (thread.position < end) {
    const tag = readVarint(thread, end);
    const number = readVarint(thread, end);
    // Ordinary clients send each field once, in ascending order.
    if (thread.position > end || tag <= last) return 0;
    last = tag;
    if ((tag & 7) != HAS_LENGTH) {
      if (!decodeOption(thread, operation, tag, number)) return 0;
      continue;
    }
    if (number > end - thread.position) return 0;
    if (tag == KEY) {
      key = thread.position;
      operation.keyLength = <u32>number;
    } else if (tag == VALUE && (kind == OP_SET || kind == OP_APPEND)) {
      value = thread.position;
      operation.valueLength = <u32>number;
    } else {
      return 0;
    }
    thread.position += <usize>number;
  }
  const keyLength = operation.keyLength;
  const valueLength = operation.valueLength;
  if (keyLength > header().keyBytesMax || valueLength > header().valueBytesMax) return 0;
  const next = to + OPERATION_BYTES + padded(keyLength + valueLength);
  if (next > limit) return 0;
  copyBytes(to + OPERATION_BYTES, key, keyLength);
  copyBytes(to + OPERATION_BYTES + keyLength, value, valueLength);
  return next;
}

/** Decodes a field that contains a number. Returns false if JavaScript must decode it. */
function decodeOption(thread: Thread, operation: Operation, tag: u64, number: u64): bool {
  const kind = operation.kind;
  if (kind == OP_GET) return tag == GET_CONSISTENCY && number <= LINEARIZABLE;
  if (kind == OP_INCREMENT) {
    operation.by = <i64>(number >> 1) ^ -<i64>(number & 1);
    return tag == INCREMENT_BY;
  }
  if (kind == OP_SET) {
    if (tag == SET_EXPIRE_AFTER) return expireAfter(thread, operation, number);
    if (tag == SET_EXPIRE_AT) return expireAt(operation, number);
    if (tag == SET_KEEP_EXPIRY) return replaceExpiry(operation, number != 0 ? KEEP_EXPIRY : 0);
    if (tag != SET_CONDITION || number > 2) return false;
    if (number != 0) operation.flags |= number == 1 ? IF_ABSENT : IF_PRESENT;
    return true;
  }
  if (kind != OP_TOUCH) return false;
  if (tag == TOUCH_EXPIRE_AFTER) return expireAfter(thread, operation, number);
  if (tag == TOUCH_EXPIRE_AT) return expireAt(operation, number);
  return tag == TOUCH_REMOVE_EXPIRY && replaceExpiry(operation, number != 0 ? NO_EXPIRY : 0);
}

function expireAfter(thread: Thread, operation: Operation, milliseconds: u64): bool {
  return milliseconds <= <u64>TIME_MAX && milliseconds > 0 && expireAt(operation, milliseconds + thread.nowMs);
}

function expireAt(operation: Operation, milliseconds: u64): bool {
  if (milliseconds == 0 || milliseconds > <u64>TIME_MAX) return false;
  operation.expiryMs = milliseconds;
  return replaceExpiry(operation, HAS_EXPIRY);
}

/** Returns false if the operation has another expiry. Only one field can be set. */
function replaceExpiry(operation: Operation, flag: u8): bool {
  if ((operation.flags & HAS_EXPIRY) != 0) return false;
  operation.flags |= flag;
  return true;
}
