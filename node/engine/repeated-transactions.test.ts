import { expect } from 'chai';
import { describe, it } from 'mocha';
import { makeHarness, run } from './testing/engine-harness.ts';

describe('a transaction that runs again for its long reply', () => {
  for (const [name, rest, reply] of [
    ['LTRIM', '0 0', '+OK'],
    ['RPUSH', 'y'.repeat(300), ':1503'],
  ]) {
    it(`counts only the writes of its last run before ${name}`, () => {
      const harness = makeHarness({ budgetBytes: 256 << 20, reservedBytes: 512 << 20 });
      const send = (line: string): string => run(harness, line.split(' '));
      const fill = `RPUSH l${' abcdefgh'.repeat(1500)}`;
      send('SETRANGE {l}b 4000000 x');
      // With so many cut trees, their record has a long value.
      for (let cuts = 0; cuts < 22; cuts++) {
        send(fill);
        send('LTRIM l 0 0');
      }
      send(fill);
      send('LPUSH l a');
      send('MULTI');
      for (let index = 0; index < 6; index++) send(`EXPIRE {l}b 9${index}`);
      send('GET {l}b');
      send(`${name} l ${rest}`);
      expect(send('EXEC').split('\r\n').at(-2)).to.equal(reply);
    });
  }
});
