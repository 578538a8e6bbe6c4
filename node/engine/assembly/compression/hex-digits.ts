/**
 * Packs hexadecimal digits into half of their length, with two in each byte. Tokens, digests and UUIDs are random, so
 * a dictionary saves less for them. All letters of a value must have the same case. A UUID also loses its four dashes.
 */

export const NO_DIGITS: u32 = 0;
/** These are also the numbers that records have instead of the number of a dictionary (twin/packed.ts). */
export const LOWER_DIGITS: u32 = 5;
export const UPPER_DIGITS: u32 = 6;

const UUID_LENGTH: u32 = 36;
/** Other values of the same length have 18 packed bytes. */
const UUID_BYTES: u32 = 16;
/** Bit n is set if a UUID has a dash at position n. */
const UUID_DASHES: u64 = (1 << 8) | (1 << 13) | (1 << 18) | (1 << 23);
const DASH: u8 = 45;

function isUuid(value: usize, length: u32): bool {
  return length == UUID_LENGTH && load<u8>(value, 8) == DASH;
}

/** Returns the case of the digits of which a value consists, or `NO_DIGITS` if it contains anything else. */
export function caseOfDigits(value: usize, length: u32): u32 {
  const dashes = isUuid(value, length) ? UUID_DASHES : 0;
  let hasLower = false;
  let hasUpper = false;
  for (let index: u32 = 0; index < length; index++) {
    const byte = <u32>load<u8>(value + index);
    if ((dashes >> index) & 1) {
      if (byte != DASH) return NO_DIGITS;
    } else if (byte - 97 < 6) hasLower = true;
    else if (byte - 65 < 6) hasUpper = true;
    else if (byte - 48 >= 10) return NO_DIGITS;
  }
  if (hasUpper) return hasLower ? NO_DIGITS : UPPER_DIGITS;
  return LOWER_DIGITS;
}

/** Returns the number of bytes that `packDigits` writes. */
export function packedDigitBytes(value: usize, length: u32): u32 {
  return isUuid(value, length) ? UUID_BYTES : (length + 1) >> 1;
}

/** Packs a value that `caseOfDigits` has accepted. The first digit is in the low half of a byte. */
export function packDigits(value: usize, length: u32, to: usize): void {
  let count: u32 = 0;
  for (let index: u32 = 0; index < length; index++) {
    const byte = <u32>load<u8>(value + index);
    if (byte == DASH) continue;
    // Only letters have bit 6, and their low bits count from 1.
    const digit = (byte & 15) + (byte >> 6) * 9;
    const at = to + (count >> 1);
    store<u8>(at, <u8>(count & 1 ? <u32>load<u8>(at) | (digit << 4) : digit));
    count++;
  }
}

/** Writes the `length` bytes of a value, and up to 7 bytes behind them. Reads up to 3 bytes behind the packed ones. */
export function unpackDigits(digitCase: u32, from: usize, bytes: u32, to: usize, length: u32): void {
  const hasDashes = length == UUID_LENGTH && bytes == UUID_BYTES;
  const alphabet =
    digitCase == LOWER_DIGITS
      ? i8x16(48, 49, 50, 51, 52, 53, 54, 55, 56, 57, 97, 98, 99, 100, 101, 102)
      : i8x16(48, 49, 50, 51, 52, 53, 54, 55, 56, 57, 65, 66, 67, 68, 69, 70);
  // The last group of a UUID is then already in its place.
  const out = hasDashes ? to + 4 : to;
  for (let index: u32 = 0; index < bytes; index += 4) {
    const low = i32x4.splat(load<i32>(from + index));
    const both = v128.shuffle<u8>(low, i8x16.shr_u(low, 4), 0, 16, 1, 17, 2, 18, 3, 19, 0, 0, 0, 0, 0, 0, 0, 0);
    const text = v128.swizzle(alphabet, v128.and(both, i8x16.splat(15)));
    store<i64>(out + (index << 1), i64x2.extract_lane(text, 0));
  }
  if (hasDashes) insertDashes(to);
}

/** Moves the first four groups of digits to the front. */
function insertDashes(uuid: usize): void {
  store<u64>(uuid, load<u64>(uuid, 4));
  store<u32>(uuid, load<u32>(uuid, 12), 9);
  store<u32>(uuid, load<u32>(uuid, 16), 14);
  store<u32>(uuid, load<u32>(uuid, 20), 19);
  store<u8>(uuid, DASH, 8);
  store<u8>(uuid, DASH, 13);
  store<u8>(uuid, DASH, 18);
  store<u8>(uuid, DASH, 23);
}
