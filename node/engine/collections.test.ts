import { expect } from 'chai';
import { describe, it } from 'mocha';
import { engineLimits } from './limits.ts';
import { commands } from './redis-commands.ts';
import { accepted, makers } from './testing/accepted-commands.ts';
import {
  compactWhole,
  contents,
  expectNoLeak,
  type Harness,
  lead,
  makeHarness,
  run,
} from './testing/engine-harness.ts';
import { narrowModule } from './testing/variants.ts';

const wrongType = '-WRONGTYPE Operation against a key holding the wrong kind of value\r\n';

/** Commands of the string groups that accept every type, because they replace or skip the value. */
const indifferent = new Set([
  ...['SET', 'SETNX', 'SETEX', 'PSETEX', 'MGET', 'MSET', 'MSETNX', 'MSETEX', 'LCS'],
]);

/** These commands for sorted sets also accept sets. */
const combinesSets = /^Z(UNION|INTER|DIFF)/;

describe('collections', () => {
  it('refuse the commands of all other types', () => {
    const harness = makeHarness();
    for (const [type, maker] of Object.entries(makers)) {
      for (const [other, lines] of Object.entries(accepted)) {
        for (const line of lines) {
          run(harness, ['DEL', '{t}k', '{t}x']);
          run(harness, maker.split(' '));
          const before = contents(harness);
          const reply = run(harness, line.split(' '));
          const accepts = other === type || (type === 'set' && combinesSets.test(line));
          if (accepts) expect(reply, line).not.to.match(/^-WRONGTYPE Operation/);
          else expect(reply, `${line} on a ${type}`).to.equal(wrongType);
          if (!accepts) expect(contents(harness)).to.deep.equal(before);
        }
      }
    }
  });

  it('have a line above for every command', () => {
    const known = new Set(
      Object.values(accepted).flatMap((lines) => lines.map((line) => line.split(' ')[0])),
    );
    const groups = /^(string|bitmap|hyperloglog|hash|set|list|sorted-set|geo|stream)$/;
    const missing = commands.filter(
      ({ name, group }) => groups.test(group) && !known.has(name) && !indifferent.has(name),
    );
    expect(missing.map(({ name }) => name)).to.deep.equal([]);
  });

  it('are replaced by SET, MSET and GETDEL of others, and skipped by MGET', () => {
    const harness = makeHarness();
    run(harness, ['HSET', '{t}h', 'f', '1']);
    run(harness, ['SET', '{t}s', 'x']);
    expect(run(harness, ['MGET', '{t}h', '{t}s'])).to.equal('*2\r\n$-1\r\n$1\r\nx\r\n');
    expect(run(harness, ['LCS', '{t}h', '{t}s'])).to.match(/^-ERR The specified keys must contain/);
    run(harness, ['MSET', '{t}h', 'y']);
    expect(run(harness, ['GET', '{t}h'])).to.equal('$1\r\ny\r\n');
    expectNoLeak(harness);
  });

  it('keep their type when they expire, move, are copied and evicted', () => {
    const harness = makeHarness();
    run(harness, ['HSET', '{t}h', 'f', 'x'.repeat(40_000), 'g', '2']);
    run(harness, ['SADD', '{t}s', '1']);
    for (const key of ['h', 's']) {
      run(harness, ['EXPIRE', `{t}${key}`, '100']);
      run(harness, ['RENAME', `{t}${key}`, `{t}${key}2`]);
      run(harness, ['COPY', `{t}${key}2`, `{t}${key}3`]);
    }
    compactWhole(harness);
    for (const number of ['2', '3']) {
      expect(run(harness, ['TYPE', `{t}h${number}`])).to.equal('+hash\r\n');
      expect(run(harness, ['HGET', `{t}h${number}`, 'g'])).to.equal('$1\r\n2\r\n');
      expect(run(harness, ['TYPE', `{t}s${number}`])).to.equal('+set\r\n');
      expect(run(harness, ['PTTL', `{t}s${number}`])).to.equal(':100000\r\n');
      expect(run(harness, ['SISMEMBER', `{t}s${number}`, '1'], 1_100_000)).to.equal(':0\r\n');
    }
    expectNoLeak(harness);
  });

  it('reach the followers, in batches and in snapshots', () => {
    const leader = replicated();
    const follower = replicated('elsewhere');
    run(leader, ['HSET', 'h', 'f', 'x'.repeat(40_000), 'g', '2']);
    run(leader, ['HSET', 'small', 'f', '1']);
    run(leader, ['SADD', 's', 'a', 'b', '3']);
    send(leader, follower);
    run(leader, ['EXPIRE', 'h', '100']);
    run(leader, ['HDEL', 'small', 'f']);
    run(leader, ['SPOP', 's', '1']);
    send(leader, follower);
    const late = replicated('elsewhere');
    late.engine.installCut(0, leader.engine.takeCut(0, 0n, 200_000).cut);
    for (const copy of [follower, late]) {
      lead(copy.engine, 0, 2);
      expect(contents(copy)).to.deep.equal(contents(leader));
      expect(run(copy, ['HGET', 'h', 'g'])).to.equal('$1\r\n2\r\n');
      expect(run(copy, ['TYPE', 's'])).to.equal('+set\r\n');
    }
  });

  it('belong to a database, whose sets can be combined without a hash tag', () => {
    const harness = makeHarness();
    harness.engine.setDatabase(harness.connection, 3);
    run(harness, ['SADD', 'a', '1', '2', '3']);
    run(harness, ['SADD', 'b', '2', '3', '4']);
    run(harness, ['MSET', 'w2', '9', 'w3', '8']);
    expect(run(harness, ['SINTERSTORE', 'c', 'a', 'b'])).to.equal(':2\r\n');
    expect(run(harness, ['SINTERCARD', '2', 'a', 'c'])).to.equal(':2\r\n');
    expect(run(harness, ['SORT', 'c', 'BY', 'w*'])).to.equal('*2\r\n$1\r\n3\r\n$1\r\n2\r\n');
    harness.engine.setDatabase(harness.connection, 0);
    expect(run(harness, ['SCARD', 'a'])).to.equal(':0\r\n');
    expectNoLeak(harness);
  });

  it('have a limit for each element, which the error names', async () => {
    const { collectionBytesMax } = engineLimits;
    for (const module of [undefined, await narrowModule()]) {
      const harness = makeHarness({}, module);
      const half = 'x'.repeat(collectionBytesMax / 2 - 20);
      const whole = `${half}${half}`;
      expect(run(harness, ['RPUSH', 'l', half, whole, half])).to.equal(':3\r\n');
      expect(run(harness, ['LINDEX', 'l', '1']).length).to.be.greaterThan(whole.length);
      expect(run(harness, ['ZADD', 'z', '1', whole, '1', half, '0', 'a'])).to.equal(':3\r\n');
      expect(run(harness, ['ZPOPMAX', 'z']).length).to.be.greaterThan(whole.length);
      expect(run(harness, ['HSET', 'h', 'a', half, 'b', half, 'c', half])).to.equal(':3\r\n');
      const long = new RegExp(`^-ERR .* at most ${collectionBytesMax} bytes: use a string`);
      expect(run(harness, ['HSET', 'h', 'd', half + half + half])).to.match(long);
      expect(run(harness, ['HSET', 'h', 'd', half + half + half, 'e', '1'])).to.match(long);
      expect(run(harness, ['SADD', 's', half + half + half])).to.match(long);
      for (const key of ['l', 'new']) {
        expect(run(harness, ['LPUSH', key, half + half + half])).to.match(long);
        expect(run(harness, ['LPUSH', key, 'a', half + half + half])).to.match(long);
      }
      expect(run(harness, ['LSET', 'l', '0', half + half + half])).to.match(long);
      for (const key of ['z', 'new']) {
        expect(run(harness, ['ZADD', key, '1', half + half + half])).to.match(long);
      }
      expect(run(harness, ['HLEN', 'h'])).to.equal(':3\r\n');
      expect(run(harness, ['HGETALL', 'h']).length).to.be.greaterThan(half.length * 3);
      expect(run(harness, ['HDEL', 'h', 'a', 'b', 'c'])).to.equal(':3\r\n');
      expect(run(harness, ['EXISTS', 'h'])).to.equal(':0\r\n');
      expectNoLeak(harness);
    }
  });

  it('return all elements in several scans, while others are added and removed', () => {
    const harness = makeHarness();
    const members = Array.from({ length: 4000 }, (_, index) => `m${index}`);
    run(harness, ['SADD', 's', ...members]);
    const found: string[] = [];
    let cursor = '0';
    let calls = 0;
    do {
      const reply = run(harness, ['SSCAN', 's', cursor, 'COUNT', '1000']).split('\r\n');
      cursor = reply[2] ?? '0';
      found.push(...reply.filter((word) => /^m\d+$/.test(word)));
      run(harness, ['SREM', 's', `x${calls}`]);
      run(harness, ['SADD', 's', `x${++calls}`]);
    } while (cursor !== '0');
    expect(calls).to.be.greaterThan(2);
    expect(found.sort()).to.deep.equal(members.sort());
  });

  it('return random elements, each with the same probability', () => {
    const harness = makeHarness();
    run(harness, ['SADD', 's', 'a', 'b', 'c', 'd']);
    const counts = new Map<string, number>();
    for (let turn = 0; turn < 2000; turn++) {
      const reply = run(harness, ['SRANDMEMBER', 's', '2'], 1_000_000 + turn);
      expect(reply).to.match(/^\*2\r\n\$1\r\n(.)\r\n\$1\r\n(?!\1)/);
      const first = run(harness, ['SRANDMEMBER', 's'], 1_000_000 + turn)[4] ?? '';
      for (const one of [reply[8] ?? '', reply[15] ?? '', first]) {
        counts.set(one, (counts.get(one) ?? 0) + 1);
      }
    }
    expect([...counts.keys()].sort()).to.deep.equal(['a', 'b', 'c', 'd']);
    for (const times of counts.values()) expect(times).to.be.within(1300, 1700);
    expect(run(harness, ['SRANDMEMBER', 's', '-20'])).to.match(/^\*20\r\n/);
    expect(run(harness, ['SRANDMEMBER', 's', '-99999999'])).to.match(/^-ERR random elements/);
  });
});

