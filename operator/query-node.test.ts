import { expect } from 'chai';
import { describe, it } from 'mocha';
import { observeCluster } from './observe-cluster.ts';
import { targetOf } from './query-node.ts';
import { World } from './testing/world.ts';

describe('the address at which the operator asks a node', () => {
  it('is the name of its pod, whatever host the node has written into its Lease', async () => {
    await using world = await World.start();
    world.create();
    await world.settle();
    const [node] = (await observeCluster(world.view, world.cluster)).nodes;
    const forged = structuredClone(node);
    const address = forged?.lease?.content?.addresses?.grpc[0];
    if (forged === undefined || address === undefined) throw new Error('the node has no address');
    Object.assign(address, { host: 'slow.example.com' });
    const target = targetOf(world.tools, world.cluster, forged);
    expect(target?.address.host).to.equal('demo-0.demo-nodes.default.svc');
  });
});
