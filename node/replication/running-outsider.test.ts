/** The only member and its volume are lost. A person accepts the older copy of a node outside the set. */

import { setTimeout as delay } from 'node:timers/promises';
import { realScheduler } from '@r-db/kubernetes/scheduler.ts';
import { MemoryLeases } from '@r-db/leases/memory-leases.ts';
import { recoverFrom } from '@r-db/proto/choose-copy.ts';
import { formatShardLease, parseShardLease } from '@r-db/proto/leases.ts';
import { expect } from 'chai';
import { describe, it } from 'mocha';
import { FakeDisk } from '../persistence/testing/fake-disk.ts';
import { EngineNode, identity } from './testing/engine-node.ts';
import { makeVolume } from './testing/fake-volume.ts';
import { newContent, storeShardLease } from './testing/stored-lease.ts';

describe('the chosen copy of a node outside the set', () => {
  for (const restarts of [true, false]) {
    it(`continues ${restarts ? 'after a restart' : 'in the process that wrote it'}`, async () => {
      const leases = new MemoryLeases({ scheduler: realScheduler });
      const content = newContent(['demo-0', 'demo-1']);
      storeShardLease(leases, { ...identity, shard: 0, content });
      const disk = new FakeDisk();
      await using stack = new AsyncDisposableStack();
      const options = { leases, onChange: () => {}, minInSync: 1 };
      const volume = stack.use(makeVolume(disk));
      const leader = new EngineNode({ ...options, ordinal: 0 });
      let other = new EngineNode({ ...options, ordinal: 1, volume });
      const addresses = new Map([
        ['demo-0', await leader.listen()],
        ['demo-1', await other.listen()],
      ]);
      for (const { host } of [leader, other]) {
        stack.use(host).setAddresses(addresses);
        host.start();
      }
      const countMembers = () => leader.host.replicas()[0]?.inSync.length;
      while (countMembers() !== 2) await delay(10);
      await leader.run('SET', 'k', 'v');
      await new Promise<void>((resolve) => volume.whenSynced(resolve));

      // A full disk removes the follower from the set. Its process continues.
      disk.fault = (call) => {
        if (call === 'write') throw new Error('ENOSPC');
      };
      await leader.run('SET', 'later', 'v');
      while (countMembers() !== 1) await delay(10);
      await leader.host[Symbol.asyncDispose]();
      disk.fault = () => {};
      await new Promise<void>((resolve) => volume.whenSynced(resolve));

      const lease = leases.objects.get('demo-shard-0') ?? expect.fail('no Lease');
      const parsed = parseShardLease(lease);
      if (!parsed.ok) throw parsed.error;
      const [copy = expect.fail('no copy')] = other.host.replicas()[0]?.storedCopy ?? [];
      const chosen = formatShardLease(recoverFrom(parsed.content, copy), Date.now());
      expect((await leases.client('operator').update(lease, chosen)).kind).to.equal('won');

      if (restarts) {
        await other.host[Symbol.asyncDispose]();
        const next = stack.use(makeVolume(disk.copy()));
        other = new EngineNode({ ...options, ordinal: 1, start: 1, volume: next });
        stack.use(other.host).start();
      }
      while (other.host.replicas()[0]?.leading !== true) await delay(10);
      expect(await other.run('GET', 'k')).to.equal('$1\r\nv\r\n');
    });
  }
});
