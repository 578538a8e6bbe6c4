import { expect } from 'chai';
import { describe, it } from 'mocha';
import { loadEngineModule } from '../engine/load.ts';
import { type Harness, makeHarness, run } from '../engine/testing/engine-harness.ts';
import { ScriptRunner } from './script-runner.ts';
import { makeScriptMemory } from './shared-scripts.ts';

function addScripts(harness: Harness): Harness {
  const clocks = { nowMicroseconds: () => 0, cpuMicroseconds: () => 0 };
  new ScriptRunner({ engine: harness.engine, memory: makeScriptMemory(), ...clocks });
  return harness;
}

/** Runs a script in a transaction whose replies need a buffer of the arena. */
function runWithLongReply(harness: Harness, words: readonly string[]): string {
  run(addScripts(harness), ['MULTI']);
  run(harness, ['EVAL', ...words]);
  run(harness, ['ECHO', 'x'.repeat(300_000)]);
  return run(harness, ['EXEC']).slice(0, 100);
}

describe('a script in a transaction', () => {
  for (const count of ['01', '00', '-0', '+1']) {
    it(`is refused if the engine doesn't read ${count} as its number of keys`, () => {
      const harness = makeHarness();
      const reply = runWithLongReply(harness, ["return redis.call('INCR', 'a')", count, 'a']);
      expect(reply).to.include('-ERR value is not an integer');
      expect(run(harness, ['GET', 'a'])).to.equal('$-1\r\n');
    });
  }

  it('reads replies at addresses above 2 GiB', () => {
    const harness = makeHarness({ reservedBytes: 3 * 2 ** 30, budgetBytes: 2.5 * 2 ** 30 });
    const reply = runWithLongReply(harness, ["return redis.call('TYPE', KEYS[1])", '1', 'a']);
    expect(reply).to.match(/^\*2\r\n\+none\r\n/);
  });
});

describe('a script', () => {
  it('can not return a redirect, after which it would be executed again', () => {
    const harness = addScripts(makeHarness());
    for (const text of ['MOVED 1 a:1', 'MOVED\n1', 'CLUSTERDOWN Hash slot not served']) {
      for (const source of ['return {err = ARGV[1]}', 'error({err = ARGV[1]})']) {
        expect(run(harness, ['EVAL', source, '0', text])).to.match(/^-ERR (MOVED|CLUSTERDOWN) /);
      }
    }
  });

  it('writes long arguments in an arena above 4 GiB, also in optimised code', () => {
    const options = { reservedBytes: 6 * 2 ** 30, budgetBytes: 5 * 2 ** 30 };
    const harness = addScripts(makeHarness(options, loadEngineModule(true)));
    const words = ['EVAL', "return redis.call('SET', KEYS[1], ARGV[1])", '1', 'k', 'v'.repeat(30)];
    for (let left = 50_000; left > 0; left--) expect(run(harness, words)).to.equal('+OK\r\n');
  });
});
