import { expect } from 'chai';
import { describe, it } from 'mocha';
import { commands } from '../engine/redis-commands.ts';
import { accepted, makers } from '../engine/testing/accepted-commands.ts';
import { frame, type Harness, lead, makeHarness, run } from '../engine/testing/engine-harness.ts';
import { ParkReason, Stop } from '../engine/types.ts';
import { ScriptRunner } from './script-runner.ts';
import { makeScriptMemory } from './shared-scripts.ts';

const listNames = (flag: 'readonly' | 'write'): string[] =>
  commands
    .filter(({ flags, keys }) => flags.includes(flag) && keys.length > 0)
    .map(({ name }) => name);
const names = listNames('readonly');
const writeNames = listNames('write');

const reads = [
  ...Object.values(accepted)
    .flat()
    .filter((line) => !line.includes('BLOCK') && names.includes(line.split(' ')[0] ?? '')),
  ...[
    ...['MGET', 'EXISTS', 'TOUCH', 'TYPE', 'TTL', 'PTTL', 'EXPIRETIME', 'PEXPIRETIME', 'DUMP'],
    ...['SORT_RO', 'LCS {t}k', 'OBJECT ENCODING', 'MEMORY USAGE', 'XINFO STREAM', 'XINFO GROUPS'],
  ].map((start) => `${start} {t}k`),
  'XINFO CONSUMERS {t}k g',
].map((line) => line.split(' '));

/** On some keys, each of these changes nothing, so no commit would confirm its reply. */
const writes = [
  ...Object.values(accepted)
    .flat()
    .filter((line) => writeNames.includes(line.split(' ')[0] ?? '')),
  ...[
    'DEL {t}k',
    'UNLINK {t}k',
    'PERSIST {t}k',
    'EXPIRE {t}k 9 XX',
    'SETNX {t}k x',
    'SET {t}k x NX',
  ],
  ...['MSETNX {t}k x', 'RENAME {t}y {t}x', 'RENAMENX {t}k {t}k', 'COPY {t}y {t}x'],
].map((line) => line.split(' '));

function makeScripted(): Harness {
  const harness = makeHarness({ shards: 1 });
  new ScriptRunner({
    ...{ engine: harness.engine, memory: makeScriptMemory() },
    ...{ nowMicroseconds: () => 0, cpuMicroseconds: () => 0 },
  });
  return harness;
}

/** The command must wait for a promise, and not for an element or another writer. */
function expectWaiting(harness: Harness, words: readonly string[], label = words.join(' ')): void {
  const { engine, connection } = harness;
  engine.publish(0, { role: 'leader', epoch: 1, generation: 1, readUntilMs: 100, writable: true });
  const bytes = frame(...words);
  engine.input.set(bytes);
  const stop = engine.execute(connection, engine.input.byteOffset, 0, bytes.length, 0, 1e6, 200);
  expect([stop, engine.result.outputEnd], label).to.deep.equal([Stop.Park, 0]);
  expect(engine.result.reason, label).to.equal(ParkReason.NotServing);
  lead(engine, 0);
}

/** The command must park in its first call, and get its reply with the next promise. */
function expectToPark(harness: Harness, words: readonly string[], label = words.join(' ')): string {
  expectWaiting(harness, words, label);
  const reply = run(harness, words);
  expect(reply, label).to.not.equal('');
  return reply;
}

describe('a leader whose promise has ended', () => {
  it('is tested with each command that reads keys', () => {
    const missing = names.filter((name) => !reads.some(([first]) => first === name));
    expect(missing.filter((name) => !/^(EVAL|FCALL)/.test(name))).to.deep.equal([]);
  });

  const states = { ...makers, 'missing key': 'PING', 'long string': 'SETRANGE {t}k 900000 x' };
  for (const [state, maker] of Object.entries(states)) {
    it(`parks each write of a ${state}, also in transactions and scripts`, () => {
      const harness = makeScripted();
      const reset = () => {
        run(harness, ['DEL', '{t}k', '{t}x', '{t}y']);
        run(harness, maker.split(' '));
      };
      for (const words of writes) {
        reset();
        expectWaiting(harness, words);
        reset();
        expectWaiting(harness, ['EVAL', 'return redis.pcall(unpack(ARGV))', '1', '{t}k', ...words]);
        reset();
        run(harness, ['MULTI']);
        run(harness, words);
        expectToPark(harness, ['EXEC'], `EXEC of ${words.join(' ')}`);
      }
    });

    it(`parks each read of a ${state}, also in transactions and scripts`, () => {
      const harness = makeScripted();
      run(harness, maker.split(' '));
      for (const words of reads) {
        expectToPark(harness, words);
        for (const name of ['EVAL', 'EVAL_RO']) {
          expectToPark(harness, [name, 'return redis.pcall(unpack(ARGV))', '1', '{t}k', ...words]);
        }
        // Transactions don't accept this command.
        if (words[0] === 'MEMORY') continue;
        run(harness, ['MULTI']);
        run(harness, words);
        expectToPark(harness, ['EXEC'], `EXEC of ${words.join(' ')}`);
      }
    });
  }

  it('parks an expensive read', () => {
    const harness = makeScripted();
    for (let part = 0; part < 40; part++) run(harness, ['RPUSH', 'k', ...Array(500).fill('1')]);
    expectToPark(harness, 'SORT_RO k BY nosort LIMIT 0 0'.split(' '));
  });

  it('parks a transaction that reads after much work', () => {
    const harness = makeScripted();
    run(harness, ['MULTI']);
    run(harness, ['RPUSH', 'k', ...Array(3000).fill('1')]);
    run(harness, ['LLEN', 'k']);
    expect(expectToPark(harness, ['EXEC'])).to.equal('*2\r\n:3000\r\n:3000\r\n');
  });
});
