/** The escapes `\uXXXX` of JSON. A text can consist of them, and a pattern or `Buffer` for each would be too slow. */

/** Returns the code point of the escape, or of the pair of surrogates, at `at`. -1: there is no such escape. */
export function readCodePoint(text: string, at: number): number {
  const high = readUnit(text, at);
  const low = high >= 0xd800 && high < 0xdc00 ? readUnit(text, at + 6) : -1;
  return low >= 0xdc00 && low < 0xe000 ? 0x10000 + ((high - 0xd800) << 10) + low - 0xdc00 : high;
}

const hexValues = Array.from({ length: 256 }, (_, code) =>
  '0123456789abcdef'.indexOf(String.fromCharCode(code).toLowerCase()),
);

function readUnit(text: string, start: number): number {
  if (text[start] !== '\\' || (text[start + 1] !== 'u' && text[start + 1] !== 'U')) return -1;
  let unit = 0;
  for (let at = start + 2; at < start + 6; at++) {
    const digit = hexValues[text.charCodeAt(at)] ?? -1;
    if (digit < 0) return -1;
    unit = unit * 16 + digit;
  }
  return unit;
}

/** Returns one character for each byte of UTF-8. A single surrogate becomes the replacement character. */
export function encodeCodePoint(code: number): string {
  if (code < 0x80) return String.fromCharCode(code);
  if (code < 0x800) return String.fromCharCode(0xc0 | (code >> 6), tail(code));
  if (code >= 0xd800 && code < 0xe000) return encodeCodePoint(0xfffd);
  return code < 0x10000
    ? String.fromCharCode(0xe0 | (code >> 12), tail(code >> 6), tail(code))
    : String.fromCharCode(0xf0 | (code >> 18), tail(code >> 12), tail(code >> 6), tail(code));
}

const tail = (bits: number): number => 0x80 | (bits & 0x3f);
