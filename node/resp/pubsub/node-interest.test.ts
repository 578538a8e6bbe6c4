import { expect } from 'chai';
import { describe, it } from 'mocha';
import { serverLimits } from '../../runtime/limits.ts';
import { collectGarbage } from '../../runtime/process-memory.ts';
import { NodeInterest } from './node-interest.ts';

function measureHeap(): number {
  collectGarbage();
  return process.memoryUsage().heapUsed;
}

describe('the remembered matches of channels', function () {
  this.timeout(60_000);

  it('need little memory if thousands of patterns match each channel', () => {
    const interest = new NodeInterest(1, () => {});
    const patterns = 2000;
    for (let number = 0; number < patterns; number++) {
      interest.change(0, { kind: 'pattern', name: `[c${number}]*`, by: 1 });
    }
    const before = measureHeap();
    for (let number = 0; number < serverLimits.matchedChannelsKept; number++) {
      expect(interest.countReceivers(`c${number}`, false)).to.equal(patterns);
    }
    expect(measureHeap() - before).to.be.below(4 * 2 ** 20);
    // The last channel is still remembered.
    const { matchSteps } = interest;
    interest.countReceivers(`c${serverLimits.matchedChannelsKept - 1}`, false);
    expect(interest.matchSteps).to.equal(matchSteps);
  });
});
