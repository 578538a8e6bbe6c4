import { resourceTypes } from '@r-db/kubernetes/resources.ts';
import { expect } from 'chai';
import { describe, it } from 'mocha';
import { annotations } from '../object-names.ts';
import { containerImage } from '../plan/node-image.ts';
import { usesVolume } from '../specs/volumes.ts';
import { World } from '../testing/world.ts';

const { PersistentVolumeClaim, Pod } = resourceTypes;
const persistence = { mode: 'Log', volumeClaim: {}, whenDeleted: 'Retain' } as const;

function setClaims(world: World, phase: 'Pending' | 'Bound', spec: object = {}): void {
  for (const { metadata } of world.list(PersistentVolumeClaim)) {
    const { name } = metadata;
    world.edit(PersistentVolumeClaim, name, (one) => ({ ...one, spec: { ...one.spec, ...spec } }));
    world.edit(PersistentVolumeClaim, name, (one) => ({ ...one, status: { phase } }), 'status');
  }
}

/** Turns persistence on, lets all pods end, and turns it off while the new pods have no host. */
async function undoPersistence(
  world: World,
  phase: 'Pending' | 'Bound',
  spec?: object,
): Promise<void> {
  const { kubernetes } = world;
  world.create({ replicationFactor: 3 });
  await world.settle();
  for (const host of kubernetes.zones.keys()) kubernetes.fullHosts.add(host);
  world.editSpec({ persistence });
  await world.settle();
  for (const { metadata } of world.list(Pod)) kubernetes.removePod(metadata.name);
  await world.passMinutes(1);
  setClaims(world, phase, spec);
  world.editSpec({ persistence: undefined });
  await world.passMinutes(1);
}

describe('persistence that is turned off while no pod can start', () => {
  it("doesn't wait for claims that never had a volume", async () => {
    await using world = await World.start();
    await undoPersistence(world, 'Pending');
    expect(world.list(Pod).filter(({ spec }) => usesVolume(spec))).to.have.length(0);
    world.kubernetes.fullHosts.clear();
    world.annotate({ [annotations.acceptDataLoss]: '0-5' });
    await world.passMinutes(2);
    expect(world.reasonOf('Ready')).to.equal('Ready');
  });

  it('keeps the pods of claims with volumes', async () => {
    await using world = await World.start();
    await undoPersistence(world, 'Bound');
    expect(world.list(Pod).filter(({ spec }) => usesVolume(spec))).to.have.length(3);
  });

  for (const source of ['dataSource', 'dataSourceRef', 'selector']) {
    it(`keeps the pods of pending claims whose ${source} can bring data`, async () => {
      await using world = await World.start();
      await undoPersistence(world, 'Pending', { [source]: {} });
      expect(world.list(Pod).filter(({ spec }) => usesVolume(spec))).to.have.length(3);
    });
  }
});

describe('pending claims that no pod uses any more', () => {
  it("don't let a rollout pass a new pod that is not ready", async () => {
    await using world = await World.start();
    const { kubernetes } = world;
    world.create({ replicationFactor: 3, image: 'first', persistence });
    await world.settle();
    world.editSpec({ persistence: undefined });
    await world.passMinutes(2);
    setClaims(world, 'Pending');
    for (const host of kubernetes.zones.keys()) kubernetes.fullHosts.add(host);
    for (const name of ['demo-1', 'demo-2']) kubernetes.removePod(name);
    await world.settle();
    world.editSpec({ image: 'typo' });
    await world.settle();
    const images = world.list(Pod).map(({ spec }) => containerImage(spec));
    expect(images).to.have.members(['first', 'first', 'typo']);
  });
});
