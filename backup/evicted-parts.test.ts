/** A full cache can evict a collection between two of its parts. The later parts then create the key again. */
import { ClusterWriter } from '@r-db/client/import/cluster-writer.ts';
import { connect } from '@r-db/client/rdb-client.ts';
import { freePorts } from '@r-db/node/dev/free-ports.ts';
import { startLocalCluster } from '@r-db/node/dev/local-cluster.ts';
import { expect } from 'chai';
import { Redis } from 'ioredis';
import { describe, it } from 'mocha';
import { createBackup } from './create-backup.ts';
import { type RestoreOptions, restoreBackup } from './restore-backup.ts';
import { MemoryStore } from './testing/memory-store.ts';

const { signal } = new AbortController();
const keys = ['list', 'hash', 'set', 'zset'];
const elements = 12;
const hourMs = 3_600_000;

async function fillCollections(redis: Redis): Promise<void> {
  for (let index = 0; index < elements; index++) {
    const element = String(index).padEnd(100_000, 'x');
    await redis.rpush('list', element);
    await redis.hset('hash', index, element);
    await redis.sadd('set', element);
    await redis.zadd('zset', index, element);
  }
  await redis.call('HPEXPIRE', 'hash', 3 * hourMs, 'FIELDS', 1, 0);
  await redis.call('HPEXPIRE', 'hash', hourMs, 'FIELDS', 1, 1);
}

const readLengths = (redis: Redis): Promise<number[]> =>
  Promise.all([redis.llen('list'), redis.hlen('hash'), redis.scard('set'), redis.zcard('zset')]);

/** Starts a cache with long collections, and makes its backup. */
async function backUpCache(whenFull: string) {
  await using stack = new AsyncDisposableStack();
  const settings = { RDB_WHEN_FULL: whenFull };
  const cluster = stack.use(await startLocalCluster({ ports: await freePorts(1), settings }));
  const client = stack.use(await connect({ addresses: [`127.0.0.1:${cluster.ports[0]?.grpc}`] }));
  const redis = stack.adopt(new Redis(cluster.ports[0]?.any ?? 0), (one) => one.disconnect());
  await fillCollections(redis);
  const store = new MemoryStore();
  const { name: backup } = await createBackup({ client, store, signal });
  return Object.assign(stack.move(), { client, redis, store, backup });
}

describe('a restore into a cache', () => {
  it('leaves no incomplete collection, and removes no complete one', async () => {
    await using cache = await backUpCache('EvictLFU');
    const { client, redis, store, backup } = cache;

    const doomed = new Set(keys);
    const expiredField = ['HPEXPIREAT', 'hash', 1, 'FIELDS', 1, 0];
    const openWriter: RestoreOptions['openWriter'] = async (onRefusal) => {
      const options = { access: {}, timeoutMs: 10_000, signal, onRefusal };
      const writer = await ClusterWriter.open(client, options);
      const write = writer.write.bind(writer);
      writer.write = async (database, key, commands) => {
        const name = commands[0]?.[0];
        await write(database, key, name === 'HPEXPIREAT' ? [expiredField] : commands);
        // This has the effect of an eviction after the first part.
        if (name !== 'DEL' && doomed.delete(String(key))) {
          await write(database, key, [['DEL', key]]);
        }
      };
      return writer;
    };
    await restoreBackup({ store, backup, openWriter, signal });
    expect(await readLengths(redis), 'after evictions').to.deep.equal([0, 0, 0, 0]);

    // One field expires before this restore, and one during it.
    const { now } = Date;
    Date.now = () => now() + 2 * hourMs;
    await restoreBackup({ store, backup, openWriter, signal }).finally(() => {
      Date.now = now;
    });
    const lengths = [elements, elements - 2, elements, elements];
    expect(await readLengths(redis), 'after the expiry of fields').to.deep.equal(lengths);
  });

  it('keeps a queue that a client has shortened, if only keys with an expiry are evicted', async () => {
    await using cache = await backUpCache('EvictTTL');
    const { client, redis, store, backup } = cache;

    const unread = new Set(['list']);
    const openWriter: RestoreOptions['openWriter'] = async (onRefusal) => {
      const options = { access: {}, timeoutMs: 10_000, signal, onRefusal };
      const writer = await ClusterWriter.open(client, options);
      const write = writer.write.bind(writer);
      writer.write = async (database, key, commands) => {
        await write(database, key, commands);
        if (commands[0]?.[0] === 'RPUSH' && unread.delete(String(key))) {
          await write(database, key, [['LPOP', key]]);
        }
      };
      return writer;
    };
    await restoreBackup({ store, backup, openWriter, signal });
    expect(await readLengths(redis)).to.deep.equal([elements - 1, elements, elements, elements]);
  });
});
