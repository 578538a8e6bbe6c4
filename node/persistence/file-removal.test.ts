import { crc32 } from 'node:zlib';
import { ManualScheduler, settle } from '@r-db/kubernetes/testing/manual-scheduler.ts';
import { expect } from 'chai';
import { describe, it } from 'mocha';
import { epoch, generation, incarnation } from '../replication/core/identity.ts';
import { start } from '../replication/core/position.ts';
import { limits } from './limits.ts';
import { listLogFiles } from './log-reader.ts';
import { NodeVolume } from './node-volume.ts';
import { FakeDisk } from './testing/fake-disk.ts';

async function openWithShortFiles(disk: FakeDisk) {
  const scheduler = new ManualScheduler();
  const volume = new NodeVolume({
    ...{ folder: 'data', owner: { node: 'demo-0', hashSeed: 'ab' }, disk },
    ...{ scheduler, syncsAlways: true },
    lock: async () => ({ [Symbol.dispose]: () => {} }),
    onWarning: (message) => expect.fail(message),
    onFailure: ({ message }) => expect.fail(message),
    sizes: { fileBytes: 1_000, compactBytesMin: 1e9 },
  });
  return { volume, scheduler, copies: await volume.open({ rewritePart: () => 'none' }) };
}

async function waitForSync(volume: NodeVolume): Promise<void> {
  await new Promise<void>((resolve) => volume.whenSynced(resolve));
  await settle();
}

async function storeInSeveralFiles(volume: NodeVolume, shard: number): Promise<void> {
  const name = { incarnation: incarnation('demo-0/a'), generation: generation(1) };
  volume.beginCopy(shard, name, start);
  volume.endCopy(shard, Buffer.alloc(0), 0);
  const content = Buffer.alloc(600);
  for (let sequence = 1; sequence <= 5; sequence++) {
    const entry = { epoch: epoch(1), sequence, content, checksum: crc32(content) };
    volume.storeEntry(shard, entry, sequence);
    await waitForSync(volume);
  }
}

describe('a volume that removes the files of its last copy', () => {
  it('keeps a copy that it stores meanwhile', async () => {
    const disk = new FakeDisk();
    const { volume } = await openWithShortFiles(disk);
    await storeInSeveralFiles(volume, 0);
    const removal = Promise.withResolvers<void>();
    disk.fault = (call) => (call === 'remove' ? removal.promise : undefined);
    volume.dropCopy(0);
    await waitForSync(volume);
    await storeInSeveralFiles(volume, 1);
    removal.resolve();
    await settle();
    const { copies } = await openWithShortFiles(disk.copy());
    expect([...copies.keys()]).to.deep.equal([1]);
  });
});

describe('a volume that loses its last file after it was opened', () => {
  it('refuses to load the shorter copy', async () => {
    const disk = new FakeDisk();
    await storeInSeveralFiles((await openWithShortFiles(disk)).volume, 0);
    const { volume, scheduler } = await openWithShortFiles(disk);
    await disk.remove((await listLogFiles(disk, 'data/log')).at(-1)?.path ?? '');
    const loading = volume
      .loadCopy(0, { create() {}, complete() {}, apply: () => true, install: () => 'installed' })
      .catch(String);
    await scheduler.advance(limits.gatherLoadsMs);
    expect(await loading).to.match(/is damaged: it ends at byte \d+ instead of \d+/);
  });
});
