import { randomRuns } from '@r-db/proto/testing/random-runs.ts';
import { expect } from 'chai';
import * as fc from 'fast-check';
import { describe, it } from 'mocha';
import { commands } from './redis-commands.ts';
import { Model } from './testing/command-model.ts';
import {
  compactWhole,
  compressWhole,
  expectNoLeak,
  frame,
  type Harness,
  makeHarness,
  runBytes,
} from './testing/engine-harness.ts';
import { command, type Step, step } from './testing/random-commands.ts';
import { narrowModule, poisonModule } from './testing/variants.ts';

const valueBytesMax = 200_000;
const outOfMemory = "-OOM command not allowed when used memory > 'maxmemory'.\r\n";

/** Runs the same steps on the engine and on the model. The replies must be equal. */
function compare(harness: Harness, steps: readonly Step[]): void {
  const model = new Model(valueBytesMax);
  let nowMs = 1_000_000;
  for (const { commands, passMs, sweep } of steps) {
    nowMs += passMs;
    const bytes = Buffer.concat(commands.map((words) => frame(...words)));
    const expected = commands.map((words) => model.run(words, nowMs)).join('');
    expect(runBytes(harness, bytes, nowMs).text).to.equal(expected);
    expectSameKeys(harness, model, nowMs);
    if (!sweep) continue;
    harness.engine.sweep([0, 1, 2, 3], 5, nowMs);
    compressWhole(harness);
    compactWhole(harness);
  }
  for (let turn = 0; turn < 20; turn++) harness.engine.sweep([0, 1, 2, 3], 100, nowMs);
  const live = [...model.entries.values()].filter(
    ({ expireAtMs }) => expireAtMs === undefined || expireAtMs > BigInt(nowMs),
  );
  let stored = 0;
  for (let shard = 0; shard < 4; shard++) stored += harness.engine.shardStatistics(shard).keys;
  expect(stored).to.equal(live.length);
}

/** The reply of a write doesn't show what it has stored, and few random commands read that later. */
function expectSameKeys(harness: Harness, model: Model, nowMs: number): void {
  for (const [key, { expireAtMs }] of model.entries) {
    // Expired keys stay untouched, so that the random commands still meet them.
    if (expireAtMs !== undefined && expireAtMs <= BigInt(nowMs)) continue;
    for (const name of ['GET', 'PEXPIRETIME']) {
      const { text } = runBytes(harness, frame(name, key), nowMs);
      expect(text, `${name} ${key}`).to.equal(model.run([name, key], nowMs));
    }
  }
}

describe('the engine compared with a simple model', function () {
  this.timeout(30_000);
  const steps = fc.array(step, { minLength: 1, maxLength: 12 });

  it('runs every command of the engine', async () => {
    const generated = new Set(
      (await fc.sample(command, { seed: 1, numRuns: 3_000 })).map(([name]) => name),
    );
    const ofEngine = commands
      // transactions.test.ts runs random commands in transactions, and collections.test.ts in node/resp/testing
      // those on collections and places, and INCREX.
      .filter(
        ({ name, runs, group }) =>
          runs === 'engine' &&
          name !== 'INCREX' &&
          !/transactions|scripting|pubsub|hash|set|geo|list|stream/.test(group),
      )
      .map(({ name }) => name);
    expect(ofEngine.filter((name) => !generated.has(name))).to.deep.equal([]);
  });

  it('has the same replies, and leaks no memory', async () => {
    await fc.assert(
      fc.property(steps, (some) => {
        const harness = makeHarness({
          valueBytesMax,
          reservedBytes: 24 << 20,
          budgetBytes: 16 << 20,
        });
        compare(harness, some);
        expectNoLeak(harness);
      }),
      { numRuns: randomRuns(150) },
    );
  });

  it('has the same replies with long values and chained tables, too', async () => {
    const module = await narrowModule();
    await fc.assert(
      fc.property(steps, (some) => {
        const harness = makeHarness(
          { valueBytesMax, reservedBytes: 24 << 20, budgetBytes: 16 << 20 },
          module,
        );
        compare(harness, some);
        expectNoLeak(harness);
      }),
      { numRuns: randomRuns(50) },
    );
  });

  it('has the same replies if all values are compressed', async () => {
    const modules = [await poisonModule(), await narrowModule()];
    await fc.assert(
      fc.property(steps, fc.constantFrom(...modules), (some, module) => {
        const harness = makeHarness(
          { valueBytesMax, reservedBytes: 24 << 20, budgetBytes: 16 << 20 },
          module,
        );
        harness.engine.setCompression(true);
        compare(harness, some);
        expectNoLeak(harness);
      }),
      { numRuns: randomRuns(100) },
    );
  });

  it('refuses whole commands if memory is short, and continues', async () => {
    await fc.assert(
      fc.property(fc.array(step, { minLength: 5, maxLength: 30 }), (some) => {
        const harness = makeHarness({
          valueBytesMax,
          reservedBytes: 24 << 20,
          budgetBytes: 720_000,
        });
        const model = new Model(valueBytesMax);
        let nowMs = 1_000_000;
        for (const { commands, passMs } of some) {
          nowMs += passMs;
          for (const words of commands) {
            const { text } = runBytes(harness, frame(...words), nowMs);
            // The model doesn't run a refused command. So if it changed anything, a later reply
            // differs.
            if (text !== outOfMemory && text !== '<NO BUFFER>') {
              expect(text).to.equal(model.run(words, nowMs));
            }
          }
        }
        for (const [key, { value, expireAtMs }] of model.entries) {
          if (expireAtMs !== undefined || value.length > 60_000) continue;
          const { text } = runBytes(harness, frame('GET', key), nowMs);
          expect(text).to.equal(`$${value.length}\r\n${value}\r\n`);
        }
        expectNoLeak(harness);
      }),
      { numRuns: randomRuns(100) },
    );
  });
});
