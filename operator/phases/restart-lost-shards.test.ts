import { resourceTypes } from '@r-db/kubernetes/resources.ts';
import { expect } from 'chai';
import { afterEach, beforeEach, describe, it } from 'mocha';
import { limits } from '../limits.ts';
import { annotations } from '../object-names.ts';
import { World } from '../testing/world.ts';

describe('total loss of shards', () => {
  let world: World;
  beforeEach(async () => {
    world = await World.start();
  });
  afterEach(() => world[Symbol.asyncDispose]());

  function generations(): number[] {
    return Array.from({ length: 6 }, (_, shard) => {
      const lease = world.get(resourceTypes.Lease, `demo-shard-${shard}`);
      return Number(lease.metadata.annotations?.['rdb.dev/generation']);
    });
  }

  /** The kubelet reports that the containers have ended, then the pod disappears. */
  function endPod(name: string): void {
    world.edit(
      resourceTypes.Pod,
      name,
      (pod) => ({
        ...pod,
        status: {
          phase: 'Succeeded',
          containerStatuses: [{ name: 'node', state: { terminated: { exitCode: 0 } } }],
        },
      }),
      'status',
    );
    world.tools.history.recordPod(world.get(resourceTypes.Pod, name));
    world.kubernetes.removePod(name);
  }

  function deleteConfigMap(): void {
    const { ConfigMap } = resourceTypes;
    world.api.objects.delete(ConfigMap, world.get(ConfigMap, 'demo-config') as never);
  }

  async function settleReported(): Promise<void> {
    await world.settle();
    world.offsetMs += limits.failoverSettledMs;
    await world.settle();
  }

  it('moves shards that have restarted empty to other nodes, if their own one stays away', async () => {
    world.create();
    await world.settle();
    world.kubernetes.broken.add('demo-1');
    endPod('demo-1');
    await world.passMinutes(3);
    expect(world.listInSync().flat()).to.have.length(6).and.not.to.include('demo-1');
    expect(world.listInSync().flat()).not.to.include('');
    expect(world.condition('Available')?.status).to.equal('True');
  });

  it('starts the next generation at once after a restart of the container', async () => {
    world.create();
    await world.settle();
    world.kubernetes.restartContainer('demo-1');
    await settleReported();
    expect(generations()).to.deep.equal([1, 1, 2, 2, 1, 1]);
    expect(world.reasonOf('Ready')).to.equal('Ready');
    expect(world.condition('Degraded')).to.include({ reason: 'DataReset', status: 'True' });
    expect(world.cluster.status?.lastFailovers).to.have.length(1);
    expect(world.cluster.status?.lastFailovers?.[0]).to.include({
      node: 'demo-1',
      cause: 'ContainerRestarted',
      shards: 2,
    });
    expect(world.eventReasons()).to.include('ShardsReset');
  });

  it('reports the loss for ten minutes, and never twice', async () => {
    world.create();
    await world.settle();
    world.kubernetes.restartContainer('demo-1');
    await settleReported();
    const events = world.eventReasons();
    world.restartOperator();
    await settleReported();
    world.offsetMs += limits.resetReportedMs;
    await settleReported();
    expect(world.reasonOf('Degraded')).to.equal('NoFault');
    expect(world.eventReasons()).to.deep.equal(events);
    expect(world.cluster.status?.lastFailovers).to.have.length(1);
  });

  it('reports no old loss after somebody has deleted the ConfigMap, but a new one', async () => {
    world.create();
    await world.settle();
    world.kubernetes.restartContainer('demo-1');
    await settleReported();
    // A Lease keeps only its last failover, so the time of a loss doesn't stay there.
    world.edit(resourceTypes.Lease, 'demo-shard-2', (lease) => {
      const { 'rdb.dev/last-failover': _, ...others } = lease.metadata.annotations ?? {};
      return { ...lease, metadata: { ...lease.metadata, annotations: others } };
    });
    world.offsetMs += limits.resetReportedMs;
    deleteConfigMap();
    await settleReported();
    world.restartOperator();
    await settleReported();
    expect(world.reasonOf('Degraded')).to.equal('NoFault');
    expect(world.eventReasons().filter((reason) => reason === 'ShardsReset')).to.have.length(1);
    deleteConfigMap();
    world.kubernetes.restartContainer('demo-2');
    await settleReported();
    expect(world.condition('Degraded')?.message).to.match(/^2 shards of demo-2 restarted/);
  });

  it('starts the next generation at once if the kubelet reported the end of the pod', async () => {
    world.create();
    await world.settle();
    endPod('demo-2');
    await settleReported();
    expect(generations()).to.deep.equal([1, 1, 1, 1, 2, 2]);
    expect(world.cluster.status?.lastFailovers?.[0]).to.include({ cause: 'PodEnded' });
  });

  it('waits 30 s if a pod vanished without a report', async () => {
    world.create();
    await world.settle();
    world.kubernetes.removePod('demo-0');
    await world.settle();
    expect(generations()).to.deep.equal([1, 1, 1, 1, 1, 1]);
    expect(world.cluster.status?.shards).to.include({ lost: 2, led: 4, summary: '4/6' });
    expect(world.reasonOf('Available')).to.equal('ShardsWithoutLeader');
    world.offsetMs += limits.vanishedMs - 5000;
    await world.settle();
    expect(generations()).to.deep.equal([1, 1, 1, 1, 1, 1]);
    world.offsetMs += 6000;
    await settleReported();
    expect(generations()).to.deep.equal([2, 2, 1, 1, 1, 1]);
    expect(world.cluster.status?.lastFailovers?.[0]).to.include({ cause: 'PodVanished' });
    expect(world.reasonOf('Ready')).to.equal('Ready');
  });

  it('waits 30 s again after a restart of the operator', async () => {
    world.create();
    await world.settle();
    world.kubernetes.restartContainer('demo-0');
    world.restartOperator();
    world.offsetMs += limits.vanishedMs * 2;
    await world.settle();
    expect(generations()).to.deep.equal([1, 1, 1, 1, 1, 1]);
    world.offsetMs += limits.vanishedMs;
    await world.settle();
    expect(generations()).to.deep.equal([2, 2, 1, 1, 1, 1]);
  });

  it('does nothing while the incarnation in the in-sync set may live', async () => {
    world.create();
    await world.settle();
    world.kubernetes.broken.add('demo-0');
    world.offsetMs += limits.vanishedMs * 10;
    await world.settle();
    expect(generations()).to.deep.equal([1, 1, 1, 1, 1, 1]);
    expect(world.cluster.status?.shards?.lost).to.equal(0);
  });

  it('reads the API server, not a cache, before it gives up data', async () => {
    world.create();
    await world.settle();
    world.kubernetes.restartContainer('demo-1');
    world.kubernetes.act();
    await world.settle();
    // A stale cache, in which the in-sync set still contains the old process.
    const old = new Map(
      world.api.objects
        .list(resourceTypes.Lease, 'default', 0)
        .map((lease) => [lease.metadata.name, structuredClone(lease)]),
    );
    world.kubernetes.restartContainer('demo-1');
    await world.settle();
    const before = generations();
    const { view } = world;
    Object.assign(world, {
      view: {
        ...view,
        listOfCluster: async (resource: never, key: never) =>
          (resource as unknown) === resourceTypes.Lease
            ? [...old.values()].map((lease) =>
                lease.metadata.name.includes('-node-')
                  ? world.get(resourceTypes.Lease, lease.metadata.name)
                  : lease,
              )
            : view.listOfCluster(resource, key),
      },
    });
    await world.reconcile().catch(() => {});
    expect(generations()).to.deep.equal(before);
  });

  describe('under Hold', () => {
    beforeEach(async () => {
      world.create({
        failover: { promiseMilliseconds: 1000, replaceNodeAfterSeconds: 600, totalLoss: 'Hold' },
      });
      await world.settle();
      world.kubernetes.restartContainer('demo-1');
      await world.settle();
    });

    it('waits for a person, and names the shards', async () => {
      world.offsetMs += limits.vanishedMs * 10;
      await world.settle();
      expect(generations()).to.deep.equal([1, 1, 1, 1, 1, 1]);
      expect(world.reasonOf('Ready')).to.equal('AwaitingDataLossAcceptance');
      expect(world.condition('Degraded')?.reason).to.equal('DataLossHeld');
      expect(world.condition('Degraded')?.message).to.contain(`${annotations.acceptDataLoss}=2-3`);
      expect(world.eventReasons()).to.include('DataLossHeld');
    });

    it('restarts the accepted shards, and removes the annotation', async () => {
      world.annotate({ [annotations.acceptDataLoss]: '2', other: 'stays' });
      await world.settle();
      expect(generations()).to.deep.equal([1, 1, 2, 1, 1, 1]);
      expect(world.cluster.metadata.annotations).to.deep.equal({ other: 'stays' });
      expect(world.condition('Degraded')?.message).to.contain(`${annotations.acceptDataLoss}=3`);
      world.annotate({ [annotations.acceptDataLoss]: '3' });
      await settleReported();
      expect(world.reasonOf('Ready')).to.equal('Ready');
      expect(world.eventReasons()).to.include('DataLossAccepted');
    });

    it('reports an invalid annotation', async () => {
      world.annotate({ [annotations.acceptDataLoss]: 'yes please' });
      await world.settle();
      expect(world.condition('ConfigurationValid')).to.include({ reason: 'AnnotationInvalid' });
      expect(generations()).to.deep.equal([1, 1, 1, 1, 1, 1]);
    });
  });
});

