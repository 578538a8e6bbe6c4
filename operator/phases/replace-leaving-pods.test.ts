import { resourceTypes } from '@r-db/kubernetes/resources.ts';
import { expect } from 'chai';
import { afterEach, beforeEach, describe, it } from 'mocha';
import { limits } from '../limits.ts';
import { observeCluster } from '../observe-cluster.ts';
import { containerImage } from '../plan/node-image.ts';
import { isReady } from '../plan/pod-health.ts';
import { ledShards } from '../plan/serving-copies.ts';
import type { RDbClusterSpec } from '../rdbcluster.ts';
import { World } from '../testing/world.ts';

const image = 'rdb.dev/r-db:next';
const persistence = { mode: 'Log', volumeClaim: {}, whenDeleted: 'Retain' } as const;
/** Volumes need memory. With the same limit, the operator would refuse them in a full cluster. */
const resources = { limits: { memory: '1100Mi' } };

describe('a new template while nodes leave', () => {
  let world: World;
  beforeEach(async () => {
    world = await World.start();
  });
  afterEach(() => world[Symbol.asyncDispose]());

  const listPods = () => world.list(resourceTypes.Pod);
  const listOutdated = () =>
    listPods().flatMap(({ spec, metadata }) =>
      containerImage(spec) === image ? [] : metadata.name,
    );
  const countReplaced = () => world.eventReasons().filter((one) => one === 'ReplacingNode').length;

  async function refuseScaleIn(spec: Partial<RDbClusterSpec>, shardMiB: number, nodes = 2) {
    for (let shard = 0; shard < 8; shard++) world.loads.set(shard, { bytes: shardMiB * 1024 ** 2 });
    world.create({ nodes: 4, shards: 8, ...spec });
    await world.settle();
    world.editSpec({ nodes });
    await world.settle();
    expect(world.reasonOf('ConfigurationValid')).to.equal('NotEnoughRoom');
  }

  /** Checks the status after each step, and the data at the end. */
  async function rollOut(change: Partial<RDbClusterSpec> = {}) {
    world.editSpec({ image, ...change });
    for (let round = 0, version = -1; version !== world.api.objects.version; round++) {
      expect(round).to.be.below(150);
      version = world.api.objects.version;
      const before = listPods();
      const observed = await observeCluster(world.view, world.cluster);
      await world.reconcile();
      // The watch of a real operator shows that the process of a deleted pod has ended.
      for (const { name, uid = '' } of before.map(({ metadata }) => metadata)) {
        if (world.find(resourceTypes.Pod, name) !== undefined) continue;
        expect(ledShards(observed).size, `led before ${name} ends`).to.equal(observed.shardCount);
        world.tools.history.recordEndedPod(uid);
      }
      if (round > 0 && listOutdated().length > 0) {
        expect(world.condition('Ready')?.status).to.equal('False');
        expect(world.condition('Progressing')?.status).to.equal('True');
        expect(world.cluster.status?.image).not.to.equal(image);
      }
      if (world.cluster.spec.replicationFactor === 1) {
        expect(world.condition('Progressing')?.message).not.to.contain('lower replicationFactor');
      }
      world.kubernetes.act();
    }
    expect(listOutdated()).to.deep.equal([]);
    expect(world.reasonOf('Ready')).to.equal('Ready');
    expect(world.kubernetes.copies.losses).to.deep.equal([]);
    if (world.cluster.spec.persistence !== undefined) return;
    for (const { metadata } of world.list(resourceTypes.Lease)) {
      expect(metadata.annotations?.['rdb.dev/generation'] ?? '1').to.equal('1');
    }
  }

  for (const [name, spec, shardMiB, nodes, change] of [
    ['two copies', { replicationFactor: 2 }, 200, 2, {}],
    ['new volumes', { replicationFactor: 2 }, 200, 2, { persistence, resources }],
    ['one copy on full nodes with volumes', { persistence }, 400, 2, {}],
    ['one copy that fits on leaving nodes', {}, 250, 2, {}],
    ['one copy and one staying node', {}, 250, 1, {}],
  ] as const) {
    it(`reaches all pods of a refused scale-in with ${name}`, async () => {
      await refuseScaleIn(spec, shardMiB, nodes);
      await rollOut(change);
      expect(world.reasonOf('ConfigurationValid')).to.equal('NotEnoughRoom');
      expect(world.reasonOf('Progressing')).to.equal('Blocked');
    });
  }

  it('asks before it ends an only copy that fits nowhere', async () => {
    await refuseScaleIn({}, 400);
    world.editSpec({ image });
    await world.settle();
    expect(countReplaced()).to.equal(0);
    expect(world.reasonOf('Ready')).to.equal('AwaitingDataLossAcceptance');
    expect(world.condition('Ready')?.message).to.contain('demo-3');
  });

  for (const spec of [{}, { persistence }]) {
    const volumes = 'persistence' in spec ? 'with volumes' : 'without volumes';
    it(`waits some time for the room of a leaving pod that restarts, ${volumes}`, async () => {
      await refuseScaleIn(spec, 250);
      world.editSpec({ image });
      for (let round = 0; listOutdated().includes('demo-2'); round++) {
        expect(round).to.be.below(100);
        world.kubernetes.act();
        await world.reconcile();
      }
      world.kubernetes.broken.add('demo-2');
      await world.settle();
      expect(listOutdated()).to.deep.equal(['demo-3']);
      expect(world.reasonOf('Ready')).to.equal('ReplacingNodes');
      world.offsetMs += limits.restartingPodAwaitedMs;
      await world.settle();
      if ('persistence' in spec) expect(listOutdated()).to.deep.equal([]);
      else expect(world.reasonOf('Ready')).to.equal('AwaitingDataLossAcceptance');
    });
  }

  it('is progressing until the last pod is ready and in sync', async () => {
    await refuseScaleIn({ replicationFactor: 2 }, 200);
    world.kubernetes.broken.add('demo-3');
    world.kubernetes.stuck.add('demo-3');
    world.kubernetes.deletePod('demo-3');
    await world.settle();
    expect(world.reasonOf('Progressing')).to.equal('StartingNodes');
    world.kubernetes.broken.clear();
    await world.settle();
    expect(listPods().every(isReady)).to.equal(true);
    expect(world.reasonOf('Progressing')).to.equal('CatchingUp');
  });

  it('reaches a pod that stays for another reason after a while', async () => {
    world.create({ nodes: 4, replicationFactor: 2 });
    await world.settle();
    const replica = {
      ...{ shard: 5, leading: false, epoch: 1, generation: 1, lastEpoch: 1, lastSequence: 1 },
      ...{ leaseLost: false, revision: 1, inSync: [] },
    };
    world.answers.set('demo-3', world.answerOf('demo-3', [replica]));
    world.editSpec({ nodes: 2, image });
    await world.settle(100);
    expect(listOutdated()).to.deep.equal(['demo-2', 'demo-3']);
    expect(world.reasonOf('Ready')).to.equal('ReplacingNodes');
    world.offsetMs += limits.leavingPodSparedMs;
    await rollOut();
  });

  for (const replicationFactor of [1, 2]) {
    it(`restarts no pod that leaves soon, with replicationFactor ${replicationFactor}`, async () => {
      const rebalance = { mode: 'Automatic', maxConcurrentMoves: 1 } as const;
      world.create({ nodes: 5, shards: 10, replicationFactor, rebalance });
      await world.settle();
      await rollOut({ nodes: 2 });
      expect(countReplaced()).to.equal(2);
    });
  }
});

describe('a drain with one copy in a refused scale-in', () => {
  for (const [nodes, ordinal] of [
    [1, 1],
    [2, 2],
  ] as const) {
    it(`moves the data of a leaving pod first, with nodes: ${nodes}`, async () => {
      await using world = await World.start();
      const readBudget = () => world.list(resourceTypes.PodDisruptionBudget)[0]?.spec;
      for (let shard = 0; shard < 8; shard++) world.loads.set(shard, { bytes: 250 * 1024 ** 2 });
      world.create({ nodes: 4, shards: 8 });
      await world.settle();
      world.editSpec({ nodes });
      await world.settle();
      expect(readBudget()?.['maxUnavailable']).to.equal(0);
      world.kubernetes.cordonedHosts.add(`host-${ordinal}`);
      await world.reconcile();
      expect(world.reasonOf('Evictable')).to.equal('MovingData');
      await world.settle();
      expect(readBudget()).to.deep.nested.include({
        maxUnavailable: 0,
        'selector.matchExpressions[0].values': [`demo-${ordinal}`],
      });
    });
  }
});
