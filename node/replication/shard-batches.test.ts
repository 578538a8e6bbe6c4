import { expect } from 'chai';
import { describe, it } from 'mocha';
import { makeHarness, run } from '../engine/testing/engine-harness.ts';
import { Sessions } from './core/session-table.ts';
import { ShardBatches } from './shard-batches.ts';

type Core = ConstructorParameters<typeof ShardBatches>[0];

describe('a shard that begins to commit alone', () => {
  it('is not delayed by a client that continues its pipeline inside of the last commit', () => {
    const harness = makeHarness({ shards: 1 });
    const modes: boolean[] = [];
    const batches: ShardBatches = new ShardBatches({} as Core, new Sessions(), {
      ...{ shard: 0, engine: harness.engine, scheduler: { nowMs: () => 0 }, wallMs: () => 0 },
      ...{ followerMemory: { fits: () => true }, outBytes: () => 0 },
      ...{ onSealed: () => {}, onAbandoned: () => {} },
      onResolved: () => {
        modes.push(batches.isReplicated);
        run(harness, ['INCR', 'k']);
      },
    });
    batches.setReplicated(true);
    run(harness, ['INCR', 'k']);
    expect(batches.setReplicated(false)).to.equal(true);
    expect(modes).to.deep.equal([false]);
    expect(run(harness, ['GET', 'k'])).to.equal('$1\r\n2\r\n');
  });
});
