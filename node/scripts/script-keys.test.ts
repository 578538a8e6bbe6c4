import { expect } from 'chai';
import { describe, it } from 'mocha';
import { engineLimits } from '../engine/limits.ts';
import { type Harness, makeHarness, run } from '../engine/testing/engine-harness.ts';
import { ScriptRunner } from './script-runner.ts';
import { makeScriptMemory } from './shared-scripts.ts';

/** Returns a client of database 1, which has `count` keys. The number is a multiple of 4,096. */
function makeDatabase(count: number): Harness {
  const harness = makeHarness();
  const { engine, connection } = harness;
  const memory = makeScriptMemory();
  new ScriptRunner({ engine, memory, nowMicroseconds: () => 1e9, cpuMicroseconds: () => 0 });
  engine.setDatabase(connection, 1);
  for (let first = 0; first < count; first += 4096) {
    const pairs = Array.from({ length: 4096 }, (_, index) => [`r${first + index}`, 'x']);
    expect(run(harness, ['MSET', ...pairs.flat()])).to.equal('+OK\r\n');
  }
  return harness;
}

describe('KEYS in a script', () => {
  it('can be repeated, as Dramatiq does for each worker that has ended', () => {
    const harness = makeDatabase(8192);
    run(harness, ['SADD', 'acks.7.default', 'job']);
    const script = `
      local found = 0
      for worker = 1, 16 do found = found + #redis.call("KEYS", "acks." .. worker .. ".*") end
      return found`;
    expect(run(harness, ['EVAL', script, '0'])).to.equal(':1\r\n');
  });

  it('searches more keys than in a transaction, up to a limit', () => {
    const harness = makeDatabase(engineLimits.scriptListedKeysMax);
    const search = ['EVAL', 'return #redis.call("KEYS", "r2000?")', '0'];
    expect(run(harness, search)).to.equal(':10\r\n');
    run(harness, ['SET', 'another', 'x']);
    expect(run(harness, search)).to.match(
      /^-ERR KEYS or SCAN in a script can only search 131072 keys/,
    );
  });

  it('counts a long pattern as work, also if no key is as long', () => {
    const harness = makeDatabase(0);
    run(harness, ['EVAL', 'redis.call("KEYS", ARGV[1])', '0', 'a'.repeat(200_000)]);
    expect(harness.engine.scriptCalls.lastWork).to.be.above(100);
  });
});
