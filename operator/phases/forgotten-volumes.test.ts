/** A new shard Lease makes the nodes drop their stored copies. So each trace of an earlier run must prevent it. */
import { type Resource, resourceTypes } from '@r-db/kubernetes/resources.ts';
import { expect } from 'chai';
import { describe, it } from 'mocha';
import { annotations } from '../object-names.ts';
import { defaultSpec, World } from '../testing/world.ts';

const { Lease, PersistentVolumeClaim, Pod, RDbCluster, Secret, StatefulSet } = resourceTypes;
const persistence = { mode: 'Log', volumeClaim: {}, whenDeleted: 'Retain' } as const;

function deleteAll(world: World, resource: Resource): void {
  for (const object of world.list(resource)) world.api.objects.delete(resource, object as never);
}

const removeTrace: Readonly<Record<string, (world: World) => void>> = {
  'its StatefulSet': (world) => deleteAll(world, StatefulSet),
  'the marks of its claims': (world) => {
    for (const { metadata } of world.list(PersistentVolumeClaim)) {
      world.edit(PersistentVolumeClaim, metadata.name, (claim) => ({
        ...claim,
        metadata: { ...claim.metadata, labels: {}, annotations: {} },
      }));
    }
  },
  'the Secret of its volumes': (world) =>
    world.api.objects.delete(Secret, world.get(Secret, 'demo-volumes') as never),
  'its status': ({ api, cluster }) =>
    api.objects.replace(
      RDbCluster,
      cluster as never,
      { ...cluster, status: {} } as never,
      'status',
    ),
};

/** Nothing proves the end of the old pods any more, so a person must confirm it. */
async function confirmCopies(world: World): Promise<void> {
  const advice = world.condition('Ready')?.message ?? '';
  const token = new RegExp(`${annotations.acceptDataLoss}=(\\S+)`).exec(advice)?.[1] ?? '';
  world.edit(RDbCluster, 'demo', ({ metadata, ...cluster }) => ({
    ...cluster,
    metadata: { ...metadata, annotations: { [annotations.acceptDataLoss]: token } },
  }));
  await world.passMinutes(1);
}

describe('a cluster that has lost its Leases in hibernation', () => {
  for (const kept of Object.keys(removeTrace)) {
    it(`continues with its data if it only keeps ${kept}`, async () => {
      await using world = await World.start();
      world.create({ replicationFactor: 3, persistence });
      await world.settle();
      world.editSpec({ hibernate: true });
      await world.settle();
      expect(world.list(Pod)).to.deep.equal([]);
      deleteAll(world, Lease);
      for (const [trace, remove] of Object.entries(removeTrace)) if (trace !== kept) remove(world);
      world.restartOperator();
      world.editSpec({ hibernate: false });
      await world.passMinutes(3);
      await confirmCopies(world);
      expect(world.kubernetes.copies.losses).to.deep.equal([]);
      expect(world.reasonOf('Ready')).to.equal('Ready');
    });
  }

  for (const totalLoss of ['Hold', 'Reset'] as const) {
    it(`starts the pods that a scale-in has not emptied yet, with ${totalLoss}`, async () => {
      await using world = await World.start();
      const failover = { ...defaultSpec.failover, totalLoss };
      world.create({ nodes: 3, replicationFactor: 1, persistence, failover });
      await world.settle();
      world.editSpec({ hibernate: true });
      await world.settle();
      world.editSpec({ nodes: 1 });
      deleteAll(world, Lease);
      deleteAll(world, StatefulSet);
      await world.settle();
      world.editSpec({ hibernate: false });
      await world.passMinutes(15);
      await confirmCopies(world);
      await world.passMinutes(5);
      expect(world.kubernetes.copies.losses).to.deep.equal([]);
      expect(world.reasonOf('Ready')).to.equal('Ready');
      expect(world.list(PersistentVolumeClaim)).to.have.length(1);
    });
  }

  it('starts such pods, too, if only their node Leases are missing', async () => {
    await using world = await World.start();
    const failover = { ...defaultSpec.failover, totalLoss: 'Reset' } as const;
    world.create({ nodes: 3, replicationFactor: 1, persistence, failover });
    await world.settle();
    world.editSpec({ hibernate: true });
    await world.settle();
    world.editSpec({ nodes: 1 });
    for (const name of ['demo-node-1', 'demo-node-2']) {
      world.api.objects.delete(Lease, world.get(Lease, name) as never);
    }
    await world.settle();
    world.editSpec({ hibernate: false });
    await world.passMinutes(20);
    expect(world.kubernetes.copies.losses).to.deep.equal([]);
    expect(world.reasonOf('Ready')).to.equal('Ready');
    expect(world.list(PersistentVolumeClaim)).to.have.length(1);
  });
});
