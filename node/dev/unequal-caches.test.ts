/** A rollout that changes the memory limit has nodes of both sizes for some time. */
import { expect } from 'chai';
import { describe, it } from 'mocha';
import { runCommand } from '../server/testing/expect-replies.ts';
import { RawClient } from '../server/testing/raw-client.ts';
import { freePorts } from './free-ports.ts';
import { startLocalCluster } from './local-cluster.ts';

const small = ['--import', 'data:text/javascript,process.env.RDB_MEMORY_LIMIT="512Mi"'];
const value = 'v'.repeat(100_000);

describe('a cache with a large leader and a small follower', () => {
  it('evicts only the keys that do not fit into the follower', async () => {
    const ports = await freePorts(2);
    await using cluster = await startLocalCluster({
      ports,
      shards: 1,
      leader: 0,
      threads: 1,
      whenFull: 'EvictLRU',
      memoryLimitBytes: 4 * 2 ** 30,
      nodeOptions: (ordinal) => (ordinal === 1 ? small : []),
    });
    await cluster.until((shards) => shards.every(({ inSync }) => inSync.length === 2), {
      timeoutMs: 60_000,
    });
    await using client = await RawClient.connect(ports[0]?.any ?? 0);
    const addKeys = async (name: string, count: number): Promise<unknown> => {
      for (let key = 0; key < count; key++) {
        await client.expect(['SET', `${name}${key}`, value], '+OK\r\n');
      }
      return await runCommand(client, 'DBSIZE');
    };
    expect(await addKeys('fitting', 400)).to.equal(400);
    expect(await addKeys('more', 1500)).to.be.within(600, 1300);
  }).timeout(120_000);
});
