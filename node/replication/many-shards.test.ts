/** A host with many shards, which no other node shares. */

import { ManualScheduler } from '@r-db/kubernetes/testing/manual-scheduler.ts';
import { MemoryLeases } from '@r-db/leases/memory-leases.ts';
import { expect } from 'chai';
import { describe, it } from 'mocha';
import { limits } from './limits.ts';
import { TcpTransport } from './peers/tcp-transport.ts';
import { replicationBounds } from './replication-memory.ts';
import { ShardHost } from './shard-host.ts';
import { stillEngine } from './testing/still-engine.ts';
import { newContent, storeShardLease } from './testing/stored-lease.ts';

const shards = 300;
const cluster = 'demo';
const clusterId = '6d1f6c1e-0000-4000-8000-000000000001';
const node = 'demo-0';
const incarnation = '0000000000000001';
const memory = { touched: 0, records: 0, index: 0, buffers: 0, reserved: 0, used: 0 };

describe('a host that begins to lead many shards', () => {
  it('sends heartbeats for several new leaderships together', async () => {
    const scheduler = new ManualScheduler();
    const leases = new MemoryLeases({ scheduler });
    for (let shard = 0; shard < shards; shard++) {
      storeShardLease(leases, { cluster, clusterId, shard, content: newContent([node]) });
    }
    const transport = new TcpTransport({
      self: {
        ...{ clusterId, node, incarnation, shards },
        ...{ hashSeedCheck: 7n, version: 'test', contentFormat: 1 },
      },
      keys: [Buffer.alloc(32, 'key')],
      scheduler,
      onRefused: () => {},
    });
    /** The host adjusts its time before each heartbeat. */
    const beatsMs: number[] = [];
    const led = new Set<number>();
    await using host = new ShardHost({
      ...{ cluster, clusterId, shards, self: `${node}/${incarnation}`, totalLoss: 'Hold' },
      replication: { minInSync: 1, promiseMs: 3_000 },
      memoryBounds: replicationBounds(2 ** 30),
      network: { transport, onRefused: () => {}, onPeers: () => {} },
      shardTime: {
        nowMs: () => 0,
        followLeader: () => {},
        adjust: () => beatsMs.push(scheduler.nowMs()),
      },
      onResolved: () => {},
      onAbandoned: () => {},
      engine: stillEngine({
        publish: () => {},
        memoryStatistics: () => ({ ...memory, budget: 2 ** 30 }),
      }),
      store: leases.client(node),
      scheduler,
      wallMs: () => scheduler.nowMs(),
      seed: 1,
      onReport: ({ shard, role }) => {
        if (role === 'leader') led.add(shard);
      },
    });
    host.start();
    const pauseMs = shards * limits.heartbeatShardMs;
    while (led.size < shards) await scheduler.advance(1);
    await scheduler.advance(pauseMs);
    const pausesMs = beatsMs.slice(1).map((beatMs, at) => beatMs - (beatsMs[at] ?? 0));
    expect(Math.min(...pausesMs)).to.be.closeTo(pauseMs, 0.001);
  });
});
