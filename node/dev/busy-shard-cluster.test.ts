/** Background work on real nodes, while clients write to one shard without a pause. */
import { setTimeout as sleep } from 'node:timers/promises';
import { expect } from 'chai';
import { Redis } from 'ioredis';
import { describe, it } from 'mocha';
import { localhost } from './cluster-ports.ts';
import { freePorts } from './free-ports.ts';
import { startLocalCluster } from './local-cluster.ts';

const keys = 100_000;
const writersOfNode = 16;

describe('a steadily written shard of a local cluster', function () {
  this.timeout(120_000);

  it('loses its expired keys', async () => {
    await using cluster = await startLocalCluster({ ports: await freePorts(3), shards: 1 });
    await cluster.until((all) => all.every(({ inSync }) => inSync.length === 3), {
      timeoutMs: 60_000,
    });
    using connections = new DisposableStack();
    const connect = (port = cluster.ports[0]?.any ?? 0): Redis =>
      connections.adopt(new Redis({ host: localhost, port }), (one) => one.disconnect());
    const writeForever = async (writer: Redis): Promise<void> => {
      while (!connections.disposed) await writer.incr('counter').catch(() => undefined);
    };
    for (const { any } of cluster.ports) {
      for (let index = 0; index < writersOfNode; index++) void writeForever(connect(any));
    }
    const client = connect();
    for (let first = 0; first < keys; first += 1_000) {
      const names = Array.from({ length: 1_000 }, (_, index) => `key${first + index}`);
      await Promise.all(names.map((name) => client.set(name, 'x', 'PX', 2_000)));
    }
    // No event shows the end of the sweep.
    for (const endMs = performance.now() + 30_000; (await client.dbsize()) > 1; await sleep(100)) {
      expect(performance.now(), 'the sweep has starved').to.be.below(endMs);
    }
  });
});
