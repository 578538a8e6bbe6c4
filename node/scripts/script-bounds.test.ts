import { expect } from 'chai';
import { describe, it } from 'mocha';
import { makeHarness, run } from '../engine/testing/engine-harness.ts';
import { ScriptRunner } from './script-runner.ts';
import { makeScriptMemory } from './shared-scripts.ts';

/** Each reading of the processor time takes `stepMicroseconds`. */
function makeScripted(limitFactor: number, stepMicroseconds = 0) {
  const harness = makeHarness({ reservedBytes: 256 << 20, budgetBytes: 200 << 20 });
  const clock = { microseconds: 0, seconds: 0, promiseMs: 1000 };
  new ScriptRunner({
    ...{ engine: harness.engine, memory: makeScriptMemory(), limitFactor },
    nowMicroseconds: () => 0,
    promiseMs: () => clock.promiseMs,
    monotonicMs: () => ++clock.seconds * 1e3,
    cpuMicroseconds: () => {
      clock.microseconds += stepMicroseconds;
      return clock.microseconds;
    },
  });
  return { harness, clock };
}

describe('the factor of the limits of scripts', () => {
  it('lets a script return a larger backlog', () => {
    const readBacklog = (factor: number): string => {
      const { harness } = makeScripted(factor);
      for (let task = 0; task < 3000; task++) {
        run(harness, ['ZADD', 'due', '1', `${task}`.padEnd(1000, 'x')]);
      }
      return run(harness, ['EVAL', 'return redis.call("ZRANGE", KEYS[1], 0, -1)', '1', 'due']);
    };
    expect(readBacklog(1)).to.match(
      /more than 2 MiB .* raise scriptLimitFactor and the memory limit/,
    );
    expect(readBacklog(2)).to.match(/^\*3000\r/);
  }).timeout(30_000);

  it('multiplies the time of a script', () => {
    const { harness, clock } = makeScripted(4, 1000);
    expect(run(harness, ['EVAL', 'while true do end', '1', 'a'])).to.match(/more than 200 ms/);
    expect(clock.microseconds).to.be.within(200_000, 203_000);
  });

  it('multiplies the time of a transaction', () => {
    const execute = (factor: number): string => {
      const { harness } = makeScripted(factor, 5000);
      run(harness, ['MULTI']);
      for (let key = 0; key < 4096; key++) run(harness, ['HSET', `{t}${key}`, 'a', 'b']);
      return run(harness, ['EXEC']);
    };
    expect(execute(1)).to.match(/^-ERR a transaction may have at most/);
    expect(execute(4)).to.match(/^\*4096\r/);
  });
});

describe('the time of a script that writes', () => {
  const endless = ['if ARGV[1] then redis.call("SET", KEYS[1], 1) end while true do end', '1', 'a'];

  for (const { factor, promiseMs, ms } of [
    { factor: 1, promiseMs: 100, ms: 50 },
    { factor: 1, promiseMs: 500, ms: 100 },
    { factor: 1, promiseMs: 1000, ms: 150 },
    { factor: 1, promiseMs: 30_000, ms: 150 },
    { factor: 4, promiseMs: 1000, ms: 200 },
  ]) {
    it(`is ${ms} ms with the factor ${factor} and a promise of ${promiseMs} ms`, () => {
      const { harness, clock } = makeScripted(factor, 1000);
      clock.promiseMs = promiseMs;
      expect(run(harness, ['EVAL', ...endless, 'writes'])).to.contain(`more than ${ms} ms`);
      expect(clock.microseconds / 1000).to.be.within(ms, ms + 3);
      expect(run(harness, ['EXISTS', 'a'])).to.equal(':0\r\n');
    });
  }

  it('is not longer in a transaction, or with EVAL_RO', () => {
    const { harness } = makeScripted(1, 1000);
    run(harness, ['MULTI']);
    run(harness, ['EVAL', ...endless, 'writes']);
    expect(run(harness, ['EXEC'])).to.contain('more than 50 ms');
    expect(run(harness, ['EVAL_RO', ...endless])).to.contain('more than 50 ms');
  });
});
