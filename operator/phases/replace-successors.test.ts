import { resourceTypes } from '@r-db/kubernetes/resources.ts';
import { expect } from 'chai';
import { afterEach, beforeEach, describe, it } from 'mocha';
import type { KubernetesObject } from '../kubernetes-objects.ts';
import { containerImage } from '../plan/node-image.ts';
import { World } from '../testing/world.ts';

const { Lease, PersistentVolumeClaim, Pod } = resourceTypes;
const persistence = { mode: 'Log', volumeClaim: {}, whenDeleted: 'Retain' } as const;

/** The kubelet reports why the node doesn't run. The fake keeps this state only for a broken pod. */
function failStart(world: World, name: string, reason = 'ErrImagePull'): void {
  world.kubernetes.breakPod(name);
  const restartCount = reason === 'CrashLoopBackOff' ? 1 : 0;
  const containerStatuses = [{ name: 'node', restartCount, state: { waiting: { reason } } }];
  const change = (pod: KubernetesObject) => ({
    ...pod,
    status: { ...pod.status, containerStatuses },
  });
  world.edit(Pod, name, change, 'status');
}

function endSlowly(world: World, name: string): void {
  world.edit(Pod, name, (pod) => ({
    ...pod,
    metadata: { ...pod.metadata, finalizers: ['example.com/hold'] },
  }));
  world.kubernetes.deletePod(name);
}

describe('a rollout while the pod with the last copy ends', () => {
  let world: World;
  beforeEach(async () => {
    world = await World.start();
    world.create({ replicationFactor: 3, image: 'r-db:first' });
    await world.settle();
  });
  afterEach(() => world[Symbol.asyncDispose]());

  const listImages = () =>
    ['demo-0', 'demo-1', 'demo-2'].map((name) => containerImage(world.get(Pod, name).spec));

  /** Leaves all data on demo-0, whose pod then ends slowly. */
  async function keepOnlyFirstPod(): Promise<void> {
    for (const name of ['demo-1', 'demo-2']) world.kubernetes.removePod(name);
    world.kubernetes.act();
    endSlowly(world, 'demo-0');
    await world.settle();
  }

  it('replaces pods without a host', async () => {
    for (const host of world.kubernetes.zones.keys()) world.kubernetes.fullHosts.add(host);
    await keepOnlyFirstPod();
    world.editSpec({ image: 'r-db:next' });
    await world.settle();
    expect(listImages()).to.deep.equal(['r-db:first', 'r-db:next', 'r-db:next']);
  });

  it('replaces a pod without its image, but none that runs', async () => {
    for (const name of ['demo-1', 'demo-2']) world.kubernetes.broken.add(name);
    await keepOnlyFirstPod();
    failStart(world, 'demo-1');
    world.editSpec({ image: 'r-db:next' });
    await world.settle();
    expect(listImages()).to.deep.equal(['r-db:first', 'r-db:next', 'r-db:first']);
  });
});

describe('a wrong template that is undone while the pod with the last copy ends', () => {
  for (const restartCount of [0, 1]) {
    it(`leaves the pod without a host, after ${restartCount} restarts of the ending node`, async () => {
      await using world = await World.start();
      const { kubernetes } = world;
      world.create({ nodes: 2, replicationFactor: 2 });
      await world.settle();
      for (const host of kubernetes.zones.keys()) kubernetes.fullHosts.add(host);
      world.editSpec({ scheduling: { nodeSelector: { pool: 'typo' } } });
      await world.settle();
      const [last, stuck] = ['demo-0', 'demo-1'];
      expect(world.get(Pod, stuck).spec).to.have.property('nodeSelector');
      endSlowly(world, last);
      // A node that shuts down fails its probe, but continues to serve.
      kubernetes.unresolved.add(last);
      await world.settle();
      const containerStatuses = [{ name: 'node', restartCount, state: { running: {} } }];
      const change = (pod: KubernetesObject) => ({
        ...pod,
        status: { ...pod.status, containerStatuses },
      });
      world.edit(Pod, last, change, 'status');
      world.editSpec({ scheduling: undefined });
      await world.settle();
      expect(world.get(Pod, stuck).spec).not.to.have.property('nodeSelector');
    });
  }
});

describe('a rollout while another pod ends', () => {
  const changes = {
    'whose claim was deleted': (world: World) => {
      const { objects } = world.api;
      const claim = world.get(PersistentVolumeClaim, 'data-demo-1');
      const metadata = { finalizers: ['kubernetes.io/pvc-protection'] };
      const held = objects.patch(PersistentVolumeClaim, claim as never, { metadata });
      objects.delete(PersistentVolumeClaim, held);
      world.editSpec({ threads: 2 });
    },
    'that would lose its volume': (world: World) => world.editSpec({ persistence: undefined }),
  };
  for (const [title, change] of Object.entries(changes)) {
    it(`keeps a pod ${title}, if only that volume has the data`, async () => {
      await using world = await World.start();
      world.create({ replicationFactor: 1, persistence });
      await world.settle();
      const { uid } = world.get(Pod, 'demo-1').metadata;
      failStart(world, 'demo-1');
      change(world);
      await world.settle(100);
      expect(world.get(Pod, 'demo-1').metadata.uid, 'without an ending pod').to.equal(uid);
      endSlowly(world, 'demo-0');
      await world.settle(100);
      expect(world.get(Pod, 'demo-1').metadata.uid).to.equal(uid);
    });
  }

  it('keeps a pod whose claim was deleted, while shards have no Lease', async () => {
    await using world = await World.start();
    world.create({ replicationFactor: 1, persistence });
    await world.settle();
    const { uid } = world.get(Pod, 'demo-1').metadata;
    failStart(world, 'demo-1');
    endSlowly(world, 'demo-0');
    const leases = world.list(Lease).filter(({ metadata }) => metadata.name.includes('-shard-'));
    for (const lease of leases) world.api.objects.delete(Lease, lease as never);
    changes['whose claim was deleted'](world);
    await world.settle(100);
    expect(world.get(Pod, 'demo-1').metadata.uid).to.equal(uid);
  });

  for (const reason of ['ErrImagePull', 'CrashLoopBackOff']) {
    it(`keeps a pod without a host, if a new pod has ${reason}`, async () => {
      await using world = await World.start();
      const { kubernetes } = world;
      world.create({ replicationFactor: 3, image: 'r-db:first' });
      await world.settle();
      for (const host of kubernetes.zones.keys()) kubernetes.fullHosts.add(host);
      for (const name of ['demo-1', 'demo-2']) kubernetes.removePod(name);
      await world.settle();
      kubernetes.brokenImages.add('r-db:typo');
      world.editSpec({ image: 'r-db:typo' });
      await world.settle();
      world.edit(Pod, 'demo-1', (pod) => ({ ...pod, spec: { ...pod.spec, nodeName: 'host-1' } }));
      failStart(world, 'demo-1', reason);
      endSlowly(world, 'demo-0');
      await world.settle();
      kubernetes.fullHosts.clear();
      await world.settle();
      expect(world.listInSync().filter((nodes) => nodes.includes('demo-2'))).to.have.length(6);
    });
  }
});
