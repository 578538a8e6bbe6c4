/** Data that fits into a node only because it is compressed must fit again wherever it is loaded. */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { ClusterWriter } from '@r-db/client/import/cluster-writer.ts';
import { connect } from '@r-db/client/rdb-client.ts';
import { freePorts } from '@r-db/node/dev/free-ports.ts';
import { type LocalCluster, startLocalCluster } from '@r-db/node/dev/local-cluster.ts';
import { expect } from 'chai';
import { Redis } from 'ioredis';
import { after, before, describe, it } from 'mocha';
import { createBackup } from './create-backup.ts';
import { restoreBackup } from './restore-backup.ts';
import { MemoryStore } from './testing/memory-store.ts';

const { signal } = new AbortController();
const keys = 20_000;
const settings = {
  shards: 4,
  compresses: true,
  memoryLimitBytes: 700 * 2 ** 20,
  memoryBudgetPercent: 10,
} as const;

const jsonOf = (key: number): string =>
  JSON.stringify({ id: key, status: 'active', country: 'Norway', theme: 'dark' }).repeat(150);

function openRedis({ ports }: LocalCluster): Redis & Disposable {
  const redis = new Redis(ports[0]?.any ?? 0);
  return Object.assign(redis, { [Symbol.dispose]: () => redis.disconnect() });
}

const openClient = ({ ports }: LocalCluster) =>
  connect({ addresses: [`127.0.0.1:${ports[0]?.grpc}`] });

async function expectAllKeys(cluster: LocalCluster): Promise<void> {
  using redis = openRedis(cluster);
  const info = await redis.info('memory');
  const figureOf = (name: string) => Number(info.match(`${name}:(.*)`)?.[1]);
  expect(figureOf('used_memory_peak')).to.be.below(figureOf('maxmemory'));
  expect(await redis.dbsize()).to.equal(keys);
  expect(await redis.get('7')).to.equal(jsonOf(7));
}

describe('data that only fits with compression', function () {
  this.timeout(300_000);
  const store = new MemoryStore();
  let data = '';
  let backup = '';

  before(async () => {
    data = mkdtempSync(join(tmpdir(), 'rdb-compressed-'));
    await using cluster = await startLocalCluster({ ...settings, data, ports: await freePorts(1) });
    using redis = openRedis(cluster);
    for (let from = 0; from < keys; ) {
      const pipeline = redis.pipeline();
      for (let key = from; key < from + 500; key++) pipeline.set(`${key}`, jsonOf(key));
      if ((await pipeline.exec())?.some(([error]) => error)) await delay(100);
      else from += 500;
    }
    await redis.save();
    await using client = await openClient(cluster);
    backup = (await createBackup({ client, store, signal })).name;
  });

  after(() => rmSync(data, { recursive: true }));

  it('is loaded from the volume at the first attempt', async () => {
    const refused = new AbortController();
    await using cluster = await startLocalCluster({
      ...{ ...settings, data, ports: await freePorts(1), whenFull: 'EvictLRU' },
      signal: refused.signal,
      onLine: (_, line) => {
        if (line.includes('data-refused')) refused.abort(new Error(line));
      },
    });
    await expectAllKeys(cluster);
  });

  it('is restored and copied to a follower without evictions', async () => {
    const ports = await freePorts(2);
    await using cluster = await startLocalCluster({ ...settings, ports, whenFull: 'EvictLRU' });
    await cluster.until((shards) => shards.every(({ inSync }) => inSync.length === 2), {
      timeoutMs: 120_000,
    });
    await using client = await openClient(cluster);
    const options = { access: {}, timeoutMs: 10_000, signal };
    await restoreBackup({
      ...{ store, backup, signal },
      openWriter: (onRefusal) => ClusterWriter.open(client, { ...options, onRefusal }),
    });
    await expectAllKeys(cluster);
    const members = cluster.shard(0).inSync;
    cluster.nodes[1]?.signal('SIGKILL');
    await cluster.until(
      (shards) =>
        shards.every(
          ({ inSync }) => inSync.length === 2 && inSync.some((one) => !members.includes(one)),
        ),
      { timeoutMs: 120_000 },
    );
    await expectAllKeys(cluster);
  });
});
