/** Kubernetes' controller allocates memory for each replica of a StatefulSet. A billion of them stops it for all tenants. */
import { resourceTypes } from '@r-db/kubernetes/resources.ts';
import { expect } from 'chai';
import { describe, it } from 'mocha';
import { limits } from './limits.ts';
import { World } from './testing/world.ts';

const { Lease, PersistentVolumeClaim, Pod, StatefulSet } = resourceTypes;
const persistence = { mode: 'Log', volumeClaim: {}, whenDeleted: 'Retain' } as const;
const objectsOfNodes = [
  { resource: Lease, prefix: 'demo-node-' },
  { resource: Pod, prefix: 'demo-' },
  { resource: PersistentVolumeClaim, prefix: 'data-demo-' },
];

function assignToNode(world: World, node: string): void {
  world.edit(Lease, 'demo-shard-0', (lease) => {
    const annotations = { ...lease.metadata.annotations };
    annotations['rdb.dev/assignment'] += `,${node}`;
    return { ...lease, metadata: { ...lease.metadata, annotations } };
  });
}

describe('an object with an ordinal that no cluster can have', () => {
  for (const { resource, prefix } of objectsOfNodes) {
    for (const ordinal of [limits.nodesMax, 99_999, 999_999_999]) {
      for (const hasSet of [true, false]) {
        it(`adds no pods: ${resource.kind} ${prefix}${ordinal}, ${hasSet ? 'with' : 'without'} a StatefulSet`, async () => {
          await using world = await World.start();
          world.create({ nodes: 3, persistence });
          await world.settle();
          const { metadata, ...original } = world.get(resource, `${prefix}0`);
          const { uid: _uid, resourceVersion: _version, ...copied } = metadata;
          const copy = { ...original, metadata: { ...copied, name: `${prefix}${ordinal}` } };
          world.api.objects.create(resource, 'default', copy as never);
          assignToNode(world, `demo-${ordinal}`);
          const set = world.get(StatefulSet, 'demo');
          if (!hasSet) world.api.objects.delete(StatefulSet, set as never);
          await world.reconcile();
          expect(world.get(StatefulSet, 'demo').spec?.['replicas']).to.equal(3);
        });
      }
    }
  }
});
