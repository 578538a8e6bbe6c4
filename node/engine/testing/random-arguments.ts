/**
 * Random arguments for property tests: few keys of one slot, all forms of values, and extreme
 * numbers.
 */
import * as fc from 'fast-check';

export const keys = Array.from(
  { length: 12 },
  (_, index) => `{t}${'k'.repeat(index * index)}${index}`,
);

export const key = fc.constantFrom(...keys);
export const number = fc.oneof(
  fc.integer({ min: -20, max: 20 }).map(String),
  fc.constantFrom('9223372036854775807', '-9223372036854775808', '9223372036854775808', '007', ''),
  fc.bigInt({ min: -(2n ** 62n), max: 2n ** 62n }).map(String),
);
export const value = fc.oneof(
  number,
  fc.string({ maxLength: 30, unit: 'binary-ascii' }),
  fc.integer({ min: 200, max: 5000 }).map((length) => 'v'.repeat(length)),
);
const longValue = fc.constantFrom(65_536, 65_537, 100_000).map((length) => 'w'.repeat(length));
export const anyValue = fc.oneof(
  { weight: 30, arbitrary: value },
  { weight: 1, arbitrary: longValue },
);
export const expiry = fc.oneof(fc.integer({ min: -2, max: 40 }).map(String), number);

/** Makes a command of words that are chosen independently. */
export function words(...parts: fc.Arbitrary<string>[]): fc.Arbitrary<string[]> {
  return fc.tuple(...parts);
}
