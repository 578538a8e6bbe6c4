/** A node returns with too little memory for its copy. Its leader accepts writes without it. */
import { setTimeout as wait } from 'node:timers/promises';
import { expect } from 'chai';
import { Redis } from 'ioredis';
import { it } from 'mocha';
import { limits } from '../replication/limits.ts';
import { localhost } from './cluster-ports.ts';
import { freePorts } from './free-ports.ts';
import { startLocalCluster } from './local-cluster.ts';

async function readUsedShare(node: Redis): Promise<number> {
  const text = await node.info('memory');
  return Number(/used_memory:(\d+)/.exec(text)?.[1]) / Number(/maxmemory:(\d+)/.exec(text)?.[1]);
}

it('bounds the memory of a node that cannot catch up, until keys are deleted', async function () {
  this.timeout(240_000);
  const options: string[] = [];
  await using cluster = await startLocalCluster({
    ...{ ports: await freePorts(2), shards: 1, leader: 0, memoryLimitBytes: 2 ** 30 },
    nodeOptions: (ordinal) => (ordinal === 1 ? options : []),
  });
  const untilCopies = (count: number): Promise<void> =>
    cluster.until(([shard]) => shard?.inSync.length === count, { timeoutMs: 90_000 });
  await untilCopies(2);
  using clients = new DisposableStack();
  const [leader, small] = cluster.ports.map(({ resp: port }) => {
    const client = new Redis({ host: localhost, port, maxRetriesPerRequest: null });
    // The restart of the node breaks its connection.
    client.on('error', () => {});
    return clients.adopt(client, () => client.disconnect());
  }) as [Redis, Redis];
  const value = Buffer.alloc(100_000);
  for (let key = 0; key < 1200; key++) await leader.set(`old${key}`, value);
  options.push('--import', 'data:text/javascript,process.env.RDB_MEMORY_BUDGET_PERCENT=10');
  cluster.nodes[1]?.signal('SIGKILL');
  await untilCopies(1);
  while ((await readUsedShare(small)) < 1) await wait(50);
  for (let key = 0; key < 200; key++) {
    await leader.set(`new${key}`, value);
    // The engine takes memory in whole slabs.
    expect(await readUsedShare(small)).to.be.below(1.02 + limits.entriesBeyondBudget);
  }
  await leader.flushall();
  await untilCopies(2);
});
