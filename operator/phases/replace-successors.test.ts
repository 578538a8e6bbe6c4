import { resourceTypes } from '@r-db/kubernetes/resources.ts';
import { expect } from 'chai';
import { afterEach, beforeEach, describe, it } from 'mocha';
import { containerImage } from '../plan/node-image.ts';
import { World } from '../testing/world.ts';

const { Pod } = resourceTypes;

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
    world.edit(Pod, 'demo-0', (pod) => ({
      ...pod,
      metadata: { ...pod.metadata, finalizers: ['example.com/hold'] },
    }));
    world.kubernetes.deletePod('demo-0');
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
    const containerStatuses = [{ name: 'node', state: { waiting: { reason: 'ErrImagePull' } } }];
    world.edit(
      Pod,
      'demo-1',
      (pod) => ({ ...pod, status: { ...pod.status, containerStatuses } }),
      'status',
    );
    world.editSpec({ image: 'r-db:next' });
    await world.settle();
    expect(listImages()).to.deep.equal(['r-db:first', 'r-db:next', 'r-db:first']);
  });
});
