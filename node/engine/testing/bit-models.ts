/** Models of the bit commands. They treat a value as a text of the digits 0 and 1. */
import {
  type Entry,
  integer,
  type ModelledCommands,
  nil,
  notAnInteger,
  type Store,
  syntax,
  toInteger,
} from './model-replies.ts';

const offsetError = '-ERR bit offset is not an integer or out of range\r\n';

const digitsOf = Array.from({ length: 256 }, (_, byte) => byte.toString(2).padStart(8, '0'));
const bitsOf = (value: string): string =>
  Array.from(value, (char) => digitsOf[char.charCodeAt(0)]).join('');
const textOf = (bits: string): string =>
  (bits.match(/.{8}/g) ?? []).map((byte) => String.fromCharCode(Number.parseInt(byte, 2))).join('');

function bitOffset(word: string, factor = 0n): number | undefined {
  const isNumbered = factor > 0n && word.startsWith('#');
  const offset = toInteger(isNumbered ? word.slice(1) : word);
  const position = (offset ?? -1n) * (isNumbered ? factor : 1n);
  return position >= 0n && position < 2n ** 32n ? Number(position) : undefined;
}

const isWritable = (store: Store, position: number): boolean => position < store.valueBytesMax * 8;

/** Replaces bits, and adds zeros up to a whole byte. */
function withBits(bits: string, at: number, changed: string): string {
  const all = bits.slice(0, at).padEnd(at, '0') + changed + bits.slice(at + changed.length);
  return all.padEnd(Math.ceil(all.length / 8) * 8, '0');
}

function setBit(store: Store, words: readonly string[], nowMs: number): string {
  const [key = '', offset = '', bit = ''] = words;
  const at = bitOffset(offset);
  if (at === undefined) return offsetError;
  if (bit !== '0' && bit !== '1') return '-ERR bit is not an integer or out of range\r\n';
  if (!isWritable(store, at)) return store.exceedLimit(offsetError);
  const entry = store.live(key, nowMs);
  const bits = bitsOf(entry?.value ?? '');
  const value = textOf(withBits(bits, at, bit));
  store.entries.set(key, { value, expireAtMs: entry?.expireAtMs });
  return integer(Number(bits[at] ?? 0));
}

interface Range {
  readonly isReversed: boolean;
  /** Positions of the first bit and behind the last one. */
  slice(value: string): { from: number; to: number };
}

function parseRange([start, end, unit]: readonly (string | undefined)[]): Range | string {
  const first = toInteger(start ?? '0');
  if (first === undefined) return notAnInteger;
  if (unit !== undefined && unit !== 'BIT' && unit !== 'BYTE') return syntax;
  const last = toInteger(end ?? '-1');
  if (last === undefined) return notAnInteger;
  const factor = unit === 'BIT' ? 1 : 8;
  return {
    isReversed: first < 0n && last < 0n && first > last,
    slice: (value: string) => {
      const total = BigInt((value.length * 8) / factor);
      const absolute = (index: bigint) =>
        index >= 0n ? index : index + total < 0n ? 0n : index + total;
      const [from, to] = [absolute(first), absolute(last) + 1n];
      return { from: Number(from) * factor, to: Number(to > total ? total : to) * factor };
    },
  };
}

function bitCount(store: Store, [key = '', ...rest]: readonly string[], nowMs: number): string {
  const range = parseRange(rest);
  if (typeof range === 'string') return range;
  const value = store.live(key, nowMs)?.value ?? '';
  const { from, to } = range.slice(value);
  if (range.isReversed) return integer(0);
  return integer(bitsOf(value).slice(from, to).replaceAll('0', '').length);
}

function bitPosition(store: Store, words: readonly string[], nowMs: number): string {
  const [key = '', bit = '', ...rest] = words;
  if (toInteger(bit) === undefined) return notAnInteger;
  if (bit !== '0' && bit !== '1') return '-ERR The bit argument must be 1 or 0.\r\n';
  const range = parseRange(rest);
  if (typeof range === 'string') return range;
  const entry = store.live(key, nowMs);
  if (entry === undefined) return integer(bit === '0' ? 0 : -1);
  const { from, to } = range.slice(entry.value);
  if (from >= to) return integer(-1);
  const found = bitsOf(entry.value).slice(from, to).indexOf(bit);
  // Without an end, zeros follow the value.
  if (found < 0) return integer(bit === '0' && rest.length < 2 ? to : -1);
  return integer(from + found);
}

