import { resourceTypes } from '@r-db/kubernetes/resources.ts';
import { expect } from 'chai';
import { describe, it } from 'mocha';
import { World } from '../testing/world.ts';

const { Lease, Pod } = resourceTypes;
const waiting = (reason: string) => ({ name: 'node', state: { waiting: { reason } } });
const noImage = waiting('ImagePullBackOff');
const running = { name: 'node', state: { running: {} } };

describe('a deleted Lease and a node that has not registered', () => {
  for (const [what, containerStatuses, waits] of [
    ['has no image', [noImage], false],
    ['is being created, and may run already', [waiting('ContainerCreating')], true],
    ['runs next to a sidecar without an image', [{ ...noImage, name: 'mesh' }, running], true],
  ] as const) {
    it(`the operator ${waits ? 'waits' : 'continues'} if its container ${what}`, async () => {
      await using world = await World.start();
      world.create();
      await world.settle();
      world.kubernetes.broken.add('demo-3');
      world.editSpec({ nodes: 4 });
      await world.settle();
      const status = { phase: 'Pending', containerStatuses };
      world.edit(Pod, 'demo-3', (pod) => ({ ...pod, status }), 'status');
      const known = world.tools.history.lastKnownShard(world.cluster.metadata.uid, 0);
      if (known === undefined) throw new Error('shard 0 is unknown');
      const [leader] = known.inSync;
      for (const node of ['demo-0', 'demo-1', 'demo-2']) {
        const leading = node === leader?.node;
        const log = { lastEpoch: known.epoch, lastSequence: 1 };
        const replica = { ...known, ...log, splitEpoch: 0, shard: 0, leading, leaseLost: true };
        world.answers.set(node, { ...world.answerOf(node, [replica]), ...(leading && leader) });
      }
      const holder = () => world.find(Lease, 'demo-shard-0')?.spec?.['holderIdentity'];
      const before = holder();
      expect(before).to.be.a('string');
      world.api.objects.delete(Lease, world.get(Lease, 'demo-shard-0') as never);
      world.restartOperator();
      await world.reconcile();
      expect(holder()).to.equal(waits ? undefined : before);
    });
  }
});
