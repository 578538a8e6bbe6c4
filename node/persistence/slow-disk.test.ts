import { ManualScheduler } from '@r-db/kubernetes/testing/manual-scheduler.ts';
import { expect } from 'chai';
import { describe, it } from 'mocha';
import { limits } from './limits.ts';
import { publicSalt } from './log-frame.ts';
import { LogWriter } from './log-writer.ts';
import { type DiskCall, FakeDisk } from './testing/fake-disk.ts';

const mebibyte = 2 ** 20;
const part = Buffer.alloc(mebibyte / 4);

/**
 * Writes parts of a snapshot for 5 s, as fast as a follower accepts them, and then waits for 15 s. Returns the
 * problems that were reported. `waitMs`: how long the disk needs for an operation after so many unsynced bytes.
 */
async function writeSnapshot(waitMs: (call: DiskCall, unsynced: number) => number) {
  const scheduler = new ManualScheduler();
  const problems: (string | undefined)[] = [];
  const disk = new FakeDisk();
  let synced = 0;
  const writer = new LogWriter({
    salt: publicSalt,
    ...{ disk, folder: 'log', position: 0, scheduler, fileBytes: 2 * mebibyte, syncsAlways: false },
    onNewFile: () => {},
    onSynced: (position) => {
      synced = position;
    },
    onDiskChange: (problem) => problems.push(problem),
    onFailure: (error) => problems.push(error.message),
  });
  disk.fault = (call) =>
    new Promise((resolve) => {
      scheduler.after(waitMs(call, writer.end - writer.waitingBytes - synced), resolve);
    });
  while (scheduler.nowMs() < 20_000) {
    const isFull = writer.waitingBytes > limits.followerWaitingBytesMax;
    if (scheduler.nowMs() < 5_000 && !isFull) {
      writer.append({ kind: 'cut', shard: 0, epoch: 0, sequence: 0, applied: 0 }, part);
    }
    await scheduler.advance(20);
  }
  await writer.close();
  return problems;
}

describe('a slow disk', () => {
  it('works, although a snapshot arrives faster than it writes', async () => {
    expect(await writeSnapshot((call) => (call === 'write' ? 250 : 0))).to.deep.equal([]);
  });

  it('works, although the sync of a snapshot takes long', async () => {
    const problems = await writeSnapshot((call, unsynced) => {
      // Each sync ends with this call, because it includes new files.
      if (call !== 'syncFolder') return 0;
      return unsynced < 24 * mebibyte ? 2_000 : 14_000;
    });
    expect(problems).to.deep.equal([]);
  });

  it('is too slow if each write takes seconds', async () => {
    const problems = await writeSnapshot((call) => (call === 'write' ? 5_000 : 0));
    expect(problems[0]).to.match(/^no answer for \d s$/);
  });
});
