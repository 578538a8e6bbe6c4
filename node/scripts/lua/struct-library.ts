/** The library `struct`: converts values to and from binary records. */
import { scriptLimits } from '../limits.ts';
import type { LuaArguments } from './lua-arguments.ts';
import { libraryFunctions, readOnlyTable, returnOne } from './lua-libraries.ts';
import { spendBytes, spendSteps, throwArgument, throwError } from './lua-state.ts';
import type { LuaResult, LuaValue } from './lua-values.ts';

/** Sizes of the C types of 64-bit Linux. */
const sizes: Readonly<Record<string, number>> = {
  ...{ b: 1, B: 1, h: 2, H: 2, l: 8, L: 8, T: 8, f: 4, d: 8, x: 1 },
};

interface Item {
  readonly kind: string;
  /** Length in bytes; 0 for `s`, and for `c0`. */
  readonly size: number;
  readonly isLittle: boolean;
  /** Zero bytes before the item. */
  readonly padding: number;
}

/** Reads a format, item by item. The caller reports how long each item was. */
class FormatReader {
  readonly #format: string;
  readonly #name: string;
  #at = 0;
  #isLittle = true;
  #alignment = 1;

  constructor(given: LuaArguments) {
    this.#format = given.text(1);
    this.#name = given.name;
  }

  /** `offset`: position in the record. */
  next(offset: number): Item | undefined {
    for (;;) {
      spendSteps(2);
      const kind = this.#format[this.#at++];
      if (kind === undefined) return undefined;
      if (kind === ' ') continue;
      if (kind === '<' || kind === '>') this.#isLittle = kind === '<';
      else if (kind === '!') this.#alignment = this.#readSize(8);
      else if (kind !== '=') return this.#itemOf(kind, offset);
    }
  }

  #readSize(fallback: number): number {
    const digits = /^\d+/.exec(this.#format.slice(this.#at, this.#at + 9))?.[0];
    this.#at += digits?.length ?? 0;
    return digits === undefined ? fallback : Number(digits);
  }

  #itemOf(kind: string, offset: number): Item {
    let size = sizes[kind] ?? 0;
    if (kind === 'i' || kind === 'I') {
      size = this.#readSize(4);
      if (size > 8 || size === 0) throwError(`integral size ${size} is larger than limit of 8`);
    } else if (kind === 'c') size = this.#readSize(1);
    else if (size === 0 && kind !== 's') {
      throwArgument(1, this.#name, `invalid format option '${kind}'`);
    }
    const isAligned = this.#alignment > 1 && !/[csx]/.test(kind);
    const step = Math.min(size, this.#alignment);
    const padding = isAligned ? (step - (offset % step)) % step : 0;
    return { kind, size, isLittle: this.#isLittle, padding };
  }
}

function packItem(given: LuaArguments, position: number, item: Item): string {
  const { kind, size, isLittle } = item;
  if (kind === 's') return `${given.text(position)}\0`;
  if (kind === 'c') {
    const text = given.text(position);
    if (text.length < size) throwArgument(position, 'pack', 'string too short');
    return size === 0 ? text : text.slice(0, size);
  }
  const bytes = Buffer.alloc(size);
  if (kind === 'f') bytes.writeFloatLE(given.number(position));
  else if (kind === 'd') bytes.writeDoubleLE(given.number(position));
  else {
    let rest = BigInt.asUintN(64, given.bigInteger(position));
    for (let at = 0; at < size; at++, rest >>= 8n) bytes[at] = Number(rest & 255n);
  }
  return (isLittle ? bytes : bytes.reverse()).toString('latin1');
}

function pack(given: LuaArguments): string {
  const format = new FormatReader(given);
  let text = '';
  let position = 1;
  for (let item = format.next(0); item; item = format.next(text.length)) {
    spendBytes(item.size + 16);
    const packed = item.kind === 'x' ? '\0' : packItem(given, ++position, item);
    // The format contains no size for `s` and `c0`.
    spendBytes(packed.length - item.size);
    text += '\0'.repeat(item.padding) + packed;
  }
  return text;
}

function unpackNumber(text: string, { kind, size, isLittle }: Item): number {
  const bytes = Buffer.from(text, 'latin1');
  if (!isLittle) bytes.reverse();
  if (kind === 'f') return bytes.readFloatLE();
  if (kind === 'd') return bytes.readDoubleLE();
  let value = 0n;
  for (const byte of bytes.reverse()) value = (value << 8n) | BigInt(byte);
  const isSigned = kind === kind.toLowerCase();
  return Number(isSigned ? BigInt.asIntN(size * 8, value) : value);
}

/** Returns the values, and the position behind them. */
function unpack(given: LuaArguments): LuaResult {
  const format = new FormatReader(given);
  const text = given.subject(2);
  const values: LuaValue[] = [];
  let at = given.integer(3, 1) - 1;
  if (at < 0) throwArgument(3, 'unpack', 'offset must be 1 or greater');
  for (let item = format.next(at); item; item = format.next(at)) {
    at += item.padding;
    let { size } = item;
    if (item.kind === 'c' && size === 0) {
      // The length is the value before.
      const length = values.pop();
      if (typeof length !== 'number') return throwError("format 'c0' needs a previous size");
      size = Math.trunc(length);
    }
    // A length from the data can be negative, or no number.
    if (!(size >= 0 && at + size <= text.length)) {
      throwArgument(2, 'unpack', 'data string too short');
    }
    if (values.length >= scriptLimits.resultsMax) throwError('stack overflow (too many results)');
    spendBytes(size + 16);
    if (item.kind === 's') {
      const end = text.indexOf('\0', at);
      spendSteps(((end < 0 ? text.length : end) - at) >> 6);
      if (end < 0) throwError('unfinished string in data');
      values.push(text.slice(at, end));
      at = end + 1;
      continue;
    }
    const part = text.slice(at, at + size);
    if (item.kind === 'c') values.push(part);
    else if (item.kind !== 'x') values.push(unpackNumber(part, item));
    at += size;
  }
  return [...values, at + 1];
}

function sizeOf(given: LuaArguments): number {
  const format = new FormatReader(given);
  let size = 0;
  for (let item = format.next(0); item; item = format.next(size)) {
    if (item.kind === 's' || (item.kind === 'c' && item.size === 0)) {
      throwArgument(1, 'size', `option '${item.kind}' has no fixed size`);
    }
    size += item.padding + item.size;
  }
  return size;
}

export const structLibrary = readOnlyTable({
  ...returnOne(libraryFunctions({ pack, size: sizeOf })),
  ...libraryFunctions({ unpack }),
});
