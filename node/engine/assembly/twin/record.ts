/**
 * Records. A record contains the key and the value of one key, for both sides of a twin. It never
 * changes, except for its access bits. A write makes a new record. Only SETBIT changes one, if its own script or
 * transaction has made it (commands/bits.ts).
 *
 *    0  u32  access (24 bits, relaxed, eviction/access-bits.ts) | form (8 bits)
 *    4  u48  version: the shard's sequence of the write
 *   10  u8   length of the key; 255: a u32 before the key contains the length and the database
 *            (memory/key-length.ts)
 *   11  u8   length of an inline value, or of an integer in bytes
 *   12  [i64 expiry, ms since the epoch]  [u32 length of the key]  key  value field
 *
 * The value field contains a short value itself, or an integer of 1, 2, 4 or 8 bytes. For a long value, it
 * contains the length, the first four bytes and a reference to a blob. packed.ts describes compressed
 * values, and record-type.ts the values that are no strings.
 *
 * A blob begins with the number of its references and its length. Records that differ only in the
 * expiry can share it. A pin also counts as a reference, so a pinned blob outlives its record. A
 * blob in its own run also contains the hash and the cell of its key (blob-runs.ts).
 *
 * Compaction can replace the blob of a record by a copy. So a reader, which doesn't hold the mutex,
 * must load the reference only once.
 */
import { INLINE_VALUE_BYTES_MAX } from '../generated/constants';
import { KIND_BUFFERS, KIND_RECORDS, Thread } from '../arena-layout';
import { allocate, free } from '../memory/allocator';
import { copyBytes, equalBytes } from '../memory/bytes';
import { CLASSED_MAX, grossBytes } from '../memory/classes';
import { hashKey } from '../memory/hash';
import { hasDatabase, keyBytesOf } from '../memory/key-length';
import { toAddress, toReference } from '../memory/references';
import { markMovable, mayUseReserve } from '../memory/runs';
import { writeInteger } from '../resp/numbers';
import { cellOfKey, idOfCell } from './cell';
import { copyPacked, forgetPacked, packedFieldBytes, packedLength, unpackValue } from './packed';
import { FLAG_COLLECTION, fullTypeOf, setType } from './record-type';

const HEADER_BYTES: u32 = 12;
const FORM_MASK: u32 = 3;
export const FORM_INLINE: u32 = 0;
export const FORM_POINTER: u32 = 1;
export const FORM_INTEGER: u32 = 2;
export const FORM_PACKED: u32 = 3;
/** The header doesn't contain the length of the value field of these forms. */
const HAS_LENGTH: u32 = 1;
const FLAG_EXPIRES: u32 = 8;
const POINTER_FIELD_BYTES: u32 = 12;
/** The reference count and the length precede a blob. In its own run, hash and shard precede them. */
export const BLOB_HEADER_BYTES: u32 = 8;
export const RUN_HEADER_BYTES: u32 = 24;

/** Length of the header of a blob with `length` bytes. */
// @ts-ignore: decorator
@inline
export function blobHeader(length: u32): u32 {
  return length + BLOB_HEADER_BYTES > CLASSED_MAX ? RUN_HEADER_BYTES : BLOB_HEADER_BYTES;
}

// @ts-ignore: decorator
@inline
export function formOf(record: usize): u32 {
  return <u32>load<u8>(record, 3) & FORM_MASK;
}
// @ts-ignore: decorator
@inline
export function versionOf(record: usize): u64 {
  return load<u64>(record, 2) >> 16;
}
// @ts-ignore: decorator
@inline
export function expires(record: usize): bool {
  return (<u32>load<u8>(record, 3) & FLAG_EXPIRES) != 0;
}
/** Absolute milliseconds. The record must have an expiry. */
// @ts-ignore: decorator
@inline
export function expiryOf(record: usize): i64 {
  return load<i64>(record, 12);
}
/** Absolute milliseconds, or -1 if there is no expiry. */
// @ts-ignore: decorator
@inline
export function expiryOrNone(record: usize): i64 {
  return expires(record) ? expiryOf(record) : -1;
}
// @ts-ignore: decorator
@inline
export function isExpired(record: usize, nowMs: i64): bool {
  return expires(record) && expiryOf(record) <= nowMs;
}
// @ts-ignore: decorator
@inline
function keyStart(record: usize): usize {
  return (
    record +
    HEADER_BYTES +
    (<u32>load<u8>(record, 3) & FLAG_EXPIRES) +
    (load<u8>(record, 10) == 255 ? 4 : 0)
  );
}
/** Length of the key, with its database. */
// @ts-ignore: decorator
@inline
export function keyLength(record: usize): u32 {
  const short = <u32>load<u8>(record, 10);
  if (short != 255) return short;
  return load<u32>(record + HEADER_BYTES + (<u32>load<u8>(record, 3) & FLAG_EXPIRES));
}
// @ts-ignore: decorator
@inline
export function keyOf(record: usize): usize {
  return keyStart(record);
}
// @ts-ignore: decorator
@inline
export function valueFieldOf(record: usize): usize {
  return keyStart(record) + keyBytesOf(keyLength(record));
}
// @ts-ignore: decorator
@inline
export function hasKey(record: usize, key: usize, length: u32): bool {
  return keyLength(record) == length && equalBytes(keyStart(record), key, keyBytesOf(length));
}
/** Whether the record belongs to another database than 0. The record must not be internal. */
// @ts-ignore: decorator
@inline
export function isInDatabase(record: usize): bool {
  return load<u8>(record, 10) == 255 && hasDatabase(keyLength(record));
}

