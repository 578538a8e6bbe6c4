/** Models of the newer string commands, and of EXPIRETIME. */

import { createXXHash3 } from 'hash-wasm';
import { addDecimals } from './long-double-model.ts';
import {
  bulk,
  integer,
  invalidExpiry,
  type ModelledCommands,
  maxInteger,
  nil,
  notAnInteger,
  ok,
  type Store,
  syntax,
  toInteger,
} from './model-replies.ts';

const digest = await createXXHash3();

const units: Readonly<Record<string, { readonly factor: bigint; readonly isAbsolute: boolean }>> = {
  EX: { factor: 1000n, isAbsolute: false },
  PX: { factor: 1n, isAbsolute: false },
  EXAT: { factor: 1000n, isAbsolute: true },
  PXAT: { factor: 1n, isAbsolute: true },
};

/** Returns the absolute expiry, or an error. */
function expiryOf(name: string, unit: string, word: string, nowMs: number): bigint | string {
  const { factor = 1n, isAbsolute = false } = units[unit] ?? {};
  const amount = toInteger(word);
  if (amount === undefined) return notAnInteger;
  const at = amount * factor + (isAbsolute ? 0n : BigInt(nowMs));
  return amount <= 0n || at > maxInteger ? invalidExpiry(name) : at;
}

function setExpiring(name: string, unit: string): ModelledCommands[string] {
  return (store, [key = '', amount = '', value = ''], nowMs) => {
    const at = expiryOf(name, unit, amount, nowMs);
    if (typeof at === 'string') return at;
    store.entries.set(key, { value, expireAtMs: at });
    return ok;
  };
}

function getExpiring(store: Store, [key = '', ...options]: readonly string[], nowMs: number) {
  const [option, amount] = options;
  const isPersist = option === 'PERSIST' && options.length === 1;
  const isExpiry = option !== undefined && option in units && options.length === 2;
  if (option !== undefined && !isPersist && !isExpiry) return syntax;
  const entry = store.live(key, nowMs);
  if (entry === undefined) return nil;
  if (isPersist) entry.expireAtMs = undefined;
  if (isExpiry) {
    const at = expiryOf('getex', option, amount ?? '', nowMs);
    if (typeof at === 'string') return at;
    if (at <= BigInt(nowMs)) store.entries.delete(key);
    else entry.expireAtMs = at;
  }
  return bulk(entry.value);
}

function getRange(store: Store, words: readonly string[], nowMs: number): string {
  const [key = '', from = '', to = ''] = words;
  const [first, last] = [toInteger(from), toInteger(to)];
  if (first === undefined || last === undefined) return notAnInteger;
  const value = store.live(key, nowMs)?.value ?? '';
  const length = BigInt(value.length);
  if (first < 0n && last < 0n && first > last) return bulk('');
  const absolute = (index: bigint) => {
    const positive = index < 0n ? index + length : index;
    return Number(positive < 0n ? 0n : positive > length ? length : positive);
  };
  return bulk(value.slice(absolute(first), absolute(last) + 1));
}

function setRange(store: Store, words: readonly string[], nowMs: number): string {
  const [key = '', at = '', part = ''] = words;
  const offset = toInteger(at);
  if (offset === undefined) return notAnInteger;
  if (offset < 0n) return '-ERR offset is out of range\r\n';
  const entry = store.live(key, nowMs);
  const old = entry?.value ?? '';
  if (part === '') return integer(old.length);
  if (offset + BigInt(part.length) > BigInt(store.valueBytesMax)) {
    return store.exceedLimit('-ERR string exceeds maximum allowed size (proto-max-bulk-len)\r\n');
  }
  const start = Number(offset);
  const value = old.slice(0, start).padEnd(start, '\0') + part + old.slice(start + part.length);
  store.entries.set(key, { value, expireAtMs: entry?.expireAtMs });
  return integer(value.length);
}

function expiryTime(unit: bigint): ModelledCommands[string] {
  return (store, [key = ''], nowMs) => {
    const entry = store.live(key, nowMs);
    if (entry === undefined) return integer(-2);
    if (entry.expireAtMs === undefined) return integer(-1);
    return integer((entry.expireAtMs + unit / 2n) / unit);
  };
}

/** MSETNX, or MSETEX with its options. */
function setAll(
  store: Store,
  words: readonly string[],
  { nowMs, condition, at }: { nowMs: number; condition?: 'NX' | 'XX'; at?: bigint | 'keep' },
): string {
  const keys = words.filter((_, index) => index % 2 === 0);
  const isThere = (key: string) => store.live(key, nowMs) !== undefined;
  if (condition === 'NX' && keys.some(isThere)) return integer(0);
  if (condition === 'XX' && !keys.every(isThere)) return integer(0);
  for (let index = 0; index < words.length; index += 2) {
    const key = words[index] ?? '';
    const expireAtMs = at === 'keep' ? store.live(key, nowMs)?.expireAtMs : at;
    store.entries.set(key, { value: words[index + 1] ?? '', expireAtMs });
  }
  return integer(1);
}

