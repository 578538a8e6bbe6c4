import type { EvictionPolicy } from '@r-db/proto/eviction-policies.ts';
import { expect } from 'chai';
import { describe, it } from 'mocha';
import { attachEngine } from './engine.ts';
import { compactWhole, frame, type Harness, makeHarness, run } from './testing/engine-harness.ts';
import { Stop } from './types.ts';

const budgetBytes = 32 << 20;
const spareBytes = 1 << 20;
/** Length of the values, and the number of keys that have them. */
const sizes = [
  [10, 50_000],
  [100_000, 500],
  [400, 70_000],
  [1_000_000, 50],
  [4 << 20, 10],
  [5000, 8000],
] as const;
const options = { reservedBytes: 64 << 20, budgetBytes, valueBytesMax: 4 << 20 };

/** An engine that evicts when a write waits, as the data thread does. */
class EvictingEngine {
  readonly harness: Harness;
  nowMs = 1_000_000;
  readonly stops = new Set<Stop>();
  #random = 1n;

  constructor(policy: EvictionPolicy) {
    this.harness = makeHarness(options);
    this.harness.engine.setEvictionPolicy(policy, spareBytes);
  }

  /** Evicts as much as the engine wants. */
  evict(): void {
    const { engine } = this.harness;
    for (let round = 0; round < 100; round++) {
      const bytes = engine.bytesToEvict();
      if (bytes === 0) break;
      engine.evict(bytes, this.#random++, this.nowMs, 1);
    }
    compactWhole(this.harness);
  }

  /**
   * Runs a command. It stays in memory while it waits, as in a node. Returns undefined if it still waits
   * after several evictions.
   */
  run(...words: string[]): string | undefined {
    const { engine, connection } = this.harness;
    const bytes = frame(...words);
    const isShort = bytes.length <= engine.input.length;
    let base = isShort ? engine.input.byteOffset : 0;
    let reply: string | undefined;
    for (let attempt = 0; attempt < 20 && reply === undefined; attempt++) {
      if (attempt > 0) this.evict();
      if (base === 0) base = engine.allocateBuffer(bytes.length);
      if (base === 0) continue;
      engine.view(base, bytes.length).set(bytes);
      const stop = engine.execute(connection, base, 0, bytes.length, 0, this.nowMs, 1);
      const { outputEnd } = engine.result;
      if (stop === Stop.Done) reply = Buffer.from(engine.output.slice(0, outputEnd)).toString();
      this.stops.add(stop);
    }
    if (!isShort && base !== 0) engine.freeBuffer(base);
    return reply;
  }

  /** Fills the memory with keys that expire. Returns how many of them fit. */
  fill(): number {
    let keys = 0;
    while (this.harness.engine.bytesToEvict() === 0) {
      this.run('SET', `filler${keys++}`, 'v'.repeat(3000), 'EX', '600');
    }
    return keys;
  }

  has(key: string): boolean {
    return run(this.harness, ['EXISTS', key], this.nowMs) === ':1\r\n';
  }
}

describe('eviction', function () {
  this.timeout(120_000);

  it('makes room for values of every size', () => {
    const engine = new EvictingEngine('EvictLRU');
    for (const [bytes, keys] of sizes) {
      const value = 'v'.repeat(bytes);
      for (let key = 0; key < keys; key++) {
        expect(engine.run('SET', `${bytes}:${key}`, value), `${bytes}:${key}`).to.equal('+OK\r\n');
        if (key % 1000 === 0) engine.evict();
      }
      // The last one was just used.
      expect(engine.has(`${bytes}:${keys - 1}`)).to.equal(true);
    }
    expect(engine.harness.engine.evictedKeys()).to.be.greaterThan(50_000);
  });

  for (const policy of ['EvictLRU', 'EvictLFU', 'EvictTTL'] as const) {
    it(`takes equal keys from all slots alike with ${policy}`, () => {
      const engine = new EvictingEngine(policy);
      const keys = Array.from({ length: 16_000 }, (_, key) => `{t${key % 16}}${key}`);
      for (const key of keys) engine.run('SET', key, 'v'.repeat(3000), 'EX', '600');
      const kept = Array.from(
        { length: 16 },
        (_, tag) => keys.filter((key, index) => index % 16 === tag && engine.has(key)).length,
      );
      expect(Math.max(...kept)).to.be.lessThan(1000);
      expect(Math.min(...kept) / Math.max(...kept), kept.join()).to.be.greaterThan(0.6);
    });
  }

  it('evicts the keys that were not used for the longest time', () => {
    const engine = new EvictingEngine('EvictLRU');
    const value = 'v'.repeat(400);
    const keys = 50_000;
    for (let key = 0; key < keys; key++) engine.run('SET', `k${key}`, value);
    engine.nowMs += 10_000;
    // Every fourth key is used again.
    for (let key = 0; key < keys; key += 4) engine.run('GET', `k${key}`);
    engine.nowMs += 10_000;
    // They need less memory than the keys that were not used again.
    const newKeys = 30_000;
    for (let key = 0; key < newKeys; key++) {
      expect(engine.run('SET', `new${key}`, value)).to.equal('+OK\r\n');
      if (key % 1000 === 0) engine.evict();
    }
    const evicted = engine.harness.engine.evictedKeys();
    expect(evicted).to.be.greaterThan(10_000);
    let used = 0;
    for (let key = 0; key < keys; key += 4) used += engine.has(`k${key}`) ? 0 : 1;
    let written = 0;
    for (let key = 0; key < newKeys; key++) written += engine.has(`new${key}`) ? 0 : 1;
    expect((used + written) / evicted, `${used} used and ${written} new keys`).to.be.below(0.02);
  });

  for (const policy of ['EvictLRU', 'EvictLFU', 'EvictTTL'] as const) {
    it(`finds an unused key among its own pages, with ${policy}`, () => {
      const cache = new EvictingEngine(policy);
      const lists = ['a', 'b', 'c'];
      for (const list of lists) {
        for (let count = 0; count < 2500; count++) cache.run('RPUSH', list, 'v'.repeat(2000));
        cache.run('EXPIRE', list, '10000');
      }
      cache.nowMs += 5_000_000;
      for (let key = 0; cache.harness.engine.evictedKeys() < 400; key++) {
        cache.run('SET', `k${key}`, 'v'.repeat(10_000), 'EX', '90000');
        if (key % 10 === 0) cache.evict();
      }
      expect(lists.filter((list) => cache.has(list))).to.deep.equal([]);
    });

    it(`takes the more keys for a follower the less memory it has, with ${policy}`, () => {
      const cache = new EvictingEngine(policy);
      const { engine } = cache.harness;
      const keysOf = (kind: string) => Array.from({ length: 200 }, (_, key) => `${kind}${key}`);
      for (const key of keysOf('cold')) cache.run('SET', key, 'v', 'EX', '600');
      cache.nowMs += 100_000;
      for (const key of keysOf('hot')) {
        cache.run('SET', key, 'v', 'EX', '86400');
        cache.run('GET', key);
      }
      const countEvicted = (missingBytes: number): number => {
        for (let check = 0n; check < 500n; check++) {
          for (const shard of engine.shardNumbers()) engine.setFollowerMissing(shard, missingBytes);
          engine.evict(engine.bytesToEvict(), check << 8n, cache.nowMs, 1);
        }
        return engine.evictedKeys();
      };
      engine.setEarlyEviction(spareBytes);
      expect(countEvicted(0.1 * spareBytes)).to.equal(0);
      expect(countEvicted(0.7 * spareBytes)).to.equal(200);
      expect(keysOf('hot').every((key) => cache.has(key))).to.equal(true);
      engine.setEarlyEviction(0);
      expect(countEvicted(0.1 * spareBytes)).to.equal(400);
    });
  }

  it('evicts large hashes with all their pages', () => {
    const engine = new EvictingEngine('EvictLRU');
    const fields = Array.from({ length: 40 }, (_, index) => [`f${index}`, 'v'.repeat(300)]).flat();
    const keys = 5000;
    for (let key = 0; key < keys; key++) {
      expect(engine.run('HSET', `h${key}`, ...fields), `h${key}`).to.equal(':40\r\n');
      if (key % 100 === 0) engine.evict();
    }
    let kept = 0;
    for (let key = 0; key < keys; key++) kept += engine.has(`h${key}`) ? 1 : 0;
    expect(engine.harness.engine.evictedKeys()).to.equal(keys - kept);
    // They need most of the memory, so no more keys were evicted than necessary.
    expect(kept * 13_000).to.be.within(budgetBytes * 0.6, budgetBytes);
    expect(run(engine.harness, ['HLEN', `h${keys - 1}`], engine.nowMs)).to.equal(':40\r\n');
  });

  it('refuses writes if no key can be evicted', () => {
    const engine = new EvictingEngine('EvictTTL');
    let reply: string | undefined = '+OK\r\n';
    let keys = 0;
    while (reply === '+OK\r\n') reply = engine.run('SET', `k${keys++}`, 'v'.repeat(10_000));
    expect(reply).to.match(/^-OOM /);
    expect(engine.run('DEL', 'k0', 'k1')).to.match(/^:|^-CROSSSLOT/);
    expect(engine.harness.engine.evictedKeys()).to.equal(0);
  });

  it('evicts nothing for a reply of a transaction that fits into the free memory', () => {
    const { harness } = new EvictingEngine('EvictLRU');
    run(harness, ['SETRANGE', 'long', '1100000', 'x']);
    run(harness, ['MULTI']);
    run(harness, ['GET', 'long']);
    expect(run(harness, ['EXEC']).length).to.be.above(1_100_000);
    expect(harness.engine.bytesToEvict()).to.equal(0);
  });

  it('keeps keys after a refused allocation that can never fit', () => {
    const engine = new EvictingEngine('EvictLRU');
    engine.run('SET', 'old', '1');
    expect(engine.harness.engine.allocateBuffer(budgetBytes)).to.equal(0);
    engine.evict();
    engine.run('SET', 'new', '1');
    engine.evict();
    expect([engine.has('old'), engine.has('new')]).to.deep.equal([true, true]);
  });

  it('forgets a refused allocation when no key is left to evict', () => {
    const engine = new EvictingEngine('EvictTTL');
    for (let index = 0; index < 20; index++) engine.run('SETRANGE', `k${index}`, '1000000', 'x');
    expect(engine.harness.engine.allocateBuffer(16 << 20)).to.equal(0);
    engine.evict();
    engine.run('SET', 'new', '1', 'EX', '100');
    engine.evict();
    expect(engine.has('new')).to.equal(true);
  });

  it('keeps the uses of a key if the clock of a thread is behind', () => {
    const ahead = makeHarness({ threads: 2 });
    const engine = attachEngine(ahead.arena, 1);
    const behind = { ...ahead, engine, connection: engine.openConnection() };
    engine.setEvictionPolicy('EvictLFU', spareBytes);
    const decayMs = 20 * 65_536;
    const readUses = (): number => Number(run(ahead, ['OBJECT', 'FREQ', 'a'], decayMs).slice(1));
    run(ahead, ['SET', 'a', '1'], decayMs);
    for (let count = 0; count < 1000; count++) run(ahead, ['GET', 'a'], decayMs);
    const uses = readUses();
    run(behind, ['GET', 'a'], decayMs - 1);
    expect(readUses()).to.be.at.least(uses);
  });
});

describe('eviction for a command with many allocations', function () {
  this.timeout(120_000);
  const members = Array.from({ length: 1000 }, (_, index) => `${index}`.padEnd(2000, 'm'));
  const commands = [
    ['SADD', '{a}new', ...members],
    ['RPUSH', '{a}new', ...members.slice(0, 500)],
    ['ZADD', '{a}new', ...members.flatMap((member) => ['1', member])],
    ['HSET', '{a}new', ...members.flatMap((member, index) => [`${index}`, member])],
    ['MSET', ...members.flatMap((member, index) => [`{a}${index}`, member])],
    ['COPY', '{a}set', '{a}new'],
    ['SUNIONSTORE', '{a}new', '{a}set'],
    ['ZUNIONSTORE', '{a}new', '1', '{a}set'],
  ];

  for (const command of commands) {
    it(`makes room for ${command[0]}`, () => {
      const cache = new EvictingEngine('EvictTTL');
      cache.run('SADD', '{a}set', ...members);
      cache.fill();
      expect(cache.run(...command)).to.match(/^(:[1-9]|\+OK)/);
      expect([...cache.stops]).to.have.members([Stop.Done, Stop.Park]);
    });
  }

  it('parks a command that has done much work before it lacks memory', () => {
    const cache = new EvictingEngine('EvictTTL');
    const short = Array.from({ length: 4000 }, (_, index) => `${index}`.padEnd(300, 'm'));
    cache.run('SADD', '{a}set', ...short);
    cache.fill();
    expect(cache.run('SORT', '{a}set', 'ALPHA', 'STORE', '{a}new')).to.equal(':4000\r\n');
    expect([...cache.stops]).to.have.members([Stop.Done, Stop.Park]);
  });

  /** Runs a transaction that writes some megabytes. */
  function writeMegabytes(cache: EvictingEngine, count: number): string | undefined {
    cache.run('MULTI');
    for (let key = 0; key < count; key++) cache.run('SETRANGE', `{a}${key}`, '1000000', 'x');
    return cache.run('EXEC');
  }

  it('makes room for a transaction', () => {
    const cache = new EvictingEngine('EvictTTL');
    cache.fill();
    expect(writeMegabytes(cache, 6)).to.equal(`*6\r\n${':1000001\r\n'.repeat(6)}`);
    expect([...cache.stops]).to.have.members([Stop.Done, Stop.Park]);
  });

  it('parks it and keeps a part of the cache if it never fits', () => {
    const cache = new EvictingEngine('EvictTTL');
    const keys = cache.fill();
    const pairs = Array.from({ length: 2000 }, (_, key) => ['1', `${key}`.padEnd(2600, 'm')]);
    expect(cache.run('ZADD', 'new', ...pairs.flat())).to.equal(undefined);
    expect([...cache.stops]).to.have.members([Stop.Done, Stop.Park]);
    expect(cache.harness.engine.evictedKeys()).to.be.below(keys * 0.7);
  });
});
