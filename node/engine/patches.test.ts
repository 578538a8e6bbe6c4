import { expect } from 'chai';
import * as fc from 'fast-check';
import { describe, it } from 'mocha';
import { problemOfContent } from './content.ts';
import { EngineError } from './engine-error.ts';
import { contents, type Harness, lead, makeHarness, run } from './testing/engine-harness.ts';

const options = { shards: 1, reservedBytes: 64 << 20, budgetBytes: 48 << 20 } as const;

function leader(): Harness {
  const harness = makeHarness(options);
  harness.engine.setReplicated(0, true);
  return harness;
}

function follower(): Harness {
  const harness = makeHarness(options);
  harness.engine.publish(0, { role: 'elsewhere' });
  return harness;
}

/** Runs a command, and returns the content of its batch. */
function written(harness: Harness, ...words: string[]): Buffer {
  expect(run(harness, words)).not.to.match(/^-/);
  const batch = harness.engine.seal(0);
  if (batch === undefined || batch === 'busy') throw new Error(`nothing sealed: ${batch}`);
  harness.engine.commit(0);
  harness.engine.settleConnection(harness.connection);
  expect(problemOfContent(batch.content, 'batch')).to.equal(undefined);
  return batch.content;
}

function expectEqual(one: Harness, two: Harness): void {
  expect(two.engine.shardStatistics(0)).to.deep.equal(one.engine.shardStatistics(0));
  lead(two.engine, 0, 2);
  expect(contents(two)).to.deep.equal(contents(one));
}

const text = 'abcdefghij'.repeat(1000);
const elements = Array.from({ length: 400 }, (_, index) => `element ${index}`);
const scored = elements.flatMap((element, index) => [String(index), element]);

