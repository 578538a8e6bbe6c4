/**
 * Parses and formats doubles, for the scores of sorted sets. A text has the shortest digits that give the same number
 * again, in the form of Redis 7.2: 0.1, 1e+25, 5e-324.
 *
 * Both directions multiply by a power of ten with 128 bits. Its error is far smaller than any distance that decides.
 */
import { copyBytes } from '../memory/bytes';
import { LongDouble, parseLongDouble } from './long-double';
import { writeInteger, writeUnsigned } from './numbers';

/** The value is `(high * 2 ** 64 + low) * 2 ** exponent`. The highest bit is set. */
@unmanaged
class Wide {
  high: u64;
  low: u64;
  exponent: i32;
}

/** The lowest power of ten. All others are its product with powers whose exponents are powers of two. */
const LOWEST_POWER: i32 = -348;
const LOWEST_HIGH: u64 = 0xfa8fd5a0081c0288;
const LOWEST_LOW: u64 = 0x1732c869cd60e454;
const LOWEST_EXPONENT: i32 = -1284;

/** Returns the upper half of a product. */
// @ts-ignore: decorator
@inline
export function highProduct(a: u64, b: u64): u64 {
  const aHigh = a >> 32;
  const aLow = a & 0xffffffff;
  const bHigh = b >> 32;
  const bLow = b & 0xffffffff;
  const middle = aHigh * bLow + ((aLow * bLow) >> 32);
  const other = aLow * bHigh + (middle & 0xffffffff);
  return aHigh * bHigh + (middle >> 32) + (other >> 32);
}

/** Multiplies `to` by another number. The error is at most 4 in the last place. */
function multiply(to: Wide, high: u64, low: u64, exponent: i32): void {
  let upper = highProduct(to.high, high);
  let lower = to.high * high;
  const one = low == 0 ? 0 : highProduct(to.high, low);
  const other = highProduct(to.low, high);
  lower += one;
  if (lower < one) upper++;
  lower += other;
  if (lower < other) upper++;
  const shift = clz<u64>(upper);
  to.high = shift == 0 ? upper : (upper << shift) | (lower >> (64 - shift));
  to.low = lower << shift;
  to.exponent += exponent + 128 - <i32>shift;
}

/** Sets `to` to 10 ** power. */
function setPower(to: Wide, power: i32): void {
  to.high = LOWEST_HIGH;
  to.low = LOWEST_LOW;
  to.exponent = LOWEST_EXPONENT;
  const rest = power - LOWEST_POWER;
  // Powers up to 10 ** 15 are exact.
  const small = smallPower(rest & 15);
  const shift = clz<u64>(small);
  multiply(to, small << shift, 0, -64 - <i32>shift);
  if (rest & 16) multiply(to, 0x8e1bc9bf04000000, 0, -74);
  if (rest & 32) multiply(to, 0x9dc5ada82b70b59d, 0xf020000000000000, -21);
  if (rest & 64) multiply(to, 0xc2781f49ffcfa6d5, 0x3cbf6b71c76b25fb, 85);
  if (rest & 128) multiply(to, 0x93ba47c980e98cdf, 0xc66f336c36b10137, 298);
  if (rest & 256) multiply(to, 0xaa7eebfb9df9de8d, 0xddbb901b98feeab8, 723);
  if (rest & 512) multiply(to, 0xe319a0aea60e91c6, 0xcc655c54bc5058f9, 1573);
}

/** Returns 10 ** exponent, which is at most 10 ** 19. */
function smallPower(exponent: u32): u64 {
  let power: u64 = exponent & 1 ? 10 : 1;
  if (exponent & 2) power *= 100;
  if (exponent & 4) power *= 10000;
  if (exponent & 8) power *= 100000000;
  return exponent & 16 ? power * 10000000000000000 : power;
}

/** Whether a text has all digits of the number, as Redis writes integers up to half of the 64-bit range. */
export function isWhole(value: f64): bool {
  return abs(value) <= 4611686018427387904 && value == floor(value) && (value != 0 || reinterpret<i64>(value) == 0);
}

/** Writes a number, and returns the length of its text. The longest one is an integer with 25 bytes. */
export function writeDouble(to: usize, value: f64): u32 {
  const isNegative = reinterpret<i64>(value) < 0;
  if (abs(value) == Infinity) {
    store<u32>(to, isNegative ? 0x666e692d : 0x666e69);
    return isNegative ? 4 : 3;
  }
  if (isWhole(value)) return writeInteger(to, <i64>value);
  if (isNegative) store<u8>(to, 45);
  const start = isNegative ? to + 1 : to;
  if (value == 0) {
    store<u8>(start, 48);
    return 2;
  }
  return (isNegative ? 1 : 0) + writePositive(start, abs(value));
}

