/** Converts replies of commands to Lua values, and the result of a script to a reply, as Redis does. */
import type { ScriptCalls } from '../engine/script-calls.ts';
import { jsonNull } from './lua/cjson-library.ts';
import { spendBytes, spendSteps } from './lua/lua-state.ts';
import { LuaTable, tableOf } from './lua/lua-table.ts';
import { formatDouble, isFunction, type LuaValue, parseNumber } from './lua/lua-values.ts';

/** Tables inside of each other. */
const depthMax = 100;

/** Reads one reply after the other. */
export class ScriptReplyReader {
  readonly #calls: ScriptCalls;
  #at = 0;

  constructor(calls: ScriptCalls) {
    this.#calls = calls;
  }

  /** Reads the reply to the last command. */
  read(): LuaValue {
    this.#at = this.#calls.replyAddress;
    return this.#readValue();
  }

  #readValue(): LuaValue {
    const type = this.#calls.bytes[this.#at++];
    switch (type) {
      case 0x24: // $
        return this.#readBulk();
      case 0x3a: // :
        return this.#readNumber();
      case 0x2b: // +
        return tableOf({ ok: this.#readLine() });
      case 0x2d: // -
        return tableOf({ err: this.#readLine() });
      case 0x2a: // *
        return this.#readArray();
      case 0x5f: // _
        this.#at += 2;
        return undefined;
      case 0x23: // #
        return this.#readLine() === 't';
      case 0x2c: // ,
        return tableOf({ double: parseNumber(this.#readLine()) });
      case 0x28: // (
        return tableOf({ big_number: this.#readLine() });
      case 0x25: // %
        return this.#readMap();
      case 0x7e: // ~
        return this.#readSet();
      default:
        throw new Error(`a reply inside of the node begins with byte ${type}`);
    }
  }

  #readNumber(): number {
    const { bytes } = this.#calls;
    const isNegative = bytes[this.#at] === 0x2d;
    if (isNegative) this.#at++;
    const start = this.#at;
    let value = 0;
    for (;;) {
      const digit = (bytes[this.#at++] as number) - 0x30;
      if (digit < 0) break;
      value = value * 10 + digit;
    }
    // Above 2^53, each step has rounded. Redis rounds once.
    if (value > Number.MAX_SAFE_INTEGER) value = Number(this.#calls.readText(start, this.#at - 1));
    this.#at++;
    return isNegative ? -value : value;
  }

  #readLine(): string {
    const start = this.#at;
    const { bytes } = this.#calls;
    // `indexOf` of a Buffer doesn't work above 2 GiB.
    let end = start;
    while (end < bytes.length && bytes[end] !== 13) end++;
    this.#at = end + 2;
    return this.#calls.readText(start, end);
  }

  #readBulk(): LuaValue {
    const length = this.#readNumber();
    if (length < 0) return false;
    const start = this.#at;
    this.#at += length + 2;
    spendBytes(length);
    return this.#calls.readText(start, start + length);
  }

  #readArray(): LuaValue {
    const length = this.#readNumber();
    if (length < 0) return false;
    spendBytes(length * 8);
    const values: LuaValue[] = [];
    while (values.length < length) values.push(this.#readValue());
    return new LuaTable(values);
  }

  #readMap(): LuaValue {
    const map = new LuaTable();
    for (let left = this.#readNumber(); left > 0; left--) {
      const key = this.#readValue();
      map.set(key, this.#readValue());
    }
    return tableOf({ map });
  }

  #readSet(): LuaValue {
    const set = new LuaTable();
    for (let left = this.#readNumber(); left > 0; left--) set.set(this.#readValue(), true);
    return tableOf({ set });
  }
}

export interface ReplyVersions {
  /** The RESP version of the client. */
  readonly client: 2 | 3;
  /** The version that the script has chosen with `redis.setresp`. */
  readonly script: 2 | 3;
}

const nulls = { 2: '$-1\r\n', 3: '_\r\n' } as const;

/** Encodes the result of a script. Each character is one byte. */
export function encodeResult(value: LuaValue, versions: ReplyVersions, depth = 0): string {
  // A table can contain another one many times, also itself.
  spendSteps(2);
  if (typeof value === 'string') return bulk(value);
  if (typeof value === 'number') return `:${toInteger(value)}\r\n`;
  if (typeof value === 'boolean') {
    if (versions.script === 2) return value ? ':1\r\n' : nulls[versions.client];
    return versions.client === 3 ? `#${value ? 't' : 'f'}\r\n` : `:${Number(value)}\r\n`;
  }
  if (value === undefined || value === jsonNull || isFunction(value)) return nulls[versions.client];
  return value instanceof LuaTable ? encodeTable(value, versions, depth) : nulls[versions.client];
}

/** A result can contain the same string many times, and the reply has a copy of each. */
function countCopy(text: string): string {
  spendBytes(text.length);
  return text;
}

/** Replaces line ends with spaces. Each character is a byte. `replace` would need 0.4 s for two million of them. */
function toOneLine(text: string): string {
  if (!/[\r\n]/.test(text)) return text;
  const bytes = Buffer.from(text, 'latin1');
  for (let at = 0; at < bytes.length; at++) {
    if (bytes[at] === 0x0a || bytes[at] === 0x0d) bytes[at] = 0x20;
  }
  return bytes.toString('latin1');
}

/** As `toOneLine`, which looks at each character. */
function countLine(text: string): string {
  spendSteps(text.length >> 3);
  return toOneLine(text);
}

const bulk = (text: string): string => `$${text.length}\r\n${countCopy(text)}\r\n`;

/** Converts a number as C does: without decimals, and with the lowest integer for all others. */
function toInteger(value: number): string {
  const whole = Math.trunc(value);
  if (Math.abs(whole) < 1e21 && Math.abs(whole) < 2 ** 63) return BigInt(whole).toString();
  return '-9223372036854775808';
}

function encodeTable(table: LuaTable, versions: ReplyVersions, depth: number): string {
  if (depth >= depthMax) return countCopy('-ERR reached lua stack limit\r\n');
  const error = table.get('err');
  if (typeof error === 'string') return encodeError(countLine(countCopy(error)));
  const status = table.get('ok');
  if (typeof status === 'string') return `+${countLine(countCopy(status))}\r\n`;
  const double = table.get('double');
  if (typeof double === 'number') {
    const text = formatDouble(double);
    return versions.client === 3 ? `,${text}\r\n` : bulk(text);
  }
  const map = table.get('map');
  if (map instanceof LuaTable) return encodePairs(map, versions, depth, true);
  const set = table.get('set');
  if (set instanceof LuaTable) return encodePairs(set, versions, depth, false);
  const number = table.get('big_number');
  if (typeof number === 'string') {
    const text = countLine(number);
    return versions.client === 3 ? `(${countCopy(text)}\r\n` : bulk(text);
  }
  const verbatim = table.get('verbatim_string');
  if (verbatim instanceof LuaTable) {
    const [format, content] = [verbatim.get('format'), verbatim.get('string')];
    if (typeof format === 'string' && typeof content === 'string') {
      if (versions.client === 2) return bulk(content);
      return `=${bulk(`${format.slice(0, 3).padEnd(3)}:${content}`).slice(1)}`;
    }
  }
  const end = table.list.indexOf(undefined);
  const values = end < 0 ? table.list : table.list.slice(0, end);
  let text = `*${values.length}\r\n`;
  for (const value of values) text += encodeResult(value, versions, depth + 1);
  return text;
}

function encodePairs(
  table: LuaTable,
  versions: ReplyVersions,
  depth: number,
  withValues: boolean,
): string {
  let count = 0;
  let text = '';
  for (let next = table.next(undefined); next; next = table.next(next[0])) {
    count++;
    text += encodeResult(next[0], versions, depth + 1);
    if (withValues) text += encodeResult(next[1], versions, depth + 1);
  }
  if (versions.client === 3) return `${withValues ? '%' : '~'}${count}\r\n${text}`;
  return `*${withValues ? count * 2 : count}\r\n${text}`;
}

export function encodeError(error: string): string {
  const line = toOneLine(error);
  // After a redirect, nodes and clients would execute the script again.
  return `-${/^(?:MOVED|CLUSTERDOWN) /.test(line) ? 'ERR ' : ''}${line}\r\n`;
}
