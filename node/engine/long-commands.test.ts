/** Commands with thousands of members run in slices. Nobody may see, keep or lose a part of them. */
import { keyToSlot } from '@r-db/proto/slots.ts';
import { expect } from 'chai';
import { describe, it } from 'mocha';
import { engineLimits } from './limits.ts';
import {
  contents,
  expectNoLeak,
  frame,
  type Harness,
  lead,
  leadAll,
  makeHarness,
  run,
  runBytes,
  sealWhole,
  sweepAll,
} from './testing/engine-harness.ts';
import { ParkReason, Stop } from './types.ts';

/** The collections are so large that their changes run in slices. */
const membersMax = 50_000;
const changed = 2000;
const all = Array.from({ length: membersMax }, (_, index) => `member${index}`);
/** Every third member doesn't exist. */
const named = Array.from({ length: changed }, (_, index) =>
  index % 3 === 2 ? `other${index}` : `member${index}`,
);
const existing = named.filter((name) => name.startsWith('member')).length;
const nowMs = 1_000_000;

interface Kind {
  readonly name: string;
  readonly adds: string;
  readonly counts: string;
  /** The arguments that add a member. */
  readonly fill: (name: string) => readonly string[];
  readonly removes?: true;
  /** The reply, if it isn't the number of members that were added or removed. */
  readonly reply?: string;
}
const hash = { adds: 'HSET', counts: 'HLEN', fill: (name: string) => [name, `value of ${name}`] };
const set = { adds: 'SADD', counts: 'SCARD', fill: (name: string) => [name] };
const sortedSet = { adds: 'ZADD', counts: 'ZCARD', fill: (name: string) => [name.slice(-1), name] };
const places = {
  ...{ adds: 'GEOADD', counts: 'ZCARD' },
  fill: (name: string) => [name.slice(-1), name.slice(-2, -1).replace(/\D/, '0'), name],
};
/** Members of sorted sets count twice. */
const slicesOf = ({ counts }: Kind): number =>
  Math.ceil((changed * (counts === 'ZCARD' ? 2 : 1)) / engineLimits.sliceMembers);
const kinds: readonly Kind[] = [
  { name: 'HDEL', ...hash, removes: true },
  { name: 'SREM', ...set, removes: true },
  { name: 'ZREM', ...sortedSet, removes: true },
  { name: 'HSET', ...hash },
  { name: 'HMSET', ...hash, reply: '+OK\r\n' },
  { name: 'SADD', ...set },
  { name: 'ZADD', ...sortedSet },
  { name: 'GEOADD', ...places },
];

function wordsOf({ name, removes, fill }: Kind, members: readonly string[]): string[] {
  return [name, 'k', ...(removes ? members : members.flatMap(fill))];
}

/** The reply to the command with all `named` members, and the number of members afterwards. */
function expected({ removes, reply }: Kind): { reply: string; count: string } {
  const changes = removes ? existing : changed - existing;
  const count = membersMax + (removes ? -changes : changes);
  return { reply: reply ?? `:${changes}\r\n`, count: `:${count}\r\n` };
}

interface Slices {
  readonly count: number;
  readonly reply: string;
}

/** Sends one command as a server does, and calls `between` after each slice but the last one. */
function runSlices(
  harness: Harness,
  command: Uint8Array,
  between: (slice: number) => void,
): Slices {
  const { engine, connection } = harness;
  const base = engine.allocateBuffer(command.length);
  try {
    for (let count = 1; ; count++) {
      engine.view(base, command.length).set(command);
      const stop = engine.execute(connection, base, 0, command.length, 0, nowMs, count);
      const reply = Buffer.from(engine.output.slice(0, engine.result.outputEnd)).toString('latin1');
      if (stop !== Stop.OutputFull) return { count, reply };
      expect(reply).to.equal('');
      expect(engine.result.consumed).to.equal(0);
      between(count);
    }
  } finally {
    engine.freeBuffer(base);
  }
}

function makeFilled({ adds, fill }: Kind): { harness: Harness; other: Harness } {
  const other = makeHarness({ shards: 1 });
  for (let from = 0; from < membersMax; from += 2500) {
    run(other, [adds, 'k', ...all.slice(from, from + 2500).flatMap(fill)]);
  }
  const connection = other.engine.openConnection();
  other.engine.allowSlices(connection);
  return { harness: { ...other, connection }, other };
}

function finish(harness: Harness, other: Harness): void {
  run(other, ['DEL', 'k']);
  sweepAll(other, nowMs);
  harness.engine.closeConnection(harness.connection);
  expectNoLeak(other);
}

