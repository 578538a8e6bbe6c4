import { expect } from 'chai';
import * as fc from 'fast-check';
import { describe, it } from 'mocha';
import { Model } from './testing/command-model.ts';
import {
  expectNoLeak,
  frame,
  type Harness,
  lead,
  makeHarness,
  run,
  runBytes,
} from './testing/engine-harness.ts';
import { command } from './testing/random-commands.ts';

const aborted = '-EXECABORT Transaction discarded because of previous errors.\r\n';
const crossSlot = "-CROSSSLOT Keys in request don't hash to the same slot\r\n";
const nullArray = '*-1\r\n';

/** Runs commands, which are separated by commas, in one call. */
function chunk(harness: Harness, text: string, nowMs?: number): string {
  const frames = text.split(', ').map((line) => frame(...line.split(' ')));
  return runBytes(harness, Buffer.concat(frames), nowMs).text;
}

function otherClient(harness: Harness): Harness {
  return { ...harness, connection: harness.engine.openConnection() };
}

describe('transactions', () => {
  it('execute their commands at EXEC, and reply with an array', () => {
    const harness = makeHarness();
    expect(chunk(harness, 'MULTI, SET {t}a x, INCR {t}a, GET {t}a, PING')).to.equal(
      '+OK\r\n+QUEUED\r\n+QUEUED\r\n+QUEUED\r\n+QUEUED\r\n',
    );
    expect(run(otherClient(harness), ['GET', '{t}a'])).to.equal('$-1\r\n');
    expect(chunk(harness, 'EXEC, GET {t}a')).to.equal(
      '*4\r\n+OK\r\n-ERR value is not an integer or out of range\r\n$1\r\nx\r\n+PONG\r\n$1\r\nx\r\n',
    );
    expect(chunk(harness, 'MULTI, EXEC')).to.equal('+OK\r\n*0\r\n');
    expect(chunk(harness, 'MULTI, SET {t}a y, DISCARD, GET {t}a')).to.equal(
      '+OK\r\n+QUEUED\r\n+OK\r\n$1\r\nx\r\n',
    );
  });

  it('execute KEYS if all keys that match are in one slot', () => {
    const harness = makeHarness();
    const { engine, connection } = harness;
    chunk(harness, 'SET {t}a 1, SET {t}b 2, SET {u}a 3, SET t 4, SET {t}old 5 PX 1', 1_000);
    const list = (text: string): string[] => {
      const lines = chunk(harness, text, 2_000).split('\r\n');
      return lines.filter((line) => /^[^+*$]/.test(line)).sort();
    };
    expect(list('MULTI, KEYS {t}*, EXEC')).to.deep.equal(['{t}a', '{t}b']);
    expect(list('MULTI, KEYS {t}[b-z], EXEC')).to.deep.equal(['{t}b']);
    expect(list('MULTI, KEYS t, EXEC')).to.deep.equal(['t']);
    expect(chunk(harness, 'MULTI, SET {t}c 1, DEL {t}a {t}b, KEYS {t}*, EXEC')).to.include(
      '*3\r\n+OK\r\n:2\r\n*1\r\n$4\r\n{t}c\r\n',
    );
    const several =
      '-ERR KEYS in a transaction needs a pattern that begins with a {tag}, or another database than 0\r\n';
    for (const pattern of ['*', '*{t}', '{t*}', '{}a*', '{t', 'a?{t}']) {
      const reply = chunk(harness, `MULTI, KEYS ${pattern}, EXEC`);
      if (pattern === '{t') expect(reply).to.equal('+OK\r\n+QUEUED\r\n*1\r\n*0\r\n');
      else expect(reply, pattern).to.equal(`+OK\r\n${several}${aborted}`);
    }
    expect(chunk(harness, 'MULTI, GET {u}a, KEYS {t}*, EXEC')).to.include(crossSlot);
    engine.setDatabase(connection, 1);
    chunk(harness, 'SET a 1, SET b 2, SET {t}c 3');
    expect(list('MULTI, KEYS *, EXEC')).to.deep.equal(['a', 'b', '{t}c']);
    expect(list('MULTI, KEYS [ab], EXEC')).to.deep.equal(['a', 'b']);
  });

  it('execute TIME', () => {
    expect(chunk(makeHarness(), 'MULTI, TIME, SET a 1, EXEC', 1_234_056)).to.equal(
      '+OK\r\n+QUEUED\r\n+QUEUED\r\n*2\r\n*2\r\n$4\r\n1234\r\n$5\r\n56000\r\n+OK\r\n',
    );
  });

  it('execute DBSIZE from database 1 on, and count their own writes', () => {
    const harness = makeHarness();
    expect(chunk(harness, 'SET z 1, MULTI, DBSIZE, EXEC')).to.include(aborted);
    harness.engine.setDatabase(harness.connection, 1);
    expect(chunk(harness, 'SET a 1, MULTI, DBSIZE, EXEC')).to.match(/\*1\r\n:1\r\n$/);
    expect(chunk(harness, 'MULTI, MSET b 1 c 1, DBSIZE, DEL a, DBSIZE, EXEC')).to.include(
      '*4\r\n+OK\r\n:3\r\n:1\r\n:2\r\n',
    );
    expectNoLeak(harness);
  });

  it('refuse KEYS if it would take too long', () => {
    const harness = makeHarness();
    const tooLong =
      /^\+OK\r\n\+QUEUED\r\n\*1\r\n-ERR KEYS or SCAN in a transaction can only search 16384 keys/;
    for (let first = 0; first <= 16_384; first += 1_024) {
      const pairs = Array.from({ length: 1_024 }, (_, index) => [`{t}${first + index}`, 'x']);
      run(harness, ['MSET', ...pairs.flat()]);
      if (first === 0) {
        const long = `{t}*[${'x'.repeat(2_000)}]`;
        expect(chunk(harness, `MULTI, KEYS ${long}, EXEC`)).to.match(tooLong);
        expect(chunk(harness, 'MULTI, KEYS {t}*, EXEC')).to.include('*1\r\n*1024\r\n');
      }
    }
    expect(chunk(harness, 'MULTI, KEYS {t}*, EXEC')).to.match(tooLong);
  });

  const notAllowed =
    '-ERR Command not allowed inside a transaction: send it before MULTI or after EXEC\r\n';
  const errors: [commands: string, reply: string][] = [
    ['EXEC', '-ERR EXEC without MULTI\r\n'],
    ['DISCARD', '-ERR DISCARD without MULTI\r\n'],
    ['MULTI, MULTI, EXEC', '+OK\r\n-ERR MULTI calls can not be nested\r\n*0\r\n'],
    ['MULTI, WATCH a, EXEC', '+OK\r\n-ERR WATCH inside MULTI is not allowed\r\n*0\r\n'],
    [
      'MULTI, WATCH, EXEC',
      `+OK\r\n-ERR wrong number of arguments for 'watch' command\r\n${aborted}`,
    ],
    ['MULTI, CLIENT ID, EXEC', `+OK\r\n${notAllowed}${aborted}`],
    ['MULTI, NOSUCH, EXEC', `+OK\r\n<CALL NOSUCH>${aborted}`],
    ['MULTI, GET, EXEC', `+OK\r\n-ERR wrong number of arguments for 'get' command\r\n${aborted}`],
    ['MULTI, MGET a b, EXEC', `+OK\r\n${crossSlot}${aborted}`],
    ['MULTI, SET a 1, SET b 1, EXEC', `+OK\r\n+QUEUED\r\n+QUEUED\r\n${crossSlot}`],
    ['WATCH a, MULTI, SET b 1, EXEC', `+OK\r\n+OK\r\n+QUEUED\r\n${crossSlot}`],
    ['WATCH a b', crossSlot],
    ['MULTI, RESET, EXEC', '+OK\r\n<CALL RESET>-ERR EXEC without MULTI\r\n'],
  ];
  for (const [commands, reply] of errors) {
    it(`${commands}: ${reply.trim().split('\r\n').at(-1)}`, () => {
      const harness = makeHarness();
      expect(chunk(harness, commands)).to.equal(reply);
      expect(chunk(harness, 'MULTI, SET a 1, EXEC')).to.equal('+OK\r\n+QUEUED\r\n*1\r\n+OK\r\n');
      expectNoLeak(harness);
    });
  }

  it('can SELECT the database of the connection, but no other one', () => {
    const harness = makeHarness();
    expect(chunk(harness, 'MULTI, SELECT 0, SET a 1, select 0, EXEC, GET a')).to.equal(
      '+OK\r\n+QUEUED\r\n+QUEUED\r\n+QUEUED\r\n*3\r\n+OK\r\n+OK\r\n+OK\r\n$1\r\n1\r\n',
    );
    for (const other of ['1', '99', '-1', 'x', '00']) {
      expect(chunk(harness, `MULTI, SELECT ${other}, EXEC`)).to.equal(
        `+OK\r\n-ERR a transaction works in one database: SELECT another one before MULTI\r\n${aborted}`,
      );
    }
    harness.engine.setDatabase(harness.connection, 3);
    expect(chunk(harness, 'MULTI, SELECT 3, SET a 2, SET b 3, EXEC')).to.equal(
      '+OK\r\n+QUEUED\r\n+QUEUED\r\n+QUEUED\r\n*3\r\n+OK\r\n+OK\r\n+OK\r\n',
    );
    expect(chunk(harness, 'MULTI, SELECT 0, EXEC')).to.match(/^\+OK\r\n-ERR a transaction/);
    expectNoLeak(harness);
  });

  it('have the same replies as single commands', async () => {
    // JavaScript runs some of their subcommands, so they can't be in a transaction.
    const queued = command.filter(([name]) => name !== 'OBJECT' && name !== 'MEMORY');
    const commands = fc.array(queued, { minLength: 1, maxLength: 12 });
    await fc.assert(
      fc.property(fc.array(commands, { maxLength: 4 }), fc.boolean(), (queues, inOneCall) => {
        const harness = makeHarness({ valueBytesMax: 200_000 });
        const model = new Model(200_000);
        for (const queue of queues) {
          const frames = [['MULTI'], ...queue, ['EXEC']].map((words) => frame(...words));
          const parts = inOneCall ? [Buffer.concat(frames)] : frames;
          const text = parts.map((bytes) => runBytes(harness, bytes).text).join('');
          const accepted = '+QUEUED\r\n'.repeat(queue.length);
          expect(text).to.equal(`+OK\r\n${accepted}${model.runTransaction(queue, 1_000_000)}`);
        }
        expectNoLeak(harness);
      }),
      { numRuns: 60 },
    );
  });

  it('can have replies that are longer than the output window', () => {
    const harness = makeHarness();
    const value = 'v'.repeat(700_000);
    run(harness, ['SET', '{t}a', value]);
    const bulk = `$${value.length}\r\n${value}\r\n`;
    expect(chunk(harness, 'MULTI, GET {t}a, INCR {t}n, MGET {t}a {t}a, EXEC, INCR {t}n')).to.equal(
      `+OK\r\n+QUEUED\r\n+QUEUED\r\n+QUEUED\r\n*3\r\n${bulk}:1\r\n*2\r\n${bulk}${bulk}:2\r\n`,
    );
    expectNoLeak(harness);
  });

  it('read as much as commands outside of them while memory is full', () => {
    const harness = makeHarness();
    const elements = Array.from({ length: 4_000 }, (_, index) => `${index}`.padStart(100, 'x'));
    run(harness, ['RPUSH', 'list', ...elements]);
    for (const bytes of [1_000_000, 10_000, 100]) {
      const value = 'v'.repeat(bytes);
      for (let index = 0; ; index++) {
        if (run(harness, ['SET', `${bytes}:${index}`, value]).startsWith('-OOM')) break;
      }
    }
    const list = run(harness, ['LRANGE', 'list', '0', '-1']);
    expect(list).to.match(/^\*4000\r\n/);
    expect(chunk(harness, 'MULTI, LRANGE list 0 -1, EXEC')).to.equal(
      `+OK\r\n+QUEUED\r\n*1\r\n${list}`,
    );
    expectNoLeak(harness);
  });

  it('change nothing if memory is short', () => {
    const harness = makeHarness({ budgetBytes: 3 << 20, reservedBytes: 8 << 20 });
    run(harness, ['SET', '{t}a', 'before']);
    const value = 'v'.repeat(900_000);
    run(harness, ['MULTI']);
    run(harness, ['SET', '{t}a', 'after']);
    run(harness, ['SET', '{t}b', value]);
    for (const key of ['{t}0', '{t}1', '{t}2']) run(harness, ['APPEND', key, 'x'.repeat(200_000)]);
    run(harness, ['BITOP', 'OR', '{t}c', '{t}b']);
    run(harness, ['BITOP', 'OR', '{t}d', '{t}b']);
    expect(run(harness, ['EXEC'])).to.match(/^-EXECABORT/);
    expect(run(harness, ['GET', '{t}a'])).to.equal('$6\r\nbefore\r\n');
    expect(run(harness, ['EXISTS', '{t}b', '{t}0', '{t}c'])).to.equal(':0\r\n');
    expectNoLeak(harness);
  });

  it('can change as many keys as MSET, and then set their expiry', () => {
    const harness = makeHarness();
    const keys = Array.from({ length: 4096 }, (_, index) => `{t}${index}`);
    const values = `MSET ${keys.map((key) => `${key} x`).join(' ')}`;
    const expiry = keys.map((key) => `EXPIRE ${key} 100`).join(', ');
    expect(chunk(harness, `MULTI, ${values}, ${expiry}, EXEC`)).to.match(/\*4097\r\n\+OK\r\n:1/);
    expect(run(harness, ['TTL', '{t}4095'])).to.equal(':100\r\n');
    const longest = [values, values, ...Array(4).fill(expiry)].join(', ');
    expect(chunk(harness, `MULTI, ${longest}, EXEC`)).to.match(
      /-ERR a transaction may have at most 65536 .*\r\n-EXECABORT/,
    );
  });

  it('do at most the work of one long command', () => {
    const harness = makeHarness();
    run(harness, ['SETBIT', '{t}a', String(2 ** 26), '1']);
    const counts = Array.from({ length: 20 }, () => 'BITCOUNT {t}a').join(', ');
    expect(chunk(harness, `MULTI, SET {t}b 1, ${counts}, EXEC`)).to.match(/-ERR a transaction may/);
    expect(run(harness, ['EXISTS', '{t}b'])).to.equal(':0\r\n');
  });
});