function replicated(role: 'leader' | 'elsewhere' = 'leader'): Harness {
  const harness = makeHarness({ shards: 1 });
  harness.engine.setReplicated(0, true);
  if (role === 'elsewhere') harness.engine.publish(0, { role });
  return harness;
}

function send(leader: Harness, follower: Harness): void {
  const sealed = leader.engine.seal(0);
  if (sealed === undefined || sealed === 'busy') throw new Error('nothing was sealed');
  leader.engine.commit(0);
  leader.engine.settleConnection(leader.connection);
  follower.engine.apply(0, [sealed.content]);
}

describe('collections in transactions', () => {
  it('change together, and are undone together', () => {
    const harness = makeHarness();
    for (const line of [
      'MULTI',
      'HSET {t}h f 1',
      'SADD {t}s a b',
      'HINCRBY {t}h f 4',
      'SMEMBERS {t}s',
    ]) {
      run(harness, line.split(' '));
    }
    expect(run(harness, ['EXEC'])).to.equal('*4\r\n:1\r\n:2\r\n:5\r\n*2\r\n$1\r\na\r\n$1\r\nb\r\n');
    expect(run(harness, ['HGET', '{t}h', 'f'])).to.equal('$1\r\n5\r\n');
    expectNoLeak(harness);
  });

  it('have replies that are longer than the output window', () => {
    const harness = makeHarness();
    const fields = Array.from({ length: 4000 }, (_, index) => [`field${index}`, 'v'.repeat(80)]);
    run(harness, ['HSET', 'h', ...fields.flat()]);
    const alone = run(harness, ['HGETALL', 'h']);
    expect(alone.length).to.be.greaterThan(engineLimits.outputWindowBytes);
    run(harness, ['MULTI']);
    run(harness, ['HGETALL', 'h']);
    run(harness, ['HDEL', 'h', 'field1']);
    expect(run(harness, ['EXEC'])).to.equal(`*2\r\n${alone}:1\r\n`);
    expectNoLeak(harness);
  });
});
