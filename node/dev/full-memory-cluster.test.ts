/**
 * Tests nodes with full memory: which data they keep, what they refuse, and how much memory they
 * use to send their data to another node.
 */
import { keyToShard } from '@r-db/proto/slots.ts';
import { expect } from 'chai';
import { Cluster } from 'ioredis';
import { afterEach, beforeEach, describe, it } from 'mocha';
import { localhost } from './cluster-ports.ts';
import { freePorts } from './free-ports.ts';
import { type LocalCluster, startLocalCluster } from './local-cluster.ts';
import { whyNoMemoryCgroup } from './memory-cgroup.ts';

const memoryLimitBytes = 512 * 1024 * 1024;
/**
 * A low percentage, so that nodes are quickly full. `PERCENT=75 FILL_BYTES=1000,100000,1000000`
 * fills them as a user would.
 */
const memoryBudgetPercent = Number(process.env['PERCENT'] ?? 14);
const sizes = (process.env['FILL_BYTES'] ?? '10000,250000').split(',').map(Number);
const shards = 64;
const clients = 16;
const whole = { timeoutMs: 120_000 };

/** Returns the value of a key. It contains the key, so that the test recognizes it. */
const contentOf = (key: number, bytes: number): Buffer =>
  Buffer.alloc(bytes, `${key}:${'x'.repeat(key % 7)}`);

describe('a local cluster whose memory is full', function () {
  this.timeout(300_000);
  let cluster: LocalCluster;
  let client: Cluster;
  let deaths: string[];

  beforeEach(async () => {
    deaths = [];
    cluster = await startLocalCluster({
      ports: await freePorts(3),
      shards,
      memoryLimitBytes,
      memoryBudgetPercent,
      inMemoryCgroups: whyNoMemoryCgroup() === undefined,
      onDeath: (node, how) => deaths.push(`${node} ${how}`),
    });
    await inSync();
    const nodes = cluster.ports.map(({ resp }) => ({ host: localhost, port: resp }));
    client = new Cluster(nodes, {
      clusterRetryStrategy: () => 20,
      maxRedirections: 500,
      retryDelayOnFailover: 20,
      retryDelayOnClusterDown: 20,
      retryDelayOnTryAgain: 20,
      redisOptions: { commandTimeout: 60_000 },
    });
  });

  afterEach(async () => {
    client.disconnect();
    await cluster[Symbol.asyncDispose]();
  });

  const inSync = (): Promise<void> =>
    cluster.until((all) => all.every((shard) => shard.inSync.length === 3), whole);

  const replaceOne = async (): Promise<void> => {
    cluster.nodes[1]?.signal('SIGKILL');
    await cluster.until((all) => all.some((shard) => shard.inSync.length < 3), whole);
    await inSync();
  };

  /**
   * Sets keys from many clients, until each client has been refused often. Returns the stored keys.
   */
  const fill = async (bytes: number): Promise<number[]> => {
    const kept: number[] = [];
    let next = 0;
    const writeUntilFull = async (): Promise<void> => {
      for (let refusals = 0; refusals < 20;) {
        const key = next++;
        const answer = await client.set(`k${key}`, contentOf(key, bytes)).catch(String);
        if (answer === 'OK') kept.push(key);
        else if (answer.includes('OOM')) {
          refusals++;
        }
        // On a busy machine a shard can lose its leader. But a write without an answer is an error.
        else expect(answer).to.match(/UNKNOWN|TRYAGAIN|CLUSTERDOWN|NOREPLICAS/);
      }
    };
    await Promise.all(Array.from({ length: clients }, writeUntilFull));
    return kept;
  };

  it('accepts writes after a node was replaced, whatever its log contained', async () => {
    const keys = new Map<number, string>();
    for (let key = 0; keys.size < shards; key++) keys.set(keyToShard(`${key}`, shards), `${key}`);
    const set = (value: string): Promise<unknown> =>
      Promise.all([...keys.values()].map((key) => client.set(key, value)));
    for (let time = 0; time < 100; time++) await set(`${time}`);
    await replaceOne();
    await set('taken');
    const values = await Promise.all([...keys.values()].map((key) => client.get(key)));
    expect(new Set(values)).to.deep.equal(new Set(['taken']));
  });

  for (const bytes of sizes) {
    it(`keeps all values of ${bytes} bytes when a node is replaced, then takes removals and writes`, async () => {
      const kept = await fill(bytes);
      const budgetBytes = (memoryLimitBytes * memoryBudgetPercent) / 100;
      expect(kept.length * bytes).to.be.above(Math.min(budgetBytes, memoryLimitBytes / 3) / 2);
      await replaceOne();
      // No other node has ended. For example, the kernel could have ended one.
      expect(deaths).to.have.length(1);
      for (let at = 0; at < kept.length; at += 64) {
        const keys = kept.slice(at, at + 64);
        const values = await Promise.all(keys.map((key) => client.getBuffer(`k${key}`)));
        for (const [index, key] of keys.entries()) {
          const isWhole = values[index]?.equals(contentOf(key, bytes));
          expect(isWhole, `value of k${key}`).to.equal(true);
        }
      }
      const removed = await Promise.all(kept.map((key) => client.del(`k${key}`)));
      expect(new Set(removed)).to.deep.equal(new Set([1]));
      const removedMs = performance.now();
      for (let shard = 0; shard < shards; shard++) {
        while ((await client.set(`s${shard}`, 'small').catch(String)) !== 'OK') {
          // This takes less than a second on an idle machine.
          expect(performance.now() - removedMs).to.be.below(10_000);
        }
      }
      expect(deaths).to.have.length(1);
    });
  }
});
