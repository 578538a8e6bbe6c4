import { expect } from 'chai';
import { describe, it } from 'mocha';
import { incarnation } from './core/identity.ts';
import { FollowerMemory } from './follower-memory.ts';
import { limits } from './limits.ts';
import { MemoryReserve } from './memory-reserve.ts';

const mebibyte = 2 ** 20;

function reserveOf(given: { budget: number; used: number }): MemoryReserve {
  return new MemoryReserve({
    costOf: ({ length }) => length,
    reusableBytes: () => 0,
    spareBytes: () => 0,
    memoryStatistics: () => ({
      ...given,
      touched: 0,
      records: 0,
      index: 0,
      buffers: 0,
      reserved: 0,
    }),
  });
}

describe('memory for unapplied entries', () => {
  it('is counted once per shard, and released when they are applied', () => {
    const reserve = reserveOf({ budget: 100 * mebibyte, used: 0 });
    for (let time = 0; time < 1_000; time++) reserve.set(time % 64, mebibyte);
    expect(reserve.freeBytes).to.equal(36 * mebibyte);
    for (let shard = 0; shard < 64; shard++) reserve.set(shard, 0);
    expect(reserve.freeBytes).to.equal(100 * mebibyte);
  });

  it('is reported as 1 byte while there is a reserve for bookkeeping', () => {
    expect(reserveOf({ budget: 100 * mebibyte, used: 103 * mebibyte }).freeBytes).to.equal(1);
    expect(reserveOf({ budget: 100 * mebibyte, used: 104 * mebibyte }).freeBytes).to.equal(0);
  });

  it('has room for the snapshots of nodes whose data has grown into the reserve', () => {
    const budget = 128 * mebibyte;
    const cut = new Uint8Array(mebibyte);
    const used = budget * (1 + limits.bookkeepingBeyondBudget);
    expect(reserveOf({ budget, used }).fitsCut(cut)).to.equal(true);
    expect(reserveOf({ budget, used: used + 2 * mebibyte }).fitsCut(cut)).to.equal(false);
  });

  it('always has room for deletions', () => {
    const reserve = reserveOf({ budget: 100 * mebibyte, used: 200 * mebibyte });
    expect(reserve.fits(limits.smallBatchBytes)).to.equal(true);
    expect(reserve.fits(limits.smallBatchBytes + 1)).to.equal(false);
    expect(reserve.freeBytes).to.equal(0);
  });
});

describe('FollowerMemory', () => {
  const [one, two, three] = ['demo-1/b', 'demo-2/c', 'demo-3/d'].map(incarnation) as [
    ReturnType<typeof incarnation>,
    ReturnType<typeof incarnation>,
    ReturnType<typeof incarnation>,
  ];

  it('returns the smallest last reported value', () => {
    const memory = new FollowerMemory();
    expect(memory.least([one, two])).to.equal(Number.POSITIVE_INFINITY);
    memory.set(one, 5);
    memory.set(two, 7);
    memory.set(three, 1);
    expect(memory.least([one, two])).to.equal(5);
    memory.delete(one);
    expect(memory.least([one, two])).to.equal(7);
  });

  it('reports when writes must be rejected, and when they are accepted again', () => {
    const memory = new FollowerMemory();
    expect(memory.set(one, 2 ** 30)).to.equal(false);
    expect(memory.set(one, limits.followerFreeBytesMin - 1)).to.equal(true);
    expect(memory.set(one, 1)).to.equal(false);
    expect(memory.set(one, 0)).to.equal(true);
    expect(memory.set(one, 1)).to.equal(true);
    expect(memory.set(one, limits.followerFreeBytesAgain)).to.equal(true);
  });

  it('shares the free memory with all nodes that can write at the same time', () => {
    const memory = new FollowerMemory();
    const bytes = 10 * mebibyte;
    for (const follower of [one, two]) memory.set(follower, 36 * mebibyte);
    expect(memory.fits([one], { bytes, outBytes: 0 })).to.equal(true);
    expect(memory.fits([one], { bytes, outBytes: 10 * mebibyte })).to.equal(true);
    expect(memory.fits([one], { bytes, outBytes: 11 * mebibyte })).to.equal(false);
    memory.set(two, 0);
    expect(memory.fits([one, two], { bytes, outBytes: 0 })).to.equal(false);
    expect(memory.fits([two], { bytes: 100, outBytes: bytes })).to.equal(true);
  });
});
