/**
 * Encodes results of typed operations as a `rdb.v1.BatchResponse` (proto/rdb/v1/key_value.proto), in place. An encoded
 * result is never longer than its binary form, which has 40 bytes and the value.
 */
import { inputWindow, outputWindow, Thread } from '../arena-layout';
import {
  OP_APPEND,
  OP_DELETE,
  OP_GET,
  OP_INCREMENT,
  OP_SET,
  OP_TOUCH,
  STATUS_OK,
} from '../generated/constants';
import { copyBytes } from '../memory/bytes';
import {
  Operation,
  OPERATION_BYTES,
  padded,
  Result,
  RESULT_BYTES,
  RESULT_EXPIRY,
  RESULT_VERSION,
} from '../operation-layout';
import { shardAt } from '../twin/shard';

/** `BatchResponse.results`, with its wire type. */
const RESULTS: u8 = 10;
/** `OperationResult.get`. The other kinds of operations follow in their order. */
const FIRST_OUTCOME: u32 = 2;
/** A version in an answer: the generation of the shard, and the version of the key (node/grpc/tokens.ts). */
const VERSION_BYTES: u8 = 12;

/**
 * Encodes the results in the output window up to `thread.outputEnd`. The first one belongs to the operation at
 * `position`. Also writes the shard of each operation (u16) to the start of the input window, from index `index` on.
 * Returns the number of operations. `thread.length` is the length of all values together.
 */
export function encodeResults(thread: Thread, position: usize, index: u32): u32 {
  const window = outputWindow(thread);
  const end = window + thread.outputEnd;
  let from = window;
  let to = window;
  let operations: u32 = 0;
  thread.length = 0;
  while (from < end) {
    const operation = changetype<Operation>(position);
    const result = changetype<Result>(from);
    const next = from + RESULT_BYTES + padded(result.valueLength);
    const kind = operation.kind;
    position += OPERATION_BYTES + padded(operation.keyLength + operation.valueLength);
    // This overwrites only operations that were executed, because each is longer than its entry.
    store<u16>(inputWindow(thread) + ((<usize>index + operations) << 1), <u16>result.shard);
    thread.length += result.valueLength;
    to = encodeResult(kind, result, to);
    from = next;
    operations++;
  }
  thread.outputEnd = <u32>(to - window);
  return operations;
}

/** Encodes a result to the address `to`, at or before that of the result. Returns the end. */
function encodeResult(kind: u8, result: Result, to: usize): usize {
  const isOk = result.status == STATUS_OK;
  const valueLength = result.valueLength;
  const number = <u64>result.number;
  const expiryMs = <u64>result.expiryMs;
  const hasExpiry = (kind == OP_GET || kind == OP_TOUCH) && (result.flags & RESULT_EXPIRY) != 0;
  const hasVersion = isOk && (result.flags & RESULT_VERSION) != 0 && kind != OP_DELETE;
  const version = result.version;
  const generation = <u32>shardAt(result.shard).generation;
  const value = changetype<usize>(result) + RESULT_BYTES;

  // The first field of each outcome is a number.
  let first: u64 = isOk ? 1 : 0;
  if (kind == OP_INCREMENT) first = (number << 1) ^ <u64>(<i64>number >> 63);
  else if (kind == OP_APPEND) first = number;
  let bytes = first == 0 ? 0 : 1 + varintBytes(first);
  if (valueLength > 0) bytes += 1 + varintBytes(valueLength) + valueLength;
  if (hasVersion) bytes += 2 + VERSION_BYTES;
  if (hasExpiry) bytes += 1 + varintBytes(expiryMs);

  store<u8>(to, RESULTS);
  to = writeVarint(to + 1, 1 + varintBytes(bytes) + bytes);
  store<u8>(to, <u8>(((FIRST_OUTCOME + kind) << 3) | 2));
  to = writeVarint(to + 1, bytes);
  if (first != 0) {
    store<u8>(to, 8);
    to = writeVarint(to + 1, first);
  }
  if (valueLength > 0) {
    store<u8>(to, 18);
    to = writeVarint(to + 1, valueLength);
    copyBytes(to, value, valueLength);
    to += valueLength;
  }
  // The version is field 3 of the answers to Get and Touch, and field 2 of the others.
  if (kind == OP_GET) {
    if (hasVersion) to = writeVersion(to, 26, generation, version);
    return hasExpiry ? writeExpiry(to, 32, expiryMs) : to;
  }
  if (kind == OP_SET || kind == OP_INCREMENT || kind == OP_APPEND) {
    return hasVersion ? writeVersion(to, 18, generation, version) : to;
  }
  if (hasExpiry) to = writeExpiry(to, 16, expiryMs);
  return hasVersion ? writeVersion(to, 26, generation, version) : to;
}

function writeVersion(to: usize, tag: u8, generation: u32, version: u64): usize {
  store<u8>(to, tag);
  store<u8>(to, VERSION_BYTES, 1);
  store<u32>(to, bswap(generation), 2);
  store<u64>(to, bswap(version), 6);
  return to + 2 + VERSION_BYTES;
}

function writeExpiry(to: usize, tag: u8, expiryMs: u64): usize {
  store<u8>(to, tag);
  return writeVarint(to + 1, expiryMs);
}

// @ts-ignore: decorator
@inline
function varintBytes(value: u64): u32 {
  return (70 - <u32>clz(value | 1)) / 7;
}

function writeVarint(to: usize, value: u64): usize {
  while (value >= 128) {
    store<u8>(to++, <u8>value | 128);
    value >>= 7;
  }
  store<u8>(to++, <u8>value);
  return to;
}
