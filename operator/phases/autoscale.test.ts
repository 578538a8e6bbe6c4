import { expect } from 'chai';
import { afterEach, beforeEach, describe, it } from 'mocha';
import type { Figures } from '../reconcile-context.ts';
import { World } from '../testing/world.ts';

const autoscaling = { minNodes: 3, maxNodes: 6, targetMemoryPercent: 60, scaleInDelaySeconds: 600 };

describe('autoscaling', () => {
  let world: World;
  beforeEach(async () => {
    world = await World.start();
    // Each test passes its own.
    world.figures = () => undefined;
  });
  afterEach(() => world[Symbol.asyncDispose]());

  /** The figures that nodes with `used` budgets of data in all would give now. */
  function figuresOf(used: number): Figures {
    const nodes = world.cluster.status?.nodes ?? 0;
    const load = { memoryUsed: used / nodes, budgetBytes: 1e9, splitsShards: false, cpuUsed: 0.1 };
    const { shards, replicationFactor } = world.cluster.spec;
    const bytes = (used * 1e9) / shards / replicationFactor;
    const shard = { keys: 1, bytes, operationsPerSecond: 0 };
    return {
      collectedMs: world.nowMs(),
      shards: new Map(Array.from({ length: shards }, (_, index) => [index, shard])),
      nodes: new Map(Array.from({ length: nodes }, (_, index) => [`demo-${index}`, load])),
    };
  }

  /** Lets time pass. Each minute, the operator reconciles, and then the fake Kubernetes acts. */
  async function passMinutes(minutes: number, used: number): Promise<void> {
    for (let minute = 0; minute < minutes; minute++) {
      world.offsetMs += 60_000;
      await world.reconcile({ figures: figuresOf(used) });
      world.kubernetes.act();
      await world.settle();
    }
  }
  const scalingEvents = () =>
    world
      .eventReasons()
      .filter((reason) => /^(Adding|Removing|More)Nodes|^NodesIgnored/.test(reason));

  it('begins with spec.nodes, within its limits', async () => {
    world.create({ nodes: 3, autoscaling: { ...autoscaling, minNodes: 4 } });
    await world.settle();
    expect(world.cluster.status).to.include({ nodes: 4, targetNodes: 4 });
    expect(scalingEvents()).to.deep.equal([]);
  });

  it('adds nodes, and removes them when the load is low again', async () => {
    world.create({ shards: 12, autoscaling });
    await world.settle();
    await passMinutes(5, 2.2);
    expect(world.cluster.status).to.include({ nodes: 4, targetNodes: 4 });
    expect(world.cluster.status?.autoscaling?.lastChange).to.match(
      /^From 3 to 4 nodes: the fullest/,
    );
    expect(scalingEvents()).to.deep.equal(['AddingNodes']);
    await passMinutes(20, 1);
    expect(world.cluster.status).to.include({ nodes: 3, targetNodes: 3 });
    expect(scalingEvents()).to.deep.equal(['AddingNodes', 'RemovingNodes']);
  });

  it('adds and removes a node in each zone, if each zone holds all data', async () => {
    world.create({ shards: 12, replicationFactor: 3, autoscaling });
    await world.settle();
    await passMinutes(15, 2.1);
    expect(world.cluster.status).to.include({ nodes: 6, targetNodes: 6 });
    await passMinutes(20, 1.7);
    expect(world.cluster.status).to.include({ nodes: 6, targetNodes: 6 });
    await passMinutes(20, 1);
    expect(world.cluster.status).to.include({ nodes: 3, targetNodes: 3 });
  });

  it('neither loses nor repeats a decision if the operator restarts', async () => {
    world.create({ shards: 12, autoscaling });
    await world.settle();
    await passMinutes(2, 2.2);
    // The Event is written, but the status is not.
    world.offsetMs += 60_000;
    const before = world.cluster;
    await world.reconcile({ figures: figuresOf(2.2) });
    world.restartOperator();
    await world.settle();
    expect(world.cluster.status?.targetNodes).to.equal(4);
    expect(before.status?.targetNodes).to.be.oneOf([3, 4]);
    expect(scalingEvents()).to.deep.equal(['AddingNodes']);
    await passMinutes(3, 2.2);
    expect(world.cluster.status?.nodes).to.equal(4);
    expect(scalingEvents()).to.deep.equal(['AddingNodes']);
  });

  it('ignores a later change of spec.nodes, and reports that once', async () => {
    world.create({ shards: 12, autoscaling });
    await world.settle();
    world.editSpec({ nodes: 5 });
    await world.settle();
    await passMinutes(2, 1.5);
    expect(world.cluster.status).to.include({ nodes: 3, targetNodes: 3 });
    expect(scalingEvents()).to.deep.equal(['NodesIgnored']);
  });

  it('reports that it needs more nodes than allowed', async () => {
    world.create({ shards: 12, autoscaling: { ...autoscaling, maxNodes: 3 } });
    await world.settle();
    await passMinutes(5, 2.2);
    expect(world.cluster.status?.nodes).to.equal(3);
    expect(scalingEvents()).to.deep.equal(['MoreNodesNeeded']);
  });

  it('adds nodes if there is no room for more copies', async () => {
    world.create({ shards: 12, autoscaling });
    await world.settle();
    await passMinutes(2, 1.7);
    expect(world.cluster.status?.targetNodes).to.equal(3);
    world.editSpec({ replicationFactor: 2 });
    // The first copies take all the room.
    world.figures = () => undefined;
    const full = figuresOf(2.7);
    const shards = new Map(
      [...(full.shards ?? [])].map(([id, one]) => [id, { ...one, bytes: 3e8 }]),
    );
    await world.reconcile({ figures: { ...full, shards } });
    world.offsetMs += 60_000;
    await world.reconcile({ figures: { ...full, shards, collectedMs: world.nowMs() } });
    expect(world.cluster.status?.targetNodes).to.be.above(3);
  });

  it('adds nodes if a rollout waits for copies without room', async () => {
    world.create({ shards: 12, autoscaling });
    await world.settle();
    const full = figuresOf(2.5);
    world.figures = () => ({ ...full, collectedMs: world.nowMs() });
    world.editSpec({ replicationFactor: 2, image: 'rdb.dev/r-db:next' });
    await world.passMinutes(4);
    expect(world.cluster.status?.targetNodes).to.be.above(3);
  });

  it('adds nodes while a rollout waits for the acceptance of a loss', async () => {
    world.create({ nodes: 1, autoscaling: { ...autoscaling, minNodes: 1 } });
    await world.settle();
    world.editSpec({ image: 'rdb.dev/r-db:next' });
    await passMinutes(3, 0.95);
    expect(world.cluster.status?.targetNodes).to.equal(2);
  });

  it('adds nodes after its own scale-in was refused for too few hosts', async () => {
    for (const [ordinal, host] of [0, 1, 0, 2].entries()) {
      world.kubernetes.volumeHosts.set(`demo-${ordinal}`, `host-${host}`);
    }
    const scheduling = { spread: 'Required' } as const;
    world.create({ nodes: 4, shards: 12, replicationFactor: 3, autoscaling, scheduling });
    await world.settle();
    await passMinutes(15, 0.5);
    expect(world.cluster.status).to.include({ nodes: 4, targetNodes: 3 });
    await passMinutes(2, 2.7);
    expect(world.cluster.status?.targetNodes).to.equal(6);
  });

  it('takes back new nodes that can not start if maxNodes is lowered, but no others', async () => {
    world.create({ shards: 12, autoscaling });
    await world.settle();
    world.kubernetes.broken.add('demo-3');
    await passMinutes(5, 2.2);
    expect(world.cluster.status?.targetNodes).to.equal(4);
    world.kubernetes.broken.add('demo-2');
    world.editSpec({ autoscaling: { ...autoscaling, minNodes: 2, maxNodes: 2 } });
    await passMinutes(3, 2.2);
    expect(world.cluster.status?.targetNodes).to.equal(3);
    world.kubernetes.broken.delete('demo-2');
    await passMinutes(3, 2.2);
    expect(world.cluster.status).to.include({ nodes: 3, targetNodes: 3 });
  });

  it('writes nothing at rest', async () => {
    world.create({ shards: 12, autoscaling });
    await world.settle();
    await passMinutes(2, 1.5);
    const writes = world.api.writes.length;
    await passMinutes(3, 1.5);
    expect(world.api.writes).to.have.length(writes);
  });

  for (const work of ['a restore', 'an import']) {
    it(`removes no nodes while ${work} writes to them`, async () => {
      const restore = work === 'a restore' && { restoreFrom: { from: { claimName: 'backups' } } };
      world.create({ nodes: 4, shards: 12, autoscaling, ...restore });
      if (!restore) world.createImport({ server: { name: 'old', key: 'url' } });
      await world.settle();
      await passMinutes(13, 0.5);
      expect(scalingEvents()).to.deep.equal([]);
      world.kubernetes.jobs.endOf = () => ({ succeeds: true, output: '' });
      await passMinutes(2, 0.5);
      expect(scalingEvents()).to.deep.equal(['RemovingNodes']);
    });
  }
});
