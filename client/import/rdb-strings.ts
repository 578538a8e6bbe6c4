/** Lengths and strings of RDB files. */
import { type ByteReader, FormatError } from './byte-reader.ts';
import { stringBytesMax } from './limits.ts';

/** Strings that are integers, or compressed. */
const encodings = { int8: 0, int16: 1, int32: 2, compressed: 3 } as const;

interface Length {
  readonly length: number;
  /** The string has a special encoding, and `length` is its number. */
  readonly isEncoded: boolean;
}

/** Reads a length of a collection or another plain number. */
export async function readLength(reader: ByteReader): Promise<number> {
  const { length, isEncoded } = await readHeader(reader);
  if (isEncoded) throw new FormatError('a number is damaged');
  return length;
}

/** Reads a number with all its 64 bits. The highest one is the sign. */
export async function readInteger(reader: ByteReader): Promise<bigint> {
  if ((await reader.peek(1))[0] !== 0x81) return BigInt(await readLength(reader));
  return (await reader.read(9)).readBigInt64BE(1);
}

/** Reads a string. A string above `stringBytesMax` is skipped, and the result is its length. */
export async function readLongString(reader: ByteReader): Promise<Buffer | number> {
  const { length, isEncoded } = await readHeader(reader);
  if (!isEncoded) {
    if (length <= stringBytesMax) return await reader.read(length);
    await reader.skip(length);
    return length;
  }
  switch (length) {
    case encodings.int8:
      return Buffer.from(String((await reader.read(1)).readInt8()));
    case encodings.int16:
      return Buffer.from(String((await reader.read(2)).readInt16LE()));
    case encodings.int32:
      return Buffer.from(String((await reader.read(4)).readInt32LE()));
    case encodings.compressed: {
      const packed = await readLength(reader);
      const unpacked = await readLength(reader);
      if (unpacked <= stringBytesMax) return decompress(await reader.read(packed), unpacked);
      await reader.skip(packed);
      return unpacked;
    }
    default:
      throw new FormatError(`there is no string encoding ${length}`);
  }
}

/** This object replaces an element above `stringBytesMax`. */
export const skippedElement: Buffer = Buffer.alloc(0);

/** Reads a string inside of a collection. Returns `skippedElement` if it is too long. */
export async function readElement(reader: ByteReader): Promise<Buffer> {
  const string = await readLongString(reader);
  return typeof string === 'number' ? skippedElement : string;
}

/** Reads a string that can't be skipped, such as a name. Throws FormatError if it is too long. */
export async function readString(reader: ByteReader): Promise<Buffer> {
  const string = await readLongString(reader);
  if (typeof string !== 'number') return string;
  throw new FormatError(
    `an element has ${string} bytes, and at most ${stringBytesMax} are possible`,
  );
}

async function readHeader(reader: ByteReader): Promise<Length> {
  if (!reader.has(1)) await reader.need(1);
  const first = reader.byte();
  if (first < 0x40) return { length: first, isEncoded: false };
  if (first >= 0xc0) return { length: first & 0x3f, isEncoded: true };
  if (first < 0x80) {
    if (!reader.has(1)) await reader.need(1);
    return { length: ((first & 0x3f) << 8) | reader.byte(), isEncoded: false };
  }
  if (first === 0x80) return { length: (await reader.read(4)).readUInt32BE(), isEncoded: false };
  if (first !== 0x81) throw new FormatError('a length is damaged');
  const length = Number((await reader.read(8)).readBigUInt64BE());
  return { length, isEncoded: false };
}

/** Unpacks the format LZF. Throws FormatError if the result doesn't have `length` bytes. */
export function decompress(packed: Uint8Array, length: number): Buffer {
  const result = Buffer.allocUnsafe(length);
  let to = 0;
  let at = 0;
  while (at < packed.length) {
    const control = packed[at++] as number;
    if (control < 32) {
      const end = at + control + 1;
      if (end > packed.length || to + control + 1 > length) break;
      while (at < end) result[to++] = packed[at++] as number;
      continue;
    }
    let copied = control >> 5;
    if (copied === 7) copied += packed[at++] ?? 0;
    let from = to - ((control & 31) << 8) - (packed[at++] ?? 0) - 1;
    copied += 2;
    if (from < 0 || to + copied > length) break;
    for (; copied > 0; copied--) result[to++] = result[from++] as number;
  }
  if (to === length && at === packed.length) return result;
  throw new FormatError('a compressed string is damaged');
}
