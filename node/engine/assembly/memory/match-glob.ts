/**
 * Matches glob patterns in commands that run completely in the engine, such as HSCAN. glob.ts does the same in
 * JavaScript, for long texts in slices. Both have the rules of Redis.
 */
import { ELEMENT_MATCH_STEPS_MAX } from '../generated/constants';
import { Thread } from '../arena-layout';
import { findByte } from './hash';

const STAR: u32 = 42;
const DASH: u32 = 45;
const QUESTION: u32 = 63;
const OPEN: u32 = 91;
const BACKSLASH: u32 = 92;
const CLOSE: u32 = 93;
const CARET: u32 = 94;

/** Whether the current command has compared too much. Then the last result of `matchesGlob` is invalid. */
export function exceedsMatchSteps(thread: Thread): bool {
  return thread.number > <i64>ELEMENT_MATCH_STEPS_MAX;
}

/**
 * Whether a text matches. The caller has compared the first `plain` bytes, which are no special characters. Adds its steps
 * to `thread.number`, and stops when there are too many.
 */
export function matchesGlob(thread: Thread, pattern: usize, patternLength: u32, text: usize, length: u32, plain: u32): bool {
  // As in Redis, only the empty pattern matches an empty text.
  if (length == 0) return patternLength == 0;
  const stepsMax = <i64>ELEMENT_MATCH_STEPS_MAX;
  const patternEnd = pattern + patternLength;
  const end = text + length;
  // A class is compared as a whole, and can be as long as the pattern.
  let steps = <i64>patternLength > stepsMax ? stepsMax + 1 : thread.number;
  // Only the last star that was reached can match more text later.
  let star: usize = 0;
  let starText: usize = 0;
  let part = pattern + plain;
  let at = text + plain;
  while (steps <= stepsMax) {
    if (part < patternEnd && load<u8>(part) == STAR) {
      steps++;
      star = ++part;
      if (part == patternEnd) at = end;
      starText = at;
      continue;
    }
    if (at == end) break;
    const compared = part < patternEnd ? matchByte(part, patternEnd, load<u8>(at)) : -1;
    steps += abs(compared);
    if (compared > 0) {
      part += <usize>compared;
      at++;
      continue;
    }
    if (star == 0) break;
    starText++;
    if (part == star && isPlainByte(load<u8>(star))) {
      const skipped = findByte(starText, <u32>(end - starText), load<u8>(star));
      starText += skipped;
      steps += (skipped + 15) >> 4;
    }
    part = star;
    at = starText;
  }
  thread.number = steps;
  return at == end && part == patternEnd;
}

/** Whether a byte of a pattern only matches itself. */
export function isPlainByte(byte: u32): bool {
  return byte != STAR && byte != QUESTION && byte != OPEN && byte != BACKSLASH;
}

/** Returns the length of a part of the pattern. It is negative if the part doesn't match this byte. */
function matchByte(part: usize, end: usize, byte: u32): i32 {
  const first = <u32>load<u8>(part);
  if (first == QUESTION) return 1;
  if (first == OPEN) return matchClass(part, end, byte);
  if (first == BACKSLASH && part + 1 < end) return load<u8>(part, 1) == byte ? 2 : -2;
  return first == byte ? 1 : -1;
}

/** `start`: the address of the opening bracket. A class without a closing one ends with the pattern. */
function matchClass(start: usize, end: usize, byte: u32): i32 {
  let at = start + 1;
  const negated = at < end && load<u8>(at) == CARET;
  if (negated) at++;
  let matches = false;
  while (at < end && load<u8>(at) != CLOSE) {
    const first = <u32>load<u8>(at);
    if (first == BACKSLASH && at + 1 < end) {
      if (load<u8>(at, 1) == byte) matches = true;
      at += 2;
    } else if (at + 2 < end && load<u8>(at, 1) == DASH) {
      const last = <u32>load<u8>(at, 2);
      if (byte >= min(first, last) && byte <= max(first, last)) matches = true;
      at += 3;
    } else {
      if (first == byte) matches = true;
      at++;
    }
  }
  const length = <i32>(min(at + 1, end) - start);
  return matches != negated ? length : -length;
}
