import { expect } from 'chai';
import { describe, it } from 'mocha';
import { systemClock } from './clock.ts';

describe('the monotonic clock of a thread', () => {
  it('is not behind that of others if the thread was interrupted at its start', () => {
    const { bigint } = process.hrtime;
    const interruptionMs = 60_000;
    process.hrtime.bigint = () => {
      process.hrtime.bigint = bigint;
      return bigint() - BigInt(interruptionMs * 1e6);
    };
    const clock = systemClock();
    const beforeMs = Number(bigint()) / 1e6;
    expect(clock.monotonicMs()).to.be.above(beforeMs - 1);
  });
});
