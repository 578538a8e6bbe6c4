/** People change several fields at once, or during a rollout. The operator must never make a shard refuse writes. */
import { resourceTypes } from '@r-db/kubernetes/resources.ts';
import { FakeObjects } from '@r-db/kubernetes/testing/fake-objects.ts';
import { expect } from 'chai';
import { describe, it } from 'mocha';
import { observeCluster } from '../observe-cluster.ts';
import type { RDbClusterSpec } from '../rdbcluster.ts';
import { minInSync, settingIn } from '../specs/config-map.ts';
import { makesClaims, usesVolume } from '../specs/volumes.ts';
import { type SpecChange, World, type WorldApi } from '../testing/world.ts';
import { LaggingView } from './lagging-view.ts';
import { MemoryClient } from './memory-client.ts';
import { simulationLimits } from './simulation-limits.ts';

const persistence = { mode: 'Log', volumeClaim: {}, whenDeleted: 'Retain' } as const;
const stepMs = 5_000;
/** The ages at which a pod is ready, and at which its copies are in sync. */
const readyMs = 2 * stepMs;
const caughtUpMs = 5 * stepMs;

class SlowCluster {
  readonly world: World<WorldApi>;
  readonly #view: LaggingView;
  readonly #createdMs = new Map<string, number>();

  constructor(spec: Partial<RDbClusterSpec>) {
    const objects = new FakeObjects();
    this.#view = new LaggingView(objects, Object.values(resourceTypes));
    this.world = new World({
      api: { objects, [Symbol.asyncDispose]: async () => {} },
      client: new MemoryClient({ objects, faultOf: () => undefined }),
      view: this.#view,
      clockMs: () => simulationLimits.startMs,
    });
    const { kubernetes } = this.world;
    kubernetes.graceMs = stepMs;
    objects.nowMs = () => this.world.nowMs();
    objects.onChange(({ resource, before, after }) => {
      if (resource.kind !== 'Pod' || before !== undefined || after === undefined) return;
      const { name } = after.metadata;
      this.#createdMs.set(name, this.world.nowMs());
      kubernetes.broken.add(name);
      kubernetes.stuck.add(name);
    });
    this.world.create(spec);
  }

  async runStep(): Promise<void> {
    const { world } = this;
    world.offsetMs += stepMs;
    for (const [name, createdMs] of this.#createdMs) {
      if (world.nowMs() >= createdMs + readyMs) world.kubernetes.broken.delete(name);
      if (world.nowMs() >= createdMs + caughtUpMs) world.kubernetes.stuck.delete(name);
    }
    this.#view.catchUp(() => 1);
    await world.reconcile();
    world.kubernetes.act();
    this.#view.catchUp(() => 1);
  }

  async runUntilReady(check = async () => {}): Promise<void> {
    const { world } = this;
    for (let step = 0; step < 300; step++) {
      await this.runStep();
      await check();
      const isDone = world.condition('Progressing')?.status === 'False';
      if (step > 1 && isDone && world.reasonOf('Ready') === 'Ready') return;
    }
    expect.fail(`not ready: ${world.condition('Ready')?.message}`);
  }

  async expectWritable(): Promise<void> {
    const { cluster, kubernetes } = this.world;
    const { shards, configMap } = await observeCluster(this.#view, cluster);
    const needed = Number(settingIn(configMap, minInSync));
    for (const [shard, { content }] of shards) {
      const copies = content?.inSync.filter((member) => kubernetes.isAlive(member));
      const count = copies?.length ?? 0;
      if (count < needed) expect.fail(`shard ${shard} has ${count} of ${needed} copies`);
    }
  }
}

const templates: Record<string, { from: Partial<RDbClusterSpec>; to: SpecChange }> = {
  'another image': { from: {}, to: { image: 'r-db:next' } },
  'new volumes': { from: {}, to: { persistence } },
  'no more volumes': { from: { persistence }, to: { persistence: undefined } },
};

const size = (nodes: number, replicationFactor: number) => ({ nodes, replicationFactor });
const resizings = [
  { from: size(3, 3), to: size(4, 3) },
  { from: size(5, 3), to: size(3, 3) },
  { from: size(3, 1), to: size(4, 1) },
  { from: size(3, 3), to: size(4, 1) },
  { from: size(2, 2), to: size(4, 3) },
  { from: size(1, 1), to: size(2, 1) },
  { from: size(1, 1), to: size(3, 3) },
];

for (const [name, template] of Object.entries(templates)) {
  for (const steps of [0, 5]) {
    describe(`a rollout for ${name}, after ${steps} steps,`, function () {
      this.timeout(60_000);

      async function beginRollout(spec: Partial<RDbClusterSpec>): Promise<SlowCluster> {
        const cluster = new SlowCluster({ ...template.from, ...spec });
        await cluster.runUntilReady();
        cluster.world.editSpec(template.to);
        for (let step = 0; step < steps; step++) {
          await cluster.runStep();
          await cluster.expectWritable();
        }
        return cluster;
      }

      for (const { from, to } of resizings) {
        it(`allows a change from ${JSON.stringify(from)} to ${JSON.stringify(to)}`, async () => {
          const cluster = await beginRollout(from);
          cluster.world.editSpec(to);
          await cluster.runUntilReady(() => cluster.expectWritable());
        });
      }

      it('waits for a lost pod', async () => {
        // Writes tolerate the lost pod, and one that the operator has deleted before.
        const cluster = await beginRollout({ ...size(5, 5), minInSyncReplicas: steps > 0 ? 3 : 4 });
        cluster.world.kubernetes.removePod('demo-3');
        await cluster.runUntilReady(() => cluster.expectWritable());
      });
    });
  }
}

describe('while the StatefulSet has no claims because a pod is missing,', function () {
  this.timeout(60_000);
  const cases = [
    { copies: 1, ended: ['demo-0'] },
    { copies: 1, ended: ['demo-0', 'demo-1'] },
    { copies: 2, ended: ['demo-0', 'demo-1'] },
  ];

  for (const { copies, ended } of cases) {
    it(`shards with ${copies} copies continue from volumes after the end of ${ended}`, async () => {
      const cluster = new SlowCluster(size(3, copies));
      const { world } = cluster;
      const { Pod, StatefulSet } = resourceTypes;
      await cluster.runUntilReady();
      world.editSpec({ persistence });
      for (let step = 0; step < 100 && !usesVolume(world.find(Pod, 'demo-1')?.spec); step++) {
        await cluster.runStep();
      }
      world.kubernetes.refused.set('demo-3', 'exceeded quota');
      world.editSpec({ nodes: 4 });
      for (let step = 0; step < 12; step++) await cluster.runStep();
      expect(makesClaims(world.find(StatefulSet, 'demo'))).to.equal(false);
      for (const name of ended) {
        world.tools.history.recordEndedPod(world.get(Pod, name).metadata.uid ?? '');
        world.kubernetes.removePod(name);
      }
      world.kubernetes.refused.clear();
      // Any change wakes the controller, which is faster than the operator.
      world.edit(StatefulSet, 'demo', (set) => ({ ...set, status: {} }), 'status');
      world.kubernetes.act();
      expect(usesVolume(world.get(Pod, 'demo-0').spec)).to.equal(false);
      await cluster.runUntilReady();
      expect(world.eventReasons()).to.include('ShardsRecovered');
    });
  }
});
