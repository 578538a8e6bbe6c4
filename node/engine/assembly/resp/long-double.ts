/**
 * Numbers with a mantissa of 64 bits, as `long double` on x86-64. Redis uses them for INCRBYFLOAT, so
 * 0.1 plus 0.2 is 0.3. WebAssembly has no such type.
 *
 * All functions get the address of `WORK_BYTES` free bytes. They use them for long integers.
 */
import {
  bitsFrom,
  divideWords,
  hasLowBits,
  multiplyWords,
  shiftWordsLeft,
  shiftWordsRight,
  withoutZeros,
} from './big-integer';

/** The value is `mantissa * 2 ** exponent`. The highest bit of the mantissa is set, except for zero. */
@unmanaged
export class LongDouble {
  mantissa: u64;
  exponent: i32;
  negative: u32;
  infinite: u32;
}

export const WORK_BYTES: u32 = 8192;
/** The longest text that `formatDecimal` writes: 4,933 digits, 17 decimals, sign and point. */
export const DECIMAL_BYTES_MAX: u32 = 5000;

/** Redis accepts texts of fewer bytes only. */
export const TEXT_BYTES: u32 = 5120;
/** Further digits only decide whether a number is exactly between two others. */
const DIGITS_MAX: u32 = 200;
/** Values from 2 ** 16384 on are infinite. */
const EXPONENT_END: i32 = 16384;
/** Decimal exponents of the first number that is too large, and of the last one that counts as zero. */
const LARGE_MAX: i64 = 4933;
const ZERO_MAX: i64 = -4951;
/** Smaller numbers change no sum that is rounded to 17 decimals. So they become 2 ** -400. */
const TINY_MAX: i64 = -60;
const DECIMALS: u32 = 17;
const BILLION: u64 = 1000000000;

/**
 * Parses a text as `strtold` does: a decimal or hexadecimal number, or infinity. Returns false if it
 * is none, or if it is too large or too small.
 */
export function parseLongDouble(from: usize, length: u32, to: LongDouble, work: usize): bool {
  to.mantissa = 0;
  to.exponent = 0;
  to.infinite = 0;
  if (length == 0 || length >= TEXT_BYTES) return false;
  const sign = load<u8>(from);
  to.negative = sign == 45 ? 1 : 0;
  const start = from + (sign == 45 || sign == 43 ? 1 : 0);
  const end = from + length;
  if (isInfinity(start, <u32>(end - start))) {
    to.infinite = 1;
    return true;
  }
  if (end - start > 2 && load<u8>(start) == 48 && (load<u8>(start, 1) | 32) == 120) {
    return parseHexadecimal(start + 2, end, to);
  }
  return parseDecimal(start, end, to, work);
}

function isInfinity(word: usize, length: u32): bool {
  if (length != 3 && length != 8) return false;
  // `inf` and `infinity` in any case.
  const letters = load<u64>(word) | 0x2020202020202020;
  return length == 3 ? (letters & 0xffffff) == 0x666e69 : letters == 0x7974696e69666e69;
}

/** Returns the value of a digit, or 255. */
// @ts-ignore: decorator
@inline
function digitAt(at: usize, base: u32): u32 {
  const byte = <u32>load<u8>(at);
  if (byte - 48 <= 9) return byte - 48;
  const letter = (byte | 32) - 97;
  return base == 16 && letter <= 5 ? letter + 10 : 255;
}

/**
 * Parses `e-12` up to the end. `letter`: that of the exponent. Returns `i64.MIN_VALUE` if the text is
 * malformed.
 */
function parseExponent(start: usize, end: usize, letter: u32): i64 {
  if (start == end) return 0;
  if ((<u32>load<u8>(start) | 32) != letter) return i64.MIN_VALUE;
  let at = start + 1;
  const isNegative = at < end && load<u8>(at) == 45;
  if (at < end && (isNegative || load<u8>(at) == 43)) at++;
  if (at == end) return i64.MIN_VALUE;
  let value: i64 = 0;
  for (; at < end; at++) {
    const digit = digitAt(at, 10);
    if (digit == 255) return i64.MIN_VALUE;
    // Longer exponents are out of range anyway.
    value = min<i64>(value * 10 + digit, 1000000);
  }
  return isNegative ? -value : value;
}

