/**
 * Decodes JSON like the library `cjson`: with its errors, and with numbers that JSON doesn't have. It is slow, so it only
 * runs for long texts, and for those that `JSON.parse` refuses.
 */
import { scriptLimits } from '../limits.ts';
import { encodeCodePoint, readCodePoint } from './json-unicode.ts';
import { spendSteps, throwError } from './lua-state.ts';
import { LuaTable } from './lua-table.ts';
import { type LuaUserdata, type LuaValue, parseNumber } from './lua-values.ts';

export interface JsonOptions {
  readonly jsonNull: LuaUserdata;
  readonly depthMax: number;
  /** Whether the numbers that JSON doesn't have are accepted. */
  readonly decodesInvalid: boolean;
}

const symbols: Readonly<Record<string, string>> = {
  ...{ '{': 'T_OBJ_BEGIN', '}': 'T_OBJ_END', '[': 'T_ARR_BEGIN', ']': 'T_ARR_END' },
  ...{ ':': 'T_COLON', ',': 'T_COMMA' },
};
const blanks = /[ \t\r\n]*/y;
const plainText = /[^"\\]*/y;
const word = /true|false|null/y;
const number = /[-+]?(?:0x[\da-f]+|inf(?:inity)?|nan|(?:\d+\.?\d*|\.\d+)(?:e[-+]?\d+)?)/iy;
const invalidNumber = /^(?:\+|-?(?:0[x\d]|inf|nan))/i;
const escapes: Readonly<Record<string, string>> = {
  ...{ '"': '"', '\\': '\\', '/': '/', b: '\b', f: '\f', n: '\n', r: '\r', t: '\t' },
};
/** The byte for each letter behind a backslash. 0: there is none. */
const escapedBytes = Uint8Array.from(
  { length: 256 },
  (_, code) => escapes[String.fromCharCode(code)]?.charCodeAt(0) ?? 0,
);
const quote = 0x22;
const backslash = 0x5c;
/** The last character can have four bytes. */
const part = Buffer.alloc(scriptLimits.jsonPartBytes + 4);

export class JsonDecoder {
  readonly #text: string;
  readonly #options: JsonOptions;
  #at = 0;
  #start = 0;
  /** Steps that were counted for the bytes before `#at`. */
  #byteSteps = 0;
  /** Type of the current token, or what is wrong with it. */
  #type = '';
  #value: LuaValue;

  constructor(text: string, options: JsonOptions) {
    this.#text = text;
    this.#options = options;
  }

  decode(): LuaValue {
    this.#next();
    const value = this.#readValue(1);
    this.#next();
    if (!this.#isAt('T_END')) this.#fail('the end');
    return value;
  }

  #fail(expected: string): never {
    throwError(`Expected ${expected} but found ${this.#type} at character ${this.#start + 1}`);
  }

  #match(pattern: RegExp): string | undefined {
    pattern.lastIndex = this.#at;
    const found = pattern.exec(this.#text)?.[0];
    this.#at += found?.length ?? 0;
    return found;
  }

  #isAt(type: string): boolean {
    return this.#type === type;
  }

  #skip(pattern: RegExp): void {
    pattern.lastIndex = this.#at;
    if (pattern.test(this.#text)) this.#at = pattern.lastIndex;
  }

  /** Bytes count while they are read, so the time of a script can also end inside of a string. */
  #countBytes(): void {
    const steps = this.#at >> 3;
    spendSteps(steps - this.#byteSteps);
    this.#byteSteps = steps;
  }

  #next(): void {
    spendSteps(2);
    this.#skip(blanks);
    this.#countBytes();
    this.#start = this.#at;
    const first = this.#text[this.#at];
    const symbol = symbols[first ?? ''];
    if (first === undefined) this.#type = 'T_END';
    else if (symbol !== undefined) {
      this.#type = symbol;
      this.#at++;
    } else if (first === '"') this.#readText();
    else this.#readWord();
  }

  #readWord(): void {
    const found = this.#match(word);
    if (found !== undefined) {
      this.#type = found === 'null' ? 'T_NULL' : 'T_BOOLEAN';
      this.#value = found === 'null' ? this.#options.jsonNull : found === 'true';
      return;
    }
    const digits = this.#match(number);
    this.#value = parseNumber(digits ?? '');
    this.#type = this.#value === undefined ? 'invalid token' : 'T_NUMBER';
    if (this.#options.decodesInvalid || !invalidNumber.test(digits ?? '')) return;
    this.#type = /^[-\d]/.test(digits ?? '') ? 'invalid number' : 'invalid token';
  }

  #readText(): void {
    const text = this.#text;
    let value = '';
    this.#type = 'T_STRING';
    for (this.#at++; text[this.#at] !== '"'; this.#countBytes()) {
      const next = text[this.#at];
      if (next === undefined) {
        this.#type = 'unexpected end of string';
        this.#start = this.#at;
        return;
      }
      value += next === '\\' ? this.#readEscapedPart() : this.#readPlainText();
      if (this.#type !== 'T_STRING') return;
    }
    this.#at++;
    this.#value = value;
  }

  #readPlainText(): string {
    const start = this.#at;
    this.#skip(plainText);
    return this.#text.slice(start, this.#at);
  }

  /** Collects bytes, because it is slow to append to a string for each escape. */
  #readEscapedPart(): string {
    const text = this.#text;
    const end = Math.min(text.length, this.#at + scriptLimits.jsonPartBytes);
    let length = 0;
    while (this.#at < end) {
      const code = text.charCodeAt(this.#at);
      if (code === quote) break;
      if (code !== backslash) {
        part[length++] = code;
        this.#at++;
        continue;
      }
      // Errors refer to the backslash.
      this.#start = this.#at;
      const byte = escapedBytes[text.charCodeAt(this.#at + 1)] ?? 0;
      if (byte !== 0) {
        part[length++] = byte;
        this.#at += 2;
        continue;
      }
      const bytes = this.#readUnicode();
      if (bytes === '') break;
      for (let at = 0; at < bytes.length; at++) part[length++] = bytes.charCodeAt(at);
    }
    return part.toString('latin1', 0, length);
  }

  /** Returns an empty text for an invalid escape. */
  #readUnicode(): string {
    if (this.#text[this.#at + 1] !== 'u') {
      this.#type = 'invalid escape code';
      return '';
    }
    const code = readCodePoint(this.#text, this.#at);
    if (code < 0) {
      this.#type = 'invalid unicode escape code';
      return '';
    }
    this.#at += code > 0xffff ? 12 : 6;
    return encodeCodePoint(code);
  }

  /** Reads the value that begins with the current token. */
  #readValue(depth: number): LuaValue {
    switch (this.#type) {
      case 'T_STRING':
      case 'T_NUMBER':
      case 'T_BOOLEAN':
      case 'T_NULL':
        return this.#value;
      case 'T_OBJ_BEGIN':
      case 'T_ARR_BEGIN':
        if (depth > this.#options.depthMax) {
          throwError(`Found too many nested data structures (${depth})`);
        }
        return this.#type === 'T_OBJ_BEGIN' ? this.#readObject(depth) : this.#readArray(depth);
      default:
        return this.#fail('value');
    }
  }

  #readObject(depth: number): LuaTable {
    const table = new LuaTable();
    this.#next();
    while (!this.#isAt('T_OBJ_END')) {
      if (!this.#isAt('T_STRING')) this.#fail('object key string');
      const key = this.#value;
      this.#next();
      if (!this.#isAt('T_COLON')) this.#fail('colon');
      this.#next();
      table.set(key, this.#readValue(depth + 1));
      if (!this.#hasMore('T_OBJ_END', 'comma or object end')) break;
    }
    return table;
  }

  #readArray(depth: number): LuaTable {
    const values: LuaValue[] = [];
    this.#next();
    while (!this.#isAt('T_ARR_END')) {
      values.push(this.#readValue(depth + 1));
      if (!this.#hasMore('T_ARR_END', 'comma or array end')) break;
    }
    return new LuaTable(values);
  }

  /** Reads the token behind an element. Returns false if it is `end`. */
  #hasMore(end: string, expected: string): boolean {
    this.#next();
    if (this.#isAt(end)) return false;
    if (!this.#isAt('T_COMMA')) this.#fail(expected);
    this.#next();
    // A comma needs another element.
    if (this.#isAt(end)) this.#fail(end === 'T_OBJ_END' ? 'object key string' : 'value');
    return true;
  }
}
