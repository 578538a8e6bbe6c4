/** Splits the source of a Lua 5.1 script into tokens. Each character of the source is one byte. */
import { scriptLimits } from '../limits.ts';
import { LuaError, SourceLimitError } from './lua-values.ts';

const keywords = new Set([
  ...['and', 'break', 'do', 'else', 'elseif', 'end', 'false', 'for', 'function', 'if', 'in'],
  ...['local', 'nil', 'not', 'or', 'repeat', 'return', 'then', 'true', 'until', 'while'],
]);

/** Symbols, the longest first. */
const symbol = /\.\.\.|\.\.|==|~=|<=|>=|[-+*/%^#<>=(){}[\];:,.]/y;
const spaces = /[ \t\r\n\v\f]+/y;
/** A script from Windows has two bytes at the end of each line. */
const lineEnd = /\r\n?|\n\r?/y;
const lineEnds = new RegExp(lineEnd, 'g');
const restOfLine = /[^\r\n]*/y;
const name = /[A-Za-z_]\w*/y;
const number = /(?:\d|\.\d)(?:[eE][-+]|[\w.])*/y;
const longBracket = /\[(=*)\[/y;
const plainText = /[^"'\\\n\r]+/y;
const numberForm = /^(?:0[xX][\da-fA-F]+|(?:\d+(?:\.\d*)?|\.\d+)(?:[eE][-+]?\d+)?)$/;

const escapes: Readonly<Record<string, string>> = {
  ...{ a: '\x07', b: '\b', f: '\f', n: '\n', r: '\r', t: '\t', v: '\v' },
};

export class LuaLexer {
  /** Kind of the current token: `name`, `number`, `string`, `<eof>`, or the keyword or symbol itself. */
  kind = '<eof>';
  /** The name, or the content of the string. */
  text = '';
  number = 0;
  line = 1;
  /** Line of the token before the current one. */
  lastLine = 1;
  readonly #source: string;
  #at = 0;
  /** Comments and spaces up to here. */
  #blankBytes = 0;
  /** Start of the current token. */
  #start = 0;

  constructor(source: string) {
    this.#source = source;
    // The first line can name the interpreter.
    if (source.startsWith('#')) {
      const end = source.indexOf('\n');
      this.#at = end < 0 ? source.length : end;
    }
    this.next();
  }

  /** Throws an error that contains the current token. */
  fail(message: string): never {
    const token = this.kind === '<eof>' ? '<eof>' : this.#source.slice(this.#start, this.#at);
    return this.#throwAt(`${message} near '${token}'`);
  }

  #throwAt(message: string): never {
    throw new LuaError(`user_script:${this.line}: ${message}`);
  }

  next(): void {
    this.lastLine = this.line;
    const end = this.#at;
    this.#skipBlanks();
    this.#blankBytes += this.#at - end;
    if (this.#at - this.#blankBytes > scriptLimits.codeBytesMax) {
      const most = `${scriptLimits.codeBytesMax} bytes without comments and spaces`;
      throw new SourceLimitError(this.line, most);
    }
    const source = this.#source;
    this.#start = this.#at;
    if (this.#at >= source.length) {
      this.kind = '<eof>';
      return;
    }
    const word = this.#match(name);
    if (word !== undefined) {
      this.kind = keywords.has(word) ? word : 'name';
      this.text = word;
      return;
    }
    const digits = this.#match(number);
    if (digits !== undefined) {
      this.kind = 'number';
      if (!numberForm.test(digits)) this.fail('malformed number');
      this.number = Number(digits);
      return;
    }
    const first = source[this.#at];
    if (first === '"' || first === "'") {
      this.kind = 'string';
      this.text = this.#readString(first);
      return;
    }
    const level = this.#match(longBracket);
    if (level !== undefined) {
      this.kind = 'string';
      this.text = this.#readLong(level.length, 'string');
      return;
    }
    const found = this.#match(symbol);
    if (found === undefined) {
      this.kind = source[this.#at++] ?? '';
      this.fail('unexpected symbol');
    }
    this.kind = found;
  }

  /** Returns the kind of the token behind the current one. */
  nextKind(): string {
    const { kind, text, number, line, lastLine } = this;
    const at = this.#at;
    const start = this.#start;
    const blankBytes = this.#blankBytes;
    this.next();
    const next = this.kind;
    Object.assign(this, { kind, text, number, line, lastLine });
    this.#at = at;
    this.#start = start;
    this.#blankBytes = blankBytes;
    return next;
  }

  #match(pattern: RegExp): string | undefined {
    pattern.lastIndex = this.#at;
    const found = pattern.exec(this.#source)?.[0];
    if (found !== undefined) this.#at += found.length;
    return found;
  }

  #skipBlanks(): void {
    for (;;) {
      const blank = this.#match(spaces);
      if (blank !== undefined) this.#countLines(blank);
      if (!this.#source.startsWith('--', this.#at)) return;
      this.#at += 2;
      const level = this.#match(longBracket);
      if (level === undefined) this.#match(restOfLine);
      else this.#readLong(level.length, 'comment');
    }
  }

  #countLines(text: string): void {
    while (lineEnds.test(text)) this.line++;
  }

  /** Reads up to the closing bracket. The opening one has `length` characters. */
  #readLong(length: number, kind: string): string {
    const close = `]${'='.repeat(length - 2)}]`;
    const end = this.#source.indexOf(close, this.#at);
    if (end < 0) {
      this.#countLines(this.#source.slice(this.#at));
      this.#throwAt(`unfinished long ${kind} near '<eof>'`);
    }
    const text = this.#source.slice(this.#at, end);
    this.#countLines(text);
    this.#at = end + close.length;
    return text.replace(lineEnds, '\n').replace(/^\n/, '');
  }

  #readString(quote: string): string {
    const source = this.#source;
    let text = '';
    this.#at++;
    for (;;) {
      text += this.#match(plainText) ?? '';
      const next = source[this.#at];
      if (next === undefined) this.#throwAt("unfinished string near '<eof>'");
      if (next === '\n' || next === '\r') this.fail('unfinished string');
      this.#at++;
      if (next === quote) return text;
      text += next === '\\' ? this.#readEscape() : next;
    }
  }

  #readEscape(): string {
    const source = this.#source;
    const digits = /^\d{1,3}/.exec(source.slice(this.#at, this.#at + 3))?.[0];
    if (digits !== undefined) {
      this.#at += digits.length;
      if (Number(digits) > 255) this.fail('escape sequence too large');
      return String.fromCharCode(Number(digits));
    }
    if (this.#match(lineEnd) !== undefined) {
      this.line++;
      return '\n';
    }
    const letter = source[this.#at] ?? '';
    this.#at += letter.length;
    return escapes[letter] ?? letter;
  }
}
