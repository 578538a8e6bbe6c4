import { expect } from 'chai';
import { beforeEach, describe, it } from 'mocha';
import { makeGarbageCheck } from './garbage-watch.ts';
import { SpareMemory } from './spare-memory.ts';

const mebibyte = 2 ** 20;

describe('spare memory', () => {
  const read = { bytes: 8 * mebibyte, missingBytes: 8 * mebibyte, isRead: true };
  let state: { free: number; garbage: number; nowMs: number; collections: number };
  let spare: SpareMemory;

  beforeEach(() => {
    state = { free: 0, garbage: 0, nowMs: 0, collections: 0 };
    const collectGarbage = (): void => {
      const { free, garbage, nowMs, collections } = state;
      state = { free: free + garbage, garbage: 0, nowMs: nowMs + 20, collections: collections + 1 };
    };
    const memory = { freeBytes: () => state.free * mebibyte, collectGarbage };
    spare = new SpareMemory(memory, { monotonicMs: () => state.nowMs });
  });

  it('collects garbage only if the replies need its memory', () => {
    state.free = 100;
    expect([spare.canGrow(read), state.collections]).to.deep.equal([true, 0]);
    Object.assign(state, { free: 40, garbage: 60 });
    expect([spare.canGrow(read), state.collections]).to.deep.equal([true, 1]);
  });

  it('spends a tenth of the time on collections while reads wait', () => {
    for (; state.nowMs < 2_000; state.nowMs++) expect(spare.canGrow(read)).to.equal(false);
    expect(state.collections).to.equal(10);
  });

  it('collects the garbage of a grown thread, but not again while the node is only full', () => {
    let used = 30;
    const check = makeGarbageCheck(spare, () => (used + state.garbage) * mebibyte);
    const countAfter = (change: Partial<typeof state>): number => {
      Object.assign(state, change);
      for (let left = 10; left > 0; left--, state.nowMs += 1_000) check();
      return state.collections;
    };
    expect(countAfter({ free: 10, garbage: 5 })).to.equal(0);
    expect(countAfter({ free: 100, garbage: 20 })).to.equal(0);
    expect(countAfter({ free: 10 })).to.equal(1);
    used += 20;
    expect(countAfter({ free: 10 })).to.equal(2);
  });

  it('calls the process full only if a collection leaves little memory', () => {
    Object.assign(state, { free: 40, garbage: 60 });
    expect([spare.isProcessFull(), state.collections]).to.deep.equal([false, 0]);
    state.free = 10;
    expect([spare.isProcessFull(), state.collections]).to.deep.equal([false, 1]);
    state.free = 10;
    expect(spare.isProcessFull()).to.equal(true);
  });

  it('never refuses the replies to writes because of garbage', () => {
    spare.canGrow(read);
    state.garbage = 30;
    expect(spare.canGrow({ ...read, isRead: false })).to.equal(true);
  });
});
