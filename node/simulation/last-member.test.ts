/** All nodes but one are silent until it is the last member of its sets. Then it dies, and they return. */

import { seededRandom } from '@r-db/proto/seeded-random.ts';
import { randomRuns } from '@r-db/proto/testing/random-runs.ts';
import { expect } from 'chai';
import { describe, it } from 'mocha';
import { unrest } from './cluster-rest.ts';
import { Cluster } from './simulated-cluster.ts';
import { isolate } from './simulated-faults.ts';
import { Operator } from './simulated-operator.ts';
import type { Process } from './simulated-process.ts';
import { VirtualClock } from './virtual-clock.ts';

const seeds = randomRuns(40);
const shards = [0, 1, 2];
const silenceMs = 7_000;
const restMs = 20_000;

interface Faults {
  readonly silence: 'paused' | 'isolated';
  /** Who notices the end of the last member: its next container, or the operator. */
  readonly witness: 'container' | 'operator';
}

async function startCluster(seed: number) {
  const clock = new VirtualClock();
  const cluster = new Cluster(
    { clock, random: seededRandom(seed), broken: undefined, note: () => {} },
    {
      ...{ nodes: 3, shards: shards.length, replicationFactor: 3, minInSync: 2, promiseMs: 1_000 },
      ...{ logBytesMax: 4_096, datagrams: false, ratesApart: 0.04, extremeRates: false },
      ...{ sessionsMax: 1, totalLoss: 'Reset' },
    },
  );
  const processes = cluster.names.map((node) => cluster.start(node)) as [Process, Process, Process];
  await clock.runUntil(restMs);
  return { clock, cluster, processes };
}

async function killLastMember(seed: number, { silence, witness }: Faults): Promise<Cluster> {
  const { clock, cluster, processes } = await startCluster(seed);
  const [last, ...others] = processes;
  for (const other of others) {
    if (silence === 'paused') other.pause(silenceMs);
    else isolate(cluster, other, silenceMs);
  }
  await clock.runUntil(clock.nowMs + silenceMs - 500);
  for (const shard of shards) {
    expect(cluster.store.lease(shard)?.inSync, `seed ${seed}`).to.deep.equal([last.self]);
  }
  cluster.kill(last);
  if (witness === 'operator') new Operator(cluster).reconcile();
  cluster.start(last.node);
  await clock.runUntil(clock.nowMs + restMs);
  if (cluster.failure !== undefined) throw cluster.failure;
  return cluster;
}

describe('the death of the last member of an in-sync set', function () {
  this.timeout(60_000);

  for (const silence of ['paused', 'isolated'] as const) {
    for (const witness of ['container', 'operator'] as const) {
      it(`loses nothing if the others were ${silence}, and the ${witness} notices it`, async () => {
        for (let seed = 0; seed < seeds; seed++) {
          const cluster = await killLastMember(seed, { silence, witness });
          const generations = shards.map((shard) => cluster.store.lease(shard)?.generation);
          expect(generations, `seed ${seed}`).to.deep.equal([1, 1, 1]);
          expect(unrest(cluster), `seed ${seed}`).to.equal(undefined);
        }
      });
    }
  }

  it('loses nothing if the eligible replica holds a split that no other one has', async () => {
    const { clock, cluster, processes } = await startCluster(0);
    const [first, second, third] = processes;
    const lastSequence = () => first.core(0)?.positions.last.sequence;
    const before = lastSequence();
    new Operator(cluster).planSplit(0);
    while (lastSequence() === before && clock.nowMs < 2 * restMs) {
      await clock.runUntil(clock.nowMs + 0.05);
    }
    isolate(cluster, first, silenceMs + 2_000);
    cluster.kill(third, true);
    await clock.runUntil(clock.nowMs + silenceMs);
    expect(cluster.store.lease(0)?.eligible).to.deep.equal([first.self]);
    cluster.kill(second, true);
    cluster.start(second.node);
    await clock.runUntil(clock.nowMs + 4_000);
    cluster.start(third.node);
    await clock.runUntil(clock.nowMs + restMs);
    expect(cluster.failure ?? unrest(cluster)).to.equal(undefined);
    expect(cluster.store.lease(shards.length)).to.include({ generation: 1, parent: undefined });
  });
});
