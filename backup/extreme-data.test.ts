/** Data at the limits of what a cluster accepts must return from a backup, and through gRPC. */
import { ClusterWriter } from '@r-db/client/import/cluster-writer.ts';
import { type Client, connect } from '@r-db/client/rdb-client.ts';
import type { NodePorts } from '@r-db/node/dev/cluster-ports.ts';
import { freePorts } from '@r-db/node/dev/free-ports.ts';
import { type LocalCluster, startLocalCluster } from '@r-db/node/dev/local-cluster.ts';
import { streamPayload } from '@r-db/node/engine/testing/dump-payload.ts';
import { expect } from 'chai';
import { Redis } from 'ioredis';
import { after, before, beforeEach, describe, it } from 'mocha';
import { createBackup } from './create-backup.ts';
import { type RestoredKeys, restoreBackup } from './restore-backup.ts';
import { MemoryStore } from './testing/memory-store.ts';

const { signal } = new AbortController();
const highest = 2n ** 63n - 1n;
const highestId = `${2n ** 64n - 1n}-${2n ** 64n - 1n}`;

describe('extreme data', function () {
  this.timeout(120_000);
  let cluster: LocalCluster;
  let client: Client;
  let redis: Redis;

  before(async () => {
    const [ports] = (await freePorts(1)) as [NodePorts];
    cluster = await startLocalCluster({ ports: [ports], shards: 1 });
    client = await connect({ addresses: [`127.0.0.1:${ports.grpc}`] });
    redis = new Redis({ port: ports.any, stringNumbers: true });
  });

  beforeEach(() => redis.flushall());

  after(async () => {
    redis.disconnect();
    await client[Symbol.asyncDispose]();
    await cluster[Symbol.asyncDispose]();
  });

  const run = (...lines: readonly string[]): Promise<unknown[]> =>
    Promise.all(lines.map((line) => redis.call(...(line.split(' ') as [string]))));

  /** Replaces all keys with those of a new backup. */
  async function restoreAll(): Promise<RestoredKeys> {
    const store = new MemoryStore();
    const { name: backup } = await createBackup({ client, store, signal });
    await redis.flushall();
    const options = { access: {}, timeoutMs: 10_000, signal };
    return await restoreBackup({
      ...{ store, backup, signal },
      openWriter: (onRefusal) => ClusterWriter.open(client, { ...options, onRefusal }),
    });
  }

  async function expectSameReplies(...reads: readonly string[]): Promise<void> {
    const expected = await run(...reads);
    expect((await restoreAll()).problems).to.deep.equal([]);
    expect(await run(...reads)).to.deep.equal(expected);
  }

  /** Creates a stream that is too long for `DUMP`. */
  async function addLongStream(): Promise<void> {
    await run('XADD stream 0-1 first 1');
    for (let id = 1; id <= 18; id++) await run(`XADD stream ${id} f ${'x'.repeat(1_000_000)}`);
  }

  it('keeps each digit of an expiry', async () => {
    await addLongStream();
    await run('SET text v', 'HSET hash f v', `SET odd v PXAT ${2n ** 53n + 1n}`);
    const keys = ['text', 'hash', 'stream'];
    await run(...keys.map((key) => `PEXPIREAT ${key} ${highest}`));
    await expectSameReplies(...[...keys, 'odd'].map((key) => `PEXPIRETIME ${key}`));
  });

  it('is readable through gRPC with the highest expiry', async () => {
    await run(`SET text v PXAT ${highest}`);
    const [scanned] = await Array.fromAsync(client.scan());
    for (const found of [scanned, await client.get('text'), await client.touch('text', {})]) {
      expect(found?.expireAtMs).to.equal(Number(highest));
    }
  });

  for (const isLong of [false, true]) {
    it(`keeps the highest ID and counters of a ${isLong ? 'long' : 'short'} stream`, async () => {
      if (isLong) await addLongStream();
      await run(
        `XADD stream ${highestId} last 1`,
        `XSETID stream ${highestId} ENTRIESADDED ${highest}`,
        `XGROUP CREATE stream group 5 ENTRIESREAD ${highest - 2n}`,
        `XCLAIM stream group me 0 ${highestId} RETRYCOUNT ${highest} FORCE`,
      );
      await expectSameReplies('XINFO STREAM stream', 'XINFO GROUPS stream');
      const [pending] = (await redis.xpending('stream', 'group', '-', '+', 1)) as string[][];
      expect(pending?.toSpliced(2, 1)).to.deep.equal([highestId, 'me', '4294967294']);
    });
  }

  it('keeps a long stream whose counters have overflowed', async () => {
    await addLongStream();
    await run(
      `XSETID stream 20 ENTRIESADDED ${highest}`,
      `XGROUP CREATE stream group $ ENTRIESREAD ${highest}`,
      'XADD stream 21 last 1',
      'XREADGROUP GROUP group me STREAMS stream >',
    );
    await expectSameReplies('XLEN stream', 'XPENDING stream group');
  });

  it('keeps a collection whose DUMP is too long for RESTORE', async () => {
    // Integers are longer in a payload than in memory.
    for (let at = 0; at < 16; at++) {
      await run(`RPUSH list ${'x'.repeat(1_005_000)}${` ${-highest}`.repeat(4_000)}`);
    }
    expect((await redis.dumpBuffer('list')).length).to.be.above(16.5 * 2 ** 20);
    await expectSameReplies('LLEN list', 'LINDEX list -1');
  });

  it('keeps a long stream whose counters contradict its entries', async () => {
    const payload = streamPayload([], { added: -2, deletedMs: 99 });
    await redis.restore('stream', 0, payload);
    await addLongStream();
    await expectSameReplies('XLEN stream');
  });

  it('keeps a stream with full groups, although its copy has more segments', async () => {
    await run(...Array.from({ length: 200 }, () => `XADD stream * f ${'x'.repeat(3_000)}`));
    await run('XTRIM stream MAXLEN 130', 'XGROUP CREATE stream group 0');
    for (let bytes = 2 ** 19; bytes >= 1; bytes /= 2) {
      await run(`XGROUP CREATECONSUMER stream group ${'c'.repeat(bytes)}`).catch(() => {});
    }
    await expectSameReplies('XLEN stream', 'XINFO GROUPS stream');
  });
});
