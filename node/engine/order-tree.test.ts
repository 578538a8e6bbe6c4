import { randomRuns } from '@r-db/proto/testing/random-runs.ts';
import { expect } from 'chai';
import { describe, it } from 'mocha';
import { compactWhole, expectNoLeak, makeHarness, run } from './testing/engine-harness.ts';
import { listCommands, sortedSetCommands, type Words } from './testing/random-ordered-commands.ts';
import { pagedModule } from './testing/variants.ts';

/** ZSCAN and ZRANDMEMBER can return their members in any order. */
function comparable([name = '']: Words, reply: string): string {
  return /^Z(SCAN|RANDMEMBER)$/.test(name) ? reply.split('\r\n').sort().join(' ') : reply;
}

/**
 * Runs the same commands on collections in one record and on trees. The first are compared with Redis in other tests.
 */
async function compare(
  commands: (seed: number, count: number) => Iterable<Words>,
  runs: number,
): Promise<void> {
  const module = await pagedModule();
  for (let seed = 1; seed <= runs; seed++) {
    const small = makeHarness();
    const large = makeHarness({}, module);
    let number = 0;
    for (const words of commands(seed, 300)) {
      const about = `seed ${seed}, command ${number}: ${words.join(' ')}`;
      const expected = comparable(words, run(small, words));
      expect(comparable(words, run(large, words)), about).to.equal(expected);
      if (number % 100 === 0) compactWhole(large);
      if (number++ % 7 === 0) large.engine.sweep([0, 1, 2, 3], 2, 1_000_000);
    }
    run(large, ['DEL', '{t}a', '{t}b', '{t}n']);
    // The sweep removes the pages of deleted collections in slices.
    const shards = large.engine.shardNumbers();
    const bytes = (): number =>
      shards.reduce((sum, shard) => sum + large.engine.shardStatistics(shard).bytes, 0);
    for (let slice = 0; bytes() > 0; slice++) {
      expect(slice, `${bytes()} bytes are left`).to.be.lessThan(10_000);
      large.engine.sweep(shards, 3, 1_000_000);
    }
    expectNoLeak(large);
  }
}

describe('trees of large collections', function () {
  this.timeout(120_000);

  it('make lists with the same replies as in one record', async () => {
    await compare(listCommands, randomRuns(40));
  });

  it('make sorted sets with the same replies as in one record', async () => {
    await compare(sortedSetCommands, randomRuns(40));
  });

  it('are unchanged when no memory is left, but can still shrink', () => {
    const makers: Readonly<Record<string, (first: number) => Words>> = {
      LLEN: (first) => ['LPUSH', 'k', ...numbered(first).map((name) => name + 'j'.repeat(400))],
      ZCARD: (first) => [
        'ZADD',
        'k',
        ...numbered(first).flatMap((name) => [`${first % 977}`, name]),
      ],
    };
    const removals: Readonly<Record<string, readonly string[]>> = {
      LLEN: ['RPOP k', 'LPOP k 30', 'LREM k 1 none', 'LTRIM k 100 -100'],
      ZCARD: ['ZPOPMIN k', 'ZPOPMAX k 30', 'ZREM k m7 m8 m9', 'ZREMRANGEBYRANK k 100 200'],
    };
    for (const [counter, make] of Object.entries(makers)) {
      const harness = makeHarness({ shards: 1, reservedBytes: 16 << 20, budgetBytes: 6 << 20 });
      let elements = 0;
      // Compaction makes room for pages of other lengths, as in a node.
      for (let refused = 0; refused < 3;) {
        if (run(harness, make(elements)).startsWith(':')) elements += 100;
        else refused++;
        if (refused > 0) compactWhole(harness);
      }
      expect(run(harness, make(elements))).to.match(/^-OOM /);
      expect(run(harness, [counter, 'k'])).to.equal(`:${elements}\r\n`);
      expect(elements).to.be.greaterThan(3000);
      for (const line of removals[counter] ?? []) {
        compactWhole(harness);
        expect(run(harness, line.split(' ')), line).to.match(/^[$*:+]/);
      }
      expect(run(harness, ['DEL', 'k'])).to.equal(':1\r\n');
      expectNoLeak(harness);
    }
  });

  it('make queues of any length, whose commands write as much as for short ones', () => {
    const harness = makeHarness({ shards: 1 });
    harness.engine.setReplicated(0, true);
    const commit = (): number => {
      const sealed = harness.engine.seal(0);
      if (sealed === undefined || sealed === 'busy') throw new Error('nothing was sealed');
      harness.engine.commit(0);
      harness.engine.settleConnection(harness.connection);
      return sealed.content.length;
    };
    for (let part = 0; part < 50; part++) {
      const jobs = Array.from({ length: 4000 }, (_, index) => `${part * 4000 + index}`);
      expect(run(harness, ['LPUSH', 'queue', ...jobs])).to.equal(`:${part * 4000 + 4000}\r\n`);
      commit();
    }
    expect(run(harness, ['LINDEX', 'queue', '123456'])).to.equal('$5\r\n76543\r\n');
    for (let next = 0; next < 2000; next++) {
      const job = String(next);
      expect(run(harness, ['RPOP', 'queue'])).to.equal(`$${job.length}\r\n${job}\r\n`);
      // The first one takes a page out of the tree.
      expect(commit()).to.be.lessThan(6000);
    }
    expect(run(harness, ['LTRIM', 'queue', '50000', '50009'])).to.equal('+OK\r\n');
    expect(commit()).to.be.lessThan(10_000);
    expect(run(harness, ['LRANGE', 'queue', '0', '0'])).to.equal('*1\r\n$6\r\n149999\r\n');
  });
});

const numbered = (first: number): string[] =>
  Array.from({ length: 100 }, (_, index) => `m${first + index}`);