/** The options are in a fixed order: the condition, then the expiry. */
function setAllExpiring(store: Store, [count = '', ...rest]: readonly string[], nowMs: number) {
  const pairs = rest.slice(0, Number(count) * 2);
  const options = rest.slice(pairs.length);
  const condition = options[0] === 'NX' || options[0] === 'XX' ? options.shift() : undefined;
  const [unit, amount = ''] = options;
  const chosen = condition === undefined ? {} : { condition: condition as 'NX' | 'XX' };
  if (unit === undefined) return setAll(store, pairs, { nowMs, ...chosen });
  if (unit === 'KEEPTTL') return setAll(store, pairs, { nowMs, ...chosen, at: 'keep' });
  const at = expiryOf('msetex', unit, amount, nowMs);
  return typeof at === 'string' ? at : setAll(store, pairs, { nowMs, ...chosen, at });
}

function commonSubsequence(a: string, b: string): string {
  const rows = [Array<number>(b.length + 1).fill(0)];
  for (let i = 1; i <= a.length; i++) {
    const row = [0];
    for (let j = 1; j <= b.length; j++) {
      const grown = (rows[i - 1]?.[j - 1] ?? 0) + 1;
      const longest = Math.max(rows[i - 1]?.[j] ?? 0, row[j - 1] ?? 0);
      row.push(a[i - 1] === b[j - 1] ? grown : longest);
    }
    rows.push(row);
  }
  let found = '';
  for (let i = a.length, j = b.length; i > 0 && j > 0;) {
    if (a[i - 1] === b[j - 1]) {
      found = a[i - 1] + found;
      i--;
      j--;
    } else if ((rows[i - 1]?.[j] ?? 0) > (rows[i]?.[j - 1] ?? 0)) i--;
    else j--;
  }
  return found;
}

export const stringModels: ModelledCommands = {
  MSETNX: (store, words, nowMs) => setAll(store, words, { nowMs, condition: 'NX' }),
  MSETEX: setAllExpiring,
  DELIFEQ: (store, [key = '', value], nowMs) => {
    const isEqual = store.live(key, nowMs)?.value === value;
    if (isEqual) store.entries.delete(key);
    return integer(isEqual ? 1 : 0);
  },
  DELEX: (store, [key = '', condition, value], nowMs) => {
    const entry = store.live(key, nowMs);
    const isDeleted = entry !== undefined && (entry.value === value) === (condition === 'IFEQ');
    if (isDeleted) store.entries.delete(key);
    return integer(isDeleted ? 1 : 0);
  },
  LCS: (store, [a = '', b = '', option], nowMs) => {
    const [first, second] = [a, b].map((key) => store.live(key, nowMs)?.value ?? '');
    const found = commonSubsequence(first ?? '', second ?? '');
    return option === 'LEN' ? integer(found.length) : bulk(found);
  },
  INCRBYFLOAT: (store, [key = '', increment = ''], nowMs) => {
    const entry = store.live(key, nowMs);
    const sum = addDecimals(entry?.value ?? '0', increment);
    if (sum === undefined) return '-ERR value is not a valid float\r\n';
    store.entries.set(key, { value: sum, expireAtMs: entry?.expireAtMs });
    return bulk(sum);
  },
  SETEX: setExpiring('setex', 'EX'),
  PSETEX: setExpiring('psetex', 'PX'),
  GETSET: (store, [key = '', value = ''], nowMs) => {
    const old = store.live(key, nowMs);
    store.entries.set(key, { value });
    return old === undefined ? nil : bulk(old.value);
  },
  GETDEL: (store, [key = ''], nowMs) => {
    const old = store.live(key, nowMs);
    store.entries.delete(key);
    return old === undefined ? nil : bulk(old.value);
  },
  DIGEST: (store, [key = ''], nowMs) => {
    const entry = store.live(key, nowMs);
    if (entry === undefined) return nil;
    return bulk(digest.init().update(Buffer.from(entry.value, 'latin1')).digest());
  },
  GETEX: getExpiring,
  GETRANGE: getRange,
  SUBSTR: getRange,
  SETRANGE: setRange,
  EXPIRETIME: expiryTime(1000n),
  PEXPIRETIME: expiryTime(1n),
};