describe('WATCH', () => {
  /** Returns the reply to EXEC after `others` was executed by another client. */
  function execAfter(others: string, watched = 'WATCH {t}a {t}none'): string {
    const harness = makeHarness();
    run(harness, ['SET', '{t}a', '1']);
    run(harness, ['SET', '{t}b', '1']);
    chunk(harness, watched);
    chunk(otherClient(harness), others);
    const reply = chunk(harness, 'MULTI, SET {t}a mine, EXEC').replace('+OK\r\n+QUEUED\r\n', '');
    const value = reply === nullArray ? 'not mine' : 'mine';
    expect(run(harness, ['GET', '{t}a']).includes('\r\nmine')).to.equal(value === 'mine');
    expect(chunk(harness, 'MULTI, GET {t}b, EXEC')).to.not.contain(nullArray);
    return reply;
  }

  it('lets EXEC fail if a key has changed', () => {
    for (const change of [
      'SET {t}a 1',
      'DEL {t}a',
      'EXPIRE {t}a 100',
      'SET {t}none 1',
      'SET {t}none 1, DEL {t}none',
      'MULTI, INCR {t}a, EXEC',
    ]) {
      expect(execAfter(change), change).to.equal(nullArray);
    }
    for (const none of ['GET {t}a', 'SET {t}b 2', 'DEL {t}none', 'SETNX {t}a 5', 'MULTI, EXEC']) {
      expect(execAfter(none), none).to.equal('*1\r\n+OK\r\n');
    }
  });

  it('fails EXEC if it could not remember all keys', () => {
    const harness = makeHarness();
    const keys = Array.from({ length: 20 }, (_, index) => `{t}${index}`.padEnd(60_000, 'x'));
    expect(run(harness, ['WATCH', ...keys])).to.match(/^-ERR/);
    expect(chunk(harness, 'MULTI, SET {t}a 1, EXEC')).to.equal(`+OK\r\n+QUEUED\r\n${nullArray}`);
  });

  it('ends with UNWATCH, DISCARD and EXEC', () => {
    for (const end of ['UNWATCH', 'MULTI, DISCARD', 'MULTI, EXEC', 'RESET']) {
      expect(execAfter('INCR {t}a', `WATCH {t}a, ${end}`), end).to.equal('*1\r\n+OK\r\n');
    }
  });

  it('lets EXEC fail if a key has expired, or if the leadership has changed', () => {
    const harness = makeHarness();
    run(harness, ['SET', '{t}a', '1', 'PX', '100']);
    chunk(harness, 'WATCH {t}a, MULTI, PING');
    expect(chunk(harness, 'EXEC', 1_000_200)).to.equal(nullArray);
    harness.engine.setProtocol(harness.connection, 3);
    run(harness, ['SET', '{t}a', '1']);
    chunk(harness, 'WATCH {t}a, MULTI, PING');
    for (const shard of [0, 1, 2, 3]) {
      harness.engine.publish(shard, { role: 'elsewhere' });
      lead(harness.engine, shard, 2);
    }
    expect(chunk(harness, 'EXEC')).to.equal('_\r\n');
  });
});

