import { expect } from 'chai';
import { beforeEach, describe, it } from 'mocha';
import type { Incarnation } from './core/identity.ts';
import { limits } from './limits.ts';
import { SnapshotRoom } from './snapshot-room.ts';

describe('SnapshotRoom', () => {
  let room: SnapshotRoom;
  let freeBytes: number;
  let logEnd: number;

  beforeEach(() => {
    freeBytes = 0;
    logEnd = 0;
    room = new SnapshotRoom({ least: () => freeBytes });
  });

  /** Each step adds an entry to the log. By default, the receiver applies it at once. */
  function countSteps(given: { readonly cuts: number; readonly applied?: number }): number {
    const start = logEnd;
    for (let check = 0; check < 100; check++) {
      const receiver = { to: 'b/1' as Incarnation, snapshot: 1, applied: logEnd, logEnd, ...given };
      if (room.takeEvictionStep([receiver]) === freeBytes) logEnd++;
    }
    return logEnd - start;
  }

  it('waits until the receiver has applied the last step', () => {
    expect(countSteps({ cuts: 1, applied: 0 })).to.equal(1);
    expect(countSteps({ cuts: 1, applied: 1 })).to.equal(1);
  });

  it('gives up until the receiver installs another part', () => {
    expect(countSteps({ cuts: 1 })).to.equal(limits.snapshotEvictionStepsMax);
    expect(countSteps({ cuts: 1 })).to.equal(0);
    expect(countSteps({ cuts: 2 })).to.equal(limits.snapshotEvictionStepsMax);
  });

  it('evicts nothing for a receiver that has room, or is full of other data', () => {
    expect(countSteps({ cuts: 0 })).to.equal(0);
    freeBytes = limits.followerFreeBytesMin;
    expect(countSteps({ cuts: 1 })).to.equal(0);
  });
});
