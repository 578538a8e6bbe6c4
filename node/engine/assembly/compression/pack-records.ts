/**
 * Replaces records by copies with a compressed value. Nothing else about them changes, and readers can use the
 * old record until they leave their section. So this is no write: it has no version and is not replicated.
 * Every copy of a shard compresses its records by itself.
 *
 * As in compaction (twin/relocate.ts), the caller holds the mutex, and the shard has no unresolved batch.
 * Then both sides are equal, and the log refers to no record.
 */
import { COMPRESS_EAGERLY, EXCHANGED_VALUE_BYTES_MAX } from '../generated/constants';
import { exchangeWindow, textScratch, Thread } from '../arena-layout';
import { grossBytes } from '../memory/classes';
import { Cell, countersOf } from '../twin/cell';
import { findRecord, hashOfRecord, nextTable, recordAt, setRecordAt, Table } from '../twin/hash-table';
import { mayMoveMore, noteMovedBlob, noteMovedRecord } from '../twin/moved';
import { BLOCK, dictionaryOf, forgetPacked, packedHeaderBytes, packedLength, recordOfCodes } from '../twin/packed';
import {
  blobOf,
  expiryOrNone,
  footprint,
  FORM_INLINE,
  FORM_PACKED,
  FORM_POINTER,
  formOf,
  inlineLength,
  keyLength,
  keyOf,
  recordOfBytes,
  setVersion,
  valueBytes,
  valueFieldOf,
  valueLength,
  versionOf,
} from '../twin/record';
import { isCollection } from '../twin/record-type';
import { Side, tableOf } from '../twin/table-directory';
import { encode } from './dictionary';
import { caseOfDigits, NO_DIGITS, packDigits, packedDigitBytes } from './hex-digits';
import { encodeBlock } from './lz4-block';
import { Compression, DICTIONARIES } from './state';
import { toReference } from '../memory/references';

/** Shorter digits would save at most 4 bytes. */
const DIGITS_MIN: u32 = COMPRESS_EAGERLY ? 1 : 16;
export const VALUE_BYTES_MIN: u32 = COMPRESS_EAGERLY ? 1 : 64;
export const VALUE_BYTES_MAX: u32 = COMPRESS_EAGERLY ? 2048 : 4096;
/** Longer values become LZ4 blocks. They must fit into the exchange window for followers. */
const BLOCK_BYTES_MAX: u32 = EXCHANGED_VALUE_BYTES_MAX;
/** Where the table of `encodeBlock` begins in the window, behind the longest block. */
const TABLE: usize = 65536;
/** Bytes of values that a slice encodes. It takes about 0.3 ms, and holds the mutex of a shard. */
const SLICE_BYTES: u32 = 32768;

/** Bits of the form of a record: the mark of the last dictionary that didn't make it smaller. */
const MARK_SHIFT: u32 = 4;
const MARK_MASK: u32 = 0x30;

// @ts-ignore: decorator
@inline
function markOf(record: usize): u32 {
  return (<u32>load<u8>(record, 3) & MARK_MASK) >> MARK_SHIFT;
}

/**
 * A reader that notes its access at the same time can overwrite the mark. Then the next walk tries the record
 * again.
 */
function setMark(record: usize, mark: u32): void {
  store<u8>(record, <u8>((<u32>load<u8>(record, 3) & ~MARK_MASK) | (mark << MARK_SHIFT)), 3);
}

/** Returns the length of a string that compression can read. Integers and collections have 0. */
function lengthOfText(record: usize): u32 {
  if (isCollection(record)) return 0;
  const form = formOf(record);
  if (form == FORM_INLINE) return inlineLength(record);
  if (form == FORM_PACKED) return packedLength(record);
  return form == FORM_POINTER ? load<u32>(valueFieldOf(record)) : 0;
}

/** Whether a value has the right length for a dictionary. */
export function fitsDictionary(record: usize): bool {
  const length = lengthOfText(record);
  return length >= VALUE_BYTES_MIN && length <= VALUE_BYTES_MAX;
}

function usesDictionary(record: usize): bool {
  return formOf(record) == FORM_PACKED && dictionaryOf(record) < DICTIONARIES;
}

function isWorthTrying(state: Compression, record: usize): bool {
  if (usesDictionary(record)) return dictionaryOf(record) != state.number;
  if (markOf(record) == state.mark + 1) return false;
  // A new dictionary can be better for digits that repeat.
  if (formOf(record) == FORM_PACKED) return state.current != 0 && fitsDictionary(record);
  const length = lengthOfText(record);
  return length >= DIGITS_MIN && length <= BLOCK_BYTES_MAX;
}

