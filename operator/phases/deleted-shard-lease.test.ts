import { resourceTypes } from '@r-db/kubernetes/resources.ts';
import type { ReplicaState } from '@r-db/proto/node-replicas.ts';
import { expect } from 'chai';
import { afterEach, beforeEach, describe, it } from 'mocha';
import type { KubernetesObject } from '../kubernetes-objects.ts';
import { annotations, ownedLabels } from '../object-names.ts';
import { World } from '../testing/world.ts';

describe('a deleted shard Lease', () => {
  let world: World;
  beforeEach(async () => {
    world = await World.start();
    world.silent = true;
  });
  afterEach(() => world[Symbol.asyncDispose]());

  let members: ReplicaState['inSync'];
  async function start(replicationFactor: number): Promise<void> {
    world.create({ replicationFactor });
    await world.settle();
    members = world.tools.history.lastKnownShard(world.cluster.metadata.uid, 0)?.inSync ?? [];
  }

  function deleteLease(name: string): void {
    const lease = world.api.objects.get(resourceTypes.Lease, 'default', name);
    if (lease !== undefined) world.api.objects.delete(resourceTypes.Lease, lease);
  }

  const lease = () => world.get(resourceTypes.Lease, 'demo-shard-0');
  const inSync = () => lease().metadata.annotations?.['rdb.dev/in-sync'] ?? '';

  function incarnationOf(node: string): string {
    const name = node.replace('demo-', 'demo-node-');
    const holder = world.get(resourceTypes.Lease, name).spec?.['holderIdentity'];
    return String(holder).split('/')[1] ?? '';
  }

  function answer(node: string, state: Partial<ReplicaState>): void {
    const member = { node, incarnation: incarnationOf(node) };
    const replica: ReplicaState = {
      shard: 0,
      leading: false,
      epoch: 7,
      generation: 3,
      lastEpoch: 7,
      lastSequence: 12,
      leaseLost: true,
      revision: 20,
      inSync: members,
      ...state,
    };
    world.answers.set(node, { ...world.answerOf(node, [replica]), ...member });
  }

  it('is not created again before its node has answered', async () => {
    await start(1);
    deleteLease('demo-shard-0');
    await world.settle();
    expect(world.find(resourceTypes.Lease, 'demo-shard-0')).to.equal(undefined);
    expect(world.condition('Degraded')).to.include({ reason: 'LeasesLost' });
    expect(world.condition('Degraded')?.message).to.contain('demo-0');
    expect(world.reasonOf('Progressing')).to.equal('RestoringShards');
  });

  it('returns with the same leader, at a higher epoch', async () => {
    await start(1);
    deleteLease('demo-shard-0');
    answer('demo-0', { leading: true });
    await world.reconcile();
    const member = `demo-0/${incarnationOf('demo-0')}`;
    expect(lease().spec?.['leaseTransitions']).to.be.above(7);
    expect(lease().spec).to.include({ holderIdentity: member });
    expect(lease().metadata.annotations).to.include({
      'rdb.dev/in-sync': member,
      'rdb.dev/generation': '3',
      'rdb.dev/assignment': 'demo-0',
    });
    expect(world.eventReasons()).to.include('LeaseRecreated');
    await world.settle();
    expect(world.reasonOf('Ready')).to.equal('Ready');
  });

  it('returns empty, at the next generation, if its node has no copy', async () => {
    await start(1);
    deleteLease('demo-shard-0');
    answer('demo-0', { generation: 0, inSync: [] });
    await world.reconcile();
    expect(inSync()).to.equal('');
    expect(lease().metadata.annotations).to.include({ 'rdb.dev/generation': '2' });
    expect(lease().spec?.['leaseTransitions']).to.be.above(7);
  });

  it('waits for every assigned node, and for no other', async () => {
    await start(2);
    deleteLease('demo-shard-0');
    answer('demo-0', { leading: true });
    await world.reconcile();
    expect(world.find(resourceTypes.Lease, 'demo-shard-0')).to.equal(undefined);
    expect(world.condition('Degraded')?.message).to.match(/waiting for demo-2$/);
    answer('demo-2', {});
    await world.reconcile();
    expect(
      inSync()
        .split(',')
        .map((text) => text.split('/')[0]),
    ).to.deep.equal(['demo-0', 'demo-2']);
  });

  it('waits for all nodes if a new operator does not know the assignment', async () => {
    await start(2);
    members = [...members, { node: 'demo-1', incarnation: incarnationOf('demo-1') }];
    deleteLease('demo-shard-0');
    world.restartOperator();
    answer('demo-0', { leading: true });
    answer('demo-1', {});
    await world.reconcile();
    expect(world.condition('Degraded')?.message).to.match(/waiting for demo-2$/);
    answer('demo-2', { generation: 0 });
    await world.reconcile();
    expect(lease().metadata.annotations?.['rdb.dev/assignment']).to.equal('demo-0,demo-1');
  });

  it('keeps the data of a member that is no longer assigned', async () => {
    await start(1);
    world.editSpec({ paused: true });
    world.edit(resourceTypes.Lease, 'demo-shard-0', ({ metadata, ...rest }) => {
      const texts = { ...metadata.annotations, 'rdb.dev/assignment': 'demo-9' };
      return { ...rest, metadata: { ...metadata, annotations: texts } };
    });
    await world.reconcile();
    deleteLease('demo-shard-0');
    world.editSpec({ paused: false });
    answer('demo-0', { leading: true });
    await world.reconcile();
    expect(inSync()).to.equal(`demo-0/${incarnationOf('demo-0')}`);
  });

  it('does not wait for a node whose pod has no host', async () => {
    await start(1);
    for (const host of world.kubernetes.zones.keys()) world.kubernetes.fullHosts.add(host);
    world.kubernetes.broken.add('demo-3');
    world.editSpec({ nodes: 4 });
    await world.settle();
    deleteLease('demo-shard-0');
    world.restartOperator();
    answer('demo-0', { leading: true });
    for (const node of ['demo-1', 'demo-2']) answer(node, { generation: 0 });
    await world.reconcile();
    expect(inSync()).to.equal(`demo-0/${incarnationOf('demo-0')}`);
  });

  it('keeps a rollout from a pod that is not ready, until its process has ended', async () => {
    await start(1);
    const readUid = () => world.find(resourceTypes.Pod, 'demo-0')?.metadata.uid;
    const uid = readUid();
    world.kubernetes.breakPod('demo-0');
    deleteLease('demo-shard-0');
    deleteLease('demo-shard-1');
    world.editSpec({ image: 'r-db:next' });
    await world.settle();
    expect(readUid()).to.equal(uid);
    const containerStatuses = [
      { name: 'node', state: { waiting: { reason: 'CrashLoopBackOff' } } },
    ];
    const crash = (pod: KubernetesObject) => ({
      ...pod,
      status: { ...pod.status, containerStatuses },
    });
    world.edit(resourceTypes.Pod, 'demo-0', crash, 'status');
    await world.settle();
    expect(readUid()).not.to.equal(uid);
  });

  it('keeps a pod that has not answered, although lost shards wait for first volumes', async () => {
    await start(1);
    const readUid = () => world.find(resourceTypes.Pod, 'demo-0')?.metadata.uid;
    const uid = readUid();
    deleteLease('demo-shard-0');
    deleteLease('demo-shard-1');
    world.kubernetes.restartContainer('demo-1');
    world.api.objects.create(resourceTypes.PersistentVolumeClaim, 'default', {
      metadata: { name: 'data-demo-1', labels: ownedLabels('demo', 'node') },
      spec: { resources: { requests: { storage: '3Gi' } } },
    });
    world.editSpec({ persistence: { mode: 'Log', volumeClaim: {}, whenDeleted: 'Retain' } });
    await world.passMinutes(1);
    expect(readUid()).to.equal(uid);
  });

  it('ignores answers of another cluster or another node', async () => {
    await start(1);
    deleteLease('demo-shard-0');
    answer('demo-0', { leading: true });
    const good = world.answers.get('demo-0');
    answer('demo-0', { leading: true, leaseLost: false });
    await world.reconcile();
    expect(world.find(resourceTypes.Lease, 'demo-shard-0')).to.equal(undefined);
    for (const other of [{ clusterId: 'other' }, { node: 'demo-1' }]) {
      if (good !== undefined) world.answers.set('demo-0', { ...good, ...other });
      await world.reconcile();
      expect(world.find(resourceTypes.Lease, 'demo-shard-0')).to.equal(undefined);
    }
  });

  it('waits for a person if no member of the in-sync set is left, under Hold', async () => {
    await start(2);
    deleteLease('demo-shard-0');
    const gone = [{ node: 'demo-0', incarnation: 'e'.repeat(16) }];
    answer('demo-0', { generation: 0, inSync: gone });
    answer('demo-2', { inSync: gone });
    await world.settle();
    expect(world.find(resourceTypes.Lease, 'demo-shard-0')).to.equal(undefined);
    expect(world.condition('Degraded')?.reason).to.equal('DataLossHeld');
    world.annotate({ [annotations.acceptDataLoss]: '0' });
    await world.reconcile();
    expect(inSync()).to.equal('');
    expect(lease().metadata.annotations).to.include({ 'rdb.dev/generation': '4' });
  });
});
