/**
 * Remembers in fixed memory which keys have ever had an expiry during an import. The answers include
 * some other keys, which only costs a check or a copy.
 */
import { keyFilterBytes } from './limits.ts';
import type { KeyPart } from './rdb-file.ts';

export class ExpiringKeys {
  readonly all = new KeyFilter();
  /** Hashes whose fields can expire. */
  readonly withFields = new KeyFilter();

  notePart({ key, expireAtMs, fieldExpiries }: KeyPart): void {
    if (expireAtMs !== undefined) this.all.add(key);
    if (fieldExpiries?.size) this.withFields.add(key);
  }
}

/** A Bloom filter. */
export class KeyFilter {
  readonly #bytes = new Uint8Array(keyFilterBytes);

  add(key: Buffer): void {
    for (const bit of bitsOf(key)) {
      this.#bytes[bit >>> 3] = (this.#bytes[bit >>> 3] ?? 0) | (1 << (bit & 7));
    }
  }

  canHave(key: Buffer): boolean {
    return bitsOf(key).every((bit) => ((this.#bytes[bit >>> 3] ?? 0) & (1 << (bit & 7))) !== 0);
  }
}

/** Derives three positions from the FNV-1a hash of the key. */
function bitsOf(key: Buffer): readonly number[] {
  let hash = 0x811c9dc5;
  for (const byte of key) hash = Math.imul(hash ^ byte, 0x01000193);
  return [0x9e3779b1, 0x85ebca6b, 0xc2b2ae35].map((factor) =>
    Math.floor(((Math.imul(hash, factor) >>> 0) / 2 ** 32) * keyFilterBytes * 8),
  );
}
