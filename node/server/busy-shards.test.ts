/** Background work in a shard whose clients begin the next batch at each commit. */
import { setImmediate as nextTurn } from 'node:timers/promises';
import { expect } from 'chai';
import { describe, it } from 'mocha';
import {
  frame,
  type Harness,
  makeHarness,
  run,
  runBytes,
} from '../engine/testing/engine-harness.ts';
import { Compressor } from './compressor.ts';
import { Evictor } from './evictor.ts';
import { Sweeper } from './sweeper.ts';

const nowMs = 1_000_000;
const keys = 20_000;
const services = {
  batches: { hold: () => 0 },
  clock: { nowMs: () => nowMs + 10, monotonicMs: () => performance.now() },
};

function fillShard(commandOf: (index: number) => string[]): Harness {
  const harness = makeHarness({ shards: 1, budgetBytes: 64 * 2 ** 20 });
  for (let index = 0; index < keys; index++) run(harness, commandOf(index), nowMs);
  return harness;
}

/** Timers only see a batch in flight. Returns the most batches in a row that had no room for the client. */
async function writeUntil(
  harness: Harness,
  isDone: () => boolean,
  onCommit?: () => void,
): Promise<number> {
  const { engine } = harness;
  engine.setReplicated(0, true);
  const sweeper = new Sweeper({ ...services, engine, thread: 0, threads: 1 });
  using _compressor = new Compressor(engine);
  using _stop = { [Symbol.dispose]: () => sweeper.stop() };
  let [missed, mostMissed] = [0, 0];
  for (const endMs = performance.now() + 40_000; !isDone();) {
    expect(performance.now(), 'the work has starved').to.be.below(endMs);
    missed = runBytes(harness, frame('INCR', 'n'), nowMs).consumed > 0 ? 0 : missed + 1;
    mostMissed = Math.max(mostMissed, missed);
    while (engine.seal(0) === 'busy');
    await nextTurn();
    engine.commit(0);
    sweeper.handleCommit(0);
    onCommit?.();
  }
  return mostMissed;
}

describe('a shard that always has a batch in flight', function () {
  this.timeout(60_000);

  for (const keyBytes of [10, 1_000]) {
    it(`loses its expired keys of ${keyBytes} bytes, and serves writes meanwhile`, async () => {
      const harness = fillShard((index) => ['SET', `${index}`.padEnd(keyBytes), 'x', 'PX', '1']);
      const missed = await writeUntil(harness, () => harness.engine.expiredKeys() === keys);
      expect(missed).to.be.below(4);
    });
  }

  it('frees the pages of a deleted collection', async () => {
    const harness = fillShard((index) => ['SADD', 'set', `member ${index}`]);
    run(harness, ['DEL', 'set'], nowMs);
    await writeUntil(harness, () => harness.engine.memoryStatistics().records < 1_000);
  });

  for (const [full, valueBytes] of [
    ['leader', 2_520],
    ['follower', 1_000],
  ] as const) {
    it(`evicts keys for its full ${full}`, async () => {
      const harness = fillShard((index) => ['SET', `${index}`, 'x'.repeat(valueBytes)]);
      const { engine } = harness;
      const followers = full === 'leader' ? [] : [{ freeBytes: 0, budgetBytes: 64 * 2 ** 20 }];
      const evictor = new Evictor({
        ...services,
        engine,
        policy: 'EvictLRU',
        followerMemory: () => followers,
      });
      using _stop = { [Symbol.dispose]: () => evictor.stop() };
      await writeUntil(
        harness,
        () => engine.evictedKeys() > 1_000,
        () => evictor.handleCommit(),
      );
      if (full === 'follower') expect(engine.bytesToEvict(), 'for other threads').to.equal(0);
    });
  }

  it('is compressed', async () => {
    const harness = fillShard((index) => ['SET', `${index}`, `${index} is a number. `.repeat(10)]);
    harness.engine.setCompression(true);
    await writeUntil(harness, () => harness.engine.compressionStatistics().values === keys);
  });

  it('is compacted', async () => {
    const harness = fillShard((index) => ['SET', `${index}`, 'x'.repeat(1_000)]);
    for (let index = 0; index < keys; index++) {
      if (index % 10 > 0) run(harness, ['DEL', `${index}`], nowMs);
    }
    const { used } = harness.engine.memoryStatistics();
    await writeUntil(harness, () => harness.engine.memoryStatistics().used < used / 3);
  });
});