function parseHexadecimal(start: usize, end: usize, to: LongDouble): bool {
  let mantissa: u64 = 0;
  let exponent: i64 = 0;
  let isBehindPoint = false;
  let hasDigit = false;
  // The highest bit that doesn't fit, and whether another one behind it is set.
  let half = false;
  let more = false;
  let isFull = false;
  let at = start;
  for (; at < end; at++) {
    const digit = digitAt(at, 16);
    if (digit == 255) {
      if (load<u8>(at) != 46 || isBehindPoint) break;
      isBehindPoint = true;
      continue;
    }
    hasDigit = true;
    for (let bit: u32 = 4; bit > 0; bit--) {
      const isSet = ((digit >> (bit - 1)) & 1) != 0;
      if (mantissa >> 63 == 0) {
        mantissa = (mantissa << 1) | (isSet ? 1 : 0);
        if (isBehindPoint) exponent--;
        continue;
      }
      if (!isBehindPoint) exponent++;
      if (isFull) more = more || isSet;
      else half = isSet;
      isFull = true;
    }
  }
  const power = parseExponent(at, end, 112);
  if (!hasDigit || power == i64.MIN_VALUE) return false;
  if (mantissa == 0) return true;
  const shift = clz<u64>(mantissa);
  return storeRounded(to, mantissa << shift, exponent + power - <i64>shift, half, more);
}

function parseDecimal(start: usize, end: usize, to: LongDouble, work: usize): bool {
  let count: u32 = 0;
  let digits: u32 = 0;
  let exponent: i64 = 0;
  let isBehindPoint = false;
  let hasDigit = false;
  let more = false;
  let at = start;
  for (; at < end; at++) {
    const digit = digitAt(at, 10);
    if (digit == 255) {
      if (load<u8>(at) != 46 || isBehindPoint) break;
      isBehindPoint = true;
      continue;
    }
    hasDigit = true;
    if (digits < DIGITS_MAX) {
      count = multiplyWords(work, count, 10, digit);
      if (count > 0) digits++;
      if (isBehindPoint) exponent--;
    } else {
      more = more || digit != 0;
      if (!isBehindPoint) exponent++;
    }
  }
  const power = parseExponent(at, end, 101);
  if (!hasDigit || power == i64.MIN_VALUE) return false;
  if (count == 0) return true;
  exponent += power;
  // The value is below 10 ** size, and at least a tenth of that.
  const size = exponent + digits;
  if (size > LARGE_MAX || size <= ZERO_MAX) return false;
  if (size < TINY_MAX) {
    to.mantissa = (<u64>1) << 63;
    to.exponent = -463;
    return true;
  }
  return scaleDecimal(to, work, count, exponent, more);
}

/** Sets `to` to the integer in `work`, multiplied by a power of ten. */
function scaleDecimal(to: LongDouble, work: usize, count: u32, exponent: i64, more: bool): bool {
  let words = count;
  let left = exponent;
  for (; left >= 9; left -= 9) words = multiplyWords(work, words, BILLION, 0);
  for (; left > 0; left--) words = multiplyWords(work, words, 10, 0);
  let shift: u32 = 0;
  let isInexact = more;
  if (left < 0) {
    // The quotient must have more than 64 bits. A digit needs fewer than 3.4 bits.
    shift = (<u32>(-left) * 34) / 10 + 96;
    words = shiftWordsLeft(work, words, shift);
    const rest = work + WORK_BYTES - 8;
    for (; left < 0; left += 9) {
      let divisor: u64 = BILLION;
      for (let missing = left + 9; missing > 0; missing--) divisor /= 10;
      words = divideWords(work, words, divisor, rest);
      isInexact = isInexact || load<u64>(rest) != 0;
    }
  }
  const bits = (words << 5) - clz<u32>(load<u32>(work + (<usize>(words - 1) << 2)));
  if (bits <= 64) {
    const low = bitsFrom(work, words, 0);
    const zeros = 64 - bits;
    return storeRounded(to, low << zeros, -<i64>shift - <i64>zeros, false, isInexact);
  }
  const dropped = bits - 64;
  const half = (bitsFrom(work, words, dropped - 1) & 1) != 0;
  const rest = isInexact || hasLowBits(work, words, dropped - 1);
  return storeRounded(to, bitsFrom(work, words, dropped), <i64>dropped - <i64>shift, half, rest);
}

