import { expect } from 'chai';
import { afterEach, beforeEach, describe, it } from 'mocha';
import type { RDbClusterSpec } from '../rdbcluster.ts';
import { defaultSpec, World } from '../testing/world.ts';

const autoscaling = { minNodes: 3, maxNodes: 9, targetMemoryPercent: 60, scaleInDelaySeconds: 60 };

describe('a ready node that never catches up', () => {
  let world: World;
  beforeEach(async () => {
    world = await World.start();
  });
  afterEach(() => world[Symbol.asyncDispose]());

  async function stallNode(spec: Partial<RDbClusterSpec> = {}): Promise<void> {
    world.create({ shards: 12, replicationFactor: 3, ...spec });
    await world.settle();
    world.kubernetes.stuck.add('demo-1');
    world.kubernetes.restartContainer('demo-1');
  }

  it('is named in a condition and an Event until it is in sync', async () => {
    await stallNode();
    await world.passMinutes(4);
    expect(world.reasonOf('Degraded')).to.equal('NoFault');
    await world.passMinutes(2);
    expect(world.reasonOf('Degraded')).to.equal('CopiesStalled');
    expect(world.condition('Degraded')?.message).to.contain('logs demo-1');
    expect(world.eventReasons()).to.include('CopiesStalled');
    world.kubernetes.stuck.clear();
    await world.settle();
    expect(world.reasonOf('Degraded')).to.equal('NoFault');
  });

  it('gets the time that its data needs with maxBandwidth', async () => {
    world.loads.set(0, { bytes: 300 * 1024 ** 2 });
    await stallNode({ rebalance: { ...defaultSpec.rebalance, maxBandwidth: '1Mi' } });
    await world.passMinutes(20);
    expect(world.reasonOf('Degraded')).to.equal('NoFault');
  });

  it('gets that time again after a restart', async () => {
    await stallNode();
    await world.passMinutes(6);
    world.kubernetes.restartContainer('demo-1');
    await world.passMinutes(1);
    expect(world.reasonOf('Degraded')).to.equal('NoFault');
  });

  it('proves no low load to the autoscaler', async () => {
    await stallNode({ nodes: 6, autoscaling: { ...autoscaling, scaleInDelaySeconds: 300 } });
    await world.passMinutes(12);
    world.kubernetes.stuck.clear();
    await world.passMinutes(2);
    expect(world.cluster.status?.targetNodes).to.equal(6);
    await world.passMinutes(4);
    expect(world.cluster.status?.targetNodes).to.equal(3);
  });

  it('does not stop a scale-out', async () => {
    await stallNode();
    await world.passMinutes(6);
    world.editSpec({ nodes: 6 });
    await world.passMinutes(1);
    for (const node of [3, 4, 5]) expect(world.listInSync().join()).to.contain(`demo-${node}`);
  });

  it('does not stop new copies for a dead node', async () => {
    await stallNode({ nodes: 6 });
    await world.settle();
    world.kubernetes.breakPod('demo-2');
    await world.passMinutes(12);
    for (const members of world.listInSync()) expect(members.length).to.be.at.least(2);
  });

  it('is not chosen again as a replacement for another one', async () => {
    world.kubernetes.zones.clear();
    for (let host = 0; host < 7; host++) world.kubernetes.zones.set(`host-${host}`, 'zone');
    world.create({ nodes: 5, shards: 6, replicationFactor: 2 });
    await world.settle();
    world.kubernetes.stuck.add('demo-1').add('demo-2');
    world.kubernetes.breakPod('demo-0');
    await world.passMinutes(40);
    for (const members of world.listInSync()) expect(members).to.have.length(2);
  });

  it('is replaced if shards refuse writes without it', async () => {
    await stallNode({ nodes: 5 });
    world.kubernetes.stuck.add('demo-0');
    world.kubernetes.restartContainer('demo-0');
    await world.passMinutes(6);
    for (const members of world.listInSync()) expect(members.length).to.be.at.least(2);
  });

  it('is also replaced on a cordoned host', async () => {
    world.kubernetes.zones.set('host-3', 'z4');
    await stallNode({ nodes: 4, minInSyncReplicas: 3 });
    world.kubernetes.cordonedHosts.add('host-1');
    await world.passMinutes(6);
    for (const members of world.listInSync()) expect(members).to.have.length(3);
  });

  it('does not hide the memory of its missing copies from the autoscaler', async () => {
    for (let shard = 0; shard < 12; shard++) {
      world.loads.set(shard, { bytes: world.budgetBytes / 15 });
    }
    // The average of two nodes at 80 % and an empty one.
    world.memoryUsed = 0.54;
    await stallNode({ autoscaling });
    await world.passMinutes(17);
    expect(world.cluster.status?.targetNodes).to.equal(6);
  });

  it('lets the autoscaler add nodes, but not remove any', async () => {
    await stallNode({ nodes: 6, autoscaling });
    await world.passMinutes(10);
    expect(world.cluster.status?.targetNodes).to.equal(6);
    world.memoryUsed = 0.8;
    await world.passMinutes(4);
    expect(world.cluster.status?.targetNodes).to.equal(9);
  });
});