// @ts-ignore: decorator
@inline
export function integerOf(record: usize): i64 {
  const field = valueFieldOf(record);
  const bytes = load<u8>(record, 11);
  if (bytes == 1) return <i64>load<i8>(field);
  if (bytes == 2) return <i64>load<i16>(field);
  if (bytes == 4) return <i64>load<i32>(field);
  return load<i64>(field);
}
/** Whether a record contains a short string itself. So no collection is inline. */
// @ts-ignore: decorator
@inline
export function isInline(record: usize): bool {
  return (<u32>load<u8>(record, 3) & (FORM_MASK | FLAG_COLLECTION)) == FORM_INLINE;
}
// @ts-ignore: decorator
@inline
export function inlineLength(record: usize): u32 {
  return load<u8>(record, 11);
}
// @ts-ignore: decorator
@inline
export function blobOf(record: usize): usize {
  return toAddress(load<u32>(valueFieldOf(record), 8));
}

/**
 * `valueLength` returns the length of the value, and `valueBytes` its address. Call them in this
 * order: an integer is written to `scratch` as text, and a compressed value is unpacked there. So `scratch` is
 * `textScratch` or `otherScratch`.
 */
// @ts-ignore: decorator
@inline
export function valueLength(record: usize, scratch: usize): u32 {
  const form = formOf(record);
  if (form == FORM_INLINE) return load<u8>(record, 11);
  if (form == FORM_POINTER) return load<u32>(valueFieldOf(record));
  if (form == FORM_PACKED) return packedLength(record);
  return writeInteger(scratch, integerOf(record));
}
// @ts-ignore: decorator
@inline
export function valueBytes(record: usize, scratch: usize): usize {
  const form = formOf(record);
  if (form == FORM_INLINE) return valueFieldOf(record);
  if (form == FORM_POINTER) return blobOf(record);
  if (form == FORM_PACKED) unpackValue(record, scratch);
  return scratch;
}

/** Must be called after the first bytes of a long value have changed. Only the writer knows the record. */
export function notePrefix(record: usize): void {
  store<u32>(valueFieldOf(record), load<u32>(blobOf(record)), 4);
}

/** Makes a blob with one reference. The caller fills it. Returns 0 if there is no memory. */
export function makeBlob(thread: Thread, length: u32, kind: i32, must: bool = false): usize {
  const before = blobHeader(length);
  const block = allocate(thread, length + before, kind, must);
  if (block == 0) return 0;
  const blob = block + before;
  store<u32>(blob - 8, 1);
  store<u32>(blob - 4, length | (kind == KIND_BUFFERS ? 0x80000000 : 0));
  if (before == RUN_HEADER_BYTES) noteElements(blob, 0);
  return blob;
}

/** Makes a blob for the work or the reply of a command, even if the budget is used up. Returns 0 if there is no memory. */
export function makeBuffer(thread: Thread, length: u32): usize {
  return makeBlob(thread, length, KIND_BUFFERS, mayUseReserve(length));
}

/** The header of a blob in its own run has room for the number of elements of a collection (0: unknown). */
export function elementsInHeader(blob: usize): u32 {
  return load<u32>(blob - 12);
}
export function noteElements(blob: usize, elements: u32): void {
  store<u32>(blob - 12, elements);
}

/** Whether a record has a long value that no other record and no pin refers to. */
export function hasOwnBlob(record: usize): bool {
  return formOf(record) == FORM_POINTER && atomic.load<u32>(blobOf(record) - 8) == 1;
}

export function holdBlob(blob: usize): void {
  atomic.add<u32>(blob - 8, 1);
}

