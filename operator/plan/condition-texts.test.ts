import { expect } from 'chai';
import { describe, it } from 'mocha';
import { World } from '../testing/world.ts';

describe('the condition Available', () => {
  it('points to the network if writes stop although all pods are ready', async () => {
    await using world = await World.start();
    world.create({ replicationFactor: 2, minInSyncReplicas: 2 });
    await world.settle();
    world.kubernetes.cutOffFollowers.add('demo-2');
    await world.settle();
    expect(world.condition('Available')?.message).to.contain('check the network between the pods');
  });
});
