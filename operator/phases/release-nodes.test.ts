import { resourceTypes } from '@r-db/kubernetes/resources.ts';
import { expect } from 'chai';
import { afterEach, beforeEach, describe, it } from 'mocha';
import { World } from '../testing/world.ts';

describe('a cluster that changes its number of nodes', () => {
  let world: World;
  beforeEach(async () => {
    world = await World.start();
  });
  afterEach(() => world[Symbol.asyncDispose]());

  const names = (resource: (typeof resourceTypes)['Pod'], part = '') =>
    world
      .list(resource)
      .map(({ metadata }) => metadata.name)
      .filter((name) => name.includes(part));
  const annotation = (name: string) =>
    world
      .list(resourceTypes.Lease)
      .filter(({ metadata }) => metadata.name.includes('-shard-'))
      .map(({ metadata }) => metadata.annotations?.[`rdb.dev/${name}`] ?? '');

  const copiesByNode = () =>
    world
      .list(resourceTypes.Pod)
      .map(({ metadata: { name } }) => annotation('in-sync').filter((text) => text.includes(name)))
      .map(({ length }) => length);

  it('gets another node, and gives it up again with all of its data', async () => {
    world.create({ replicationFactor: 2 });
    await world.settle();
    world.editSpec({ nodes: 4 });
    await world.settle();
    expect(names(resourceTypes.Pod)).to.have.length(4);
    expect(names(resourceTypes.Lease, '-node-')).to.have.length(4);
    expect(world.reasonOf('Ready')).to.equal('Ready');
    expect(world.cluster.status).to.include({ nodes: 4, readyNodes: 4 });
    expect(copiesByNode()).to.deep.equal([3, 3, 3, 3]);
    expect(world.eventReasons()).to.include.members(['SizeChanging', 'SizeChanged']);
    expect(world.cluster.status).not.to.have.property('moves');
    world.editSpec({ nodes: 3 });
    await world.settle();
    expect(names(resourceTypes.Pod)).to.deep.equal(['demo-0', 'demo-1', 'demo-2']);
    expect(names(resourceTypes.Lease, '-node-')).to.have.length(3);
    expect([...annotation('assignment'), ...annotation('in-sync')].join()).not.to.contain('demo-3');
    expect(annotation('in-sync').every((text) => text.split(',').length === 2)).to.equal(true);
    expect(new Set(annotation('generation'))).to.deep.equal(new Set(['1']));
    expect(world.reasonOf('Ready')).to.equal('Ready');
  });

  it('keeps a node until the others have its data, and until it has removed its copies', async () => {
    world.create({ nodes: 4, replicationFactor: 2 });
    await world.settle();
    world.kubernetes.stuck.add('demo-1');
    world.editSpec({ nodes: 3 });
    await world.settle();
    expect(names(resourceTypes.Pod)).to.have.length(4);
    world.kubernetes.stuck.clear();
    const replica = {
      ...{ shard: 5, leading: false, epoch: 1, generation: 1, lastEpoch: 1, lastSequence: 1 },
      ...{ leaseLost: false, revision: 1, inSync: [] },
    };
    world.answers.set('demo-3', world.answerOf('demo-3', [replica]));
    await world.settle();
    expect(annotation('in-sync').join()).not.to.contain('demo-3');
    expect(names(resourceTypes.Pod)).to.have.length(4);
    world.answers.clear();
    await world.settle();
    expect(names(resourceTypes.Pod)).to.have.length(3);
    expect(world.reasonOf('Ready')).to.equal('Ready');
  });

  it('gets no more pods if a Lease names an unknown node during a scale-in', async () => {
    world.create({ nodes: 4, replicationFactor: 2 });
    await world.settle();
    world.editSpec({ nodes: 3 });
    while ([...annotation('assignment'), ...annotation('in-sync')].join().includes('demo-3')) {
      await world.reconcile();
      world.kubernetes.act();
    }
    world.edit(resourceTypes.Lease, 'demo-shard-0', (lease) => {
      const annotations = { ...lease.metadata.annotations };
      annotations['rdb.dev/assignment'] += ',demo-999';
      return { ...lease, metadata: { ...lease.metadata, annotations } };
    });
    await world.reconcile();
    expect(world.get(resourceTypes.StatefulSet, 'demo').spec?.['replicas']).to.equal(4);
    await world.settle();
    expect(names(resourceTypes.Pod)).to.have.length(3);
  });

  it('gets no more pods than a spec can have if that happens without a StatefulSet', async () => {
    world.create();
    await world.settle();
    world.edit(resourceTypes.Lease, 'demo-shard-0', (lease) => {
      const annotations = { ...lease.metadata.annotations, 'rdb.dev/assignment': 'demo-99999' };
      return { ...lease, metadata: { ...lease.metadata, annotations } };
    });
    const set = () => world.get(resourceTypes.StatefulSet, 'demo');
    world.api.objects.delete(resourceTypes.StatefulSet, set() as never);
    await world.reconcile();
    expect(set().spec?.['replicas']).to.be.at.most(1024);
  });

  it('reverses when the number changes half-way', async () => {
    world.create({ nodes: 4, replicationFactor: 2 });
    await world.settle();
    const pods = world.list(resourceTypes.Pod).map(({ metadata }) => metadata.uid);
    world.kubernetes.stuck.add('demo-1');
    world.editSpec({ nodes: 3 });
    await world.settle();
    world.editSpec({ nodes: 4 });
    world.kubernetes.stuck.clear();
    await world.settle();
    expect(world.list(resourceTypes.Pod).map(({ metadata }) => metadata.uid)).to.deep.equal(pods);
    expect(world.reasonOf('Ready')).to.equal('Ready');
    expect(annotation('in-sync').every((text) => text.split(',').length === 2)).to.equal(true);
  });

  it('moves a few copies at a time, and shows what is left', async () => {
    for (let shard = 0; shard < 6; shard++) world.loads.set(shard, { bytes: 100 * 1024 ** 2 });
    world.create({ replicationFactor: 2, rebalance: { mode: 'Automatic', maxConcurrentMoves: 1 } });
    await world.settle();
    world.kubernetes.stuck.add('demo-3');
    world.editSpec({ nodes: 4 });
    await world.settle();
    const { moves } = world.cluster.status ?? {};
    expect(moves).to.deep.include({ running: 1, left: (moves?.waiting ?? 0) + 1 });
    expect(moves?.bytesLeft).to.be.closeTo((moves?.left ?? 0) * 100 * 1024 ** 2, 2e7);
    expect(world.condition('Progressing')).to.include({ reason: 'ChangingNodes', status: 'True' });
    expect(world.reasonOf('Ready')).to.equal('Ready');
    world.kubernetes.stuck.clear();
    await world.settle(100);
    expect(copiesByNode()).to.deep.equal([3, 3, 3, 3]);
    expect(world.cluster.status).not.to.have.property('moves');
  });

  it('refuses a number of nodes that can not hold the data, and moves nothing', async () => {
    for (let shard = 0; shard < 6; shard++) world.loads.set(shard, { bytes: 400 * 1024 ** 2 });
    world.create({ nodes: 6, replicationFactor: 2 });
    await world.settle();
    const before = annotation('assignment');
    world.editSpec({ nodes: 4 });
    await world.settle();
    expect(annotation('assignment')).to.deep.equal(before);
    expect(names(resourceTypes.Pod)).to.have.length(6);
    const { status, reason, message } = world.condition('ConfigurationValid') ?? {};
    expect({ status, reason }).to.deep.equal({ status: 'False', reason: 'NotEnoughRoom' });
    expect(message).to.match(/4 nodes can hold 3\.4 GiB .* 4\.7 GiB/);
    expect(world.reasonOf('Progressing')).to.equal('Blocked');
    expect(world.eventReasons()).to.include('NotEnoughRoom');
    for (let shard = 0; shard < 6; shard++) world.loads.set(shard, { bytes: 100 * 1024 ** 2 });
    await world.settle();
    expect(names(resourceTypes.Pod)).to.have.length(4);
    expect(world.reasonOf('ConfigurationValid')).to.equal('Valid');
  });

  it('shows moves that improve the balance, and waits for the approval of a person', async () => {
    world.create({ replicationFactor: 2, rebalance: { mode: 'Propose', maxConcurrentMoves: 4 } });
    await world.settle();
    const before = annotation('assignment');
    world.editSpec({ nodes: 4 });
    await world.settle();
    expect(annotation('assignment')).to.deep.equal(before);
    const { rebalance } = world.cluster.status ?? {};
    expect(rebalance?.approved).to.equal(false);
    expect(rebalance?.moves.map(({ to }) => to)).to.include('demo-3');
    expect(world.condition('Balanced')?.message).to.contain(`approve-rebalance=${rebalance?.id}`);
    world.annotate({ 'rdb.dev/approve-rebalance': 'other' });
    await world.settle();
    expect(world.reasonOf('ConfigurationValid')).to.equal('AnnotationInvalid');
    expect(world.cluster.status?.rebalance).to.deep.equal(rebalance);
    world.annotate({ 'rdb.dev/approve-rebalance': rebalance?.id ?? '' });
    await world.settle();
    expect(copiesByNode()).to.deep.equal([3, 3, 3, 3]);
    expect(world.cluster.status).not.to.have.property('rebalance');
    expect(world.cluster.metadata.annotations).to.deep.equal({});
    expect(world.reasonOf('Balanced')).to.equal('Balanced');
  });

  it('carries out other changes of the spec during a change of size', async () => {
    world.create({ nodes: 3, replicationFactor: 2 });
    await world.settle();
    world.kubernetes.stuck.add('demo-3');
    world.editSpec({ nodes: 5 });
    await world.settle();
    world.editSpec({ nodes: 4, replicationFactor: 3, image: 'rdb.dev/r-db:next' });
    await world.reconcile();
    world.kubernetes.act();
    world.kubernetes.stuck.clear();
    await world.settle(100);
    expect(names(resourceTypes.Pod)).to.have.length(4);
    expect(annotation('in-sync').every((text) => text.split(',').length === 3)).to.equal(true);
    expect(new Set(annotation('generation'))).to.deep.equal(new Set(['1']));
    expect(world.reasonOf('Ready')).to.equal('Ready');
    expect(world.reasonOf('Progressing')).to.equal('Stable');
  });

  it('gives no copies to a new node before it is ready', async () => {
    world.create({ nodes: 3, replicationFactor: 2 });
    await world.settle();
    world.kubernetes.broken.add('demo-3');
    world.editSpec({ nodes: 4, replicationFactor: 3 });
    await world.settle();
    expect(annotation('in-sync').every((text) => text.split(',').length === 3)).to.equal(true);
    world.kubernetes.broken.clear();
    await world.settle();
    expect(annotation('in-sync').join()).to.contain('demo-3');
  });

  it('has not changed its size before it knows the data, and has moved it', async () => {
    world.create({ nodes: 3, replicationFactor: 2 });
    await world.settle();
    const { figures } = world;
    world.figures = () => undefined;
    world.kubernetes.broken.add('demo-3');
    world.editSpec({ nodes: 4 });
    await world.settle();
    world.kubernetes.broken.clear();
    await world.settle();
    expect(world.cluster.status?.readyNodes).to.equal(4);
    expect(world.reasonOf('Progressing')).to.equal('ChangingNodes');
    world.figures = figures;
    await world.settle();
    expect(copiesByNode()).to.deep.equal([3, 3, 3, 3]);
    expect(world.reasonOf('Progressing')).to.equal('Stable');
    expect(world.eventReasons()).to.include('SizeChanged');
  });
});
