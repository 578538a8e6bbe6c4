import { expect } from 'chai';
import { describe, it } from 'mocha';
import { start } from '../replication/core/position.ts';
import type { RewriteStep } from '../replication/replica-volume.ts';
import { limits } from './limits.ts';
import { FakeDisk } from './testing/fake-disk.ts';
import { entryOf, firstName, type Opened, openVolume } from './testing/open-volume.ts';

interface Round {
  /** Shard 0 shrinks after the first cut of this shard. Clients write nothing after that. */
  readonly shrinksAt: number;
  /** What remains of its 30 bytes. */
  readonly restBytes: number;
  readonly syncsAlways: boolean;
}

/** Starts a round of compaction with three shards. Returns them in the order in which they were stored again. */
async function shrinkDuringRound({ shrinksAt, restBytes, syncsAlways }: Round): Promise<number[]> {
  const bytes = [30, 30, 30];
  const rewritten: number[] = [];
  let parts = 0;
  const rewritePart = (shard: number): RewriteStep => {
    if (parts++ === 0) volume.rewriteCopy(shard, start);
    else volume.storeCut(shard, new Uint8Array(bytes[shard] ?? 0), 0);
    if (parts === 2 && shard === shrinksAt && bytes[0] !== restBytes) {
      bytes[0] = restBytes;
      volume.storeEntry(0, entryOf(1, 'removal'), 0);
    }
    if (parts < 3) return 'part';
    parts = 0;
    volume.endCopy(shard, new Uint8Array(0), 0);
    rewritten.push(shard);
    return 'complete';
  };
  const memory = { budgetBytes: 100, bytesOf: (shard: number) => bytes[shard] ?? 0 };
  const source = { rewritePart, memory };
  const { volume, scheduler }: Opened = await openVolume(new FakeDisk(), { source, syncsAlways });
  for (const shard of bytes.keys()) {
    volume.beginCopy(shard, firstName, start);
    volume.endCopy(shard, new Uint8Array(0), 0);
  }
  volume.storeEntry(2, entryOf(1, 'x'.repeat(70_000)), 0);
  await scheduler.advance(20 * limits.syncMs);
  return rewritten;
}

for (const syncsAlways of [false, true]) {
  describe(`a shard that shrinks during a round of compaction (syncs always: ${syncsAlways})`, () => {
    for (const [shrinksAt, expected] of [
      [0, [0, 0, 1, 2]],
      [1, [0, 1, 0, 2]],
      [2, [0, 1, 2, 0]],
    ] as const) {
      it(`is stored again directly after shard ${shrinksAt} if it is empty`, async () => {
        const rewritten = await shrinkDuringRound({ shrinksAt, restBytes: 0, syncsAlways });
        expect(rewritten).to.deep.equal(expected);
      });
    }

    it('is stored again after the round if most of it remains', async () => {
      const rewritten = await shrinkDuringRound({ shrinksAt: 1, restBytes: 16, syncsAlways });
      expect(rewritten).to.deep.equal([0, 1, 2, 0]);
    });
  });
}
