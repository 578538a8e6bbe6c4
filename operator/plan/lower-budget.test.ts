import { resourceTypes } from '@r-db/kubernetes/resources.ts';
import { limits as nodeLimits } from '@r-db/node/replication/limits.ts';
import { expect } from 'chai';
import { afterEach, beforeEach, describe, it } from 'mocha';
import type { RDbClusterSpec } from '../rdbcluster.ts';
import type { Figures } from '../reconcile-context.ts';
import { World } from '../testing/world.ts';

const mebibyte = 1024 ** 2;
const withLimit = (memory: string) => ({ resources: { limits: { memory } } });

describe('a spec that leaves less memory for data', () => {
  let world: World;
  beforeEach(async () => {
    world = await World.start();
  });
  afterEach(() => world[Symbol.asyncDispose]());

  /** Each of three nodes has all data. They have 491 MiB for it. */
  async function fillCluster(
    dataMebibytes: number,
    spec: Partial<RDbClusterSpec> = {},
  ): Promise<void> {
    world.create({ shards: 6, replicationFactor: 3, threads: 1, ...withLimit('1Gi'), ...spec });
    world.budgetBytes = 491.9 * mebibyte - nodeLimits.followerFreeBytesMin;
    const bytes = (dataMebibytes * mebibyte) / 6;
    for (let shard = 0; shard < 6; shard++) world.loads.set(shard, { bytes });
    await world.settle();
  }

  const readTemplate = () => world.get(resourceTypes.StatefulSet, 'demo').spec?.['template'];

  /** Returns whether the StatefulSet has got another template. */
  async function applyChange(change: Partial<RDbClusterSpec>): Promise<boolean> {
    const before = JSON.stringify(readTemplate());
    world.editSpec(change);
    await world.reconcile();
    return JSON.stringify(readTemplate()) !== before;
  }

  const changes: Readonly<Record<string, Partial<RDbClusterSpec>>> = {
    'a lower limit': withLimit('768Mi'),
    'a lower percentage': { memory: { budgetPercent: 30, whenFull: 'Refuse' } },
    'more threads': { threads: 3 },
    'larger scripts': { scriptLimitFactor: 2 },
  };
  for (const [name, change] of Object.entries(changes)) {
    it(`is refused until the data fits: ${name}`, async () => {
      await fillCluster(450);
      expect(await applyChange(change)).to.equal(false);
      await world.settle();
      expect(world.eventReasons()).not.to.include('ReplacingNode');
      expect(world.reasonOf('Ready')).to.equal('ConfigurationInvalid');
      expect(world.condition('Progressing')?.message).to.contain('the data needs 482Mi');
      expect(world.condition('ConfigurationValid')?.message).to.match(
        /from 491Mi to \d+Mi, and the data needs 482Mi: raise/,
      );
      world.loads.clear();
      await world.settle(100);
      expect(world.eventReasons()).to.include('ReplacingNode');
      expect(world.reasonOf('Ready')).to.equal('Ready');
    });
  }

  it('is refused if the data has grown since the last measurement', async () => {
    await fillCluster(450);
    const before = readTemplate();
    const current = world.figures();
    world.loads.clear();
    world.editSpec(withLimit('768Mi'));
    await world.reconcile({ figures: world.figures(), measure: async () => current });
    expect(readTemplate()).to.deep.equal(before);
    expect(world.condition('ConfigurationValid')?.message).to.contain('the data needs 482Mi');
  });

  const harmless: Readonly<Record<string, Partial<RDbClusterSpec>>> = {
    'more nodes': { nodes: 6 },
    'fewer copies': { replicationFactor: 2 },
    eviction: { memory: { budgetPercent: 75, whenFull: 'EvictLRU' } },
  };
  for (const [name, change] of Object.entries(harmless)) {
    it(`is applied together with ${name}`, async () => {
      await fillCluster(400);
      expect(await applyChange({ ...withLimit('768Mi'), ...change })).to.equal(true);
    });
  }

  it('counts leaving nodes only if the data must stay on them', async () => {
    await fillCluster(600);
    world.editSpec({ replicationFactor: 1 });
    await world.settle();
    expect(await applyChange({ ...withLimit('768Mi'), nodes: 2 })).to.equal(false);
    expect(await applyChange({ nodes: 1 })).to.equal(true);
  });

  it('can undo a higher limit that has not reached all pods, also in a full cluster', async () => {
    await fillCluster(483);
    expect(await applyChange(withLimit('64Gi'))).to.equal(true);
    expect(await applyChange(withLimit('1Gi'))).to.equal(true);
  });

  const gaps: Readonly<Record<string, (whole: Figures) => Partial<Figures>>> = {
    'shards have no leader': ({ shards = new Map() }) => ({
      shards: new Map([...shards].slice(2)),
      estimatedBytes: new Map([...shards].map(([shard, { bytes }]) => [shard, bytes])),
    }),
    'one node is silent': ({ nodes }) => ({
      shards: undefined,
      nodes: new Map([...nodes].slice(1)),
    }),
    'all nodes are silent': () => ({ shards: undefined, nodes: new Map() }),
  };
  for (const [name, makeGap] of Object.entries(gaps)) {
    it(`stays refused while ${name}`, async () => {
      await fillCluster(400);
      const before = readTemplate();
      world.editSpec(withLimit('768Mi'));
      const whole = world.figures() ?? expect.fail();
      await world.reconcile({ figures: { ...whole, ...makeGap(whole) } });
      expect(readTemplate()).to.deep.equal(before);
    });
  }

  it('is refused with the numbers although a new pod has not answered yet', async () => {
    await fillCluster(450);
    world.editSpec(withLimit('768Mi'));
    const whole = world.figures() ?? expect.fail();
    await world.reconcile({ figures: { ...whole, nodes: new Map([...whole.nodes].slice(1)) } });
    expect(world.condition('ConfigurationValid')?.message).to.include('the data needs 482Mi');
  });

  /** Returns whether a refused limit, or a slightly higher one, is applied while no pod is ready. */
  async function applyDuringRestart(): Promise<boolean> {
    for (const { metadata } of world.list(resourceTypes.Pod)) {
      world.edit(resourceTypes.Pod, metadata.name, (pod) => ({ ...pod, status: {} }), 'status');
    }
    expect(await applyChange(withLimit('768Mi'))).to.equal(false);
    const before = JSON.stringify(readTemplate());
    await world.reconcile({ figures: undefined });
    for (const limit of ['768Mi', '800Mi']) {
      world.editSpec(withLimit(limit));
      await world.reconcile({ figures: { collectedMs: 0, shards: undefined, nodes: new Map() } });
    }
    return JSON.stringify(readTemplate()) !== before;
  }

  it('stays refused while the operator and all pods with volumes restart', async () => {
    const persistence = { mode: 'Log', volumeClaim: {}, whenDeleted: 'Retain' } as const;
    await fillCluster(450, { persistence });
    expect(await applyDuringRestart()).to.equal(false);
  });

  it('is applied once all pods without volumes have ended', async () => {
    await fillCluster(450);
    expect(await applyDuringRestart()).to.equal(true);
  });

  it('can undo a higher limit although no node answers', async () => {
    await fillCluster(1);
    const before = readTemplate();
    await applyChange(withLimit('64Gi'));
    world.editSpec(withLimit('1Gi'));
    await world.reconcile({ figures: { collectedMs: 0, shards: undefined, nodes: new Map() } });
    expect(readTemplate()).to.deep.equal(before);
  });

  it('waits until a new operator has measured the data', async () => {
    await fillCluster(10);
    world.restartOperator();
    world.editSpec(withLimit('768Mi'));
    await world.reconcile({ figures: undefined });
    expect(world.condition('ConfigurationValid')?.message).to.include('has not measured');
    const { uid = '' } = world.get(resourceTypes.RDbCluster, 'demo').metadata;
    expect(world.tools.history.knownPeerSecret(uid), 'the key to measure with').to.be.an('object');
    expect(await applyChange({})).to.equal(true);
  });
});
