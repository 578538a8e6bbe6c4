import { expect } from 'chai';
import { describe, it } from 'mocha';
import { makeHarness, run } from '../engine/testing/engine-harness.ts';
import { ScriptRunner } from './script-runner.ts';
import { makeScriptMemory } from './shared-scripts.ts';

type Harness = ReturnType<typeof makeHarness>;

function makeRunner(harness: Harness): ScriptRunner {
  return new ScriptRunner({
    ...{ engine: harness.engine, memory: makeScriptMemory() },
    ...{ nowMicroseconds: () => 0, cpuMicroseconds: () => 0 },
  });
}

function makeScripted(): Harness {
  const harness = makeHarness();
  makeRunner(harness);
  return harness;
}

/** Returns the reply to EXEC. */
function repeatInTransaction(harness: Harness, count: number, words: readonly string[]): string {
  run(harness, ['MULTI']);
  for (let left = count; left > 0; left--) expect(run(harness, words)).to.equal('+QUEUED\r\n');
  return run(harness, ['EXEC']);
}

const tooLong =
  /^-ERR a transaction may have at most .* fewer with long values, large collections or scripts/;

describe('many scripts in a transaction', () => {
  it('add a thousand jobs, as Laravel does for a batch', () => {
    const harness = makeScripted();
    const push = 'redis.call("rpush", KEYS[1], ARGV[1]) redis.call("rpush", KEYS[2], 1)';
    const words = ['EVAL', push, '2', '{t}jobs', '{t}notify', 'x'.repeat(1000)];
    expect(repeatInTransaction(harness, 1000, words)).to.match(/^\*1000\r\n/);
    expect(run(harness, ['LLEN', '{t}jobs'])).to.equal(':1000\r\n');
  });

  it('continue as long as the transaction has time, if each of them is short', () => {
    const words = ['EVAL', 'for i = 1, 5000 do end redis.call("incr", KEYS[1])', '1', '{t}a'];
    const harness = makeHarness();
    const runner = makeRunner(harness);
    expect(repeatInTransaction(harness, 1000, words)).to.match(/^\*1000\r\n/);
    let readings = 0;
    runner.readCpuMicroseconds = () => ++readings * 200;
    expect(repeatInTransaction(harness, 1000, words)).to.match(tooLong);
    expect(run(harness, ['GET', '{t}a'])).to.equal('$4\r\n1000\r\n');
  });

  it('are undone if they are much slower than their counted work', () => {
    const harness = makeHarness();
    let readings = 0;
    makeRunner(harness).readCpuMicroseconds = () => ++readings * 10_000;
    const words = ['EVAL', 'redis.call("incr", KEYS[1])', '1', '{t}a'];
    expect(repeatInTransaction(harness, 20, words)).to.match(tooLong);
    expect(repeatInTransaction(harness, 10, words)).to.match(/^\*10\r\n/);
    expect(run(harness, ['GET', '{t}a'])).to.equal('$2\r\n10\r\n');
  });

  it('can return their own error that begins with OOM', () => {
    const words = ['EVAL', 'return redis.error_reply("OOM quota")', '1', '{t}a'];
    expect(repeatInTransaction(makeScripted(), 1, words)).to.equal('*1\r\n-OOM quota\r\n');
  });

  it('are undone if they compute for too long together', () => {
    const harness = makeScripted();
    const words = ['EVAL', 'for i = 1, 1e5 do end redis.call("incr", KEYS[1])', '1', '{t}a'];
    expect(repeatInTransaction(harness, 100, words)).to.match(tooLong);
    expect(run(harness, ['EXISTS', '{t}a'])).to.equal(':0\r\n');
  });

  it("count their work if they can't be compiled", () => {
    const words = ['EVAL_RO', `--${'x'.repeat(60_000)}\n(`, '1', '{t}a'];
    expect(repeatInTransaction(makeScripted(), 2, words)).to.match(/^\*2\r\n-ERR Error compiling/);
    expect(repeatInTransaction(makeScripted(), 20, words)).to.match(tooLong);
  });

  it('count the work of compiling dense code', () => {
    const harness = makeScripted();
    run(harness, ['MULTI']);
    for (let index = 0; index < 4; index++) {
      const source = `if KEYS[2] then local f local t = {${'f(),'.repeat(7_000)}${index}} end`;
      run(harness, ['EVAL_RO', source, '1', '{t}a']);
    }
    expect(run(harness, ['EXEC'])).to.match(tooLong);
  });

  it('are refused if they have so many variables that V8 needs long for them', () => {
    for (const code of [`${'t[a],'.repeat(6_000)}a=1`, 't:f()'.repeat(6_000)]) {
      const reply = run(makeScripted(), ['EVAL', `local t,a={},1 ${code}`, '0']);
      expect(reply).to.match(/^-ERR Error compiling.*at most 2500 variables/);
    }
  });

  it('are refused if they nest more loops than Lua allows', () => {
    const nest = (loops: number) =>
      `${'for i=1,1 do '.repeat(loops)}${'end '.repeat(loops)}return 1`;
    expect(run(makeScripted(), ['EVAL', nest(50), '0'])).to.equal(':1\r\n');
    expect(run(makeScripted(), ['EVAL', nest(51), '0'])).to.match(/more than 200 local variables/);
  });

  it('count their work if they end without memory', () => {
    const words = ['EVAL_RO', 'for i = 1, 1e6 do end return ("x"):rep(3e6)', '1', '{t}a'];
    expect(repeatInTransaction(makeScripted(), 5, words)).to.match(tooLong);
  });

  it("don't pay for scripts that were compiled before the transaction", () => {
    const harness = makeHarness();
    const { cache } = makeRunner(harness);
    for (let index = 0; index < 10; index++) cache.load(`--${'x'.repeat(60_000)}${index}`);
    expect(repeatInTransaction(harness, 2, ['EVAL', 'return 1', '0'])).to.match(/^\*2\r\n/);
  });

  it('get no more time for long values than other commands', () => {
    const harness = makeScripted();
    run(harness, ['SETBIT', '{t}a', String(2 ** 26), '1']);
    const words = ['EVAL', 'return redis.call("bitcount", KEYS[1])', '1', '{t}a'];
    expect(repeatInTransaction(harness, 20, words)).to.match(tooLong);
  });

  it('write at most as many bytes as one script, because they are in one batch', () => {
    const harness = makeScripted();
    const write = 'redis.call("set", KEYS[1] .. redis.call("incr", KEYS[1]), ("x"):rep(1e6))';
    expect(repeatInTransaction(harness, 40, ['EVAL', write, '1', '{t}a'])).to.match(tooLong);
    expect(run(harness, ['EXISTS', '{t}a'])).to.equal(':0\r\n');
  });
});
