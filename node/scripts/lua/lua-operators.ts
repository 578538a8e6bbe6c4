/**
 * The operators of Lua, as compiled scripts call them. Arguments named `label` describe an operand for error
 * messages, for example `local 'x'`.
 */
import {
  checkBounds,
  convertToNumber,
  enterFunction,
  enterWideCall,
  isStackOverflow,
  luaState,
  spendBytes,
  spendSteps,
  throwError,
} from './lua-state.ts';
import { LuaTable } from './lua-table.ts';
import {
  formatNumber,
  isFunction,
  isMany,
  LuaError,
  type LuaFunction,
  type LuaResult,
  type LuaValue,
  many,
  noValues,
  one,
  truthy,
  typeName,
} from './lua-values.ts';

/** Chains of `__index` and `__newindex` may have this length. */
const chainMax = 100;

/** The methods of all strings. The string library sets them. */
export const stringMethods = { table: new LuaTable() };

function nameOf(value: LuaValue, label: string | undefined): string {
  const type = typeName(value);
  return label === undefined ? `a ${type} value` : `${label} (a ${type} value)`;
}

/** Returns the function for an event from the metatable of a value. */
export function metamethod(value: LuaValue, event: string): LuaValue {
  return value instanceof LuaTable ? value.metatable?.get(event) : undefined;
}

export function index(value: LuaValue, key: LuaValue, label?: string): LuaValue {
  if (value instanceof LuaTable) {
    const found = value.get(key);
    return found === undefined && value.metatable !== undefined ? indexMeta(value, key) : found;
  }
  if (typeof value === 'string') return stringMethods.table.get(key);
  return throwError(`attempt to index ${nameOf(value, label)}`);
}

function indexMeta(table: LuaTable, key: LuaValue): LuaValue {
  let value: LuaValue = table;
  for (let step = 0; step < chainMax; step++) {
    const handler = metamethod(value, '__index');
    if (handler === undefined) return undefined;
    if (typeof handler === 'function') return one(handler(value, key));
    if (!(handler instanceof LuaTable)) return index(handler, key);
    const found = handler.get(key);
    if (found !== undefined) return found;
    value = handler;
  }
  return throwError('loop in gettable');
}

export function setIndex(target: LuaValue, key: LuaValue, value: LuaValue, label?: string): void {
  let current = target;
  for (let step = 0; step < chainMax; step++) {
    if (!(current instanceof LuaTable)) {
      throwError(`attempt to index ${nameOf(current, step === 0 ? label : undefined)}`);
    }
    const handler =
      current.metatable === undefined || current.get(key) !== undefined
        ? undefined
        : current.metatable.get('__newindex');
    if (handler === undefined) {
      rawSet(current, key, value);
      return;
    }
    if (typeof handler === 'function') {
      handler(current, key, value);
      return;
    }
    current = handler;
  }
  throwError('loop in settable');
}

export function rawSet(table: LuaTable, key: LuaValue, value: LuaValue): void {
  if (table.isReadOnly) throwError('Attempt to modify a readonly table');
  if (key === undefined) throwError('table index is nil');
  if (Number.isNaN(key)) throwError('table index is NaN');
  table.set(key, value);
}

/** Returns the function that a call executes. */
export function callable(value: LuaValue, label?: string): LuaFunction {
  if (isFunction(value)) return value;
  const handler = metamethod(value, '__call');
  if (!isFunction(handler)) return throwError(`attempt to call ${nameOf(value, label)}`);
  return (...values) => handler(value, ...values);
}

/** Returns all values of a result, for a call. Many arguments need much of the stack. */
export function all(result: LuaResult): readonly LuaValue[] {
  const values = many(result);
  if (values.length > 100) {
    enterWideCall();
    spendSteps(values.length >> 2);
  }
  return values;
}

