/**
 * Reads an inline command, a line of words as a person types it. The rules are those of Redis and of
 * the engine (`engine/assembly/resp/inline.ts`).
 */
import { accessLimits } from '../../access/limits.ts';
import type { User } from '../../access/user.ts';
import { engineLimits } from '../../engine/limits.ts';
import { encodeCommand } from './encode-command.ts';

const escapes: Readonly<Record<string, string>> = { n: '\n', r: '\r', t: '\t', b: '\b', a: '\x07' };
const spaces = '\0\t\n\v\f\r ';
const blank = /[\0\t\n\v\f\r ]*/y;
/** A word without quotes, up to a quote. A quoted part ends the word. */
const plain = /[^\0\t\n\v\f\r "']*/y;
const double = /"((?:\\.|[^"\\])*)"/sy;
const single = /'((?:\\'|\\(?!')|[^'\\])*)'/y;

/**
 * Returns the words; undefined if the quotes are unbalanced, or if the line is too long for a sender without a login.
 * All texts have one character per byte.
 */
export function splitInline(line: string, sender?: User): readonly string[] | undefined {
  const isStranger = sender?.isLoggedIn === false;
  if (isStranger && line.length > accessLimits.strangerLineBytesMax) return undefined;
  const words: string[] = [];
  let at = 0;
  for (;;) {
    at = skipPattern(blank, line, at);
    if (at >= line.length) return words;
    if (isStranger && words.length === accessLimits.strangerWordsMax) return undefined;
    let word = line.slice(at, skipPattern(plain, line, at));
    at += word.length;
    const quote = line[at];
    if (quote === '"' || quote === "'") {
      const pattern = quote === '"' ? double : single;
      pattern.lastIndex = at;
      const [whole = '', quoted = ''] = pattern.exec(line) ?? [];
      at += whole.length;
      // White space or the end of the line must follow a closing quote.
      if (whole === '' || (at < line.length && !spaces.includes(line[at] as string))) {
        return undefined;
      }
      word += quote === '"' ? unescapeText(quoted) : quoted.replaceAll("\\'", "'");
    }
    words.push(word);
  }
}

/** Returns the end of the match. The sticky pattern must also match an empty text. */
function skipPattern(pattern: RegExp, line: string, at: number): number {
  pattern.lastIndex = at;
  pattern.test(line);
  return pattern.lastIndex;
}

function unescapeText(text: string): string {
  return text.replace(/\\(?:x([0-9a-fA-F]{2})|(.))/gs, (_, code?: string, letter = '') =>
    code === undefined
      ? (escapes[letter] ?? letter)
      : String.fromCharCode(Number.parseInt(code, 16)),
  );
}

const star = 0x2a;

/** Returns the command in a range of bytes as an array of bulk strings if it is an inline command. */
export function readInline(
  bytes: Uint8Array,
  start: number,
  end: number,
  sender?: User,
): Buffer | undefined {
  if (bytes[start] === star || end - 1 - start > engineLimits.lineBytesMax) return undefined;
  const words = splitInline(Buffer.from(bytes.subarray(start, end)).toString('latin1'), sender);
  return words === undefined || words.length === 0 ? undefined : encodeCommand(words);
}