describe('a long command', () => {
  for (const name of ['ZUNIONSTORE', 'ZINTERSTORE', 'ZDIFFSTORE']) {
    it(`${name} ends the call, so that a second one doesn't share its turn`, () => {
      const harness = makeHarness({ shards: 1 });
      for (let from = 0; from < engineLimits.scoreOperationElementsMax; from += 2048) {
        run(harness, ['ZADD', 'k', ...all.slice(from, from + 2048).flatMap(sortedSet.fill)]);
      }
      const { engine, connection } = harness;
      const command = frame(name, '{k}result', '1', 'k');
      engine.input.set(Buffer.concat([command, command]));
      engine.execute(connection, engine.input.byteOffset, 0, 2 * command.length, 0, nowMs, 1);
      expect(engine.result.consumed).to.equal(command.length);
    });
  }

  it('runs in slices if a sorted set has only some thousand members', () => {
    const harness = makeHarness({ shards: 1 });
    run(harness, ['ZADD', 'k', ...all.slice(0, 4000).flatMap(sortedSet.fill)]);
    const command = frame('ZADD', 'k', ...all.slice(4000, 8000).flatMap(sortedSet.fill));
    const slices = runSlices(harness, command, () => undefined);
    expect(slices).to.deep.equal({ count: 16, reply: ':4000\r\n' });
  });

  for (const kind of kinds) {
    const { name, counts } = kind;
    const command = frame(...wordsOf(kind, named));
    const { reply: expectedReply, count: expectedCount } = expected(kind);

    it(`${name} becomes visible in one step`, () => {
      const { harness, other } = makeFilled(kind);
      const { count, reply } = runSlices(harness, command, () => {
        expect(run(other, [counts, 'k'])).to.equal(`:${membersMax}\r\n`);
        // Another writer of the shard waits.
        const parked = runBytes(other, frame('SET', 'other', 'value'));
        expect(parked).to.include({ stop: Stop.Park, text: '' });
        expect(other.engine.result.reason).to.equal(ParkReason.Busy);
        expect(other.engine.seal(0)).to.equal('busy');
      });
      expect(count).to.equal(slicesOf(kind));
      expect(reply).to.equal(expectedReply);
      expect(run(other, [counts, 'k'])).to.equal(expectedCount);
      expect(run(other, ['SET', 'other', 'value'])).to.equal('+OK\r\n');
      run(other, ['DEL', 'other']);
      finish(harness, other);
    });

    // Both undo the slices.
    const ending = kind.removes ? 'closeConnection' : 'undoSlices';
    it(`${name} changes nothing after ${ending}`, () => {
      const { harness, other } = makeFilled(kind);
      const { engine } = other;
      const base = engine.allocateBuffer(command.length);
      engine.view(base, command.length).set(command);
      for (let slice = 1; slice < slicesOf(kind); slice++) {
        const stop = engine.execute(harness.connection, base, 0, command.length, 0, nowMs, 1);
        expect(stop).to.equal(Stop.OutputFull);
      }
      engine.freeBuffer(base);
      engine[ending](harness.connection);
      expect(run(other, [counts, 'k'])).to.equal(`:${membersMax}\r\n`);
      expect(run(other, wordsOf(kind, named))).to.equal(expectedReply);
      expect(run(other, [counts, 'k'])).to.equal(expectedCount);
      const connection = kind.removes ? engine.openConnection() : harness.connection;
      finish({ ...other, connection }, other);
    });

    it(`${name} begins again in the next leadership`, () => {
      const { harness, other } = makeFilled(kind);
      const { engine } = other;
      const { count, reply } = runSlices(harness, command, (slice) => {
        if (slice !== 3) return;
        engine.publish(0, { role: 'elsewhere' });
        // The replication home rolls back what was gathered.
        expect(engine.rollback(0)).to.equal(true);
        lead(engine, 0, 2);
        expect(run(other, [counts, 'k'])).to.equal(`:${membersMax}\r\n`);
      });
      // The second time, it runs in one step.
      expect(count).to.equal(4);
      expect(reply).to.equal(expectedReply);
      expect(run(other, [counts, 'k'])).to.equal(expectedCount);
      finish(harness, other);
    });
  }

  for (const [name, words, first] of [
    ['ZREMRANGEBYRANK', ['-3000', '-1'], membersMax - 3000],
    ['ZREMRANGEBYRANK', ['1000', '-46001'], 1000],
    ['ZREMRANGEBYSCORE', ['3', '(3.3'], 30_000],
    ['ZREMRANGEBYLEX', ['[member 11000', '(member 14000'], 1000],
  ] as const) {
    it(`${name} ${words.join(' ')} becomes visible in one step`, () => {
      const other = makeHarness({ shards: 1 });
      const isLex = name === 'ZREMRANGEBYLEX';
      const names = Array.from({ length: membersMax }, (_, index) => `member ${index + 10_000}`);
      for (let from = 0; from < membersMax; from += 4000) {
        const pairs = names
          .slice(from, from + 4000)
          .flatMap((member, index) => [isLex ? '0' : String((from + index) / 10_000), member]);
        run(other, ['ZADD', 'k', ...pairs]);
      }
      const harness = { ...other, connection: other.engine.openConnection() };
      other.engine.allowSlices(harness.connection);
      const { count, reply } = runSlices(harness, frame(name, 'k', ...words), () => {
        expect(run(other, ['ZCARD', 'k'])).to.equal(`:${membersMax}\r\n`);
      });
      const range = 3000;
      expect(reply).to.equal(`:${range}\r\n`);
      expect(count).to.equal(Math.ceil(range / engineLimits.rangeSliceMembers));
      const kept = names.filter((_, index) => index < first || index >= first + range);
      for (const rank of [0, first - 1, first, kept.length - 1]) {
        const member = kept[rank];
        const expectedReply =
          member === undefined ? '*0\r\n' : `*1\r\n$${member.length}\r\n${member}\r\n`;
        expect(run(other, ['ZRANGE', 'k', `${rank}`, `${rank}`])).to.equal(expectedReply);
      }
      expect(run(other, ['ZCARD', 'k'])).to.equal(`:${kept.length}\r\n`);
      finish(harness, other);
    });
  }

  const [kind] = kinds;
  if (kind === undefined) throw new Error('there are no kinds');

  it('is redirected as a whole if its leadership ends', () => {
    const { harness, other } = makeFilled(kind);
    const { engine } = other;
    const { reply } = runSlices(harness, frame('HDEL', 'k', ...named), (slice) => {
      if (slice === 3) engine.publish(0, { role: 'elsewhere' });
    });
    expect(reply).to.match(/^-(MOVED|CLUSTERDOWN)/);
    lead(engine, 0, 2);
    expect(run(other, ['HLEN', 'k'])).to.equal(`:${membersMax}\r\n`);
    finish(harness, other);
  });

  it('waits as a whole if the promises end, and so does the command behind it', () => {
    const { harness, other } = makeFilled(kind);
    const { engine, connection } = harness;
    const bytes = Buffer.concat([frame('HDEL', 'k', ...named), frame('DEL', 'missing')]);
    const execute = (monotonicMs: number) => {
      engine.input.set(bytes);
      const { byteOffset } = engine.input;
      return engine.execute(connection, byteOffset, 0, bytes.length, 0, nowMs, monotonicMs);
    };
    const serving = { role: 'leader', epoch: 1, generation: 1, writable: true } as const;
    engine.publish(0, { ...serving, readUntilMs: 500 });
    expect(execute(100)).to.equal(Stop.OutputFull);
    expect([execute(500), engine.result.reason]).to.deep.equal([Stop.Park, ParkReason.NotServing]);
    lead(engine, 0);
    expect(run(other, ['HLEN', 'k'])).to.equal(`:${membersMax}\r\n`);
    expect(run(other, ['SET', 'free', '1'])).to.equal('+OK\r\n');
  });

  it('is one batch of a replicated shard', () => {
    const { harness, other } = makeFilled(kind);
    const { engine } = other;
    expect(engine.setReplicated(0, true)).to.equal(true);
    // Another client has gathered a write before.
    run(other, ['SET', 'first', '1']);
    engine.settleConnection(other.connection);
    const { reply } = runSlices(harness, frame('HDEL', 'k', ...named), () => {
      expect(engine.seal(0)).to.equal('busy');
    });
    expect(reply).to.equal(`:${existing}\r\n`);
    const reader = { ...other, connection: engine.openConnection() };
    expect(run(reader, ['HLEN', 'k'])).to.equal(`:${membersMax}\r\n`);
    expect(engine.seal(0)).to.be.an('object');
    expect(engine.commit(0)).to.equal(true);
    expect(run(reader, ['HLEN', 'k'])).to.equal(`:${membersMax - existing}\r\n`);
    expect(run(reader, ['GET', 'first'])).to.equal('$1\r\n1\r\n');
    engine.settleConnection(harness.connection);
    expect(engine.setReplicated(0, false)).to.equal(true);
    engine.closeConnection(reader.connection);
    run(other, ['DEL', 'first']);
    finish(harness, other);
  });

  it('is sealed in several steps, between which other shards are sealed', () => {
    const leader = makeHarness({ shards: 2 });
    const follower = makeHarness({ shards: 2 });
    const { engine } = leader;
    for (const shard of [0, 1]) {
      follower.engine.publish(shard, { role: 'elsewhere', replicaReadable: true });
      expect(engine.setReplicated(shard, true)).to.equal(true);
    }
    const own = engine.shardOfSlot(keyToSlot('k'));
    const otherKey = ['a', 'b', 'c', 'd'].find((key) => engine.shardOfSlot(keyToSlot(key)) !== own);
    if (otherKey === undefined) throw new Error('all keys are in the same shard');
    let steps = 0;
    const replicate = (shard: number, between?: () => void): void => {
      for (;;) {
        const sealed = engine.seal(shard);
        if (sealed === undefined) return;
        if (sealed !== 'busy') {
          expect(engine.commit(shard)).to.equal(true);
          expect(follower.engine.apply(shard, [sealed.content])).to.equal(true);
          engine.settleConnection(leader.connection);
          return;
        }
        steps++;
        between?.();
      }
    };
    for (let from = 0; from < membersMax; from += 4000) {
      const members = all.slice(from, from + 4000);
      run(leader, ['ZADD', 'k', ...members.flatMap((name, index) => [`${index % 97}`, name])]);
      replicate(own);
    }
    steps = 0;
    run(leader, ['ZREM', 'k', ...all.filter((_, index) => index % 7 === 0)]);
    replicate(own, () => {
      run(leader, ['SET', otherKey, `step ${steps}`]);
      replicate(1 - own);
    });
    expect(steps).to.be.greaterThan(1);
    leadAll(follower.engine);
    expect(contents(follower)).to.deep.equal(contents(leader));
    const ranks = ['ZRANGE', 'k', '20000', '21000', 'WITHSCORES'];
    expect(run(follower, ranks)).to.equal(run(leader, ranks));
  });

  it('has an older version than the next write, also if its last slices change nothing', () => {
    const leader = makeHarness({ shards: 1 });
    const follower = makeHarness({ shards: 1 });
    const { engine } = leader;
    follower.engine.publish(0, { role: 'elsewhere', replicaReadable: true });
    expect(engine.setReplicated(0, true)).to.equal(true);
    const replicate = (...words: string[]): string => {
      const reply = run(leader, words);
      const { content } = sealWhole(engine, 0);
      expect(engine.commit(0)).to.equal(true);
      expect(follower.engine.apply(0, [content])).to.equal(true);
      engine.settleConnection(leader.connection);
      return reply;
    };
    for (let from = 0; from < membersMax; from += 4000) {
      replicate('SADD', 'k', ...all.slice(from, from + 4000));
    }
    const nobody = Array.from({ length: changed }, (_, index) => `nobody${index}`);
    // The only member that exists is in any of the slices.
    for (const name of all.slice(0, 12)) {
      expect(replicate('SREM', 'k', name, ...nobody)).to.equal(':1\r\n');
      expect(replicate('SADD', 'k', `after ${name}`)).to.equal(':1\r\n');
    }
    leadAll(follower.engine);
    expect(contents(follower)).to.deep.equal(contents(leader));
    for (const name of all.slice(0, 12)) {
      expect(run(follower, ['SMISMEMBER', 'k', name, `after ${name}`])).to.equal(
        '*2\r\n:0\r\n:1\r\n',
      );
    }
  });

  it('loses its slices if its thread does not continue', () => {
    const { harness, other } = makeFilled(kind);
    const late = engineLimits.holdMsMax + 10;
    const { reply } = runSlices(harness, frame('HDEL', 'k', ...named), (slice) => {
      if (slice !== 2) return;
      const early = runBytes(other, frame('HDEL', 'k', 'member0'), nowMs, late - 20);
      expect(early).to.include({ stop: Stop.Park, text: '' });
      const deleted = runBytes(other, frame('HDEL', 'k', 'member0'), nowMs, late);
      expect(deleted.text).to.equal(':1\r\n');
    });
    expect(reply).to.equal(`:${existing - 1}\r\n`);
    expect(run(other, ['HLEN', 'k'])).to.equal(`:${membersMax - existing}\r\n`);
    finish(harness, other);
  });

  it('is not continued by another command', () => {
    const { harness, other } = makeFilled(kind);
    const { engine } = other;
    const first = frame('HDEL', 'k', ...named);
    engine.input.set(first);
    const base = engine.input.byteOffset;
    engine.execute(harness.connection, base, 0, first.length, 0, nowMs, 1);
    const next = all.slice(-1000);
    const { reply } = runSlices(harness, frame('HDEL', 'k', ...next), () => undefined);
    expect(reply).to.equal(':1000\r\n');
    expect(run(other, ['HLEN', 'k'])).to.equal(`:${membersMax - 1000}\r\n`);
    finish(harness, other);
  });
});
