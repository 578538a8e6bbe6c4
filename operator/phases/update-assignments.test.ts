import { resourceTypes } from '@r-db/kubernetes/resources.ts';
import { expect } from 'chai';
import { afterEach, beforeEach, describe, it } from 'mocha';
import { limits } from '../limits.ts';
import { World } from '../testing/world.ts';

describe('the assignment of a running cluster', () => {
  let world: World;
  beforeEach(async () => {
    world = await World.start();
  });
  afterEach(() => world[Symbol.asyncDispose]());

  const shardNames = [0, 1, 2, 3, 4, 5].map((shard) => `demo-shard-${shard}`);

  function annotation(lease: string, name: string): string {
    return world.get(resourceTypes.Lease, lease).metadata.annotations?.[`rdb.dev/${name}`] ?? '';
  }

  const assignments = () => shardNames.map((name) => annotation(name, 'assignment').split(','));
  const leaders = () =>
    shardNames.map((name) => String(world.get(resourceTypes.Lease, name).spec?.['holderIdentity']));
  const members = () =>
    shardNames.map((name) => annotation(name, 'in-sync').split(',').length).join('');

  function editAnnotation(lease: string, name: string, text: string): void {
    world.edit(resourceTypes.Lease, lease, (object) => ({
      ...object,
      metadata: {
        ...object.metadata,
        annotations: { ...object.metadata.annotations, [`rdb.dev/${name}`]: text },
      },
    }));
  }

  const minInSync = () =>
    world.get(resourceTypes.ConfigMap, 'demo-config').data?.['RDB_MIN_IN_SYNC_REPLICAS'];

  it('has the wanted number of copies, and distributes the leaders', async () => {
    world.create({ replicationFactor: 3 });
    await world.settle();
    expect(world.reasonOf('Ready')).to.equal('Ready');
    expect(world.reasonOf('InSync')).to.equal('AllInSync');
    expect(assignments().every((nodes) => new Set(nodes).size === 3)).to.equal(true);
    expect(
      assignments()
        .map(([first]) => first?.slice(-1))
        .join(''),
    ).to.equal('001122');
    expect(world.cluster.status).to.deep.include({ minInSyncReplicas: 2, totalLoss: 'Hold' });
    expect(world.cluster.status?.shards).to.include({ inSync: 6, underReplicated: 0 });
  });

  for (const revision of [Number.MAX_SAFE_INTEGER - 1, Number.MAX_SAFE_INTEGER]) {
    it(`reports a Lease that has or reaches the last revision, from ${revision}`, async () => {
      world.create();
      await world.settle();
      editAnnotation('demo-shard-0', 'revision', String(revision));
      editAnnotation('demo-shard-0', 'assignment', 'demo-0,demo-9');
      await world.reconcile();
      await world.reconcile();
      expect(world.reasonOf('Degraded')).to.equal('LeasesUnreadable');
      expect(world.condition('Degraded')?.message).to.match(/demo-shard-0.*rdb.dev\/revision/);
    });
  }

  it('gets more copies while it serves, and raises minInSyncReplicas when they are in sync', async () => {
    world.create({ rebalance: { mode: 'Automatic', maxConcurrentMoves: 6 } });
    await world.settle();
    const before = leaders();
    const pods = world.list(resourceTypes.Pod).map(({ metadata }) => metadata.uid);
    world.kubernetes.stuck.add('demo-2');
    world.editSpec({ replicationFactor: 3, minInSyncReplicas: 3 });
    await world.settle();
    expect(members()).to.equal('222233');
    expect(minInSync()).to.equal('1');
    expect(world.cluster.status).to.deep.include({ minInSyncReplicas: 1, totalLoss: 'Hold' });
    expect(world.reasonOf('InSync')).to.equal('ReplicasOutOfSync');
    world.kubernetes.stuck.clear();
    await world.settle();
    expect(members()).to.equal('333333');
    expect(minInSync()).to.equal('3');
    expect(leaders()).to.deep.equal(before);
    expect(world.list(resourceTypes.Pod).map(({ metadata }) => metadata.uid)).to.deep.equal(pods);
    expect(world.reasonOf('Ready')).to.equal('Ready');
  });

  it('gets fewer copies, keeps the leader, and waits until the others are in sync', async () => {
    world.create({ replicationFactor: 3 });
    await world.settle();
    const before = leaders();
    world.editSpec({ replicationFactor: 1 });
    await world.settle();
    expect(members()).to.equal('111111');
    expect(leaders()).to.deep.equal(before);
    expect(minInSync()).to.equal('1');
    expect(world.reasonOf('Balanced')).to.equal('Balanced');
    expect(world.reasonOf('Ready')).to.equal('Ready');
  });

  it('changes only for shards with a serving leader', async () => {
    world.create({ rebalance: { mode: 'Automatic', maxConcurrentMoves: 6 } });
    await world.settle();
    world.kubernetes.removePod('demo-1');
    world.kubernetes.nodesAct = false;
    world.editSpec({ replicationFactor: 2 });
    await world.reconcile();
    expect(assignments().map(({ length }) => length)).to.deep.equal([2, 2, 1, 1, 2, 2]);
  });

  it('is repaired if somebody made it invalid, and reported', async () => {
    world.create({ replicationFactor: 2 });
    await world.settle();
    const [first, second] = assignments();
    editAnnotation('demo-shard-0', 'assignment', '!?');
    editAnnotation('demo-shard-1', 'assignment', 'demo-0,other-7');
    const revision = Number(annotation('demo-shard-0', 'revision'));
    world.restartOperator();
    await world.settle();
    expect(assignments()[0]?.toSorted()).to.deep.equal(first?.toSorted());
    expect(assignments()[1]?.[0]).to.equal(second?.[0]);
    expect(assignments()[1]).to.have.length(2);
    expect(Number(annotation('demo-shard-0', 'revision'))).to.equal(revision + 1);
    expect(world.reasonOf('Degraded')).to.equal('NoFault');
    const events = world.eventReasons().filter((reason) => reason === 'AssignmentRepaired');
    expect(events).to.have.length(2);
  });

  it('keeps an order that a person chose, unless the operator balances', async () => {
    world.create({
      replicationFactor: 2,
      rebalance: { mode: 'Disabled', maxConcurrentMoves: 4 },
    });
    await world.settle();
    const [nodes = []] = assignments();
    editAnnotation('demo-shard-0', 'assignment', nodes.toReversed().join(','));
    await world.settle();
    expect(assignments()[0]).to.deep.equal(nodes.toReversed());
    expect(leaders()[0]).to.contain(nodes[1]);
  });

  it('puts copies on other hosts once the hosts of the pods are known', async () => {
    world.kubernetes.zones.clear();
    for (const host of ['host-0', 'host-1']) world.kubernetes.zones.set(host, host);
    world.kubernetes.nodesAct = false;
    world.create({ nodes: 4, replicationFactor: 2 });
    await world.settle();
    world.kubernetes.nodesAct = true;
    await world.settle();
    for (const nodes of assignments()) {
      const hosts = nodes.map((node) => Number(node.slice(-1)) % 2);
      expect(new Set(hosts).size, nodes.join()).to.equal(2);
    }
  });

  it('puts copies into other zones once those are known', async () => {
    world.kubernetes.zones.clear();
    for (const host of [0, 1, 2, 3]) {
      world.kubernetes.zones.set(`host-${host}`, host < 2 ? 'east' : 'west');
    }
    world.kubernetes.nodesAct = false;
    world.create({ nodes: 4, replicationFactor: 2 });
    await world.settle();
    world.kubernetes.nodesAct = true;
    await world.settle();
    for (const nodes of assignments()) {
      const zones = nodes.map((node) => Number(node.slice(-1)) < 2);
      expect(new Set(zones).size, nodes.join()).to.equal(2);
    }
  });

  it('reports that no failure is tolerated', async () => {
    world.create({ replicationFactor: 2, minInSyncReplicas: 2 });
    await world.settle();
    expect(world.condition('ConfigurationValid')).to.include({
      status: 'True',
      reason: 'NoFailureTolerated',
    });
  });
});

