import { resourceTypes } from '@r-db/kubernetes/resources.ts';
import { annotationNames } from '@r-db/proto/leases.ts';
import { expect } from 'chai';
import { describe, it } from 'mocha';
import { limits } from './limits.ts';
import { reconcile } from './reconcile.ts';
import { World } from './testing/world.ts';

const persistence = { mode: 'Log', volumeClaim: {}, whenDeleted: 'Retain' } as const;

describe('the ends that nodes record in a hibernation', () => {
  it('do not count for the pods of another cluster', async () => {
    await using world = await World.start();
    const contentsOfLeases = () =>
      world.list(resourceTypes.Lease).map(({ metadata, spec }) => [metadata.annotations, spec]);
    const reconcileOther = () =>
      reconcile(world.tools, world.view, { namespace: 'default', name: 'other' });
    world.create({ replicationFactor: 1 });
    world.create({ nodes: 1, shards: 1, persistence }, 'other');
    await reconcileOther();
    await world.settle();
    world.edit(resourceTypes.RDbCluster, 'other', (cluster) => ({
      ...cluster,
      spec: { ...cluster.spec, hibernate: true },
    }));
    // The nodes of this cluster don't answer in the test, so it stops after a wait.
    await reconcileOther();
    world.offsetMs += limits.unhealthyAfterMs;
    await reconcileOther();
    await world.settle();
    expect(world.find(resourceTypes.Pod, 'other-0')).to.equal(undefined);
    // Each node can list the Leases of its namespace, which contain the UIDs of the pods.
    world.edit(resourceTypes.Lease, 'other-node-0', (lease) => {
      const annotations = {
        ...lease.metadata.annotations,
        [annotationNames.ended]: String(lease.spec?.['holderIdentity']).split('/')[1],
        [annotationNames.podUid]: world.get(resourceTypes.Pod, 'demo-0').metadata.uid,
      };
      return { ...lease, metadata: { ...lease.metadata, annotations } };
    });
    // The second reconcile reads the entry from the StatefulSet.
    await reconcileOther();
    await reconcileOther();
    const before = contentsOfLeases();
    const { fetchReplicas } = world.tools;
    world.tools = {
      ...world.tools,
      fetchReplicas: async (target) =>
        target.node === 'demo-0' ? undefined : await fetchReplicas(target),
    };
    await world.reconcile();
    expect(contentsOfLeases()).to.deep.equal(before);
  });
});
