import { expect } from 'chai';
import * as fc from 'fast-check';
import { describe, it } from 'mocha';
import { shardsMax, slotCount } from './limits.ts';
import { findShard, SlotRanges, slotRangesOfLeases } from './slot-ranges.ts';
import { keyToShard, shardToSlots, slotToShard } from './slots.ts';

describe('ranges of slots', () => {
  it('are the equal ranges if no Lease has a first slot', () => {
    for (const shards of [1, 3, 64, 1000, shardsMax]) {
      const ranges = slotRangesOfLeases(shards, [[0, {}]]);
      expect(ranges.shards).to.deep.equal(Array.from({ length: shards }, (_, shard) => shard));
      for (const shard of ranges.shards) {
        expect(ranges.slotsOf(shard)).to.deep.equal(shardToSlots(shard, shards));
      }
      for (const slot of [0, 1, 5461, slotCount - 1]) {
        expect(ranges.shardOfSlot(slot)).to.equal(slotToShard(slot, shards));
      }
      expect(ranges.shardOfKey('{user1}name')).to.equal(keyToShard('user1', shards));
    }
  });

  it('end where the next shard begins, whatever its number is', () => {
    const ranges = slotRangesOfLeases(2, [
      [7, { firstSlot: 4096 }],
      [3, { firstSlot: 12_288 }],
    ]);
    expect(ranges.shards).to.deep.equal([0, 7, 1, 3]);
    expect(ranges.slotsOf(0)).to.deep.equal({ firstSlot: 0, lastSlot: 4095 });
    expect(ranges.slotsOf(7)).to.deep.equal({ firstSlot: 4096, lastSlot: 8191 });
    expect(ranges.slotsOf(3)).to.deep.equal({ firstSlot: 12_288, lastSlot: slotCount - 1 });
    expect(ranges.slotsOf(2)).to.equal(undefined);
  });

  it('stay with the parent while a shard is planned', () => {
    const planned = slotRangesOfLeases(2, [[2, { firstSlot: 4096, parent: 0 }]]);
    expect(planned.shards).to.deep.equal([0, 1]);
    const split = slotRangesOfLeases(2, [[2, { firstSlot: 4096 }]]);
    expect(split.shards).to.deep.equal([0, 2, 1]);
    expect(split.shardOfSlot(4096)).to.equal(2);
  });

  it('belong to shards whose numbers can have gaps', () => {
    const shards = [{ shard: 0 }, { shard: 2 }, { shard: 9 }];
    expect([0, 1, 2, 9].map((shard) => findShard(shards, shard)?.shard)).to.deep.equal([
      0,
      undefined,
      2,
      9,
    ]);
  });

  it('cover each slot exactly once, for any first slots', async () => {
    const start = fc.record({
      shard: fc.nat(shardsMax - 1),
      firstSlot: fc.nat(slotCount - 1),
    });
    const starts = fc.uniqueArray(start, { minLength: 1, selector: ({ shard }) => shard });
    await fc.assert(
      fc.property(starts, (all) => {
        const ranges = new SlotRanges(all);
        let next = 0;
        for (const shard of ranges.shards) {
          const { firstSlot, lastSlot } = ranges.slotsOf(shard) ?? { firstSlot: -1, lastSlot: -1 };
          expect(firstSlot).to.equal(next);
          expect(ranges.shardOfSlot(firstSlot)).to.equal(shard);
          expect(ranges.shardOfSlot(lastSlot)).to.equal(shard);
          next = lastSlot + 1;
        }
        expect(next).to.equal(slotCount);
      }),
    );
  });
});
