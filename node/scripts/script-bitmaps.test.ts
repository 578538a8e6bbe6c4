import { expect } from 'chai';
import { describe, it } from 'mocha';
import { expectNoLeak, type Harness, makeHarness, run } from '../engine/testing/engine-harness.ts';
import { ScriptRunner } from './script-runner.ts';
import { makeScriptMemory } from './shared-scripts.ts';

/** Returns a client whose key `{t}a` has 128 KiB of zeros. */
function makeBitmap(): Harness {
  const harness = makeHarness();
  const { engine } = harness;
  const memory = makeScriptMemory();
  new ScriptRunner({ engine, memory, nowMicroseconds: () => 1e9, cpuMicroseconds: () => 0 });
  run(harness, ['SETBIT', '{t}a', `${2 ** 20 - 1}`, '0']);
  return harness;
}

const evaluate = (script: string) => ['EVAL', script, '1', '{t}a'];
const setBit = (position: number | string) => `redis.call("SETBIT", KEYS[1], ${position}, 1) `;
const countBits = (harness: Harness, key = '{t}a') => run(harness, ['BITCOUNT', key]);
/** The limit of memory ends the script, so it is undone. */
const undone = evaluate(`${setBit(2)}${setBit(3)}return ("x"):rep(1e9)`);

function runTransaction(harness: Harness, commands: readonly (readonly string[])[]): string {
  for (const words of [['MULTI'], ...commands]) run(harness, words);
  return run(harness, ['EXEC']);
}

describe('many SETBIT of one long value', () => {
  it('fit into a script, as the Bloom filters of Redisson need', () => {
    const harness = makeBitmap();
    const script = `local set = 0 for i = 0, 1999 do set = set + ${setBit('i % 1000 * 1000')}end return set`;
    expect(run(harness, evaluate(script))).to.equal(':1000\r\n');
    expect(countBits(harness)).to.equal(':1000\r\n');
    expect(run(harness, ['GETRANGE', '{t}a', '0', '0'])).to.equal('$1\r\n\x80\r\n');
    run(harness, ['DEL', '{t}a']);
    expectNoLeak(harness);
  });

  it('fit into a transaction', () => {
    const harness = makeBitmap();
    const commands = Array.from({ length: 1000 }, (_, at) => ['SETBIT', '{t}a', `${at}`, '1']);
    expect(runTransaction(harness, commands)).to.equal(`*1000\r\n${':0\r\n'.repeat(1000)}`);
    expect(countBits(harness)).to.equal(':1000\r\n');
  });

  it('leave a copy of the value as it was', () => {
    const harness = makeBitmap();
    const copy = 'redis.call("COPY", KEYS[1], "{t}b") ';
    run(harness, evaluate(`${setBit(1)}${copy}${setBit(2)}${setBit(3)}`));
    expect([countBits(harness), countBits(harness, '{t}b')]).to.deep.equal([':3\r\n', ':1\r\n']);
  });

  it('are undone with their script, which keeps the bits of earlier commands', () => {
    const harness = makeBitmap();
    run(harness, evaluate(setBit(1)));
    expect(run(harness, undone)).to.match(/was undone/);
    expect(countBits(harness)).to.equal(':1\r\n');
    const commands = [['SETBIT', '{t}a', '4', '1'], undone, ['SETBIT', '{t}a', '5', '1']];
    expect(runTransaction(harness, commands)).to.match(/^-EXECABORT .*was undone/);
    expect(countBits(harness)).to.equal(':1\r\n');
    for (const words of commands) run(harness, words);
    expect(countBits(harness)).to.equal(':3\r\n');
  });

  it('give the key a new version in each script, transaction and single command', () => {
    const harness = makeBitmap();
    const changes = [
      () => run(harness, evaluate(setBit(1))),
      () => run(harness, evaluate(setBit(2))),
      () => runTransaction(harness, [['SETBIT', '{t}a', '3', '1']]),
      () => run(harness, ['SETBIT', '{t}a', '4', '1']),
    ];
    const versions = changes.map((change) => {
      change();
      return run(harness, ['OBJECT', 'VERSION', '{t}a']);
    });
    expect(new Set(versions).size).to.equal(changes.length);
  });
});
