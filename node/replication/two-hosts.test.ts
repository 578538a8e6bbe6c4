/** Two hosts over real sockets. The tests need no writes. */

import { once } from 'node:events';
import type { AddressInfo } from 'node:net';
import { realScheduler } from '@r-db/kubernetes/scheduler.ts';
import { MemoryLeases } from '@r-db/leases/memory-leases.ts';
import { expect } from 'chai';
import { afterEach, beforeEach, describe, it } from 'mocha';
import type { Serving } from '../engine/shard-functions.ts';
import type { NodeAddresses } from '../runtime/topology.ts';
import { TcpTransport } from './peers/tcp-transport.ts';
import { replicationBounds } from './replication-memory.ts';
import { ShardHost } from './shard-host.ts';
import { stillEngine } from './testing/still-engine.ts';
import { newContent, storeShardLease } from './testing/stored-lease.ts';

const cluster = 'demo';
const clusterId = '6d1f6c1e-0000-4000-8000-000000000001';
const nodes = ['demo-0', 'demo-1'];
const noMemory = { touched: 0, records: 0, index: 0, buffers: 0, reserved: 0 };
const incarnation = (ordinal: number) => `000000000000000${ordinal}`;

describe('two hosts of a shard', () => {
  let hosts: ShardHost[];
  let transports: TcpTransport[];
  let wallAheadMs: number;
  /** Free bytes of the follower. */
  let freeBytes: number;
  let published: Serving[];
  let onPublished: () => void;

  /** Resolves with the first published state that matches, or with the current one. */
  const servingThat = async (fits: (serving: Serving) => boolean): Promise<Serving> => {
    for (;;) {
      const last = published.at(-1);
      if (last !== undefined && fits(last)) return last;
      await new Promise<void>((resolve) => {
        onPublished = resolve;
      });
    }
  };
  const covered = (serving: Serving) =>
    serving.role === 'leader' &&
    serving.readUntilMs > realScheduler.nowMs() &&
    serving.readUntilMs < Number.POSITIVE_INFINITY;

  beforeEach(async () => {
    wallAheadMs = 0;
    freeBytes = 2 ** 30;
    published = [];
    onPublished = () => {};
    const leases = new MemoryLeases({ scheduler: realScheduler });
    storeShardLease(leases, { cluster, clusterId, shard: 0, content: newContent(nodes) });
    transports = nodes.map(
      (node, ordinal) =>
        new TcpTransport({
          self: {
            clusterId,
            node,
            incarnation: incarnation(ordinal),
            shards: 1,
            hashSeedCheck: 7n,
            version: 'test',
            contentFormat: 1,
          },
          keys: [Buffer.alloc(32, 'key')],
          scheduler: realScheduler,
          onRefused: () => {},
        }),
    );
    hosts = transports.map((transport, ordinal) => host(transport, ordinal, leases));
    const addresses = new Map<string, NodeAddresses>();
    for (const [ordinal, { server }] of transports.entries()) {
      server.listen(0, '127.0.0.1');
      await once(server, 'listening');
      const { port } = server.address() as AddressInfo;
      const address = { host: '127.0.0.1', port };
      addresses.set(nodes[ordinal] ?? '', { resp: address, grpc: address, peer: address });
    }
    for (const one of hosts) {
      one.setAddresses(addresses);
      one.start();
    }
  });

  afterEach(async () => {
    for (const one of hosts) await one[Symbol.asyncDispose]();
  });

  const host = (transport: TcpTransport, ordinal: number, leases: MemoryLeases): ShardHost =>
    new ShardHost({
      cluster,
      clusterId,
      self: `${nodes[ordinal]}/${incarnation(ordinal)}`,
      totalLoss: 'Hold',
      shards: 1,
      replication: { minInSync: 1, promiseMs: 3_000 },
      memoryBounds: replicationBounds(2 ** 30),
      network: {
        transport,
        onRefused: () => {},
        onPeers: () => {},
      },
      shardTime: { nowMs: () => 0, followLeader: () => {}, adjust: () => {} },
      onResolved: () => {},
      onAbandoned: () => {},
      engine: stillEngine({
        publish: (_, serving) => {
          if (ordinal !== 0) return;
          published.push(serving);
          onPublished();
        },
        memoryStatistics: () => ({
          ...noMemory,
          budget: 2 ** 30,
          used: ordinal === 0 ? 0 : 2 ** 30 - freeBytes,
        }),
      }),
      store: leases.client(nodes[ordinal] ?? ''),
      scheduler: realScheduler,
      wallMs: () => Date.now() + (ordinal === 0 ? wallAheadMs : 0),
      seed: ordinal,
      onReport: () => {},
    });

  it('ignore promises from before a suspension, and serve reads with new ones', async () => {
    await servingThat(covered);
    const before = published.length;
    wallAheadMs = 60_000;
    await servingThat((serving) => serving.role === 'leader' && serving.readUntilMs === 0);
    expect(published[before], 'the first word since').to.include({
      role: 'leader',
      readUntilMs: 0,
    });
    await servingThat(covered);
  }).timeout(10_000);

  it('reject writes while the follower is full, and accept them when it has memory again', async () => {
    await servingThat(covered);
    const refuses = (is: boolean) => (serving: Serving) =>
      serving.role === 'leader' && serving.refuseMemory === is;
    await servingThat(refuses(false));
    for (let time = 0; time < 2; time++) {
      freeBytes = 0;
      await servingThat(refuses(true));
      freeBytes = 2 ** 29;
      await servingThat(refuses(false));
    }
  }).timeout(20_000);
});
