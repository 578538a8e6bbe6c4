import { crc32 } from 'node:zlib';
import { ManualScheduler, settle } from '@r-db/kubernetes/testing/manual-scheduler.ts';
import { seededRandom } from '@r-db/proto/seeded-random.ts';
import { expect } from 'chai';
import { describe, it } from 'mocha';
import { epoch, generation, incarnation } from '../replication/core/identity.ts';
import { start } from '../replication/core/position.ts';
import type { LoadedCopy } from '../replication/replica-volume.ts';
import { VolumeError } from './errors.ts';
import { limits } from './limits.ts';
import { headerBytes, saltOf } from './log-frame.ts';
import { FakeDisk } from './testing/fake-disk.ts';
import { entryOf, firstName, type Opened, openVolume, written } from './testing/open-volume.ts';

const logFile = 'data/log/0000000000000000';

/** Collects the contents of the entries and parts of a loaded copy in their order. */
const collectTexts = (texts: string[]): LoadedCopy => ({
  create: () => void texts.splice(0),
  apply: (entries) => {
    texts.push(...entries.map(({ content }) => Buffer.from(content).toString()));
    return true;
  },
  install: (cut) => {
    texts.push(`cut ${Buffer.from(cut).toString()}`);
    return 'installed';
  },
  complete: (sessions) => {
    if (sessions.length > 0) texts.push(`sessions ${Buffer.from(sessions).toString()}`);
  },
});

async function loadTexts({ volume, scheduler }: Opened, shard: number): Promise<string[]> {
  const texts: string[] = [];
  const loaded = volume.loadCopy(shard, collectTexts(texts));
  await scheduler.advance(limits.gatherLoadsMs);
  await loaded;
  return texts;
}

/** A volume with one shard, and the entries 1 to `count`, one after the other. */
async function writeEntries(disk: FakeDisk, count: number): Promise<Opened> {
  const opened = await openVolume(disk);
  const { volume } = opened;
  volume.beginCopy(0, firstName, start);
  volume.endCopy(0, new Uint8Array(0), 0);
  for (let sequence = 1; sequence <= count; sequence++) {
    volume.storeEntry(0, entryOf(sequence, `entry ${sequence}`), sequence - 1);
    await written(volume);
  }
  return opened;
}

const textsTo = (count: number): string[] =>
  Array.from({ length: count }, (_, index) => `entry ${index + 1}`);

