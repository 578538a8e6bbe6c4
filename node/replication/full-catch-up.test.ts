import { setTimeout as delay } from 'node:timers/promises';
import { realScheduler } from '@r-db/kubernetes/scheduler.ts';
import { MemoryLeases } from '@r-db/leases/memory-leases.ts';
import { expect } from 'chai';
import { describe, it } from 'mocha';
import type { NodeAddresses } from '../runtime/topology.ts';
import { EngineNode, identity } from './testing/engine-node.ts';
import { newContent, storeShardLease } from './testing/stored-lease.ts';

describe('a follower far beyond its budget', () => {
  it('refuses small entries while it catches up by log, but not as a member', async () => {
    const leases = new MemoryLeases({ scheduler: realScheduler });
    storeShardLease(leases, { ...identity, shard: 0, content: newContent(['demo-0', 'demo-1']) });
    const options = { leases, onChange: () => {}, minInSync: 1 };
    const leader = new EngineNode({ ...options, ordinal: 0 });
    await using first = leader.host;
    const addresses = new Map<string, NodeAddresses>([['demo-0', await leader.listen()]]);
    first.start();
    while ((await leader.run('SET', 'key', 'value')) !== '+OK\r\n') await delay(10);

    const follower = new EngineNode({ ...options, ordinal: 1 });
    await using second = follower.host;
    const { engine } = follower.harness;
    const memory = engine.memoryStatistics();
    let used = 2 * memory.budget;
    engine.memoryStatistics = () => ({ ...memory, used });
    let offers = 0;
    const costOf = engine.costOf.bind(engine);
    engine.costOf = (content) => {
      offers++;
      return costOf(content);
    };
    const isMember = (): boolean => first.replicas()[0]?.inSync.length === 2;
    addresses.set('demo-1', await follower.listen());
    for (const host of [first, second]) host.setAddresses(addresses);
    second.start();
    while (offers < 2 && !isMember()) await delay(10);
    expect(engine.shardStatistics(0).keys).to.equal(0);

    used = 0;
    while (!isMember()) await delay(10);
    used = 2 * memory.budget;
    expect(await leader.run('DEL', 'key')).to.equal(':1\r\n');
    expect(isMember()).to.equal(true);
  }).timeout(60_000);
});
