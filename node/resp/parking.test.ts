import { expect } from 'chai';
import { describe, it } from 'mocha';
import type { Engine } from '../engine/types.ts';
import { limits as replication } from '../replication/core/limits.ts';
import { serverLimits } from '../runtime/limits.ts';
import { makeStatistics, ThreadStatistics } from '../runtime/statistics.ts';
import { type Parked, Parking, patiencePromises } from './parking.ts';

/** A clock and shards that the test controls. */
function fixture() {
  let nowMs = 0;
  const waits = new Map<number, () => void>();
  const statistics = new ThreadStatistics(makeStatistics(1), 0);
  const parking = new Parking({
    engine: {
      waitForShard: (shard: number) =>
        new Promise<void>((resolve) => {
          waits.set(shard, resolve);
        }),
    } as Pick<Engine, 'waitForShard'> as Engine,
    clock: { nowMs: () => nowMs, monotonicMs: () => nowMs },
    statistics,
  });
  return {
    parking,
    statistics,
    pass: (ms: number) => {
      nowMs += ms;
    },
    change: async (shard: number) => {
      waits.get(shard)?.();
      await new Promise(setImmediate);
      await new Promise(setImmediate);
    },
  };
}

class Waiter implements Parked {
  parkedUntilMs = 1000;
  woken = 0;
  gaveUp = 0;
  wake(): void {
    this.woken++;
  }
  giveUp(): void {
    this.gaveUp++;
  }
}

describe('parking', () => {
  it('wakes only commands of the shard that has changed', async () => {
    const { parking, change, statistics } = fixture();
    const [first, second] = [new Waiter(), new Waiter()];
    expect(parking.park(first, 3)).to.equal(true);
    expect(parking.park(second, 4)).to.equal(true);
    expect(statistics.get('parked')).to.equal(2);
    await change(3);
    expect(first.woken).to.equal(1);
    expect(second.woken).to.equal(0);
    expect(statistics.get('parked')).to.equal(1);
  });

  it('lets a command wait again until its time is over', async () => {
    const { parking, change, pass, statistics } = fixture();
    const waiter = new Waiter();
    waiter.wake = () => {
      waiter.woken++;
      parking.park(waiter, 3);
    };
    parking.park(waiter, 3);
    pass(999);
    await change(3);
    expect([waiter.woken, waiter.gaveUp]).to.deep.equal([1, 0]);
    pass(1);
    await change(3);
    expect([waiter.woken, waiter.gaveUp]).to.deep.equal([1, 1]);
    expect(statistics.get('parkTimeouts')).to.equal(1);
  });

  it('forgets closed connections, and accepts no more commands than its bound', async () => {
    const { parking, change, statistics } = fixture();
    const waiters = Array.from({ length: serverLimits.parkedMax }, () => new Waiter());
    expect(waiters.every((waiter) => parking.park(waiter, 3))).to.equal(true);
    const extra = new Waiter();
    expect(parking.park(extra, 3)).to.equal(false);
    const [gone] = waiters;
    if (gone !== undefined) parking.remove(gone);
    expect(parking.park(extra, 3)).to.equal(true);
    await change(3);
    expect(gone?.woken).to.equal(0);
    expect(extra.woken).to.equal(1);
    expect(statistics.get('parked')).to.equal(0);
  });

  it('wakes notified commands at the end of a batch, once in a turn, without watching shared memory', async () => {
    const { parking, statistics } = fixture();
    const [first, second] = [new Waiter(), new Waiter()];
    parking.park(first, 3, true);
    parking.park(second, 4, true);
    parking.shardChanged(3);
    expect(first.woken).to.equal(0);
    await new Promise(setImmediate);
    await new Promise(setImmediate);
    expect([first.woken, second.woken]).to.deep.equal([1, 0]);
    expect(statistics.get('parked')).to.equal(1);
    parking.remove(second);
    parking.shardChanged(4);
    await new Promise(setImmediate);
    await new Promise(setImmediate);
    expect(second.woken).to.equal(0);
    expect(statistics.get('parked')).to.equal(0);
  });

  it('gives up notified commands that wait too long', async () => {
    const { parking, pass, statistics } = fixture();
    const who = new Waiter();
    who.parkedUntilMs = 1;
    const gaveUp = new Promise<void>((resolve) => {
      who.giveUp = () => resolve();
    });
    parking.park(who, 3, true);
    pass(1);
    await gaveUp;
    expect(statistics.get('parked')).to.equal(0);
    expect(statistics.get('parkTimeouts')).to.equal(1);
  });

  it('gives up a notified command in time behind one with more patience', async () => {
    const { parking, pass } = fixture();
    const { promise, resolve } = Promise.withResolvers<void>();
    parking.park(Object.assign(new Waiter(), { parkedUntilMs: 3_600_000 }), 3, true);
    parking.park(Object.assign(new Waiter(), { parkedUntilMs: 1, giveUp: resolve }), 4, true);
    pass(1);
    await promise;
  });

  it('counts no time-out for a command that gets more time', async () => {
    const { parking, change, pass, statistics } = fixture();
    const who = Object.assign(new Waiter(), { hasMoreTime: () => true });
    parking.park(who, 3);
    pass(1000);
    await change(3);
    expect([who.woken, who.gaveUp, statistics.get('parkTimeouts')]).to.deep.equal([1, 0, 0]);
  });

  it('leaves it to the leader to refuse writes that wait for replicas', () => {
    const leader = { role: 'leader', epoch: 1, generation: 1, writable: false } as const;
    const usual = patiencePromises({ ...leader, readUntilMs: 1_000, writable: true });
    expect(patiencePromises({ ...leader, readUntilMs: 1_000 })).to.be.above(usual);
    expect(usual).to.be.at.least(replication.shortagePromises);
    expect(patiencePromises({ ...leader, readUntilMs: 0 })).to.equal(usual);
    expect(patiencePromises({ role: 'starting' })).to.equal(usual);
  });
});
