import { expect } from 'chai';
import { describe, it } from 'mocha';
import { start } from '../replication/core/position.ts';
import { limits } from './limits.ts';
import { listLogFiles } from './log-reader.ts';
import { readStoredCopies } from './stored-copies.ts';
import { FakeDisk } from './testing/fake-disk.ts';
import { entryOf, firstName, type Opened, openVolume, written } from './testing/open-volume.ts';

async function storeEntries({ volume }: Opened, shard: number, count: number): Promise<void> {
  volume.beginCopy(shard, firstName, start);
  volume.endCopy(shard, Buffer.alloc(0), 0);
  for (let sequence = 1; sequence <= count; sequence++) {
    volume.storeEntry(shard, entryOf(sequence, 'x'.repeat(5_000)), sequence - 1);
    await written(volume);
  }
}

describe('a volume whose oldest files were deleted', () => {
  it('is damaged, also for a shard without later writes, and keeps its other files', async () => {
    const disk = new FakeDisk();
    const opened = await openVolume(disk);
    await storeEntries(opened, 3, 1);
    await storeEntries(opened, 5, 10);
    const files = await listLogFiles(disk, 'data/log');
    expect(files).to.have.length(3);
    for (const [index, { path }] of files.slice(0, -1).entries()) {
      await disk.remove(path);
      const damage =
        /data\/log is damaged: its oldest files are missing.* 2 of its shards\. Restore/;
      expect(await openVolume(disk).catch(String)).to.match(damage);
      expect(await readStoredCopies(disk, 'data').catch(String)).to.match(damage);
      expect(await listLogFiles(disk, 'data/log')).to.deep.equal(files.slice(index + 1));
    }
  });

  it('is whole if they only had a copy that was dropped', async () => {
    const disk = new FakeDisk();
    const opened = await openVolume(disk);
    await storeEntries(opened, 3, 10);
    opened.volume.dropCopy(3);
    await opened.scheduler.advance(limits.syncMs * 3);
    expect(await listLogFiles(disk, 'data/log')).to.have.length(1);
    expect((await openVolume(disk)).copies.size).to.equal(0);
  });
});

describe('a volume after a failed sync', () => {
  it('writes the pages again that are only in the cache of the system', async () => {
    const disk = new FakeDisk();
    const opened = await openVolume(disk);
    await storeEntries(opened, 0, 1);
    await opened.scheduler.advance(limits.syncMs * 3);
    await storeEntries(opened, 1, 6);
    disk.failWriteback();
    await storeEntries(await openVolume(disk, { syncsAlways: true }), 2, 1);
    const { copies } = await openVolume(disk.failPower(() => 0.9));
    expect([...copies.keys()]).to.deep.equal([0, 1, 2]);
  });

  it('opens although the disk is full', async () => {
    const disk = new FakeDisk();
    await storeEntries(await openVolume(disk), 0, 1);
    disk.fault = (call) => {
      if (call === 'write') throw new Error('ENOSPC');
    };
    expect((await openVolume(disk)).copies.size).to.equal(1);
  });
});
