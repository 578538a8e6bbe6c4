/** Strings in the format of RDB files, which the payloads of DUMP and RESTORE contain. */
import { header, joinScratch, Thread } from '../arena-layout';
import { MESSAGE_BAD_DATA, MESSAGE_BAD_DATA_LENGTH } from '../generated/constants';
import { isInteger, parsedInteger, writeInteger } from '../resp/numbers';
import { dropBlob, makeBuffer } from '../twin/record';
import { countValueWork, fail, failOutOfMemory } from './command-access';
import { unpackLzf } from './lzf';

/** Writes a string, and returns its end. It has up to 5 bytes more than the text. */
export function writeString(to: usize, from: usize, bytes: u32): usize {
  const number = bytes <= 11 && isInteger(from, bytes) ? parsedInteger(from, bytes) : i64.MAX_VALUE;
  if (number == <i64>(<i8>number)) {
    store<u8>(to, 0xc0);
    store<u8>(to, <u8>number, 1);
    return to + 2;
  }
  if (number == <i64>(<i16>number)) {
    store<u8>(to, 0xc1);
    store<u16>(to, <u16>number, 1);
    return to + 3;
  }
  if (number == <i64>(<i32>number)) {
    store<u8>(to, 0xc2);
    store<u32>(to, <u32>number, 1);
    return to + 5;
  }
  const text = to + writeLength(to, bytes);
  memory.copy(text, from, bytes);
  return text + bytes;
}

/** Writes a length, and returns how many bytes that took. */
export function writeLength(to: usize, length: u32): u32 {
  if (length < 64) {
    store<u8>(to, <u8>length);
    return 1;
  }
  if (length < 16384) {
    store<u16>(to, bswap<u16>(<u16>(0x4000 | length)));
    return 2;
  }
  store<u8>(to, 0x80);
  store<u32>(to, bswap<u32>(length), 1);
  return 5;
}

/**
 * Finds the string at `at`. Stores the address of its text, or 0 if there is no string, in `thread.address`, its length
 * in `thread.length`, and the length of the whole string in `thread.offset`. Returns a blob that the caller must drop, or
 * 0.
 */
export function findString(thread: Thread, at: usize, end: usize): usize {
  thread.address = 0;
  if (at >= end) return 0;
  const kind = load<u8>(at);
  if (kind < 0xc0) {
    const next = readLength(thread, at, end);
    if (next == 0 || thread.length > <u32>(end - next)) return 0;
    thread.address = next;
    thread.offset = <u32>(next - at) + thread.length;
    return 0;
  }
  if (kind == 0xc3) return findCompressed(thread, at, end);
  const bytes = <u32>1 << (kind & 3);
  if (kind > 0xc3 || at + 1 + bytes > end) return 0;
  let number: i64 = load<i8>(at, 1);
  if (bytes == 2) number = load<i16>(at, 1);
  else if (bytes == 4) number = load<i32>(at, 1);
  // The text scratch is in use while a key is set.
  thread.length = writeInteger(joinScratch(thread), number);
  thread.address = joinScratch(thread);
  thread.offset = 1 + bytes;
  return 0;
}

/** Replies why a payload could not be read. */
export function failPayload(thread: Thread): i32 {
  return thread.lacksBuffer ? failOutOfMemory(thread) : fail(thread, MESSAGE_BAD_DATA, MESSAGE_BAD_DATA_LENGTH);
}

/** Stores a length in `thread.length`. Returns the address behind it, or 0 if it is malformed. */
export function readLength(thread: Thread, at: usize, end: usize): usize {
  if (at >= end) return 0;
  const first = <u32>load<u8>(at);
  const bytes: u32 = first < 0x40 ? 1 : first < 0x80 ? 2 : 5;
  if (first > 0x80 || at + bytes > end) return 0;
  if (bytes == 1) thread.length = first;
  else if (bytes == 2) thread.length = <u32>bswap<u16>(load<u16>(at)) & 0x3fff;
  else thread.length = bswap<u32>(load<u32>(at, 1));
  return at + bytes;
}

function findCompressed(thread: Thread, at: usize, end: usize): usize {
  const second = readLength(thread, at + 1, end);
  const packed = thread.length;
  const start = second == 0 ? 0 : readLength(thread, second, end);
  const length = thread.length;
  if (start == 0 || packed > <u32>(end - start) || length > header().valueBytesMax) return 0;
  const blob = makeBuffer(thread, length);
  if (blob == 0) {
    thread.lacksBuffer = 1;
    return 0;
  }
  // The text can be 88 times as long as the payload.
  countValueWork(thread, length);
  if (unpackLzf(start, packed, blob, length)) {
    thread.address = blob;
    thread.length = length;
    thread.offset = <u32>(start - at) + packed;
    return blob;
  }
  dropBlob(thread, blob);
  return 0;
}
