/** Clusters with volumes and `totalLoss: Reset`, whose nodes stay away for longer than the wait for volumes. */
import { resourceTypes } from '@r-db/kubernetes/resources.ts';
import { expect } from 'chai';
import { afterEach, beforeEach, describe, it } from 'mocha';
import { limits } from '../limits.ts';
import { defaultSpec, World } from '../testing/world.ts';

const { Lease, Secret } = resourceTypes;
const nodes = ['demo-0', 'demo-1', 'demo-2'];
const persistence = { mode: 'Log', volumeClaim: {}, whenDeleted: 'Retain' } as const;

describe("stored shards while nodes can't start", () => {
  let world: World;
  beforeEach(async () => {
    world = await World.start();
    const failover = { ...defaultSpec.failover, totalLoss: 'Reset' } as const;
    world.create({ replicationFactor: 1, persistence, failover });
    await world.settle();
    world.kubernetes.act();
    world.editSpec({ hibernate: true });
    for (const { metadata } of world.list(resourceTypes.Pod)) {
      world.tools.history.recordEndedPod(metadata.uid ?? '');
    }
    await world.settle();
  });
  afterEach(() => world[Symbol.asyncDispose]());

  async function wakeAndWait(): Promise<void> {
    world.editSpec({ hibernate: false });
    for (let turn = 0; turn < 3; turn++) {
      await world.settle();
      world.offsetMs += limits.volumesMs;
    }
    await world.settle();
  }

  async function expectAllData(): Promise<void> {
    world.offsetMs += limits.vanishedMs;
    await world.settle();
    expect(world.eventReasons()).to.include('ShardsRecovered').and.not.to.include('ShardsReset');
    expect(world.kubernetes.copies.losses).to.deep.equal([]);
    expect(world.reasonOf('Ready')).to.equal('Ready');
  }

  it('wait for lost Secrets', async () => {
    const saved = world.get(Secret, 'demo-volumes');
    for (const secret of world.list(Secret)) world.api.objects.delete(Secret, secret as never);
    world.restartOperator();
    await wakeAndWait();
    expect(world.condition('Degraded')?.message).to.contain('no pod: the operator starts none');
    const { resourceVersion: _1, uid: _2, ...metadata } = saved.metadata;
    await world.tools.api.create(Secret, { ...saved, metadata });
    await expectAllData();
  });

  for (const hasLeases of [true, false]) {
    it(`wait for a changed Secret ${hasLeases ? 'with' : 'without'} their Leases, although other nodes answer`, async () => {
      world.editSpec({ hibernate: false });
      await world.settle();
      const { data } = world.get(Secret, 'demo-peers');
      const seed = Buffer.from('ee'.repeat(8)).toString('base64');
      world.edit(Secret, 'demo-peers', (secret) => ({
        ...secret,
        data: { ...data, RDB_HASH_SEED: seed },
      }));
      // The new process refuses its volume.
      world.kubernetes.broken.add('demo-1');
      world.tools.history.recordEndedPod(world.get(resourceTypes.Pod, 'demo-1').metadata.uid ?? '');
      world.kubernetes.removePod('demo-1');
      const ownLeases = world
        .list(Lease)
        .filter((lease) => /-shard-.*demo-1/.test(JSON.stringify(lease)));
      for (const lease of hasLeases ? [] : ownLeases) {
        world.api.objects.delete(Lease, lease as never);
      }
      // A new operator knows neither the old Secret nor the in-sync sets.
      if (!hasLeases) world.restartOperator();
      await wakeAndWait();
      expect(world.reasonOf('Degraded')).to.equal('SecretLost');
      world.edit(Secret, 'demo-peers', (secret) => ({ ...secret, data }));
      if (!hasLeases) world.restartOperator();
      world.kubernetes.broken.delete('demo-1');
      await world.settle();
      await expectAllData();
    });
  }

  for (const hasLeases of [true, false]) {
    it(`wait for refused pods ${hasLeases ? 'with' : 'without'} their Leases, also for the later ones`, async () => {
      for (const node of nodes) world.kubernetes.refused.set(node, 'exceeded quota');
      for (const lease of hasLeases ? [] : world.list(Lease)) {
        world.api.objects.delete(Lease, lease as never);
      }
      await wakeAndWait();
      for (const node of nodes) {
        world.kubernetes.refused.delete(node);
        await world.settle();
      }
      await expectAllData();
    });
  }
});
