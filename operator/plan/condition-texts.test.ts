import { expect } from 'chai';
import { describe, it } from 'mocha';
import type { Figures } from '../reconcile-context.ts';
import { World } from '../testing/world.ts';

describe('the condition Available', () => {
  it('points to the network or a failing volume if writes stop although all pods are ready', async () => {
    await using world = await World.start();
    world.create({ replicationFactor: 2, minInSyncReplicas: 2 });
    await world.settle();
    world.kubernetes.cutOffFollowers.add('demo-2');
    await world.settle();
    expect(world.condition('Available')?.message).to.contain('check the network between the pods');

    const working = world.figures() as Figures;
    const nodes = new Map(
      [...working.nodes].map(([node, load]) => [
        node,
        { ...load, isDiskFailing: node === 'demo-2' },
      ]),
    );
    await world.reconcile({ figures: { ...working, nodes } });
    expect(world.condition('Available')?.message).to.match(/in sync; failing volumes: demo-2\. /);
  });
});
