/** A restarted follower is farther away than the other one, and clients never stop writing. */

import { seededRandom } from '@r-db/proto/seeded-random.ts';
import { expect } from 'chai';
import { describe, it } from 'mocha';
import { Cluster } from './simulated-cluster.ts';
import { VirtualClock } from './virtual-clock.ts';

interface Load {
  /** The time of a message from or to the follower. */
  readonly delayMs: number;
  /** The time of other messages. The default is 1 ms. */
  readonly otherDelayMs?: number;
  readonly valueBytes: number;
  readonly logBytesMax: number;
  /** The default is 3. */
  readonly nodes?: number;
}

/** Writes one value in each millisecond, and restarts a follower. */
async function restartFollower(load: Load) {
  const { delayMs, otherDelayMs = 1, valueBytes, logBytesMax, nodes = 3 } = load;
  const clock = new VirtualClock();
  const cluster = new Cluster(
    { clock, random: seededRandom(1), broken: undefined, note: () => {} },
    {
      ...{ nodes, shards: 1, replicationFactor: nodes, minInSync: nodes - 1, promiseMs: 1_000 },
      ...{ logBytesMax, datagrams: false, ratesApart: 0, extremeRates: false },
      ...{ sessionsMax: 1, totalLoss: 'Hold', peerBytes: 2 ** 23 },
    },
  );
  const processes = cluster.names.map((node) => cluster.start(node));
  await clock.runUntil(20_000);
  const leader = cluster.leaderOf(0);
  const follower = processes.findLast((one) => one !== leader);
  if (leader === undefined || follower === undefined) throw new Error('the shard has no leader');
  const setDelay = (ms: number): void => {
    cluster.network.delayMs = (from, to) =>
      [from, to].includes(follower.node) ? ms : otherDelayMs;
  };
  setDelay(delayMs);
  const waitsMs: number[] = [];
  const writeNext = (): void => {
    const sentMs = clock.nowMs;
    leader.server.write(0, {
      command: { kind: 'set', key: `r${sentMs % 32}`, value: `${sentMs}`.padEnd(valueBytes) },
      ...{ request: undefined, begins: () => {} },
      done: () => void waitsMs.push(clock.nowMs - sentMs),
    });
    clock.after(1, writeNext);
  };
  cluster.kill(follower);
  await clock.runUntil(22_000);
  writeNext();
  await clock.runUntil(22_200);
  const { self } = cluster.start(follower.node);
  const isMember = (): boolean => cluster.store.lease(0)?.inSync.includes(self) === true;
  /** Returns whether the follower joins within this time. */
  const joinsWithin = async (ms: number): Promise<boolean> => {
    for (const endMs = clock.nowMs + ms; !isMember() && clock.nowMs < endMs;) {
      await clock.runUntil(clock.nowMs + 10);
    }
    if (cluster.failure !== undefined) throw cluster.failure;
    return isMember();
  };
  return { leader, joinsWithin, waitsMs, stall: () => setDelay(60_000) };
}

describe('a slow follower of a steadily written shard', function () {
  this.timeout(120_000);

  for (const delayMs of [2, 5, 40]) {
    it(`joins with a round trip of ${2 * delayMs} ms`, async () => {
      const { joinsWithin, waitsMs } = await restartFollower({
        delayMs,
        valueBytes: 1,
        logBytesMax: 2 ** 22,
      });
      expect(await joinsWithin(3_000)).to.equal(true);
      expect(Math.max(...waitsMs)).to.be.below(10 * delayMs);
    });
  }

  it('joins a leader that commits without any other member', async () => {
    const load = { nodes: 2, delayMs: 2, valueBytes: 1, logBytesMax: 2 ** 22 };
    expect(await (await restartFollower(load)).joinsWithin(3_000)).to.equal(true);
  });

  it('joins although clients would fill the log during its snapshot', async () => {
    const { joinsWithin } = await restartFollower({
      delayMs: 20,
      valueBytes: 16_000,
      logBytesMax: 2 ** 21,
    });
    expect(await joinsWithin(3_000)).to.equal(true);
  });

  it('joins although one batch fills the log', async () => {
    const load = { nodes: 2, delayMs: 5, valueBytes: 16_000, logBytesMax: 2 ** 15 };
    expect(await (await restartFollower(load)).joinsWithin(3_000)).to.equal(true);
  });

  for (const delayMs of [80, 100, 130]) {
    it(`joins with a round trip of ${2 * delayMs} ms if the members are slow, too`, async () => {
      const load = { delayMs, otherDelayMs: 70, valueBytes: 1, logBytesMax: 2 ** 22 };
      expect(await (await restartFollower(load)).joinsWithin(8_000)).to.equal(true);
    });
  }

  it('delays no write if it is far too slow', async () => {
    const { joinsWithin, waitsMs } = await restartFollower({
      delayMs: 80,
      valueBytes: 1,
      logBytesMax: 2 ** 22,
    });
    expect(await joinsWithin(12_000)).to.equal(false);
    expect(Math.max(...waitsMs)).to.be.below(10);
  });

  it('joins although it is far too slow, if the only other copy shuts down', async () => {
    const load = { nodes: 2, delayMs: 80, valueBytes: 1, logBytesMax: 2 ** 22 };
    const { leader, joinsWithin } = await restartFollower(load);
    expect(await joinsWithin(5_000)).to.equal(false);
    leader.stop(() => {});
    expect(await joinsWithin(10_000)).to.equal(true);
  });

  it('delays one commit if it stalls while it catches up', async () => {
    const load = { delayMs: 40, valueBytes: 1, logBytesMax: 2 ** 22 };
    const { joinsWithin, waitsMs, stall } = await restartFollower(load);
    // The first wait has begun when no write ends for a while.
    for (let known = -1; known < waitsMs.length; await joinsWithin(10)) known = waitsMs.length;
    stall();
    const before = waitsMs.length;
    expect(await joinsWithin(600)).to.equal(false);
    expect(Math.max(...waitsMs)).to.be.within(250, 350);
    expect(waitsMs.length - before).to.be.above(500);
  });
});
