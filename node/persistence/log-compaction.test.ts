import { ManualScheduler } from '@r-db/kubernetes/testing/manual-scheduler.ts';
import { expect } from 'chai';
import { describe, it } from 'mocha';
import { CopyIndex } from './copy-index.ts';
import { LogCompaction } from './log-compaction.ts';

const parts = 20;
const partMs = 10;

/** Returns how long the compaction of a shard takes if the log has `times` its highest length. */
async function compactMs(times: number): Promise<number> {
  const scheduler = new ManualScheduler();
  const index = new CopyIndex();
  const frame = { shard: 0, epoch: 0, sequence: 0, applied: 0, length: 0, checksum: 0, synced: 0 };
  index.add({ ...frame, kind: 'begin', position: 0 }, []);
  index.add({ ...frame, kind: 'end', position: 1 }, []);
  let stored = 0;
  const rewritePart = () => {
    scheduler.stall(partMs);
    stored++;
    return stored > parts ? 'complete' : 'part';
  };
  const compaction = new LogCompaction({
    moveCopy: async () => false,
    ...{ index, scheduler, source: { rewritePart }, bytesMin: 1_000 },
    log: { end: 0, waitingBytes: 0, whenWritten: (task) => task() },
  });
  let isDone = false;
  void compaction.compact(times * 1_000).then(() => {
    isDone = true;
  });
  while (!isDone) await scheduler.advance(1);
  return scheduler.nowMs();
}

describe('the compaction of a log', () => {
  it('leaves time for clients, but less of it while the log grows too long', async () => {
    const usual = await compactMs(1.01);
    expect(usual).to.be.greaterThan(parts * partMs * 3);
    expect(await compactMs(1.1)).to.be.lessThan(usual * 0.75);
    expect(await compactMs(2)).to.be.lessThan(parts * partMs * 1.5);
  });
});
