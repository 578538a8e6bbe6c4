/** Interrupts restores into a cluster of local processes. */
import { ClusterWriter } from '@r-db/client/import/cluster-writer.ts';
import { type Client, connect } from '@r-db/client/rdb-client.ts';
import type { NodePorts } from '@r-db/node/dev/cluster-ports.ts';
import { freePorts } from '@r-db/node/dev/free-ports.ts';
import { type LocalCluster, startLocalCluster } from '@r-db/node/dev/local-cluster.ts';
import { expect } from 'chai';
import { Redis } from 'ioredis';
import { after, before, beforeEach, describe, it } from 'mocha';
import { createBackup } from './create-backup.ts';
import { BackupError } from './errors.ts';
import { type RestoreOptions, restoreBackup } from './restore-backup.ts';
import { MemoryStore } from './testing/memory-store.ts';

const keys = Array.from({ length: 200 }, (_, index) => `key:${index}`);
const partWarning = '(the cluster can already have a part of the backup)';

describe('an interrupted restore', function () {
  this.timeout(120_000);
  const original = new MemoryStore();
  let store: MemoryStore;
  let interrupt: AbortController;
  let backup: string;
  let ports: NodePorts;
  let cluster: LocalCluster;
  let client: Client;
  let redis: Redis;

  before(async () => {
    [ports] = (await freePorts(1)) as [NodePorts];
    cluster = await startLocalCluster({ ports: [ports], shards: 2 });
    client = await connect({ addresses: [`127.0.0.1:${ports.grpc}`] });
    redis = new Redis({ port: ports.any });
    await Promise.all(keys.map((key) => redis.set(key, 'old')));
    const { signal } = new AbortController();
    ({ name: backup } = await createBackup({ client, store: original, signal }));
  });

  beforeEach(async () => {
    interrupt = new AbortController();
    store = new MemoryStore();
    for (const [name, content] of original.objects) store.objects.set(name, content);
    await redis.flushall();
  });

  after(async () => {
    redis.disconnect();
    await client.close();
    await cluster[Symbol.asyncDispose]();
  });

  const endRestore = (): void => interrupt.abort(new BackupError('ended'));

  const openWriter = (): Promise<ClusterWriter> =>
    ClusterWriter.open(client, {
      ...{ access: {}, timeoutMs: 10_000, signal: interrupt.signal },
      onRefusal: () => undefined,
    });

  /** Returns the error as a text. */
  const restore = (options: Partial<RestoreOptions> = {}): Promise<unknown> =>
    restoreBackup({ store, backup, openWriter, signal: interrupt.signal, ...options }).catch(
      String,
    );

  it('ends while the cluster holds its commands, and replaces no later write', async () => {
    const openPausedWriter = async (): Promise<ClusterWriter> => {
      const writer = await openWriter();
      await redis.call('CLIENT', 'PAUSE', 600_000, 'WRITE');
      const settle = writer.settle.bind(writer);
      writer.settle = () => {
        // The writer sends its commands in an earlier callback of this kind.
        setImmediate(endRestore);
        return settle();
      };
      return writer;
    };
    const failure = await restore({ openWriter: openPausedWriter });
    await redis.call('CLIENT', 'UNPAUSE');
    expect(failure).to.equal(`Error: ended ${partWarning}`);
    await Promise.all(keys.map((key) => redis.set(key, 'new')));
    expect(new Set(await redis.mget(keys))).to.deep.equal(new Set(['new']));
  });

  it('leaves a part of the keys, and a second restore completes them', async () => {
    expect(await restore({ onProgress: endRestore })).to.equal(`Error: ended ${partWarning}`);
    expect(await redis.dbsize()).to.be.within(1, keys.length - 1);
    interrupt = new AbortController();
    expect(await restore()).to.include({ keys: keys.length });
    expect(new Set(await redis.mget(keys))).to.deep.equal(new Set(['old']));
  });

  for (const [phase, read] of [
    ['checks', 1],
    ['loads', 2],
  ] as const) {
    it(`reads no further while it ${phase} a file`, async () => {
      const readWhole = store.read.bind(store);
      let reads = 0;
      let isReadToEnd = false;
      store.read = async function* (name) {
        if (!name.endsWith('shard-0') || ++reads !== read) return yield* readWhole(name);
        endRestore();
        yield* readWhole(name);
        isReadToEnd = true;
      };
      expect(await restore()).to.equal('Error: ended');
      expect(isReadToEnd).to.equal(false);
    });
  }

  it('names a file that was deleted after its check', async () => {
    const failure = await restore({ onProgress: () => store.objects.clear() });
    expect(failure).to.contain(`can't be restored: its file shard-1 is missing ${partWarning}`);
  });

  it('warns of its part of the keys if the volume fails', async () => {
    const breakVolume = (): void => {
      store.read = () => {
        throw Object.assign(new Error('EIO'), { syscall: 'read' });
      };
    };
    expect(await restore({ onProgress: breakVolume })).to.equal(`Error: EIO ${partWarning}`);
  });
});
