import { expect } from 'chai';
import { describe, it } from 'mocha';
import {
  compactWhole,
  expectNoLeak,
  type Harness,
  makeHarness,
  run,
} from './testing/engine-harness.ts';
import { listOf, parseReply } from './testing/parse-reply.ts';

const addFields = (harness: Harness, key: string, count: number, first = 0, bytes = 30): string => {
  const fields = Array.from({ length: count }, (_, index) => `f${first + index}`);
  return run(harness, ['HSET', key, ...fields.flatMap((field) => [field, 'v'.repeat(bytes)])]);
};

/** Sweeps until no garbage is left. One slice can end before it finds any. */
function sweepAll({ engine }: Harness): void {
  for (let idle = 0; idle < 20; idle++) {
    if (engine.sweep(engine.shardNumbers(), 512, 1_000_000) > 0) idle = 0;
  }
}

/** Commits the writes since the last call. Returns the length of their log entry. */
function commit({ engine, connection }: Harness): number {
  const sealed = engine.seal(0);
  if (sealed === undefined || sealed === 'busy') throw new Error('nothing was sealed');
  expect(engine.commit(0)).to.equal(true);
  engine.settleConnection(connection);
  return sealed.content.length;
}

describe('the memory of large hashes and sets', function () {
  this.timeout(120_000);

  it('accepts long values in the order of another hash, as a copy or a restore sends them', () => {
    for (const [count, bytes] of [
      [360, 1e6],
      [2_000, 1e6],
      [20_000, 100_000],
    ] as const) {
      const harness = makeHarness({ reservedBytes: 256 << 20, budgetBytes: 200 << 20 });
      for (let first = 0; first < count; first += 40) addFields(harness, 'h', 40, first, 1);
      const fields = listOf(parseReply(run(harness, ['HKEYS', 'h']))).slice(0, 60e6 / bytes);
      const value = 'v'.repeat(bytes);
      const replies = fields.map((field) => run(harness, ['HSET', 'copy', field, value]));
      expect([...new Set(replies)], `${count}`).to.deep.equal([':1\r\n']);
    }
  });

  it('is not rewritten as a whole by one short command', () => {
    const harness = makeHarness({
      reservedBytes: 512 << 20,
      budgetBytes: 400 << 20,
      valueBytesMax: 16 << 20,
    });
    const fields = Array.from({ length: 100 }, (_, index) => `f${index}`);
    for (const field of fields) run(harness, ['HSET', 'h', field, 'v'.repeat(1e6)]);
    const expire = (some: readonly string[]) =>
      run(harness, ['HEXPIRE', 'h', '100', 'FIELDS', `${some.length}`, ...some]);
    expect(expire(fields)).to.match(/^-ERR the command would rewrite too many/);
    expect(run(harness, ['HTTL', 'h', 'FIELDS', '2', 'f0', 'f99'])).to.equal(
      '*2\r\n:-1\r\n:-1\r\n',
    );
    expect(expire(fields.slice(0, 20))).to.match(/^\*20\r\n/);
  });

  it('has no page above the longest value, even if a client chooses neighbours', () => {
    const harness = makeHarness({ reservedBytes: 512 << 20, budgetBytes: 400 << 20 });
    for (let first = 0; first < 60_000; first += 3000) addFields(harness, 'h', 3000, first, 1);
    const neighbours = listOf(parseReply(run(harness, ['HKEYS', 'h']))).slice(0, 20);
    const replies = neighbours.map((field) => run(harness, ['HSET', 'h2', field, 'v'.repeat(1e6)]));
    const stored = replies.filter((reply) => reply === ':1\r\n');
    expect(stored).to.have.length(16);
    expect(replies.at(-1)).to.match(/^-ERR elements with similar hashes/);
    expect(run(harness, ['HLEN', 'h2'])).to.equal(':16\r\n');
    expect(run(harness, ['HDEL', 'h2', ...neighbours])).to.equal(':16\r\n');
  });

  it('becomes free in the background, so that removals are short', () => {
    const removals = [
      ['DEL'],
      ['SET', 'x'],
      ['PEXPIRE', '0'],
      ['RENAME', '{k}2'],
      ['HSET', 'f1', 'w'],
    ];
    for (const [name = '', ...rest] of removals) {
      const lengths = [100, 4000, 16_000].map((fields) => {
        const harness = makeHarness({ shards: 1 });
        harness.engine.setReplicated(0, true);
        for (let first = 0; first < fields; first += 4000) {
          addFields(harness, 'k', Math.min(fields, 4000), first);
          commit(harness);
        }
        expect(run(harness, [name, 'k', ...rest])).not.to.match(/^-/);
        const length = commit(harness);
        run(harness, ['DEL', 'k', '{k}2']);
        return length;
      });
      // Pages have slightly different lengths.
      const [short = 0, ...others] = lengths;
      for (const length of others) expect(length, name).to.be.at.most(short + 100);
      expect(short, name).to.be.lessThan(400);
    }
  });

  it('is refused when none is left, without a change of the collection', () => {
    const harness = makeHarness({ shards: 1, reservedBytes: 48 << 20, budgetBytes: 24 << 20 });
    let fields = 0;
    // Compaction makes room for pages of other lengths, as in a node.
    for (let refused = 0; refused < 3;) {
      if (addFields(harness, 'h', 50, fields, 300) === ':50\r\n') fields += 50;
      else refused++;
      if (refused > 0) compactWhole(harness);
    }
    expect(addFields(harness, 'h', 50, fields, 300)).to.match(/^-OOM /);
    expect(fields).to.be.greaterThan(40_000);
    expect(run(harness, ['HLEN', 'h'])).to.equal(`:${fields}\r\n`);
    const names = Array.from({ length: fields }, (_, index) => `f${index}`);
    for (let first = 0; first < fields; first += 1000) {
      const some = names.slice(first, first + 1000);
      const values = listOf(parseReply(run(harness, ['HMGET', 'h', ...some])));
      expect(values.every((value) => value.length === 300)).to.equal(true);
    }
    // Removals and shorter values need no memory.
    expect(run(harness, ['HSET', 'h', 'f1', 'short'])).to.equal(':0\r\n');
    expect(run(harness, ['HDEL', 'h', ...names.slice(100, 120)])).to.equal(':20\r\n');
    expect(run(harness, ['HLEN', 'h'])).to.equal(`:${fields - 20}\r\n`);
    expect(run(harness, ['DEL', 'h'])).to.equal(':1\r\n');
    sweepAll(harness);
    compactWhole(harness);
    expect(harness.engine.shardStatistics(0).bytes).to.equal(0);
    expect(addFields(harness, 'h', 4000)).to.equal(':4000\r\n');
    expectNoLeak(harness);
  });
});
