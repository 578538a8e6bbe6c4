import { seededRandom } from '@r-db/proto/seeded-random.ts';
import { randomRuns } from '@r-db/proto/testing/random-runs.ts';
import { expect } from 'chai';
import { describe, it } from 'mocha';
import { problemOfContent } from '../../../engine/content.ts';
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
} from '../../../engine/testing/engine-harness.ts';
import { narrowModule, pagedModule, poisonModule } from '../../../engine/testing/variants.ts';
import { commandSets } from './command-sets.ts';
import { keys, randomCommands } from './random-commands.ts';

const options = { shards: 1, reservedBytes: 24 << 20, budgetBytes: 16 << 20 } as const;

function follower(module: WebAssembly.Module): Harness {
  const harness = makeHarness(options, module);
  harness.engine.publish(0, { role: 'elsewhere' });
  return harness;
}

/** Ends the batch of a leader. Returns its content if it is committed. */
function resolve({ engine, connection }: Harness, commits: boolean): Uint8Array | undefined {
  let batch = engine.seal(0);
  // A long batch needs several calls.
  for (let calls = 1; batch === 'busy' && calls < 1000; calls++) batch = engine.seal(0);
  if (batch === 'busy') throw new Error('nobody else is there');
  if (batch !== undefined) {
    expect(commits ? engine.commit(0) : engine.rollback(0)).to.equal(true);
  }
  engine.settleConnection(connection);
  return commits ? batch?.content : undefined;
}

/** Runs random commands on a leader. Its batches are committed or rolled back, and two followers copy them. */
function copyCommands(module: WebAssembly.Module, seed: number): void {
  const random = seededRandom(seed);
  const leader = makeHarness(options, module);
  leader.engine.setReplicated(0, true);
  const early = follower(module);
  const late = follower(module);
  const all = [leader, early, late];
  for (const { engine } of all) engine.setCompression(random() < 0.5);
  let committed = contents(leader);
  const sets = Object.values(commandSets);
  // Four seeds in a row use the four modules. So each set meets each module, whatever the number of sets is.
  const lists = sets[Math.floor(seed / 4) % sets.length]?.groups;
  const commands = [...randomCommands(seed, 300, lists)];
  const joins = Math.floor(random() * commands.length);
  let hasJoined = false;
  for (let next = 0; next < commands.length;) {
    const some = commands.slice(next, next + 1 + Math.floor(random() * 10));
    next += some.length;
    runBytes(leader, Buffer.concat(some.map((words) => frame(...words))));
    expect(contents(leader)).to.deep.equal(committed);
    const content = resolve(leader, random() < 0.8);
    if (content === undefined) {
      expect(contents(leader)).to.deep.equal(committed);
    } else {
      // The check knows only the limits of the released build.
      if (seed % 2 === 1) expect(problemOfContent(content, 'batch')).to.equal(undefined);
      for (const copy of hasJoined ? [early, late] : [early]) copy.engine.apply(0, [content]);
      committed = contents(leader);
    }
    if (next >= joins && !hasJoined) {
      late.engine.installCut(0, leader.engine.takeCut(0, 0n, 1 << 20).cut);
      hasJoined = true;
    }
    for (const harness of random() < 0.1 ? all : []) {
      compressWhole(harness);
      compactWhole(harness);
    }
  }
  for (const copy of [early, late]) {
    lead(copy.engine, 0, 2);
    expect(contents(copy)).to.deep.equal(committed);
    // A scan doesn't return the pages of large collections.
    for (const key of keys) expect(run(copy, ['DUMP', key])).to.equal(run(leader, ['DUMP', key]));
  }
  for (const harness of all) expectNoLeak(harness);
}

describe('copies of collections', () => {
  it('are the same after commits, rollbacks, snapshots and compaction', async () => {
    const narrow = await narrowModule();
    const modules = [narrow, await poisonModule(), narrow, await pagedModule()];
    for (let seed = 1; seed <= randomRuns(140); seed++) {
      copyCommands(modules[seed % 4] as WebAssembly.Module, seed);
    }
  }).timeout(120_000);
});
