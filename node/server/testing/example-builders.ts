/** Builds the bytes of the examples in `expensive-commands.ts`. They are long, so each is made only when a test needs it. */
import { engineLimits } from '../../engine/limits.ts';
import { encode } from './raw-client.ts';

type Words = readonly (string | Uint8Array)[];

/** The most arguments behind the name of a command. */
export const argumentsMax = engineLimits.commandArgumentsMax - 1;
/** A pattern that takes long to match. */
export const stars = `${'*?'.repeat(20)}!`;
/** Clients of RESP3 can continue with other commands. */
export const listen = one('HELLO', '3');

export const mebibytes = (count: number): Buffer => Buffer.alloc(count * 2 ** 20, 'x');

/** Returns keys that are far apart in memory, so that processor caches don't help. */
export function keys(count: number, suffix = ''): string[] {
  return Array.from({ length: count }, (_, index) => `{t}${(index * 7919) % 1_000_000}${suffix}`);
}

/** Returns many commands in one buffer. */
export function pipeline(count: number, words: (key: string) => Words): () => Buffer {
  return () => Buffer.concat(keys(count).map((key) => encode(words(key))));
}

export function one(...words: Words): () => Buffer {
  return () => encode(words);
}

export function all(...parts: readonly (() => Buffer)[]): () => Buffer {
  return () => Buffer.concat(parts.map((part) => part()));
}
