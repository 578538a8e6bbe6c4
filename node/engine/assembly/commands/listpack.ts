/** Writes listpacks, the packed lists of Redis. collections/restore-collection.ts reads them. */
import { integerOfItem, isIntegerItem, textLength, textOf } from '../collections/page';
import { copyBytes } from '../memory/bytes';

/** The length of the listpack (u32) and the number of its elements (u16) precede them. */
export const LISTPACK_HEADER_BYTES: u32 = 6;
export const LISTPACK_END: u32 = 255;

/** Returns how many bytes the length behind an element has in Redis 7.2, whose format DUMP writes. */
function tailBytes(bytes: u32): u32 {
  return bytes < 128 ? 1 : bytes < 16383 ? 2 : bytes < 2097151 ? 3 : bytes < 268435455 ? 4 : 5;
}

/**
 * Returns the address behind the length that follows an element. If all bits of the length are set, older servers begin it
 * with a needless byte 0. Valkey 9.1 and Redis 8.8 don't.
 */
export function skipTail(element: usize, tail: usize): usize {
  const bytes = <u32>(tail - element);
  const hasTwoForms = bytes == 16383 || bytes == 2097151 || bytes == 268435455;
  return tail + tailBytes(bytes) - (hasTwoForms && load<u8>(tail) != 0 ? 1 : 0);
}

/** Writes the length of an element behind it, in groups of 7 bits, so that it can be read backwards. */
function endElement(from: usize, to: usize): usize {
  const bytes = <u32>(to - from);
  const tail = tailBytes(bytes);
  for (let index: u32 = 0; index < tail; index++) {
    const group = (bytes >> (7 * (tail - 1 - index))) & 127;
    store<u8>(to + index, <u8>(index == 0 ? group : group | 128));
  }
  return to + tail;
}

/** Writes an integer as an element, and returns its end. */
export function writeListpackInteger(to: usize, value: i64): usize {
  let end = to;
  if (value >= 0 && value < 128) {
    store<u8>(to, <u8>value);
    end += 1;
  } else if (value >= -4096 && value < 4096) {
    store<u8>(to, <u8>(0xc0 | ((value >> 8) & 31)));
    store<u8>(to, <u8>value, 1);
    end += 2;
  } else if (value == <i64>(<i16>value)) {
    store<u8>(to, 0xf1);
    store<u16>(to, <u16>value, 1);
    end += 3;
  } else if (value == <i64>(<i32>value)) {
    store<u8>(to, 0xf3);
    store<u32>(to, <u32>value, 1);
    end += 5;
  } else {
    store<u8>(to, 0xf4);
    store<u64>(to, <u64>value, 1);
    end += 9;
  }
  return endElement(to, end);
}

/** Writes an item (collections/page.ts) as an element, and returns its end. The item is an integer or a string. */
export function writeListpackItem(to: usize, item: usize): usize {
  if (isIntegerItem(item)) return writeListpackInteger(to, integerOfItem(item));
  const length = textLength(item, 0);
  let text = to + 1;
  if (length < 64) {
    store<u8>(to, <u8>(0x80 | length));
  } else if (length < 4096) {
    store<u8>(to, <u8>(0xe0 | (length >> 8)));
    store<u8>(to, <u8>length, 1);
    text += 1;
  } else {
    store<u8>(to, 0xf0);
    store<u32>(to, length, 1);
    text += 4;
  }
  copyBytes(text, textOf(item, 0), length);
  return endElement(to, text + length);
}