describe('NodeVolume', () => {
  it('reads the log once for shards that ask for their copies one after the other', async () => {
    const disk = new FakeDisk();
    const first = await writeEntries(disk, 1);
    first.volume.beginCopy(1, firstName, start);
    first.volume.endCopy(1, new Uint8Array(0), 0);
    await written(first.volume);
    const again = await openVolume(disk);
    const earlier = again.volume.loadCopy(0, collectTexts([]));
    await again.scheduler.advance(2);
    await Promise.all([earlier, loadTexts(again, 1)]);
    expect(again.loading).to.deep.equal([2, 0]);
  });

  it('loads what an earlier process wrote, in the same order', async () => {
    const disk = new FakeDisk();
    const { volume } = await openVolume(disk);
    volume.beginCopy(3, firstName, start);
    volume.storeCut(3, Buffer.from('x'), 0);
    volume.storeEntry(3, entryOf(1, 'one'), 0);
    volume.storeEntry(3, entryOf(2, 'lost'), 1);
    // Another leader replaces the pending entry.
    volume.storeEntry(3, entryOf(2, 'two', 2), 1);
    volume.storeEntry(3, entryOf(2, 'two', 2), 1);
    volume.storeCut(3, Buffer.from('y'), 1);
    volume.endCopy(3, Buffer.from('s'), 2);
    volume.storeEntry(3, entryOf(3, 'three', 2), 2);
    await written(volume);
    const again = await openVolume(disk);
    expect(again.copies.get(3)).to.deep.equal([{ ...firstName, epoch: 2, sequence: 3 }]);
    const texts = await loadTexts(again, 3);
    expect(texts).to.deep.equal(['cut x', 'one', 'cut y', 'two', 'sessions s', 'three']);
  });

  it('loads a copy that follows a leader up to its last committed entry', async () => {
    const disk = new FakeDisk();
    await writeEntries(disk, 3);
    const { volume, scheduler } = await openVolume(disk);
    const texts: string[] = [];
    const loading = volume.loadCopy(0, collectTexts(texts), true);
    await scheduler.advance(limits.gatherLoadsMs);
    expect(await loading).to.deep.equal({
      applied: { epoch: 1, sequence: 2 },
      pending: [entryOf(3, 'entry 3')].map((one) => ({
        ...one,
        content: Uint8Array.from(one.content),
      })),
    });
    expect(texts).to.deep.equal(textsTo(2));
    // The leader has another entry instead of the pending one.
    const name = { incarnation: incarnation('demo-0/b'), generation: generation(1) };
    volume.addName(0, name, { epoch: epoch(1), sequence: 3 });
    volume.storeEntry(0, entryOf(3, 'other', 2), 2);
    await written(volume);
    const again = await openVolume(disk);
    expect(again.copies.get(0)?.at(-1)).to.deep.equal({ ...name, epoch: 2, sequence: 3 });
    expect(await loadTexts(again, 0)).to.deep.equal([...textsTo(2), 'other']);
  });

  it('keeps the old copy until a new one is complete', async () => {
    const disk = new FakeDisk();
    const { volume } = await writeEntries(disk, 2);
    volume.beginCopy(0, firstName, { epoch: epoch(1), sequence: 9 });
    volume.storeCut(0, Buffer.from('new'), 9);
    volume.storeEntry(0, entryOf(10, 'new'), 9);
    await written(volume);
    const again = await openVolume(disk);
    expect(await loadTexts(again, 0)).to.deep.equal(textsTo(2));
    // The loaded copy continues, and the incomplete one is forgotten.
    const secondName = { incarnation: incarnation('demo-0/b'), generation: generation(2) };
    again.volume.addName(0, secondName);
    again.volume.storeEntry(0, entryOf(2, 'entry 3', 7), 1);
    await written(again.volume);
    const third = await openVolume(disk);
    expect(third.copies.get(0)?.at(-1)).to.deep.equal({ ...secondName, epoch: 7, sequence: 2 });
    expect(await loadTexts(third, 0)).to.deep.equal(textsTo(3));
  });

  it('loads a copy that was stored again before its leadership began', async () => {
    const disk = new FakeDisk();
    const { volume } = await writeEntries(disk, 1);
    volume.addName(0, firstName);
    volume.rewriteCopy(0, start);
    volume.storeCut(0, Buffer.from('all'), 0);
    // The loaded data counts as entry 1.
    volume.storeEntry(0, entryOf(2, 'next', 2), 1);
    volume.endCopy(0, new Uint8Array(0), 1);
    await written(volume);
    expect(await loadTexts(await openVolume(disk), 0)).to.deep.equal(['cut all', 'next']);
  });

  it('ends the log at any byte where the file was cut before a sync', async () => {
    const disk = new FakeDisk();
    await writeEntries(disk, 3);
    const { bytes } = disk.files.get(logFile) ?? { bytes: Buffer.alloc(0) };
    let last = 0;
    for (let length = 0; length <= bytes.length; length++) {
      const cut = new FakeDisk();
      const file = { ...disk.files.get('data/owner.json'), dirty: new Set<number>() };
      cut.files.set('data/owner.json', file as never);
      const part = Buffer.from(bytes.subarray(0, length));
      cut.files.set(logFile, { bytes: part, synced: part, dirty: new Set(), isListed: true });
      const opened = await openVolume(cut);
      if (opened.copies.size === 0) continue;
      const texts = await loadTexts(opened, 0);
      expect(texts).to.deep.equal(textsTo(texts.length));
      expect(texts.length).to.be.at.least(last);
      last = texts.length;
    }
    expect(last).to.equal(3);
  });

  it('takes no frames in a value for a proof that its torn write was synced', async () => {
    // The client knows the format, the position in the log, and the frames of its own volume.
    const own = new FakeDisk();
    await writeEntries(own, 3);
    const known = own.files.get(logFile)?.bytes ?? Buffer.alloc(0);
    const disk = new FakeDisk();
    const { volume, scheduler } = await writeEntries(disk, 3);
    await scheduler.advance(limits.syncMs);
    const position = (disk.files.get(logFile)?.bytes.length ?? 0) + headerBytes;
    const forged = Buffer.from(known.subarray(0, 2 * headerBytes));
    forged.writeDoubleLE(position, 48);
    forged.writeDoubleLE(position, 56);
    const { logSalt } = JSON.parse(`${own.files.get('data/owner.json')?.bytes}`);
    const { firstChecksum } = saltOf(Buffer.from(logSalt, 'hex'));
    forged.writeUInt32LE(crc32(forged.subarray(8, headerBytes), firstChecksum), 4);
    volume.storeEntry(0, { ...entryOf(4, ''), content: forged, checksum: crc32(forged) }, 3);
    await written(volume);
    const torn = disk.copy();
    await (await torn.open(logFile)).truncate(position + headerBytes);
    expect(await loadTexts(await openVolume(torn), 0)).to.deep.equal(textsTo(3));
  });

  it('reports a flipped bit in synced data, and cuts nothing off', async () => {
    const disk = new FakeDisk();
    const { volume, scheduler } = await writeEntries(disk, 3);
    await scheduler.advance(limits.syncMs);
    volume.storeEntry(0, entryOf(4, 'entry 4'), 3);
    await written(volume);
    const file = disk.files.get(logFile);
    if (file === undefined) throw new Error('there is no log');
    const end = file.bytes.lastIndexOf('entry 3') + 'entry 3'.length;
    for (let at = 0; at < end; at++) {
      const flipped = Buffer.from(file.bytes);
      flipped[at] = (flipped[at] ?? 0) ^ (1 << (at % 8));
      const damaged = new FakeDisk();
      for (const [path, one] of disk.files) damaged.files.set(path, { ...one, dirty: new Set() });
      damaged.files.set(logFile, { ...file, bytes: flipped });
      const error: unknown = await openVolume(damaged).catch((thrown: unknown) => thrown);
      expect(error, `byte ${at}`).to.be.instanceOf(VolumeError);
      expect(String(error)).to.match(/the log in data\/log is damaged at position \d+/);
      expect(damaged.files.get(logFile)?.bytes.equals(flipped)).to.equal(true);
    }
  });

  it('loses no entry that counts as written when the power fails, if it always syncs', async () => {
    for (let seed = 1; seed <= 20; seed++) {
      const disk = new FakeDisk();
      const { volume } = await openVolume(disk, { syncsAlways: true });
      volume.beginCopy(0, firstName, start);
      volume.endCopy(0, new Uint8Array(0), 0);
      for (let sequence = 1; sequence <= 3; sequence++) {
        volume.storeEntry(0, entryOf(sequence, `entry ${sequence}`), sequence - 1);
        await written(volume);
      }
      volume.storeEntry(0, entryOf(4, 'entry 4'), 3);
      const again = await openVolume(disk.failPower(seededRandom(seed)));
      expect((await loadTexts(again, 0)).slice(0, 3)).to.deep.equal(textsTo(3));
    }
  });

  it('syncs everything that a killed process has left, also in full files', async () => {
    const disk = new FakeDisk();
    // No timer of these volumes ever runs, so the first process syncs nothing.
    await writeEntries(disk, 600);
    expect([...disk.files.keys()].length).to.be.above(3);
    await openVolume(disk);
    const after = await openVolume(disk.failPower(() => 0.9));
    expect(await loadTexts(after, 0)).to.deep.equal(textsTo(600));
  });

  it('waits while the disk is full, and continues when it has space', async () => {
    const disk = new FakeDisk();
    const opened = await writeEntries(disk, 1);
    const { volume, scheduler, warnings } = opened;
    disk.fault = (call) => {
      if (call === 'write') throw new Error('ENOSPC: no space left on device');
    };
    let isWritten = false;
    volume.storeEntry(0, entryOf(2, 'entry 2'), 1);
    volume.whenWritten(() => {
      isWritten = true;
    });
    await scheduler.advance(limits.retryMs * 3);
    expect(isWritten).to.equal(false);
    expect(warnings).to.have.length(1);
    expect(warnings[0]).to.contain("data can't be written").and.to.contain('ENOSPC');
    disk.fault = () => {};
    await scheduler.advance(limits.checkMs * (limits.goodChecksMin + 1));
    expect(isWritten).to.equal(true);
    expect(opened.diskWorks).to.deep.equal([false, true]);
    expect(warnings).to.have.length(1);
    expect(await loadTexts(await openVolume(disk), 0)).to.deep.equal(textsTo(2));
  });

  it('has one write and one sync in progress, even if the disk hangs', async () => {
    const disk = new FakeDisk();
    const { volume, scheduler } = await writeEntries(disk, 1);
    const calls: string[] = [];
    disk.fault = (call) => {
      calls.push(call);
      return new Promise(() => {});
    };
    for (let sequence = 2; sequence < 50; sequence++) {
      volume.storeEntry(0, entryOf(sequence, 'x'.repeat(2 ** 18)), sequence - 1);
      await scheduler.advance(sequence === 2 ? limits.syncMs : 1);
      // The entries of other leaders don't stop the shards that this node leads.
      if (sequence === 20) expect(volume.isFullFor('leader')).to.equal(false);
      if (sequence === 20) expect(volume.isFullFor('follower')).to.equal(true);
    }
    expect(calls.sort()).to.deep.equal(['sync', 'write']);
    expect(volume.isFullFor('leader')).to.equal(true);
  });

  for (const hanging of ['list', 'open', 'read', 'sync', 'syncFolder']) {
    it(`reports a disk whose ${hanging} hangs at the start`, async () => {
      const disk = new FakeDisk();
      await writeEntries(disk, 1);
      const { promise: hangs, resolve: repair } = Promise.withResolvers<void>();
      disk.fault = (call) => (call === hanging ? hangs : undefined);
      const list = disk.list.bind(disk);
      if (hanging === 'list') disk.list = (folder) => hangs.then(() => list(folder));
      const scheduler = new ManualScheduler();
      const opening = openVolume(disk, { scheduler });
      await scheduler.advance(limits.checkMs * (limits.lateChecksMax + 1));
      repair();
      const { diskWorks, warnings } = await opening;
      expect(diskWorks).to.deep.equal([false, true]);
      expect(warnings.join()).to.contain('no answer for');
    });
  }

  it('reports a disk that hangs or works again, but not a host that was busy', async () => {
    const disk = new FakeDisk();
    const { volume, scheduler, warnings } = await writeEntries(disk, 1);
    const reports: boolean[] = [];
    volume.watchDisk((isFailing) => reports.push(isFailing));
    const { promise: hangs, resolve: repair } = Promise.withResolvers<void>();
    disk.fault = () => hangs;
    volume.storeEntry(0, entryOf(2, 'entry 2'), 1);
    await scheduler.advance(limits.checkMs);
    // The process got no processor time. The disk can have answered long ago.
    scheduler.stall(60_000);
    await scheduler.advance(limits.checkMs * (limits.lateChecksMax - 2));
    expect(reports).to.deep.equal([]);
    await scheduler.advance(limits.checkMs * 3);
    expect(reports).to.deep.equal([true]);
    expect(warnings[0]).to.match(/^data can't be written.*: no answer for 6\d s$/);
    expect(volume.isFullFor('follower'), 'the core continues').to.equal(false);
    repair();
    await scheduler.advance(limits.checkMs * (limits.goodChecksMin + 1));
    expect(reports).to.deep.equal([true, false]);
  });

  it('reports since when writes can lack a sync', async () => {
    const disk = new FakeDisk();
    const { volume, scheduler, unsynced } = await openVolume(disk);
    const store = async (sequence: number): Promise<void> => {
      volume.storeEntry(0, entryOf(sequence, 'text'), sequence - 1);
      await written(volume);
    };
    await scheduler.advance(1000);
    volume.beginCopy(0, firstName, start);
    await store(1);
    expect(unsynced).to.deep.equal([1000]);
    const hanging = Promise.withResolvers<void>();
    disk.fault = (call) => (call === 'sync' ? hanging.promise : undefined);
    await scheduler.advance(limits.syncMs + 50);
    // The sync in progress can lack this entry.
    await store(2);
    expect(unsynced).to.deep.equal([1000]);
    hanging.resolve();
    await settle();
    expect(unsynced).to.deep.equal([1000, 1000 + limits.syncMs]);
    await scheduler.advance(limits.syncMs * 4);
    expect(unsynced.slice(2)).to.deep.equal([undefined]);
  });

  it('does not report an entry as synced that was still being written when the sync began', async () => {
    const disk = new FakeDisk();
    const { volume, scheduler, unsynced } = await openVolume(disk);
    await scheduler.advance(1000);
    volume.beginCopy(0, firstName, start);
    await written(volume);
    await scheduler.advance(50);
    const hanging = Promise.withResolvers<void>();
    disk.fault = (call) => (call === 'write' ? hanging.promise : undefined);
    volume.storeEntry(0, entryOf(1, 'text'), 0);
    await scheduler.advance(limits.syncMs);
    expect(unsynced).to.deep.equal([1000, 1050]);
    hanging.resolve();
    await scheduler.advance(limits.syncMs * 4);
    expect(unsynced.at(-1)).to.equal(undefined);
  });

  it('ends the process after a failed sync, and does not repeat it', async () => {
    const disk = new FakeDisk();
    const { scheduler, failures } = await writeEntries(disk, 1);
    let syncs = 0;
    disk.fault = (call) => {
      if (call !== 'sync') return;
      syncs++;
      throw new Error('EIO');
    };
    await scheduler.advance(limits.syncMs * 10);
    expect(syncs).to.equal(1);
    expect(failures.map(({ message }) => message)).to.deep.equal(['a sync of data failed: EIO']);
  });
});
