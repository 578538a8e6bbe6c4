import { randomRuns } from '@r-db/proto/testing/random-runs.ts';
import { expect } from 'chai';
import * as fc from 'fast-check';
import { describe, it } from 'mocha';
import { EngineError } from './engine-error.ts';
import { cellOfCursor } from './scan-cursor.ts';
import { Model } from './testing/command-model.ts';
import {
  compactWhole,
  contents,
  expectNoLeak,
  frame,
  type Harness,
  lead,
  makeHarness,
  run,
  runBytes,
} from './testing/engine-harness.ts';
import { command } from './testing/random-commands.ts';
import { narrowModule } from './testing/variants.ts';
import { Stop } from './types.ts';

const valueBytesMax = 200_000;
const options = { valueBytesMax, shards: 2, reservedBytes: 24 << 20, budgetBytes: 16 << 20 };
/** Each tag has its own slot, so splits separate them. */
const tags = Array.from({ length: 12 }, (_, index) => `{${index}}`);
const stableKeys = Array.from({ length: 60 }, (_, index) => `stable:${index}`);

const commands = fc.array(
  fc
    .tuple(command, fc.constantFrom(...tags))
    .map(([words, tag]) => words.map((word) => word.replace('{t}', tag))),
  { minLength: 1, maxLength: 8 },
);
type Action = string[][] | number | 'commit' | 'cut' | 'scan' | 'sweep';
const action: fc.Arbitrary<Action> = fc.oneof(
  { weight: 6, arbitrary: commands },
  // A number splits a shard at this cell.
  { weight: 2, arbitrary: fc.integer({ min: 1, max: 1023 }) },
  { weight: 6, arbitrary: fc.constantFrom('commit', 'cut', 'scan', 'sweep') },
);

function leadShards({ engine }: Harness): void {
  for (const shard of engine.shardNumbers()) lead(engine, shard, 2);
}

/** A leader, a follower, and a replica that receives a snapshot in the meantime. */
class Cluster {
  readonly #leader: Harness;
  readonly #follower: Harness;
  readonly #late: Harness;
  readonly #model = new Model(valueBytesMax);
  /** Cursor of the snapshot of each shard; 0n at its end. */
  readonly #cuts = new Map<number, bigint>();
  readonly #scanned = new Set<string>();
  #scanCursor: bigint | undefined = 0n;
  #nowMs = 1_000_000;

