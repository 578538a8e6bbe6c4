import { resourceTypes } from '@r-db/kubernetes/resources.ts';
import { expect } from 'chai';
import { afterEach, beforeEach, describe, it } from 'mocha';
import { World } from '../testing/world.ts';

const claims = resourceTypes.PersistentVolumeClaim;
const persistence = { mode: 'Log', volumeClaim: {}, whenDeleted: 'Retain' } as const;

describe('volumes, if others have created objects with their names,', () => {
  let world: World;
  beforeEach(async () => {
    world = await World.start();
  });
  afterEach(() => world[Symbol.asyncDispose]());

  const claimNames = () => world.list(claims).map(({ metadata }) => metadata.name);

  it('do not include a claim whose node is ready, but has not opened its volume', async () => {
    const foreign = { metadata: { name: 'data-demo-3' }, spec: {} };
    world.api.objects.create(claims, 'default', foreign);
    world.create({ replicationFactor: 3, persistence });
    await world.settle();
    world.kubernetes.zones.set('host-3', 'z4');
    world.kubernetes.stuck.add('demo-3');
    world.editSpec({ nodes: 4 });
    await world.settle();
    expect(world.get(claims, 'data-demo-3').metadata.annotations ?? {}).to.deep.equal({});
    world.editSpec({ nodes: 3 });
    await world.passMinutes(3);
    expect(claimNames()).to.include('data-demo-3');
  });

  it('do not include a copy of a claim that has kept its labels and annotations', async () => {
    world.create({ replicationFactor: 3, nodes: 4, persistence });
    await world.settle();
    const { metadata, spec } = world.get(claims, 'data-demo-3');
    const { labels, annotations } = metadata;
    const names = ['copy-demo-3', 'data-demo-3-old'];
    for (const name of names) {
      const copy = { metadata: { name, labels, annotations }, spec };
      world.api.objects.create(claims, 'default', copy as never);
    }
    world.editSpec({ nodes: 3, persistence: { ...persistence, whenDeleted: 'Delete' } });
    await world.passMinutes(3);
    expect(claimNames()).to.include.members(names).and.not.to.include('data-demo-3');
    world.api.objects.delete(resourceTypes.RDbCluster, world.cluster as never);
    expect(claimNames()).to.have.members(names);
    world.create({ replicationFactor: 3, persistence });
    await world.settle();
    expect(world.reasonOf('Ready')).to.equal('Ready');
  });

  it('need their Secret, so a foreign one with its name is reported', async () => {
    const foreign = { metadata: { name: 'demo-volumes' }, data: { token: 'YQ==' } };
    world.api.objects.create(resourceTypes.Secret, 'default', foreign);
    world.create({ replicationFactor: 3, persistence });
    await world.settle();
    expect(world.reasonOf('Degraded')).to.equal('ForeignObject');
    expect(world.condition('Degraded')?.message).to.contain('Secret demo-volumes');
    const secret = world.get(resourceTypes.Secret, 'demo-volumes');
    expect(secret.data).to.deep.equal(foreign.data);
    world.api.objects.delete(resourceTypes.Secret, secret as never);
    await world.passMinutes(1);
    expect(world.reasonOf('Ready')).to.equal('Ready');
  });

  it('stop no scale-out if a policy protects a claim that was made in advance', async () => {
    world.api.objects.create(claims, 'default', { metadata: { name: 'data-demo-0' }, spec: {} });
    world.api.setFault(({ verb, resource }) =>
      resource.kind === claims.kind && verb === 'update' ? { code: 403 } : undefined,
    );
    world.create({ replicationFactor: 3, persistence });
    await world.settle();
    world.editSpec({ nodes: 4 });
    await world.settle();
    expect(world.list(resourceTypes.Pod)).to.have.length(4);
    expect(world.condition('Degraded')?.message).to.contain('PersistentVolumeClaim data-demo-0');
  });

  it('are not taken from an earlier cluster', async () => {
    world.create({ replicationFactor: 3, persistence });
    await world.settle();
    world.api.objects.delete(resourceTypes.RDbCluster, world.cluster as never);
    world.create({ replicationFactor: 3, persistence });
    await world.settle();
    expect(world.list(resourceTypes.Pod)).to.have.length(0);
    expect(world.condition('Degraded')?.reason).to.equal('ForeignVolume');
    expect(world.condition('Degraded')?.message).to.contain(
      'kubectl -n default delete pvc data-demo-0 data-demo-1 data-demo-2',
    );
    expect(world.condition('Ready')?.reason).to.equal('Blocked');
    expect(world.eventReasons()).to.include('ForeignVolume');
    for (const claim of world.list(claims)) world.api.objects.delete(claims, claim as never);
    await world.settle();
    expect(world.reasonOf('Ready')).to.equal('Ready');
  });
});
