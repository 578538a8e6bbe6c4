import { realScheduler } from '@r-db/kubernetes/scheduler.ts';
import { expect } from 'chai';
import { describe, it } from 'mocha';
import { encodeVersion } from '../engine/content.ts';
import { compressWhole, makeHarness, run } from '../engine/testing/engine-harness.ts';
import { generation } from './core/identity.ts';
import { start } from './core/position.ts';
import { MemoryReserve } from './memory-reserve.ts';
import { ReplicaData } from './replica-data.ts';
import type { ReplicaVolume } from './replica-volume.ts';
import { StoredReplica, type StoredReplicaOptions } from './stored-replica.ts';

describe('the load of a stored copy', () => {
  it('waits for compression instead of exceeding the budget', async () => {
    const options = { shards: 1, budgetBytes: 16 * 2 ** 20 };
    const source = makeHarness(options);
    source.engine.setCompression(true);
    for (let key = 0; key < 4_000; key++) {
      run(source, ['SET', `${key}`, 'some text '.repeat(800)]);
      if (key % 100 === 0) compressWhole(source);
    }
    const { engine } = makeHarness(options);
    engine.publish(0, { role: 'elsewhere' });
    while (!engine.dropShard(0, 100));
    engine.setCompression(true);
    const entry = { ...start, content: encodeVersion(1n), checksum: 0 };
    const volume: Partial<ReplicaVolume> = {
      addName: () => undefined,
      whenSynced: (task) => task(),
      loadCopy: (_, into) => {
        into.create();
        let cursor = 0n;
        do {
          const part = source.engine.takeCut(0, cursor, 2 ** 18);
          while (into.install(part.cut) === undefined) {
            expect(into.apply([entry]), 'entries wait, too').to.equal(false);
            compressWhole({ engine });
          }
          expect(engine.memoryStatistics().used).to.be.below(options.budgetBytes);
          cursor = part.cursor;
        } while (cursor !== 0n);
        compressWhole({ engine });
        return Promise.resolve(undefined);
      },
    };
    const data = new ReplicaData({ shard: 0, engine, reserve: new MemoryReserve(engine) });
    const parts = { shard: 0, volume, data, scheduler: realScheduler };
    await new StoredReplica(parts as StoredReplicaOptions).load(generation(1), false);
    expect(engine.shardStatistics(0).keys).to.equal(4_000);
  });

  const cases = [
    { follows: true, policy: 'Refuse', part: 'entries', freeMiB: 12 },
    { follows: true, policy: 'Refuse', part: 'cuts', freeMiB: 12 },
    { follows: true, policy: 'EvictLRU', part: 'entries', freeMiB: 20 },
    { follows: false, policy: 'Refuse', part: 'entries', freeMiB: -32 },
  ] as const;
  for (const { follows, policy, part, freeMiB } of cases) {
    it(`${follows ? 'leaves room for other shards' : 'continues for the last copy'}: ${part}, ${policy}`, async () => {
      let used = 0;
      const budget = 32 * 2 ** 20;
      const harness = makeHarness({ shards: 1 });
      const { engine } = harness;
      run(harness, ['SET', 'key', 'x'.repeat(40_000)]);
      const { cut } = engine.takeCut(0, 0n, 2 ** 18);
      engine.publish(0, { role: 'elsewhere' });
      while (!engine.dropShard(0, 100));
      const memory = engine.memoryStatistics();
      engine.memoryStatistics = () => ({ ...memory, budget, used });
      engine.setEvictionPolicy(policy, budget / 4);
      engine.installCut = () => 'installed';
      engine.costOf = () => 100_000;
      const entry = { ...start, content: encodeVersion(1n), checksum: 0 };
      const volume: Partial<ReplicaVolume> = {
        addName: () => undefined,
        whenSynced: (task) => task(),
        loadCopy: (_, into) => {
          into.create();
          for (; used < 2 * budget; used += 100_000) {
            if (part === 'cuts') into.install(cut);
            else into.apply([entry]);
          }
          return Promise.resolve(undefined);
        },
      };
      const data = new ReplicaData({ shard: 0, engine, reserve: new MemoryReserve(engine) });
      const parts = { shard: 0, volume, data, scheduler: realScheduler };
      const replica = new StoredReplica(parts as StoredReplicaOptions);
      const error = await replica.load(generation(1), follows).catch(String);
      expect((budget - used) / 2 ** 20).to.be.closeTo(freeMiB, 0.2);
      if (follows) expect(error).to.include('no memory');
      else expect(error).to.equal(undefined);
    });
  }
});
