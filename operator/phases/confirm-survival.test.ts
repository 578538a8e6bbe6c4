import { resourceTypes } from '@r-db/kubernetes/resources.ts';
import { expect } from 'chai';
import { afterEach, beforeEach, describe, it } from 'mocha';
import type { View } from '../object-api.ts';
import { World } from '../testing/world.ts';

describe('the check before the operator deletes a pod', () => {
  let world: World;
  beforeEach(async () => {
    world = await World.start();
  });
  afterEach(() => world[Symbol.asyncDispose]());

  it('stops a rollout if a copy has left that an old cache shows in sync', async () => {
    world.create({ replicationFactor: 3 });
    await world.settle();
    const leases = world.list(resourceTypes.Lease);
    const listOfCluster: View['listOfCluster'] = async (resource, key) =>
      resource === resourceTypes.Lease ? leases : world.view.listOfCluster(resource, key);
    world.kubernetes.cutOffFollowers.add('demo-1');
    world.kubernetes.act();
    world.editSpec({ image: 'rdb.dev/r-db:next' });
    for (let round = 0; round < 5; round++) {
      await world.reconcile({ view: { ...world.view, listOfCluster } });
      world.kubernetes.act();
    }
    expect(world.eventReasons()).not.to.include('ReplacingNode');
    world.kubernetes.cutOffFollowers.clear();
    await world.settle();
    expect(world.eventReasons()).to.include('ReplacingNode');
    expect(world.reasonOf('Ready')).to.equal('Ready');
  });
});
