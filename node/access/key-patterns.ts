/** The patterns of the keys that a user can access. */
import { Glob } from '../engine/glob.ts';
import { isTemporaryKey } from './temporary-keys.ts';

export class KeyPatterns {
  readonly #patterns: readonly KeyPattern[];

  constructor(patterns: readonly string[]) {
    this.#patterns = patterns.map((pattern) => new KeyPattern(pattern));
  }

  matches(key: Uint8Array): boolean {
    // A temporary key can have the data of any user, and its name would only match by chance.
    if (isTemporaryKey(key)) return false;
    return this.#patterns.some((pattern) => pattern.matches(key));
  }
}

/** Most patterns are a prefix with a star, which needs no `Glob`. */
class KeyPattern {
  readonly #prefix: Uint8Array | undefined;
  readonly #glob: Glob;

  constructor(pattern: string) {
    const isPrefix = /^[^*?[\]\\]*\*$/.test(pattern);
    this.#prefix = isPrefix ? Buffer.from(pattern.slice(0, -1), 'latin1') : undefined;
    this.#glob = new Glob(Buffer.from(pattern, 'latin1'));
  }

  matches(key: Uint8Array): boolean {
    const prefix = this.#prefix;
    if (prefix === undefined) return this.#glob.matches(key);
    if (key.length < prefix.length) return false;
    for (let index = 0; index < prefix.length; index++) {
      if (key[index] !== prefix[index]) return false;
    }
    return true;
  }
}
