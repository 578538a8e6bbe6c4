import { resourceTypes } from '@r-db/kubernetes/resources.ts';
import { expect } from 'chai';
import { afterEach, beforeEach, describe, it } from 'mocha';
import { limits } from '../limits.ts';
import type { View } from '../object-api.ts';
import { World } from '../testing/world.ts';

describe('a pod that the operator recreates', () => {
  let world: World;
  let deleted: string[];
  beforeEach(async () => {
    world = await World.start();
    world.create({ replicationFactor: 3 });
    await world.settle();
    deleted = [];
    world.api.objects.onChange(({ resource, before, after }) => {
      if (resource === resourceTypes.Pod && !after && before) deleted.push(before.metadata.name);
    });
  });
  afterEach(() => world[Symbol.asyncDispose]());

  const refuseEvictions = (code: number) =>
    world.api.setFault(({ subresource }) => (subresource === 'eviction' ? { code } : undefined));

  async function reconcileSeveralTimes(): Promise<void> {
    for (let round = 0; round < 4; round++) {
      await world.reconcile();
      world.kubernetes.act();
    }
  }

  async function retryFor(durationMs: number): Promise<void> {
    for (let passedMs = 0; passedMs < durationMs; passedMs += limits.evictionRetryMs) {
      world.offsetMs += limits.evictionRetryMs;
      await world.reconcile();
      world.kubernetes.act();
    }
  }

  const causes: Readonly<Record<string, () => Promise<void>>> = {
    'a new template': async () => world.editSpec({ image: 'r-db:next' }),
    'a crowded host': async () => {
      world.kubernetes.cordonedHosts.add('host-2');
      world.kubernetes.removePod('demo-2');
      await world.settle();
      world.kubernetes.cordonedHosts.clear();
      deleted = [];
    },
  };
  for (const [cause, begin] of Object.entries(causes)) {
    it(`waits if a drain has just used the disruption budget: ${cause}`, async () => {
      await begin();
      refuseEvictions(429);
      await reconcileSeveralTimes();
      expect(deleted).to.deep.equal([]);
      world.api.setFault(() => undefined);
      await retryFor(limits.evictionRetryMs);
      expect(deleted).not.to.deep.equal([]);
    });

    it(`is not deleted at the first refusal after a wait for copies: ${cause}`, async () => {
      await begin();
      refuseEvictions(429);
      await reconcileSeveralTimes();
      world.kubernetes.cutOffFollowers.add('demo-1');
      world.kubernetes.act();
      await retryFor(limits.refusedEvictionMs);
      world.kubernetes.cutOffFollowers.clear();
      await reconcileSeveralTimes();
      expect(deleted).to.deep.equal([]);
    });

    it(`is not deleted if only the cache lacks the eviction of another pod: ${cause}`, async () => {
      await begin();
      refuseEvictions(429);
      await reconcileSeveralTimes();
      const pods = world.list(resourceTypes.Pod);
      const view: View = {
        ...world.view,
        listOfCluster: async (resource, key) =>
          resource === resourceTypes.Pod ? pods : world.view.listOfCluster(resource, key),
      };
      world.kubernetes.removePod('demo-1');
      for (let round = 0; round < 15; round++) {
        world.offsetMs += limits.evictionRetryMs;
        await world.reconcile({ view });
      }
      expect(deleted).to.deep.equal(['demo-1']);
    });

    it(`causes no endless series of reconciles while it waits: ${cause}`, async () => {
      await begin();
      refuseEvictions(429);
      // The reconciles of this test can take longer than the pause between two evictions.
      const nowMs = world.nowMs();
      world.nowMs = () => nowMs;
      await world.settle();
      expect(deleted).to.deep.equal([]);
    });

    for (const code of [403, 429, 500]) {
      it(`is deleted if its eviction fails with ${code} for good: ${cause}`, async () => {
        await begin();
        refuseEvictions(code);
        await reconcileSeveralTimes();
        await retryFor(limits.refusedEvictionMs);
        expect(deleted).to.have.length(1);
      });
    }
  }
});
