import { expect } from 'chai';
import { describe, it } from 'mocha';
import { engineLimits } from './limits.ts';
import { commands } from './redis-commands.ts';
import { makeHarness, run, runBytes } from './testing/engine-harness.ts';

const wrongArity = (name: string): string =>
  `-ERR wrong number of arguments for '${name}' command\r\n`;
const syntax = '-ERR syntax error\r\n';
const notAnInteger = '-ERR value is not an integer or out of range\r\n';
const invalidExpiry = (name: string): string => `-ERR invalid expire time in '${name}' command\r\n`;

/**
 * The errors have the exact text of Redis 7. They were compared with redis-server when they were
 * written.
 */
const errors: [command: string, reply: string][] = [
  ['GET', wrongArity('get')],
  ['get a b', wrongArity('get')],
  ['SET a', wrongArity('set')],
  ['MSET a b a', wrongArity('mset')],
  ['PING a b', wrongArity('ping')],
  ['MGET a b', "-CROSSSLOT Keys in request don't hash to the same slot\r\n"],
  ['SET a b NX XX', syntax],
  ['SET a b EX', syntax],
  ['SET a b EX 1 PX 1', syntax],
  ['SET a b KEEPTTL EX 1', syntax],
  ['SET a b EX x', notAnInteger],
  ['SET a b EX 0', invalidExpiry('set')],
  ['SET a b EX 9223372036854775807', invalidExpiry('set')],
  ['SET a b PX 9223372036854775807', invalidExpiry('set')],
  ['EXPIRE a 9223372036854775807', invalidExpiry('expire')],
  ['PEXPIRE a 9223372036854775807', invalidExpiry('pexpire')],
  ['EXPIRE a x', notAnInteger],
  ['EXPIRE a 1 FOO', '-ERR Unsupported option FOO\r\n'],
  ['EXPIRE a 1 NX GT', '-ERR NX and XX, GT or LT options at the same time are not compatible\r\n'],
  ['EXPIRE a 1 GT LT', '-ERR GT and LT options at the same time are not compatible\r\n'],
  ['INCRBY a 1.5', notAnInteger],
  ['DECRBY a -9223372036854775808', '-ERR decrement would overflow\r\n'],
];

describe('commands in the engine', () => {
  for (const [command, reply] of errors) {
    it(`${command}: ${reply.trim()}`, () => {
      expect(run(makeHarness(), command.split(' '))).to.equal(reply);
    });
  }

  it('are found in upper and lower case, and others return to JavaScript', () => {
    const harness = makeHarness();
    for (const { name, runs, arity } of commands) {
      const words = [name.toLowerCase(), ...Array.from({ length: Math.abs(arity) - 1 }, () => '1')];
      const reply = run(harness, words);
      if (runs !== 'engine') expect(reply).to.equal(`<CALL ${name.toLowerCase()}>`);
      else expect(reply).to.match(/^[+:$*-]/);
    }
    expect(run(harness, ['NOSUCH', 'x'])).to.equal('<CALL NOSUCH>');
    expect(run(harness, ['GET\0', 'x'])).to.equal('<CALL GET\0>');
  });

  it('are counted, with their errors', () => {
    const harness = makeHarness();
    run(harness, ['INCR', 'a']);
    run(harness, ['INCR', 'a', 'b']);
    const row = commands.findIndex(({ name }) => name === 'INCR');
    expect(harness.engine.commandStatistics()[row]).to.deep.equal({ calls: 2, errors: 1 });
  });

  it('are counted by shard, over RESP and gRPC, but not if another node leads', () => {
    const harness = makeHarness();
    const { engine } = harness;
    const count = () => [0, 1, 2, 3].map((shard) => engine.operationsOf(shard));
    const { shard } = engine.batch([{ kind: 'get', key: Buffer.from('a') }], 1000, 1)[0] ?? {};
    expect(count()[shard as number]).to.equal(1);
    const chunk = '*2\r\n$3\r\nGET\r\n$1\r\na\r\n*3\r\n$3\r\nSET\r\n$1\r\na\r\n$1\r\n1\r\n';
    runBytes(harness, Buffer.from(chunk.repeat(10)));
    run(harness, ['INCR', 'a']);
    run(harness, ['MGET', 'a', 'a']);
    expect(count()[shard as number]).to.equal(23);
    expect(count().reduce((sum, one) => sum + one)).to.equal(23);
    engine.publish(shard as number, { role: 'elsewhere' });
    run(harness, ['GET', 'a']);
    expect(count()[shard as number]).to.equal(23);
  });

  it('reply with nulls of RESP3 if the connection uses it', () => {
    const harness = makeHarness();
    harness.engine.setProtocol(harness.connection, 3);
    expect(run(harness, ['GET', 'absent'])).to.equal('_\r\n');
    expect(run(harness, ['MGET', '{t}a', '{t}b'])).to.equal('*2\r\n_\r\n_\r\n');
  });

  it('reject keys that are too long, and accept the longest ones', () => {
    const harness = makeHarness();
    const longest = 'k'.repeat(65_536);
    expect(run(harness, ['SET', longest, 'v'])).to.equal('+OK\r\n');
    expect(run(harness, ['GET', longest])).to.equal('$1\r\nv\r\n');
    expect(run(harness, ['SET', `${longest}k`, 'v'])).to.match(/^-ERR key exceeds/);
  });

  it('round the latest expiry up to a second', () => {
    const harness = makeHarness();
    run(harness, ['SET', 'a', '1']);
    expect(run(harness, ['PEXPIREAT', 'a', '9223372036854775807'])).to.equal(':1\r\n');
    expect(run(harness, ['EXPIRETIME', 'a'])).to.equal(':9223372036854776\r\n');
  });

  it('compare values with IFEQ', () => {
    const harness = makeHarness();
    run(harness, ['SET', 'a', '1']);
    expect(run(harness, ['SET', 'a', '2', 'IFEQ', '3'])).to.equal('$-1\r\n');
    expect(run(harness, ['SET', 'a', '2', 'IFEQ', '1', 'GET'])).to.equal('$1\r\n1\r\n');
    expect(run(harness, ['SET', 'none', '2', 'IFEQ', ''])).to.equal('$-1\r\n');
  });

  it('echo a text that is longer than a window', () => {
    const harness = makeHarness();
    const text = 'e'.repeat(engineLimits.outputWindowBytes * 2);
    expect(run(harness, ['ECHO', text])).to.equal(`$${text.length}\r\n${text}\r\n`);
    expect(runBytes(harness, Buffer.from('PING\r\n')).text).to.equal('+PONG\r\n');
  });
});

