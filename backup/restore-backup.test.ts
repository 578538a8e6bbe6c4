import { createHash } from 'node:crypto';
import { zstdCompressSync } from 'node:zlib';
import { slotCount } from '@r-db/proto/limits.ts';
import { expect } from 'chai';
import { describe, it } from 'mocha';
import { BackupError } from './errors.ts';
import { writeManifest } from './manifest.ts';
import { restoreBackup } from './restore-backup.ts';
import { MemoryStore } from './testing/memory-store.ts';

describe('a restore', () => {
  const contents = {
    'is empty': Buffer.alloc(0),
    'ends too early': zstdCompressSync('some text').subarray(0, 7),
    'is not compressed': Buffer.from('some text'),
  };

  for (const [problem, content] of Object.entries(contents)) {
    it(`names a file that has the right checksum, but ${problem}`, async () => {
      const store = new MemoryStore();
      const place = { backup: 'demo', key: undefined };
      const sha256 = createHash('sha256').update(content).digest('hex');
      const file = { shard: 0, file: 'shard-0', bytes: content.length, sha256 };
      const shards = [{ ...file, firstSlot: 0, lastSlot: slotCount - 1 }];
      store.objects.set('demo/shard-0', content);
      await writeManifest(store, { ...place, manifest: { format: 1, shards } as never });
      const openWriter = async () => expect.fail('the cluster was changed');
      const { signal } = new AbortController();
      const error = await restoreBackup({ store, ...place, openWriter, signal }).catch((e) => e);
      expect(error).to.be.instanceOf(BackupError);
      expect(error.message).to.match(/^backup demo in memory can't be restored: file shard-0: /);
    });
  }
});