/** Makes a table from a list of its own and from pairs of key and value. */
export function makeTable(list: LuaValue[], fields?: readonly LuaValue[]): LuaTable {
  spendBytes(64 + 8 * list.length);
  luaState.steps -= 4;
  const table = new LuaTable(list);
  if (fields === undefined) return table;
  for (let at = 0; at < fields.length; at += 2) rawSet(table, fields[at], fields[at + 1]);
  return table;
}

/** `parts` have the order of the source. `layout` has an `f` for each key and value of a field. */
function makeMixedTable(parts: readonly LuaValue[], layout: string): LuaTable {
  return makeTable(
    parts.filter((_, at) => layout[at] !== 'f'),
    parts.filter((_, at) => layout[at] === 'f'),
  );
}

const calculations = {
  __add: (a: number, b: number) => a + b,
  __sub: (a: number, b: number) => a - b,
  __mul: (a: number, b: number) => a * b,
  __div: (a: number, b: number) => a / b,
  __mod: modulo,
  __pow: computePower,
  __unm: (a: number) => -a,
};

function modulo(a: number, b: number): number {
  return a - Math.floor(a / b) * b;
}

function calculate(
  event: keyof typeof calculations,
  left: LuaValue,
  right: LuaValue,
  leftLabel?: string,
  rightLabel?: string,
): LuaValue {
  const a = convertToNumber(left);
  const b = convertToNumber(right);
  if (a !== undefined && b !== undefined) return calculations[event](a, b);
  const handler = metamethod(left, event) ?? metamethod(right, event);
  if (handler !== undefined) return one(callable(handler)(left, right));
  const wrong = a === undefined ? nameOf(left, leftLabel) : nameOf(right, rightLabel);
  return throwError(`attempt to perform arithmetic on ${wrong}`);
}

export function add(a: LuaValue, b: LuaValue, left?: string, right?: string): LuaValue {
  if (typeof a === 'number' && typeof b === 'number') return a + b;
  return calculate('__add', a, b, left, right);
}

export function subtract(a: LuaValue, b: LuaValue, left?: string, right?: string): LuaValue {
  if (typeof a === 'number' && typeof b === 'number') return a - b;
  return calculate('__sub', a, b, left, right);
}

export function multiply(a: LuaValue, b: LuaValue, left?: string, right?: string): LuaValue {
  if (typeof a === 'number' && typeof b === 'number') return a * b;
  return calculate('__mul', a, b, left, right);
}

export function divide(a: LuaValue, b: LuaValue, left?: string, right?: string): LuaValue {
  if (typeof a === 'number' && typeof b === 'number') return a / b;
  return calculate('__div', a, b, left, right);
}

export function remainder(a: LuaValue, b: LuaValue, left?: string, right?: string): LuaValue {
  if (typeof a === 'number' && typeof b === 'number') return modulo(a, b);
  return calculate('__mod', a, b, left, right);
}

/** As `pow` of C. JavaScript returns NaN for these powers of 1 and -1. */
export function computePower(base: number, exponent: number): number {
  return base === 1 || (base === -1 && Math.abs(exponent) === Infinity) ? 1 : base ** exponent;
}

export function power(a: LuaValue, b: LuaValue, left?: string, right?: string): LuaValue {
  return calculate('__pow', a, b, left, right);
}

export function negate(a: LuaValue, label?: string): LuaValue {
  return calculate('__unm', a, a, label, label);
}

export function lengthOf(value: LuaValue, label?: string): number {
  if (typeof value === 'string') return value.length;
  if (value instanceof LuaTable) return value.length;
  return throwError(`attempt to get length of ${nameOf(value, label)}`);
}

export function concatenate(a: LuaValue, b: LuaValue, left?: string, right?: string): LuaValue {
  const isText = typeof a === 'string' || typeof a === 'number';
  if (isText && (typeof b === 'string' || typeof b === 'number')) {
    const first = typeof a === 'string' ? a : formatNumber(a);
    const second = typeof b === 'string' ? b : formatNumber(b);
    const length = first.length + second.length;
    if (length > 64) spendLongText(length);
    return first + second;
  }
  const handler = metamethod(a, '__concat') ?? metamethod(b, '__concat');
  if (handler !== undefined) return one(callable(handler)(a, b));
  return throwError(`attempt to concatenate ${isText ? nameOf(b, right) : nameOf(a, left)}`);
}

