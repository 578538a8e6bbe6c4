/** A shard has moved, all pods have restarted, and its old Lease is restored. The new node starts a moment later. */
import { resourceTypes } from '@r-db/kubernetes/resources.ts';
import { expect } from 'chai';
import { afterEach, beforeEach, describe, it } from 'mocha';
import { parsedShardLease } from '../parsed-leases.ts';
import { defaultSpec, World } from '../testing/world.ts';

const { Lease } = resourceTypes;
const name = 'demo-shard-0';
const nodes = ['demo-0', 'demo-1', 'demo-2'];
const persistence = { mode: 'Log', volumeClaim: {}, whenDeleted: 'Retain' } as const;

describe('a stored shard that has moved since its restored Lease', () => {
  let world: World;
  beforeEach(async () => {
    world = await World.start();
  });
  afterEach(() => world[Symbol.asyncDispose]());

  async function restoreAfterMove(totalLoss: 'Hold' | 'Reset', replicationFactor: number) {
    const failover = { ...defaultSpec.failover, totalLoss };
    world.create({ shards: 1, replicationFactor, persistence, failover });
    await world.settle();
    const { kubernetes } = world;
    const saved = world.get(Lease, name);
    const [old = []] = world.listInSync();
    const target = nodes.find((node) => !old.includes(node)) ?? '';
    world.edit(Lease, name, (lease) => {
      const annotations = { ...lease.metadata.annotations, 'rdb.dev/assignment': target };
      return { ...lease, metadata: { ...lease.metadata, annotations } };
    });
    for (let write = 0; write < 10; write++) kubernetes.act();
    expect(world.listInSync()).to.deep.equal([[target]]);
    const parsed = parsedShardLease(world.get(Lease, name)).content;
    if (!parsed.ok) throw new Error('the Lease is invalid');
    for (const node of nodes) kubernetes.breakPod(node);
    const start = (node: string): void => {
      kubernetes.broken.delete(node);
      kubernetes.restartContainer(node);
    };
    world.edit(Lease, name, (lease) => ({
      ...{ ...lease, spec: saved.spec },
      metadata: { ...lease.metadata, annotations: saved.metadata.annotations },
    }));
    return { old, target, start, moved: parsed.content };
  }

  for (const [isDeleted, isLate] of [
    [false, true],
    [true, false],
    [true, true],
  ]) {
    it(`keeps its data with Reset (Lease deleted: ${isDeleted}, new node late: ${isLate})`, async () => {
      const { old, target, start } = await restoreAfterMove('Reset', 1);
      const { kubernetes } = world;
      // The leader has released the old copy.
      for (const node of old) kubernetes.copies.deleteVolume(node);
      // Only the operator decides here.
      kubernetes.nodesAct = false;
      for (const node of nodes) if (node !== target || !isLate) start(node);
      if (!isDeleted || isLate) await world.reconcile();
      if (isDeleted) world.api.objects.delete(Lease, world.get(Lease, name) as never);
      await world.settle();
      world.offsetMs += 5_000;
      if (isLate) start(target);
      await world.passMinutes(2);
      kubernetes.nodesAct = true;
      await world.passMinutes(1);
      expect(kubernetes.copies.losses, world.eventReasons().join()).to.deep.equal([]);
      expect(world.eventReasons()).to.include('ShardsRecovered');
    });
  }

  it('keeps its data with Reset if its Lease is deleted while the new node reads its volume', async () => {
    const { old, target, start } = await restoreAfterMove('Reset', 1);
    const { kubernetes, tools } = world;
    for (const node of old) kubernetes.copies.deleteVolume(node);
    kubernetes.nodesAct = false;
    const fetchReplicas: typeof tools.fetchReplicas = async (asked) => {
      const answer = await tools.fetchReplicas(asked);
      if (asked.node !== target || answer === undefined) return answer;
      return { ...answer, replicas: answer.replicas.map(({ storedCopy: _, ...one }) => one) };
    };
    world.tools = { ...tools, fetchReplicas };
    for (const node of nodes) start(node);
    await world.reconcile();
    world.api.objects.delete(Lease, world.get(Lease, name) as never);
    await world.settle();
    world.tools = tools;
    await world.passMinutes(2);
    kubernetes.nodesAct = true;
    await world.passMinutes(1);
    expect(kubernetes.copies.losses, world.eventReasons().join()).to.deep.equal([]);
  });

  for (const totalLoss of ['Hold', 'Reset'] as const) {
    it(`waits with ${totalLoss} while a changed Secret keeps the new node away`, async () => {
      const { old, target, start } = await restoreAfterMove(totalLoss, 1);
      const { kubernetes } = world;
      for (const node of old) kubernetes.copies.deleteVolume(node);
      kubernetes.nodesAct = false;
      for (const node of nodes) if (node !== target) start(node);
      const { data } = world.get(resourceTypes.Secret, 'demo-peers');
      const seed = Buffer.from('ee'.repeat(8)).toString('base64');
      world.edit(resourceTypes.Secret, 'demo-peers', (secret) => ({
        ...secret,
        data: { ...secret.data, RDB_HASH_SEED: seed },
      }));
      await world.passMinutes(12);
      expect(world.get(Lease, name).metadata.annotations?.['rdb.dev/generation']).to.equal('1');
      const message = world.condition('Degraded')?.message ?? '';
      expect(message.includes('Reset applies again'), message).to.equal(totalLoss === 'Reset');

      // Kubernetes waits for up to five minutes before it starts a crashed container again.
      world.edit(resourceTypes.Secret, 'demo-peers', (secret) => ({ ...secret, data }));
      await world.passMinutes(5);
      expect(world.get(Lease, name).metadata.annotations?.['rdb.dev/generation']).to.equal('1');
    });
  }

  it('keeps its volume if the cluster wakes with fewer nodes, and its new node has no Lease', async () => {
    const { target } = await restoreAfterMove('Hold', 1);
    world.editSpec({ hibernate: true });
    await world.settle();
    for (const node of ['demo-node-1', 'demo-node-2']) {
      world.api.objects.delete(Lease, world.get(Lease, node) as never);
    }
    world.editSpec({ hibernate: false, nodes: 1 });
    await world.passMinutes(1);
    expect(target).to.equal('demo-1');
    expect(world.eventReasons()).not.to.include('VolumeDeleted');
  });

  for (const isLate of [false, true]) {
    it(`keeps its data with Hold, if one old member has kept its copy (new node late: ${isLate})`, async () => {
      const { old, target, start } = await restoreAfterMove('Hold', 2);
      const { kubernetes } = world;
      // The first old member was released. The second one was away, and has kept its copy.
      kubernetes.copies.deleteVolume(old[0] ?? '');
      for (const node of nodes) if (node !== target || !isLate) start(node);
      await world.settle();
      world.offsetMs += 5_000;
      if (isLate) start(target);
      await world.passMinutes(2);
      expect(kubernetes.copies.losses, world.eventReasons().join()).to.deep.equal([]);
    });
  }

  for (const operator of ['has restarted', 'has seen the later Lease']) {
    it(`waits for the new node if all old members have their copies, and the operator ${operator}`, async () => {
      const { target, start, moved } = await restoreAfterMove('Hold', 2);
      if (operator === 'has restarted') world.restartOperator();
      else world.tools.history.recordShard(world.cluster.metadata.uid, 0, moved);
      for (const node of nodes) if (node !== target) start(node);
      await world.settle();
      expect(world.reasonOf('Progressing')).to.equal('AwaitingVolumes');
      world.offsetMs += 40_000;
      await world.settle();
      start(target);
      await world.passMinutes(2);
      expect(world.kubernetes.copies.losses, world.eventReasons().join()).to.deep.equal([]);
    });
  }
});
