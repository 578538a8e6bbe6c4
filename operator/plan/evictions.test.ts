import { resourceTypes } from '@r-db/kubernetes/resources.ts';
import { expect } from 'chai';
import { afterEach, beforeEach, describe, it } from 'mocha';
import { limits } from '../limits.ts';
import { World } from '../testing/world.ts';

describe('evictions', () => {
  let world: World;
  beforeEach(async () => {
    world = await World.start();
  });
  afterEach(() => world[Symbol.asyncDispose]());

  const most = () => world.get(resourceTypes.PodDisruptionBudget, 'demo').spec?.['maxUnavailable'];
  const selector = () =>
    JSON.stringify(world.get(resourceTypes.PodDisruptionBudget, 'demo').spec?.['selector']);

  it('are not called safe if no other node can take the data', async () => {
    world.create({ nodes: 1, replicationFactor: 1 });
    await world.settle();
    expect(world.condition('Evictable')?.message).to.include('no other node can take its data');
  });

  it('are possible one at a time while all nodes are ready', async () => {
    world.create({ replicationFactor: 3 });
    await world.settle();
    expect(most()).to.equal(1);
    expect(world.condition('Evictable')).to.include({ status: 'True', reason: 'OneAtATime' });
  });

  it('of a single node are possible, although its data is lost', async () => {
    world.create({ nodes: 1 });
    await world.settle();
    expect(most()).to.equal(1);
  });

  it('continue without a node if enough copies remain', async () => {
    world.create({ replicationFactor: 3, minInSyncReplicas: 1 });
    await world.settle();
    world.kubernetes.broken.add('demo-2');
    await world.settle();
    expect(most()).to.equal(2);
    expect(world.reasonOf('Evictable')).to.equal('OneAtATime');
    // Only one copy is left, so its pod must not be evicted.
    world.kubernetes.broken.add('demo-1');
    await world.settle();
    expect(most()).to.equal(1);
    expect(world.reasonOf('Evictable')).to.equal('AwaitingNodes');
    world.kubernetes.broken.clear();
    await world.settle();
    expect(most()).to.equal(1);
    expect(world.reasonOf('Evictable')).to.equal('OneAtATime');
  });

  for (const [spec, allowed] of [
    [{ nodes: 2, replicationFactor: 2 }, 0],
    [{ replicationFactor: 3 }, 0],
    [{ replicationFactor: 3, minInSyncReplicas: 1 }, 1],
  ] as const) {
    it(`count no ready node that is out of sync, with ${JSON.stringify(spec)}`, async () => {
      world.create(spec);
      await world.settle();
      world.kubernetes.cutOffFollowers.add('demo-1');
      await world.settle();
      expect(most()).to.equal(allowed);
      expect(world.condition('Evictable')?.message.startsWith('Not in sync: demo-1.')).to.equal(
        allowed === 0,
      );
      // It still leads some shards.
      expect(selector()).not.to.contain('demo-1');
      world.kubernetes.cutOffFollowers.clear();
      await world.settle();
      expect(most()).to.equal(1);
    });
  }

  it('of a node without any copy in sync are possible', async () => {
    world.create({ replicationFactor: 3, shards: 1 });
    await world.settle();
    world.kubernetes.cutOffFollowers.add('demo-1');
    await world.settle();
    expect(most()).to.equal(0);
    expect(selector()).to.contain('["demo-1"]');
  });

  it('stay impossible for an isolated node’s peers, because it gets ready before it is in sync', async () => {
    world.create({ replicationFactor: 3, shards: 1 });
    await world.settle();
    world.kubernetes.cutOffFollowers.add('demo-1');
    await world.settle();
    world.kubernetes.broken.add('demo-1');
    await world.settle();
    expect(most()).to.equal(0);
    world.kubernetes.broken.clear();
    world.kubernetes.cutOffFollowers.clear();
    await world.settle();
    expect(most()).to.equal(1);
  });

  it('continue on a drained host whose first pod does not return, if others have the shards', async () => {
    const { kubernetes } = world;
    world.create({ nodes: 6, replicationFactor: 3 });
    await world.settle();
    const hostOf = (pod: string) => String(world.get(resourceTypes.Pod, pod).spec?.['nodeName']);
    expect(hostOf('demo-3')).to.equal(hostOf('demo-0'));
    kubernetes.breakPod('demo-0');
    kubernetes.cordonedHosts.add(hostOf('demo-0'));
    await world.settle();
    expect(selector()).not.to.contain('demo-');
    for (const host of kubernetes.zones.keys()) kubernetes.fullHosts.add(host);
    kubernetes.removePod('demo-0');
    await world.settle();
    expect(selector()).to.contain('["demo-3"]');
    expect(most()).to.equal(1);
    expect(world.condition('Evictable')?.message).to.contain('Only demo-3 can be evicted');
    // Two drains could evict two copies of a shard at the same moment.
    kubernetes.cordonedHosts.add(hostOf('demo-1'));
    await world.settle();
    expect(selector()).not.to.contain('demo-');
    kubernetes.cordonedHosts.delete(hostOf('demo-1'));
    for (const pod of ['demo-1', 'demo-4']) kubernetes.breakPod(pod);
    await world.settle();
    expect(selector()).not.to.contain('demo-');
  });

  it('wait while no shard can spare a copy, and name the missing nodes', async () => {
    world.create({ replicationFactor: 3 });
    await world.settle();
    world.kubernetes.broken.add('demo-2');
    await world.settle();
    expect(most()).to.equal(1);
    expect(world.reasonOf('Evictable')).to.equal('AwaitingNodes');
    expect(world.eventReasons()).not.to.include('EvictionBlocked');
    world.restartOperator();
    world.offsetMs += limits.unhealthyAfterMs + 1000;
    await world.settle();
    const { status, reason, message } = world.condition('Evictable') ?? {};
    expect({ status, reason }).to.deep.equal({ status: 'False', reason: 'NodesAway' });
    expect(message).to.match(
      /^Not ready: demo-2\..*kubectl drain waits: shards 0-5 can spare no copy/,
    );
    expect(world.eventReasons()).to.include('EvictionBlocked');
  });
});
