import { expect } from 'chai';
import { describe, it } from 'mocha';
import { makeHarness, run } from '../engine/testing/engine-harness.ts';
import { Sweeper } from './sweeper.ts';
import { withClient } from './testing/expect-replies.ts';

describe('sweeper', () => {
  it('gives copied keys the current time as their last use, also without clients', () => {
    const [leader, follower] = [makeHarness({ shards: 1 }), makeHarness({ shards: 1 })];
    const { engine } = follower;
    leader.engine.setReplicated(0, true);
    engine.publish(0, { role: 'elsewhere' });
    const nowMs = 2 ** 30;
    const services = { batches: { hold: () => 0 }, clock: { nowMs: () => nowMs } };
    const sweeper = new Sweeper({ ...services, engine, thread: 0, threads: 1 });
    sweeper.sweep();
    sweeper.stop();
    run(leader, ['SET', 'a', '1'], nowMs);
    const batch = leader.engine.seal(0);
    if (typeof batch === 'object') engine.apply(0, [batch.content]);
    const promise = { readUntilMs: Number.POSITIVE_INFINITY, writable: true };
    engine.publish(0, { role: 'leader', epoch: 2, generation: 1, ...promise });
    expect(run(follower, ['OBJECT', 'IDLETIME', 'a'], nowMs)).to.equal(':0\r\n');
  });

  it('removes expired keys that nobody reads, but only in the shards of its thread', () =>
    withClient(async (client, { engine, services }) => {
      for (let index = 0; index < 200; index++) {
        await client.expect(['SET', `key${index}`, 'x', 'PX', '1'], '+OK\r\n');
      }
      const keysOf = (shards: readonly number[]) =>
        shards.reduce((sum, shard) => sum + engine.shardStatistics(shard).keys, 0);
      const later = { ...services.clock, nowMs: () => Date.now() + 1000 };
      const elsewhere = keysOf([1, 3]);
      expect(elsewhere).to.be.greaterThan(0);
      const sweeper = new Sweeper({
        engine,
        batches: services.batches,
        clock: later,
        thread: 0,
        threads: 2,
      });
      while (keysOf([0, 2]) > 0) {
        sweeper.sweep();
        await new Promise(setImmediate);
      }
      sweeper.stop();
      expect(keysOf([1, 3])).to.equal(elsewhere);
      expect(engine.expiredKeys()).to.equal(200 - elsewhere);
    }));
});
