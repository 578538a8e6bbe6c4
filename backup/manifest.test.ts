import { expect } from 'chai';
import { describe, it } from 'mocha';
import type { BackupStore } from './backup-store.ts';
import { isMadeBy, type Manifest, newestBackup, readManifest, writeManifest } from './manifest.ts';
import { MemoryStore } from './testing/memory-store.ts';

describe('a manifest', () => {
  const file = { shard: 0, file: 'shard-0', bytes: 1, sha256: 'ab' };
  const [low, high] = [
    { ...file, firstSlot: 0, lastSlot: 99 },
    { ...file, firstSlot: 100, lastSlot: 16_383 },
  ];

  async function readWith(shards: unknown): Promise<unknown> {
    const store = new MemoryStore();
    const place = { backup: 'demo', key: undefined };
    await writeManifest(store, { ...place, manifest: { format: 1, shards } as Manifest });
    return readManifest(store, place).catch(String);
  }

  it('needs a file for each slot', async () => {
    expect(await readWith([low, high])).to.have.property('shards');
    for (const shards of [undefined, [], [null], [low], [high], [low, { ...high, file: 1 }]]) {
      expect(await readWith(shards), JSON.stringify(shards)).to.match(/its manifest is damaged/);
    }
  });

  it('is refused with a reason, whatever JSON it contains', async () => {
    const store = new MemoryStore();
    const place = { backup: 'demo', key: Buffer.alloc(32), clusterId: 'one' };
    const read = (content: unknown): Promise<unknown> => {
      store.objects.set('demo/manifest.json', Buffer.from(JSON.stringify(content)));
      return readManifest(store, place).catch(String);
    };
    for (const content of [null, 7, 'text']) {
      expect(await read(content)).to.match(/its manifest is damaged/);
      expect(await isMadeBy(store, place)).to.equal(false);
    }
    for (const signature of ['ä'.repeat(64), { length: 64 }, 7]) {
      expect(await read({ format: 1, isEncrypted: true, signature })).to.match(/the key is wrong/);
    }
  });

  it('names no file outside of its folder', async () => {
    for (const name of ['../other/shard-0', '/etc/passwd', '..', '..\\other', '%2e%2e']) {
      expect(await readWith([low, { ...high, file: name }])).to.match(
        /its manifest is damaged: it names a file that belongs to no shard/,
      );
    }
    const forged = { ...high, shard: '/../../other', file: 'shard-/../../other' };
    expect(await readWith([low, forged])).to.match(/belongs to no shard/);
  });
});

describe('the newest backup', () => {
  const storeOf = (...backups: string[]): BackupStore => {
    const names = backups.map((backup) => `${backup}/manifest.json`);
    return { name: 'store', list: async () => names } as Partial<BackupStore> as BackupStore;
  };

  it('is never that of another cluster', async () => {
    const [old, newer, other] = [
      'demo-2026-12-23T03-00-00Z',
      'demo-2026-12-24T03-00-00Z',
      'shop-2026-12-24T04-00-00Z',
    ] as const;
    expect(await newestBackup(storeOf(newer, old, 'website'))).to.equal(newer);
    const failure = await newestBackup(storeOf(old, newer, other)).catch((error: Error) => error);
    expect(failure)
      .to.have.property('message')
      .that.matches(
        /several clusters \(demo, shop\): name one, such as shop-2026-12-24T04-00-00Z$/,
      );
  });

  it('is refused if it is an older encrypted one with a new name', async () => {
    const store = new MemoryStore();
    const place = { backup: 'demo-2026-12-24T03-00-00Z', key: Buffer.alloc(32) };
    const startedAt = '2026-12-23T03:00:00.123Z';
    const manifest = { format: 1, cluster: 'demo', startedAt, isEncrypted: true } as Manifest;
    await writeManifest(store, { ...place, manifest });
    expect(await readManifest(store, place).catch(String)).to.match(
      /contains the backup demo-2026-12-23T03-00-00Z/,
    );
  });
});
