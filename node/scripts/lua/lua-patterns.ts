/** Matches patterns of Lua, as `string.find` and its relatives use them. */
import { spendSteps, throwError } from './lua-state.ts';
import type { LuaValue } from './lua-values.ts';

const capturesMax = 32;
const nestingMax = 200;
/** Lengths of captures that are not a text. */
const open = -1;
const position = -2;

const classes: Readonly<Record<string, RegExp>> = {
  ...{ a: /[A-Za-z]/, d: /\d/, l: /[a-z]/, s: /[ \t-\r]/, u: /[A-Z]/, w: /[A-Za-z\d]/ },
  ...{ x: /[A-Fa-f\d]/, p: /[!-/:-@[-`{-~]/, c: /[^ -~\x80-\xff]/, z: /\0/ },
};

/** The following expressions look at few characters, because they count no steps. */
const leadingWildcard = /^[()]{0,8}\.[*+-]/;
/** A plain or escaped character that isn't optional. A capture can end before it. */
const requiredCharacter = /\)?(?:([^()%.[$])|%([^A-Za-z\d]))(?![*?-])/y;

function hasBackReference(pattern: string): boolean {
  spendSteps(pattern.length >> 6);
  // The arguments of `%b` aren't escaped, so only patterns without it can skip `%%`.
  const skipped = pattern.includes('%b') ? 1 : 2;
  for (let p = pattern.indexOf('%'); p >= 0; p = pattern.indexOf('%', p + skipped)) {
    spendSteps(1);
    if (isInClass(pattern[p + 1] ?? '', 'd')) return true;
  }
  return false;
}

function isInClass(character: string, letter: string): boolean {
  const lower = letter.toLowerCase();
  const found = classes[lower];
  if (found === undefined) return letter === character;
  return found.test(character) === (letter === lower);
}

export class PatternMatcher {
  readonly #text: string;
  readonly #pattern: string;
  #starts: number[] = [];
  #lengths: number[] = [];
  #nesting = 0;
  /**
   * Whether a failure at one place implies failures at all later places. A leading `.*` has already
   * tried the rest of the pattern there. Only a back-reference depends on where the match began.
   */
  readonly isFailureFinal: boolean;

  constructor(text: string, pattern: string) {
    this.#text = text;
    this.#pattern = pattern;
    this.isFailureFinal = leadingWildcard.test(pattern) && !hasBackReference(pattern);
  }

  /** Matches the pattern, from `patternStart` on, at one place. Returns the end of the match, or -1. */
  matchAt(start: number, patternStart: number): number {
    spendSteps(1);
    this.#starts = [];
    this.#lengths = [];
    this.#nesting = 0;
    return this.#match(start, patternStart);
  }

  /** Returns the captures of the last match. Without any, the whole match is one if `wholeToo`. */
  captures(start: number, end: number, wholeToo: boolean): LuaValue[] {
    if (this.#starts.length === 0 && wholeToo) return [this.#text.slice(start, end)];
    return this.#starts.map((_, index) => this.capture(index, start, end));
  }

  capture(index: number, start: number, end: number): LuaValue {
    const from = this.#starts[index];
    const length = this.#lengths[index];
    if (from === undefined || length === undefined) {
      return index === 0 ? this.#text.slice(start, end) : throwError('invalid capture index');
    }
    if (length === open) throwError('unfinished capture');
    return length === position ? from + 1 : this.#text.slice(from, from + length);
  }

  #match(from: number, patternFrom: number): number {
    const pattern = this.#pattern;
    let at = from;
    let p = patternFrom;
    if (++this.#nesting > nestingMax) throwError('pattern too complex');
    try {
      while (p < pattern.length) {
        spendSteps(1);
        const letter = pattern[p];
        if (letter === '(') return this.#openCapture(at, p);
        if (letter === ')') return this.#closeCapture(at, p + 1);
        if (letter === '$' && p + 1 === pattern.length) return at === this.#text.length ? at : -1;
        const special = letter === '%' ? pattern[p + 1] : undefined;
        if (special === 'b') {
          at = this.#matchBalance(at, p + 2);
          if (at < 0) return -1;
          p += 4;
          continue;
        }
        if (special === 'f') {
          p += 2;
          if (pattern[p] !== '[') throwError("missing '[' after '%f' in pattern");
          const end = this.#endOfItem(p);
          const before = this.#text[at - 1] ?? '\0';
          const here = this.#text[at] ?? '\0';
          if (this.#isInSet(before, p, end - 1) || !this.#isInSet(here, p, end - 1)) return -1;
          p = end;
          continue;
        }
        if (special !== undefined && special >= '0' && special <= '9') {
          at = this.#matchCapture(at, special);
          if (at < 0) return -1;
          p += 2;
          continue;
        }
        const end = this.#endOfItem(p);
        const suffix = pattern[end];
        if (suffix === '*') return this.#matchMany(at, p, end, 0);
        if (suffix === '+') return this.#matchMany(at, p, end, 1);
        if (suffix === '-') return this.#matchFew(at, p, end);
        const isHere = this.#isItem(at, p, end);
        if (suffix === '?') {
          if (isHere) {
            const matched = this.#match(at + 1, end + 1);
            if (matched >= 0) return matched;
          }
          p = end + 1;
          continue;
        }
        if (!isHere) return -1;
        at++;
        p = end;
      }
      return at;
    } finally {
      this.#nesting--;
    }
  }

  #openCapture(at: number, p: number): number {
    if (this.#starts.length >= capturesMax) throwError('too many captures');
    const isPosition = this.#pattern[p + 1] === ')';
    this.#starts.push(at);
    this.#lengths.push(isPosition ? position : open);
    const end = this.#match(at, isPosition ? p + 2 : p + 1);
    if (end < 0) {
      this.#starts.pop();
      this.#lengths.pop();
    }
    return end;
  }

  #closeCapture(at: number, p: number): number {
    const index = this.#lengths.lastIndexOf(open);
    if (index < 0) throwError('invalid pattern capture');
    this.#lengths[index] = at - (this.#starts[index] ?? 0);
    const end = this.#match(at, p);
    if (end < 0) this.#lengths[index] = open;
    return end;
  }

  #matchBalance(at: number, p: number): number {
    const first = this.#pattern[p];
    const last = this.#pattern[p + 1];
    if (first === undefined || last === undefined) throwError('unbalanced pattern');
    const text = this.#text;
    if (text[at] !== first) return -1;
    let depth = 1;
    for (let end = at + 1; end < text.length; end++) {
      spendSteps(1);
      if (text[end] === last) {
        if (--depth === 0) return end + 1;
      } else if (text[end] === first) depth++;
    }
    return -1;
  }

  #matchCapture(at: number, digit: string): number {
    const index = Number(digit) - 1;
    const length = this.#lengths[index];
    const start = this.#starts[index] ?? 0;
    if (length === undefined || length === open) throwError('invalid capture index');
    if (length === position) return -1;
    const captured = this.#text.slice(start, start + length);
    spendSteps(captured.length >> 6);
    return this.#text.startsWith(captured, at) ? at + captured.length : -1;
  }

  #matchMany(at: number, p: number, end: number, least: number): number {
    if (this.#pattern[p] === '.') return this.#matchLast(at + least, end + 1);
    let count = 0;
    while (this.#isItem(at + count, p, end)) {
      spendSteps(1);
      count++;
    }
    for (; count >= least; count--) {
      const matched = this.#match(at + count, end + 1);
      if (matched >= 0) return matched;
    }
    return -1;
  }

  /** Matches the pattern after `.*` or `.+` at the last possible place, but not before `from`. */
  #matchLast(from: number, p: number): number {
    const text = this.#text;
    if (from > text.length) return -1;
    // This attempt is never skipped, because it finds errors in the pattern.
    let matched = this.#match(text.length, p);
    if (matched >= 0) return matched;
    spendSteps(4);
    requiredCharacter.lastIndex = p;
    const found = requiredCharacter.exec(this.#pattern);
    const required = (found?.[1] ?? found?.[2])?.charCodeAt(0);
    for (let at = text.length - 1; at >= from && matched < 0; at--) {
      if (required === undefined || text.charCodeAt(at) === required) matched = this.#match(at, p);
      else if (at % 4 === 0) spendSteps(1);
    }
    return matched;
  }

  #matchFew(from: number, p: number, end: number): number {
    for (let at = from; ; at++) {
      const matched = this.#match(at, end + 1);
      if (matched >= 0) return matched;
      if (!this.#isItem(at, p, end)) return -1;
    }
  }

  /** Returns the end of a character, a class or a set in the pattern. */
  #endOfItem(start: number): number {
    const pattern = this.#pattern;
    let p = start;
    const first = pattern[p++];
    if (first === '%') {
      if (p >= pattern.length) throwError("malformed pattern (ends with '%')");
      return p + 1;
    }
    if (first !== '[') return p;
    if (pattern[p] === '^') p++;
    do {
      if (p >= pattern.length) throwError("malformed pattern (missing ']')");
      if (pattern[p++] === '%') p++;
    } while (pattern[p] !== ']');
    spendSteps((p - start) >> 3);
    return p + 1;
  }

  #isItem(at: number, p: number, end: number): boolean {
    const character = this.#text[at];
    if (character === undefined) return false;
    const first = this.#pattern[p] ?? '';
    if (first === '.') return true;
    if (first === '%') return isInClass(character, this.#pattern[p + 1] ?? '');
    return first === '[' ? this.#isInSet(character, p, end - 1) : first === character;
  }

  /** `start` and `end` are the positions of the brackets. */
  #isInSet(character: string, start: number, end: number): boolean {
    const pattern = this.#pattern;
    spendSteps((end - start) >> 3);
    let p = start + 1;
    const isIncluded = pattern[p] !== '^';
    if (!isIncluded) p++;
    for (; p < end; p++) {
      const first = pattern[p] ?? '';
      if (first === '%') {
        p++;
        if (isInClass(character, pattern[p] ?? '')) return isIncluded;
      } else if (pattern[p + 1] === '-' && p + 2 < end) {
        if (first <= character && character <= (pattern[p + 2] ?? '')) return isIncluded;
        p += 2;
      } else if (first === character) return isIncluded;
    }
    return !isIncluded;
  }
}
