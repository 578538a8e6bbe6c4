import { expect } from 'chai';
import { describe, it } from 'mocha';
import { engineLimits } from '../engine/limits.ts';
import { type Harness, makeHarness, run } from '../engine/testing/engine-harness.ts';
import { ScriptRunner } from './script-runner.ts';
import { makeScriptMemory } from './shared-scripts.ts';

const search = `redis.pcall('SSCAN', KEYS[1], 0, 'MATCH', '*${'a'.repeat(100)}b')`;

/** The search reserves more than the output window, and then fails. Each failure takes 10 ms. */
function makeLongSet(): Harness {
  const harness = makeHarness();
  const { engine } = harness;
  const monotonicMs = () =>
    10 * engine.commandStatistics().reduce((sum, { errors }) => sum + errors, 0);
  const clocks = {
    monotonicMs,
    cpuMicroseconds: () => monotonicMs() * 1000,
    nowMicroseconds: () => 1e9,
  };
  new ScriptRunner({ engine, memory: makeScriptMemory(), ...clocks });
  run(harness, ['SADD', 'set', 'a'.repeat(engineLimits.outputWindowBytes)]);
  return harness;
}

describe('a command of a script that runs again with a longer buffer', () => {
  it('has its error counted, without a search through the memory before the buffer', () => {
    const harness = makeLongSet();
    expect(run(harness, ['EVAL', `return ${search}.err`, '1', 'set'])).to.include('take too long');
    expect(harness.engine.errorStatistics().get('ERR')).to.equal(1);
  });

  it('leads to a check of the processor time', () => {
    const harness = makeLongSet();
    const wanted = `${'a'.repeat(100)}b`;
    // The first run ends early, because matching keys fill the window. Only the second one reaches the slow key.
    for (let index = 0; index < 24; index++) {
      run(harness, ['SET', `{t}${wanted}${index}`.padEnd(60_000), '1']);
    }
    run(harness, ['SET', '{t}'.padEnd(60_000, 'a'), '1']);
    const script = `for i = 1, 10 do redis.pcall('KEYS', '{t}*${wanted}*') end`;
    expect(run(harness, ['EVAL', script, '1', 't'])).to.match(/^-ERR the script took more/);
  });
});
