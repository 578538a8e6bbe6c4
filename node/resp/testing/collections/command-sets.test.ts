import { expect } from 'chai';
import { describe, it } from 'mocha';
import { commands } from '../../../engine/redis-commands.ts';
import { recordings } from '../answers/commands.ts';
import { commandSets } from './command-sets.ts';
import { randomCommands } from './random-commands.ts';

const dataGroups = /^(string|bitmap|hyperloglog|hash|set|list|sorted-set|geo|stream)$/;

/** No recording contains these commands. They need tests of their own. */
const notRecorded: readonly string[] = [
  ...['BLPOP', 'BRPOP', 'BLMOVE', 'BRPOPLPUSH', 'BLMPOP', 'BZPOPMIN', 'BZPOPMAX', 'BZMPOP'],
  ...['DELEX', 'DIGEST'],
];

describe('the recorded replies of Redis and Valkey', () => {
  it('cover every command for a type of values', () => {
    const recorded = new Set(Object.values(recordings).flatMap((known) => Object.keys(known)));
    for (const { groups } of Object.values(commandSets)) {
      for (const [name = ''] of randomCommands(2, 4000, groups)) recorded.add(name.toUpperCase());
    }
    const missing = commands.filter(
      ({ name, group }) => dataGroups.test(group) && !recorded.has(name),
    );
    // Sorted lists keep the reported difference short.
    expect(missing.map(({ name }) => name).sort()).to.deep.equal([...notRecorded].sort());
  });
});
