/** The global functions of Lua 5.1 that Redis offers. */
import { scriptLimits } from '../limits.ts';
import { compileLua, type LuaChunk } from './compile-lua.ts';
import type { LuaArguments } from './lua-arguments.ts';
import { libraryFunctions, returnOne } from './lua-libraries.ts';
import { callable, caughtValue, metamethod, rawSet } from './lua-operators.ts';
import {
  callerLine,
  convertToNumber,
  enterFunction,
  linePrefix,
  luaState,
  spendBytes,
  spendCopy,
  spendSteps,
  throwArgument,
  throwError,
} from './lua-state.ts';
import { LuaTable } from './lua-table.ts';
import { toText } from './lua-text.ts';
import {
  LuaError,
  type LuaFunction,
  type LuaResult,
  type LuaValue,
  many,
  one,
  truthy,
  typeName,
} from './lua-values.ts';

function next(table: LuaTable, key: LuaValue): LuaResult {
  const found = table.next(key);
  return found === null ? throwError("invalid key to 'next'") : found;
}

/** Scripts can call the functions of `pairs` and `ipairs` with other values. */
function requireTable(value: LuaValue): LuaTable {
  if (value instanceof LuaTable) return value;
  return throwArgument(1, '?', `table expected, got ${typeName(value)}`);
}

const nextPair: LuaFunction = (table, key) => next(requireTable(table), key);

function nextIndex(table: LuaValue, index: LuaValue): LuaResult {
  const number =
    convertToNumber(index) ?? throwArgument(2, '?', `number expected, got ${typeName(index)}`);
  const following = Math.trunc(number) + 1;
  const value = requireTable(table).get(following);
  return value === undefined ? undefined : [following, value];
}

let protectedCalls = 0;

/** Calls a function, and turns an error into values. */
function protect(call: () => LuaResult, handle: (error: LuaValue) => LuaResult): LuaResult {
  const { depth, line } = luaState;
  // An error takes a microsecond or more.
  spendSteps(100);
  if (protectedCalls >= scriptLimits.protectedCallsMax) throwError('C stack overflow');
  protectedCalls++;
  try {
    // The function has no caller with a line.
    luaState.line = 0;
    const results = many(call());
    luaState.line = line;
    return [true, ...results];
  } catch (error) {
    const value = caughtValue(error);
    if (typeof value === 'string') spendCopy(value);
    luaState.depth = depth;
    const handled = many(callHandler(handle, value));
    luaState.depth = depth;
    luaState.line = line;
    return [false, ...handled];
  } finally {
    protectedCalls--;
  }
}

/** An error of the handler doesn't leave `xpcall`. */
function callHandler(handle: LuaFunction, value: LuaValue): LuaResult {
  try {
    return handle(value);
  } catch (error) {
    // This throws the errors that scripts can't catch.
    caughtValue(error);
    return 'error in error handling';
  }
}

function toNumberInBase(given: LuaArguments): LuaValue {
  const base = given.integer(2, 10);
  if (base === 10) {
    return convertToNumber(given.any(1));
  }
  const text = given.text(1).trim().toLowerCase();
  spendCopy(text);
  if (base < 2 || base > 36) throwArgument(2, 'tonumber', 'base out of range');
  const digits = /^[-+]?(?:0x(?=[\da-f]))?([\da-z]+)$/.exec(text);
  const number = digits === null ? '' : base === 16 ? (digits[1] ?? '') : text.replace(/^[-+]/, '');
  let value = 0;
  for (const digit of number) {
    spendSteps(1);
    const size = Number.parseInt(digit, 36);
    if (!(size < base)) return undefined;
    value = value * base + size;
  }
  if (number === '') return undefined;
  return text.startsWith('-') ? -value : value;
}

/** Returns the position that `error` puts before its message. */
function position(given: LuaArguments): string {
  const level = given.integer(2, 1);
  const line = level === 1 ? luaState.line : level === 2 ? callerLine() : 0;
  return linePrefix(line);
}

function select(given: LuaArguments): LuaResult {
  if (given.at(1) === '#') return given.count - 1;
  const position = given.integer(1);
  const from = position < 0 ? given.count + position : position;
  if (from < 1) throwArgument(1, 'select', 'index out of range');
  return given.values.slice(from);
}

