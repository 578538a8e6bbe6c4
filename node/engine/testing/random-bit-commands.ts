import * as fc from 'fast-check';
import { key, number, words } from './random-arguments.ts';

const bit = fc.constantFrom('0', '1', '1', '2');
const offset = fc.oneof(
  { weight: 9, arbitrary: fc.integer({ min: -1, max: 3000 }).map(String) },
  { weight: 1, arbitrary: fc.oneof(number, fc.constantFrom('4294967295', '4294967296')) },
);
const index = fc.oneof(fc.integer({ min: -40, max: 40 }).map(String), number);
const range = fc.oneof(
  fc.array(index, { maxLength: 2 }),
  fc.tuple(index, index, fc.constantFrom('BIT', 'BYTE', 'NOPE')),
);

const type = fc.oneof(
  fc.integer({ min: 1, max: 63 }).map((bits) => `u${bits}`),
  fc.integer({ min: 1, max: 64 }).map((bits) => `i${bits}`),
);
const position = fc.oneof(
  fc.integer({ min: 0, max: 300 }).map(String),
  fc.integer({ min: 0, max: 20 }).map((field) => `#${field}`),
);
const amount = fc.oneof(
  fc.integer({ min: -300, max: 300 }).map(String),
  fc.bigInt({ min: -(2n ** 62n), max: 2n ** 62n }).map(String),
);
const getField = fc.tuple(fc.constant('GET'), type, position);
const changeField = fc.tuple(fc.constantFrom('SET', 'INCRBY'), type, position, amount);
const overflow = fc.tuple(fc.constant('OVERFLOW'), fc.constantFrom('WRAP', 'SAT', 'FAIL'));

/** No other commands change these keys, because the model only knows empty HyperLogLogs. */
const sketch = fc.constantFrom('{t}sketch1', '{t}sketch2', '{t}sketch3');

export const randomBitCommands: readonly fc.Arbitrary<string[]>[] = [
  words(fc.constant('SETBIT'), key, offset, bit),
  words(fc.constant('GETBIT'), key, offset),
  fc.tuple(key, range).map(([k, some]) => ['BITCOUNT', k, ...some]),
  fc.tuple(key, bit, range).map(([k, b, some]) => ['BITPOS', k, b, ...some]),
  fc
    .tuple(
      fc.constantFrom('AND', 'OR', 'XOR', 'NOT'),
      key,
      fc.array(key, { minLength: 1, maxLength: 3 }),
    )
    .map(([operation, target, sources]) => ['BITOP', operation, target, ...sources]),
  fc
    .tuple(key, fc.array(fc.oneof(getField, changeField, overflow), { maxLength: 4 }))
    .map(([k, operations]) => ['BITFIELD', k, ...operations.flat()]),
  fc
    .tuple(key, fc.array(getField, { maxLength: 3 }))
    .map(([k, operations]) => ['BITFIELD_RO', k, ...operations.flat()]),
  words(fc.constant('PFADD'), sketch),
  fc
    .array(fc.oneof({ weight: 9, arbitrary: sketch }, { weight: 1, arbitrary: key }), {
      minLength: 1,
      maxLength: 3,
    })
    .map((some) => ['PFCOUNT', ...some]),
  fc.array(sketch, { minLength: 1, maxLength: 3 }).map((some) => ['PFMERGE', ...some]),
];