describe('transactions in a replicated shard', () => {
  function makeReplicated(): Harness {
    const harness = makeHarness({ shards: 1 });
    harness.engine.setReplicated(0, true);
    return harness;
  }

  it('are visible after the commit, or rolled back as a whole', () => {
    for (const commits of [true, false]) {
      const harness = makeReplicated();
      const { engine, connection } = harness;
      const reader = otherClient(harness);
      expect(chunk(harness, 'MULTI, SET {t}a 1, INCR {t}a, SET {t}b 1, EXEC')).to.contain(':2\r\n');
      expect(engine.gathered.count).to.equal(1);
      expect(run(reader, ['MGET', '{t}a', '{t}b'])).to.equal('*2\r\n$-1\r\n$-1\r\n');
      expect(engine.seal(0)).to.include({ commands: 3 });
      if (commits) engine.commit(0);
      else engine.rollback(0);
      engine.settleConnection(connection, commits);
      const values = commits ? '$1\r\n2\r\n$1\r\n1\r\n' : '$-1\r\n$-1\r\n';
      expect(run(reader, ['MGET', '{t}a', '{t}b'])).to.equal(`*2\r\n${values}`);
    }
  });

  it('notice uncommitted writes to watched keys', () => {
    const harness = makeReplicated();
    chunk(harness, 'WATCH {t}a');
    chunk(otherClient(harness), 'SET {t}a 1');
    expect(chunk(harness, 'MULTI, SET {t}a 2, EXEC')).to.contain(nullArray);
    expect(harness.engine.gathered.count).to.equal(1);
  });

  it('do not rely on versions that were rolled back', () => {
    const harness = makeReplicated();
    const { engine, connection } = harness;
    chunk(harness, 'SET {t}a 1, WATCH {t}a');
    engine.seal(0);
    engine.rollback(0);
    engine.settleConnection(connection, false);
    const other = otherClient(harness);
    chunk(other, 'SET {t}a 2');
    engine.seal(0);
    engine.commit(0);
    engine.settleConnection(other.connection);
    expect(chunk(harness, 'MULTI, SET {t}a 3, EXEC')).to.contain(nullArray);
  });

  it('are redirected if the leadership has ended', () => {
    const harness = makeReplicated();
    const { engine } = harness;
    chunk(harness, 'MULTI, SET {t}a 1');
    engine.publish(0, { role: 'elsewhere' });
    engine.setRedirect(0, 'other:6379');
    expect(chunk(harness, 'EXEC')).to.match(/^-MOVED \d+ other:6379\r\n$/);
    expect(chunk(harness, 'MULTI, SET {t}a 1, EXEC')).to.match(/^\+OK\r\n-MOVED .*\r\n-EXECABORT/);
  });
});
