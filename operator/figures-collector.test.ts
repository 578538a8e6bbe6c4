import { resourceTypes } from '@r-db/kubernetes/resources.ts';
import { ManualScheduler } from '@r-db/kubernetes/testing/manual-scheduler.ts';
import type { NodeFigures } from '@r-db/proto/node-figures.ts';
import { expect } from 'chai';
import { afterEach, beforeEach, describe, it } from 'mocha';
import { FiguresCollector } from './figures-collector.ts';
import { limits } from './limits.ts';
import { observeCluster } from './observe-cluster.ts';
import { World } from './testing/world.ts';

describe('the figures of a cluster', () => {
  let world: World;
  let collector: FiguresCollector;
  let changes = 0;
  let nowMs: number;
  const answers = new Map<string, Partial<NodeFigures>>();
  beforeEach(async () => {
    world = await World.start();
    world.create({ resources: { requests: { cpu: '250m' }, limits: { memory: '1Gi', cpu: '2' } } });
    await world.settle();
    answers.clear();
    nowMs = 1000;
    collector = new FiguresCollector({
      tools: {
        history: world.tools.history,
        nowMs: () => nowMs,
        fetchFigures: async ({ node }) => {
          const answer = answers.get(node);
          if (answer === undefined) return undefined;
          const { shards } = await observeCluster(world.view, world.cluster);
          const led = [...shards]
            .filter(([, { content }]) => content?.leader?.node === node)
            .map(([shard]) => ({ shard, keys: 1, bytes: 10, operationsPerSecond: 100 * shard }));
          return { memoryUsed: 0.5, led, ...answer };
        },
      },
      view: world.view,
      clusters: () => [{ namespace: 'default', name: 'demo' }],
      scheduler: new ManualScheduler(),
      onChange: () => changes++,
    });
  });
  afterEach(() => world[Symbol.asyncDispose]());

  const collect = async () => {
    await collector.collect();
    return collector.of('default/demo');
  };

  it('have the load of each shard and node', async () => {
    answers.set('demo-0', { cpuCores: 1.5, budgetBytes: 7e8 });
    answers.set('demo-1', { splitsShards: true });
    answers.set('demo-2', {});
    const figures = await collect();
    expect(figures?.collectedMs).to.equal(1000);
    expect(figures?.shards?.size).to.equal(6);
    expect(figures?.shards?.get(3)).to.deep.equal({ keys: 1, bytes: 10, operationsPerSecond: 300 });
    expect(figures?.nodes.get('demo-0')).to.deep.equal({
      memoryUsed: 0.5,
      budgetBytes: 7e8,
      cpuUsed: 0.75,
      splitsShards: false,
      isDiskFailing: false,
    });
    expect(figures?.nodes.get('demo-1')).to.include({ cpuUsed: undefined, splitsShards: true });
  });

  it('cause no series of reconciles while a lower memory limit is not applied', async () => {
    const key = { namespace: 'default', name: 'demo' };
    let round = 0;
    /** Each measurement takes a moment, and finds other figures. */
    const measure = () => {
      world.offsetMs += 10;
      nowMs = world.nowMs();
      const memoryUsed = round++ % 2 === 0 ? 0.1 : 0.2;
      for (const node of ['demo-0', 'demo-1', 'demo-2']) answers.set(node, { memoryUsed });
      return collector.measure(key);
    };
    const reconcile = () => world.reconcile({ figures: collector.of('default/demo'), measure });
    await measure();
    world.editSpec({ paused: true, resources: { limits: { memory: '900Mi' } } });
    await reconcile();
    expect(round).to.equal(2);
    const before = changes;
    await reconcile();
    expect(changes, 'each change causes the next reconcile').to.equal(before);
    world.offsetMs += limits.figuresEveryMs / 2;
    await reconcile();
    expect(round, 'older figures must not accept the limit').to.equal(3);
  });

  it('explain why a node with full memory does not become ready', async () => {
    world.kubernetes.broken.add('demo-1');
    await world.settle();
    world.offsetMs += limits.unhealthyAfterMs;
    const explain = async (memoryUsed: number) => {
      answers.set('demo-1', { memoryUsed });
      const figures = await collect();
      expect(figures?.nodes.has('demo-1')).to.equal(false);
      await world.reconcile({ figures });
      return world.condition('Degraded')?.message;
    };
    expect(await explain(0.5)).to.equal('demo-1: not ready for more than a minute');
    expect(await explain(1)).to.match(/^demo-1: .* its memory is full.* resources\.limits\.memory/);
    expect(world.condition('MemoryFull')?.message).to.include('memory budget of demo-1 is left');
  });

  it('show that a slow start is no fault while the node loads further data', async () => {
    world.kubernetes.broken.add('demo-1');
    await world.settle();
    const judge = async (memoryUsed: number | undefined) => {
      world.offsetMs += 0.6 * limits.unhealthyAfterMs;
      nowMs = world.tools.nowMs();
      if (memoryUsed === undefined) answers.clear();
      else answers.set('demo-1', { memoryUsed });
      await world.reconcile({ figures: await collect() });
      return world.reasonOf('Degraded');
    };
    await judge(0);
    for (const used of [0.1, undefined, 0.2, 0.3, 0.1]) {
      expect(await judge(used), `${used}`).to.equal('NoFault');
      expect(world.reasonOf('Progressing')).to.equal('StartingNodes');
    }
    expect(await judge(0.31), 'a repeated copy').to.equal('NodesUnhealthy');
    changes = 0;
    expect([await judge(0.4), changes]).to.deep.equal(['NoFault', 1]);
    expect(await judge(1), 'full memory').to.equal('NodesUnhealthy');
  });

  it('name the failing disk of a node that does not become ready', async () => {
    world.kubernetes.broken.add('demo-1');
    await world.settle();
    answers.set('demo-1', {});
    await collect();
    changes = 0;
    answers.set('demo-1', { isDiskFailing: true });
    for (const waitMs of [0, limits.unhealthyAfterMs]) {
      world.offsetMs += waitMs;
      await world.reconcile({ figures: await collect() });
      expect(world.reasonOf('Degraded')).to.equal('DiskFailing');
      expect(world.condition('Degraded')?.message).to.include('data-demo-1');
    }
    expect(changes).to.equal(1);
    answers.set('demo-1', {});
    await world.reconcile({ figures: await collect() });
    expect(world.reasonOf('Degraded')).to.equal('NodesUnhealthy');
  });

  it('explain at once that a node is isolated, and its pod stays', async () => {
    const podUid = () => world.get(resourceTypes.Pod, 'demo-1').metadata.uid;
    const before = podUid();
    world.kubernetes.broken.add('demo-1');
    await world.settle();
    answers.set('demo-1', { isIsolated: true });
    const figures = await collect();
    await world.reconcile({ figures });
    expect(world.reasonOf('Degraded')).to.equal('NodesUnhealthy');
    expect(world.condition('Degraded')?.message).to.match(/^demo-1: .*reaches no leader/);
    world.kubernetes.broken.clear();
    await world.settle();
    await world.reconcile({ figures });
    expect(world.reasonOf('Degraded')).to.equal('NoFault');
    expect(podUid()).to.equal(before);
  });

  it('have no shards until every leader has answered', async () => {
    answers.set('demo-0', {});
    const figures = await collect();
    expect(figures?.shards).to.equal(undefined);
    expect([...(figures?.nodes.keys() ?? [])]).to.deep.equal(['demo-0']);
  });
});
