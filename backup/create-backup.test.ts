/** Tests which shards a backup reads, and which backups it keeps, without a cluster. */
import { mkdtempDisposable, readdir } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Readable } from 'node:stream';
import { setTimeout } from 'node:timers/promises';
import type { Client } from '@r-db/client/rdb-client.ts';
import { RdbError } from '@r-db/client/rdb-error.ts';
import type { ReadShardResponse } from '@r-db/proto/generated/rdb/v1/backup.ts';
import { expect } from 'chai';
import { describe, it } from 'mocha';
import type { BackupStore } from './backup-store.ts';
import { createBackup } from './create-backup.ts';
import { FolderStore } from './folder-store.ts';
import { attemptsMax, retryMs } from './limits.ts';
import { deleteOldBackups } from './retention.ts';
import { MemoryStore } from './testing/memory-store.ts';

const { signal } = new AbortController();

/** A cluster without data, whose shards are pairs of the first and the last slot. */
function clientOf(
  shards: Map<number, readonly [number, number]>,
  onRead: (shard: number) => void,
): Pick<Client, 'topology' | 'readShard'> {
  async function* readShard(shard: number): AsyncGenerator<ReadShardResponse> {
    onRead(shard);
    const [firstSlot, lastSlot] = shards.get(shard) ?? [0, 0];
    const format = { hashSeed: 1n, contentFormat: 1, firstSlot, lastSlot };
    yield { format, entries: [], cut: Buffer.alloc(0) };
  }
  const topology = () => ({
    ...{ cluster: 'demo', version: '1' },
    shards: [...shards].map(([shard, [firstSlot]]) => ({ shard, firstSlot })),
  });
  return { readShard, topology } as unknown as Client;
}

/** Stores a complete backup of three o'clock. */
function storeBackup({ objects }: MemoryStore, day: string, clusterId: string): void {
  objects.set(`${day}T03-00-00Z/shard-0`, Buffer.alloc(0));
  objects.set(`${day}T03-00-00Z/manifest.json`, Buffer.from(JSON.stringify({ clusterId })));
}

async function daysIn(store: MemoryStore): Promise<readonly (string | undefined)[]> {
  return [...new Set((await store.list()).map((name) => name.split('T')[0]))];
}

