/** The library `cjson`. Texts contain one character for each byte, so UTF-8 passes through unchanged. */
import { scriptLimits } from '../limits.ts';
import { jsonSettings, settingFunctions } from './cjson-settings.ts';
import { JsonDecoder } from './json-decoder.ts';
import { encodeCodePoint, readCodePoint } from './json-unicode.ts';
import type { LuaArguments } from './lua-arguments.ts';
import { libraryFunctions, readOnlyTable, returnOne } from './lua-libraries.ts';
import { replaceEach, spendBytes, spendSteps, throwError } from './lua-state.ts';
import { LuaTable } from './lua-table.ts';
import { formatGeneral, formatNumber, LuaUserdata, type LuaValue, typeName } from './lua-values.ts';

/** Longer texts are decoded step by step. */
const parsedBytesMax = 16_384;

export const jsonNull = new LuaUserdata('(nil)');

const escapes: Readonly<Record<string, string>> = {
  ...{ '"': '\\"', '\\': '\\\\', '/': '\\/', '\b': '\\b', '\t': '\\t', '\n': '\\n' },
  ...{ '\f': '\\f', '\r': '\\r' },
};

/** Everything but printable characters, and three of those. */
const special = /[^ !#-.0-[\]-~\x80-\xff]/;

const escapesByCode = Array.from({ length: 256 }, (_, code) => {
  const character = String.fromCharCode(code);
  if (!special.test(character)) return undefined;
  return Buffer.from(escapes[character] ?? `\\u${code.toString(16).padStart(4, '0')}`);
});

const { jsonPartBytes } = scriptLimits;
/** An escape has up to six bytes. */
const part = Buffer.alloc(jsonPartBytes * 6);

function encodeText(text: string): string {
  spendBytes(text.length + 2);
  if (!special.test(text)) return `"${text}"`;
  let encoded = '';
  for (let at = 0; at < text.length; at += jsonPartBytes) {
    encoded += escapePart(text.slice(at, at + jsonPartBytes));
  }
  return `"${encoded}"`;
}

/** Collects bytes, because it is slow to append to a string for each escape. */
function escapePart(text: string): string {
  if (!special.test(text)) return text;
  let length = 0;
  let count = 0;
  for (let at = 0; at < text.length; at++) {
    const code = text.charCodeAt(at);
    const bytes = escapesByCode[code];
    if (bytes === undefined) part[length++] = code;
    else {
      for (let index = 0; index < bytes.length; index++) part[length++] = bytes[index] ?? 0;
      count++;
    }
  }
  spendSteps(count * 8);
  return part.toString('latin1', 0, length);
}

function encodeNumber(value: number): string {
  const { digits, encodesInvalid } = jsonSettings;
  if (!Number.isFinite(value)) {
    if (encodesInvalid === 'null') return 'null';
    if (!encodesInvalid) throwError('Cannot serialise number: must not be NaN or Inf');
  }
  return digits === 14 ? formatNumber(value) : formatGeneral(value, digits);
}

function encode(value: LuaValue, depth: number): string {
  spendSteps(1);
  if (typeof value === 'string') return encodeText(value);
  if (typeof value === 'number') return encodeNumber(value);
  if (typeof value === 'boolean') return String(value);
  if (value === undefined || value === jsonNull) return 'null';
  if (!(value instanceof LuaTable)) {
    return throwError(`Cannot serialise ${typeName(value)}: type not supported`);
  }
  if (depth >= jsonSettings.encodedDepthMax) {
    throwError(`Cannot serialise, excessive nesting (${depth + 1})`);
  }
  const length = lengthOfArray(value);
  const text = length > 0 ? encodeArray(value, length, depth) : encodeObject(value, depth);
  // Each table copies the texts of all tables inside of it.
  spendSteps(text.length >> 6);
  return text;
}

/** Returns the highest index if all keys are positive integers, and 0 otherwise. */
function lengthOfArray(table: LuaTable): number {
  let highest = 0;
  let count = 0;
  for (let next = table.next(undefined); next; next = table.next(next[0])) {
    spendSteps(1);
    const [key] = next;
    if (typeof key !== 'number' || key < 1 || !Number.isInteger(key)) return 0;
    highest = Math.max(highest, key);
    count++;
  }
  const { convertsSparse, sparseRatio, sparseSafe } = jsonSettings;
  if (sparseRatio > 0 && highest > count * sparseRatio && highest > sparseSafe) {
    return convertsSparse ? 0 : throwError('Cannot serialise table: excessively sparse array');
  }
  // Each gap becomes `null,`.
  spendBytes((highest - count) * 5);
  return highest;
}

function encodeArray(table: LuaTable, length: number, depth: number): string {
  const parts: string[] = [];
  for (let at = 1; at <= length; at++) parts.push(encode(table.get(at), depth + 1));
  return `[${parts.join(',')}]`;
}

function encodeObject(table: LuaTable, depth: number): string {
  const parts: string[] = [];
  for (let next = table.next(undefined); next; next = table.next(next[0])) {
    const [key, value] = next;
    if (typeof key !== 'string' && typeof key !== 'number') {
      throwError(`Cannot serialise ${typeName(key)}: table key must be a number or string`);
    }
    const name = typeof key === 'number' ? `"${encodeNumber(key)}"` : encodeText(key);
    parts.push(`${name}:${encode(value, depth + 1)}`);
  }
  return `{${parts.join(',')}}`;
}

const escaped = /\\(?:ud[89ab][\da-f]{2}\\ud[c-f][\da-f]{2}|u[\da-f]{4}|.)/gis;

/** Replaces escaped characters above 127 by their bytes in UTF-8. */
function expandCharacters(text: string): string {
  return replaceEach(text, escaped, ([whole]) => {
    const code = readCodePoint(whole, 0);
    return code < 128 ? whole : encodeCodePoint(code);
  });
}

function decode(given: LuaArguments): LuaValue {
  const text = given.text(1);
  spendBytes(text.length * 4);
  // `JSON.parse` can't be interrupted.
  if (text.length > parsedBytesMax) return decodeInSteps(text);
  spendSteps(text.length >> 3);
  let parsed: unknown;
  try {
    parsed = JSON.parse(text.includes('\\u') ? expandCharacters(text) : text);
  } catch {
    return decodeInSteps(text);
  }
  return toLua(parsed, 1);
}

function decodeInSteps(text: string): LuaValue {
  const { decodedDepthMax: depthMax, decodesInvalid } = jsonSettings;
  return new JsonDecoder(text, { jsonNull, depthMax, decodesInvalid }).decode();
}

function toLua(value: unknown, depth: number): LuaValue {
  if (value === null) return jsonNull;
  spendSteps(2);
  if (typeof value !== 'object') return value as LuaValue;
  if (depth > jsonSettings.decodedDepthMax) {
    throwError(`Found too many nested data structures (${depth})`);
  }
  if (Array.isArray(value)) return new LuaTable(value.map((one) => toLua(one, depth + 1)));
  const table = new LuaTable();
  for (const [key, one] of Object.entries(value)) table.set(key, toLua(one, depth + 1));
  return table;
}

export const jsonLibrary = readOnlyTable({
  ...returnOne(
    libraryFunctions({
      encode: (given) => encode(given.any(1), 0),
      decode,
    }),
  ),
  ...settingFunctions,
  null: jsonNull,
  _NAME: 'cjson',
  _VERSION: '2.1.0',
});