/** Releases one reference of a blob. The last one frees it. */
export function dropBlob(thread: Thread, blob: usize): void {
  if (atomic.sub<u32>(blob - 8, 1) != 1) return;
  const word = load<u32>(blob - 4);
  const length = word & 0x7fffffff;
  const before = blobHeader(length);
  free(thread, blob - before, length + before, word & 0x80000000 ? KIND_BUFFERS : KIND_RECORDS);
}

// @ts-ignore: decorator
@inline
function integerBytes(value: i64): u32 {
  if (value == <i64>(<i8>value)) return 1;
  if (value == <i64>(<i16>value)) return 2;
  return value == <i64>(<i32>value) ? 4 : 8;
}

/**
 * Makes the header and the key of a record whose value field has `fieldBytes`. Returns 0 if there is no
 * memory.
 */
// @ts-ignore: decorator
@inline
export function makeRecord(
  thread: Thread,
  form: u32,
  expiryMs: i64,
  key: usize,
  length: u32,
  fieldBytes: u32,
  must: bool,
): usize {
  const extra: u32 = (expiryMs >= 0 ? 8 : 0) + (length >= 255 ? 4 : 0);
  const keyBytes = keyBytesOf(length);
  const record = allocate(thread, HEADER_BYTES + extra + keyBytes + fieldBytes, KIND_RECORDS, must);
  if (record == 0) return 0;
  const flags = form | (expiryMs >= 0 ? FLAG_EXPIRES : 0);
  store<u32>(record, (flags << 24) | thread.accessClock);
  let at = record + HEADER_BYTES;
  if (expiryMs >= 0) {
    store<i64>(at, expiryMs);
    at += 8;
  }
  if (length >= 255) {
    store<u8>(record, 255, 10);
    store<u32>(at, length);
    at += 4;
  } else {
    store<u8>(record, <u8>length, 10);
  }
  copyBytes(at, key, keyBytes);
  return record;
}

/**
 * Makes the most frequent kind of record: a short key, a short value and no expiry. Returns 0 if
 * there is no memory.
 */
// @ts-ignore: decorator
@inline
export function recordOfShort(
  thread: Thread,
  key: usize,
  length: u32,
  value: usize,
  bytes: u32,
  must: bool = false,
): usize {
  const record = allocate(thread, HEADER_BYTES + length + bytes, KIND_RECORDS, must);
  if (record == 0) return 0;
  store<u32>(record, (FORM_INLINE << 24) | thread.accessClock);
  store<u16>(record, <u16>(length | (bytes << 8)), 10);
  copyBytes(record + HEADER_BYTES, key, length);
  copyBytes(record + HEADER_BYTES + length, value, bytes);
  return record;
}

/**
 * Makes a record with a copy of the value. The caller sets the version (`setVersion`). Returns 0 if
 * there is no memory.
 */
export function recordOfBytes(
  thread: Thread,
  key: usize,
  length: u32,
  value: usize,
  bytes: u32,
  expiryMs: i64,
  must: bool = false,
): usize {
  if (bytes <= INLINE_VALUE_BYTES_MAX) {
    const record = makeRecord(thread, FORM_INLINE, expiryMs, key, length, bytes, must);
    if (record == 0) return 0;
    store<u8>(record, <u8>bytes, 11);
    copyBytes(valueFieldOf(record), value, bytes);
    return record;
  }
  const blob = makeBlob(thread, bytes, KIND_RECORDS, must);
  if (blob == 0) return 0;
  copyBytes(blob, value, bytes);
  const record = recordOfBlob(thread, key, length, blob, bytes, expiryMs, must);
  if (record == 0) dropBlob(thread, blob);
  return record;
}

/**
 * Makes a record that takes over the caller's reference to the blob. Returns 0 if there is no
 * memory. The caller then keeps the reference.
 */
export function recordOfBlob(
  thread: Thread,
  key: usize,
  length: u32,
  blob: usize,
  bytes: u32,
  expiryMs: i64,
  must: bool,
): usize {
  const fieldBytes = POINTER_FIELD_BYTES;
  const record = makeRecord(thread, FORM_POINTER, expiryMs, key, length, fieldBytes, must);
  if (record == 0) return 0;
  store<u8>(record, 0, 11);
  const field = valueFieldOf(record);
  store<u32>(field, bytes);
  store<u32>(field, bytes >= 4 ? load<u32>(blob) : 0, 4);
  store<u32>(field, toReference(blob), 8);
  if (blobHeader(bytes) == RUN_HEADER_BYTES) nameOwner(blob, key, length);
  return record;
}

function nameOwner(blob: usize, key: usize, length: u32): void {
  const run = blob - RUN_HEADER_BYTES;
  store<u64>(run, hashKey(key, length));
  store<u32>(run, idOfCell(cellOfKey(key, length)), 8);
  markMovable(run);
}

