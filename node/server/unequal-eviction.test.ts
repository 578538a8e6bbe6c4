import { expect } from 'chai';
import { describe, it } from 'mocha';
import { makeHarness } from '../engine/testing/engine-harness.ts';
import { systemClock } from '../runtime/clock.ts';
import { Evictor, spareBytesOf } from './evictor.ts';

const large = 3 * 2 ** 30;
const small = 2 ** 29;
const halfFull = (budgetBytes: number) => ({ budgetBytes, freeBytes: budgetBytes / 2 });
/** With less free memory, the engine of this node would evict alone. */
const full = (budgetBytes: number) => ({ budgetBytes, freeBytes: spareBytesOf(budgetBytes) });

const cases = {
  'its own large copy': { own: full(large), followers: [halfFull(small)], evicts: true },
  'a large follower next to a small one': {
    own: halfFull(large),
    followers: [halfFull(small), full(large)],
    evicts: true,
  },
  'a larger follower': { own: halfFull(small), followers: [full(large)], evicts: true },
  'a smaller follower': { own: halfFull(large), followers: [full(small)], evicts: true },
  'a tiny follower with room': {
    own: halfFull(large),
    followers: [halfFull(small / 4)],
    evicts: false,
  },
};

describe('a leader among nodes of different sizes', () => {
  for (const [name, { own, followers, evicts }] of Object.entries(cases)) {
    it(`evicts ${evicts ? 'in time' : 'nothing'} for ${name}`, async () => {
      const { engine } = makeHarness({ shards: 1 });
      const memory = { ...engine.memoryStatistics(), budget: own.budgetBytes };
      engine.memoryStatistics = () => ({ ...memory, used: own.budgetBytes - own.freeBytes });
      let missingBytes = 0;
      engine.setFollowerMissing = (_, bytes) => {
        missingBytes = bytes;
      };
      const checked = Promise.withResolvers<void>();
      engine.bytesToEvict = () => {
        checked.resolve();
        return 0;
      };
      const evictor = new Evictor({
        ...{ engine, batches: { hold: () => 0 }, clock: systemClock(), policy: 'EvictLRU' },
        followerMemory: () => followers,
      });
      await checked.promise;
      evictor.stop();
      expect(missingBytes > 0).to.equal(evicts);
    });
  }
});
