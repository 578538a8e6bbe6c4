/** Nodes without processor time for a while must keep their shards, and no write may fail. */
import { setTimeout as sleep } from 'node:timers/promises';
import { keyToShard } from '@r-db/proto/slots.ts';
import { expect } from 'chai';
import { Cluster, Redis } from 'ioredis';
import { after, afterEach, before, beforeEach, describe, it } from 'mocha';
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

  describe('when two nodes get no processor time', () => {
    const deadline = { timeoutMs: 20_000 };
    const waitForSets = (members: number) =>
      cluster.until(
        (shards) => shards.every(({ leader, inSync }) => leader && inSync.length === members),
        deadline,
      );
    const signalOthers = (signal: NodeJS.Signals) => {
      for (const node of cluster.nodes.slice(1)) node.signal(signal);
    };
    async function askFirstNode<T>(port: 'any' | 'resp', ask: (redis: Redis) => Promise<T>) {
      const redis = new Redis({ host: localhost, port: cluster.ports[0]?.[port] ?? 0 });
      return await ask(redis).finally(() => redis.disconnect());
    }
    const readAtFirstNode = () => askFirstNode('any', (redis) => redis.mget(testKeys));

    before(() => client.disconnect());
    beforeEach(async () => {
      await waitForSets(3);
      await askFirstNode('any', (redis) => Promise.all(testKeys.map((key) => redis.set(key, key))));
      signalOthers('SIGSTOP');
      await waitForSets(1);
    });
    afterEach(() => signalOthers('SIGCONT'));

    it('refuses the shards that the third one took over, until a new process has copied them', async () => {
      const answers = await askFirstNode('resp', async (redis) => {
        const readAll = () => Promise.all(testKeys.map((key) => redis.get(key).catch(String)));
        // The first reads wait for a second member, and can reach their own time limit.
        await readAll();
        return await readAll();
      });
      const refused = answers.filter((answer, index) => answer !== testKeys[index]);
      expect(refused.length).to.be.within(1, testKeys.length - 1);
      for (const answer of refused) expect(answer).to.contain('CLUSTERDOWN');
      cluster.nodes[1]?.signal('SIGKILL');
      await waitForSets(2);
      expect(await readAtFirstNode()).to.deep.equal(testKeys);
    });

    it('keeps all data if the third one dies', async () => {
      cluster.nodes[0]?.signal('SIGKILL');
      await cluster.until((shards) => shards.every(({ leader }) => !leader), deadline);
      signalOthers('SIGCONT');
      await waitForSets(3);
      await cluster.ready(deadline);
      expect(await readAtFirstNode()).to.deep.equal(testKeys);
    });
  });
});
