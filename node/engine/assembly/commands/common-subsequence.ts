/**
 * LCS (LEN IDX MINMATCHLEN WITHMATCHLEN).
 *
 * Row i contains a bit for each byte of the second value. Bit j is 0 if the longest common
 * subsequence of the first i bytes grows at byte j of the second value. So a step handles 64 bytes
 * (Hyyrö 2004), and the rows are sufficient to find the subsequence afterwards.
 */
import {
  LCS_CELLS_MAX,
  MESSAGE_LCS_OPTIONS,
  MESSAGE_LCS_OPTIONS_LENGTH,
  MESSAGE_LCS_RANGES,
  MESSAGE_LCS_RANGES_LENGTH,
  MESSAGE_LCS_TOO_LONG,
  MESSAGE_LCS_TOO_LONG_LENGTH,
  MESSAGE_LCS_TYPES,
  MESSAGE_LCS_TYPES_LENGTH,
  MESSAGE_SYNTAX,
  MESSAGE_SYNTAX_LENGTH,
  STOP_OUTPUT_FULL,
  WORD_IDX,
  WORD_LEN,
  WORD_MINMATCHLEN,
  WORD_MINMATCHLEN_END,
  WORD_WITHMATCHLEN,
  WORD_WITHMATCHLEN_END,
} from '../generated/constants';
import { joinScratch, otherScratch, outputWindow, textScratch, Thread } from '../arena-layout';
import { countReads } from '../engine-counters';
import { mayAnswer } from '../gate';
import { hashKey } from '../memory/hash';
import { isInteger, parsedInteger } from '../resp/numbers';
import { isResp3, replyInteger, writeArrayHeader, writeBulk } from '../resp/write-reply';
import { shardOfCell } from '../twin/cell';
import { dropBlob, makeBuffer, valueBytes, valueLength } from '../twin/record';
import {
  cellOfArgument,
  fail,
  failCrossSlot,
  failOutOfMemory,
  lookUp,
  parkRead,
  PROCEED,
  sameSlotUntil,
  sideToRead,
  startRead,
} from './command-access';
import { failNotAnInteger } from './increments';
import { argumentAt, argumentLength, isLongOption, optionAt } from './names';
import { isCollection } from '../twin/record-type';

const LENGTH: u32 = 1;
const RANGES: u32 = 2;
const MATCH_LENGTHS: u32 = 4;

/** Room for the text of one range, for the frame of the reply, and for the subsequence. */
const RANGE_BYTES: u32 = 96;
const SUBSEQUENCE_BYTES: u32 = 16384;

@unmanaged
class Comparison {
  a: usize;
  aLength: u32;
  b: usize;
  bLength: u32;
  rows: usize;
  /** Bytes of a row. 0: all rows share one, because only the length matters. */
  rowBytes: usize;
  words: u32;
  length: u32;
  minimum: i64;
  options: u32;
  /** The subsequence, or the ranges. */
  found: usize;
}

