import { expect } from 'chai';
import { describe, it } from 'mocha';
import { type Harness, makeHarness, run, sweepAll } from './testing/engine-harness.ts';

const send = (harness: Harness, line: string, nowMs?: number): string =>
  run(harness, line.split(' '), nowMs);

describe('removals', function () {
  this.timeout(60_000);

  it('leave no part of an expired hash to a reader whose clock is behind', () => {
    const harness = makeHarness({ shards: 1 });
    send(harness, 'HSETEX h PX 10 FIELDS 1 a 1');
    send(harness, 'HSET h b 2');
    send(harness, 'PEXPIRE h 20');
    harness.engine.sweep([0], 1, 1_000_021);
    expect(send(harness, 'HGETALL h', 1_000_019)).to.equal('*0\r\n');
    expect(send(harness, 'PERSIST h', 1_000_019)).to.equal(':0\r\n');
    sweepAll(harness, 1_000_021);
    expect(harness.engine.shardStatistics(0).bytes).to.equal(0);
  });
});
