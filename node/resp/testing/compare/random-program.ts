/**
 * Random programs over nearly the whole command table: plain commands, transactions and scripts. Each one begins with an empty
 * database, and its commands have the same replies on all servers, except for the order of some elements.
 */
import { seededRandom } from '@r-db/proto/seeded-random.ts';
import { keys, oddCommands, recordings } from '../answers/commands.ts';
import { commandSets } from '../collections/command-sets.ts';
import { randomCommands } from '../collections/random-commands.ts';

type Words = readonly string[];

export interface ProgramStep {
  readonly words: Words;
  /** The commands that the reply belongs to: one, or all of a transaction. Their replies can have any order. */
  readonly concerns: readonly Words[];
}

/** They describe the server or the connection. `answers.test.ts` compares them. */
const descriptive =
  /^(HELLO|RESET|SELECT|CLIENT|COMMAND|INFO|CLUSTER|READONLY|READWRITE|ASKING|WAIT|TIME|CONFIG|AUTH|SCAN|OBJECT)$/i;
const oddSettings = Object.assign({}, ...Object.values(recordings)) as (typeof recordings)[string];
const usual: Readonly<Record<string, Words>> = Object.fromEntries(
  Object.entries(oddSettings).filter(([name]) => !descriptive.test(name)),
);
const sources = [
  ...Object.values(commandSets).map(
    ({ groups }) =>
      (seed: number, count: number) =>
        randomCommands(seed, count, groups),
  ),
  (seed: number, count: number) => oddCommands(usual, seed, count),
];

/** They have no reply, or one that depends on more than their words. */
const unfit = /^(MULTI|EXEC|DISCARD|WATCH|UNWATCH|NOSUCH)$/i;

/** A key that expires in some milliseconds is still there on one server, and gone on another. */
const isFleeting = (words: Words): boolean =>
  words.some((word, index) => {
    const before = index === 2 ? (words[0] ?? '') : (words[index - 1] ?? '');
    return /^P(SETEX|EXPIRE|X)$/i.test(before) && /^[1-9]\d{0,2}$/.test(word);
  });

/** Other servers store the result of PFCOUNT in the value, if it has one key. */
const withoutStoredCount = (words: Words): Words =>
  /^PFCOUNT$/i.test(words[0] ?? '') && words.length === 2 ? [...words, words[1] as string] : words;

/** Yields about `count` commands. */
export function* randomProgram(seed: number, count: number): Generator<ProgramStep> {
  const random = seededRandom(seed * 7919);
  const source = sources[seed % sources.length] as (typeof sources)[number];
  const commands = [...source(seed, count)]
    .filter((words) => !unfit.test(words[0] ?? '') && !isFleeting(words))
    .map(withoutStoredCount);
  const single = (words: Words): ProgramStep => ({ words, concerns: [words] });
  yield single(['FLUSHALL']);
  if (source === sources.at(-1)) {
    yield single(['SET', keys[0] ?? '', 'hello']);
    yield single(['SET', keys[1] ?? '', '10']);
  }
  for (let at = 0; at < commands.length;) {
    const words = commands[at] as Words;
    const choice = random();
    if (choice < 0.08) {
      const some = commands.slice(at, at + 1 + Math.floor(random() * 5));
      at += some.length;
      if (random() < 0.3) yield single(['WATCH', '{t}a', '{t}b']);
      yield single(['MULTI']);
      for (const queued of some) yield single(queued);
      const ends = random() < 0.9;
      yield ends ? { words: ['EXEC'], concerns: some } : single(['DISCARD']);
    } else if (choice < 0.16) {
      at++;
      const call = random() < 0.5 ? 'call' : 'pcall';
      yield {
        words: ['EVAL', `return redis.${call}(unpack(ARGV))`, '0', ...words],
        concerns: [words],
      };
    } else {
      at++;
      yield single(words);
    }
  }
}