export function longestCommonSubsequence(thread: Thread): i32 {
  const cell = cellOfArgument(thread, 1);
  if (!sameSlotUntil(thread, 1, 1, 3)) return failCrossSlot(thread);
  const self = changetype<Comparison>(joinScratch(thread) + 64);
  self.options = 0;
  self.minimum = 0;
  for (let index: u32 = 3; index < thread.argc; index++) {
    const word = optionAt(thread, index);
    if (word == WORD_LEN) self.options |= LENGTH;
    else if (word == WORD_IDX) self.options |= RANGES;
    else if (isLongOption(thread, index, WORD_WITHMATCHLEN, WORD_WITHMATCHLEN_END)) self.options |= MATCH_LENGTHS;
    else if (isLongOption(thread, index, WORD_MINMATCHLEN, WORD_MINMATCHLEN_END) && index + 1 < thread.argc) {
      index++;
      const from = argumentAt(thread, index);
      const length = argumentLength(thread, index);
      if (!isInteger(from, length)) return failNotAnInteger(thread);
      self.minimum = parsedInteger(from, length);
    } else return fail(thread, MESSAGE_SYNTAX, MESSAGE_SYNTAX_LENGTH);
  }
  if ((self.options & (LENGTH | RANGES)) == (LENGTH | RANGES)) {
    return fail(thread, MESSAGE_LCS_OPTIONS, MESSAGE_LCS_OPTIONS_LENGTH);
  }
  if (thread.out + SUBSEQUENCE_BYTES > thread.outLimit) return STOP_OUTPUT_FULL;
  const shard = shardOfCell(cell);
  const started = startRead(thread, shard);
  if (started != PROCEED) return started;
  const side = sideToRead(thread, shard, cell);
  const key = argumentAt(thread, 1);
  const length = argumentLength(thread, 1);
  const a = lookUp(thread, shard, side, hashKey(key, length), key, length);
  const otherKey = argumentAt(thread, 2);
  const otherLength = argumentLength(thread, 2);
  const b = lookUp(thread, shard, side, hashKey(otherKey, otherLength), otherKey, otherLength);
  if ((a != 0 && isCollection(a)) || (b != 0 && isCollection(b))) {
    if (!mayAnswer(thread, shard)) return parkRead(thread, shard);
    return fail(thread, MESSAGE_LCS_TYPES, MESSAGE_LCS_TYPES_LENGTH);
  }
  // A value that is a number is written to the scratch memory as text. Each value has its own.
  self.aLength = a == 0 ? 0 : valueLength(a, textScratch(thread));
  self.a = a == 0 ? 0 : valueBytes(a, textScratch(thread));
  self.bLength = b == 0 ? 0 : valueLength(b, otherScratch(thread));
  self.b = b == 0 ? 0 : valueBytes(b, otherScratch(thread));
  // Nothing is common with an empty value. Its product is 0, so no limit would cover the other one.
  if (self.aLength == 0 || self.bLength == 0) self.aLength = self.bLength = 0;
  // A row has at least one word, however short the second value is.
  const cells = <u64>self.aLength * ((self.bLength + 63) & ~63);
  if (cells > LCS_CELLS_MAX) return fail(thread, MESSAGE_LCS_TOO_LONG, MESSAGE_LCS_TOO_LONG_LENGTH);
  const start = thread.out;
  const result = compareValues(thread, self);
  thread.work += <u32>(cells >> 13);
  if (result == STOP_OUTPUT_FULL && start != outputWindow(thread)) {
    thread.out = start;
    return STOP_OUTPUT_FULL;
  }
  if (!mayAnswer(thread, shard)) {
    thread.out = start;
    return parkRead(thread, shard);
  }
  countReads(thread, 2, (a == 0 ? 1 : 0) + (b == 0 ? 1 : 0));
  if (result != STOP_OUTPUT_FULL) return result;
  thread.out = start;
  return fail(thread, MESSAGE_LCS_RANGES, MESSAGE_LCS_RANGES_LENGTH);
}

/** Returns STOP_OUTPUT_FULL if the ranges need more room than there is. */
function compareValues(thread: Thread, self: Comparison): i32 {
  self.words = (self.bLength + 63) >> 6;
  const row = <usize>self.words << 3;
  self.rowBytes = self.options & LENGTH ? 0 : row;
  // One row more, for the state before the first byte.
  const bytes = <u32>(row + self.rowBytes * self.aLength) + 8;
  self.rows = makeBuffer(thread, bytes);
  if (self.rows == 0) return failOutOfMemory(thread);
  memory.fill(self.rows, 255, row);
  for (let index: u32 = 0; index < self.aLength; index++) fillRow(self, index);
  self.length = lengthInRow(self, self.rows + self.rowBytes * self.aLength);
  const result = replyComparison(thread, self);
  dropBlob(thread, self.rows);
  return result;
}

/** Returns a bit for each of 64 bytes that equals `byte`. Can read up to 63 bytes behind the value. */
// @ts-ignore: decorator
@inline
function matchesAt(from: usize, byte: v128): u64 {
  const low = <u64>i8x16.bitmask(i8x16.eq(v128.load(from), byte));
  const second = <u64>i8x16.bitmask(i8x16.eq(v128.load(from, 16), byte));
  const third = <u64>i8x16.bitmask(i8x16.eq(v128.load(from, 32), byte));
  const fourth = <u64>i8x16.bitmask(i8x16.eq(v128.load(from, 48), byte));
  return low | (second << 16) | (third << 32) | (fourth << 48);
}

/** Computes the row behind byte `index` of the first value from the row before it. */
function fillRow(self: Comparison, index: u32): void {
  const byte = i8x16.splat(load<i8>(self.a + index));
  let before = self.rows + self.rowBytes * index;
  let after = before + self.rowBytes;
  let b = self.b;
  let carry: u64 = 0;
  for (let word = self.words; word > 0; word--) {
    const bits = load<u64>(before);
    const matching = bits & matchesAt(b, byte);
    const sum = bits + matching;
    const total = sum + carry;
    carry = (sum < bits ? 1 : 0) | (total < sum ? 1 : 0);
    store<u64>(after, total | (bits ^ matching));
    before += 8;
    after += 8;
    b += 64;
  }
}

function lengthInRow(self: Comparison, row: usize): u32 {
  let ones: u64 = 0;
  for (let word: u32 = 0; word < self.words; word++) {
    const bits = load<u64>(row + (<usize>word << 3));
    const left = self.bLength - (word << 6);
    ones += popcnt<u64>(left >= 64 ? bits : bits & (((<u64>1) << (<u64>left)) - 1));
  }
  return self.bLength - <u32>ones;
}

