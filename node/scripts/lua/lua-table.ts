/**
 * A Lua table. Values at 1, 2, 3, … are in an array, all others are in a list of keys with an index.
 *
 * A removed key keeps its place until the list grows. So a script can remove keys while it walks them.
 */
import { luaState, spendSteps } from './lua-state.ts';
import type { LuaValue } from './lua-values.ts';

/** Up to this number of keys, a search in the list is faster than an index. */
const listedKeysMax = 8;

export class LuaTable {
  /** Scripts can't change this table. */
  isReadOnly = false;
  metatable: LuaTable | undefined;
  /** The value at 1 is the first element. The last element is never nil. */
  readonly list: LuaValue[];
  #keys: LuaValue[] = [];
  #values: LuaValue[] = [];
  /** The positions of the keys, if there are many. */
  #places: Map<LuaValue, number> | undefined;
  /** At this number of keys, the removed ones are dropped. */
  #keysMax = listedKeysMax;

  /** The table owns `list` from now on. */
  constructor(list: LuaValue[] = []) {
    this.list = list;
    this.#trim();
  }

  /** Length as the operator `#` returns it. */
  get length(): number {
    return this.list.length;
  }

  get(key: LuaValue): LuaValue {
    if (typeof key === 'number') {
      const { list } = this;
      if (key >= 1 && key <= list.length && Number.isInteger(key)) return list[key - 1];
    }
    const place = this.#placeOf(key);
    return place < 0 ? undefined : this.#values[place];
  }

  /** The key is neither nil nor NaN. */
  set(key: LuaValue, value: LuaValue): void {
    if (typeof key === 'number') {
      const { list } = this;
      const { length } = list;
      if (key >= 1 && key <= length && Number.isInteger(key)) {
        list[key - 1] = value;
        if (value === undefined && key === length) this.#trim();
        return;
      }
      if (key === length + 1 && value !== undefined) {
        luaState.bytes -= 8;
        this.#append(value);
        return;
      }
    }
    const place = this.#placeOf(key);
    if (place >= 0) this.#values[place] = value;
    else if (value !== undefined) this.#add(key, value);
  }

  /** Returns the key behind `key`, with its value. Undefined: there is none. Null: no such key. */
  next(key: LuaValue): [LuaValue, LuaValue] | undefined | null {
    const { list } = this;
    let place = 0;
    if (key === undefined || (typeof key === 'number' && key >= 1 && Number.isInteger(key))) {
      let at = (key as number | undefined) ?? 0;
      const start = at;
      while (at < list.length && list[at] === undefined) at++;
      spendSteps(at - start);
      if (at < list.length) return [at + 1, list[at]];
      // The key was removed from the end of the list, or is one of the others.
      place = key === undefined ? 0 : this.#placeOf(key) + 1;
    } else {
      place = this.#placeOf(key) + 1;
      if (place === 0) return null;
    }
    const values = this.#values;
    const start = place;
    while (place < values.length && values[place] === undefined) place++;
    spendSteps(place - start);
    return place < values.length ? [this.#keys[place], values[place]] : undefined;
  }

  #placeOf(key: LuaValue): number {
    // Equal strings are compared as a whole.
    if (typeof key === 'string' && key.length > 512) spendSteps(key.length >> 6);
    const places = this.#places;
    if (places !== undefined) return places.get(key) ?? -1;
    const keys = this.#keys;
    for (let place = 0; place < keys.length; place++) {
      if (keys[place] === key) return place;
    }
    return -1;
  }

  #add(key: LuaValue, value: LuaValue): void {
    luaState.bytes -= 64;
    luaState.steps -= 4;
    if (this.#keys.length >= this.#keysMax) this.#compact();
    this.#places?.set(key, this.#keys.length);
    this.#keys.push(key);
    this.#values.push(value);
  }

  /** Drops removed keys. Afterwards the list can double. */
  #compact(): void {
    const keys: LuaValue[] = [];
    const values: LuaValue[] = [];
    this.#values.forEach((value, place) => {
      if (value === undefined) return;
      keys.push(this.#keys[place]);
      values.push(value);
    });
    this.#keys = keys;
    this.#values = values;
    this.#keysMax = Math.max(listedKeysMax, 2 * keys.length);
    this.#places = new Map(keys.map((key, place) => [key, place]));
  }

  /** Appends to the list, and moves the values that follow from the other keys to it. */
  #append(value: LuaValue): void {
    const { list } = this;
    const isFollowed = this.#keys.length > 0;
    if (isFollowed) this.#remove(list.length + 1);
    list.push(value);
    if (!isFollowed) return;
    for (;;) {
      const next = this.#remove(list.length + 1);
      if (next === undefined) return;
      list.push(next);
    }
  }

  #remove(key: number): LuaValue {
    const place = this.#placeOf(key);
    if (place < 0) return undefined;
    const value = this.#values[place];
    this.#values[place] = undefined;
    // The key moves to the list, so `next` must not continue behind this place. No key equals NaN.
    this.#keys[place] = Number.NaN;
    this.#places?.delete(key);
    return value;
  }

  #trim(): void {
    const { list } = this;
    while (list.length > 0 && list[list.length - 1] === undefined) list.pop();
  }
}

/** Makes a table with names as keys. */
export function tableOf(fields: Readonly<Record<string, LuaValue>>): LuaTable {
  const table = new LuaTable();
  for (const [name, value] of Object.entries(fields)) table.set(name, value);
  return table;
}
