import { resourceTypes } from '@r-db/kubernetes/resources.ts';
import { memberText } from '@r-db/proto/leases.ts';
import { expect } from 'chai';
import { afterEach, beforeEach, describe, it } from 'mocha';
import { limits } from '../limits.ts';
import { ApiError, type View } from '../object-api.ts';
import { FakeBudget } from '../testing/fake-budget.ts';
import { World } from '../testing/world.ts';
import { containerImage } from './node-image.ts';

const { Pod } = resourceTypes;

describe('the evictions that Kubernetes computes from the budget', () => {
  let world: World;
  beforeEach(async () => {
    world = await World.start();
  });
  afterEach(() => world[Symbol.asyncDispose]());

  const listExempt = () => new FakeBudget(world.api).listExempt();
  const countAllowed = () => new FakeBudget(world.api).countAllowed();

  it('stay at one while the pods of a scale-in end, and stop if a copy is out of sync', async () => {
    world.kubernetes.graceMs = 3_600_000;
    world.create({ nodes: 6, replicationFactor: 3 });
    await world.settle();
    world.editSpec({ nodes: 3 });
    await world.passMinutes(1);
    expect(world.list(Pod)).to.have.length(6);
    expect([countAllowed(), listExempt()]).to.deep.equal([1, []]);
    world.kubernetes.cutOffFollowers.add('demo-1');
    await world.settle();
    expect(countAllowed()).to.equal(0);
  });

  for (const replicationFactor of [1, 3]) {
    it(`never rise during changes of size, with ${replicationFactor} copies`, async () => {
      world.create({ replicationFactor });
      await world.settle();
      const atRest = countAllowed();
      let most = 0;
      world.api.objects.onChange(() => {
        most = Math.max(most, countAllowed());
      });
      for (const nodes of [6, 3]) {
        world.editSpec({ nodes });
        await world.passMinutes(1);
        expect(world.list(Pod)).to.have.length(nodes);
        expect(most, `${nodes} nodes`).to.equal(atRest);
      }
    });
  }

  it('stay at one if a pod of a scale-in gets ready before it ends', async () => {
    world.create({ replicationFactor: 3 });
    await world.settle();
    world.kubernetes.broken.add('demo-3');
    world.editSpec({ nodes: 4 });
    await world.settle();
    world.editSpec({ nodes: 3 });
    await world.reconcile();
    const status = { conditions: [{ type: 'Ready', status: 'True' }] };
    world.edit(Pod, 'demo-3', (pod) => ({ ...pod, status }), 'status');
    expect(countAllowed()).to.equal(1);
  });

  it('stay at one if new pods get ready while no operator runs', async () => {
    world.create({ replicationFactor: 3 });
    await world.settle();
    for (const ordinal of [3, 4, 5]) world.kubernetes.broken.add(`demo-${ordinal}`);
    world.editSpec({ nodes: 6 });
    await world.settle();
    expect(countAllowed()).to.equal(1);
    world.kubernetes.broken.clear();
    world.kubernetes.act();
    expect(countAllowed()).to.equal(1);
  });

  it('include a drained pod that is stalled, if the shards that it still has can spare it', async () => {
    world.create({ replicationFactor: 3 });
    await world.settle();
    world.kubernetes.cordonedHosts.add('host-1');
    await world.settle();
    world.kubernetes.nodesAct = false;
    const dropMember = (shard: number, node: string) =>
      world.edit(resourceTypes.Lease, `demo-shard-${shard}`, ({ metadata, ...lease }) => {
        const members = metadata.annotations?.['rdb.dev/in-sync']?.split(',') ?? [];
        const rest = members.filter((member) => !member.startsWith(node)).join();
        const annotations = { ...metadata.annotations, 'rdb.dev/in-sync': rest };
        return { ...lease, metadata: { ...metadata, annotations } };
      });
    dropMember(0, 'demo-1');
    await world.passMinutes(6);
    expect([countAllowed(), listExempt()]).to.deep.equal([0, ['demo-1']]);
    dropMember(1, 'demo-2');
    await world.settle();
    expect([countAllowed(), listExempt()]).to.deep.equal([0, []]);
  });

  it('count no copy that its leader removes at the end of a move', async () => {
    world.create({ nodes: 4, shards: 1, replicationFactor: 3 });
    await world.settle();
    const [assigned = []] = world.listInSync();
    const old = world.list(Pod).find(({ metadata }) => !assigned.includes(metadata.name));
    const member = world.kubernetes.lastMemberOf(old?.metadata.name ?? '');
    world.edit(resourceTypes.Lease, 'demo-shard-0', ({ metadata, ...lease }) => {
      const members = `${metadata.annotations?.['rdb.dev/in-sync']},${member && memberText(member)}`;
      const annotations = { ...metadata.annotations, 'rdb.dev/in-sync': members };
      return { ...lease, metadata: { ...metadata, annotations } };
    });
    world.kubernetes.removePod(assigned[1] ?? '');
    await world.reconcile();
    expect(world.listInSync()[0]).to.have.length(4);
    expect(countAllowed()).to.equal(0);
  });

  for (const replicationFactor of [1, 3]) {
    for (const paused of [false, true]) {
      it(`are none while shard Leases are missing (${replicationFactor} copies, paused: ${paused})`, async () => {
        world.create({ replicationFactor });
        await world.settle();
        world.silent = true;
        world.editSpec({ paused, image: 'r-db:next' });
        for (const lease of world.list(resourceTypes.Lease)) {
          if (!lease.metadata.name.includes('-shard-')) continue;
          world.api.objects.delete(resourceTypes.Lease, lease as never);
        }
        world.kubernetes.cordonedHosts.add('host-1');
        await world.settle();
        expect(world.list(Pod).map(({ spec }) => containerImage(spec))).not.to.include('r-db:next');
        expect([countAllowed(), listExempt()]).to.deep.equal([0, []]);
        world.kubernetes.removePod('demo-2');
        await world.reconcile();
        expect([countAllowed(), listExempt()]).to.deep.equal([0, []]);
        expect(world.condition('Evictable')?.status).to.equal('False');
        expect(world.condition('Evictable')?.message).to.match(/^Shards 0-\d+ have no Lease/);
      });
    }
  }

  it('protect new pods that are in sync, but not ready without the Lease of another shard', async () => {
    world.create({ replicationFactor: 2 });
    await world.settle();
    world.silent = true;
    world.kubernetes.breakPod('demo-0');
    const lease = world.get(resourceTypes.Lease, 'demo-shard-0');
    world.api.objects.delete(resourceTypes.Lease, lease as never);
    const restarted = ['demo-1', 'demo-2'];
    const listEvictable = () =>
      restarted.filter((pod) => new FakeBudget(world.api).allowsEviction(pod));
    for (const pod of restarted) {
      world.kubernetes.removePod(pod);
      await world.settle();
    }
    expect(world.cluster.status?.readyNodes).to.equal(0);
    expect(world.listInSync().map((nodes) => nodes.toSorted())).to.deep.include(restarted);
    expect(listEvictable()).to.deep.equal([]);
    expect(world.condition('Evictable')?.status).to.equal('False');
  });

  it('count no copy that only an old cache shows', async () => {
    world.create({ replicationFactor: 3, minInSyncReplicas: 1 });
    await world.settle();
    const leases = world.list(resourceTypes.Lease);
    const listOfCluster: View['listOfCluster'] = async (resource, key) =>
      resource === resourceTypes.Lease ? leases : world.view.listOfCluster(resource, key);
    world.editSpec({ replicationFactor: 2 });
    await world.settle();
    world.kubernetes.removePod('demo-1');
    await world.reconcile({ view: { ...world.view, listOfCluster } });
    expect(countAllowed()).to.equal(0);
  });

  it('protect a copy whose process an old cache does not know', async () => {
    world.create({ nodes: 2, replicationFactor: 2 });
    await world.settle();
    const leases = world.list(resourceTypes.Lease);
    const listOfCluster: View['listOfCluster'] = async (resource, key) =>
      resource === resourceTypes.Lease ? leases : world.view.listOfCluster(resource, key);
    world.kubernetes.removePod('demo-0');
    await world.settle();
    world.kubernetes.removePod('demo-1');
    await world.reconcile({ view: { ...world.view, listOfCluster } }).catch(() => {});
    expect([countAllowed(), listExempt()]).to.deep.equal([0, []]);
  });

  it('follow the copies while another object fails', async () => {
    world.create({ replicationFactor: 3 });
    await world.settle();
    world.kubernetes.cutOffFollowers.add('demo-1');
    world.kubernetes.act();
    const failure = new ApiError('Unavailable', 'no answer');
    const get: View['get'] = (resource, key) =>
      resource === resourceTypes.Role ? Promise.reject(failure) : world.view.get(resource, key);
    const options = { view: { ...world.view, get }, failures: limits.failuresUnreported };
    expect(await world.reconcile(options).catch((error: unknown) => error)).to.equal(failure);
    expect(countAllowed()).to.equal(0);
  });

  for (const change of [{ paused: true }, { threads: 64 }]) {
    it(`follow the copies with ${JSON.stringify(change)}`, async () => {
      world.create({ replicationFactor: 3 });
      await world.settle();
      world.editSpec(change);
      world.kubernetes.cutOffFollowers.add('demo-1');
      await world.settle();
      expect(countAllowed()).to.equal(0);
      world.kubernetes.cutOffFollowers.clear();
      await world.settle();
      expect(countAllowed()).to.equal(1);
    });

    it(`give up no only copy with ${JSON.stringify(change)}`, async () => {
      world.create();
      await world.settle();
      world.budgetBytes = 1000;
      for (let shard = 0; shard < 6; shard++) world.loads.set(shard, { bytes: 400 });
      world.editSpec(change);
      world.kubernetes.cordonedHosts.add('host-1');
      await world.settle();
      expect([countAllowed(), listExempt()]).to.deep.equal([0, []]);
      expect(world.condition('Evictable')?.message).to.contain('paused or invalid');
    });
  }
});
