/** The library `table` of Lua 5.1. */
import type { LuaArguments } from './lua-arguments.ts';
import { libraryFunctions, readOnlyTable, returnOne } from './lua-libraries.ts';
import { isLess } from './lua-operators.ts';
import { spendBytes, spendSteps, throwError } from './lua-state.ts';
import {
  formatNumber,
  type LuaResult,
  type LuaValue,
  noValues,
  one,
  truthy,
  typeName,
} from './lua-values.ts';

function insert(given: LuaArguments): LuaResult {
  const table = given.changeableTable(1);
  const end = table.length + 1;
  if (given.count === 2) {
    table.set(end, given.at(2));
    return noValues;
  }
  if (given.count !== 3) throwError("wrong number of arguments to 'insert'");
  const position = given.integer(2);
  const value = given.at(3);
  if (position >= 1 && position < end && value !== undefined) {
    spendSteps((end - position) >> 3);
    table.list.splice(position - 1, 0, value);
    // Only `set` joins the list with the keys that follow it.
    table.set(end, table.list.pop());
  } else {
    for (let at = end; at > position; at--) {
      spendSteps(1);
      table.set(at, table.get(at - 1));
    }
    table.set(position, value);
  }
  return noValues;
}

function remove(given: LuaArguments): LuaResult {
  const table = given.changeableTable(1);
  const { length } = table;
  const position = given.integer(2, length);
  if (position < 1 || position > length) return noValues;
  const removed = table.get(position);
  spendSteps((length - position) >> 3);
  if (position < length) table.list.splice(position - 1, 1);
  else table.set(length, undefined);
  return removed;
}

function concatenate(given: LuaArguments): string {
  const table = given.table(1);
  const separator = given.text(2, '');
  const first = given.integer(3, 1);
  const last = given.integer(4, table.length);
  const parts: string[] = [];
  for (let at = first; at <= last; at++) {
    const value = table.get(at);
    if (typeof value !== 'string' && typeof value !== 'number') {
      throwError(`invalid value (${typeName(value)}) at index ${at} in table for 'concat'`);
    }
    const part = typeof value === 'string' ? value : formatNumber(value);
    spendBytes(part.length + separator.length);
    spendSteps(1);
    parts.push(part);
  }
  return parts.join(separator);
}

/** Sorts by merging, which ends also if the order of the script contradicts itself. */
function sort(given: LuaArguments): LuaResult {
  const table = given.changeableTable(1);
  const order = given.at(2) === undefined ? undefined : given.function(2);
  const precedes = (a: LuaValue, b: LuaValue): boolean => {
    spendSteps(1);
    return order === undefined ? isLess(a, b) : truthy(one(order(a, b)));
  };
  // JavaScript never compares `undefined`, so `null` replaces it.
  const sorted = table.list.map((value) => value ?? null);
  const compare = (a: LuaValue, b: LuaValue) => (precedes(a, b) ? -1 : precedes(b, a) ? 1 : 0);
  sorted.sort((a, b) => compare(a ?? undefined, b ?? undefined));
  for (const [at, value] of sorted.entries()) table.set(at + 1, value ?? undefined);
  return noValues;
}

function maximum(given: LuaArguments): number {
  let found = 0;
  const table = given.table(1);
  for (let next = table.next(undefined); next; next = table.next(next[0])) {
    spendSteps(1);
    if (typeof next[0] === 'number') found = Math.max(found, next[0]);
  }
  return found;
}

const functions = libraryFunctions({
  insert,
  remove,
  sort,
  setn: () => throwError("'setn' is obsolete"),
  foreach: (given) => {
    const table = given.table(1);
    const visit = given.function(2);
    for (let next = table.next(undefined); next; next = table.next(next[0])) {
      const result = one(visit(...next));
      if (result !== undefined) return result;
    }
    return noValues;
  },
  foreachi: (given) => {
    const table = given.table(1);
    const visit = given.function(2);
    for (let at = 1; at <= table.length; at++) {
      const result = one(visit(at, table.get(at)));
      if (result !== undefined) return result;
    }
    return noValues;
  },
});

export const tableLibrary = readOnlyTable({
  ...functions,
  ...returnOne(
    libraryFunctions({
      concat: concatenate,
      getn: (given) => given.table(1).length,
      maxn: maximum,
    }),
  ),
});
