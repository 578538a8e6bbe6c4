/** The library `cmsgpack`: MessagePack. Strings contain one character for each byte. */
import { scriptLimits } from '../limits.ts';
import type { LuaArguments } from './lua-arguments.ts';
import { libraryFunctions, readOnlyTable, returnOne } from './lua-libraries.ts';
import { spendBytes, spendSteps, throwArgument, throwError } from './lua-state.ts';
import { LuaTable } from './lua-table.ts';
import type { LuaResult, LuaValue } from './lua-values.ts';
import { borrowScratch } from './scratch-buffer.ts';

/** Tables inside of each other. Deeper ones become nil, as in the original library. */
const depthMax = 16;

const scratch = Buffer.alloc(9);

/** Encodes a type and a number behind it. `write` writes the number at position 1. */
function encodeNumber(type: number, bytes: number, write: () => void): string {
  scratch[0] = type;
  write();
  return scratch.toString('latin1', 0, 1 + bytes);
}

/** Encodes a length: within the type if it is short, or behind it with 8, 16 or 32 bits. */
function encodeLength(
  length: number,
  short: number,
  shortMax: number,
  types: readonly number[],
): string {
  const [type8 = 0, type16 = 0, type32 = 0] = types;
  if (length <= shortMax) return String.fromCharCode(short | length);
  if (length <= 0xff && type8 !== 0) return String.fromCharCode(type8, length);
  if (length <= 0xffff) return encodeNumber(type16, 2, () => scratch.writeUInt16BE(length, 1));
  return encodeNumber(type32, 4, () => scratch.writeUInt32BE(length, 1));
}

function encodeInteger(value: number): string {
  if (value >= 0) {
    if (value <= 0x7f) return String.fromCharCode(value);
    if (value <= 0xff) return String.fromCharCode(0xcc, value);
    if (value <= 0xffff) return encodeNumber(0xcd, 2, () => scratch.writeUInt16BE(value, 1));
    if (value <= 0xffffffff) return encodeNumber(0xce, 4, () => scratch.writeUInt32BE(value, 1));
    return encodeNumber(0xcf, 8, () => scratch.writeBigUInt64BE(BigInt(value), 1));
  }
  if (value >= -32) return String.fromCharCode(256 + value);
  if (value >= -0x80) return encodeNumber(0xd0, 1, () => scratch.writeInt8(value, 1));
  if (value >= -0x8000) return encodeNumber(0xd1, 2, () => scratch.writeInt16BE(value, 1));
  if (value >= -0x80000000) return encodeNumber(0xd2, 4, () => scratch.writeInt32BE(value, 1));
  return encodeNumber(0xd3, 8, () => scratch.writeBigInt64BE(BigInt(value), 1));
}

function encode(value: LuaValue, depth: number): string {
  spendSteps(2);
  if (typeof value === 'boolean') return value ? '\xc3' : '\xc2';
  if (typeof value === 'string') {
    spendBytes(value.length);
    return encodeLength(value.length, 0xa0, 31, [0xd9, 0xda, 0xdb]) + value;
  }
  if (typeof value === 'number') {
    if (Number.isInteger(value) && Math.abs(value) < 2 ** 63) return encodeInteger(value);
    if (Math.fround(value) === value) {
      return encodeNumber(0xca, 4, () => scratch.writeFloatBE(value, 1));
    }
    return encodeNumber(0xcb, 8, () => scratch.writeDoubleBE(value, 1));
  }
  if (value instanceof LuaTable && depth < depthMax) return encodeTable(value, depth);
  return '\xc0';
}

function encodeTable(table: LuaTable, depth: number): string {
  const pairs: [LuaValue, LuaValue][] = [];
  for (let next = table.next(undefined); next; next = table.next(next[0])) pairs.push(next);
  if (pairs.every(([key], at) => key === at + 1)) {
    const values = pairs.map(([, value]) => encode(value, depth + 1));
    return encodeLength(pairs.length, 0x90, 15, [0, 0xdc, 0xdd]) + values.join('');
  }
  const fields = pairs.map(([key, value]) => encode(key, depth + 1) + encode(value, depth + 1));
  return encodeLength(pairs.length, 0x80, 15, [0, 0xde, 0xdf]) + fields.join('');
}

class MessageReader {
  readonly #bytes: Buffer;
  at: number;

  constructor(text: string, at: number) {
    this.#bytes = borrowScratch(text.length);
    this.#bytes.write(text, 'latin1');
    this.at = at;
  }

  get isAtEnd(): boolean {
    return this.at >= this.#bytes.length;
  }

