import * as fc from 'fast-check';
import { dumpPayload } from './dump-payload.ts';
import { key, value, words } from './random-arguments.ts';

export const randomKeyCommands: readonly fc.Arbitrary<string[]>[] = [
  words(fc.constantFrom('RENAME', 'RENAMENX'), key, key),
  fc
    .tuple(key, key, fc.constantFrom([], ['REPLACE']))
    .map(([from, to, options]) => ['COPY', from, to, ...options]),
  words(fc.constant('DUMP'), key),
  fc
    .tuple(key, fc.integer({ min: 0, max: 40_000 }), value, fc.constantFrom([], ['REPLACE']))
    .map(([k, ttl, v, options]) => ['RESTORE', k, String(ttl), dumpPayload(v), ...options]),
  words(fc.constant('RESTORE'), key, fc.constant('0'), value),
  words(fc.constant('OBJECT'), fc.constantFrom('ENCODING', 'REFCOUNT'), key),
  fc
    .tuple(key, fc.oneof(fc.constant([]), fc.tuple(fc.constant('STORE'), key)))
    .map(([k, options]) => ['SORT', k, ...options]),
  words(fc.constant('SORT_RO'), key),
];