/** Compresses the records of a table and its chain. Returns false if the slice is over. */
export function packTable(thread: Thread, state: Compression, cell: Cell, start: Table, other: Side): bool {
  let table = start;
  while (true) {
    const slots = table.groups << 4;
    for (let index: u32 = 0; index < slots; index++) {
      const record = recordAt(table, index);
      if (record == 0 || !isWorthTrying(state, record)) continue;
      if (!mayMoveMore(thread) || state.sliceBytes > SLICE_BYTES) return false;
      const copy = packRecord(thread, state, record);
      if (copy == 0) {
        if (!isWorthTrying(state, record)) continue;
        // There is no memory for a copy. Each slice would try the same records, and the walk would never end.
        state.skipped++;
        return true;
      }
      const hash = hashOfRecord(record);
      const slot = findRecord(tableOf(other, hash), hash, record);
      if (slot == 0) unreachable();
      countersOf(cell).bytes += <u64>footprint(copy) - footprint(record);
      state.walkedBytes += <f64>footprint(copy) - <f64>footprint(record);
      store<u32>(slot, toReference(copy));
      setRecordAt(table, index, copy);
      leaveRecord(thread, record);
    }
    if (table.next == 0) return true;
    table = nextTable(table);
  }
}

/** The old record is freed when its readers have left. */
function leaveRecord(thread: Thread, record: usize): void {
  if (formOf(record) == FORM_POINTER) noteMovedBlob(thread, blobOf(record), load<u32>(valueFieldOf(record)));
  if (formOf(record) == FORM_PACKED) forgetPacked(thread, record);
  noteMovedRecord(thread, record);
}

/** Returns a copy with a compressed value, or 0 if that isn't smaller or there is no memory. */
function packRecord(thread: Thread, state: Compression, record: usize): usize {
  const length = valueLength(record, textScratch(thread));
  const value = valueBytes(record, textScratch(thread));
  // Nobody uses the exchange window between two calls of JavaScript.
  const codes = exchangeWindow(thread);
  state.sliceBytes += length;
  const key = keyOf(record);
  const keyBytes = keyLength(record);
  const expiryMs = expiryOrNone(record);
  let number = length > VALUE_BYTES_MAX ? BLOCK : state.number;
  let coded = encodeValue(state, value, length, codes);
  const digitCase = number == BLOCK ? NO_DIGITS : caseOfDigits(value, length);
  if (digitCase != NO_DIGITS && (coded == 0 || packedDigitBytes(value, length) <= coded)) {
    number = digitCase;
    coded = packedDigitBytes(value, length);
    packDigits(value, length, codes);
  }
  const fieldAt = <u32>(valueFieldOf(record) - record);
  const isSmaller = grossBytes(fieldAt + packedHeaderBytes(number) + coded) < grossBytes(fieldAt + length);
  const isSame = formOf(record) == FORM_PACKED && dictionaryOf(record) == number;
  let copy: usize;
  if (coded != 0 && !isSame && (isSmaller || COMPRESS_EAGERLY)) {
    copy = recordOfCodes(thread, key, keyBytes, number, codes, coded, length, expiryMs, false);
    if (copy != 0 && number >= DICTIONARIES) setMark(copy, state.mark + 1);
  } else if (usesDictionary(record)) {
    // The old dictionary must become free, so this value is stored as it was written.
    copy = recordOfBytes(thread, key, keyBytes, value, length, expiryMs);
    if (copy != 0) setMark(copy, state.mark + 1);
  } else {
    setMark(record, state.mark + 1);
    return 0;
  }
  if (copy == 0) return 0;
  setVersion(copy, versionOf(record));
  // Keep the time of the last access.
  store<u16>(copy, load<u16>(record));
  store<u8>(copy, load<u8>(record, 2), 2);
  return copy;
}

/** Writes a block, or codes of the current dictionary. Returns their bytes, or 0 if neither suits the value. */
function encodeValue(state: Compression, value: usize, length: u32, codes: usize): u32 {
  const codedMax = COMPRESS_EAGERLY ? length * 2 + 3 : length;
  if (length > VALUE_BYTES_MAX) return encodeBlock(value, length, codes, codedMax, codes + TABLE);
  if (state.current == 0 || length < VALUE_BYTES_MIN) return 0;
  const coded = encode(state.current, value, length, codes, codedMax);
  state.seenBytes += length;
  state.seenCoded += coded == 0 ? length : coded;
  return coded;
}
