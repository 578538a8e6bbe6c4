import { setTimeout as delay } from 'node:timers/promises';
import { realScheduler } from '@r-db/kubernetes/scheduler.ts';
import { MemoryLeases } from '@r-db/leases/memory-leases.ts';
import { expect } from 'chai';
import { describe, it } from 'mocha';
import type { NodeAddresses } from '../runtime/topology.ts';
import { EngineNode, identity } from './testing/engine-node.ts';
import { newContent, storeShardLease } from './testing/stored-lease.ts';

describe('a follower that receives a snapshot', () => {
  it('installs nothing while compression is behind, and continues afterwards', async () => {
    const leases = new MemoryLeases({ scheduler: realScheduler });
    storeShardLease(leases, { ...identity, shard: 0, content: newContent(['demo-0', 'demo-1']) });
    // The log is too short for all writes, so the follower needs a snapshot.
    const options = { leases, onChange: () => {}, minInSync: 1, memoryLimitBytes: 2 ** 26 };
    const leader = new EngineNode({ ...options, ordinal: 0 });
    await using first = leader.host;
    const addresses = new Map<string, NodeAddresses>([['demo-0', await leader.listen()]]);
    first.start();
    for (let key = 0; key < 500; key++) {
      while ((await leader.run('SET', `${key}`, 'v'.repeat(10_000))) !== '+OK\r\n') await delay(10);
    }

    const follower = new EngineNode({ ...options, ordinal: 1 });
    await using second = follower.host;
    const { engine } = follower.harness;
    const keysAtQuestions: number[] = [];
    engine.awaitsCompression = () => keysAtQuestions.push(engine.shardStatistics(0).keys) === 1;
    addresses.set('demo-1', await follower.listen());
    for (const host of [first, second]) host.setAddresses(addresses);
    second.start();
    while (first.replicas()[0]?.inSync.length !== 2) await delay(10);
    expect(keysAtQuestions.slice(0, 2)).to.deep.equal([0, 0]);
    expect(engine.shardStatistics(0).keys).to.equal(500);
  }).timeout(60_000);
});