/**
 * Stores a number that may need rounding. `half`: the first bit behind the mantissa; `more`: whether
 * a later one is set. Returns false if the number is too large.
 */
function storeRounded(to: LongDouble, mantissa: u64, exponent: i64, half: bool, more: bool): bool {
  let rounded = mantissa;
  let power = exponent;
  if (half && (more || (mantissa & 1) != 0)) {
    rounded++;
    if (rounded == 0) {
      rounded = (<u64>1) << 63;
      power++;
    }
  }
  // Only numbers in hexadecimal form can be smaller here. They change no sum. A number that is too large gets
  // an exponent, too, by which callers count their work.
  to.exponent = <i32>min<i64>(max<i64>(power, -17000), EXPONENT_END);
  if (power + 64 > <i64>EXPONENT_END) return false;
  to.mantissa = rounded;
  return true;
}

// @ts-ignore: decorator
@inline
function powerOfTwo(exponent: i32): f64 {
  return reinterpret<f64>(<u64>(exponent + 1023) << 52);
}

/** Returns the nearest double. It is infinite or 0 if the number is too large or too small. */
export function doubleOf(value: LongDouble): f64 {
  let result = value.infinite != 0 ? <f64>Infinity : <f64>value.mantissa;
  let exponent = value.mantissa == 0 ? 0 : value.exponent;
  for (; exponent > 1000; exponent -= 1000) result *= powerOfTwo(1000);
  for (; exponent < -1000; exponent += 1000) result *= powerOfTwo(-1000);
  result *= powerOfTwo(exponent);
  return value.negative != 0 ? -result : result;
}

/** Sets a number to the largest finite one, or to its negative. */
export function setLargest(to: LongDouble, isNegative: bool): void {
  to.mantissa = u64.MAX_VALUE;
  to.exponent = EXPONENT_END - 64;
  to.negative = isNegative ? 1 : 0;
  to.infinite = 0;
}

export function copyLongDouble(to: LongDouble, from: LongDouble): void {
  memory.copy(changetype<usize>(to), changetype<usize>(from), offsetof<LongDouble>());
}

/** Whether `a` is lower than `b`. */
export function isBelow(a: LongDouble, b: LongDouble): bool {
  const sign = signOf(a);
  if (sign != signOf(b)) return sign < signOf(b);
  return sign > 0 ? isNearerToZero(a, b) : sign < 0 && isNearerToZero(b, a);
}

function signOf(value: LongDouble): i32 {
  if (value.mantissa == 0 && value.infinite == 0) return 0;
  return value.negative != 0 ? -1 : 1;
}

/** Neither number is zero. */
function isNearerToZero(a: LongDouble, b: LongDouble): bool {
  if (a.infinite != 0 || b.infinite != 0) return a.infinite == 0;
  return a.exponent == b.exponent ? a.mantissa < b.mantissa : a.exponent < b.exponent;
}