function unpack(given: LuaArguments): LuaResult {
  const table = given.table(1);
  const first = given.integer(2, 1);
  const last = given.integer(3, table.length);
  if (last - first >= scriptLimits.resultsMax) throwError('too many results to unpack');
  if (first === 1 && last === table.length) return table.list.slice();
  return Array.from({ length: Math.max(0, last - first + 1) }, (_, at) => table.get(first + at));
}

const single = returnOne(
  libraryFunctions({
    tonumber: toNumberInBase,
    tostring: (given) => toText(given.any(1)),
    type: (given) => typeName(given.any(1)),
    rawget: (given) => given.table(1).get(given.any(2)),
    rawequal: (given) => given.any(1) === given.any(2),
    rawset: (given) => {
      rawSet(given.table(1), given.any(2), given.any(3));
      return given.at(1);
    },
    getmetatable: (given) => {
      const value = given.any(1);
      return metamethod(value, '__metatable') ?? (value as LuaTable | undefined)?.metatable;
    },
    setmetatable: (given) => {
      const table = given.changeableTable(1);
      const metatable = given.at(2);
      if (metatable !== undefined && !(metatable instanceof LuaTable)) {
        throwArgument(2, 'setmetatable', 'nil or table expected');
      }
      if (metamethod(table, '__metatable') !== undefined) {
        throwError('cannot change a protected metatable');
      }
      table.metatable = metatable;
      return table;
    },
  }),
);

const several = libraryFunctions({
  next: (given) => next(given.table(1), given.at(2)),
  pairs: (given) => [nextPair, given.table(1), undefined],
  ipairs: (given) => [nextIndex, given.table(1), 0],
  select,
  unpack,
  error: (given) => {
    const message = given.at(1);
    throw new LuaError(typeof message === 'string' ? position(given) + message : message);
  },
  assert: (given) => {
    if (truthy(given.any(1))) return given.values;
    return throwError(given.text(2, 'assertion failed!'));
  },
  pcall: (given) => {
    const called = given.any(1);
    return protect(
      () => callable(called)(...given.values.slice(1)),
      // As in Redis, an error of a command becomes its text.
      (error) => {
        const text = error instanceof LuaTable ? error.get('err') : undefined;
        return typeof text === 'string' ? text : error;
      },
    );
  },
  xpcall: (given) => {
    const called = given.any(1);
    const handler = given.any(2);
    return protect(() => callable(called)(), callable(handler));
  },
  collectgarbage: (given) => (given.text(1, 'collect') === 'count' ? [0, 0] : 0),
  gcinfo: () => [0, 0],
});

/** The running script keeps the chunk, because a loop can load the same source thousands of times. */
function compileChunk(source: string, globals: LuaTable): LuaChunk {
  const chunk = compileLua(source, globals);
  spendBytes(String(chunk).length * scriptLimits.loadedCodeFactor);
  luaState.chunks ??= new Map();
  luaState.chunks.set(source, chunk);
  return chunk;
}

/** The functions that compile a string, for the given globals. */
function loaders(globals: LuaTable): Record<string, LuaFunction> {
  const load = (source: string): LuaResult => {
    spendSteps(2000 + 8 * source.length);
    spendBytes(scriptLimits.libraryClosureBytes);
    try {
      const chunk = luaState.chunks?.get(source) ?? compileChunk(source, globals);
      // A chunk can call itself, so it counts its steps and its depth like any function.
      return (...values) => {
        spendSteps(source.length >> 5);
        enterFunction();
        try {
          return chunk(luaState.keys, luaState.argv, ...values);
        } finally {
          luaState.depth--;
        }
      };
    } catch (error) {
      return [undefined, caughtValue(error)];
    }
  };
  return libraryFunctions({
    loadstring: (given) => load(given.text(1)),
    load: (given) => {
      const read = given.function(1);
      let source = '';
      for (;;) {
        const part = one(read());
        if (typeof part !== 'string' || part === '') return load(source);
        spendBytes(part.length);
        source += part;
      }
    },
  });
}

export function addBaseLibrary(globals: LuaTable): void {
  const functions = { ...single, ...several, ...loaders(globals) };
  for (const [name, value] of Object.entries(functions)) globals.set(name, value);
  globals.set('_VERSION', 'Lua 5.1');
  globals.set('_G', globals);
}
