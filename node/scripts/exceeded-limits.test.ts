import { expect } from 'chai';
import { afterEach, beforeEach, describe, it } from 'mocha';
import { engineLimits } from '../engine/limits.ts';
import { expectNoLeak, type Harness, makeHarness, run } from '../engine/testing/engine-harness.ts';
import { ScriptRunner } from './script-runner.ts';
import { makeScriptMemory } from './shared-scripts.ts';

const long = 'x'.repeat(engineLimits.collectionBytesMax + 1);
const aborted = '-EXECABORT Transaction discarded because of: ';
const kept = '$3\r\nold\r\n';

/** Redis executes all of them. */
const refusedCommands = [
  ['RPUSH', '{t}new', long],
  ['HSET', '{t}new', 'field', long],
  ['SADD', '{t}new', long],
  ['ZADD', '{t}new', '1', long],
  ['XADD', '{t}new', '*', 'field', long],
  ['SETRANGE', '{t}new', '100000000', 'x'],
  ['SETBIT', '{t}new', '1000000000', '1'],
  ['BITFIELD', '{t}new', 'SET', 'u8', '1000000000', '1'],
  ['SET', `{t}${'k'.repeat(70_000)}`, 'x'],
  ['COPY', '{t}set', '{t}new', 'DB', '2'],
  ['SRANDMEMBER', '{t}set', '-10000000'],
];

describe('a command that exceeds a limit', () => {
  let harness: Harness;
  const ask = (...words: string[]): string => run(harness, words);

  function runTransaction(...commands: string[][]): string {
    ask('MULTI');
    for (const words of commands) expect(ask(...words)).to.equal('+QUEUED\r\n');
    return ask('EXEC');
  }

  beforeEach(() => {
    harness = makeHarness();
    new ScriptRunner({
      ...{ engine: harness.engine, memory: makeScriptMemory() },
      ...{ nowMicroseconds: () => 0, cpuMicroseconds: () => 0 },
    });
    ask('SET', '{t}k', 'old');
    ask('SADD', '{t}set', 'a');
  });
  afterEach(() => expectNoLeak(harness));

  for (const words of refusedCommands) {
    it(`undoes its transaction or script: ${words[0]}`, () => {
      const error = ask(...words).slice(1, -2);
      const script = (source: string): string[] => ['EVAL', source, '1', '{t}k', ...words];
      const remove = ['DEL', '{t}k'];
      expect(runTransaction(remove, words)).to.equal(`${aborted}${error}\r\n`);
      expect(runTransaction(words, remove)).to.equal(`${aborted}${error}\r\n`);
      for (const call of ['redis.call(unpack(ARGV))', 'return redis.pcall(unpack(ARGV))']) {
        expect(ask(...script(`redis.call('DEL', KEYS[1]) ${call}`))).to.contain(error);
        expect(runTransaction(remove, script(call))).to.contain(aborted + error);
      }
      expect(ask('GET', '{t}k')).to.equal(kept);
    });
  }

  it('undoes a transaction with long replies, and shortens the error of a script', () => {
    ask('SET', '{t}long', long);
    const source = `redis.pcall('RPUSH', KEYS[1], ARGV[1]) error(string.rep('e', 50000))`;
    const reply = runTransaction(
      ['GET', '{t}long'],
      ['DEL', '{t}k'],
      ['EVAL', source, '1', '{t}k', long],
    );
    expect(reply).to.match(/^-EXECABORT .{100,600}e\r\n$/);
    expect(ask('GET', '{t}k')).to.equal(kept);
  });

  it('undoes a script whose error does not fit into the output window', () => {
    const source = `redis.call('DEL', KEYS[1]) redis.pcall('RPUSH', KEYS[1], ARGV[1]) return {err = ARGV[1]}`;
    expect(ask('EVAL', source, '1', '{t}k', long)).to.match(/^-.*x\r\n$/);
    expect(ask('GET', '{t}k')).to.equal(kept);
  });

  it('undoes a transaction whose script needs too much memory', () => {
    const script = ['EVAL', `return string.rep('x', 400000000)`, '1', '{t}k'];
    expect(runTransaction(['DEL', '{t}k'], script)).to.contain(aborted);
    expect(ask('GET', '{t}k')).to.equal(kept);
  });

  it('undoes a transaction whose script is too long, but not one with a syntax error', () => {
    const runSource = (source: string) => runTransaction(['DEL', '{t}k'], ['EVAL', source, '0']);
    for (const source of [' '.repeat(70_000), 'f()'.repeat(12_000)]) {
      expect(runSource(source)).to.contain(aborted);
    }
    expect(runSource('return (')).to.match(/^\*2\r\n:1\r\n-ERR Error compiling/);
  });

  it('undoes nothing if its script continues', () => {
    const source = `redis.call('DEL', KEYS[1]) redis.pcall('RPUSH', KEYS[1], ARGV[1]) return 1`;
    expect(runTransaction(['EVAL', source, '1', '{t}k', long])).to.equal('*1\r\n:1\r\n');
    expect(ask('EXISTS', '{t}k')).to.equal(':0\r\n');
  });

  it('does not change how later errors are handled', () => {
    ask('RPUSH', '{t}new', long);
    expect(runTransaction(['INCR', '{t}k'], ['DEL', '{t}k'])).to.match(/^\*2\r\n-ERR .*\r\n:1/);
    ask('RPUSH', '{t}new', long);
    expect(ask('EVAL', `redis.call('SET', KEYS[1], 'old') error('own')`, '1', '{t}k')).to.contain(
      'own',
    );
    expect(ask('GET', '{t}k')).to.equal(kept);
  });
});