/** Adds `b` to `a`. Returns false if the sum is infinite or no number. */
export function addLongDouble(a: LongDouble, b: LongDouble): bool {
  if (a.infinite != 0 || b.infinite != 0) return false;
  if (b.mantissa == 0) return true;
  if (a.mantissa == 0) {
    a.mantissa = b.mantissa;
    a.exponent = b.exponent;
    a.negative = b.negative;
    return true;
  }
  const isSwapped = b.exponent > a.exponent || (b.exponent == a.exponent && b.mantissa > a.mantissa);
  const large = isSwapped ? b : a;
  const small = isSwapped ? a : b;
  const distance = <u32>(large.exponent - small.exponent);
  // Both get 64 further bits. One is shifted out at the top, for the carry.
  const high = large.mantissa >> 1;
  const low = large.mantissa << 63;
  const shift = distance + 1;
  let smallHigh: u64 = 0;
  let smallLow: u64 = 1;
  if (shift < 64) {
    smallHigh = small.mantissa >> shift;
    smallLow = small.mantissa << (64 - shift);
  } else if (shift < 128) {
    const lost = shift == 64 ? 0 : small.mantissa << (128 - shift);
    smallLow = (small.mantissa >> (shift - 64)) | (lost != 0 ? 1 : 0);
  }
  const isSum = a.negative == b.negative;
  const sumLow = isSum ? low + smallLow : low - smallLow;
  const carry: u64 = isSum ? (sumLow < low ? 1 : 0) : low < smallLow ? 1 : 0;
  const sumHigh = isSum ? high + smallHigh + carry : high - smallHigh - carry;
  a.negative = large.negative;
  const exponent = <i64>large.exponent + 1;
  if (sumHigh == 0 && sumLow == 0) {
    a.mantissa = 0;
    a.exponent = 0;
    return true;
  }
  return normalize(a, sumHigh, sumLow, exponent);
}

/** Stores a number of 128 bits, of which the upper half has this exponent. */
function normalize(to: LongDouble, high: u64, low: u64, exponent: i64): bool {
  if (high == 0) return normalize(to, low, 0, exponent - 64);
  const shift = clz<u64>(high);
  const mantissa = shift == 0 ? high : (high << shift) | (low >> (64 - shift));
  const rest = low << shift;
  return storeRounded(to, mantissa, exponent - <i64>shift, rest >> 63 != 0, rest << 1 != 0);
}

/**
 * Writes the number with up to 17 decimals and without zeros at the end, as Redis does. Returns the
 * length of the text.
 */
export function formatDecimal(to: usize, value: LongDouble, work: usize): u32 {
  store<u64>(work, value.mantissa);
  let words = withoutZeros(work, 2);
  words = multiplyWords(work, words, BILLION, 0);
  words = multiplyWords(work, words, 100000000, 0);
  if (value.exponent > 0) words = shiftWordsLeft(work, words, <u32>value.exponent);
  else if (value.exponent < 0) words = shiftWordsRight(work, words, <u32>-value.exponent);
  if (words == 0) {
    store<u8>(to, 48);
    return 1;
  }
  // The digits are found from the last one on, so they are written at the end of the work memory.
  const end = work + WORK_BYTES - 8;
  let at = end;
  const rest = end;
  while (words > 0 || end - at <= <usize>DECIMALS) {
    words = divideWords(work, words, BILLION, rest);
    let group = <u32>load<u64>(rest);
    for (let digit: u32 = 0; digit < 9; digit++) {
      store<u8>(--at, <u8>(48 + (group % 10)));
      group /= 10;
    }
  }
  return writeDigits(to, at, end, value.negative != 0);
}

/** Copies digits of which the last 17 are decimals. */
function writeDigits(to: usize, start: usize, end: usize, isNegative: bool): u32 {
  const point = end - <usize>DECIMALS;
  let first = start;
  while (first < point - 1 && load<u8>(first) == 48) first++;
  let last = end;
  while (last > point && load<u8>(last - 1) == 48) last--;
  let at = to;
  if (isNegative) store<u8>(at++, 45);
  memory.copy(at, first, point - first);
  at += point - first;
  if (last > point) {
    store<u8>(at++, 46);
    memory.copy(at, point, last - point);
    at += last - point;
  }
  return <u32>(at - to);
}
