import { localhost } from '@r-db/node/dev/cluster-ports.ts';
import { freePorts } from '@r-db/node/dev/free-ports.ts';
import { startLocalCluster } from '@r-db/node/dev/local-cluster.ts';
import { expect } from 'chai';
import { Redis } from 'ioredis';
import { describe, it } from 'mocha';
import { startDelayedNetwork } from './delayed-network.ts';

const delayMs = 30;

describe('the delayed network of a soak test', () => {
  // Node 0 usually dials. The reversed order covers a link that its other end has dialed.
  for (const order of ['ascending', 'reversed']) {
    it(`delays each commit of real nodes in both directions, in ${order} order`, async () => {
      const ports = await freePorts(2);
      const isReversed = order === 'reversed';
      const listed = isReversed ? ports.toReversed() : ports;
      await using network = await startDelayedNetwork(listed, delayMs);
      const nodeOptions = (ordinal: number) =>
        network.nodeOptions(isReversed ? 1 - ordinal : ordinal);
      await using cluster = await startLocalCluster({ ports, shards: 1, leader: 0, nodeOptions });
      await cluster.until(([shard]) => shard?.inSync.length === 2, { timeoutMs: 60_000 });
      const client = new Redis({ host: localhost, port: ports[0]?.any ?? 0 });
      using _closed = { [Symbol.dispose]: () => client.disconnect() };
      for (let write = 0; write < 5; write++) {
        const startMs = performance.now();
        await client.set('a', write);
        expect(performance.now() - startMs).to.be.above(1.5 * delayMs);
      }
    }).timeout(120_000);
  }
});
