import * as fc from 'fast-check';
import { expiry, key, number, value, words } from './random-arguments.ts';

/** A time of the tests, which begin at 1,000 s. */
const unixTime = fc.oneof(fc.integer({ min: 990, max: 2000 }).map(String), number);
const index = fc.oneof(fc.integer({ min: -400, max: 400 }).map(String), number);
const offset = fc.oneof(fc.integer({ min: -1, max: 600 }).map(String), number);
const getOption = fc.oneof(
  fc.constantFrom([], ['PERSIST'], ['EX'], ['NOPE', '1'], ['PERSIST', 'EX', '1']),
  fc.tuple(fc.constantFrom('EX', 'PX'), expiry),
  fc.tuple(fc.constant('EXAT'), unixTime),
);

/** LCS uses its own keys with short values, because the model needs quadratic time. */
const shortKey = fc.constantFrom('{t}short1', '{t}short2');
const shortValue = fc.string({ maxLength: 150, unit: fc.constantFrom('a', 'b', 'c') });
const pairs = (most: number) => fc.array(fc.tuple(key, value), { minLength: 1, maxLength: most });
const multiSetOptions = fc
  .tuple(
    fc.constantFrom([], ['NX'], ['XX']),
    fc.oneof(
      fc.constantFrom([], ['KEEPTTL']),
      fc.tuple(fc.constantFrom('EX', 'PX'), expiry),
      fc.tuple(fc.constant('EXAT'), fc.integer({ min: 1100, max: 2000 }).map(String)),
    ),
  )
  .map((options) => options.flat());
const decimal = fc.oneof(
  fc.double({ min: -1e6, max: 1e6, noNaN: true }).map((number) => number.toFixed(4)),
  fc.double({ noNaN: true, noDefaultInfinity: true }).map(String),
  fc.constantFrom('0.1', '0.2', '1e3', '-1e-30', '1e17', '+5.', '.5', '5.e1', '1e', 'x', '0x1F'),
  number,
);

export const randomStringCommands: readonly fc.Arbitrary<string[]>[] = [
  words(fc.constantFrom('SETEX', 'PSETEX'), key, expiry, value),
  words(fc.constant('GETSET'), key, value),
  words(fc.constantFrom('GETDEL', 'DIGEST', 'EXPIRETIME', 'PEXPIRETIME'), key),
  fc.tuple(key, getOption).map(([k, option]) => ['GETEX', k, ...option]),
  words(fc.constantFrom('GETRANGE', 'SUBSTR'), key, index, index),
  words(fc.constant('SETRANGE'), key, offset, value),
  pairs(4).map((some) => ['MSETNX', ...some.flat()]),
  fc
    .tuple(pairs(4), multiSetOptions)
    .map(([some, options]) => ['MSETEX', String(some.length), ...some.flat(), ...options]),
  words(fc.constant('SET'), shortKey, shortValue),
  words(fc.constant('DELIFEQ'), key, value),
  words(fc.constant('DELEX'), key, fc.constantFrom('IFEQ', 'IFNE'), value),
  words(fc.constant('INCRBYFLOAT'), key, decimal),
  fc
    .tuple(shortKey, shortKey, fc.constantFrom([], ['LEN']))
    .map(([a, b, options]) => ['LCS', a, b, ...options]),
];
