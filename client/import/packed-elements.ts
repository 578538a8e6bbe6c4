/** Elements of small collections, which RDB files contain as one string: listpacks and older formats. */
import { FormatError } from './byte-reader.ts';

interface Element {
  readonly element: Buffer;
  /** Position behind the element. */
  readonly next: number;
}

const packEnd = 255;
const damaged = (): FormatError => new FormatError('a packed collection is damaged');

function integerAt(packed: Buffer, at: number, bytes: number): Element {
  const value = bytes === 8 ? packed.readBigInt64LE(at) : packed.readIntLE(at, bytes);
  return { element: Buffer.from(String(value), 'latin1'), next: at + bytes };
}

function textAt(packed: Buffer, at: number, length: number): Element {
  if (at + length > packed.length) throw damaged();
  return { element: packed.subarray(at, at + length), next: at + length };
}

const small = (value: number, next: number): Element => ({
  element: Buffer.from(String(value), 'latin1'),
  next,
});

/** Reads elements from `start` to the end mark. Positions outside of the string mean damage. */
function readElements(
  packed: Buffer,
  start: number,
  readAt: (packed: Buffer, at: number) => Element,
): Buffer[] {
  const elements: Buffer[] = [];
  try {
    for (let at = start; packed.readUInt8(at) !== packEnd;) {
      const { element, next } = readAt(packed, at);
      elements.push(element);
      at = next;
    }
  } catch (error) {
    throw error instanceof RangeError ? damaged() : error;
  }
  return elements;
}

/** Listpacks, from Redis 7 on. */
export function readListpack(packed: Buffer): Buffer[] {
  return readElements(packed, 6, (bytes, at) => {
    const { element, next } = listpackElement(bytes, at);
    // Each element ends with its own length, in groups of 7 bits. If all bits are set, servers
    // such as Redis 7.0 begin with a needless group 0.
    const groups = Math.ceil((32 - Math.clz32(next - at)) / 7);
    return { element, next: next + groups + (bytes.readUInt8(next) === 0 ? 1 : 0) };
  });
}

function listpackElement(packed: Buffer, at: number): Element {
  const first = packed.readUInt8(at);
  if (first < 0x80) return small(first, at + 1);
  if (first < 0xc0) return textAt(packed, at + 1, first & 63);
  if (first < 0xe0) {
    const value = ((first & 31) << 8) | packed.readUInt8(at + 1);
    return small(value >= 4096 ? value - 8192 : value, at + 2);
  }
  if (first < 0xf0) return textAt(packed, at + 2, ((first & 15) << 8) | packed.readUInt8(at + 1));
  if (first === 0xf0) return textAt(packed, at + 5, packed.readUInt32LE(at + 1));
  const bytes = [2, 3, 4, 8][first - 0xf1];
  if (bytes === undefined) throw damaged();
  return integerAt(packed, at + 1, bytes);
}

/** Ziplists, up to Redis 6.2. */
export function readZiplist(packed: Buffer): Buffer[] {
  return readElements(packed, 10, (bytes, start) => {
    // Each element begins with the length of the previous one.
    const at = start + (bytes.readUInt8(start) < 254 ? 1 : 5);
    const first = bytes.readUInt8(at);
    if (first < 0x40) return textAt(bytes, at + 1, first);
    if (first < 0x80) return textAt(bytes, at + 2, ((first & 63) << 8) | bytes.readUInt8(at + 1));
    if (first < 0xc0) return textAt(bytes, at + 5, bytes.readUInt32BE(at + 1));
    const length = { 192: 2, 208: 4, 224: 8, 240: 3, 254: 1 }[first];
    if (length !== undefined) return integerAt(bytes, at + 1, length);
    if (first < 0xf1 || first > 0xfd) throw damaged();
    return small((first & 15) - 1, at + 1);
  });
}

/** Sets of integers: the bytes of each, their number, and the integers. */
export function readIntegerSet(packed: Buffer): Buffer[] {
  const bytes = packed.length < 8 ? 0 : packed.readUInt32LE(0);
  if (![2, 4, 8].includes(bytes) || packed.length !== 8 + bytes * packed.readUInt32LE(4)) {
    throw damaged();
  }
  const elements: Buffer[] = [];
  for (let at = 8; at < packed.length; at += bytes) {
    elements.push(integerAt(packed, at, bytes).element);
  }
  return elements;
}

/** Hashes before Redis 2.6: fields and values with their lengths, and free bytes behind a value. */
export function readZipmap(packed: Buffer): Buffer[] {
  let isValue = false;
  return readElements(packed, 1, (bytes, at) => {
    const first = bytes.readUInt8(at);
    const isLong = first === 254;
    const free = isValue ? bytes.readUInt8(at + (isLong ? 5 : 1)) : 0;
    const start = at + (isLong ? 5 : 1) + (isValue ? 1 : 0);
    isValue = !isValue;
    const { element, next } = textAt(bytes, start, isLong ? bytes.readUInt32LE(at + 1) : first);
    return { element, next: next + free };
  });
}