export function recordOfInteger(
  thread: Thread,
  key: usize,
  length: u32,
  value: i64,
  expiryMs: i64,
  must: bool,
): usize {
  const bytes = integerBytes(value);
  const record = makeRecord(thread, FORM_INTEGER, expiryMs, key, length, bytes, must);
  if (record == 0) return 0;
  store<u8>(record, <u8>bytes, 11);
  const field = valueFieldOf(record);
  if (bytes == 1) store<u8>(field, <u8>value);
  else if (bytes == 2) store<u16>(field, <u16>value);
  else if (bytes == 4) store<u32>(field, <u32>value);
  else store<u64>(field, <u64>value);
  return record;
}

/**
 * Makes a record with the same key and value, but another expiry (-1: none). A long value is
 * shared. Returns 0 if there is no memory.
 */
export function recordWithExpiry(thread: Thread, from: usize, expiryMs: i64, must: bool): usize {
  return recordLike(thread, keyOf(from), keyLength(from), from, expiryMs, must);
}

/**
 * Makes a record with the same value, for a key of the same cell. A long value is shared. Returns 0 if
 * there is no memory.
 */
export function recordLike(
  thread: Thread,
  key: usize,
  length: u32,
  from: usize,
  expiryMs: i64,
  must: bool,
): usize {
  const record = stringLike(thread, key, length, from, expiryMs, must);
  if (record != 0) setType(record, fullTypeOf(from));
  return record;
}

function stringLike(thread: Thread, key: usize, length: u32, from: usize, expiryMs: i64, must: bool): usize {
  const form = formOf(from);
  if (form == FORM_INTEGER) {
    return recordOfInteger(thread, key, length, integerOf(from), expiryMs, must);
  }
  if (form == FORM_POINTER) {
    const blob = blobOf(from);
    const bytes = load<u32>(valueFieldOf(from));
    const record = recordOfBlob(thread, key, length, blob, bytes, expiryMs, must);
    if (record != 0) holdBlob(blob);
    return record;
  }
  if (form == FORM_PACKED) return copyPacked(thread, key, length, from, expiryMs, must);
  const bytes = <u32>load<u8>(from, 11);
  const record = makeRecord(thread, FORM_INLINE, expiryMs, key, length, bytes, must);
  if (record == 0) return 0;
  store<u8>(record, <u8>bytes, 11);
  copyBytes(valueFieldOf(record), valueFieldOf(from), bytes);
  return record;
}

// @ts-ignore: decorator
@inline
export function setVersion(record: usize, version: u64): void {
  store<u32>(record, <u32>version, 4);
  store<u16>(record, <u16>(version >> 32), 8);
}

/** Length of the record without its blob. */
// @ts-ignore: decorator
@inline
export function ownBytes(record: usize): u32 {
  const form = formOf(record);
  let fieldBytes = <u32>load<u8>(record, 11);
  if (form == FORM_POINTER) fieldBytes = POINTER_FIELD_BYTES;
  else if (form == FORM_PACKED) fieldBytes = packedFieldBytes(record);
  return <u32>(valueFieldOf(record) - record) + fieldBytes;
}

/** Bytes that a key and its value occupy, for the statistics of the shard. */
// @ts-ignore: decorator
@inline
export function footprint(record: usize): u32 {
  let bytes = grossBytes(ownBytes(record));
  if (formOf(record) == FORM_POINTER) {
    const length = load<u32>(valueFieldOf(record));
    bytes += grossBytes(length + blobHeader(length));
  }
  return bytes;
}

/**
 * Whether two records certainly occupy the same number of bytes: form, expiry and both lengths are
 * equal.
 */
// @ts-ignore: decorator
@inline
export function sameShape(a: usize, b: usize): bool {
  return (
    !(formOf(a) & HAS_LENGTH) &&
    load<u8>(a, 3) == load<u8>(b, 3) &&
    load<u8>(a, 10) != 255 &&
    load<u16>(a, 10) == load<u16>(b, 10)
  );
}

/** Loads the header of a long value. Returns a number that the caller must use, or the compiler removes the load. */
// @ts-ignore: decorator
@inline
export function touchBlob(record: usize): u32 {
  return formOf(record) == FORM_POINTER ? load<u32>(blobOf(record) - 8) : 0;
}

export function freeRecord(thread: Thread, record: usize): void {
  const bytes = ownBytes(record);
  const form = formOf(record);
  if (form == FORM_POINTER) dropBlob(thread, blobOf(record));
  else if (form == FORM_PACKED) forgetPacked(thread, record);
  free(thread, record, bytes, KIND_RECORDS);
}
