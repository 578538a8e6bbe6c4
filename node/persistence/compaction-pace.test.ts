import { expect } from 'chai';
import { describe, it } from 'mocha';
import { start } from '../replication/core/position.ts';
import { limits } from './limits.ts';
import { listLogFiles } from './log-reader.ts';
import { FakeDisk } from './testing/fake-disk.ts';
import { entryOf, firstName, openVolume } from './testing/open-volume.ts';

const part = new Uint8Array(2_000);
const allParts = 1_200;
const noSessions = new Uint8Array(0);

/** Overwrites the data ten times, with two parts in each millisecond. Returns the longest log as a multiple of the data. */
async function measurePeak(shards: number): Promise<number> {
  const disk = new FakeDisk();
  let stored = 0;
  const rewritePart = (shard: number) => {
    if (stored === 0) volume.rewriteCopy(shard, start);
    volume.storeCut(shard, part, 0);
    stored = (stored + 1) % (allParts / shards);
    if (stored > 0) return 'part';
    volume.endCopy(shard, noSessions, 0);
    return 'complete';
  };
  const opened = await openVolume(disk, { source: { rewritePart } });
  await using volume = opened.volume;
  for (let shard = 0; shard < shards; shard++) {
    volume.beginCopy(shard, firstName, start);
    volume.endCopy(shard, noSessions, 0);
  }
  let peak = 0;
  for (let sequence = 1; sequence <= 5 * allParts; sequence++) {
    volume.storeEntry(0, entryOf(sequence, 'x'.repeat(2 * part.length)), sequence - 1);
    await opened.scheduler.advance(1);
    if (sequence % 50 !== 0) continue;
    const files = await listLogFiles(disk, 'data/log');
    peak = Math.max(peak, (files.at(-1)?.from ?? 0) - (files[0]?.from ?? 0));
  }
  return peak / (allParts * part.length);
}

describe('a log with fast overwrites', () => {
  for (const shards of [1, 60]) {
    it(`stays short with ${shards} shards`, async () => {
      // 3.5 times the data, and the writes before the two syncs that begin and end a compaction.
      expect(await measurePeak(shards)).to.be.within(2, 4.5);
    });
  }
});

describe('a long log without further writes', () => {
  for (const shards of [1, 2]) {
    it(`gets each of its ${shards} shards only once more`, async () => {
      const rewritten: number[] = [];
      const rewritePart = (shard: number) => {
        volume.rewriteCopy(shard, start);
        volume.storeCut(shard, new Uint8Array(40_000 / shards), 0);
        volume.endCopy(shard, noSessions, 0);
        rewritten.push(shard);
        return 'complete' as const;
      };
      const opened = await openVolume(new FakeDisk(), { source: { rewritePart } });
      await using volume = opened.volume;
      for (let shard = 0; shard < shards; shard++) {
        volume.beginCopy(shard, firstName, start);
        volume.endCopy(shard, noSessions, 0);
      }
      volume.storeEntry(0, entryOf(1, 'x'.repeat(70_000)), 0);
      await opened.scheduler.advance(20 * limits.syncMs);
      expect(rewritten).to.deep.equal([0, 1].slice(0, shards));
    });
  }
});
