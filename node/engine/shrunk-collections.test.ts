import { expect } from 'chai';
import { describe, it } from 'mocha';
import { makeHarness, run } from './testing/engine-harness.ts';

const names = Array.from({ length: 30_000 }, (_, index) => String(index).padStart(480, 'x'));
const kinds = [
  { add: 'HSET', remove: 'HDEL', read: 'HKEYS', value: ['1'] },
  { add: 'SADD', remove: 'SREM', read: 'SMEMBERS', value: [] },
];

describe('a collection that was too long for one reply', () => {
  for (const { add, remove, read, value } of kinds) {
    it(`is returned by ${read} after it has shrunk`, () => {
      const harness = makeHarness({ reservedBytes: 256 << 20, budgetBytes: 200 << 20 });
      for (const name of names) run(harness, [add, 'key', name, ...value]);
      expect(run(harness, [read, 'key'])).to.contain('too long for one reply');
      for (const name of names.slice(22_000)) run(harness, [remove, 'key', name]);
      const lines = run(harness, [read, 'key']).split('\r\n');
      expect(lines[0]).to.equal('*22000');
      expect(new Set(names.slice(0, 22_000)).isSubsetOf(new Set(lines))).to.equal(true);
    });
  }
});
