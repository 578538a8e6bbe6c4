import { resourceTypes } from '@r-db/kubernetes/resources.ts';
import { leaseOf } from '@r-db/leases/raw-lease.ts';
import {
  formatShardLease,
  memberText,
  parseShardLease,
  type ShardLeaseContent,
} from '@r-db/proto/leases.ts';
import type { ReplicaState } from '@r-db/proto/node-replicas.ts';
import { expect } from 'chai';
import { afterEach, beforeEach, describe, it } from 'mocha';
import type { KubernetesObject } from '../kubernetes-objects.ts';
import { World } from '../testing/world.ts';

const twoShards = { shards: 2, replicationFactor: 2 } as const;
const newLease = 'demo-shard-2';

describe('splits of shards', () => {
  let world: World;
  beforeEach(async () => {
    world = await World.start();
    world.splitsShards = true;
  });
  afterEach(() => world[Symbol.asyncDispose]());

  const shardLeases = () =>
    world
      .list(resourceTypes.Lease)
      .map(({ metadata }) => metadata.name)
      .filter((name) => name.includes('-shard-'));
  const annotationsOf = (name: string) =>
    world.get(resourceTypes.Lease, name).metadata.annotations ?? {};

  it('give each node two shards to lead, and keep the number in the spec', async () => {
    world.create(twoShards);
    await world.settle(60);
    expect(shardLeases()).to.have.length(6);
    expect(world.cluster.spec.shards).to.equal(2);
    expect(world.cluster.status?.shards).to.include({ total: 6, led: 6, inSync: 6 });
    expect(world.reasonOf('Ready')).to.equal('Ready');
    expect(world.reasonOf('Progressing')).to.equal('Stable');
    expect(world.eventReasons().filter((reason) => reason === 'SplittingShard')).to.have.length(4);
    const firstSlots = shardLeases().map((name) => annotationsOf(name)['rdb.dev/first-slot']);
    expect(firstSlots).to.deep.equal([undefined, undefined, '4096', '12288', '2048', '10240']);
    const lastSlots = shardLeases().map((name) => annotationsOf(name)['rdb.dev/last-slot']);
    expect(lastSlots).to.deep.equal(['2047', '10239', '8191', '16383', '4095', '12287']);
    const leaders = shardLeases().map((name) =>
      String(world.get(resourceTypes.Lease, name).spec?.['holderIdentity']).slice(0, 6),
    );
    expect(new Set(leaders).size).to.equal(3);
  });

  it('happen only if every node can split shards, and the operator may balance', async () => {
    world.splitsShards = false;
    world.create(twoShards);
    await world.settle();
    expect(shardLeases()).to.have.length(2);
    world.splitsShards = true;
    world.editSpec({ rebalance: { mode: 'Disabled', maxConcurrentMoves: 4 } });
    await world.settle();
    expect(shardLeases()).to.have.length(2);
    expect(world.reasonOf('ConfigurationValid')).to.equal('MoreNodesThanShards');
    world.editSpec({ rebalance: { mode: 'Automatic', maxConcurrentMoves: 4 } });
    await world.settle(60);
    expect(shardLeases()).to.have.length(6);
    expect(world.reasonOf('ConfigurationValid')).to.equal('Valid');
  });

  it('wait for the nodes, while the cluster stays available', async () => {
    world.kubernetes.nodesSplit = false;
    world.create(twoShards);
    await world.settle();
    expect(annotationsOf(newLease)).to.include({
      'rdb.dev/first-slot': '4096',
      'rdb.dev/parent': '0',
    });
    expect(annotationsOf('demo-shard-0')).not.to.have.property('rdb.dev/last-slot');
    expect(world.reasonOf('Progressing')).to.equal('SplittingShard');
    expect(world.reasonOf('Available')).to.equal('ShardsLed');
    expect(world.cluster.status?.shards).to.include({ total: 2 });
    const [rule] = world.get(resourceTypes.Role, 'demo-nodes')['rules'] as {
      resourceNames: string[];
    }[];
    expect(rule?.resourceNames).to.include(newLease);
  });

  it('forbid volumes as soon as they are planned', async () => {
    world.kubernetes.nodesSplit = false;
    world.create(twoShards);
    await world.settle();
    const { uid } = world.get(resourceTypes.StatefulSet, 'demo').metadata;
    world.editSpec({ persistence: { mode: 'Log', volumeClaim: {}, whenDeleted: 'Retain' } });
    await world.reconcile();
    world.kubernetes.nodesSplit = true;
    await world.settle();
    expect(world.reasonOf('Ready')).to.equal('ConfigurationInvalid');
    expect(world.find(resourceTypes.StatefulSet, 'demo')?.metadata.uid).to.equal(uid);
  });

  it('are planned again if somebody deletes the Lease of the new shard too early', async () => {
    world.kubernetes.nodesSplit = false;
    world.create(twoShards);
    await world.settle();
    deleteLease(newLease);
    // A node whose log contains the split will have the shard soon.
    world.answers.set('demo-0', world.answerOf('demo-0', [{ ...unknown, slots: 'Splitting' }]));
    await world.reconcile();
    expect(world.find(resourceTypes.Lease, newLease)).to.equal(undefined);
    world.answers.set('demo-0', world.answerOf('demo-0', [{ ...unknown, slots: 'Parent' }]));
    await world.settle();
    expect(annotationsOf(newLease)).to.include({
      'rdb.dev/first-slot': '4096',
      'rdb.dev/parent': '0',
    });
    expect(annotationsOf('demo-shard-0')).not.to.have.property('rdb.dev/last-slot');
    expect(world.reasonOf('Available')).to.equal('ShardsLed');
  });

  it('are remembered if somebody deletes the Lease of a shard that was split off', async () => {
    world.create(twoShards);
    await world.settle(60);
    const lease = parseShardLease(leaseOf(world.get(resourceTypes.Lease, newLease)));
    if (!lease.ok) throw new Error(lease.error.message);
    const { leader, inSync, epoch } = lease.content;
    for (const member of inSync) {
      const leading = member.node === leader?.node;
      const replica = { ...unknown, epoch, generation: 1, leading, inSync, splitEpoch: 1 };
      world.answers.set(member.node, { ...world.answerOf(member.node, [replica]), ...member });
    }
    world.restartOperator();
    deleteLease(newLease);
    await world.settle();
    expect(annotationsOf(newLease)).to.include({
      'rdb.dev/first-slot': '4096',
      'rdb.dev/last-slot': '8191',
      'rdb.dev/split-epoch': '1',
      'rdb.dev/revision': '1',
    });
    expect(annotationsOf(newLease)).not.to.have.property('rdb.dev/parent');
    expect(world.get(resourceTypes.Lease, newLease).spec?.['holderIdentity']).to.equal(
      `${leader?.node}/${leader?.incarnation}`,
    );
    expect(world.cluster.status?.shards).to.include({ total: 6, led: 6 });
  });

  it('get their deleted Leases back before the shards from which they came', async () => {
    world.create({ shards: 2, replicationFactor: 1 });
    await world.settle(60);
    const replicas = [0, 2].map((shard) => ({ ...unknown, shard }));
    for (const node of ['demo-0', 'demo-1', 'demo-2']) {
      world.answers.set(node, world.answerOf(node, replicas));
    }
    deleteLease('demo-shard-0');
    deleteLease(newLease);
    await world.settle();
    const events = world
      .list(resourceTypes.Event)
      .toSorted((a, b) => Number(a.metadata.resourceVersion) - Number(b.metadata.resourceVersion));
    const created = JSON.stringify(events).match(/demo-shard-\d(?= was deleted)/g);
    expect(created).to.deep.equal([newLease, 'demo-shard-0']);
  });

  it('begin empty if all nodes restart while only the Leases of later shards exist', async () => {
    world.create(twoShards);
    await world.settle(60);
    deleteLease(newLease);
    for (const node of ['demo-0', 'demo-1', 'demo-2']) {
      world.kubernetes.restartContainer(node);
      // A node reports all shards up to the last one whose Lease it has seen.
      const answer = world.answerOf(node, [{ ...unknown, slots: 'Parent' }]);
      world.answers.set(node, { ...answer, ...world.kubernetes.lastMemberOf(node) });
    }
    await world.settle();
    expect(world.condition('Degraded')?.message).to.include('accept-data-loss=0-5');
    world.annotate({ 'rdb.dev/accept-data-loss': '0-5' });
    await world.passMinutes(1);
    expect(annotationsOf(newLease)).to.include({ 'rdb.dev/first-slot': '4096' });
    expect(annotationsOf(newLease)).not.to.have.property('rdb.dev/parent');
    expect(world.reasonOf('Ready')).to.equal('Ready');
  });

  describe('that a restore of etcd has removed', () => {
    const { ConfigMap, Lease } = resourceTypes;
    const contentOf = (name: string): ShardLeaseContent => {
      const parsed = parseShardLease(leaseOf(world.get(Lease, name)));
      if (!parsed.ok) throw parsed.error;
      return parsed.content;
    };
    const describeShards = () =>
      shardLeases()
        .sort()
        .map(contentOf)
        .map(({ firstSlot, lastSlot, inSync, generation }) => ({
          ...{ firstSlot, lastSlot, generation },
          inSync: inSync.map(memberText).sort(),
        }));

    /** The nodes report the current Leases from now on, and refuse those of the snapshot. */
    function restore(snapshot: readonly KubernetesObject[]): void {
      const contents = shardLeases().sort().map(contentOf);
      for (const node of ['demo-0', 'demo-1', 'demo-2']) {
        const replicas = contents.map(({ leader, inSync, epoch, revision, firstSlot }, shard) => ({
          ...{ ...unknown, shard, inSync, epoch, revision, leading: leader?.node === node },
          generation: inSync.some((member) => member.node === node) ? 1 : 0,
          ...(firstSlot !== undefined && { firstSlot }),
        }));
        const member = world.kubernetes.lastMemberOf(node);
        world.answers.set(node, { ...world.answerOf(node, replicas), ...member });
      }
      world.kubernetes.nodesAct = false;
      for (const name of shardLeases()) deleteLease(name);
      for (const { kind, metadata, spec } of snapshot) {
        const { resourceVersion: _, ...rest } = metadata;
        if (kind === 'Lease') {
          world.api.objects.create(Lease, 'default', { metadata: rest, spec } as never);
        } else {
          world.edit(ConfigMap, metadata.name, (object) => ({
            ...object,
            metadata: { ...object.metadata, annotations: metadata.annotations },
          }));
        }
      }
      world.restartOperator();
    }

    async function splitAfterSnapshot(isPlanned: boolean): Promise<KubernetesObject[]> {
      world.splitsShards = isPlanned;
      world.kubernetes.nodesSplit = false;
      world.create(twoShards);
      await world.settle();
      const leases = shardLeases().map((name) => ({ ...world.get(Lease, name), kind: 'Lease' }));
      const snapshot = [...leases, world.get(ConfigMap, 'demo-config')];
      world.splitsShards = true;
      world.kubernetes.nodesSplit = true;
      await world.settle(60);
      return snapshot;
    }

    for (const isPlanned of [false, true]) {
      for (const isNoticed of [false, true]) {
        it(`return from the nodes (planned before: ${isPlanned}, noticed: ${isNoticed})`, async () => {
          const snapshot = await splitAfterSnapshot(isPlanned);
          const before = describeShards();
          restore(snapshot);
          if (isNoticed) {
            await world.settle();
            expect(world.reasonOf('Degraded')).to.equal('LeasesOutdated');
          }
          for (const name of shardLeases()) deleteLease(name);
          await world.settle();
          expect(describeShards()).to.deep.equal(before);
        });
      }
    }

    it('return without a person if all other Leases are current', async () => {
      await splitAfterSnapshot(false);
      const before = describeShards();
      const leases = shardLeases()
        .filter((name) => name !== 'demo-shard-5')
        .map((name) => ({ ...world.get(Lease, name), kind: 'Lease' }));
      const { metadata } = world.get(ConfigMap, 'demo-config');
      const annotations = { ...metadata.annotations, 'rdb.dev/splits': '4096/0,12288/1,2048/0' };
      restore([
        ...leases,
        { apiVersion: 'v1', kind: 'ConfigMap', metadata: { ...metadata, annotations } },
      ]);
      await world.settle();
      expect(describeShards()).to.deep.equal(before);
    });

    it('are reported if only the Lease of an earlier split is planned again', async () => {
      const saved = (await splitAfterSnapshot(true)).filter(({ kind }) => kind === 'Lease');
      const before = describeShards();
      const later = [3, 4, 5].map((shard) => world.get(Lease, `demo-shard-${shard}`));
      restore([...saved, ...later.map((lease) => ({ ...lease, kind: 'Lease' }))]);
      await world.settle();
      expect(world.reasonOf('Degraded')).to.equal('LeasesOutdated');
      expect(world.cluster.status?.shards).to.include({ total: 6 });
      for (const name of shardLeases()) deleteLease(name);
      await world.settle();
      expect(describeShards()).to.deep.equal(before);
    });

    for (const [origin, splits] of [
      ['from the nodes', undefined],
      ['with their parents', '4096/0,12288/1,2048/0,10240/1'],
    ] as const) {
      it(`begin empty if all nodes restart without Leases (splits known ${origin})`, async () => {
        const snapshot = await splitAfterSnapshot(false);
        const listSlots = () => describeShards().map((one) => [one.firstSlot, one.lastSlot]);
        const before = listSlots();
        restore(snapshot);
        await world.reconcile();
        world.edit(ConfigMap, 'demo-config', ({ metadata, ...rest }) => {
          const annotations = {
            ...metadata.annotations,
            ...(splits && { 'rdb.dev/splits': splits }),
          };
          return { ...rest, metadata: { ...metadata, annotations } };
        });
        for (const name of shardLeases()) deleteLease(name);
        world.kubernetes.nodesAct = true;
        // Without a Lease, a new process only knows the first shards.
        const replicas = [0, 1].map((shard) => ({ ...unknown, shard }));
        for (const node of ['demo-0', 'demo-1', 'demo-2']) {
          world.kubernetes.restartContainer(node);
          const member = world.kubernetes.lastMemberOf(node);
          world.answers.set(node, { ...world.answerOf(node, replicas), ...member });
        }
        await world.settle();
        // The last shard can still be planned if its parent is known.
        const lost = splits === undefined ? '0-5' : '0-4';
        expect(world.condition('Degraded')?.message).to.include(`accept-data-loss=${lost}`);
        world.annotate({ 'rdb.dev/accept-data-loss': lost });
        await world.passMinutes(1);
        expect(listSlots()).to.deep.equal(before);
        expect(world.reasonOf('Ready')).to.equal('Ready');
      });
    }

    it('return after a person has undone volumes that were added before they were known', async () => {
      const snapshot = await splitAfterSnapshot(false);
      const before = describeShards();
      restore(snapshot);
      world.editSpec({ persistence: { mode: 'Log', volumeClaim: {}, whenDeleted: 'Retain' } });
      for (const name of shardLeases()) deleteLease(name);
      await world.settle();
      expect(world.reasonOf('Ready')).to.equal('ConfigurationInvalid');
      world.editSpec({ persistence: undefined });
      await world.settle();
      expect(describeShards()).to.deep.equal(before);
      expect(world.find(resourceTypes.StatefulSet, 'demo')).not.to.equal(undefined);
    });

    it('are not planned again while a node, which can know them, is silent', async () => {
      world.splitsShards = false;
      world.create(twoShards);
      await world.settle();
      world.splitsShards = true;
      world.silent = true;
      await world.settle();
      expect(shardLeases()).to.have.length(2);
    });
  });

  for (const isPrepared of [true, false]) {
    it(`end if the parent is lost ${isPrepared ? 'after' : 'before'} the preparation`, async () => {
      world.create({ shards: 2, replicationFactor: 1 });
      world.kubernetes.nodesSplit = false;
      await world.settle();
      const lost = leaseOf(world.get(resourceTypes.Lease, 'demo-shard-0'));
      const parent = parseShardLease(lost);
      if (!parent.ok) throw new Error(parent.error.message);
      if (isPrepared) prepare(parent.content);
      world.kubernetes.restartContainer(parent.content.leader?.node ?? '');
      await world.settle();
      expect(annotationsOf(newLease)).to.include({ 'rdb.dev/generation': '2' });
      expect(annotationsOf(newLease)).not.to.have.property('rdb.dev/parent');
      expect(annotationsOf('demo-shard-0')).to.include({ 'rdb.dev/generation': '2' });
      expect(world.reasonOf('Available')).to.equal('ShardsLed');
    });
  }

  /** Changes the Lease of the new shard like the leader of its parent. */
  function prepare({ leader, inSync, epoch }: ShardLeaseContent): void {
    const planned = parseShardLease(leaseOf(world.get(resourceTypes.Lease, newLease)));
    if (!planned.ok) throw new Error(planned.error.message);
    const write = formatShardLease({ ...planned.content, leader, inSync, epoch, revision: 2 }, 0);
    world.edit(resourceTypes.Lease, newLease, (object) => ({
      ...object,
      metadata: { ...object.metadata, annotations: write.annotations },
      spec: { ...object.spec, ...write.spec },
    }));
  }

  function deleteLease(name: string): void {
    const object = world.api.objects.get(resourceTypes.Lease, 'default', name);
    if (object !== undefined) world.api.objects.delete(resourceTypes.Lease, object);
  }
});

/** The answer of a node that has no copy of the new shard, and misses its Lease. */
const unknown: ReplicaState = {
  shard: 2,
  leading: false,
  epoch: 0,
  generation: 0,
  lastEpoch: 0,
  lastSequence: 0,
  leaseLost: true,
  revision: 0,
  inSync: [],
};
