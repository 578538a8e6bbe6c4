import { resourceTypes } from '@r-db/kubernetes/resources.ts';
import { expect } from 'chai';
import { describe, it } from 'mocha';
import { minInSync, settingIn } from '../specs/config-map.ts';
import { World } from '../testing/world.ts';

/** Raises the replication factor of a full cluster, and then its memory. Returns the number of replaced pods. */
async function raiseBoth(world: World, replicationFactor: number): Promise<number> {
  const bytes = (360 / replicationFactor) * 1024 ** 2;
  for (let shard = 0; shard < 6; shard++) world.loads.set(shard, { bytes });
  world.create({ nodes: 3, replicationFactor });
  await world.settle();
  const listPods = () => world.list(resourceTypes.Pod).map(({ metadata }) => metadata.uid);
  const before = listPods();
  world.editSpec({ replicationFactor: replicationFactor + 1 });
  await world.settle();
  expect(world.reasonOf('ConfigurationValid')).to.equal('NotEnoughRoom');
  world.editSpec({ resources: { limits: { memory: '8Gi' } } });
  await world.settle(100);
  return listPods().filter((uid) => !before.includes(uid)).length;
}

describe('a higher replication factor without room', () => {
  it('lets the pods get more memory, and demands no more copies for writes until then', async () => {
    await using world = await World.start();
    const demanded = () => settingIn(world.list(resourceTypes.ConfigMap)[0], minInSync);
    expect(await raiseBoth(world, 2)).to.equal(3);
    expect(demanded()).to.equal('1');
    world.budgetBytes *= 4;
    await world.settle(100);
    expect(world.condition('InSync')?.status).to.equal('True');
    expect(demanded()).to.equal('2');
  });

  it('ends no pod with an only copy, and names the remedy', async () => {
    await using world = await World.start();
    expect(await raiseBoth(world, 1)).to.equal(0);
    expect(world.condition('Progressing')?.message).to.contain('lower replicationFactor');
    expect(world.get(resourceTypes.PodDisruptionBudget, 'demo').spec).to.include({
      maxUnavailable: 0,
    });
    expect(world.condition('Evictable')?.message).to.match(/^Not in sync: new copies/);
  });
});
