/** The library `string` of Lua 5.1. */
import { scriptLimits } from '../limits.ts';
import { formatText } from './format-text.ts';
import type { LuaArguments } from './lua-arguments.ts';
import { libraryFunctions, readOnlyTable, returnOne } from './lua-libraries.ts';
import { index, stringMethods } from './lua-operators.ts';
import { PatternMatcher } from './lua-patterns.ts';
import {
  luaState,
  replaceEach,
  spendBytes,
  spendCopy,
  spendSteps,
  throwArgument,
  throwError,
} from './lua-state.ts';
import { LuaTable } from './lua-table.ts';
import {
  formatNumber,
  isFunction,
  type LuaFunction,
  type LuaResult,
  type LuaValue,
  one,
  truthy,
  typeName,
} from './lua-values.ts';

const reference = /%(.?)/gs;
const specials = /[\^$*+?.([%-]/;
/** A search for this many bytes needs at most a few milliseconds in the longest string. */
const searchedBytesMax = 6;

/** Converts a position that can be counted from the end. */
function fromStart(position: number, length: number): number {
  if (position >= 0) return position;
  return Math.max(0, length + position + 1);
}

function slice(given: LuaArguments): string {
  const text = given.subject(1);
  const start = Math.max(1, fromStart(given.integer(2), text.length));
  const end = Math.min(text.length, fromStart(given.integer(3, -1), text.length));
  return start > end ? '' : text.slice(start - 1, end);
}

function bytes(given: LuaArguments): LuaResult {
  const text = given.subject(1);
  const first = fromStart(given.integer(2, 1), text.length);
  const start = Math.max(1, first);
  const end = Math.min(text.length, fromStart(given.integer(3, first), text.length));
  if (end - start >= scriptLimits.resultsMax) throwError('string slice too long');
  return Array.from({ length: Math.max(0, end - start + 1) }, (_, at) =>
    text.charCodeAt(start - 1 + at),
  );
}

function characters(given: LuaArguments): string {
  const codes = given.values.map((_, at) => {
    const code = given.integer(at + 1);
    if (code < 0 || code > 255) throwArgument(at + 1, 'char', 'invalid value');
    return code;
  });
  return String.fromCharCode(...codes);
}

function repeat(given: LuaArguments): string {
  const text = given.text(1);
  const count = text === '' ? 0 : Math.max(0, given.integer(2));
  spendBytes(text.length * count);
  return text.repeat(count);
}

function search(given: LuaArguments, isFind: boolean): LuaResult {
  const text = given.subject(1);
  const pattern = given.text(2);
  const wanted = fromStart(given.integer(3, 1), text.length) - 1;
  const start = Math.min(Math.max(0, wanted), text.length);
  if (isFind && (truthy(given.at(4)) || !specials.test(pattern))) {
    const found = findPlain(text, pattern, start);
    return found < 0 ? undefined : [found + 1, found + pattern.length];
  }
  const isAnchored = pattern.startsWith('^');
  const matcher = new PatternMatcher(text, pattern);
  for (let at = start; at <= text.length; at++) {
    const end = matcher.matchAt(at, isAnchored ? 1 : 0);
    if (end >= 0) {
      const captures = matcher.captures(at, end, !isFind);
      return isFind ? [at + 1, end, ...captures] : captures;
    }
    if (isAnchored || matcher.isFailureFinal) break;
  }
  return undefined;
}

/** As `text.indexOf`, which can compare most of a long text at each position, and can't be interrupted. */
function findPlain(text: string, wanted: string, start: number): number {
  spendSteps((text.length - start) >> 6);
  if (wanted.length <= searchedBytesMax) return text.indexOf(wanted, start);
  const beginning = wanted.slice(0, searchedBytesMax);
  for (let at = text.indexOf(beginning, start); at >= 0; at = text.indexOf(beginning, at + 1)) {
    spendSteps(2 + (wanted.length >> 5));
    if (text.startsWith(wanted, at)) return at;
  }
  return -1;
}

function matchAll(given: LuaArguments): LuaFunction {
  const text = given.text(1);
  const pattern = given.text(2);
  spendBytes(scriptLimits.libraryClosureBytes);
  let at = 0;
  return () => {
    // A kept matcher would keep its captures, which no limit counts.
    const matcher = new PatternMatcher(text, pattern);
    for (; at <= text.length; at++) {
      const start = at;
      const end = matcher.matchAt(start, 0);
      if (end < 0 && matcher.isFailureFinal) at = text.length;
      if (end < 0) continue;
      at = end === start ? end + 1 : end;
      return matcher.captures(start, end, true);
    }
    return undefined;
  };
}

function replace(given: LuaArguments): LuaResult {
  const text = given.text(1);
  const pattern = given.text(2);
  const change = given.at(3);
  const isValid =
    typeof change === 'string' ||
    typeof change === 'number' ||
    isFunction(change) ||
    change instanceof LuaTable;
  if (!isValid) given.fail(3, 'string/function/table');
  const countMax = given.integer(4, text.length + 1);
  const isAnchored = pattern.startsWith('^');
  const matcher = new PatternMatcher(text, pattern);
  const parts: string[] = [];
  let at = 0;
  let copied = 0;
  let count = 0;
  while (count < countMax) {
    const end = matcher.matchAt(at, isAnchored ? 1 : 0);
    if (end >= 0) {
      count++;
      const part = replacement(matcher, change, text, at, end);
      spendBytes(part.length + at - copied);
      parts.push(text.slice(copied, at), part);
      copied = end;
    } else if (matcher.isFailureFinal) break;
    if (end > at) at = end;
    else if (at < text.length) at++;
    else break;
    if (isAnchored) break;
  }
  const rest = text.slice(copied);
  if (count > 0) spendCopy(rest);
  parts.push(rest);
  return [parts.join(''), count];
}

function replacement(
  matcher: PatternMatcher,
  change: LuaValue,
  text: string,
  start: number,
  end: number,
): string {
  if (typeof change === 'number' || typeof change === 'string') {
    const form = typeof change === 'string' ? change : formatNumber(change);
    let length = 0;
    return replaceEach(form, reference, ([, letter = '']) => {
      if (letter < '0' || letter > '9') return letter;
      const captured =
        letter === '0'
          ? text.slice(start, end)
          : asText(matcher.capture(Number(letter) - 1, start, end));
      // The caller counts the result, but many references can exceed the longest string before that.
      length += captured.length;
      if (length > luaState.bytes) luaState.endForMemory();
      return captured;
    });
  }
  const first = matcher.capture(0, start, end);
  const value = isFunction(change)
    ? one(change(...matcher.captures(start, end, true)))
    : index(change, first);
  if (!truthy(value)) return text.slice(start, end);
  if (typeof value === 'string' || typeof value === 'number') return asText(value);
  return throwError(`invalid replacement value (a ${typeName(value)})`);
}

function asText(value: LuaValue): string {
  return typeof value === 'number' ? formatNumber(value) : String(value);
}

/** Changes the case of the letters from `first` on. Only those of ASCII have two cases. */
function changeCase(given: LuaArguments, first: number): string {
  const text = given.text(1);
  spendBytes(text.length);
  const bytes = Buffer.from(text, 'latin1');
  for (let at = 0; at < bytes.length; at++) {
    const byte = bytes[at] as number;
    if (byte >= first && byte < first + 26) bytes[at] = byte ^ 32;
  }
  return bytes.toString('latin1');
}

const single = returnOne(
  libraryFunctions({
    len: (given) => given.subject(1).length,
    sub: slice,
    lower: (given) => changeCase(given, 65),
    upper: (given) => changeCase(given, 97),
    rep: repeat,
    reverse: (given) => {
      const text = given.text(1);
      spendBytes(text.length);
      return Buffer.from(text, 'latin1').reverse().toString('latin1');
    },
    char: characters,
    format: formatText,
    gmatch: matchAll,
    gfind: matchAll,
    dump: () => throwError('unable to dump given function'),
  }),
);

const several = libraryFunctions({
  byte: bytes,
  find: (given) => search(given, true),
  match: (given) => search(given, false),
  gsub: replace,
});

export const stringLibrary = readOnlyTable({ ...single, ...several });
stringMethods.table = stringLibrary;
