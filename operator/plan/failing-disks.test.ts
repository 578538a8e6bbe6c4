import { expect } from 'chai';
import { describe, it } from 'mocha';
import { limits } from '../limits.ts';
import type { Figures } from '../reconcile-context.ts';
import { defaultSpec, World } from '../testing/world.ts';

/** The pod demo-1 stays ready, but its node catches up with no shard. */
function failDisk(world: World): void {
  const readFigures = world.figures.bind(world);
  world.kubernetes.stuck.add('demo-1');
  world.figures = () => {
    const figures = readFigures() as Figures;
    const loads = [...figures.nodes].map(
      ([node, load]) => [node, { ...load, isDiskFailing: node === 'demo-1' }] as const,
    );
    return { ...figures, nodes: new Map(loads) };
  };
}

async function passTime(world: World, ms: number): Promise<void> {
  await world.settle(100);
  world.offsetMs += ms;
  await world.settle(100);
}

describe('a node whose disk fails', () => {
  it('does not delay new copies for a dead node', async () => {
    await using world = await World.start();
    const { kubernetes } = world;
    world.create({ nodes: 6, shards: 12, replicationFactor: 3 });
    await world.settle();
    failDisk(world);
    kubernetes.restartContainer('demo-1');
    await passTime(world, limits.unhealthyAfterMs);
    kubernetes.breakPod('demo-2');
    await passTime(world, 1000 * world.cluster.spec.failover.replaceNodeAfterSeconds);
    for (const members of world.listInSync()) {
      expect(members.join()).not.to.match(/demo-[12]/);
      expect(members.length).to.be.at.least(2);
    }
    expect(world.condition('Balanced')?.message).not.to.match(/[1-9] wait/);
  });

  it('gives some of its only copies to new nodes', async () => {
    await using world = await World.start();
    world.create({ nodes: 2, shards: 12 });
    await world.settle();
    failDisk(world);
    await passTime(world, limits.unhealthyAfterMs);
    world.editSpec({ nodes: 4 });
    await passTime(world, limits.unhealthyAfterMs);
    expect(world.listInSync().filter((members) => members.includes('demo-1'))).to.have.length(3);
  });

  it('lets no proposed move begin', async () => {
    await using world = await World.start();
    const rebalance = { ...defaultSpec.rebalance, mode: 'Propose' } as const;
    world.create({ shards: 12, replicationFactor: 3, rebalance });
    await world.settle();
    failDisk(world);
    world.kubernetes.restartContainer('demo-1');
    await passTime(world, limits.unhealthyAfterMs);
    world.editSpec({ nodes: 6 });
    await passTime(world, limits.unhealthyAfterMs);
    expect(world.listInSync().join()).not.to.match(/demo-[345]/);
  });

  for (const replicationFactor of [1, 2]) {
    it(`does not stay the target of a scale-in with ${replicationFactor} copies`, async () => {
      await using world = await World.start();
      for (const host of [3, 4]) world.kubernetes.zones.set(`host-${host}`, `z${host + 1}`);
      world.create({ nodes: 5, shards: 20, replicationFactor });
      await world.settle();
      failDisk(world);
      world.editSpec({ nodes: 4 });
      await passTime(world, limits.unhealthyAfterMs);
      expect(world.cluster.status?.nodes).to.equal(4);
      expect(world.listInSync().join()).not.to.contain('demo-4');
    });
  }

  it('is named in a condition and an Event until the disk works', async () => {
    await using world = await World.start();
    world.create({ replicationFactor: 3 });
    await world.settle();
    const working = world.figures() as Figures;
    const nodes = new Map(
      [...working.nodes].map(([node, load]) => [
        node,
        { ...load, isDiskFailing: node === 'demo-1' },
      ]),
    );
    await world.reconcile({ figures: { ...working, nodes } });
    const degraded = world.condition('Degraded');
    expect(degraded).to.include({ status: 'True', reason: 'DiskFailing' });
    expect(degraded?.message).to.contain('demo-1 (PersistentVolumeClaims data-demo-1) are full');
    expect(world.eventReasons()).to.include('DiskFailing');
    await world.reconcile({ figures: working });
    expect(world.reasonOf('Degraded')).to.equal('NoFault');
  });
});
