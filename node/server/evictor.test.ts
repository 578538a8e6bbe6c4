import { setImmediate as nextTurn } from 'node:timers/promises';
import type { EvictionPolicy } from '@r-db/proto/eviction-policies.ts';
import { expect } from 'chai';
import { describe, it } from 'mocha';
import { frame } from '../engine/testing/engine-harness.ts';
import type { Engine } from '../engine/types.ts';
import { Evictor, spareBytesOf } from './evictor.ts';
import { Sweeper } from './sweeper.ts';
import { withClient } from './testing/expect-replies.ts';
import type { RawClient } from './testing/raw-client.ts';

const ok = '+OK\r\n';
const budgetBytes = 24 * 2 ** 20;

/** Runs a test against a server that evicts keys, as a data thread does. Keys seem `aheadMs` older to it. */
async function withCache(
  policy: EvictionPolicy,
  test: (client: RawClient, engine: Engine, evictor: Evictor) => Promise<void>,
  followerFreeBytes?: (engine: Engine) => number,
  aheadMs = 0,
): Promise<void> {
  await withClient(
    async (client, { engine, services }) => {
      const { batches, clock } = services;
      const evictor = new Evictor({
        ...{ engine, batches, policy },
        clock: { ...clock, nowMs: () => clock.nowMs() + aheadMs },
        followerMemory: () =>
          followerFreeBytes === undefined
            ? []
            : [
                {
                  freeBytes: followerFreeBytes(engine),
                  budgetBytes: engine.memoryStatistics().budget,
                },
              ],
      });
      const sweeper = new Sweeper({ engine, batches, clock, thread: 0, threads: 1 });
      try {
        await test(client, engine, evictor);
      } finally {
        evictor.stop();
        sweeper.stop();
      }
    },
    { budgetBytes, valueBytesMax: 2 ** 20 },
  );
}

/** Sends all commands at once, and returns the replies. */
async function pipeline(
  client: RawClient,
  name: string,
  keys: number,
  bytes: number,
  options: readonly string[] = [],
): Promise<string> {
  const value = 'v'.repeat(bytes);
  for (let key = 0; key < keys; key++) {
    client.send(frame('SET', `${name}:${key}`, value, ...options));
  }
  return await client.read(keys * ok.length);
}

describe('evictor', function () {
  this.timeout(120_000);

  it('lets a pipeline of long values replace short ones', () =>
    withCache('EvictLRU', async (client, engine) => {
      for (let part = 0; part < 12; part++) {
        expect(await pipeline(client, `short${part}`, 2000, 1000)).to.equal(ok.repeat(2000));
      }
      expect(engine.evictedKeys()).to.be.greaterThan(3000);
      expect(await pipeline(client, 'long', 400, 100_000)).to.equal(ok.repeat(400));
      expect(engine.errorStatistics().get('OOM')).to.equal(0);
      for (let key = 0; key < 400; key++) client.command('EXISTS', `long:${key}`);
      const kept = (await client.read(400 * ':1\r\n'.length)).split(':1').length - 1;
      expect(kept).to.be.greaterThan(50);
    }));

  describe('with replicas', () => {
    // A node with this much free memory doesn't evict alone yet.
    const nearlyFull = (engine: Engine): number =>
      1.25 * spareBytesOf(engine.memoryStatistics().budget);

    // Early eviction takes no key with such an expiry.
    const farExpiry = ['EX', '4000000'];

    it('evicts for a follower before that node evicts the keys that it leads', () =>
      withCache(
        'EvictTTL',
        async (client, engine) => {
          await pipeline(client, 'key', 100, 10_000, farExpiry);
          while (engine.evictedKeys() === 0) await nextTurn();
        },
        nearlyFull,
      ));

    it('evicts idle keys before other leaders must evict their share', () =>
      withCache(
        'EvictLRU',
        async (client, engine) => {
          await pipeline(client, 'key', 100, 10_000);
          while (engine.evictedKeys() === 0) await nextTurn();
        },
        (engine) => 1.75 * spareBytesOf(engine.memoryStatistics().budget),
        3_600_000,
      ));

    it('evicts for its own copy as early as for a follower', () =>
      withCache(
        'Refuse',
        async (client, engine, evictor) => {
          const usedMax = engine.memoryStatistics().budget - nearlyFull(engine);
          for (let part = 0; engine.memoryStatistics().used < usedMax; part++) {
            await pipeline(client, `part${part}`, 20, 10_000, farExpiry);
          }
          evictor.setPolicy('EvictTTL');
          while (engine.evictedKeys() === 0) await nextTurn();
        },
        () => budgetBytes,
      ));
  });

  it('follows a change of the policy', () =>
    withCache('Refuse', async (client, engine, evictor) => {
      const value = 'v'.repeat(1_000_000);
      const fill = async (name: string): Promise<string> => {
        for (let key = 0; key < 100; key++) {
          client.command('SET', `${name}${key}`, value);
          const reply = await client.line();
          if (reply !== '+OK') return reply;
        }
        return 'all stored';
      };
      expect(await fill('a')).to.match(/^-OOM /);
      evictor.setPolicy('EvictLRU');
      expect(await fill('b')).to.equal('all stored');
      evictor.setPolicy('EvictTTL');
      // No key has an expiry, so none is evicted.
      expect(await fill('c')).to.match(/^-OOM /);
      expect(engine.evictedKeys()).to.be.greaterThan(10);
    }));
});