/** The numbers between `value - half` and `value + half` have the same double; `half` is half of its last bit. */
function writePositive(to: usize, value: f64): u32 {
  const bits = reinterpret<u64>(value);
  const field = <i32>(bits >> 52);
  const mantissa = (bits & 0xfffffffffffff) | (field == 0 ? 0 : (<u64>1) << 52);
  const exponent = max(field, 1) - 1075;
  // Scale the number so that `half` is between 0.5 and 23.
  const scale = 16 - <i32>floor(<f64>(exponent + 52) * 0.30102999566398114);
  const wide = changetype<Wide>(to);
  setPower(wide, scale);
  const half = wide.high >> <u64>(-(wide.exponent + exponent - 1 + 64 + 58));
  const shift = clz<u64>(mantissa);
  multiply(wide, mantissa << shift, 0, exponent - <i32>shift - 64);
  // The integer part has up to 58 bits. 58 bits of the fraction are sufficient.
  const point = <u64>(-(wide.exponent + 64));
  let whole = wide.high >> point;
  let fraction = ((wide.high << (64 - point)) | (wide.low >> point)) >> 6;
  // The power of ten can be a little too small.
  if (fraction > ((<u64>1) << 58) - 16) {
    whole++;
    fraction = 0;
  }
  // Below a power of two, the distances between doubles are half as long.
  const lower = mantissa == (<u64>1) << 52 && field > 1 ? half >> 1 : half;
  // At most one multiple of 100 is near enough. It is also the only one that can be a multiple of a higher power.
  const hundreds = (whole + 50) / 100;
  let difference = <i64>(hundreds * 100 - whole);
  let distance = (difference << 58) - <i64>fraction;
  if (abs(difference) <= 30 && <u64>abs(distance) + 4 < (distance < 0 ? lower : half)) {
    return writeWithoutZeros(to, hundreds, 2 - scale);
  }
  // In the middle between two numbers, Redis takes the larger one.
  const tens = (whole + 5) / 10;
  difference = <i64>(tens * 10 - whole);
  distance = (difference << 58) - <i64>fraction;
  if (<u64>abs(distance) + 4 < (distance < 0 ? lower : half)) return writeDigits(to, tens, 1 - scale);
  // The next number can be near enough although it isn't the nearest one.
  const next = distance + ((<i64>10) << 58);
  if (lower != half && distance < 0 && <u64>next + 4 < half) return writeDigits(to, tens + 1, 1 - scale);
  // The nearest number with 17 digits is always near enough.
  return writeDigits(to, whole + (fraction >> 57), -scale);
}

/** The same without zeros at the end of `digits`, which is positive. */
function writeWithoutZeros(to: usize, digits: u64, exponent: i32): u32 {
  let rest = digits;
  let zeros: i32 = 0;
  // Only divisions by constants are fast.
  for (; (rest / 10000) * 10000 == rest; rest /= 10000) zeros += 4;
  for (; (rest / 10) * 10 == rest; rest /= 10) zeros++;
  return writeDigits(to, rest, exponent + zeros);
}

/** Writes `digits * 10 ** exponent`. */
function writeDigits(to: usize, digits: u64, exponent: i32): u32 {
  const count = <i32>writeUnsigned(to, digits);
  const leading = exponent + count - 1;
  if (exponent >= 0 && leading < count + 7) {
    memory.fill(to + count, 48, exponent);
    return count + exponent;
  }
  if (exponent < 0 && (exponent > -7 || abs(leading) < 4)) {
    const whole = count + exponent;
    if (whole > 0) {
      copyBytes(to + whole + 1, to + whole, -exponent);
      store<u8>(to + whole, 46);
      return count + 1;
    }
    copyBytes(to + 2 - whole, to, count);
    memory.fill(to, 48, 2 - whole);
    store<u8>(to, 46, 1);
    return count + 2 - whole;
  }
  let at = to + 1;
  if (count > 1) {
    copyBytes(to + 2, to + 1, count - 1);
    store<u8>(to, 46, 1);
    at = to + count + 1;
  }
  store<u8>(at, 101);
  store<u8>(at, leading < 0 ? 45 : 43, 1);
  return <u32>(at - to) + 2 + writeUnsigned(at + 2, abs(leading));
}

/**
 * Parses a number as `strtod` does. Returns NaN if the text is none, and also if it is too large or too small, unless
 * it `isLimit`: limits of ranges become infinite or 0 then, can begin with spaces, and can be empty. `work`: 24 bytes.
 */
export function parseDouble(from: usize, length: u32, isLimit: bool, work: usize): f64 {
  let start = from;
  let end = from + length;
  if (isLimit) {
    for (let at = from; at < end; at++) if (load<u8>(at) == 0) end = at;
    if (start == end) return 0;
    while (start < end && (load<u8>(start) == 32 || <u32>load<u8>(start) - 9 <= 4)) start++;
  }
  if (start == end) return NaN;
  const sign = load<u8>(start);
  if (sign == 45 || sign == 43) start++;
  const value = parseUnsigned(start, end, isLimit, work);
  return sign == 45 ? -value : value;
}

