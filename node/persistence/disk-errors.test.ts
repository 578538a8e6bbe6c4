import { expect } from 'chai';
import { describe, it } from 'mocha';
import { start } from '../replication/core/position.ts';
import { limits } from './limits.ts';
import { type DiskCall, FakeDisk } from './testing/fake-disk.ts';
import { firstName, type Opened, openVolume, written } from './testing/open-volume.ts';

async function makeDiskWithCopy(): Promise<FakeDisk> {
  const disk = new FakeDisk();
  const { volume } = await openVolume(disk);
  volume.beginCopy(0, firstName, start);
  volume.endCopy(0, Buffer.alloc(0), 0);
  await written(volume);
  return disk;
}

function failCalls(disk: FakeDisk, failing: DiskCall): void {
  disk.fault = (call) => {
    if (call === failing) throw new Error('EIO');
  };
}

async function findLoadError({ volume, scheduler }: Opened, create = () => {}): Promise<unknown> {
  const result = volume
    .loadCopy(0, { create, apply: () => true, install: () => 'installed', complete: () => {} })
    .catch(String);
  await scheduler.advance(limits.gatherLoadsMs);
  return await result;
}

async function expectOneFailure(
  { warnings, diskWorks, scheduler }: Opened,
  reason: string,
): Promise<void> {
  expect(diskWorks).to.deep.equal([false]);
  expect(warnings).to.have.length(1);
  expect(warnings[0]).to.contain(reason);
  await scheduler.advance(limits.goodChecksMin * limits.checkMs);
  expect(diskWorks).to.deep.equal([false, true]);
}

describe('the disk of a node that starts', () => {
  it('counts as failing if it rejects the unsynced end of the log', async () => {
    const disk = await makeDiskWithCopy();
    failCalls(disk, 'write');
    await expectOneFailure(await openVolume(disk), 'was not written again: EIO');
  });

  it('counts as failing while loads get read errors', async () => {
    const disk = await makeDiskWithCopy();
    const opened = await openVolume(disk);
    failCalls(disk, 'read');
    expect(await findLoadError(opened)).to.contain('EIO');
    expect(await findLoadError(opened)).to.contain('EIO');
    await expectOneFailure(opened, 'a read of the log failed: EIO');
  });

  it('still works if the engine refuses a copy', async () => {
    const opened = await openVolume(await makeDiskWithCopy());
    expect(await findLoadError(opened, () => expect.fail('no memory'))).to.contain('no memory');
    expect(opened.diskWorks).to.deep.equal([]);
  });
});
