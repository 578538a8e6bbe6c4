/**
 * Copies bytes out of the arena. The memory is shared, so `set`, `slice` and `Buffer.from` copy it one word at a time.
 * `copy` takes a fifth to a fifteenth of their time.
 */
const copy: (this: Uint8Array, to: Uint8Array, at: number, from: number, end: number) => number =
  Buffer.prototype.copy;

/** Before Node.js 26.4, `copy` cuts a position in its source to 32 bits, and so copies other bytes. */
const positionMax = 2 ** 32 - 1;

/** Copies bytes [from, end) of `source` to position `at` of `to`. */
export function copyShared(
  source: Uint8Array,
  { to, at, from, end }: { to: Uint8Array; at: number; from: number; end: number },
): void {
  if (end <= positionMax) copy.call(source, to, at, from, end);
  else copy.call(source.subarray(from, end), to, at, 0, end - from);
}

/** Returns a copy of bytes [from, end) of `source`. */
export function copyOfShared(source: Uint8Array, from: number, end: number): Buffer {
  const bytes = Buffer.allocUnsafe(end - from);
  copyShared(source, { to: bytes, at: 0, from, end });
  return bytes;
}