function parseUnsigned(start: usize, end: usize, isLimit: bool, work: usize): f64 {
  let digits: u64 = 0;
  let later: u64 = 0;
  let count: u32 = 0;
  let exponent: i64 = 0;
  let isBehindPoint = false;
  let hasDigit = false;
  let at = start;
  for (; at < end; at++) {
    const digit = <u32>load<u8>(at) - 48;
    if (digit > 9) {
      if (load<u8>(at) != 46 || isBehindPoint) break;
      isBehindPoint = true;
      continue;
    }
    hasDigit = true;
    if (count < 19) digits = digits * 10 + digit;
    else if (count < 38) later = later * 10 + digit;
    if (count < 38 && isBehindPoint) exponent--;
    else if (count >= 38 && !isBehindPoint) exponent++;
    if (count > 0 || digit != 0) count++;
  }
  if (!hasDigit || (at < end && (load<u8>(at) | 32) != 101)) return parseOther(start, end, isLimit, work);
  if (at < end) {
    const isNegative = at + 1 < end && load<u8>(at, 1) == 45;
    at += isNegative || (at + 1 < end && load<u8>(at, 1) == 43) ? 2 : 1;
    if (at == end) return NaN;
    let power: i64 = 0;
    for (; at < end; at++) {
      const digit = <u32>load<u8>(at) - 48;
      if (digit > 9) return NaN;
      power = min<i64>(power * 10 + digit, 1 << 40);
    }
    exponent += isNegative ? -power : power;
  }
  if (digits == 0) return 0;
  // Both numbers are exact here, so the result is rounded only once.
  if (count <= 19 && digits <= (<u64>1) << 53 && abs(exponent) <= 22) {
    let power: f64 = 1;
    for (let left = abs(exponent); left > 0; left--) power *= 10;
    return exponent < 0 ? <f64>digits / power : <f64>digits * power;
  }
  const result = scale(digits, later, min(count, 38), exponent, work);
  return !isLimit && (result == 0 || result == Infinity) ? NaN : result;
}

/** Parses `inf`, `infinity` and hexadecimal numbers. */
function parseOther(start: usize, end: usize, isLimit: bool, work: usize): f64 {
  const number = changetype<LongDouble>(work);
  // A second sign isn't allowed. Decimal numbers never come here, so no further memory is needed.
  const first = start < end ? <u32>load<u8>(start) | 32 : 0;
  const isHexadecimal = first == 48 && end - start > 2 && (load<u8>(start, 1) | 32) == 120;
  if (first != 105 && !isHexadecimal) return NaN;
  if (first == 105 && end - start != 3 && end - start != 8) return NaN;
  if (!parseLongDouble(start, <u32>(end - start), number, 0)) return NaN;
  if (number.infinite != 0) return Infinity;
  if (number.mantissa == 0) return 0;
  const result = roundWide(number.mantissa, 0, number.exponent);
  return !isLimit && (result == 0 || result == Infinity) ? NaN : result;
}

/** Returns the double of a number with up to 38 digits, of which `later` contains those from the 20th on. */
function scale(digits: u64, later: u64, count: u32, exponent: i64, work: usize): f64 {
  if (exponent + count < -330) return 0;
  if (exponent + count > 310) return Infinity;
  const power = count > 19 ? smallPower(count - 19) : 1;
  const low = digits * power + later;
  const high = highProduct(digits, power) + (low < later ? 1 : 0);
  const wide = changetype<Wide>(work);
  // Numbers with many digits can need lower powers than there are. They are multiplied twice.
  const first = <i32>max<i64>(exponent, LOWEST_POWER);
  setPower(wide, first);
  const shift = high == 0 ? clz<u64>(low) : clz<u64>(high);
  if (high == 0) multiply(wide, low << shift, 0, -64 - <i32>shift);
  else multiply(wide, shift == 0 ? high : (high << shift) | (low >> (64 - shift)), low << shift, -<i32>shift);
  for (let left = <i32>exponent - first; left < 0; left++) multiply(wide, 0xcccccccccccccccc, 0xcccccccccccccccd, -131);
  return roundWide(wide.high, wide.low, wide.exponent + 64);
}

/** Rounds `(high + low / 2 ** 64) * 2 ** exponent` to the nearest double, or to the even one. */
function roundWide(high: u64, low: u64, exponent: i32): f64 {
  const slack: u64 = 256;
  let mantissa = high;
  let power = exponent;
  // The lower half can have a small error. What is so near to an integer is one.
  let hasMore = low > slack;
  if (low > u64.MAX_VALUE - slack) {
    hasMore = false;
    if (++mantissa == 0) {
      mantissa = (<u64>1) << 63;
      power++;
    }
  }
  // Small numbers have fewer than 53 bits.
  const dropped = max(11, -1074 - power);
  if (dropped > 64) return 0;
  const kept = dropped == 64 ? 0 : mantissa >> <u64>dropped;
  const half = (<u64>1) << <u64>(dropped - 1);
  const rest = dropped == 64 ? mantissa : mantissa & (half * 2 - 1);
  const rounds = rest > half || (rest == half && (hasMore || (kept & 1) != 0));
  let result = <f64>(kept + (rounds ? 1 : 0));
  power += dropped;
  if (power > 971) return Infinity;
  // Two steps, because a single factor could be too small.
  if (power < -1000) {
    result *= reinterpret<f64>((<u64>(1023 - 1000)) << 52);
    power += 1000;
  }
  return result * reinterpret<f64>((<u64>(power + 1023)) << 52);
}
