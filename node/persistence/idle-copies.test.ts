import { settle } from '@r-db/kubernetes/testing/manual-scheduler.ts';
import { seededRandom } from '@r-db/proto/seeded-random.ts';
import { expect } from 'chai';
import { describe, it } from 'mocha';
import { generation } from '../replication/core/identity.ts';
import { start } from '../replication/core/position.ts';
import { limits } from './limits.ts';
import { logBytesOf } from './stored-copies.ts';
import { FakeDisk } from './testing/fake-disk.ts';
import { entryOf, firstName, type Opened, openVolume, written } from './testing/open-volume.ts';

const [idle, busy] = [0, 1];
const secondName = { ...firstName, generation: generation(2) };

/** The copy has two names, a replaced entry and a pending one. An incomplete copy follows it. */
async function storeIdleCopy(disk: FakeDisk): Promise<void> {
  const { volume } = await openVolume(disk);
  volume.beginCopy(idle, firstName, start);
  for (const letter of 'abc') {
    volume.storeCut(idle, Buffer.alloc(12_000, letter), 0);
    await written(volume);
  }
  volume.endCopy(idle, Buffer.from('sessions'), 0);
  volume.storeEntry(idle, entryOf(1, 'replaced'), 0);
  volume.storeEntry(idle, entryOf(1, 'one', 2), 0);
  volume.addName(idle, secondName);
  volume.storeEntry(idle, entryOf(2, 'two', 3), 1);
  volume.storeEntry(idle, entryOf(3, 'pending', 3), 2);
  volume.beginCopy(idle, firstName, start);
  volume.storeEntry(idle, entryOf(4, 'of the other copy'), 3);
  await written(volume);
}

async function describeIdleCopy({ volume, scheduler }: Opened) {
  const steps: string[] = [];
  const note = (bytes: Uint8Array) => steps.push(Buffer.from(bytes).toString('utf8', 0, 20));
  const loading = volume.loadCopy(
    idle,
    {
      create: () => steps.push('create'),
      apply: (entries) => entries.every(({ content }) => note(content)),
      install: (cut) => {
        note(cut);
        return 'installed';
      },
      complete: note,
    },
    true,
  );
  await scheduler.advance(limits.gatherLoadsMs);
  return { log: await loading, steps, names: volume.storedNames(idle) };
}

/** Only the busy shard is in memory, and can be stored again. */
async function openWithBusyShard(disk: FakeDisk): Promise<Opened> {
  const rewritePart = (shard: number) => {
    if (shard !== busy) return 'none';
    opened.volume.beginCopy(busy, firstName, start);
    opened.volume.endCopy(busy, Buffer.alloc(0), 0);
    return 'complete';
  };
  const opened: Opened = await openVolume(disk, { source: { rewritePart } });
  rewritePart(busy);
  return opened;
}

async function writeBusyShard({ volume, scheduler }: Opened, count: number): Promise<void> {
  for (let sequence = 1; sequence <= count; sequence++) {
    volume.storeEntry(busy, entryOf(sequence, 'x'.repeat(10_000)), 0);
    await scheduler.advance(limits.syncMs);
  }
}

describe('a stored copy that the node does not load', function () {
  this.timeout(60_000);

  it('keeps the log short, and stays the same through a power failure at any moment', async () => {
    const disk = new FakeDisk();
    await storeIdleCopy(disk);
    const expected = await describeIdleCopy(await openVolume(disk));
    const opened = await openWithBusyShard(disk);
    const random = seededRandom(1);
    const failed: FakeDisk[] = [];
    disk.fault = () => void failed.push(disk.failPower(random), disk.copy());
    await writeBusyShard(opened, 40);
    disk.fault = () => {};
    expect(await logBytesOf(disk, 'data')).to.be.below(200_000);
    expect(await describeIdleCopy(opened)).to.deep.equal(expected);
    for (const [index, one] of failed.entries()) {
      const again = await openWithBusyShard(one);
      if (index % 7 === 0) await writeBusyShard(again, 10);
      expect(await describeIdleCopy(again), `failure ${index}`).to.deep.equal(expected);
    }
  });

  for (const change of ['continued', 'dropped'] as const) {
    it(`can be ${change} while it moves`, async () => {
      const disk = new FakeDisk();
      await storeIdleCopy(disk);
      const opened = await openWithBusyShard(disk);
      const { volume } = opened;
      const resumed = Promise.withResolvers<void>();
      let reads = 0;
      disk.fault = (call) => (call === 'read' && ++reads === 2 ? resumed.promise : undefined);
      await writeBusyShard(opened, 10);
      expect(reads).to.equal(2);
      if (change === 'dropped') volume.dropCopy(idle);
      else volume.addName(idle, firstName);
      const names = volume.storedNames(idle);
      resumed.resolve();
      await settle();
      await writeBusyShard(opened, 30);
      expect((await openVolume(disk)).volume.storedNames(idle)).to.deep.equal(names);
      expect(await logBytesOf(disk, 'data')).to.be.below(200_000);
    });
  }

  it('can be replaced by a snapshot that has paused for a long time', async () => {
    const disk = new FakeDisk();
    await storeIdleCopy(disk);
    const opened = await openWithBusyShard(disk);
    const { volume } = opened;
    volume.beginCopy(idle, secondName, start);
    volume.storeCut(idle, Buffer.from('first'), 0);
    await writeBusyShard(opened, 20);
    volume.storeCut(idle, Buffer.from('second'), 0);
    volume.endCopy(idle, Buffer.from('end'), 0);
    for (const count of [1, 20]) {
      await writeBusyShard(opened, count);
      for (const one of [opened, await openVolume(disk.copy())]) {
        const { steps } = await describeIdleCopy(one);
        expect(steps).to.deep.equal(['create', 'first', 'second', 'end']);
      }
    }
    expect(opened.warnings).to.deep.equal([]);
  });

  it('lets no other copy be stored again in vain while its first snapshot pauses', async () => {
    const disk = new FakeDisk();
    const opened = await openWithBusyShard(disk);
    opened.volume.beginCopy(idle, firstName, start);
    await writeBusyShard(opened, 20);
    const bytes = await logBytesOf(disk, 'data');
    for (let count = 0; count < 10; count++) await opened.scheduler.advance(limits.syncMs);
    expect(await logBytesOf(disk, 'data')).to.be.below(bytes + 100);
  });

  it('keeps no file if an earlier process has not completed it', async () => {
    const disk = new FakeDisk();
    const { volume } = await openVolume(disk);
    volume.beginCopy(idle, firstName, start);
    await written(volume);
    await writeBusyShard(await openWithBusyShard(disk), 30);
    expect(await logBytesOf(disk, 'data')).to.be.below(100_000);
  });
});
