/** A Lease names the members of an in-sync set. A power failure must not take their stored copies. */

import { realScheduler } from '@r-db/kubernetes/scheduler.ts';
import { MemoryLeases } from '@r-db/leases/memory-leases.ts';
import { chooseCopy } from '@r-db/proto/choose-copy.ts';
import { type Member, memberText, parseShardLease } from '@r-db/proto/leases.ts';
import { expect } from 'chai';
import { describe, it } from 'mocha';
import { EngineNode, identity } from '../replication/testing/engine-node.ts';
import { newContent, storeShardLease } from '../replication/testing/stored-lease.ts';
import { NodeVolume } from './node-volume.ts';
import { readStoredCopies } from './stored-copies.ts';
import { FakeDisk } from './testing/fake-disk.ts';

interface Named {
  readonly member: Member;
  readonly generation: number;
  readonly epoch: number;
  /** What the member's disk would have if the power had failed at this moment. */
  readonly disk: FakeDisk;
}

describe('the volume of a member', () => {
  it('has its copy after a power failure, from the moment when the Lease names the member', async () => {
    const disks = [new FakeDisk(), new FakeDisk()];
    const named = new Map<string, Named>();
    const leases = new MemoryLeases({
      scheduler: realScheduler,
      beforeStore: (lease) => {
        const parsed = parseShardLease(lease);
        if (!parsed.ok) return;
        const { inSync, generation, epoch } = parsed.content;
        for (const member of inSync) {
          const disk = disks[Number(member.node.at(-1))]?.failPower(() => 0.9);
          const text = memberText(member);
          if (disk && !named.has(text)) named.set(text, { member, generation, epoch, disk });
        }
      },
    });
    storeShardLease(leases, { ...identity, shard: 0, content: newContent(['demo-0', 'demo-1']) });
    let onChange = (): void => {};
    const until = async (test: () => boolean): Promise<void> => {
      while (!test()) {
        await new Promise<void>((resolve) => {
          onChange = resolve;
          realScheduler.after(20, resolve);
        });
      }
    };
    const ended: string[][] = [[], []];
    const startNode = async (ordinal: number) => {
      const volume = new NodeVolume({
        ...{ folder: 'data', disk: disks[ordinal] as FakeDisk, scheduler: realScheduler },
        owner: { node: `demo-${ordinal}`, hashSeed: '7' },
        lock: async () => ({ [Symbol.dispose]: () => {} }),
        onWarning: (message) => expect.fail(message),
        onFailure: ({ message }) => expect.fail(message),
        sizes: { fileBytes: 100_000, compactBytesMin: 2 ** 30 },
      });
      const node = new EngineNode({
        ...{ ordinal, leases, volume, minInSync: 1, start: ended[ordinal]?.length ?? 0 },
        onChange: () => onChange(),
        // The log of the leader is too short for a new follower, so that needs a snapshot.
        memoryLimitBytes: 2 ** 26,
      });
      const address = await node.listen();
      const end = async (): Promise<void> => {
        await node.host[Symbol.asyncDispose]();
        await volume[Symbol.asyncDispose]();
        ended[ordinal]?.push(node.name);
      };
      return { node, address, end };
    };
    type Started = Awaited<ReturnType<typeof startNode>>;
    const connect = (...nodes: readonly Started[]): void => {
      const addresses = new Map(nodes.map((one, ordinal) => [`demo-${ordinal}`, one.address]));
      for (const { node } of nodes) node.host.setAddresses(addresses);
    };

    const leader = await startNode(0);
    connect(leader);
    leader.node.host.start();
    await until(() => named.has(leader.node.name));
    for (let key = 0; key < 400; key++) {
      expect(await leader.node.run('SET', `${key}`, 'x'.repeat(10_000))).to.equal('+OK\r\n');
    }
    // The follower gets a snapshot, and then continues with its stored copy.
    for (let start = 0; start < 2; start++) {
      const follower = await startNode(1);
      connect(leader, follower);
      follower.node.host.start(ended[1]);
      await until(() => named.has(follower.node.name));
      await follower.end();
    }
    await until(() => leader.node.host.replicas()[0]?.inSync.length === 1);
    await leader.end();
    const next = await startNode(0);
    connect(next);
    next.node.host.start(ended[0]);
    await until(() => named.has(next.node.name));
    await next.end();

    const lost: string[] = [];
    for (const [text, { member, generation, epoch, disk }] of named) {
      const names = (await readStoredCopies(disk, 'data')).get(0) ?? [];
      if (chooseCopy({ inSync: [member], generation, epoch }, names) === undefined) lost.push(text);
    }
    expect(lost).to.deep.equal([]);
    expect(named.size).to.equal(4);
  }).timeout(120_000);
});
