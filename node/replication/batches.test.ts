import { expect } from 'chai';
import { describe, it } from 'mocha';
import type { Gathered } from '../engine/types.ts';
import { Batches, type Outcome } from './batches.ts';

function fixture() {
  const gathered = {
    count: 0,
    shards: new Uint32Array(4),
    batches: new Uint32Array(4),
  } satisfies Gathered & { count: number };
  const gatheredShards: number[] = [];
  const batches = new Batches({
    engine: { gathered },
    onGathered: (shard) => gatheredShards.push(shard),
  });
  /** Simulates a call of the engine that write to these batches, and holds its replies. */
  const write = (...pairs: readonly (readonly [shard: number, batch: number])[]) => {
    gathered.count = pairs.length;
    for (const [index, [shard, batch]] of pairs.entries()) {
      gathered.shards[index] = shard;
      gathered.batches[index] = batch;
    }
    const outcomes: Outcome[] = [];
    const held = batches.hold({ resolved: (outcome) => outcomes.push(outcome) });
    return { held, outcomes };
  };
  return { batches, gatheredShards, write };
}

describe('batches in flight', () => {
  it('notify each holder once per batch', () => {
    const { batches, gatheredShards, write } = fixture();
    const first = write([2, 1], [0, 7]);
    const second = write([2, 1]);
    expect([first.held, second.held]).to.deep.equal([2, 1]);
    expect(gatheredShards).to.deep.equal([2, 0, 2]);
    batches.resolve(2, 1, 'committed');
    batches.resolve(2, 1, 'committed');
    batches.resolve(0, 7, 'not-taken');
    expect(first.outcomes).to.deep.equal(['committed', 'not-taken']);
    expect(second.outcomes).to.deep.equal(['committed']);
  });

  for (const first of ['committed', 'no-memory', 'not-taken', 'unknown'] as const) {
    it(`report both outcomes if a call writes to two batches of a shard: ${first}`, async () => {
      const { batches, write } = fixture();
      const { held, outcomes } = write([1, 4], [1, 5]);
      const both = batches.promises()?.get(1);
      batches.resolve(1, 4, first);
      batches.resolve(1, 5, 'committed');
      expect(outcomes).to.deep.equal([first, 'committed']);
      expect(held).to.equal(2);
      expect(await both).to.equal(first === 'committed' ? 'committed' : 'unknown');
    });
  }

  it('have an unknown outcome when the shard is abandoned', () => {
    const { batches, write } = fixture();
    const { outcomes } = write([3, 1]);
    batches.abandon(3);
    batches.resolve(3, 1, 'committed');
    expect(outcomes).to.deep.equal(['unknown']);
  });

  it('work for a shard below one that was abandoned before any write', () => {
    const { batches, write } = fixture();
    batches.abandon(3);
    const { held, outcomes } = write([1, 1]);
    expect(held).to.equal(1);
    batches.resolve(1, 1, 'committed');
    expect(outcomes).to.deep.equal(['committed']);
  });
});
