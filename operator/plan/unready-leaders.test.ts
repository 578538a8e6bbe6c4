import { resourceTypes } from '@r-db/kubernetes/resources.ts';
import { expect } from 'chai';
import { describe, it } from 'mocha';
import { World } from '../testing/world.ts';

/** The node in `demo-0` keeps its shards, because it still runs. */
async function stopKubelet(world: World, replicationFactor: number): Promise<void> {
  world.kubernetes.zones.set('host-3', 'z4');
  world.create({ nodes: 4, replicationFactor });
  await world.passMinutes(1);
  world.kubernetes.lostHosts.set('host-0', world.tools.nowMs());
  world.kubernetes.unresolved.add('demo-0');
}

async function renewLease(world: World, minutes: number): Promise<void> {
  for (let renewal = 0; renewal < 2 * minutes; renewal++) {
    world.offsetMs += 30_000;
    const renewTime = new Date(world.tools.nowMs()).toISOString().replace('Z', '000Z');
    world.edit(resourceTypes.Lease, 'demo-node-0', (lease) => ({
      ...lease,
      spec: { ...lease.spec, renewTime },
    }));
    await world.settle();
  }
}

describe('a leader that is not ready, because it still loads other shards', () => {
  it('counts as available', async () => {
    await using world = await World.start();
    world.create({ replicationFactor: 3 });
    await world.passMinutes(1);
    world.kubernetes.unresolved.add('demo-0');
    await renewLease(world, 1);
    expect(world.cluster.status?.readyNodes).to.equal(2);
    expect(world.condition('Available')?.status).to.equal('True');
  });

  it('counts as a copy in sync', async () => {
    await using world = await World.start();
    world.create({ replicationFactor: 2, minInSyncReplicas: 2 });
    await world.passMinutes(1);
    world.kubernetes.unresolved.add('demo-0');
    await renewLease(world, 0.5);
    for (const nodes of world.listInSync()) expect(nodes).to.have.length(2);
    expect(world.reasonOf('Available')).to.equal('ShardsLed');
    await world.passMinutes(2);
    expect(world.condition('Available')?.status).to.equal('False');
  });

  it('does not complete the creation of a cluster', async () => {
    await using world = await World.start();
    world.kubernetes.unresolved.add('demo-0');
    world.create({ replicationFactor: 3 });
    await world.settle();
    await renewLease(world, 0.5);
    expect(world.cluster.status?.readyNodes).to.equal(2);
    expect(world.condition('Ready')?.status).to.equal('False');
    world.kubernetes.unresolved.delete('demo-0');
    await world.passMinutes(1);
    expect(world.condition('Ready')?.status).to.equal('True');
  });
});

describe('a leader on a host without a kubelet', () => {
  it('counts as available only while it renews its node Lease', async () => {
    await using world = await World.start();
    await stopKubelet(world, 3);
    await renewLease(world, 1);
    expect(world.condition('Available')?.status).to.equal('True');
    expect(world.reasonOf('Degraded')).to.equal('HostsLost');
    await world.passMinutes(2);
    expect(world.condition('Available')?.status).to.equal('False');
  });

  it('counts as available if it has the only copy, while another node can forward', async () => {
    await using world = await World.start();
    await stopKubelet(world, 1);
    await renewLease(world, 1);
    expect(world.reasonOf('Available')).to.equal('ShardsLed');
    await world.passMinutes(2);
    expect(world.condition('Available')?.status).to.equal('False');
  });

  it('does not count as available if no node is ready', async () => {
    await using world = await World.start();
    world.create({ nodes: 1 });
    await world.passMinutes(1);
    world.kubernetes.unresolved.add('demo-0');
    await renewLease(world, 1);
    expect(world.condition('Available')?.status).to.equal('False');
  });

  it('does not block the creation of a cluster', async () => {
    await using world = await World.start();
    world.kubernetes.zones.set('host-3', 'z4');
    world.kubernetes.unresolved.add('demo-0');
    world.create({ nodes: 4, replicationFactor: 3 });
    await world.settle();
    world.kubernetes.lostHosts.set('host-0', world.tools.nowMs());
    await renewLease(world, 13);
    expect(world.listInSync().flat()).not.to.include('demo-0');
    expect(world.condition('Available')?.status).to.equal('True');
  });

  it('delays no backup', async () => {
    await using world = await World.start();
    await stopKubelet(world, 3);
    await renewLease(world, 1);
    world.createBackup({});
    await world.settle();
    expect(world.list(resourceTypes.Job)).to.have.length(1);
  });

  for (const copies of [2, 3]) {
    it(`passes its shards on, with ${copies} copies`, async () => {
      await using world = await World.start();
      await stopKubelet(world, copies);
      await renewLease(world, 13);
      for (const nodes of world.listInSync()) {
        expect(nodes).to.have.length(copies).and.not.include('demo-0');
      }
      expect(world.kubernetes.copies.losses).to.deep.equal([]);
    });
  }
});
