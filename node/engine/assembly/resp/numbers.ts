/** Parses and formats decimal integers as Redis does. */

/** Number of decimal digits. */
// @ts-ignore: decorator
@inline
function countDigits(value: u64): u32 {
  let count: u32 = 1;
  let rest = value;
  while (rest >= 10000) {
    rest /= 10000;
    count += 4;
  }
  if (rest >= 1000) return count + 3;
  if (rest >= 100) return count + 2;
  return rest >= 10 ? count + 1 : count;
}

/** Returns the text of a number below 10 ** 8, with zeros in front. Each step divides all parts of the word at once. */
// @ts-ignore: decorator
@inline
function eightDigits(value: u64): u64 {
  const upper = <u64>(<u32>value / 10000);
  const fours = upper | ((value - upper * 10000) << 32);
  const hundreds = ((fours * 10486) >> 20) & 0x7f0000007f;
  const twos = hundreds | ((fours - hundreds * 100) << 16);
  const tens = ((twos * 103) >> 10) & 0x000f000f000f000f;
  return tens | ((twos - tens * 10) << 8) | 0x3030303030303030;
}

/** Writes an unsigned number of at most 20 digits, and returns its length. */
export function writeUnsigned(to: usize, value: u64): u32 {
  if (value < 10) {
    store<u8>(to, <u8>(48 + value));
    return 1;
  }
  if (value < 100) {
    const tens = <u32>value / 10;
    store<u8>(to, <u8>(48 + tens));
    store<u8>(to, <u8>(48 + <u32>value - tens * 10), 1);
    return 2;
  }
  const count = countDigits(value);
  let at = to + count;
  let rest = value;
  // 64-bit divisions are slow, so each of them separates eight digits.
  while (rest >= 100000000) {
    const next = rest / 100000000;
    at -= 8;
    store<u64>(at, eightDigits(rest - next * 100000000));
    rest = next;
  }
  let small = <u32>rest;
  while (small >= 10) {
    const next = small / 10;
    store<u8>(--at, <u8>(48 + small - next * 10));
    small = next;
  }
  store<u8>(--at, <u8>(48 + small));
  return count;
}

export function writeInteger(to: usize, value: i64): u32 {
  if (value >= 0) return writeUnsigned(to, <u64>value);
  store<u8>(to, 45);
  return 1 + writeUnsigned(to + 1, <u64>(-value));
}

/**
 * Whether the bytes are the canonical decimal form of a 64-bit integer, as in Redis' string2ll.
 * Plus signs, leading zeros and spaces are not canonical. `parsedInteger` returns the value.
 */
// @ts-ignore: decorator
@inline
export function isInteger(from: usize, length: u32): bool {
  // The first byte already excludes most strings.
  const first = <u32>load<u8>(from);
  return (first - 48 <= 9 || first == 45) && isIntegerAt(from, length, first);
}

function isIntegerAt(from: usize, length: u32, first: u32): bool {
  if (length == 0 || length > 20) return false;
  const negative = first == 45;
  const start: u32 = negative ? 1 : 0;
  if (start == length) return false;
  const lead = <u32>load<u8>(from + start) - 48;
  if (lead > 9) return false;
  if (lead == 0) return length == 1;
  let value: u64 = lead;
  for (let at = start + 1; at < length; at++) {
    const digit = <u32>load<u8>(from + at) - 48;
    if (digit > 9) return false;
    if (value > 922337203685477580) return false;
    value = value * 10 + digit;
  }
  return value <= 9223372036854775807 + (negative ? <u64>1 : <u64>0);
}

/** Returns the number that `isInteger` has accepted. */
export function parsedInteger(from: usize, length: u32): i64 {
  const negative = load<u8>(from) == 45;
  let value: u64 = 0;
  for (let at: u32 = negative ? 1 : 0; at < length; at++) {
    value = value * 10 + (load<u8>(from + at) - 48);
  }
  return negative ? -(<i64>value) : <i64>value;
}

/** Whether C's isspace accepts a byte. */
// @ts-ignore: decorator
@inline
export function isSpace(byte: u32): bool {
  return byte == 32 || byte - 9 <= 4;
}
