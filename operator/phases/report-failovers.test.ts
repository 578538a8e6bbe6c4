import { resourceTypes } from '@r-db/kubernetes/resources.ts';
import { expect } from 'chai';
import { describe, it } from 'mocha';
import { limits } from '../limits.ts';
import { defaultSpec, World } from '../testing/world.ts';

async function countLossesOfRestart(world: World): Promise<number> {
  await world.settle(60);
  for (const pod of ['demo-0', 'demo-1', 'demo-2']) world.kubernetes.restartContainer(pod);
  for (let time = 0; time < 3; time++) {
    await world.settle(60);
    world.offsetMs += limits.failoverSettledMs;
  }
  expect(world.reasonOf('Ready')).to.equal('Ready');
  return world.tools.history.countLosses(world.cluster.metadata.uid);
}

describe('the number of lost shards', () => {
  it('includes shards that were split off', async () => {
    await using world = await World.start();
    world.splitsShards = true;
    world.create({ shards: 3, replicationFactor: 1 });
    expect(await countLossesOfRestart(world)).to.equal(6);
  });

  it('counts the highest generations only once', async () => {
    await using world = await World.start();
    world.create();
    await world.settle();
    world.edit(resourceTypes.Lease, 'demo-shard-0', (lease) => {
      const generation = String(Number.MAX_SAFE_INTEGER - 1);
      const annotations = { ...lease.metadata.annotations, 'rdb.dev/generation': generation };
      return { ...lease, metadata: { ...lease.metadata, annotations } };
    });
    await world.passMinutes(1);
    expect(world.tools.history.countLosses(world.cluster.metadata.uid)).to.equal(1);
  });

  for (const [mode, losses] of [
    ['Log', 0],
    ['Disabled', 6],
  ] as const) {
    it(`is ${losses} after a restart of all nodes with persistence ${mode}`, async () => {
      await using world = await World.start();
      world.create({
        replicationFactor: 3,
        failover: { ...defaultSpec.failover, totalLoss: 'Reset' },
        persistence: { mode, volumeClaim: {}, whenDeleted: 'Retain' },
      });
      expect(await countLossesOfRestart(world)).to.equal(losses);
    });
  }
});
