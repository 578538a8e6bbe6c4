import { expect } from 'chai';
import { describe, it } from 'mocha';
import { makeHarness } from '../engine/testing/engine-harness.ts';
import { makeStatistics, ProcessStatistics } from '../runtime/statistics.ts';
import { HeldInput } from './held-input.ts';
import { InputAllowance, type InputAllowanceOptions } from './input-allowance.ts';
import { inputLimits } from './limits.ts';

const heapBytesMax = 2 ** 16;
const mebibyte = 2 ** 20;

/** Returns an empty input. Other commands use all of the heap that incomplete ones can get. */
function crowdHeap(options: Partial<InputAllowanceOptions> = {}) {
  const { engine } = makeHarness({ budgetBytes: 16 * mebibyte, reservedBytes: 64 * mebibyte });
  const totals = new ProcessStatistics(makeStatistics(1), 1);
  const [statistics] = totals.rows;
  if (statistics === undefined) throw new Error('no row');
  const allowance = new InputAllowance({
    ...{ engine, statistics, heapBytesMax, cutOffSlowest: () => false, onRoom: () => undefined },
    ...options,
  });
  const othersBytes = heapBytesMax * (1 - inputLimits.wholeInputShare);
  allowance.takeBytes('heap', othersBytes);
  return {
    totals,
    held: new HeldInput(allowance, () => false),
    freeHeap: (bytes = othersBytes) => allowance.giveBack('heap', bytes),
    fillArena: () => {
      for (let bytes = mebibyte; bytes >= 64; bytes /= 2) while (engine.allocateBuffer(bytes));
    },
  };
}

describe('a short incomplete command, while the heap for input is full', () => {
  it('gets no room for a length that it has only announced', () => {
    const { held, totals } = crowdHeap();
    expect(held.append(Buffer.alloc(40), mebibyte)).to.equal(true);
    expect(held.append(Buffer.alloc(120), mebibyte)).to.equal(true);
    expect(totals.sum('heldArenaBytes')).to.equal(256);
  });

  it('waits for the heap if the arena fills up, and continues there', () => {
    const { held, totals, fillArena, freeHeap } = crowdHeap();
    const bytes = Buffer.alloc(2800, '0123456789');
    expect(held.append(bytes.subarray(0, 1400), 6000)).to.equal(true);
    fillArena();
    expect(held.append(bytes.subarray(1400), 6000)).to.equal(false);
    // Otherwise even a removal would get OOM.
    expect(held.memoryIsFull).to.equal(false);
    freeHeap();
    expect(held.append(bytes.subarray(1400), 6000)).to.equal(true);
    expect(bytes.equals(held.view(0, held.length))).to.equal(true);
    expect(totals.sum('heldArenaBytes')).to.equal(0);
  });

  it('does not cause its own retry if data fills the arena, too', () => {
    let retries = 0;
    const { held, totals, fillArena } = crowdHeap({ onRoom: () => retries++ });
    fillArena();
    expect(held.append(Buffer.alloc(1400), 6000)).to.equal(false);
    expect(retries).to.equal(0);
    expect(totals.sum('heldArenaBytes')).to.equal(0);
  });

  it('counts its heap correctly if its own client is the slowest one', () => {
    const cutOffSlowest = (): boolean => {
      if (held.length === 0) return false;
      held.free();
      return true;
    };
    const { held, totals, freeHeap } = crowdHeap({ cutOffSlowest });
    freeHeap(8192);
    const othersBytes = totals.sum('heldLocalBytes');
    held.append(Buffer.alloc(8000), 16_000);
    held.append(Buffer.alloc(500), 16_000);
    held.free();
    expect(totals.sum('heldLocalBytes')).to.equal(othersBytes);
  });
});
