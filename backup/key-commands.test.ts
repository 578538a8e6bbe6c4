import { commandWordsMax } from '@r-db/client/import/limits.ts';
import { expect } from 'chai';
import { describe, it } from 'mocha';
import { commandsOf } from './key-commands.ts';
import type { LoadedKey, LoadedShard } from './loaded-shard.ts';

describe('the commands for a long collection', () => {
  for (const type of ['hash', 'set', 'zset'] as const) {
    it(`divide a page of a ${type} that has very many elements`, () => {
      // A real page needs thousands of names with similar hashes, and the search for them is slow.
      const page = `*2\r\n$1\r\n0\r\n*10000\r\n${'$1\r\n1\r\n'.repeat(10_000)}`;
      const run = (command: Buffer) => Buffer.from(command.includes('SCAN') ? page : '*0\r\n');
      const entry = { key: Buffer.from('k'), type } as unknown as LoadedKey;
      const commands = [...commandsOf({ run } as unknown as LoadedShard, entry)];
      expect(commands.flatMap((words) => words.slice(2))).to.have.lengthOf(10_000);
      for (const words of commands) expect(words.length).to.be.at.most(commandWordsMax);
    });
  }
});
