import { resourceTypes } from '@r-db/kubernetes/resources.ts';
import { annotationNames } from '@r-db/proto/leases.ts';
import { expect } from 'chai';
import { afterEach, beforeEach, describe, it } from 'mocha';
import { limits } from '../limits.ts';
import { annotations } from '../object-names.ts';
import type { RDbClusterSpec } from '../rdbcluster.ts';
import { World } from '../testing/world.ts';

const leaseName = 'demo-shard-0';
const nodes = ['demo-0', 'demo-1', 'demo-2'];

describe('a shard with eligible replicas and one last member', () => {
  let world: World;
  beforeEach(async () => {
    world = await World.start();
  });
  afterEach(() => world[Symbol.asyncDispose]());

  const readShard = () => world.get(resourceTypes.Lease, leaseName).metadata.annotations ?? {};

  function annotateLease(name: string, added: Readonly<Record<string, string>>): void {
    world.edit(resourceTypes.Lease, name, (lease) => ({
      ...lease,
      metadata: { ...lease.metadata, annotations: { ...lease.metadata.annotations, ...added } },
    }));
  }

  /** Leaves the leader as the only member of shard 0, and returns its node. */
  async function shrinkSet(totalLoss: 'Hold' | 'Reset', spec: Partial<RDbClusterSpec> = {}) {
    const failover = { promiseMilliseconds: 1000, replaceNodeAfterSeconds: 600, totalLoss };
    world.create({ replicationFactor: 3, failover, ...spec });
    await world.settle();
    return await shrinkRunningSet(readShard()[annotationNames.inSync]?.split('/')[0] ?? '');
  }

  async function shrinkRunningSet(last: string): Promise<string> {
    world.kubernetes.nodesAct = false;
    const members = readShard()[annotationNames.inSync]?.split(',') ?? [];
    const eligible = members.filter((one) => !one.startsWith(last));
    expect(eligible).to.have.length(2);
    const leader = members.find((one) => one.startsWith(last)) ?? '';
    annotateLease(leaseName, {
      [annotationNames.inSync]: leader,
      [annotationNames.eligible]: `${eligible}`,
    });
    world.edit(resourceTypes.Lease, leaseName, (lease) => ({
      ...lease,
      spec: { ...lease.spec, holderIdentity: leader },
    }));
    await world.settle();
    return last;
  }

  function expectSet(members: number): void {
    const shard = readShard();
    expect(shard[annotationNames.generation]).to.equal('1');
    expect(shard[annotationNames.recoverFrom]).to.equal(undefined);
    expect(shard[annotationNames.inSync]?.split(',')).to.have.length(members);
    expect(annotationNames.eligible in shard).to.equal(members === 1);
  }

  for (const totalLoss of ['Hold', 'Reset'] as const) {
    it(`continues with them under ${totalLoss} if that member ends, without a person`, async () => {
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
    expect(world.condition('Degraded')?.message).to.contain('Other nodes have all data');
    expect(world.condition('Degraded')?.message).to.not.contain('empty data');
    expect(world.condition('Evictable')?.status).to.equal('False');
    world.annotate({ [annotations.acceptDataLoss]: '0' });
    await world.settle();
    expectSet(3);
  });

  it('lets their pods be evicted only while that member serves', async () => {
    const last = await shrinkSet('Hold', { shards: 1 });
    const readBudget = () => JSON.stringify(world.list(resourceTypes.PodDisruptionBudget));
    expect(readBudget()).to.contain('NotIn');
    world.kubernetes.removePod(last);
    await world.settle();
    expect(readBudget()).to.not.contain('NotIn');
  });

  it('keeps their pods during a rollout, even if they are not ready', async () => {
    const last = await shrinkSet('Hold', { shards: 1 });
    for (const node of nodes.filter((one) => one !== last)) world.kubernetes.breakPod(node);
    world.editSpec({ image: 'next' });
    await world.settle();
    expect(world.eventReasons()).to.not.include('ReplacingNode');
  });

  it('stops waiting for them 30 s after their pods have vanished', async () => {
    const last = await shrinkSet('Hold');
    for (const node of nodes.filter((one) => one !== last)) world.kubernetes.removePod(node);
    await world.settle();
    expectSet(1);
    world.offsetMs += limits.vanishedMs + 1000;
    await world.settle();
    expect(readShard()).to.not.have.property(annotationNames.eligible);
  });

  describe('with volumes', () => {
    const persistence = { mode: 'Log', volumeClaim: {}, whenDeleted: 'Retain' } as const;
    const shrinkStoredSet = () => shrinkSet('Hold', { persistence } as Partial<RDbClusterSpec>);

    const readPodUids = (names: readonly string[]) =>
      names.map((name) => world.get(resourceTypes.Pod, name).metadata.uid);

    it('keeps their pods during a rollout, even if no pod is ready', async () => {
      world.create({ replicationFactor: 3, shards: 1, persistence });
      await world.settle();
      await shrinkRunningSet('demo-2');
      const others = ['demo-0', 'demo-1'];
      const before = readPodUids(others);
      for (const node of nodes) world.kubernetes.breakPod(node);
      world.editSpec({ image: 'next' });
      await world.settle();
      expect(readPodUids(others)).to.deep.equal(before);
    });

    it('keeps their pods if these have no volumes yet, and the pod of that member vanishes', async () => {
      world.create({ replicationFactor: 3, shards: 1, persistence });
      await world.settle();
      world.editSpec({ persistence: undefined });
      await world.settle(100);
      const last = await shrinkRunningSet('demo-2');
      const before = readPodUids(['demo-0']);
      world.kubernetes.removePod(last);
      world.editSpec({ persistence } as Partial<RDbClusterSpec>);
      await world.settle();
      expect(readPodUids(['demo-0'])).to.deep.equal(before);
    });

    it('continues with them at once if they answer', async () => {
      world.kubernetes.restartContainer(await shrinkStoredSet());
      const [node = '', incarnation = ''] =
        readShard()[annotationNames.eligible]?.split(/[/,]/) ?? [];
      world.answers.set(node, { ...world.answerOf(node), incarnation });
      await world.settle();
      expectSet(3);
    });

    it('continues with the stored copy of that member if they answer, but have ended', async () => {
      const last = await shrinkSet('Reset', { persistence } as Partial<RDbClusterSpec>);
      for (const member of readShard()[annotationNames.eligible]?.split(',') ?? []) {
        const [node = '', incarnation = ''] = member.split('/');
        annotateLease(node.replace('demo-', 'demo-node-'), {
          [annotationNames.ended]: incarnation,
        });
        world.answers.set(node, { ...world.answerOf(node), incarnation });
      }
      world.kubernetes.restartContainer(last);
      await world.settle();
      expect(readShard()[annotationNames.recoverFrom]).to.match(new RegExp(`^${last}/`));
    });

    it('continues with the stored copy of that member if they are unreachable', async () => {
      const last = await shrinkStoredSet();
      for (const node of nodes.filter((one) => one !== last)) world.kubernetes.breakPod(node);
      world.kubernetes.restartContainer(last);
      await world.settle();
      expect(readShard()[annotationNames.recoverFrom]).to.match(new RegExp(`^${last}/`));
      expect(readShard()).to.not.have.property(annotationNames.eligible);
    });
  });

  it('needs only one acceptance if they have ended, and the pod has vanished', async () => {
    const last = await shrinkSet('Hold');
    world.kubernetes.removePod(last);
    for (const node of nodes.filter((one) => one !== last)) world.kubernetes.restartContainer(node);
    await world.settle();
    expect(world.condition('Degraded')?.message).to.contain('empty data');
    world.annotate({ [annotations.acceptDataLoss]: '0' });
    await world.settle();
    expect(readShard()[annotationNames.generation]).to.equal('2');
  });

  it('is lost if they have ended, too', async () => {
    await shrinkSet('Reset');
    for (const node of nodes) world.kubernetes.restartContainer(node);
    await world.settle();
    expect(readShard()[annotationNames.generation]).to.equal('2');
    expect(readShard()).to.not.have.property(annotationNames.eligible);
  });
});