describe('the assignment of a new cluster whose pods do not all start', () => {
  let world: World;
  beforeEach(async () => {
    world = await World.start();
  });
  afterEach(() => world[Symbol.asyncDispose]());

  const assignments = () =>
    [0, 1, 2, 3, 4, 5].map((shard) => {
      const lease = world.get(resourceTypes.Lease, `demo-shard-${shard}`);
      return lease.metadata.annotations?.['rdb.dev/assignment'] ?? '';
    });

  async function aMinuteLater(): Promise<void> {
    world.offsetMs += limits.unhealthyAfterMs;
    await world.settle();
  }

  it('assigns shards without data to ready nodes', async () => {
    world.kubernetes.broken.add('demo-2');
    world.create({ replicationFactor: 1 });
    await world.settle();
    expect(world.cluster.status?.shards?.summary).to.equal('4/6');
    const before = assignments();
    await aMinuteLater();
    expect(world.cluster.status?.shards?.summary).to.equal('6/6');
    expect(world.reasonOf('Available')).to.equal('ShardsLed');
    expect(assignments().slice(0, 4)).to.deep.equal(before.slice(0, 4));
    // A node that comes late gets its share.
    world.kubernetes.broken.clear();
    await aMinuteLater();
    expect(assignments().filter((node) => node === 'demo-2')).to.have.length(2);
    expect(world.reasonOf('Ready')).to.equal('Ready');
  });

  it('finds enough nodes to accept writes', async () => {
    for (const node of ['demo-3', 'demo-4']) world.kubernetes.broken.add(node);
    world.create({ replicationFactor: 3, nodes: 5 });
    await world.settle();
    await aMinuteLater();
    expect(world.reasonOf('Available')).to.equal('ShardsLed');
  });

  it('does not change shards that ever had a leader', async () => {
    world.create({
      replicationFactor: 1,
      failover: { promiseMilliseconds: 1000, replaceNodeAfterSeconds: 600, totalLoss: 'Hold' },
    });
    await world.settle();
    const before = assignments();
    world.kubernetes.broken.add('demo-2');
    await world.settle();
    await aMinuteLater();
    expect(assignments()).to.deep.equal(before);
    expect(world.cluster.status?.shards?.summary).to.equal('4/6');
  });

  it('waits while no node can start', async () => {
    for (const node of ['demo-0', 'demo-1', 'demo-2']) world.kubernetes.broken.add(node);
    world.create({ replicationFactor: 3 });
    await world.settle();
    const before = assignments();
    await aMinuteLater();
    expect(assignments()).to.deep.equal(before);
  });
});
