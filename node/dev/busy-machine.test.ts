/** Nodes without processor time for a while must keep their shards, and no write may fail. */
import { setTimeout as sleep } from 'node:timers/promises';
import { keyToShard } from '@r-db/proto/slots.ts';
import { expect } from 'chai';
import { Cluster, Redis } from 'ioredis';
import { after, before, describe, it } from 'mocha';
import { localhost } from './cluster-ports.ts';
import { freePorts } from './free-ports.ts';
import { type LocalCluster, startLocalCluster } from './local-cluster.ts';

const shardCount = 12;
const testKeys = Array.from({ length: 60 }, (_, number) => `key-${number}`);
const promiseMs = 1_000;

describe('a local cluster on a busy machine', function () {
  this.timeout(60_000);
  let cluster: LocalCluster;
  let client: Cluster;
  before(async () => {
    cluster = await startLocalCluster({
      ports: await freePorts(3),
      shards: shardCount,
      promiseMilliseconds: promiseMs,
      memoryLimitBytes: 512 * 1024 * 1024,
    });
    // The client follows redirects, but doesn't retry after errors. So every error reaches the
    // test.
    client = new Cluster(
      cluster.ports.map(({ resp }) => ({ host: localhost, port: resp })),
      { retryDelayOnClusterDown: 0, retryDelayOnTryAgain: 0 },
    );
  });
  after(async () => {
    client.disconnect();
    await cluster[Symbol.asyncDispose]();
  });

  it('accepts writes as soon as it is ready', async () => {
    await Promise.all(testKeys.map((key) => client.set(key, 'first')));
    for (let shard = 0; shard < shardCount; shard++) {
      expect(cluster.shard(shard).inSync.length, `shard ${shard}`).to.be.at.least(2);
    }
  });

  it('keeps every leader when no node gets processor time for longer than a promise', async () => {
    const epochs = Array.from({ length: shardCount }, (_, shard) => cluster.shard(shard).epoch);
    for (const node of cluster.nodes) node.signal('SIGSTOP');
    const writes = testKeys.map((key) => client.set(key, 'second'));
    await sleep(promiseMs * 1.5);
    for (const node of cluster.nodes) node.signal('SIGCONT');
    expect(await Promise.all(writes)).to.deep.equal(testKeys.map(() => 'OK'));
    // A campaign would begin within the duration of a promise.
    await sleep(promiseMs);
    const changed = epochs.flatMap((epoch, shard) =>
      cluster.shard(shard).epoch === epoch ? [] : [shard],
    );
    expect(changed, 'shards with another leader').to.deep.equal([]);
    expect(new Set(testKeys.map((key) => keyToShard(key, shardCount))).size).to.equal(shardCount);
  });

  it('keeps all data when two nodes get no processor time, and then the third one dies', async () => {
    const [last, ...others] = cluster.nodes;
    const deadline = { timeoutMs: 20_000 };
    await cluster.until((shards) => shards.every(({ inSync }) => inSync.length === 3), deadline);
    for (const node of others) node.signal('SIGSTOP');
    try {
      await cluster.until((shards) => shards.every(({ inSync }) => inSync.length === 1), deadline);
      last?.signal('SIGKILL');
      await cluster.until((shards) => shards.every(({ leader }) => !leader), deadline);
    } finally {
      for (const node of others) node.signal('SIGCONT');
    }
    await cluster.until(
      (shards) => shards.every(({ leader, inSync }) => leader && inSync.length === 3),
      deadline,
    );
    await cluster.ready(deadline);
    const plain = new Redis({ host: localhost, port: cluster.ports[1]?.any ?? 0 });
    const values = await plain.mget(testKeys).finally(() => plain.disconnect());
    expect(values).to.deep.equal(testKeys.map(() => 'second'));
  });
});
