/** Generates random commands for property tests. Each newer group has its own file. */
import * as fc from 'fast-check';
import { anyValue, expiry, key, number, value, words } from './random-arguments.ts';
import { randomBitCommands } from './random-bit-commands.ts';
import { randomKeyCommands } from './random-key-commands.ts';
import { randomStringCommands } from './random-string-commands.ts';

const setOption = fc.oneof(
  fc.constantFrom(['NX'], ['XX'], ['GET'], ['KEEPTTL'], ['NOPE'], ['EX'], ['IFEQ']),
  fc.tuple(fc.constantFrom('EX', 'PX'), expiry),
  fc.tuple(fc.constantFrom('EXAT'), fc.integer({ min: 0, max: 2000 }).map(String)),
  fc.tuple(fc.constantFrom('PXAT'), fc.integer({ min: 0, max: 2_000_000 }).map(String)),
  value.map((compared) => ['IFEQ', compared]),
);
const expireOption = fc.constantFrom('NX', 'XX', 'GT', 'LT');

export const command: fc.Arbitrary<string[]> = fc.oneof(
  { weight: 6, arbitrary: words(fc.constant('GET'), key) },
  { weight: 6, arbitrary: words(fc.constant('SET'), key, anyValue) },
  {
    weight: 4,
    arbitrary: fc
      .tuple(key, value, fc.array(setOption, { maxLength: 3 }))
      .map(([k, v, options]) => ['SET', k, v, ...options.flat()]),
  },
  words(fc.constant('SETNX'), key, value),
  fc.array(key, { minLength: 1, maxLength: 12 }).map((some) => ['MGET', ...some]),
  fc
    .array(fc.tuple(key, value), { minLength: 1, maxLength: 6 })
    .map((some) => ['MSET', ...some.flat()]),
  fc.array(key, { minLength: 1, maxLength: 4 }).map((some) => ['DEL', ...some]),
  fc.array(key, { minLength: 1, maxLength: 4 }).map((some) => ['UNLINK', ...some]),
  fc.array(key, { minLength: 1, maxLength: 4 }).map((some) => ['TOUCH', ...some]),
  fc.array(key, { minLength: 1, maxLength: 4 }).map((some) => ['EXISTS', ...some]),
  words(fc.constantFrom('INCR', 'DECR', 'STRLEN', 'TYPE', 'TTL', 'PTTL', 'PERSIST'), key),
  ...randomStringCommands,
  ...randomBitCommands,
  ...randomKeyCommands,
  words(fc.constantFrom('INCRBY', 'DECRBY'), key, number),
  words(fc.constant('APPEND'), key, value),
  fc
    .tuple(
      fc.constantFrom('EXPIRE', 'PEXPIRE', 'EXPIREAT', 'PEXPIREAT'),
      key,
      expiry,
      fc.array(expireOption, { maxLength: 2 }),
    )
    .map(([name, k, amount, options]) => [name, k, amount, ...options]),
  fc.array(value, { maxLength: 1 }).map((some) => ['PING', ...some]),
  words(fc.constant('ECHO'), value),
);

export interface Step {
  readonly commands: readonly string[][];
  /** Milliseconds that pass before the step. */
  readonly passMs: number;
  /** Whether expired keys are swept after the step. */
  readonly sweep: boolean;
}

export const step: fc.Arbitrary<Step> = fc.record({
  commands: fc.array(command, { minLength: 1, maxLength: 12 }),
  passMs: fc.oneof(fc.constant(0), fc.integer({ min: 0, max: 30_000 })),
  sweep: fc.boolean(),
});
