import { expect } from 'chai';
import { describe, it } from 'mocha';
import { compactWhole, type Harness, makeHarness, run } from './testing/engine-harness.ts';

const budgetBytes = 64 << 20;
const options = { reservedBytes: 128 << 20, budgetBytes, valueBytesMax: 16 << 20 };

/** Writes keys until a write is refused, and returns the number of keys. */
function fill(harness: Harness, name: string, bytes: number): number {
  const value = 'v'.repeat(bytes);
  for (let index = 0; ; index++) {
    const reply = run(harness, ['SET', `${name}:${index}`, value]);
    if (reply !== '+OK\r\n') return index;
  }
}

/**
 * Checks the memory that can be resident. It must not exceed the budget plus the memory of an empty
 * arena.
 */
function expectBounded(harness: Harness, emptyBytes: number): void {
  const { touched } = harness.engine.memoryStatistics();
  expect(touched).to.be.at.most(emptyBytes + budgetBytes);
}

describe('a full arena', function () {
  this.timeout(60_000);

  for (const bytes of [10, 300, 5000, 100_000, 1_000_000]) {
    it(`accepts removals and shorter values: ${bytes} bytes`, () => {
      const small = { ...options, reservedBytes: 32 << 20, budgetBytes: 8 << 20 };
      const harness = makeHarness(bytes < 1000 ? small : options);
      const keys = fill(harness, 'k', bytes);
      expect(keys).to.be.greaterThan(40);
      // Afterwards there is no memory left, not even for the shortest value.
      fill(harness, 'small', 1);
      for (let index = 0; index < 20; index++) {
        expect(run(harness, ['SET', `k:${index}`, 'w'.repeat(bytes)])).to.equal('+OK\r\n');
        expect(run(harness, ['SET', `k:${index}`, 'w'.repeat(bytes >> 1)])).to.equal('+OK\r\n');
        expect(run(harness, ['PEXPIRE', `k:${index}`, '1000'])).to.equal(':1\r\n');
        expect(run(harness, ['SET', `k:${index}`, '1'])).to.equal('+OK\r\n');
        expect(run(harness, ['INCR', `k:${index}`])).to.equal(':2\r\n');
      }
      const names = Array.from({ length: keys }, (_, index) => `k:${index}`);
      for (const name of names) run(harness, ['DEL', name]);
      expect(run(harness, ['SET', 'more', 'v'.repeat(bytes)])).to.equal('+OK\r\n');
    });
  }

  it('accepts another connection, and commands with many arguments', () => {
    const harness = makeHarness(options);
    fill(harness, '{t}', 50_000);
    fill(harness, 'small', 1);
    const other = { ...harness, connection: harness.engine.openConnection() };
    expect(other.connection).to.be.greaterThan(0);
    const names = Array.from({ length: 3000 }, (_, index) => `{t}:${index}`);
    expect(run(other, ['DEL', ...names])).to.match(/^:1\d\d\d\r\n$/);
  });

  it('answers long reads while incomplete commands hold all memory that they can get', () => {
    const harness = makeHarness(options);
    const value = 'v'.repeat(300);
    for (let index = 1; index <= 1000; index++) {
      run(harness, ['XADD', '{t}stream', `${index}-0`, 'field', value]);
      run(harness, ['RPUSH', '{t}list', value]);
      run(harness, ['HSET', '{t}hash', `${index}`, value]);
      run(harness, ['ZADD', '{t}sorted', `${index}`, `${index}${value}`]);
    }
    const reads = [
      ['XRANGE', '{t}stream', '-', '+'],
      ['LRANGE', '{t}list', '0', '-1'],
      ['HGETALL', '{t}hash'],
      ['ZRANGE', '{t}sorted', '0', '-1'],
      ['ZUNION', '1', '{t}sorted'],
      ['SORT_RO', '{t}list', 'ALPHA'],
      ['DUMP', '{t}list'],
    ];
    const readAll = () => reads.map((read) => `${read[0]} ${run(harness, read).length}`);
    const before = readAll();
    fill(harness, 'k', 250_000);
    while (harness.engine.allocateBuffer(20_000) !== 0);
    expect(readAll()).to.deep.equal(before);
  });

  it('accepts values of every size after others were deleted, without touching more memory', () => {
    const harness = makeHarness(options);
    const empty = harness.engine.memoryStatistics().touched;
    for (const bytes of [100_000, 400, 1_000_000, 5000, 16 << 20, 40_000, 16 << 20]) {
      const keys = fill(harness, 'k', bytes);
      // Rounding and the index use some memory. So does the command that contains a long value.
      expect(keys * (bytes + 70) + 2 * bytes, `${bytes}`).to.be.greaterThan(budgetBytes * 0.7);
      for (let index = 0; index < keys; index++) run(harness, ['DEL', `k:${index}`]);
      for (let tick = 0; tick < 10; tick++) compactWhole(harness);
      expectBounded(harness, empty);
    }
  });

  it('accepts an empty copy of another shard', () => {
    const harness = makeHarness({ ...options, budgetBytes: 8 << 20 });
    const { engine } = harness;
    const other = engine.shardOfSlot(0);
    engine.publish(other, { role: 'elsewhere' });
    while (!engine.dropShard(other, 1000));
    // Otherwise the new copy would use the slabs of the old one.
    for (let tick = 0; tick < 10; tick++) compactWhole(harness);
    // These keys have the slot 15495.
    for (const bytes of [50_000, 5000, 1900, 1000, 60, 1]) fill(harness, `{a}${bytes}`, bytes);
    engine.createShard(other);
    expect(engine.shardStatistics(other).keys).to.equal(0);
  });
});