describe('typed operations', () => {
  const bytes = (text: string): Buffer => Buffer.from(text);

  it('notice a write since the version, also if it has expired and is not removed yet', () => {
    const { engine } = makeHarness();
    const write = { kind: 'set', key: bytes('k'), value: bytes('1') } as const;
    const [first] = engine.batch([write, { ...write, expireAtMs: 2000 }], 1000, 1);
    const [late, read] = engine.batch(
      [
        { ...write, ifVersion: first?.version ?? 0n },
        { kind: 'get', key: write.key },
      ],
      3000,
      1,
    );
    expect([late?.status, read?.status]).to.deep.equal(['version-mismatch', 'not-found']);
    const [again] = engine.batch([{ ...write, ifVersion: read?.version ?? 0n }], 3000, 1);
    expect(again?.status).to.equal('ok');
  });

  it('check versions, conditions and limits, in the order of the operations', () => {
    const { engine } = makeHarness();
    const key = bytes('k');
    const one = engine.batch([{ kind: 'set', key, value: bytes('1') }], 1000, 1)[0];
    expect(one?.status).to.equal('ok');
    const version = one?.version ?? 0n;
    const results = engine.batch(
      [
        { kind: 'set', key, value: bytes('x'), ifVersion: version + 1n },
        { kind: 'set', key, value: bytes('x'), condition: 'if-absent' },
        { kind: 'increment', key, by: 41n },
        { kind: 'touch', key, expireAtMs: 5000 },
        { kind: 'get', key },
        { kind: 'append', key, value: bytes('!') },
        { kind: 'increment', key, by: 1n },
        { kind: 'delete', key, ifVersion: version },
        { kind: 'delete', key },
        { kind: 'get', key },
        { kind: 'set', key, value: new Uint8Array((16 << 20) + 1) },
      ],
      1000,
      1,
    );
    expect(results.map(({ status }) => status)).to.deep.equal([
      'version-mismatch',
      'condition-failed',
      'ok',
      'ok',
      'ok',
      'ok',
      'not-an-integer',
      'version-mismatch',
      'ok',
      'not-found',
      'too-large',
    ]);
    expect(results[2]?.number).to.equal(42n);
    expect(results[4]?.expireAtMs).to.equal(5000n);
    expect(Buffer.from(results[4]?.value ?? []).toString()).to.equal('42');
    expect(results[5]?.number).to.equal(3n);
  });

  it('support values that are longer than the windows', () => {
    const { engine } = makeHarness();
    const value = Buffer.alloc(1 << 20, 'v');
    const key = bytes('long');
    const results = engine.batch(
      [
        { kind: 'set', key, value },
        { kind: 'get', key },
      ],
      1000,
      1,
    );
    expect(results.map(({ status }) => status)).to.deep.equal(['ok', 'ok']);
    expect(Buffer.from(results[1]?.value ?? []).equals(value)).to.equal(true);
    const { buffers } = engine.memoryStatistics();
    expect(buffers).to.equal(32);
  });
});

describe('statistics of reads and errors', () => {
  it('count requested keys, missing keys, and errors by code', () => {
    const harness = makeHarness();
    const { engine } = harness;
    const before = engine.errorStatistics().get('ERR') ?? 0;
    run(harness, ['SET', '{a}1', 'x']);
    for (const command of [
      ['GET', '{a}1'],
      ['GET', '{a}2'],
      ['MGET', '{a}1', '{a}2', '{a}3'],
      ['EXISTS', '{a}1', '{a}1', '{a}2'],
      ['STRLEN', '{a}2'],
      ['TTL', '{a}1'],
      ['TYPE', '{a}1'],
    ]) {
      run(harness, command);
    }
    expect(engine.readStatistics()).to.deep.equal({ keys: 11, misses: 5 });
    run(harness, ['INCR', '{a}1']);
    run(harness, ['GET']);
    run(harness, ['MGET', 'a', 'b']);
    expect(engine.errorStatistics().get('ERR')).to.equal(before + 2);
    expect(engine.errorStatistics().get('CROSSSLOT')).to.equal(1);
    expect(engine.readStatistics()).to.deep.equal({ keys: 11, misses: 5 });
  });
});
