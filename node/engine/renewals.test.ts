/** A key's time ends while the write that renews it waits for its commit. */
import { expect } from 'chai';
import { describe, it } from 'mocha';
import { engineLimits } from './limits.ts';
import { frame, type Harness, makeHarness, run, runBytes } from './testing/engine-harness.ts';

const nowMs = 1_000_000;
const laterMs = nowMs + 200;

/** Returns a connection to a shard that has this write in flight. */
function beginWrite(write: string): Harness {
  const writer = makeHarness({ shards: 1 });
  const { engine } = writer;
  for (const command of [
    ...['SET k 1 PX 100', 'SADD s a', 'PEXPIRE s 100', 'SET old 1 PX 1'],
    ...['HSET h f 1 g 2', 'HPEXPIRE h 50 FIELDS 1 g', 'HPEXPIRE h 100 FIELDS 1 f'],
  ]) {
    run(writer, command.split(' '), nowMs);
  }
  engine.setReplicated(0, true);
  for (const command of write.split('; ')) run(writer, command.split(' '), nowMs + 10);
  engine.seal(0);
  return { ...writer, connection: engine.openConnection() };
}

describe('a key that is being renewed', () => {
  for (const [write, read, reply] of [
    ['PEXPIRE k 60000', 'GET k', '$1\r\n1\r\n'],
    ['PERSIST k', 'EXISTS k', ':1\r\n'],
    ['GETEX k EX 60', 'MGET k', '*1\r\n$1\r\n1\r\n'],
    ['SET k 1 XX', 'TYPE k', '+string\r\n'],
    ['EXPIRE s 60', 'SCARD s', ':1\r\n'],
    ['HPERSIST h FIELDS 1 f', 'HGET h f', '$1\r\n1\r\n'],
    ['MULTI; DEL k; SET k 1; EXEC', 'GET k', '$1\r\n1\r\n'],
    ['MULTI; SREM s a; SADD s b; EXEC', 'SCARD s', ':1\r\n'],
    ['MULTI; DEL h; HSET h f 1; EXEC', 'HGET h f', '$1\r\n1\r\n'],
    ['MULTI; HDEL h f g; HSET h f 1; EXEC', 'HGET h f', '$1\r\n1\r\n'],
    ['HSET {h}2 f 1; RENAME {h}2 h', 'HGET h f', '$1\r\n1\r\n'],
  ] as const) {
    it(`is never missing for ${read} during ${write}`, () => {
      const reader = beginWrite(write);
      expect(run(reader, read.split(' '), laterMs)).to.equal(reply);
      expect(run(reader, ['EXISTS', 'old'], laterMs)).to.equal(':0\r\n');
      reader.engine.commit(0);
      expect(run(reader, read.split(' '), laterMs)).to.equal(reply);
      expect(run(reader, ['HEXISTS', 'h', 'g'], laterMs)).to.equal(':0\r\n');
    });
  }

  it('has the shortest lifetime, while TIME continues', () => {
    const reader = beginWrite('PERSIST k');
    const ask = (command: string) => run(reader, command.split(' '), nowMs + 2_000);
    const replies = ['TTL k', 'PTTL k', 'HPTTL h FIELDS 1 f'].map(ask);
    expect(replies).to.deep.equal([':0\r\n', ':1\r\n', '*1\r\n:1\r\n']);
    for (const command of ['MULTI', 'PTTL k', 'TIME']) ask(command);
    expect(ask('EXEC')).to.equal('*2\r\n:1\r\n*2\r\n$4\r\n1002\r\n$1\r\n0\r\n');
  });

  it('is found by typed operations', () => {
    const { engine } = beginWrite('PERSIST k');
    const [result] = engine.batch([{ kind: 'get', key: Buffer.from('k') }], laterMs, 0);
    expect(result?.status).to.equal('ok');
  });

  it('expires after a rollback, or if the commit takes too long', () => {
    const reader = beginWrite('PERSIST k');
    expect(run(reader, ['EXISTS', 'k'], laterMs + engineLimits.renewalMsMax)).to.equal(':0\r\n');
    reader.engine.rollback(0);
    expect(run(reader, ['EXISTS', 'k'], laterMs)).to.equal(':0\r\n');
  });

  it('is the only reason for a late expiry', () => {
    for (const write of ['INCR k', 'SET other 1', 'SET old 2', 'PEXPIRE k 20']) {
      expect(run(beginWrite(write), ['EXISTS', 'k'], laterMs), write).to.equal(':0\r\n');
    }
  });

  it('does not change the time of writes behind a read', () => {
    const writer = makeHarness({ shards: 1 });
    run(writer, ['SET', 'k', '1', 'PX', '100'], nowMs);
    writer.engine.setReplicated(0, true);
    run(writer, ['PERSIST', 'k'], nowMs);
    const other = { ...writer, connection: writer.engine.openConnection() };
    runBytes(other, Buffer.concat([frame('GET', 'k'), frame('SET', 'n', '1', 'PX', '5')]), laterMs);
    expect(run(other, ['PEXPIRETIME', 'n'], laterMs)).to.equal(`:${laterMs + 5}\r\n`);
  });
});
