import { resourceTypes } from '@r-db/kubernetes/resources.ts';
import { annotationNames } from '@r-db/proto/leases.ts';
import { expect } from 'chai';
import { afterEach, beforeEach, describe, it } from 'mocha';
import { limits } from '../limits.ts';
import { annotations } from '../object-names.ts';
import type { RDbClusterSpec } from '../rdbcluster.ts';
import { World } from '../testing/world.ts';

const leaseName = 'demo-shard-0';

describe('a shard with eligible replicas whose last member ends', () => {
  let world: World;
  beforeEach(async () => {
    world = await World.start();
  });
  afterEach(() => world[Symbol.asyncDispose]());

  const readShard = () => world.get(resourceTypes.Lease, leaseName).metadata.annotations ?? {};

  /** Leaves the leader as the only member of shard 0, and returns its node. */
  async function shrinkSet(totalLoss: 'Hold' | 'Reset', spec: Partial<RDbClusterSpec> = {}) {
    const failover = { promiseMilliseconds: 1000, replaceNodeAfterSeconds: 600, totalLoss };
    world.create({ replicationFactor: 3, failover, ...spec });
    await world.settle();
    world.kubernetes.nodesAct = false;
    const [leader = '', ...followers] = readShard()[annotationNames.inSync]?.split(',') ?? [];
    expect(followers).to.have.length(2);
    const shrunk = { [annotationNames.inSync]: leader, [annotationNames.eligible]: `${followers}` };
    world.edit(resourceTypes.Lease, leaseName, (lease) => ({
      ...lease,
      metadata: { ...lease.metadata, annotations: { ...lease.metadata.annotations, ...shrunk } },
    }));
    await world.settle();
    return leader.slice(0, leader.indexOf('/'));
  }

  function expectSet(members: number): void {
    const shard = readShard();
    expect(shard[annotationNames.generation]).to.equal('1');
    expect(shard[annotationNames.recoverFrom]).to.equal(undefined);
    expect(shard[annotationNames.inSync]?.split(',')).to.have.length(members);
    expect(annotationNames.eligible in shard).to.equal(members === 1);
  }

  for (const totalLoss of ['Hold', 'Reset'] as const) {
    it(`continues with them under ${totalLoss}, without a person`, async () => {
      const node = await shrinkSet(totalLoss);
      expectSet(1);
      world.kubernetes.restartContainer(node);
      await world.settle();
      expectSet(3);
      world.kubernetes.nodesAct = true;
      await world.settle();
      expect(readShard()[annotationNames.generation]).to.equal('1');
      expect(world.cluster.status?.shards).to.include({ lost: 0, led: 6, inSync: 6 });
    });
  }

  it('continues with them while the spec is invalid', async () => {
    const node = await shrinkSet('Hold');
    world.editSpec({ resources: { limits: { memory: '1Mi' } } });
    world.kubernetes.restartContainer(node);
    await world.settle();
    expect(world.reasonOf('Ready')).to.equal('ConfigurationInvalid');
    expectSet(3);
  });

  it('waits under Reset as long as the process of a vanished pod can serve', async () => {
    world.kubernetes.removePod(await shrinkSet('Reset'));
    await world.settle();
    expectSet(1);
    world.offsetMs += limits.vanishedMs + 1000;
    await world.settle();
    expectSet(3);
  });

  it('waits under Hold for a person if the pod has vanished, and then loses nothing', async () => {
    world.kubernetes.removePod(await shrinkSet('Hold'));
    await world.settle();
    world.offsetMs += limits.vanishedMs * 2;
    await world.settle();
    expectSet(1);
    expect(world.condition('Degraded')?.reason).to.equal('DataLossHeld');
    world.annotate({ [annotations.acceptDataLoss]: '0' });
    await world.settle();
    expectSet(3);
  });

  it('is lost if they have ended, too', async () => {
    await shrinkSet('Reset');
    for (const node of ['demo-0', 'demo-1', 'demo-2']) world.kubernetes.restartContainer(node);
    await world.settle();
    expect(readShard()[annotationNames.generation]).to.equal('2');
    expect(readShard()).to.not.have.property(annotationNames.eligible);
  });
});
