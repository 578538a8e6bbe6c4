/** Tests a cache: a cluster that evicts keys when its memory is full. */
import { expect } from 'chai';
import { Cluster, Redis } from 'ioredis';
import { afterEach, beforeEach, describe, it } from 'mocha';
import { localhost } from './cluster-ports.ts';
import { freePorts } from './free-ports.ts';
import { type LocalCluster, startLocalCluster } from './local-cluster.ts';
import { whyNoMemoryCgroup } from './memory-cgroup.ts';

const mebibyte = 2 ** 20;
const memoryLimitBytes = 512 * mebibyte;
/** A low percentage, so that nodes are quickly full. */
const memoryBudgetPercent = 14;
const clients = 16;

/** Returns the value of a key. It contains the key, so that the test recognizes it. */
const contentOf = (key: string, bytes: number): Buffer => Buffer.alloc(bytes, `${key}:`);

describe('a local cluster that evicts keys', function () {
  this.timeout(240_000);
  let cluster: LocalCluster;
  let client: Cluster;
  let direct: Redis[];
  let deaths: string[];

  beforeEach(async () => {
    deaths = [];
    cluster = await startLocalCluster({
      ports: await freePorts(3),
      shards: 12,
      whenFull: 'EvictLRU',
      memoryLimitBytes,
      memoryBudgetPercent,
      inMemoryCgroups: whyNoMemoryCgroup() === undefined,
      onDeath: (node, how) => deaths.push(`${node} ${how}`),
    });
    const all = (shards: readonly { readonly inSync: readonly unknown[] }[]): boolean =>
      shards.every(({ inSync }) => inSync.length === 3);
    await cluster.until(all, { timeoutMs: 60_000 });
    const nodes = cluster.ports.map(({ resp }) => ({ host: localhost, port: resp }));
    client = new Cluster(nodes, { retryDelayOnTryAgain: 20, retryDelayOnClusterDown: 20 });
    direct = nodes.map((node) => new Redis(node));
  });

  afterEach(async () => {
    client.disconnect();
    for (const one of direct) one.disconnect();
    await cluster[Symbol.asyncDispose]();
    expect(deaths).to.deep.equal([]);
  });

  const sumOf = async (section: string, field: string): Promise<number> => {
    const texts = await Promise.all(direct.map((one) => one.info(section)));
    const values = texts.map((text) => Number(new RegExp(`${field}:(\\d+)`).exec(text)?.[1]));
    return values.reduce((sum, value) => sum + value, 0);
  };

  /** Writes this many bytes from many clients. Returns the keys in their order. */
  const write = async (
    name: string,
    bytes: number,
    sizes: readonly number[],
  ): Promise<string[]> => {
    const keys: string[] = [];
    let left = bytes;
    const run = async (): Promise<void> => {
      while (left > 0) {
        const length = sizes[keys.length % sizes.length] ?? 1;
        left -= length + 50;
        const key = `${name}:${keys.length}:${length}`;
        keys.push(key);
        const answer = await client.set(key, contentOf(key, length)).catch(String);
        // On a busy machine a shard can lose its leader.
        if (answer !== 'OK') expect(answer).to.match(/UNKNOWN|TRYAGAIN|CLUSTERDOWN|NOREPLICAS/);
      }
    };
    await Promise.all(Array.from({ length: clients }, run));
    return keys;
  };

  it('accepts every write, returns only correct values, and has equal copies', async () => {
    await write('early', 20 * mebibyte, [10_000]);
    expect(await sumOf('stats', 'evicted_keys')).to.equal(0);
    const keys = await write('k', 100 * mebibyte, [10, 300, 5000, 100_000, 1_000_000]);
    expect(await sumOf('stats', 'evicted_keys')).to.be.greaterThan(100);
    // Times of use are whole seconds. So any of the last keys can be gone, but none can be wrong.
    let kept = 0;
    for (const key of keys) {
      const value = await client.getBuffer(key);
      if (value === null) continue;
      kept++;
      expect(value.equals(contentOf(key, Number(key.split(':')[2]))), key).to.equal(true);
    }
    expect(kept).to.be.greaterThan(100);
    // Followers apply the last evictions with the next heartbeat.
    for (const one of direct) await one.readonly();
    for (const key of keys.slice(-500)) {
      const here = await client.exists(key);
      for (let tries = 0; ; tries++) {
        const copies = await Promise.all(direct.map((one) => one.exists(key)));
        if (copies.every((copy) => copy === here)) break;
        expect(tries, `${key}: ${here}, copies ${copies}`).to.be.below(200);
        await new Promise((resolve) => setTimeout(resolve, 10));
      }
    }
  });
});

describe('a cache with a node that returns with a smaller budget', function () {
  this.timeout(240_000);

  it('evicts until the copies fit', async () => {
    const options: string[] = [];
    await using cluster = await startLocalCluster({
      ...{ ports: await freePorts(2), shards: 2, leader: 0, whenFull: 'EvictLRU' },
      ...{ memoryLimitBytes: 1024 * mebibyte, memoryBudgetPercent: 25 },
      nodeOptions: (ordinal) => (ordinal === 1 ? options : []),
    });
    const untilCopies = (count: number): Promise<void> =>
      cluster.until((all) => all.every(({ inSync }) => inSync.length === count), {
        timeoutMs: 90_000,
      });
    await untilCopies(2);
    const client = new Cluster(cluster.ports.map(({ resp }) => ({ host: localhost, port: resp })));
    using _ = { [Symbol.dispose]: () => client.disconnect() };
    const keys = Array.from({ length: 3000 }, (_, key) => `k${key}`);
    for (const key of keys) await client.set(key, contentOf(key, 60_000));
    options.push('--import', 'data:text/javascript,process.env.RDB_MEMORY_BUDGET_PERCENT=15');
    cluster.nodes[1]?.signal('SIGKILL');
    await untilCopies(1);
    await untilCopies(2);
    let kept = 0;
    for (const key of keys) kept += await client.exists(key);
    // About 1800 keys fit beside the spare memory.
    expect(kept).to.be.within(1200, 2400);
  });
});
