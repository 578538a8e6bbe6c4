import { expect } from 'chai';
import { describe, it } from 'mocha';
import { makeHarness, run } from '../engine/testing/engine-harness.ts';
import { measureShard } from './shard-memory.ts';

const writes: Readonly<Record<string, (names: string[], tag: string) => string[]>> = {
  counters: (names, tag) => ['MSET', ...names.flatMap((name) => [tag + name, '1'])],
  strings: (names, tag) => ['MSET', ...names.flatMap((name) => [tag + name, 'v'.repeat(100)])],
  hashes: (names, tag) => ['HSET', tag, ...names.flatMap((name) => [name, 'v'.repeat(20)])],
};

describe('measureShard', () => {
  for (const [kind, makeWrite] of Object.entries(writes)) {
    it(`returns the memory of the records and the index of ${kind}`, () => {
      const harness = makeHarness({ shards: 1 });
      const measureArena = (): number => {
        const { records, index } = harness.engine.memoryStatistics();
        return records + index;
      };
      const before = measureArena();
      for (let tag = 0; tag < 100; tag++) {
        const names = Array.from({ length: 500 + 10 * tag }, (_, name) => String(name));
        run(harness, makeWrite(names, `{${tag}}`));
      }
      const { bytes } = measureShard(harness.engine, 0);
      expect(bytes / (measureArena() - before)).to.be.within(0.95, 1.05);
    });
  }
});
