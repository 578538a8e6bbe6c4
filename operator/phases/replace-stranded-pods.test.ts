import { resourceTypes } from '@r-db/kubernetes/resources.ts';
import { expect } from 'chai';
import { describe, it } from 'mocha';
import { containerImage } from '../plan/node-image.ts';
import { World } from '../testing/world.ts';

const persistence = { mode: 'Log', volumeClaim: {}, whenDeleted: 'Retain' } as const;

describe('pods with volumes that have restarted with a wrong image', () => {
  for (const replicationFactor of [1, 2, 3]) {
    for (const image of ['r-db:old', 'r-db:new']) {
      it(`get ${image} while another pod serves, with replicationFactor ${replicationFactor}`, async () => {
        await using world = await World.start();
        const pods = () => world.list(resourceTypes.Pod);
        world.create({ replicationFactor, persistence, image: 'r-db:old' });
        await world.settle();
        world.kubernetes.brokenImages.add('r-db:typo');
        world.editSpec({ image: 'r-db:typo' });
        await world.settle(60);
        for (const { metadata } of pods().filter(({ metadata }) => metadata.name !== 'demo-0')) {
          world.tools.history.recordEndedPod(metadata.uid ?? '');
          world.kubernetes.removePod(metadata.name);
        }
        await world.settle(60);
        world.editSpec({ image });
        await world.settle(120);
        expect(pods().map(({ spec }) => containerImage(spec))).to.deep.equal([image, image, image]);
        expect(world.reasonOf('Ready')).to.equal('Ready');
        expect(world.kubernetes.copies.losses).to.deep.equal([]);
      });
    }
  }

  it('ask for their persistence if it was turned off meanwhile', async () => {
    await using world = await World.start();
    world.create({ replicationFactor: 2, persistence });
    await world.settle();
    world.kubernetes.brokenImages.add('r-db:typo');
    world.editSpec({ image: 'r-db:typo' });
    await world.settle(60);
    for (const { metadata } of world.list(resourceTypes.Pod)) {
      world.kubernetes.broken.add(metadata.name);
      world.tools.history.recordEndedPod(metadata.uid ?? '');
      world.kubernetes.removePod(metadata.name);
    }
    await world.settle(60);
    world.editSpec({ image: 'r-db:new', persistence: undefined });
    await world.passMinutes(2);
    expect(world.condition('Degraded')?.message).to.contain('set persistence.mode to Log again');
    world.kubernetes.broken.clear();
    world.editSpec({ persistence });
    await world.passMinutes(1);
    expect(world.reasonOf('Ready')).to.equal('Ready');
    expect(world.kubernetes.copies.losses).to.deep.equal([]);
  });
});