describe('a backup', () => {
  it('contains all slots once if a shard splits before or after it is read', async () => {
    for (const isReadBefore of [false, true]) {
      const shards = new Map([
        [0, [0, 8_191]],
        [1, [8_192, 16_383]],
      ] as [number, readonly [number, number]][]);
      let reads = 0;
      const split = (): void => {
        shards.set(1, [8_192, 9_999]).set(2, [10_000, 16_383]);
      };
      const client = clientOf(shards, (shard) => {
        if (shard !== 1 || reads++ > 0) return;
        if (isReadBefore) setImmediate(split);
        else {
          split();
          throw new RdbError('SHARD_MOVING', 'it was split', { reads: true });
        }
      });
      const { manifest } = await createBackup({ client, store: new MemoryStore(), signal });
      const slots = manifest.shards.map(({ firstSlot, lastSlot }) => [firstSlot, lastSlot]);
      const upper = [
        [8_192, 9_999],
        [10_000, 16_383],
      ];
      expect(slots).to.deep.equal([[0, 8_191], ...(isReadBefore ? [[8_192, 16_383]] : upper)]);
    }
  });

  it('reads a shard again after all others if the store was too slow for its writes', async () => {
    const shards = new Map([0, 1].map((one) => [one, [one * 8_192, one * 8_192 + 8_191] as const]));
    const store = new MemoryStore();
    const write = store.write.bind(store);
    store.write = async (name, content) => {
      if (name.endsWith('shard-1')) await setTimeout(2 * retryMs);
      await write(name, content);
    };
    const filesAtRead: number[] = [];
    const client = clientOf(shards, (shard) => {
      if (shard === 0 && filesAtRead.push(store.objects.size) === 1) {
        throw new RdbError('OVERLOADED', 'clients write too fast', { reads: true });
      }
    });
    await createBackup({ client, store, signal });
    expect(filesAtRead).to.deep.equal([0, 1]);
  }).timeout(20_000);

  it('waits while another backup reads a shard, and reports that', async () => {
    let reads = 0;
    const client = clientOf(new Map([[0, [0, 16_383]]]), () => {
      if (reads++ <= attemptsMax) throw new RdbError('OVERLOADED', 'in use', { reads: true });
    });
    const reasons: string[] = [];
    const onRetry = (_: number, reason: string) => reasons.push(reason);
    await createBackup({ client, store: new MemoryStore(), signal, onRetry });
    expect(reasons).to.have.length.within(1, 2);
    expect(reasons[0]).to.contain('in use');
  }).timeout(40_000);

  it('deletes its files if the volume becomes full, and names the place', async () => {
    const client = clientOf(new Map([[0, [0, 16_383]]]), () => undefined);
    for (const failing of ['shard-0', 'manifest.json']) {
      await using folder = await mkdtempDisposable(join(tmpdir(), 'rdb-store-'));
      const store = new FolderStore(folder.path);
      const write = store.write.bind(store);
      await write('other/shard-0', Readable.from([]));
      async function* fail(): AsyncGenerator<Uint8Array> {
        yield Buffer.from('start');
        throw Object.assign(new Error('ENOSPC'), { syscall: 'write' });
      }
      store.write = (name, content) => write(name, name.endsWith(failing) ? fail() : content);
      const failure = await createBackup({ client, store, signal }).catch(String);
      expect(await readdir(folder.path)).to.deep.equal(['other']);
      expect(failure).to.contain(folder.path).and.contain('ENOSPC');
    }
  });

  it('deletes its files after an interruption, but does not wait for a silent store', async () => {
    const client = clientOf(new Map([[0, [0, 8_191]]]), () => undefined);
    for (const isSilent of [false, true]) {
      const store = new MemoryStore();
      if (isSilent) store.list = () => new Promise(() => undefined);
      const interrupt = new AbortController();
      const onProgress = () => interrupt.abort(new Error('interrupted'));
      const creating = createBackup({ client, store, signal: interrupt.signal, onProgress });
      expect(await creating.catch(String)).to.equal('Error: interrupted');
      expect(store.objects.size).to.equal(isSilent ? 1 : 0);
    }
  });

  it('fails if its first files were deleted before its end', async () => {
    const client = clientOf(new Map([[0, [0, 16_383]]]), () => undefined);
    const store = new MemoryStore();
    const onProgress = () => store.objects.clear();
    const failure = await createBackup({ client, store, signal, onProgress }).catch(String);
    expect(failure).to.match(/^Error: demo-\S+\/shard-0 was deleted from memory during the backup/);
    expect(store.objects.size).to.equal(0);
  });

  it('keeps files that only the list of its store lacks', async () => {
    const client = clientOf(new Map([[0, [0, 16_383]]]), () => undefined);
    const store = new MemoryStore();
    store.list = () => Promise.resolve([]);
    await createBackup({ client, store, signal });
    expect(store.objects.size).to.equal(2);
  });

  it('names the error of a store that neither lists nor returns a file', async () => {
    const client = clientOf(new Map([[0, [0, 16_383]]]), () => undefined);
    const store = new MemoryStore();
    store.list = () => Promise.resolve([]);
    store.read = () => {
      throw new Error('SlowDown');
    };
    const failure = await createBackup({ client, store, signal }).catch(String);
    expect(failure).to.match(/shard-0 is not in the list of memory, and can't be read: SlowDown$/);
  });

  it('ends the read of an unlisted file at an interruption', async () => {
    const client = clientOf(new Map([[0, [0, 16_383]]]), () => undefined);
    const store: BackupStore = new MemoryStore();
    const interrupt = new AbortController();
    store.list = () => Promise.resolve([]);
    store.read = async function* (_, readSignal) {
      interrupt.abort(new Error('interrupted'));
      readSignal?.throwIfAborted();
      yield Buffer.alloc(1);
    };
    const creating = createBackup({ client, store, signal: interrupt.signal });
    expect(await creating.catch(String)).to.equal('Error: interrupted');
  });

  it('needs no permission to list its store', async () => {
    const client = clientOf(new Map([[0, [0, 16_383]]]), () => undefined);
    const store = new MemoryStore();
    store.list = () => Promise.reject(new Error('AccessDenied'));
    await createBackup({ client, store, signal });
    expect(store.objects.size).to.equal(2);
  });

  it('keeps its files after a failure if the store has its manifest', async () => {
    const client = clientOf(new Map([[0, [0, 16_383]]]), () => undefined);
    const store = new MemoryStore();
    const write = store.write.bind(store);
    store.write = async (name, content) => {
      await write(name, content);
      if (name.endsWith('manifest.json')) throw new Error('no answer');
    };
    expect(await createBackup({ client, store, signal }).catch(String)).to.contain('no answer');
    expect(await store.list()).to.have.length(2);
  });

  it('replaces the oldest ones of its cluster, and incomplete ones', async () => {
    const store = new MemoryStore();
    for (const day of ['demo-2026-12-21', 'demo-2026-12-22', 'demo-2026-12-23']) {
      storeBackup(store, day, 'first');
    }
    storeBackup(store, 'shop-2026-12-01', 'second');
    store.objects.delete('demo-2026-12-22T03-00-00Z/manifest.json');
    const newest = { backup: 'demo-2026-12-23T03-00-00Z', clusterId: 'first' };
    expect(await deleteOldBackups(store, { ...newest, keep: 2 })).to.deep.equal([
      'demo-2026-12-22T03-00-00Z',
    ]);
    await deleteOldBackups(store, { ...newest, keep: 1 });
    expect(await daysIn(store)).to.deep.equal(['demo-2026-12-23', 'shop-2026-12-01']);
  });

  it('never replaces those of another cluster with the same name', async () => {
    const store = new MemoryStore();
    storeBackup(store, 'demo-2026-12-21', 'deleted');
    storeBackup(store, 'demo-2026-12-22', 'new');
    storeBackup(store, 'demo-2026-12-23', 'new');
    const newest = { backup: 'demo-2026-12-23T03-00-00Z', clusterId: 'new', keep: 1 };
    await deleteOldBackups(store, newest);
    expect(await daysIn(store)).to.deep.equal(['demo-2026-12-21', 'demo-2026-12-23']);
  });

  it('replaces neither itself nor one that is still being written', async () => {
    const store = new MemoryStore();
    // The clock of a host was wrong once.
    for (const day of ['demo-2026-12-23', 'demo-2031-01-01']) storeBackup(store, day, 'first');
    store.objects.set('demo-2026-12-23T01-00-00Z/shard-0', Buffer.alloc(0));
    const newest = { backup: 'demo-2026-12-23T03-00-00Z', clusterId: 'first', keep: 1 };
    expect(await deleteOldBackups(store, newest)).to.deep.equal([]);
  });

  it('gets its own name if another one begins in the same second', async () => {
    const client = clientOf(new Map([[0, [0, 16_383]]]), () => undefined);
    await using folder = await mkdtempDisposable(join(tmpdir(), 'rdb-store-'));
    const store = new FolderStore(folder.path);
    await Promise.all([1, 2].map(() => createBackup({ client, store, signal })));
    expect(await store.list()).to.have.length(4);
  }).timeout(20_000);
});
