/** A node with a volume gives a shard away, and continues to store other shards. */

import { setTimeout as delay } from 'node:timers/promises';
import { realScheduler } from '@r-db/kubernetes/scheduler.ts';
import { MemoryLeases } from '@r-db/leases/memory-leases.ts';
import { annotationNames } from '@r-db/proto/leases.ts';
import { expect } from 'chai';
import { describe, it } from 'mocha';
import type { NodeVolume } from '../persistence/node-volume.ts';
import { logBytesOf, readStoredCopies } from '../persistence/stored-copies.ts';
import { FakeDisk } from '../persistence/testing/fake-disk.ts';
import { firstName } from '../persistence/testing/open-volume.ts';
import { start } from './core/position.ts';
import { EngineNode, identity } from './testing/engine-node.ts';
import { fileBytes, makeVolume } from './testing/fake-volume.ts';
import { newContent, storeShardLease } from './testing/stored-lease.ts';

/** Each new copy replaces the last one, so only the last file is needed. */
async function storeOtherShard(volume: NodeVolume): Promise<void> {
  for (let count = 0; count < 20; count++) {
    volume.beginCopy(1, firstName, start);
    volume.storeCut(1, Buffer.alloc(fileBytes), 0);
    volume.endCopy(1, Buffer.alloc(0), 0);
    await new Promise<void>((resolve) => volume.whenSynced(resolve));
  }
}

describe('a shard that has moved to another node', () => {
  it('keeps no file of its old volume, and can return', async () => {
    const leases = new MemoryLeases({ scheduler: realScheduler });
    storeShardLease(leases, { ...identity, shard: 0, content: newContent(['demo-0', 'demo-1']) });
    const disk = new FakeDisk();
    await using volume = makeVolume(disk);
    const options = { leases, onChange: () => {}, minInSync: 1 };
    const leader = new EngineNode({ ...options, ordinal: 0 });
    const follower = new EngineNode({ ...options, ordinal: 1, volume });
    await using first = leader.host;
    await using second = follower.host;
    const addresses = new Map([
      ['demo-0', await leader.listen()],
      ['demo-1', await follower.listen()],
    ]);
    for (const host of [first, second]) {
      host.setAddresses(addresses);
      host.start();
    }
    async function assign(nodes: string): Promise<void> {
      const lease = leases.objects.get('demo-shard-0') ?? expect.fail('no Lease');
      const annotations = { [annotationNames.assignment]: nodes };
      await leases.client('operator').update(lease, { annotations });
    }
    const awaitTwoMembers = async (): Promise<void> => {
      while (first.replicas()[0]?.inSync.length !== 2) await delay(10);
    };
    await awaitTwoMembers();
    await leader.run('SET', 'k', 'v');

    await assign('demo-0');
    while (second.core(0)?.holding.generation !== undefined) await delay(10);
    await storeOtherShard(volume);
    expect(await logBytesOf(disk, 'data')).to.be.below(5 * fileBytes);
    expect(volume.storedNames(0)).to.deep.equal([]);

    await assign('demo-0,demo-1');
    await awaitTwoMembers();
    const [name] = (await readStoredCopies(disk.copy(), 'data')).get(0) ?? [];
    expect(name?.sequence).to.equal(first.core(0)?.positions.applied.sequence);
  });
});
