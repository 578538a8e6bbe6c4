/** A tenant can run any image. Its nodes can ruin their own cluster, but not the operator that serves the others. */
import { resourceTypes } from '@r-db/kubernetes/resources.ts';
import { realScheduler } from '@r-db/kubernetes/scheduler.ts';
import { FakeObjects } from '@r-db/kubernetes/testing/fake-objects.ts';
import { parseFigures } from '@r-db/proto/node-figures.ts';
import { parseReplicas } from '@r-db/proto/node-replicas.ts';
import { randomRuns } from '@r-db/proto/testing/random-runs.ts';
import { expect } from 'chai';
import * as fc from 'fast-check';
import { describe, it } from 'mocha';
import { FiguresCollector } from './figures-collector.ts';
import { OperatorMetrics } from './operator-metrics.ts';
import { MemoryClient } from './simulation/memory-client.ts';
import { simulationLimits } from './simulation/simulation-limits.ts';
import { hostileFigures, hostileLeases, hostileReplicas } from './testing/hostile-input.ts';
import { World, type WorldApi } from './testing/world.ts';

const nodesMax = 5;

const specs = fc.record(
  {
    replicationFactor: fc.integer({ min: 1, max: 3 }),
    persistence: fc.constant({ mode: 'Log', volumeClaim: {}, whenDeleted: 'Retain' } as const),
    autoscaling: fc.constant({
      ...{ minNodes: 3, maxNodes: nodesMax, scaleInDelaySeconds: 60 },
      ...{ targetMemoryPercent: 60, targetCPUPercent: 60 },
    }),
  },
  { requiredKeys: ['replicationFactor'] },
);

type Step = (world: World<WorldApi>) => void;

/** fast-check prints the input if a test fails. */
function stepOf<T>(
  name: string,
  inputs: fc.Arbitrary<T>,
  apply: (world: World<WorldApi>, input: T) => void,
) {
  return inputs.map(
    (input): Step =>
      Object.assign((world: World<WorldApi>) => apply(world, input), {
        [fc.toStringMethod]: () => `${name} ${JSON.stringify(input)}`,
      }),
  );
}

const steps = fc.oneof(
  stepOf('figures', hostileFigures, (world, text) => {
    world.tools = { ...world.tools, fetchFigures: async () => parseFigures(text) };
  }),
  stepOf('replicas', hostileReplicas, (world, fields) => {
    for (const { metadata } of world.list(resourceTypes.Pod)) {
      const own = {
        ...world.answerOf(metadata.name),
        ...world.kubernetes.lastMemberOf(metadata.name),
      };
      const answer = parseReplicas(JSON.stringify({ ...own, ...fields }));
      if (answer !== undefined) world.answers.set(metadata.name, answer);
    }
  }),
  stepOf('Lease', hostileLeases, (world, { name, annotations, spec }) => {
    if (world.find(resourceTypes.Lease, name) === undefined) return;
    world.edit(resourceTypes.Lease, name, ({ metadata, ...lease }) => ({
      ...lease,
      metadata: { ...metadata, annotations: { ...metadata.annotations, ...annotations } },
      spec: { ...lease.spec, ...spec },
    }));
  }),
  stepOf('delete Lease', fc.constantFrom('demo-shard-0', 'demo-shard-5'), (world, name) => {
    const lease = world.find(resourceTypes.Lease, name);
    if (lease !== undefined) world.api.objects.delete(resourceTypes.Lease, lease as never);
  }),
  stepOf('nodes', fc.integer({ min: 3, max: nodesMax }), (world, nodes) =>
    world.editSpec({ nodes }),
  ),
  stepOf('remove all pods', fc.constant(''), (world) => {
    for (const pod of world.list(resourceTypes.Pod)) world.kubernetes.removePod(pod.metadata.name);
  }),
);

function startWorld(): World<WorldApi> {
  const objects = new FakeObjects();
  const api = { objects, [Symbol.asyncDispose]: async () => {} };
  const client = new MemoryClient({ objects, faultOf: () => undefined });
  const world = new World({ api, client, clockMs: () => simulationLimits.startMs });
  objects.nowMs = () => world.nowMs();
  return world;
}

/** Lets the reconciles of the world use the answers of its nodes. */
function collectFigures(world: World<WorldApi>): FiguresCollector {
  const collector = new FiguresCollector({
    tools: { ...world.tools, fetchFigures: (node) => world.tools.fetchFigures(node) },
    view: world.view,
    clusters: () => [{ namespace: 'default', name: 'demo' }],
    scheduler: realScheduler,
    onChange: () => {},
  });
  world.figures = () => collector.of('default/demo');
  return collector;
}

/** Invented counters can be invalid in a Lease. Then only this cluster's reconcile fails, and is retried with backoff. */
function acceptRefusedLease(error: Error): undefined {
  if (!error.message.startsWith('this Lease content is not readable')) throw error;
}

describe('the operator with hostile nodes', () => {
  const metrics = new OperatorMetrics({ queueLength: () => 0, watchAgeSeconds: () => 0 });

  /** Reconciles while nothing else changes. Each write of the operator causes its next reconcile. */
  async function expectRest(world: World<WorldApi>): Promise<void> {
    for (let round = 0; round < 30; round++) {
      const before = world.api.objects.version;
      const outcome = await world.reconcile().catch(acceptRefusedLease);
      if (outcome === undefined) return;
      const { status = {}, backups, recheckInMs = Infinity } = outcome;
      expect(world.get(resourceTypes.StatefulSet, 'demo').spec?.['replicas']).to.be.at.most(
        nodesMax,
      );
      expect(JSON.stringify(status), 'NaN or Infinity').not.to.match(/null|NaN|Infinity/);
      const { uid } = world.cluster.metadata;
      const { movedBytes } = world.tools.history.moves.of(uid);
      const losses = world.tools.history.countLosses(uid);
      metrics.setCluster(
        { namespace: 'default', cluster: 'demo' },
        { status, backups, wanted: 3, losses, movedBytes },
      );
      if (world.api.objects.version !== before) continue;
      expect(recheckInMs, 'time until the next reconcile').to.be.above(0);
      await metrics.registry.metrics();
      return;
    }
    expect.fail('the operator writes without end');
  }

  it('comes to rest, reports finite numbers, and adds no pods beyond the spec', async function () {
    this.timeout(120_000);
    const property = fc.property(
      specs,
      fc.array(steps, { minLength: 1, maxLength: 6 }),
      async (spec, all) => {
        await using world = startWorld();
        world.create({ nodes: 4, ...spec });
        await world.settle();
        const collector = collectFigures(world);
        for (const step of all) {
          step(world);
          for (let minute = 0; minute < 3; minute++) {
            await collector.collect();
            await expectRest(world);
            world.kubernetes.act();
            world.offsetMs += 60_000;
          }
        }
      },
    );
    await fc.assert(property, { numRuns: randomRuns(200), seed: 1 });
  });
});