  /** Returns the position of the next bytes. */
  #take(length: number): number {
    const start = this.at;
    this.at += length;
    if (this.at > this.#bytes.length) throwError('Missing bytes in input.');
    return start;
  }

  #readUnsigned(bytes: number): number {
    const start = this.#take(bytes);
    return bytes === 8
      ? Number(this.#bytes.readBigUInt64BE(start))
      : this.#bytes.readUIntBE(start, bytes);
  }

  #readSigned(bytes: number): number {
    const start = this.#take(bytes);
    return bytes === 8
      ? Number(this.#bytes.readBigInt64BE(start))
      : this.#bytes.readIntBE(start, bytes);
  }

  #readText(length: number): string {
    spendBytes(length);
    const start = this.#take(length);
    return this.#bytes.toString('latin1', start, start + length);
  }

  #readArray(length: number): LuaTable {
    const values: LuaValue[] = [];
    spendBytes(64);
    for (let left = length; left > 0; left--) {
      spendBytes(8);
      values.push(this.read());
    }
    return new LuaTable(values);
  }

  #readMap(length: number): LuaTable {
    const table = new LuaTable();
    spendBytes(64);
    for (let left = length; left > 0; left--) {
      const key = this.read();
      const value = this.read();
      if (key === undefined || Number.isNaN(key)) throwError('Bad data format in input.');
      table.set(key, value);
    }
    return table;
  }

  read(): LuaValue {
    spendSteps(2);
    const type = this.#readUnsigned(1);
    if (type <= 0x7f) return type;
    if (type >= 0xe0) return type - 256;
    if (type <= 0x8f) return this.#readMap(type & 15);
    if (type <= 0x9f) return this.#readArray(type & 15);
    if (type <= 0xbf) return this.#readText(type & 31);
    if (type >= 0xcc && type <= 0xcf) return this.#readUnsigned(1 << (type - 0xcc));
    if (type >= 0xd0 && type <= 0xd3) return this.#readSigned(1 << (type - 0xd0));
    if (type >= 0xd9 && type <= 0xdb) return this.#readText(this.#readUnsigned(1 << (type - 0xd9)));
    if (type >= 0xc4 && type <= 0xc6) return this.#readText(this.#readUnsigned(1 << (type - 0xc4)));
    if (type === 0xdc) return this.#readArray(this.#readUnsigned(2));
    if (type === 0xdd) return this.#readArray(this.#readUnsigned(4));
    if (type === 0xde) return this.#readMap(this.#readUnsigned(2));
    if (type === 0xdf) return this.#readMap(this.#readUnsigned(4));
    if (type === 0xc2 || type === 0xc3) return type === 0xc3;
    if (type === 0xca) return this.#bytes.readFloatBE(this.#take(4));
    if (type === 0xcb) return this.#bytes.readDoubleBE(this.#take(8));
    return type === 0xc0 ? undefined : throwError('Bad data format in input.');
  }
}

/** Decodes up to `limit` values (0: all). With a limit, the position behind them comes first; -1 at the end. */
function decode(given: LuaArguments, limit: number, offset: number): LuaResult {
  const text = given.text(1);
  if (offset < 0 || limit < 0) {
    throwError(`Invalid request to unpack with offset of ${offset} and limit of ${text.length}.`);
  }
  if (offset > text.length) {
    throwError(`Start offset ${offset} greater than input length ${text.length}.`);
  }
  spendSteps(text.length >> 6);
  const reader = new MessageReader(text, offset);
  const values: LuaValue[] = [];
  while (!reader.isAtEnd && (limit === 0 || values.length < limit)) {
    if (values.length >= scriptLimits.resultsMax) {
      throwError(
        'stack overflow (too many return values at once; use unpack_one or unpack_limit instead.)',
      );
    }
    values.push(reader.read());
  }
  return limit === 0 ? values : [reader.isAtEnd ? -1 : reader.at, ...values];
}

export const messagePackLibrary = readOnlyTable({
  ...returnOne(
    libraryFunctions({
      pack: (given) => {
        if (given.count === 0) throwArgument(0, 'pack', 'MessagePack pack needs input.');
        return given.values.map((value) => encode(value, 0)).join('');
      },
    }),
  ),
  ...libraryFunctions({
    unpack: (given) => decode(given, 0, 0),
    unpack_one: (given) => decode(given, 1, given.integer(2, 0)),
    unpack_limit: (given) => decode(given, given.integer(2), given.integer(3, 0)),
  }),
  _NAME: 'cmsgpack',
  _VERSION: 'lua-cmsgpack 0.4.0',
});