describe('the loss of nodes with several copies', () => {
  let world: World;
  beforeEach(async () => {
    world = await World.start();
    world.create({ replicationFactor: 2 });
    await world.settle();
  });
  afterEach(() => world[Symbol.asyncDispose]());

  const generations = () =>
    [0, 1, 2, 3, 4, 5].map((shard) =>
      Number(
        world.get(resourceTypes.Lease, `demo-shard-${shard}`).metadata.annotations?.[
          'rdb.dev/generation'
        ],
      ),
    );

  it('loses nothing while one of them lives, and reports the failover once', async () => {
    world.kubernetes.restartContainer('demo-0');
    await world.settle();
    expect(world.cluster.status?.lastFailovers).to.deep.equal([]);
    world.offsetMs += limits.failoverSettledMs;
    await world.settle();
    expect(generations()).to.deep.equal([1, 1, 1, 1, 1, 1]);
    expect(world.cluster.status?.lastFailovers).to.have.length(1);
    expect(world.cluster.status?.lastFailovers?.[0]).to.include({
      node: 'demo-0',
      cause: 'LeaderLost',
      shards: 2,
      detectionMilliseconds: 1000,
      promotionMilliseconds: 5,
    });
    const events = world.list(resourceTypes.Event) as unknown as { reason: string; note: string }[];
    const failovers = events.filter(({ reason }) => reason === 'Failover');
    expect(failovers).to.have.length(1);
    expect(failovers[0]?.note).to.contain('demo-0 no longer leads shards 0-1 (LeaderLost)');
    expect(world.reasonOf('Degraded')).to.equal('NoFault');
    const writes = world.api.writes.length;
    world.restartOperator();
    await world.reconcile();
    world.offsetMs += limits.failoverSettledMs;
    await world.reconcile();
    expect(world.api.writes.length).to.equal(writes);
  });

  it('waits under Hold, the default, until a person accepts the loss of every copy', async () => {
    world.kubernetes.nodesAct = false;
    for (const node of ['demo-0', 'demo-1', 'demo-2']) world.kubernetes.restartContainer(node);
    world.kubernetes.nodesAct = true;
    world.offsetMs += limits.vanishedMs * 2;
    await world.settle();
    expect(generations()).to.deep.equal([1, 1, 1, 1, 1, 1]);
    expect(world.cluster.status?.shards).to.include({ lost: 6, led: 0 });
    expect(world.condition('Degraded')?.reason).to.equal('DataLossHeld');
    world.annotate({ [annotations.acceptDataLoss]: '0-5' });
    await world.settle();
    expect(generations()).to.deep.equal([2, 2, 2, 2, 2, 2]);
    expect(world.cluster.metadata.annotations).to.deep.equal({});
    expect(world.cluster.status?.shards).to.include({ lost: 0, led: 6, inSync: 6 });
  });

  it('assigns a lost shard to a ready node', async () => {
    world.kubernetes.nodesAct = false;
    for (const node of ['demo-0', 'demo-1', 'demo-2']) world.kubernetes.restartContainer(node);
    const lease = () => world.get(resourceTypes.Lease, 'demo-shard-0');
    const first = lease().metadata.annotations?.['rdb.dev/assignment']?.split(',')[0] ?? '';
    world.kubernetes.broken.add(first);
    world.kubernetes.act();
    world.kubernetes.nodesAct = true;
    world.annotate({ [annotations.acceptDataLoss]: '0' });
    await world.settle();
    expect(lease().spec?.['holderIdentity']).to.be.a('string').and.not.contain(first);
  });

  it('reports that too few copies are in sync to accept writes', async () => {
    world.editSpec({ minInSyncReplicas: 2 });
    await world.settle();
    world.kubernetes.broken.add('demo-2');
    await world.settle();
    expect(world.condition('Available')).to.include({ status: 'False', reason: 'NotEnoughInSync' });
    expect(world.condition('Available')?.message).to.contain('not ready: demo-2');
    expect(world.reasonOf('Ready')).to.equal('ShardsUnavailable');
    expect(world.cluster.status?.shards).to.include({ led: 6 });
    world.kubernetes.broken.clear();
    await world.settle();
    expect(world.reasonOf('Available')).to.equal('ShardsLed');
  });
});