  constructor(module?: WebAssembly.Module) {
    this.#leader = makeHarness(options, module);
    this.#follower = makeHarness(options, module);
    this.#late = makeHarness(options, module);
    for (const shard of [0, 1]) {
      expect(this.#leader.engine.setReplicated(shard, true)).to.equal(true);
      this.#follower.engine.publish(shard, { role: 'elsewhere' });
      this.#late.engine.publish(shard, { role: 'elsewhere' });
    }
    this.#run(stableKeys.map((key) => ['SET', key, key]));
    this.#commit();
  }

  act(one: Action): void {
    this.#nowMs += 100;
    if (typeof one === 'number') this.#split(one);
    else if (typeof one !== 'string') this.#run(one);
    else if (one === 'commit') this.#commit();
    else if (one === 'cut') this.#cut();
    else if (one === 'scan') this.#scan();
    else this.#sweep();
  }

  #run(some: readonly string[][]): void {
    const bytes = Buffer.concat(some.map((words) => frame(...words)));
    const expected = some.map((words) => this.#model.run(words, this.#nowMs)).join('');
    expect(runBytes(this.#leader, bytes, this.#nowMs).text).to.equal(expected);
  }

  #commit(): void {
    const { engine, connection } = this.#leader;
    for (const shard of engine.shardNumbers()) {
      const batch = engine.seal(shard);
      if (batch === undefined || batch === 'busy') continue;
      expect(engine.commit(shard)).to.equal(true);
      expect(this.#follower.engine.apply(shard, [batch.content])).to.equal(true);
      if (this.#cuts.has(shard)) {
        const isPartial = this.#cuts.get(shard) !== 0n;
        expect(this.#late.engine.apply(shard, [batch.content], isPartial)).to.equal(true);
      }
    }
    engine.settleConnection(connection);
  }

  #split(cell: number): void {
    const { engine } = this.#leader;
    const shards = engine.shardNumbers();
    const shard = shards.find((one) => {
      const { first, end } = engine.cellsOf(one);
      return cell > first && cell < end;
    });
    if (shard === undefined) return;
    this.#commit();
    const newShard = shards.length;
    const before = engine.shardStatistics(shard);
    lead(engine, newShard);
    for (const one of [this.#leader, this.#follower, this.#late]) {
      expect(one.engine.splitShard(shard, newShard, cell)).to.equal(true);
    }
    const halves = [shard, newShard].map((one) => engine.shardStatistics(one));
    expect(halves.reduce((sum, { keys }) => sum + keys, 0)).to.equal(before.keys);
    expect(halves.reduce((sum, { bytes }) => sum + bytes, 0)).to.equal(before.bytes);
    expect(halves.map(({ sequence }) => sequence)).to.deep.equal([
      before.sequence,
      before.sequence,
    ]);
    // The incomplete copy of the new shard is discarded, and its snapshot begins again.
    while (!this.#late.engine.dropShard(newShard, 100));
    this.#late.engine.createShard(newShard);
  }

  /** Installs the next cut of each shard. */
  #cut(): void {
    this.#commit();
    for (const shard of this.#leader.engine.shardNumbers()) {
      const from = this.#cuts.get(shard);
      if (from === 0n) continue;
      const { cut, cursor } = this.#leader.engine.takeCut(shard, from ?? 0n, 500);
      expect(this.#late.engine.installCut(shard, cut)).to.equal('installed');
      this.#cuts.set(shard, cursor);
    }
  }

  /** Continues one scan over all shards. Its cursor must survive the splits. */
  #scan(): void {
    const { engine } = this.#leader;
    const cursor = this.#scanCursor;
    if (cursor === undefined) return;
    const ranges = engine.shardNumbers().map((shard) => ({ shard, ...engine.cellsOf(shard) }));
    const next = ranges
      .filter(({ end }) => end > cellOfCursor(cursor))
      .sort((a, b) => a.first - b.first)[0];
    if (next === undefined) {
      this.#scanCursor = undefined;
      return;
    }
    const limits = { keysMax: 5, bytesMax: 100_000, withValues: false };
    const result = engine.scan(next.shard, cursor, limits, this.#nowMs, 1);
    for (const { key } of result.entries) this.#scanned.add(Buffer.from(key).toString('latin1'));
    this.#scanCursor = result.cursor === 0n ? BigInt(next.end) << 52n : result.cursor;
  }

  #sweep(): void {
    const { engine } = this.#leader;
    engine.sweep(engine.shardNumbers(), 5, this.#nowMs);
    for (const one of [this.#leader, this.#follower, this.#late]) compactWhole(one);
  }

  /** All copies must be equal to the model, and no memory may leak. */
  finish(): void {
    this.#commit();
    while (this.#scanCursor !== undefined) this.#scan();
    expect(stableKeys.filter((key) => !this.#scanned.has(key))).to.deep.equal([]);
    const { engine } = this.#leader;
    while (engine.shardNumbers().some((shard) => this.#cuts.get(shard) !== 0n)) this.#cut();
    const expected = contents(this.#leader, this.#nowMs);
    const live = [...this.#model.entries.values()].filter(
      ({ expireAtMs }) => expireAtMs === undefined || expireAtMs > BigInt(this.#nowMs),
    );
    expect(expected.length).to.equal(live.length);
    for (const one of [this.#follower, this.#late]) {
      leadShards(one);
      expect(contents(one, this.#nowMs)).to.deep.equal(expected);
    }
    for (const one of [this.#leader, this.#follower, this.#late]) expectNoLeak(one);
  }
}

describe('splitting shards', function () {
  this.timeout(60_000);
  const actions = fc.array(action, { minLength: 1, maxLength: 30 });

  it('changes no reply, scan or snapshot, and leaks no memory', async () => {
    await fc.assert(
      fc.property(actions, (some) => {
        const cluster = new Cluster();
        for (const one of some) cluster.act(one);
        cluster.finish();
      }),
      { numRuns: randomRuns(60) },
    );
  });

  it('works with long values, chained tables and constant compaction, too', async () => {
    const module = await narrowModule();
    await fc.assert(
      fc.property(actions, (some) => {
        const cluster = new Cluster(module);
        for (const one of some) cluster.act(one);
        cluster.finish();
      }),
      { numRuns: randomRuns(15) },
    );
  });

  it('waits for an unresolved batch, and rejects impossible ranges', () => {
    const harness = makeHarness({ shards: 1 });
    const { engine } = harness;
    engine.setReplicated(0, true);
    run(harness, ['SET', 'a', '1']);
    expect(engine.splitShard(0, 1, 500)).to.equal(false);
    engine.seal(0);
    expect(engine.splitShard(0, 1, 500)).to.equal(false);
    engine.commit(0);
    for (const cell of [0, 1024]) {
      expect(() => engine.splitShard(0, 1, cell)).to.throw(EngineError, 'between 0 and 1024');
    }
    expect(engine.splitShard(0, 1, 500)).to.equal(true);
    expect(engine.cellsOf(1)).to.deep.equal({ first: 500, end: 1024 });
    expect(() => engine.splitShard(0, 1, 100)).to.throw(EngineError, 'no cells');
  });

  it('ignores keys of slots that a copy has given away before its leader', () => {
    const leader = makeHarness({ shards: 1 });
    const follower = makeHarness({ shards: 1 });
    leader.engine.setReplicated(0, true);
    follower.engine.publish(0, { role: 'elsewhere' });
    expect(follower.engine.splitShard(0, 1, 500)).to.equal(true);
    // foo belongs to the new shard, bar to the old one.
    run(leader, ['SET', 'foo', 'v'.repeat(100_000)]);
    run(leader, ['SET', 'bar', '1']);
    const batch = leader.engine.seal(0);
    if (batch === undefined || batch === 'busy') throw new Error('there is no batch');
    leader.engine.commit(0);
    expect(follower.engine.apply(0, [batch.content])).to.equal(true);
    const { cut } = leader.engine.takeCut(0, 0n, 1_000_000);
    expect(follower.engine.installCut(0, cut)).to.equal('installed');
    const keys = [0, 1].map((shard) => follower.engine.shardStatistics(shard).keys);
    expect(keys).to.deep.equal([1, 0]);
  });

  it('lets writers of both shards wait for readers that use the old owner', () => {
    const harness = makeHarness({ shards: 1, threads: 2 });
    const { engine, arena } = harness;
    // The section counter of thread 1 (assembly/twin/sections.ts). It is odd while a reader is inside.
    const section = new Uint32Array(arena.memory.buffer, 4096 + 128, 1);
    section[0] = 1;
    expect(engine.splitShard(0, 1, 500)).to.equal(true);
    lead(engine, 1);
    // foo belongs to the new shard, bar to the old one.
    for (const key of ['foo', 'bar']) {
      expect(run(harness, ['GET', key])).to.equal('$-1\r\n');
      expect(runBytes(harness, frame('SET', key, '1')).stop).to.equal(Stop.Park);
    }
    section[0] = 2;
    for (const key of ['foo', 'bar']) {
      expect(run(harness, ['SET', key, '1'])).to.equal('+OK\r\n');
    }
  });

  it('lets a transaction fail if its watched key now belongs to the new shard', () => {
    const harness = makeHarness({ shards: 1 });
    const { engine } = harness;
    const other = { ...harness, connection: engine.openConnection() };
    expect(run(harness, ['WATCH', 'foo'])).to.equal('+OK\r\n');
    expect(run(other, ['WATCH', 'bar'])).to.equal('+OK\r\n');
    expect(engine.splitShard(0, 1, 500)).to.equal(true);
    lead(engine, 1);
    const transaction = Buffer.concat([frame('MULTI'), frame('EXEC')]);
    expect(runBytes(harness, transaction).text).to.equal('+OK\r\n*-1\r\n');
    expect(runBytes(other, transaction).text).to.equal('+OK\r\n*0\r\n');
  });

  it('redirects clients on a node without a copy', () => {
    const harness = makeHarness({ shards: 1 });
    const { engine } = harness;
    engine.publish(0, { role: 'elsewhere' });
    while (!engine.dropShard(0, 100));
    engine.setRedirect(1, 'demo-1.demo:6379');
    expect(engine.splitShard(0, 1, 10)).to.equal(true);
    expect(run(harness, ['GET', 'foo'])).to.equal('-MOVED 12182 demo-1.demo:6379\r\n');
  });
});