function bitOperation(store: Store, words: readonly string[], nowMs: number): string {
  const [operation = '', target = '', ...sources] = words;
  if (operation === 'NOT' && sources.length !== 1) {
    return '-ERR BITOP NOT must be called with a single source key.\r\n';
  }
  const values = sources.map((key) => bitsOf(store.live(key, nowMs)?.value ?? ''));
  const length = Math.max(...values.map((bits) => bits.length));
  const result = Array.from({ length }, (_, index) => {
    const ones = values.filter((bits) => bits[index] === '1').length;
    if (operation === 'AND') return ones === values.length ? 1 : 0;
    if (operation === 'OR') return ones > 0 ? 1 : 0;
    return operation === 'XOR' ? ones % 2 : 1 - ones;
  });
  if (length === 0) store.entries.delete(target);
  else store.entries.set(target, { value: textOf(result.join('')) });
  return integer(length / 8);
}

interface FieldOperation {
  readonly name: string;
  readonly overflow: string;
  readonly isSigned: boolean;
  readonly bits: number;
  readonly at: number;
  readonly number: bigint;
}

function parseFields(store: Store, words: readonly string[]): FieldOperation[] | string {
  const operations: FieldOperation[] = [];
  let overflow = 'WRAP';
  for (let index = 0; index < words.length;) {
    const [name = '', type = '', offset = '', amount = ''] = words.slice(index, index + 4);
    if (name === 'OVERFLOW') {
      overflow = type;
      index += 2;
      continue;
    }
    const bits = Number(type.slice(1));
    const at = bitOffset(offset, BigInt(bits));
    const number = toInteger(name === 'GET' ? '0' : amount);
    if (at === undefined) return offsetError;
    if (number === undefined) return notAnInteger;
    if (name !== 'GET' && !isWritable(store, at + bits - 1)) {
      return store.exceedLimit(offsetError);
    }
    operations.push({ name, overflow, isSigned: type.startsWith('i'), bits, at, number });
    index += name === 'GET' ? 3 : 4;
  }
  return operations;
}

const clamp = (value: bigint, lowest: bigint, highest: bigint): bigint =>
  value < lowest ? lowest : value > highest ? highest : value;

/** Runs one operation. Returns the reply, and the changed bits. */
function runField(bits: string, operation: FieldOperation): { reply: string; changed: string } {
  const { name, overflow, isSigned, bits: width, at, number } = operation;
  const fit = (value: bigint) =>
    isSigned ? BigInt.asIntN(width, value) : BigInt.asUintN(width, value);
  const before = fit(BigInt(`0b${bits.slice(at, at + width).padEnd(width, '0')}`));
  if (name === 'GET') return { reply: integer(before), changed: bits };
  const wanted = name === 'SET' ? number : before + number;
  const highest = 2n ** BigInt(isSigned ? width - 1 : width) - 1n;
  const lowest = isSigned ? -highest - 1n : 0n;
  let after = fit(wanted);
  if (after !== wanted && overflow === 'FAIL') return { reply: nil, changed: bits };
  // A negative number is a very high one for an unsigned field.
  if (overflow === 'SAT') {
    after = name === 'SET' && !isSigned && wanted < 0n ? highest : clamp(wanted, lowest, highest);
  }
  const digits = BigInt.asUintN(width, after).toString(2).padStart(width, '0');
  return {
    reply: integer(name === 'SET' ? before : after),
    changed: withBits(bits, at, digits),
  };
}

function bitField(store: Store, [key = '', ...rest]: readonly string[], nowMs: number): string {
  const operations = parseFields(store, rest);
  if (typeof operations === 'string') return operations;
  const entry: Entry | undefined = store.live(key, nowMs);
  const writes = operations.filter(({ name }) => name !== 'GET');
  const end = Math.max(0, ...writes.map(({ at, bits }) => at + bits));
  let bits = bitsOf(entry?.value ?? '');
  // All operations see the value with its new length.
  if (end > bits.length) bits = withBits(bits, end, '');
  const replies = operations.map((operation) => {
    const { reply, changed } = runField(bits, operation);
    bits = changed;
    return reply;
  });
  if (writes.length > 0) {
    store.entries.set(key, { value: textOf(bits), expireAtMs: entry?.expireAtMs });
  }
  return `*${replies.length}\r\n${replies.join('')}`;
}

export const bitModels: ModelledCommands = {
  SETBIT: setBit,
  GETBIT: (store, [key = '', offset = ''], nowMs) => {
    const at = bitOffset(offset);
    if (at === undefined) return offsetError;
    return integer(Number(bitsOf(store.live(key, nowMs)?.value ?? '')[at] ?? 0));
  },
  BITCOUNT: bitCount,
  BITPOS: bitPosition,
  BITOP: bitOperation,
  BITFIELD: bitField,
  BITFIELD_RO: bitField,
};
