import { randomRuns } from '@r-db/proto/testing/random-runs.ts';
import { expect } from 'chai';
import * as fc from 'fast-check';
import { describe, it } from 'mocha';
import { CollectionModel, collectionCommand } from './testing/collection-model.ts';
import { effectsOfCut } from './testing/effects.ts';
import {
  compactWhole,
  expectNoLeak,
  type Harness,
  lead,
  makeHarness,
  run,
} from './testing/engine-harness.ts';
import { parseReply } from './testing/parse-reply.ts';
import { pagedModule } from './testing/variants.ts';

const action = fc.oneof(
  {
    weight: 12,
    // A scan needs several calls, and a batch can end between them.
    arbitrary: collectionCommand.filter(([name]) => !/^[HS]SCAN$/.test(name ?? '')),
  },
  { weight: 3, arbitrary: fc.constantFrom('commit', 'commit', 'rollback') },
  { weight: 3, arbitrary: fc.constantFrom('cut', 'apply', 'sweep', 'wait') },
);

/**
 * A leader with two followers. One follows from the beginning. The other one begins with a snapshot, while the leader
 * continues to write.
 */
class Copies {
  readonly #leader: Harness;
  readonly #early: Harness;
  readonly #late: Harness;
  readonly #forEarly: Uint8Array[] = [];
  readonly #forLate: Uint8Array[] = [];
  #model = new CollectionModel();
  #committed = new CollectionModel();
  #nowMs = 1_000_000;
  /** Cursor of the snapshot. Undefined: not begun. 0n: finished. */
  #cursor: bigint | undefined;

  constructor(module: WebAssembly.Module | undefined) {
    const make = (): Harness => makeHarness({ shards: 1 }, module);
    this.#leader = make();
    expect(this.#leader.engine.setReplicated(0, true)).to.equal(true);
    this.#early = make();
    this.#late = make();
    for (const { engine } of [this.#early, this.#late]) engine.publish(0, { role: 'elsewhere' });
  }

  act(one: string | readonly string[]): void {
    if (typeof one !== 'string') {
      this.#model.check(one, parseReply(run(this.#leader, one, this.#nowMs)), this.#nowMs);
    } else if (one === 'wait') this.#nowMs += 10_000;
    else if (one === 'sweep') this.#leader.engine.sweep([0], 2, this.#nowMs);
    else if (one === 'cut') this.#cut();
    else if (one === 'apply') this.#apply();
    else this.#resolve(one === 'commit');
  }

  #resolve(commits: boolean): void {
    const { engine, connection } = this.#leader;
    const batch = engine.seal(0);
    if (batch === 'busy') throw new Error('nobody else is there');
    if (batch !== undefined && commits) {
      expect(engine.commit(0)).to.equal(true);
      this.#forEarly.push(batch.content);
      if (this.#cursor !== undefined) this.#forLate.push(batch.content);
    } else if (batch !== undefined) {
      expect(engine.rollback(0)).to.equal(true);
    }
    engine.settleConnection(connection);
    if (commits) this.#committed = this.#model.copy();
    else this.#model = this.#committed.copy();
    for (const harness of [this.#leader, this.#early, this.#late]) compactWhole(harness);
  }

  #cut(): void {
    if (this.#cursor === 0n) return;
    const { cut, cursor } = this.#leader.engine.takeCut(0, this.#cursor ?? 0n, 1);
    this.#apply();
    expect(this.#late.engine.installCut(0, cut)).to.equal('installed');
    this.#cursor = cursor;
  }

  #apply(): void {
    expect(this.#early.engine.apply(0, this.#forEarly.splice(0))).to.equal(true);
    const isPartial = this.#cursor !== 0n;
    expect(this.#late.engine.apply(0, this.#forLate.splice(0), isPartial)).to.equal(true);
  }

  /** All copies must have the same bytes. After a failover, each one serves the data and removes all garbage. */
  finish(): void {
    this.#resolve(true);
    while (this.#cursor !== 0n) this.#cut();
    this.#apply();
    const records = recordsOf(this.#leader);
    for (const copy of [this.#early, this.#late]) {
      expect(recordsOf(copy)).to.deep.equal(records);
      lead(copy.engine, 0, 2);
      const model = this.#model.copy();
      for (const key of model.liveKeys(this.#nowMs)) {
        const command = [key.includes('h') ? 'HGETALL' : 'SMEMBERS', key];
        model.check(command, parseReply(run(copy, command, this.#nowMs)), this.#nowMs);
        run(copy, ['DEL', key], this.#nowMs);
      }
      // One slice can end before it finds any garbage.
      for (let idle = 0; idle < 20; idle++) {
        if (copy.engine.sweep([0], 10, this.#nowMs) > 0) idle = 0;
      }
      expect(copy.engine.shardStatistics(0).bytes).to.equal(0);
    }
    for (const harness of [this.#leader, this.#early, this.#late]) expectNoLeak(harness);
  }
}

/** The effects that a snapshot of the whole shard contains. */
function recordsOf({ engine }: Harness): string[] {
  const effects: string[] = [];
  let cursor = 0n;
  do {
    const part = engine.takeCut(0, cursor, 100_000);
    effects.push(...effectsOfCut(part.cut));
    cursor = part.cursor;
  } while (cursor !== 0n);
  return effects.sort();
}

describe('copies of large hashes and sets', function () {
  this.timeout(300_000);

  it('have the same bytes after commits, rollbacks, snapshots and sweeps', async () => {
    const modules = [undefined, await pagedModule()];
    const actions = fc.array(action, { minLength: 1, maxLength: 50 });
    await fc.assert(
      fc.property(actions, fc.constantFrom(...modules), (some, module) => {
        const copies = new Copies(module);
        for (const one of some) copies.act(one);
        copies.finish();
      }),
      { numRuns: randomRuns(200) },
    );
  });
});
