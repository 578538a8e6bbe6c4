/**
 * All nodes get no processor time for longer than a promise. The kernel can stop a process at any
 * instruction, so the stall begins in the middle of an event.
 */

import { seededRandom } from '@r-db/proto/seeded-random.ts';
import { randomRuns } from '@r-db/proto/testing/random-runs.ts';
import { expect } from 'chai';
import { describe, it } from 'mocha';
import { unrest } from './cluster-rest.ts';
import { Cluster } from './simulated-cluster.ts';
import { VirtualClock } from './virtual-clock.ts';

const seeds = randomRuns(160);
const shards = [0, 1, 2];
const promiseMs = 1_000;
const restMs = 60_000;

/** A clock that skips one and a half promises between two readings. */
class StallingClock extends VirtualClock {
  readingsUntilStall = Number.POSITIVE_INFINITY;
  onStall = (): void => {};

  override get nowMs(): number {
    if (this.readingsUntilStall-- === 0) {
      this.skipTime(promiseMs * 1.5);
      this.onStall();
    }
    return super.nowMs;
  }
}

describe('nodes that stall together', function () {
  this.timeout(60_000);

  for (const replicationFactor of [2, 3]) {
    it(`change no Lease, with ${replicationFactor} copies`, async () => {
      const failedSeeds: number[] = [];
      for (let seed = 0; seed < seeds; seed++) {
        const clock = new StallingClock();
        const random = seededRandom(seed);
        const cluster = new Cluster(
          { clock, random, broken: undefined, note: () => {} },
          {
            ...{ nodes: 3, shards: shards.length, replicationFactor, minInSync: 2, promiseMs },
            ...{ logBytesMax: 4_096, datagrams: false, ratesApart: 0.04, extremeRates: false },
            ...{ sessionsMax: 1, totalLoss: 'Hold' },
          },
        );
        const readLeases = () => JSON.stringify(shards.map((shard) => cluster.store.lease(shard)));
        for (const node of cluster.names) cluster.start(node);
        do await clock.runUntil(clock.nowMs + 250);
        while (unrest(cluster) !== undefined && clock.nowMs < restMs);
        const before = readLeases();
        // A busy machine doesn't continue all processes at once.
        clock.onStall = () => {
          for (const process of cluster.processes) process.pause((random() * promiseMs) / 10);
        };
        clock.readingsUntilStall = Math.floor(random() * 500);
        while (clock.readingsUntilStall >= 0) await clock.runUntil(clock.nowMs + 250);
        await clock.runUntil(clock.nowMs + 3 * promiseMs);
        if (cluster.failure !== undefined) throw cluster.failure;
        if (readLeases() !== before) failedSeeds.push(seed);
      }
      expect(failedSeeds).to.deep.equal([]);
    });
  }
});
