import { randomRuns } from '@r-db/proto/testing/random-runs.ts';
import { expect } from 'chai';
import * as fc from 'fast-check';
import { describe, it } from 'mocha';
import { Model } from './testing/command-model.ts';
import {
  compactWhole,
  compressWhole,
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
import { narrowModule, poisonModule } from './testing/variants.ts';

const valueBytesMax = 200_000;
const options = {
  valueBytesMax,
  shards: 1,
  reservedBytes: 24 << 20,
  budgetBytes: 16 << 20,
} as const;

const action = fc.oneof(
  { weight: 6, arbitrary: fc.array(command, { minLength: 1, maxLength: 8 }) },
  { weight: 2, arbitrary: fc.constantFrom('commit', 'rollback') },
  { weight: 2, arbitrary: fc.constantFrom('cut', 'apply') },
  fc.constant('sweep'),
  fc.integer({ min: 1, max: 30_000 }),
);
type Action = string[][] | string | number;

/**
 * A follower. Entries wait until they are applied, and cuts are installed at once. All arrive in
 * the order of one stream.
 */
class Follower {
  readonly harness: Harness;
  #waiting: Uint8Array[] = [];
  constructor(module: WebAssembly.Module | undefined) {
    this.harness = makeHarness(options, module);
    this.harness.engine.publish(0, { role: 'elsewhere' });
  }
  committed(content: Uint8Array): void {
    this.#waiting.push(content);
  }
  /** `isPartial`: its snapshot is incomplete. */
  apply(isPartial = false): void {
    expect(this.harness.engine.apply(0, this.#waiting, isPartial)).to.equal(true);
    this.#waiting = [];
  }
}

/**
 * A leader with two followers. One follows from the beginning, the other one begins with a snapshot
 * later.
 */
class Cluster {
  readonly leader: Harness;
  readonly early: Follower;
  readonly late: Follower;
  #model = new Model(valueBytesMax);
  #committed = new Map(this.#model.entries);
  #nowMs = 1_000_000;
  /** Cursor of the snapshot. Undefined: not begun. 0n: finished. */
  #cursor: bigint | undefined;
  #isCut = false;

  /** `compresses`: one word for each copy, because copies can differ in this. */
  constructor(module: WebAssembly.Module | undefined, compresses: readonly boolean[] = []) {
    this.leader = makeHarness(options, module);
    expect(this.leader.engine.setReplicated(0, true)).to.equal(true);
    this.early = new Follower(module);
    this.late = new Follower(module);
    for (const [index, { engine }] of this.#harnesses().entries()) {
      engine.setCompression(compresses[index] === true);
    }
  }

  #harnesses(): readonly Harness[] {
    return [this.leader, this.early.harness, this.late.harness];
  }

  act(one: Action): void {
    if (typeof one === 'number') this.#nowMs += one;
    else if (typeof one !== 'string') this.#run(one);
    else if (one === 'cut') this.#cut();
    else if (one === 'apply') this.#apply();
    else if (one === 'sweep') this.#sweep();
    else this.#resolve(one === 'commit');
  }

  #run(commands: readonly string[][]): void {
    const bytes = Buffer.concat(commands.map((words) => frame(...words)));
    const expected = commands.map((words) => this.#model.run(words, this.#nowMs)).join('');
    expect(runBytes(this.leader, bytes, this.#nowMs).text).to.equal(expected);
    // Other connections see only committed data, so none of these writes.
    const { engine } = this.leader;
    const other = { ...this.leader, connection: engine.openConnection() };
    const committed = new Model(valueBytesMax);
    for (const [key, entry] of this.#committed) committed.entries.set(key, entry);
    for (const words of commands.filter(([name]) => name === 'MGET' || name === 'TTL')) {
      expect(run(other, words, this.#nowMs)).to.equal(committed.run(words, this.#nowMs));
      expect(engine.gathered.count).to.equal(0);
    }
    engine.closeConnection(other.connection);
  }

  #resolve(commits: boolean): void {
    const { engine, connection } = this.leader;
    const batch = engine.seal(0);
    if (batch === 'busy') throw new Error('nobody else is there');
    if (batch !== undefined && commits) {
      expect(engine.commit(0)).to.equal(true);
      this.early.committed(batch.content);
      if (this.#cursor !== undefined) this.late.committed(batch.content);
    } else if (batch !== undefined) {
      expect(engine.rollback(0)).to.equal(true);
    }
    engine.settleConnection(connection);
    const from = commits ? this.#model.entries : this.#committed;
    const copy = [...from].map(([key, entry]) => [key, { ...entry }] as const);
    this.#committed = new Map(copy);
    this.#model = new Model(valueBytesMax);
    for (const [key, entry] of copy) this.#model.entries.set(key, { ...entry });
  }

  #sweep(): void {
    this.leader.engine.sweep([0], 5, this.#nowMs);
    for (const harness of this.#harnesses()) {
      compressWhole(harness);
      compactWhole(harness);
    }
  }

  #cut(): void {
    if (this.#isCut) return;
    const { cut, cursor } = this.leader.engine.takeCut(0, this.#cursor ?? 0n, 1);
    // Entries that were committed before the cut arrive first, as in one stream.
    this.late.apply(true);
    expect(this.late.harness.engine.installCut(0, cut)).to.equal('installed');
    this.#cursor = cursor;
    this.#isCut = cursor === 0n;
  }

  #apply(): void {
    this.early.apply();
    this.late.apply(!this.#isCut);
  }

  #isUncompressed(): boolean {
    return this.#harnesses().every(({ engine }) => engine.compressionStatistics().values === 0);
  }

  /** All copies must be equal to the model, and no memory may leak. */
  finish(): void {
    this.#resolve(true);
    while (!this.#isCut) this.#cut();
    this.#apply();
    const expected = contents(this.leader, this.#nowMs);
    const live = [...this.#model.entries].filter(
      ([, { expireAtMs }]) => expireAtMs === undefined || expireAtMs > BigInt(this.#nowMs),
    );
    expect(expected.length).to.equal(live.length);
    for (const { harness } of [this.early, this.late]) {
      const { engine } = harness;
      // Each copy compresses its values by itself.
      const { bytes, ...figures } = engine.shardStatistics(0);
      const { bytes: ofLeader, ...expectedFigures } = this.leader.engine.shardStatistics(0);
      expect(figures).to.deep.equal(expectedFigures);
      if (this.#isUncompressed()) expect(bytes).to.equal(ofLeader);
      lead(engine, 0, 2);
      expect(contents(harness, this.#nowMs)).to.deep.equal(expected);
      for (const [key] of this.#model.entries) {
        for (const words of [
          ['GET', key],
          ['PTTL', key],
        ]) {
          const reply = this.#model.run(words, this.#nowMs);
          expect(run(harness, words, this.#nowMs)).to.equal(reply);
        }
      }
    }
    for (const harness of this.#harnesses()) expectNoLeak(harness);
  }
}

describe('copies compared with a simple model', function () {
  this.timeout(60_000);
  const actions = fc.array(action, { minLength: 1, maxLength: 30 });

  it('are equal after any commits, rollbacks and cuts, and leak no memory', async () => {
    await fc.assert(
      fc.property(actions, (some) => {
        const cluster = new Cluster(undefined);
        for (const one of some) cluster.act(one);
        cluster.finish();
      }),
      { numRuns: randomRuns(150) },
    );
  });

  it('are equal with long values and chained tables, too', async () => {
    const module = await narrowModule();
    await fc.assert(
      fc.property(actions, (some) => {
        const cluster = new Cluster(module);
        for (const one of some) cluster.act(one);
        cluster.finish();
      }),
      { numRuns: randomRuns(50) },
    );
  });

  it('are equal if some of them compress their values', async () => {
    const module = await poisonModule();
    const compresses = fc.array(fc.boolean(), { minLength: 3, maxLength: 3 });
    await fc.assert(
      fc.property(actions, compresses, (some, each) => {
        const cluster = new Cluster(module, each);
        for (const one of some) cluster.act(one);
        cluster.finish();
      }),
      { numRuns: randomRuns(50) },
    );
  });
});
