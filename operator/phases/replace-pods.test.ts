import { resourceTypes } from '@r-db/kubernetes/resources.ts';
import { expect } from 'chai';
import { afterEach, beforeEach, describe, it } from 'mocha';
import type { Pod } from '../kubernetes-objects.ts';
import { limits } from '../limits.ts';
import { annotations } from '../object-names.ts';
import { World } from '../testing/world.ts';

describe('replacing nodes with one copy of each shard, which fits on no other node', () => {
  let world: World;
  beforeEach(async () => {
    world = await World.start();
    world.budgetBytes = 1000;
    for (let shard = 0; shard < 6; shard++) world.loads.set(shard, { bytes: 400 });
    world.create();
    await world.settle();
  });
  afterEach(() => world[Symbol.asyncDispose]());

  const newImage = { image: 'rdb.dev/r-db:next' };

  function wantedHash(): string {
    const set = world.get(resourceTypes.StatefulSet, 'demo');
    return set.metadata.annotations?.[annotations.templateHash] ?? '';
  }

  function images(): unknown[] {
    return world
      .list(resourceTypes.Pod)
      .map(({ spec }) => (spec?.['containers'] as { image: string }[] | undefined)?.[0]?.image);
  }

  /** Simulates a graceful deletion, in which the kubelet reports the end of the containers. */
  function watchPods(): string[] {
    const deleted: string[] = [];
    world.api.objects.onChange(({ resource, before, after }) => {
      if (resource.kind !== 'Pod' || after !== undefined || before === undefined) return;
      deleted.push(before.metadata.name);
      world.tools.history.recordPod({
        ...(before as object),
        apiVersion: 'v1',
        kind: 'Pod',
        metadata: { ...before.metadata, deletionTimestamp: 'now' } as never,
        status: { containerStatuses: [{ name: 'node', state: { terminated: {} } }] },
      });
    });
    return deleted;
  }

  it('waits for a person, because it loses data with one copy', async () => {
    world.editSpec(newImage);
    await world.settle();
    expect(world.reasonOf('Ready')).to.equal('AwaitingDataLossAcceptance');
    expect(world.condition('Progressing')).to.include({ status: 'False' });
    expect(world.condition('Ready')?.message).to.contain(
      `${annotations.acceptDataLoss}=${wantedHash()}`,
    );
    expect(world.condition('Progressing')?.message).to.contain('To keep the data, add nodes');
    expect(images()).to.deep.equal(Array.from({ length: 3 }, () => 'rdb.dev/r-db:test'));
    world.editSpec({ image: 'rdb.dev/r-db:test' });
    await world.settle();
    expect(world.reasonOf('Ready')).to.equal('Ready');
  });

  it('replaces one node at a time after the acceptance, then removes the annotation', async () => {
    world.editSpec(newImage);
    await world.settle();
    const deleted = watchPods();
    let mostMissing = 0;
    world.api.objects.onChange(() => {
      mostMissing = Math.max(mostMissing, 3 - world.list(resourceTypes.Pod).length);
    });
    world.annotate({ [annotations.acceptDataLoss]: wantedHash() });
    await world.settle();
    expect(deleted).to.deep.equal(['demo-2', 'demo-1', 'demo-0']);
    expect(mostMissing).to.equal(1);
    expect(images()).to.deep.equal(Array.from({ length: 3 }, () => 'rdb.dev/r-db:next'));
    expect(world.reasonOf('Ready')).to.equal('Ready');
    expect(world.cluster.metadata.annotations).to.deep.equal({});
    world.offsetMs += limits.failoverSettledMs;
    await world.settle();
    expect(world.reasonOf('Degraded')).to.equal('DataReset');
  });

  it('stops at the first node that does not become ready with the new template', async () => {
    world.editSpec(newImage);
    await world.settle();
    const deleted = watchPods();
    world.kubernetes.broken.add('demo-2');
    world.annotate({ [annotations.acceptDataLoss]: wantedHash() });
    await world.settle();
    expect(deleted).to.deep.equal(['demo-2']);
    expect(world.reasonOf('Progressing')).to.equal('ReplacingNodes');
    // The change is undone. The broken pod holds no data, so its replacement needs no acceptance.
    world.kubernetes.broken.clear();
    world.editSpec({ image: 'rdb.dev/r-db:test' });
    await world.settle();
    expect(images()).to.deep.equal(Array.from({ length: 3 }, () => 'rdb.dev/r-db:test'));
  });

  it('reports an acceptance of another template', async () => {
    world.editSpec(newImage);
    await world.settle();
    world.annotate({ [annotations.acceptDataLoss]: '0123456789ab' });
    await world.settle();
    expect(world.condition('ConfigurationValid')?.message).to.contain(wantedHash());
    expect(world.reasonOf('Ready')).to.equal('AwaitingDataLossAcceptance');
  });

  it('does not delete a pod before the StatefulSet controller has observed the new template', async () => {
    world.editSpec(newImage);
    await world.settle();
    const deleted = watchPods();
    world.edit(
      resourceTypes.StatefulSet,
      'demo',
      (set) => ({ ...set, status: { observedGeneration: 0 } }),
      'status',
    );
    world.annotate({ [annotations.acceptDataLoss]: wantedHash() });
    await world.reconcile();
    expect(deleted).to.deep.equal([]);
  });
});

