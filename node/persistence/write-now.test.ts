import { ManualScheduler, settle } from '@r-db/kubernetes/testing/manual-scheduler.ts';
import { expect } from 'chai';
import { describe, it } from 'mocha';
import type { Disk, DiskFile } from './disk.ts';
import { limits } from './limits.ts';
import { publicSalt } from './log-frame.ts';
import { LogWriter } from './log-writer.ts';
import { FakeDisk } from './testing/fake-disk.ts';

const frame = { kind: 'entry', shard: 0, epoch: 1, sequence: 1, applied: 0 } as const;

/** A writer whose file is open. `change` replaces operations of the file. `calls`: the writes since then. */
async function openWriter(
  change: (file: DiskFile, scheduler: ManualScheduler) => Partial<DiskFile> = () => ({}),
) {
  const scheduler = new ManualScheduler();
  const calls: string[] = [];
  const counted = (file: DiskFile): DiskFile => {
    const changed = { ...file, ...change(file, scheduler) };
    return {
      ...changed,
      write: (bytes, at) => {
        calls.push('write');
        return changed.write(bytes, at);
      },
      writeNow: (bytes, at) => {
        calls.push('writeNow');
        return changed.writeNow(bytes, at);
      },
    };
  };
  const fake = new FakeDisk();
  const disk: Disk = {
    makeFolder: () => fake.makeFolder(),
    list: (path) => fake.list(path),
    open: (path) => fake.open(path),
    create: async (path) => counted(await fake.create(path)),
    remove: (path) => fake.remove(path),
    syncFolder: (path) => fake.syncFolder(path),
  };
  const writer = new LogWriter({
    salt: publicSalt,
    ...{ disk, folder: 'log', position: 0, scheduler, fileBytes: 2 ** 20, syncsAlways: false },
    ...{ onNewFile: () => {}, onSynced: () => {}, onDiskChange: () => {} },
    onFailure: (error) => {
      throw error;
    },
  });
  /** Adds a frame. Returns whether it was written in this call. */
  const add = (bytes = 10): boolean => {
    let isWritten = false;
    writer.append(frame, Buffer.alloc(bytes));
    writer.whenWritten(() => {
      isWritten = true;
    });
    writer.writeNow();
    return isWritten;
  };
  add();
  await settle();
  calls.splice(0);
  return { writer, scheduler, calls, add };
}

const written = (writer: LogWriter): Promise<void> =>
  new Promise((resolve) => writer.whenWritten(resolve));

describe('writes in the thread of the clients', () => {
  it('end before the call returns', async () => {
    const { writer, calls, add } = await openWriter();
    expect(add()).to.equal(true);
    await settle();
    expect(calls).to.deep.equal(['writeNow']);
    await writer.close();
  });

  it('happen in another thread during a sync, or if they are large', async () => {
    const { promise, resolve: endSync } = Promise.withResolvers<void>();
    const { writer, scheduler, calls, add } = await openWriter(() => ({ sync: () => promise }));
    expect(add(limits.writeNowBytesMax)).to.equal(false);
    await written(writer);
    await scheduler.advance(limits.syncMs);
    expect(add()).to.equal(false);
    await written(writer);
    expect(calls).to.deep.equal(['write', 'write']);
    endSync();
    await settle();
    expect(add()).to.equal(true);
    await writer.close();
  });

  it('happen in another thread after a slow disk has delayed them', async () => {
    let waitMs: number = limits.slowWriteMs;
    const { writer, scheduler, calls, add } = await openWriter((file, clock) => ({
      writeNow: (bytes, at) => {
        clock.stall(waitMs);
        return file.writeNow(bytes, at);
      },
    }));
    for (let count = 0; count < limits.slowWritesMax; count++) {
      expect(add()).to.equal(true);
      await settle();
    }
    expect(add()).to.equal(false);
    await written(writer);
    waitMs = 0;
    await scheduler.advance(limits.slowWriteMs * limits.handOverTimes);
    await settle();
    expect(add()).to.equal(true);
    expect(calls).to.deep.equal(['writeNow', 'writeNow', 'write', 'writeNow']);
    await writer.close();
  });

  it('take little time from the clients if each one takes seconds', async () => {
    const waitMs = 2_000;
    const testMs = 600_000;
    const { writer, scheduler, calls, add } = await openWriter((file, clock) => ({
      writeNow: (bytes, at) => {
        clock.stall(waitMs);
        return file.writeNow(bytes, at);
      },
    }));
    while (scheduler.nowMs() < testMs) {
      add();
      await written(writer);
      await scheduler.advance(500);
    }
    const blockedMs = calls.filter((call) => call === 'writeNow').length * waitMs;
    expect(blockedMs / testMs).to.be.below(0.03);
    await writer.close();
  });

  it('are repeated if the disk is full', async () => {
    let isFull = true;
    const { writer, calls, add } = await openWriter((file) => ({
      writeNow: (bytes, at) => {
        if (isFull) throw new Error('ENOSPC: no space left on device');
        return file.writeNow(bytes, at);
      },
    }));
    expect(add()).to.equal(false);
    isFull = false;
    await written(writer);
    expect(calls[0]).to.equal('writeNow');
    expect(add()).to.equal(true);
    await writer.close();
  });
});
