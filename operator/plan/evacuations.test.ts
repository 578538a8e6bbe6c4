import type { V1PodDisruptionBudgetSpec } from '@kubernetes/client-node';
import { resourceTypes } from '@r-db/kubernetes/resources.ts';
import { expect } from 'chai';
import { afterEach, beforeEach, describe, it } from 'mocha';
import { limits } from '../limits.ts';
import { World } from '../testing/world.ts';

const restartedAt = 'kubectl.kubernetes.io/restartedAt';

describe('nodes whose data must leave', () => {
  let world: World;
  beforeEach(async () => {
    world = await World.start();
  });
  afterEach(() => world[Symbol.asyncDispose]());

  /** Nodes that led a shard, or held a copy without another one, when their pods were deleted. */
  function watchLosses(): { deleted: string[]; lost: string[] } {
    const seen = { deleted: [] as string[], lost: [] as string[] };
    world.api.objects.onChange(({ resource, before, after }) => {
      if (resource.kind !== 'Pod' || after !== undefined || before === undefined) return;
      const { name } = before.metadata;
      seen.deleted.push(name);
      if (world.listInSync().some((nodes) => nodes.every((node) => node === name))) {
        seen.lost.push(name);
      }
    });
    return seen;
  }

  function restartRollout(time: string): void {
    world.edit(resourceTypes.StatefulSet, 'demo', (set) => {
      const template = set.spec?.['template'] as { metadata: { annotations: object } };
      const annotations = { ...template.metadata.annotations, [restartedAt]: time };
      const metadata = { ...template.metadata, annotations };
      return { ...set, spec: { ...set.spec, template: { ...template, metadata } } };
    });
  }

  it('do not restart again if their StatefulSet is replaced while a pod is missing', async () => {
    const persistence = { mode: 'Log', volumeClaim: {}, whenDeleted: 'Retain' } as const;
    world.create({ replicationFactor: 3, persistence });
    await world.settle();
    restartRollout('2026-01-01T00:00:00Z');
    await world.settle(80);
    const seen = watchLosses();
    const volumeClaim = { storageClassName: 'fast' };
    world.editSpec({ nodes: 4, persistence: { ...persistence, volumeClaim } });
    await world.settle(100);
    expect(seen.deleted).to.deep.equal([]);
  });

  for (const replicationFactor of [1, 3]) {
    it(`no data is lost by a new image or a restart with ${replicationFactor} copies`, async () => {
      world.create({ replicationFactor });
      await world.settle();
      const seen = watchLosses();
      world.editSpec({ image: 'rdb.dev/r-db:next' });
      await world.settle(80);
      expect(seen.deleted.toSorted()).to.deep.equal(['demo-0', 'demo-1', 'demo-2']);
      expect(world.reasonOf('Ready')).to.equal('Ready');
      restartRollout('2026-01-01T00:00:00Z');
      await world.settle(80);
      expect(seen.deleted).to.have.length(6);
      expect(seen.lost).to.deep.equal([]);
      expect(world.reasonOf('Ready')).to.equal('Ready');
      expect(world.eventReasons()).not.to.include('ShardsReset');
    });
  }

  it('an only copy that fits on no other node waits for a person', async () => {
    world.create();
    await world.settle();
    world.budgetBytes = 1000;
    for (let shard = 0; shard < 6; shard++) world.loads.set(shard, { bytes: 400 });
    world.editSpec({ image: 'rdb.dev/r-db:next' });
    await world.settle();
    expect(world.reasonOf('Ready')).to.equal('AwaitingDataLossAcceptance');
    expect(world.condition('Ready')?.message).to.contain('can not move to others');
    expect(world.reasonOf('ConfigurationValid')).to.equal('Valid');
  });

  it('leaderships leave a cordoned host at once, and return later', async () => {
    world.create({ replicationFactor: 3 });
    await world.settle();
    const leaders = () =>
      world
        .list(resourceTypes.Lease)
        .filter(({ metadata }) => metadata.name.includes('-shard-'))
        .map(({ spec }) => String(spec?.['holderIdentity']).replace(/\/.*/, ''));
    expect(leaders()).to.include('demo-1');
    world.kubernetes.cordonedHosts.add('host-1');
    await world.settle();
    expect(leaders()).not.to.include('demo-1');
    expect(world.listInSync().every((nodes) => nodes.includes('demo-1'))).to.equal(true);
    world.kubernetes.cordonedHosts.clear();
    await world.settle();
    expect(leaders()).to.include('demo-1');
  });

  /** Returns the pods of which Kubernetes would evict one, while all are ready. */
  function evictablePods(): readonly string[] {
    const budget = world.get(resourceTypes.PodDisruptionBudget, 'demo');
    const { maxUnavailable, selector } = budget.spec as V1PodDisruptionBudgetSpec;
    if (maxUnavailable === 0) return selector?.matchExpressions?.[0]?.values ?? [];
    return world.list(resourceTypes.Pod).map(({ metadata }) => metadata.name);
  }

  it('with one copy, a pod can be evicted when its data has left the cordoned host', async () => {
    world.create();
    await world.settle();
    expect(evictablePods()).to.deep.equal([]);
    world.kubernetes.cordonedHosts.add('host-1');
    await world.reconcile();
    expect(world.reasonOf('Evictable')).to.equal('MovingData');
    expect(evictablePods()).to.deep.equal([]);
    await world.settle();
    expect(world.listInSync().flat()).not.to.include('demo-1');
    expect(evictablePods()).to.deep.equal(['demo-1']);
    expect(world.reasonOf('Evictable')).to.equal('OneAtATime');
  });

  it('with one copy, the status explains that drains need the permission for hosts', async () => {
    world.kubernetes.listHosts = () => [];
    world.create();
    await world.settle();
    expect(evictablePods()).to.deep.equal([]);
    expect(world.condition('Evictable')).to.include({ status: 'False', reason: 'HostsUnknown' });
  });

  it('with one copy, an empty pod does not allow the eviction of one with data', async () => {
    world.create({ shards: 12 });
    await world.settle();
    world.kubernetes.cordonedHosts.add('host-0');
    await world.settle();
    world.kubernetes.cordonedHosts.add('host-1');
    await world.reconcile();
    expect(evictablePods()).to.deep.equal(['demo-0']);
    await world.settle();
    expect(evictablePods()).to.deep.equal(['demo-0', 'demo-1']);
    world.kubernetes.cordonedHosts.clear();
    await world.reconcile();
    expect(evictablePods()).to.deep.equal([]);
  });

  it('a node that has no memory for its shards gives some of them to others', async () => {
    const assigned = () =>
      world
        .list(resourceTypes.Lease)
        .filter(({ metadata }) => metadata.annotations?.['rdb.dev/assignment']?.includes('demo-3'))
        .map(({ metadata }) => Number(metadata.name.split('-').at(-1)));
    world.budgetBytes = 1000;
    world.create({ nodes: 4, replicationFactor: 2, shards: 12 });
    await world.settle();
    const before = assigned();
    world.kubernetes.broken.add('demo-3');
    await world.settle();
    for (const shard of before) world.loads.set(shard, { bytes: 1100 / before.length });
    world.offsetMs += limits.unhealthyAfterMs * 2;
    await world.settle();
    expect(assigned()).to.have.length(before.length - 1);
  });

  it('a node that stays away is replaced by copies on others, and gets some back', async () => {
    world.create({ nodes: 4, replicationFactor: 2 });
    await world.settle();
    world.kubernetes.broken.add('demo-3');
    await world.settle();
    world.offsetMs += limits.unhealthyAfterMs * 2;
    await world.settle();
    expect(world.listInSync().some((nodes) => nodes.length < 2)).to.equal(true);
    world.offsetMs += 600_000;
    await world.settle();
    expect(world.listInSync().every((nodes) => nodes.length === 2)).to.equal(true);
    expect(world.listInSync().flat()).not.to.include('demo-3');
    world.kubernetes.broken.clear();
    await world.settle(60);
    expect(world.listInSync().flat()).to.include('demo-3');
  });
});
