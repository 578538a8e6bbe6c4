/**
 * Lua values in JavaScript. `nil` is `undefined`. A string contains one character for each byte. A function
 * returns one value as it is, and any other number of values as an array.
 */
import type { LuaTable } from './lua-table.ts';

export type LuaValue = undefined | boolean | number | string | LuaTable | LuaFunction | LuaUserdata;
export type LuaFunction = (...values: LuaValue[]) => LuaResult;
export type LuaResult = LuaValue | readonly LuaValue[];

/** A value that scripts can only pass on, for example `cjson.null`. */
export class LuaUserdata {
  readonly name: string;
  constructor(name: string) {
    this.name = name;
  }
}

/** The result of a function that returns nothing. */
export const noValues: readonly LuaValue[] = [];

/** An error that scripts can catch. It isn't an `Error`, because nobody needs its stack. */
export class LuaError {
  readonly value: LuaValue;
  constructor(value: LuaValue) {
    this.value = value;
  }
}

/** A source exceeds a limit that Redis doesn't have. This undoes the transaction of the script. */
export class SourceLimitError extends LuaError {
  constructor(line: number, limit: string) {
    super(`user_script:${line}: a script may have at most ${limit}`);
  }
}

export function isMany(result: LuaResult): result is readonly LuaValue[] {
  return typeof result === 'object' && Array.isArray(result);
}

export function isFunction(value: LuaValue): value is LuaFunction {
  return typeof value === 'function';
}

/** Returns the first value of a result. */
export function one(result: LuaResult): LuaValue {
  return isMany(result) ? result[0] : result;
}

/** Returns all values of a result. The caller must not change the array. */
export function many(result: LuaResult): readonly LuaValue[] {
  return isMany(result) ? result : [result];
}

export function truthy(value: LuaValue): boolean {
  return value !== undefined && value !== false;
}

export function typeName(value: LuaValue): string {
  if (value === undefined) return 'nil';
  if (typeof value !== 'object') return typeof value;
  return value instanceof LuaUserdata ? 'userdata' : 'table';
}

/** Formats a number like `%.14g` in C, as Lua does. */
export function formatNumber(value: number): string {
  const isShort = Number.isInteger(value) && Math.abs(value) < 1e14;
  return isShort && !Object.is(value, -0) ? String(value) : formatGeneral(value, 14);
}

/** Formats a number as Redis does for the argument of a command, and for a reply of the type double. */
export function formatDouble(value: number): string {
  if (!Number.isFinite(value)) return formatSpecial(value);
  const size = Math.abs(value);
  // JavaScript would replace the last digits of these integers by zeros.
  return size > 2 ** 53 && size <= 2 ** 62 ? BigInt(value).toString() : String(value);
}

/** Formats a number like `%.{digits}g` in C. */
export function formatGeneral(value: number, digits: number, keepsZeros = false): string {
  if (!Number.isFinite(value)) return formatSpecial(value);
  const sign = value < 0 || Object.is(value, -0) ? '-' : '';
  const precision = Math.max(1, digits);
  const { mantissa, exponent } = splitDecimal(Math.abs(value), precision - 1);
  const isFixed = exponent >= -4 && exponent < precision;
  const text = isFixed ? movePoint(mantissa, exponent) : mantissa;
  const shown = keepsZeros ? withPoint(text) : withoutZeros(text);
  return sign + shown + (isFixed ? '' : `e${formatExponent(exponent)}`);
}

/** Returns the mantissa of a number that isn't negative, with this many decimals, and the exponent. */
export function splitDecimal(
  size: number,
  decimals: number,
): { mantissa: string; exponent: number } {
  const [mantissa = '', exponentText] = size.toExponential(decimals).split('e');
  const exponent = Number(exponentText);
  return { mantissa: roundToEven(mantissa, size, decimals - exponent), exponent };
}

/**
 * Corrects the digits of `size`, which JavaScript has rounded to `decimals` places. If a number is exactly between two
 * results, JavaScript chooses the higher one, and C the even one.
 */
export function roundToEven(digits: string, size: number, decimals: number): string {
  const halves = size * 2 ** (decimals + 1);
  const isTie = halves % 2 === 1 && (decimals >= 0 || halves % 5 ** -decimals === 0);
  const last = Number(digits.at(-1));
  return isTie && last % 2 === 1 ? `${digits.slice(0, -1)}${last - 1}` : digits;
}

function movePoint(mantissa: string, exponent: number): string {
  const digits = mantissa.replace('.', '');
  if (exponent < 0) return `0.${'0'.repeat(-exponent - 1)}${digits}`;
  const whole = exponent + 1;
  return whole < digits.length ? `${digits.slice(0, whole)}.${digits.slice(whole)}` : digits;
}

export function withPoint(text: string): string {
  return text.includes('.') ? text : `${text}.`;
}

/** As in C: a sign, and at least two digits. */
export function formatExponent(exponent: number): string {
  return `${exponent < 0 ? '-' : '+'}${String(Math.abs(exponent)).padStart(2, '0')}`;
}

export function formatSpecial(value: number): string {
  if (Number.isNaN(value)) return 'nan';
  return value < 0 ? '-inf' : 'inf';
}

function withoutZeros(text: string): string {
  return text.includes('.') ? text.replace(/\.?0+$/, '') : text;
}

/** Each text can match in only one way, because a search for others would take too long. */
const decimal = /^[-+]?(?:\d+(?:\.\d*)?|\.\d+)(?:e[-+]?\d+)?$/i;
const word = /^[ \t-\r]*([^ \t-\r]+)[ \t-\r]*$/;
const hexadecimal = /^([-+]?)0x([\da-f]+)$/i;

/** No double needs more digits. */
const numberBytesMax = 1100;

/** Reads a number as the C function `strtod` does, with spaces around it. A longer text is no number. */
export function parseNumber(text: string): number | undefined {
  if (text.length > numberBytesMax) return undefined;
  const trimmed = word.exec(text)?.[1] ?? '';
  if (decimal.test(trimmed)) return Number(trimmed);
  const hex = hexadecimal.exec(trimmed);
  if (hex !== null) return Number(`0x${hex[2]}`) * (hex[1] === '-' ? -1 : 1);
  const special = /^([-+]?)(inf|infinity|nan)$/i.exec(trimmed);
  if (special === null) return undefined;
  const size = special[2]?.toLowerCase() === 'nan' ? Number.NaN : Number.POSITIVE_INFINITY;
  return special[1] === '-' ? -size : size;
}

/** Converts a value as arithmetic does. Returns undefined if it isn't a number. */
export function toNumber(value: LuaValue): number | undefined {
  if (typeof value === 'number') return value;
  return typeof value === 'string' ? parseNumber(value) : undefined;
}
