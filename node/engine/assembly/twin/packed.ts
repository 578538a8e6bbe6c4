/**
 * Records with a compressed value. The value field contains the highest bits of the value's length (5 bits),
 * the number of the dictionary (3 bits), the length of the codes (u16), and the codes
 * (compression/dictionary.ts). The header contains the lowest 8 bits of the value's length.
 *
 * A longer value has the number `BLOCK`. Then the codes are an LZ4 block (compression/lz4-block.ts), and a byte
 * with two more bits of the value's length precedes them. Hexadecimal digits have two numbers of their own
 * (compression/hex-digits.ts).
 *
 * Only compression makes such records, as copies of others (compression/pack-records.ts). All other code gets
 * the original bytes from `valueBytes`.
 */
import { Thread } from '../arena-layout';
import { decode } from '../compression/dictionary';
import { unpackDigits } from '../compression/hex-digits';
import { decodeBlock } from '../compression/lz4-block';
import { DICTIONARIES, dictionaryAt, notePacked, noteUnpacked } from '../compression/state';
import { copyBytes, equalBytes } from '../memory/bytes';
import { FORM_PACKED, makeRecord, valueFieldOf } from './record';

export const BLOCK: u32 = 7;

/** Bytes of the value field before the codes. */
// @ts-ignore: decorator
@inline
export function packedHeaderBytes(number: u32): u32 {
  return number == BLOCK ? 4 : 3;
}

// @ts-ignore: decorator
@inline
export function packedLength(record: usize): u32 {
  const field = valueFieldOf(record);
  const head = <u32>load<u8>(field);
  const low = <u32>load<u8>(record, 11) | ((head & 31) << 8);
  return head >> 5 == BLOCK ? low | (<u32>load<u8>(field, 3) << 13) : low;
}
// @ts-ignore: decorator
@inline
export function codedBytes(record: usize): u32 {
  return load<u16>(valueFieldOf(record), 1);
}
// @ts-ignore: decorator
@inline
export function dictionaryOf(record: usize): u32 {
  return <u32>load<u8>(valueFieldOf(record)) >> 5;
}

/** Length of the whole value field. */
// @ts-ignore: decorator
@inline
export function packedFieldBytes(record: usize): u32 {
  return packedHeaderBytes(dictionaryOf(record)) + codedBytes(record);
}

/** Writes the original value, and up to `DECODE_SLACK` bytes behind it. */
export function unpackValue(record: usize, to: usize): void {
  const number = dictionaryOf(record);
  const codes = valueFieldOf(record) + packedHeaderBytes(number);
  if (number < DICTIONARIES) decode(dictionaryAt(number), codes, to, packedLength(record));
  else if (number == BLOCK) decodeBlock(codes, codedBytes(record), to);
  else unpackDigits(number, codes, codedBytes(record), to, packedLength(record));
}

/** Whether two records have the same codes of the same dictionary. */
export function samePacked(a: usize, b: usize): bool {
  const bytes = packedFieldBytes(a);
  return (
    bytes == packedFieldBytes(b) &&
    packedLength(a) == packedLength(b) &&
    equalBytes(valueFieldOf(a), valueFieldOf(b), bytes)
  );
}

/** Makes a record for codes that are at `codes`. Returns 0 if there is no memory. */
export function recordOfCodes(
  thread: Thread,
  key: usize,
  length: u32,
  number: u32,
  codes: usize,
  coded: u32,
  valueLength: u32,
  expiryMs: i64,
  must: bool,
): usize {
  const before = packedHeaderBytes(number);
  const bytes = before + coded;
  const record = makeRecord(thread, FORM_PACKED, expiryMs, key, length, bytes, must);
  if (record == 0) return 0;
  store<u8>(record, <u8>valueLength, 11);
  const field = valueFieldOf(record);
  store<u8>(field, <u8>(((valueLength >> 8) & 31) | (number << 5)));
  store<u16>(field, <u16>coded, 1);
  if (number == BLOCK) store<u8>(field, <u8>(valueLength >> 13), 3);
  copyBytes(field + before, codes, coded);
  notePacked(thread, number, valueLength, coded);
  return record;
}

/** Makes a record with the same compressed value, for `recordLike`. */
export function copyPacked(thread: Thread, key: usize, length: u32, from: usize, expiryMs: i64, must: bool): usize {
  const number = dictionaryOf(from);
  const codes = valueFieldOf(from) + packedHeaderBytes(number);
  const bytes = packedLength(from);
  return recordOfCodes(thread, key, length, number, codes, codedBytes(from), bytes, expiryMs, must);
}

/** Called before a record with a compressed value is freed. */
export function forgetPacked(thread: Thread, record: usize): void {
  noteUnpacked(thread, dictionaryOf(record), packedLength(record), codedBytes(record));
}