describe('a patch', () => {
  const writes: readonly (readonly [string[], string[]])[] = [
    [
      ['SET', 'k', text],
      ['APPEND', 'k', 'end'],
    ],
    [
      ['SET', 'k', text],
      ['SETRANGE', 'k', '5000', 'other'],
    ],
    [
      ['SET', 'k', text, 'EX', '100'],
      ['SETBIT', 'k', '7', '0'],
    ],
    [
      ['SET', 'k', text],
      ['BITFIELD', 'k', 'SET', 'u8', '79992', '1'],
    ],
    [
      ['PFADD', 'k', ...elements],
      ['PFADD', 'k', 'one more'],
    ],
    [
      ['RPUSH', 'k', ...elements],
      ['LPUSH', 'k', 'first'],
    ],
    [
      ['RPUSH', 'k', ...elements],
      ['LSET', 'k', '200', 'another'],
    ],
    [
      ['RPUSH', 'k', ...elements],
      ['RPOP', 'k'],
    ],
    [
      ['HSET', 'k', ...scored],
      ['HSET', 'k', '200', 'another'],
    ],
    [
      ['SADD', 'k', ...elements],
      ['SREM', 'k', 'element 77'],
    ],
    [
      ['ZADD', 'k', ...scored],
      ['ZINCRBY', 'k', '0.5', 'element 77'],
    ],
  ];
  for (const [first, second] of writes) {
    it(`contains only what ${second[0]} changes in a value of ${first[0]}`, () => {
      const [one, two] = [leader(), follower()];
      expect(two.engine.apply(0, [written(one, ...first)])).to.equal(true);
      const content = written(one, ...second);
      // A large collection changes up to three records: its head, a node of its tree, and a page.
      expect(content.length).to.be.lessThan(350);
      expect(two.engine.apply(0, [content])).to.equal(true);
      // It can arrive again.
      expect(two.engine.apply(0, [content])).to.equal(true);
      expectEqual(one, two);
    });
  }

  it('has all bits that a transaction has set in the same copy of a value', () => {
    const [one, two] = [leader(), follower()];
    expect(two.engine.apply(0, [written(one, 'SET', 'k', text)])).to.equal(true);
    run(one, ['MULTI']);
    for (const bit of [40_000, 8, 79_992]) run(one, ['SETBIT', 'k', `${bit}`, '1']);
    expect(two.engine.apply(0, [written(one, 'EXEC')])).to.equal(true);
    expectEqual(one, two);
  });

  it('can add long texts at any place', () => {
    const [one, two] = [leader(), follower()];
    const long = 'x'.repeat(300_000);
    const changes = [
      ['RPUSH', 'k', 'a', text, 'b'],
      ['LPUSH', 'k', long],
      ['LINSERT', 'k', 'BEFORE', 'b', `${long}y`],
      ['RPUSH', 'k', 'z'.repeat(20_000)],
    ];
    const lengths = changes.map((words) => {
      const content = written(one, ...words);
      expect(two.engine.apply(0, [content])).to.equal(true);
      return content.length;
    });
    expect(lengths[2]).to.be.lessThan(300_200);
    expect(lengths[3]).to.be.lessThan(20_200);
    expectEqual(one, two);
  });

  it('is not used if most of the value changes, or its type', () => {
    const one = leader();
    written(one, 'SET', 'k', text);
    expect(written(one, 'SET', 'k', 'z'.repeat(text.length)).length).to.be.greaterThan(text.length);
    run(one, ['DEL', 'k']);
    expect(written(one, 'RPUSH', 'k', 'z'.repeat(text.length)).length).to.be.greaterThan(
      text.length,
    );
  });

  it('needs memory for the whole value, which its follower can foresee', () => {
    const [one, two] = [leader(), follower()];
    two.engine.apply(0, [written(one, 'SET', 'k', 'v'.repeat(1 << 20))]);
    const content = written(one, 'APPEND', 'k', '!');
    expect(two.engine.costOf(content)).to.be.within(1 << 20, (1 << 20) * 1.01 + 8192);
  });

  it('is applied only to the value from which it was made', () => {
    const [one, two] = [leader(), follower()];
    const first = written(one, 'SET', 'k', text);
    const second = written(one, 'SETRANGE', 'k', '10', 'A');
    const third = written(one, 'SETRANGE', 'k', '20', 'B');
    const diverged = (contents: readonly Uint8Array[]) =>
      expect(() => two.engine.apply(0, contents))
        .to.throw(EngineError)
        .with.property('code', 'DIVERGED');
    diverged([second]);
    two.engine.apply(0, [first]);
    diverged([third]);
    // Nothing of a refused entry remains.
    diverged([written(one, 'SET', 'other', '1'), third]);
    expect(two.engine.shardStatistics(0).keys).to.equal(1);
    expect(two.engine.apply(0, [second, third])).to.equal(true);
    lead(two.engine, 0, 2);
    expect(run(two, ['GETRANGE', 'k', '8', '22'])).to.equal('$15\r\nijAbcdefghijBbc\r\n');
  });

  it('is skipped while a later cut of a snapshot brings the key', () => {
    const [one, two] = [leader(), follower()];
    written(one, 'SET', 'k', text);
    const content = written(one, 'APPEND', 'k', 'end');
    expect(two.engine.apply(0, [content], true)).to.equal(true);
    expect(two.engine.shardStatistics(0).keys).to.equal(0);
    expect(two.engine.installCut(0, one.engine.takeCut(0, 0n, 100_000).cut)).to.equal('installed');
    expectEqual(one, two);
  });

  it('is skipped if the copy already contains the removal of its key', () => {
    const [one, two] = [leader(), follower()];
    written(one, 'SET', 'k', text);
    const patch = written(one, 'APPEND', 'k', 'end');
    const removal = written(one, 'DEL', 'k');
    two.engine.installCut(0, one.engine.takeCut(0, 0n, 100_000).cut);
    expect(two.engine.apply(0, [patch])).to.equal(true);
    expect(two.engine.apply(0, [removal])).to.equal(true);
    expectEqual(one, two);
  });
});