function replyComparison(thread: Thread, self: Comparison): i32 {
  if (self.options & LENGTH) {
    replyInteger(thread, self.length);
    return PROCEED;
  }
  if (!(self.options & RANGES)) {
    // The subsequence is found from its end on, so it is written behind its place and then moved.
    const end = thread.out + SUBSEQUENCE_BYTES;
    self.found = end;
    walkBack(thread, self);
    thread.out += writeBulk(thread.out, end - self.length, self.length);
    return PROCEED;
  }
  // The number of ranges precedes them, so they are written behind the room for it.
  const start = thread.out;
  const ranges = start + 64;
  self.found = ranges;
  const count = walkBack(thread, self);
  if (count < 0) return STOP_OUTPUT_FULL;
  const bytes = <u32>(self.found - ranges);
  if (isResp3(thread)) {
    store<u32>(thread.out, 0x0a0d3225);
    thread.out += 4;
  } else {
    thread.out += writeArrayHeader(thread.out, 4);
  }
  thread.out += writeWord(thread.out, 0x7365686374616d, 7);
  thread.out += writeArrayHeader(thread.out, <u32>count);
  memory.copy(thread.out, ranges, bytes);
  thread.out += bytes;
  thread.out += writeWord(thread.out, 0x6e656c, 3);
  replyInteger(thread, self.length);
  return PROCEED;
}

function writeWord(to: usize, letters: u64, length: u32): u32 {
  store<u32>(to, 0x0a0d3024 | (length << 8));
  store<u64>(to, letters, 4);
  store<u16>(to + 4 + length, 0x0a0d);
  return length + 6;
}

/**
 * Follows the rows back from the end. Writes the subsequence before `found`, or the ranges from
 * `found` on. Returns the number of ranges, or -1 if they don't fit.
 */
function walkBack(thread: Thread, self: Comparison): i32 {
  let i = self.aLength;
  let j = self.bLength;
  let count: i32 = 0;
  // The current range: the bytes of both values, and its length.
  let aStart: u32 = 0;
  let bStart: u32 = 0;
  let length: u32 = 0;
  while (i > 0 && j > 0) {
    const next = decidingByte(self, i, j);
    const isMatch = next > 0 && load<u8>(self.a + i - 1) == load<u8>(self.b + next - 1);
    // Any step without a match ends the range.
    if (length > 0 && (!isMatch || next < j)) {
      if (!writeRange(thread, self, aStart, bStart, length)) return -1;
      if (isReported(self, length)) count++;
      length = 0;
    }
    j = next;
    if (isMatch) {
      i--;
      j--;
      aStart = i;
      bStart = j;
      length++;
      if (!(self.options & RANGES)) store<u8>(--self.found, load<u8>(self.a + i));
    } else if (next > 0) {
      i--;
    }
  }
  if (length == 0) return count;
  if (!writeRange(thread, self, aStart, bStart, length)) return -1;
  return isReported(self, length) ? count + 1 : count;
}

/**
 * Returns the last position up to `j` where the byte matches, or where the subsequence grows; 0 if
 * there is none. The bytes between don't matter.
 */
function decidingByte(self: Comparison, i: u32, j: u32): u32 {
  const byte = i8x16.splat(load<i8>(self.a + i - 1));
  const row = self.rows + self.rowBytes * i;
  let word = (j - 1) >> 6;
  let mask = u64.MAX_VALUE >> (63 - <u64>((j - 1) & 63));
  while (true) {
    const grows = ~load<u64>(row + (<usize>word << 3));
    const bits = (grows | matchesAt(self.b + (<usize>word << 6), byte)) & mask;
    if (bits != 0) return (word << 6) + 64 - <u32>clz<u64>(bits);
    if (word == 0) return 0;
    word--;
    mask = u64.MAX_VALUE;
  }
}

function isReported(self: Comparison, length: u32): bool {
  return (self.options & RANGES) != 0 && <i64>length >= self.minimum;
}

/** Returns false if there is no room. */
function writeRange(thread: Thread, self: Comparison, a: u32, b: u32, length: u32): bool {
  if (!isReported(self, length)) return true;
  if (self.found + RANGE_BYTES * 2 > thread.outLimit) return false;
  const out = thread.out;
  thread.out = self.found;
  thread.out += writeArrayHeader(thread.out, self.options & MATCH_LENGTHS ? 3 : 2);
  writePair(thread, a, a + length - 1);
  writePair(thread, b, b + length - 1);
  if (self.options & MATCH_LENGTHS) replyInteger(thread, length);
  self.found = thread.out;
  thread.out = out;
  return true;
}

function writePair(thread: Thread, first: u32, last: u32): void {
  thread.out += writeArrayHeader(thread.out, 2);
  replyInteger(thread, first);
  replyInteger(thread, last);
}
