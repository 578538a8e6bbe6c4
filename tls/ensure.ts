/** Throws the same class as a read beyond the end of a buffer, so a parser has only one kind of failure. */
export function ensure(condition: boolean): asserts condition {
  if (!condition) throw new RangeError('The certificate or handshake is invalid or too costly');
}
