import { ManualScheduler, settle } from '@r-db/kubernetes/testing/manual-scheduler.ts';
import { expect } from 'chai';
import { describe, it } from 'mocha';
import type { Disk } from './disk.ts';
import { limits } from './limits.ts';
import { publicSalt } from './log-frame.ts';
import { LogWriter } from './log-writer.ts';
import { type DiskCall, FakeDisk } from './testing/fake-disk.ts';

/** Closes a writer during one operation of the disk. Returns how many files stay open after that operation. */
async function countOpenFiles(during: DiskCall): Promise<number> {
  const { promise, resolve: end } = Promise.withResolvers<void>();
  const fake = new FakeDisk();
  fake.fault = (call) => (call === during ? promise : undefined);
  let open = 0;
  const disk: Disk = {
    makeFolder: () => fake.makeFolder(),
    list: (path) => fake.list(path),
    open: (path) => fake.open(path),
    create: async (path) => {
      const file = await fake.create(path);
      open++;
      return { ...file, close: async () => void open-- };
    },
    remove: (path) => fake.remove(path),
    syncFolder: (path) => fake.syncFolder(path),
  };
  const scheduler = new ManualScheduler();
  const writer = new LogWriter({
    salt: publicSalt,
    ...{ disk, folder: 'log', position: 0, scheduler, fileBytes: 2 ** 20, syncsAlways: false },
    ...{ onNewFile: () => {}, onSynced: () => {}, onDiskChange: () => {} },
    onFailure: (error) => {
      throw error;
    },
  });
  writer.append({ kind: 'entry', shard: 0, epoch: 1, sequence: 1, applied: 0 }, Buffer.alloc(10));
  await settle();
  await scheduler.advance(limits.syncMs);
  await writer.close();
  expect(open, 'the operation needs the file').to.equal(1);
  end();
  await settle();
  return open;
}

describe('the log of a volume', () => {
  it('closes its files when the operation in progress has ended', async () => {
    expect(await countOpenFiles('write')).to.equal(0);
    expect(await countOpenFiles('sync')).to.equal(0);
  });
});