/**
 * Counts a long string. It is a reference to both parts until somebody reads it, so a script can append to a string
 * many times.
 */
function spendLongText(length: number): void {
  if (length > luaState.bytes) luaState.endForMemory();
  spendBytes(32 + (length >> 4));
  spendSteps(length >> 6);
}

export function isEqual(a: LuaValue, b: LuaValue): boolean {
  if (typeof a === 'string' && a.length > 512) spendSteps(a.length >> 6);
  if (a === b) return true;
  if (!(a instanceof LuaTable && b instanceof LuaTable) || a.metatable === undefined) return false;
  const handler = metamethod(a, '__eq');
  if (handler === undefined || handler !== metamethod(b, '__eq')) return false;
  return truthy(one(callable(handler)(a, b)));
}

export function isLess(a: LuaValue, b: LuaValue): boolean {
  if (typeof a === 'number' && typeof b === 'number') return a < b;
  if (typeof a === 'string' && typeof b === 'string') {
    if (a.length > 512) spendSteps(a.length >> 6);
    return a < b;
  }
  return compareMeta('__lt', a, b) ?? throwIncomparable(a, b);
}

export function isLessOrEqual(a: LuaValue, b: LuaValue): boolean {
  if (typeof a === 'number' && typeof b === 'number') return a <= b;
  if (typeof a === 'string' && typeof b === 'string') return !isLess(b, a);
  const result = compareMeta('__le', a, b);
  if (result !== undefined) return result;
  const reverse = compareMeta('__lt', b, a);
  return reverse === undefined ? throwIncomparable(a, b) : !reverse;
}

export function isGreater(a: LuaValue, b: LuaValue): boolean {
  return isLess(b, a);
}

export function isGreaterOrEqual(a: LuaValue, b: LuaValue): boolean {
  return isLessOrEqual(b, a);
}

function compareMeta(event: string, a: LuaValue, b: LuaValue): boolean | undefined {
  const handler = metamethod(a, event);
  if (handler === undefined || handler !== metamethod(b, event)) return undefined;
  return truthy(one(callable(handler)(a, b)));
}

function throwIncomparable(a: LuaValue, b: LuaValue): never {
  const left = typeName(a);
  const right = typeName(b);
  const both = left === right ? `two ${left} values` : `${left} with ${right}`;
  return throwError(`attempt to compare ${both}`);
}

/** Returns a bound or the step of a numeric `for`. */
export function loopNumber(value: LuaValue, name: string): number {
  return convertToNumber(value) ?? throwError(`'for' ${name} must be a number`);
}

export function readGlobal(name: string): never {
  throwError(`Script attempted to access nonexistent global variable '${name}'`);
}

export function writeGlobal(): never {
  throwError('Attempt to modify a readonly table');
}

/** Returns the value of an error for `pcall`. Throws it again if scripts can't catch it. */
export function caughtValue(error: unknown): LuaValue {
  if (error instanceof LuaError) return error.value;
  if (isStackOverflow(error)) return `user_script:${luaState.line}: stack overflow`;
  throw error;
}

/** Everything that compiled scripts use. */
export const operators = {
  ...{ luaState, checkBounds, enterFunction, noValues, one, all, truthy, isMany, makeTable },
  ...{ index, setIndex, callable, readGlobal, writeGlobal, loopNumber, makeMixedTable },
  ...{ add, subtract, multiply, divide, remainder, power, negate, lengthOf, concatenate },
  ...{ isEqual, isLess, isLessOrEqual, isGreater, isGreaterOrEqual },
} as const;