describe('a patch with edits', () => {
  const filterBytes = 2 ** 20;
  const createFilter = ['SETBIT', 'k', `${filterBytes * 8 - 1}`, '1'];
  const setBits = (count: number): string[] => {
    const step = Math.floor((filterBytes * 8 - 8) / count);
    const fields = Array.from({ length: count }, (_, bit) => ['SET', 'u1', `${bit * step}`, '1']);
    return ['BITFIELD', 'k', ...fields.flat()];
  };

  it('contains only the scattered bits of a Bloom filter', () => {
    const [one, two] = [leader(), follower()];
    two.engine.apply(0, [written(one, ...createFilter)]);
    const content = written(one, ...setBits(7));
    expect(content.length).to.be.lessThan(150);
    expect(two.engine.costOf(content)).to.be.within(filterBytes, filterBytes * 1.02);
    two.engine.apply(0, [content]);
    expect(two.engine.usedContentFormat()).to.equal(3);
    expectEqual(one, two);
  });

  it('is not sent to older nodes', () => {
    const [one, two] = [leader(), follower()];
    one.engine.limitContentFormat(2);
    two.engine.apply(0, [written(one, ...createFilter), written(one, ...setBits(7))]);
    expect([one, two].map(({ engine }) => engine.usedContentFormat())).to.deep.equal([1, 1]);
    expectEqual(one, two);
  });

  it('has the rest as new bytes if there are too many, at each place of the exchange window', () => {
    const bits = setBits(1000).slice(2);
    for (const before of [0, 100_000, 200_000, 262_060, 262_080, 262_100]) {
      const [one, two] = [leader(), follower()];
      two.engine.apply(0, [written(one, ...createFilter)]);
      run(one, ['MULTI']);
      run(one, ['SET', '{k}before', 'v'.repeat(before)]);
      for (let shift = 0; shift < 10; shift++) {
        const shifted = bits.map((word, at) => (at % 4 === 2 ? `${+word + shift * 800}` : word));
        run(one, ['BITFIELD', 'k', ...shifted]);
      }
      const content = written(one, 'EXEC');
      expect(content.length - before).to.be.within(filterBytes * 0.2, filterBytes * 0.4);
      two.engine.apply(0, [content]);
      expectEqual(one, two);
    }
  });

  it('makes the same value from any changes, and is never longer than that', async () => {
    const [one, two] = [leader(), follower()];
    const change = fc.record({
      position: fc.integer({ min: 0, max: text.length + 50 }),
      bytes: fc.string({ minLength: 1, maxLength: 700, size: 'medium' }),
    });
    const check = fc.property(fc.array(change, { minLength: 2 }), fc.nat(100), (changes, cut) => {
      const value = Buffer.from(text.padEnd(text.length + 750));
      const ends = changes.map(({ position, bytes }) => position + value.write(bytes, position));
      const changed = value.toString('latin1', 0, Math.max(text.length, ...ends) - cut);
      two.engine.apply(0, [written(one, 'SET', 'k', text)]);
      const content = written(one, 'SET', 'k', changed);
      expect(content.length).to.be.at.most(changed.length + 27);
      two.engine.apply(0, [content]);
      lead(two.engine, 0, ++term);
      expect(run(two, ['GET', 'k'])).to.equal(`$${changed.length}\r\n${changed}\r\n`);
      two.engine.publish(0, { role: 'elsewhere' });
    });
    let term = 1;
    await fc.assert(check);
  });
});

describe('the content format', () => {
  const refused = /^-ERR some nodes have an older version/;

  it('limits what can be stored while older nodes are in the cluster', () => {
    const one = leader();
    const { engine, connection } = one;
    engine.limitContentFormat(0);
    for (const words of [
      ['LPUSH', 'k', 'a'],
      ['HSET', 'k', 'field', 'a'],
      ['ZADD', 'k', '1', 'a'],
    ]) {
      expect(run(one, words)).to.match(refused);
    }
    engine.setDatabase(connection, 1);
    expect(run(one, ['SET', 'k', 'a'])).to.match(refused);
    engine.setDatabase(connection, 0);
    expect(engine.shardStatistics(0).keys).to.equal(0);
    written(one, 'SET', 'k', text);
    expect(written(one, 'APPEND', 'k', 'end').length).to.be.greaterThan(text.length);
    expect(engine.usedContentFormat()).to.equal(0);
    engine.limitContentFormat(Number.POSITIVE_INFINITY);
    expect(written(one, 'APPEND', 'k', 'end').length).to.be.lessThan(100);
    expect(engine.usedContentFormat()).to.equal(1);
    expect(run(one, ['LPUSH', 'list', 'a'])).to.equal(':1\r\n');
  });

  it('is that of the leader at its followers', () => {
    const [one, two] = [leader(), follower()];
    two.engine.apply(0, [written(one, 'SET', 'k', 'a')]);
    expect(two.engine.usedContentFormat()).to.equal(0);
    two.engine.apply(0, [written(one, 'SADD', 'set', 'a')]);
    expect(two.engine.usedContentFormat()).to.equal(1);
    const three = follower();
    three.engine.apply(0, [written(one, 'SET', 'k', text)]);
    expect(three.engine.usedContentFormat()).to.equal(0);
    three.engine.apply(0, [written(one, 'APPEND', 'k', 'end')]);
    expect(three.engine.usedContentFormat()).to.equal(1);
  });
});