describe('replacing nodes with several copies', () => {
  let world: World;
  beforeEach(async () => {
    world = await World.start();
    world.create({ replicationFactor: 3 });
    await world.settle();
  });
  afterEach(() => world[Symbol.asyncDispose]());

  function deletions(): string[] {
    const deleted: string[] = [];
    world.api.objects.onChange(({ resource, before, after }) => {
      if (resource.kind === 'Pod' && after === undefined && before !== undefined) {
        deleted.push(before.metadata.name);
      }
    });
    return deleted;
  }

  /** The copies of the first new pod stay out of sync until the test clears `stuck`. */
  async function stallAfterFirstPod(): Promise<void> {
    world.editSpec({ image: 'rdb.dev/r-db:next' });
    await world.reconcile();
    world.kubernetes.act();
    await world.reconcile();
    world.kubernetes.stuck.add('demo-2');
    await world.settle();
  }

  it('needs no acceptance, and continues only while all copies are in sync', async () => {
    const deleted = deletions();
    let underReplicated = 0;
    world.api.objects.onChange(({ resource, after }) => {
      if (resource.kind !== 'Pod' || after !== undefined) return;
      const sets = world
        .list(resourceTypes.Lease)
        .map(({ metadata }) => metadata.annotations?.['rdb.dev/in-sync'])
        .filter((set) => set !== undefined);
      underReplicated += sets.filter((set) => set.split(',').length < 3).length;
    });
    world.editSpec({ image: 'rdb.dev/r-db:next' });
    await world.settle();
    expect(deleted).to.deep.equal(['demo-2', 'demo-1', 'demo-0']);
    expect(underReplicated).to.equal(0);
    expect(world.reasonOf('Ready')).to.equal('Ready');
    expect(world.eventReasons()).not.to.include('ShardsReset');
    const generations = world
      .list(resourceTypes.Lease)
      .map(({ metadata }) => metadata.annotations?.['rdb.dev/generation'] ?? '1');
    expect(new Set(generations)).to.deep.equal(new Set(['1']));
  });

  it('waits while a copy catches up, and names the shards', async () => {
    const deleted = deletions();
    await stallAfterFirstPod();
    expect(deleted).to.deep.equal(['demo-2']);
    expect(world.condition('Progressing')).to.include({ reason: 'ReplacingNodes' });
    expect(world.condition('Progressing')?.message).to.match(
      /demo-0, demo-1; waiting until all copies/,
    );
    world.kubernetes.stuck.clear();
    await world.settle();
    expect(deleted).to.deep.equal(['demo-2', 'demo-1', 'demo-0']);
  });

  describe('after a new pod has failed', () => {
    let deleted: string[];
    beforeEach(async () => {
      deleted = deletions();
      await stallAfterFirstPod();
      world.kubernetes.stuck.clear();
    });

    const killed = { phase: 'Failed', reason: 'Evicted', message: 'Too much storage. ' };

    function evictNewPod(status: NonNullable<Pod['status']> = killed): void {
      world.tools.history.recordPod({ ...world.get(resourceTypes.Pod, 'demo-2'), status });
      world.kubernetes.removePod('demo-2');
    }

    function reportRestarts(restartCount: number): void {
      const lastState = { terminated: { exitCode: 137, reason: 'OOMKilled' } };
      const containerStatuses = [{ name: 'node', ready: true, restartCount, lastState }];
      const change = (pod: Pod) => ({ ...pod, status: { ...pod.status, containerStatuses } });
      world.edit(resourceTypes.Pod, 'demo-2', change, 'status');
    }

    it('keeps the old pods while the kubelet evicts it again and again', async () => {
      for (let count = 0; count < 5; count++) {
        evictNewPod();
        await world.settle();
        world.offsetMs += limits.unhealthyAfterMs / 2;
        await world.settle();
      }
      expect(new Set(deleted)).to.deep.equal(new Set(['demo-2']));
      expect(world.condition('Progressing')?.message).to.match(
        /until demo-2 has been ready for 60 s.*\(evicted: Too much storage.\)$/,
      );
      await world.passMinutes(1);
      expect(deleted.slice(-2)).to.have.members(['demo-1', 'demo-0']);
    });

    it('notices an eviction at which the node has ended in time', async () => {
      evictNewPod({ phase: 'Succeeded' });
      await world.settle();
      expect(new Set(deleted)).to.deep.equal(new Set(['demo-2']));
    });

    it('continues after somebody has deleted the pod', async () => {
      const pod = world.get(resourceTypes.Pod, 'demo-2');
      const metadata = { ...pod.metadata, deletionTimestamp: 'now' };
      world.tools.history.recordPod({ ...pod, metadata, status: { phase: 'Succeeded' } });
      world.kubernetes.removePod('demo-2');
      await world.settle();
      expect(deleted).to.include.members(['demo-1', 'demo-0']);
    });

    it('waits for a minute after repeated crashes', async () => {
      reportRestarts(limits.podRestartsMin);
      await world.settle();
      expect(deleted).to.deep.equal(['demo-2']);
      expect(world.condition('Progressing')?.message).to.contain('exit code 137, OOMKilled');
      await world.passMinutes(1);
      expect(deleted).to.have.length(3);
    });

    it('continues after a single restart', async () => {
      reportRestarts(1);
      await world.settle();
      expect(deleted).to.have.length(3);
    });

    it('applies a corrected template at once', async () => {
      evictNewPod();
      await world.settle();
      world.editSpec({ image: 'rdb.dev/r-db:corrected' });
      await world.settle();
      expect(world.reasonOf('Ready')).to.equal('Ready');
    });
  });

  it('refuses a limit of ephemeral storage that the logs would exceed', async () => {
    const deleted = deletions();
    const setLimit = async (limit: string | number) => {
      world.editSpec({ resources: { limits: { memory: '1Gi', 'ephemeral-storage': limit } } });
      await world.settle();
    };
    for (const limit of [0, '1', '500m', '63Mi']) {
      await setLimit(limit);
      expect(world.condition('ConfigurationValid')?.message).to.contain(
        `resources.limits.ephemeral-storage is ${limit},`,
      );
    }
    expect(deleted).to.deep.equal([]);
    await setLimit('64Mi');
    expect(deleted).to.have.length(3);
  });

  it('starts with the node that leads the fewest shards', async () => {
    const deleted = deletions();
    world.editSpec({ rebalance: { mode: 'Disabled', maxConcurrentMoves: 4 } });
    for (const shard of [0, 1, 2]) {
      world.edit(resourceTypes.Lease, `demo-shard-${shard}`, (lease) => ({
        ...lease,
        metadata: {
          ...lease.metadata,
          annotations: {
            ...lease.metadata.annotations,
            'rdb.dev/assignment': 'demo-2,demo-1,demo-0',
          },
        },
      }));
    }
    await world.settle();
    world.editSpec({ image: 'rdb.dev/r-db:next' });
    await world.reconcile();
    await world.reconcile();
    world.kubernetes.act();
    await world.reconcile();
    expect(deleted).to.deep.equal(['demo-0']);
  });

  it('replaces a broken node that is in no in-sync set', async () => {
    world.kubernetes.broken.add('demo-2');
    world.editSpec({ image: 'rdb.dev/r-db:broken' });
    await world.settle();
    world.kubernetes.broken.clear();
    const deleted = deletions();
    world.editSpec({ image: 'rdb.dev/r-db:test' });
    await world.settle();
    expect(deleted).to.deep.equal(['demo-2']);
    expect(world.reasonOf('Ready')).to.equal('Ready');
  });

  /** Changes the template while some pods are not ready, but in the in-sync sets. Returns the deleted pods. */
  async function replaceWhileNotReady(pods: readonly string[]): Promise<string[]> {
    const deleted = deletions();
    world.kubernetes.nodesAct = false;
    for (const pod of pods) world.kubernetes.breakPod(pod);
    world.editSpec({ image: 'rdb.dev/r-db:next' });
    await world.settle();
    return deleted;
  }

  it('does not wait for the copies of the node that it must replace', async () => {
    expect(await replaceWhileNotReady(['demo-0'])).to.deep.equal(['demo-0']);
  });

  it('keeps such a node while another one is not ready either', async () => {
    expect(await replaceWhileNotReady(['demo-0', 'demo-1'])).to.deep.equal([]);
  });

  it('allows one eviction at a time, and another if a node that is not ready is not needed', async () => {
    const most = () =>
      world.get(resourceTypes.PodDisruptionBudget, 'demo').spec?.['maxUnavailable'];
    world.editSpec({ replicationFactor: 2 });
    await world.settle();
    world.kubernetes.broken.add('demo-2');
    await world.settle();
    expect(most()).to.equal(1);
    for (const { metadata } of world.list(resourceTypes.Lease)) {
      if (metadata.annotations?.['rdb.dev/assignment'] === undefined) continue;
      world.edit(resourceTypes.Lease, metadata.name, (lease) => ({
        ...lease,
        metadata: {
          ...lease.metadata,
          annotations: { ...lease.metadata.annotations, 'rdb.dev/assignment': 'demo-0,demo-1' },
        },
      }));
    }
    await world.settle();
    expect(most()).to.equal(2);
    world.kubernetes.broken.clear();
    await world.settle();
    expect(most()).to.equal(1);
  });
});
