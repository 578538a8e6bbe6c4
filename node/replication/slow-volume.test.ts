/** A node whose volume is slower than the network. */

import { setTimeout as wait } from 'node:timers/promises';
import { realScheduler } from '@r-db/kubernetes/scheduler.ts';
import { MemoryLeases } from '@r-db/leases/memory-leases.ts';
import { expect } from 'chai';
import { describe, it } from 'mocha';
import type { ReplicaVolume } from './replica-volume.ts';
import { EngineNode, identity } from './testing/engine-node.ts';
import { newContent, storeShardLease } from './testing/stored-lease.ts';

/** Has too much to write after each part of a snapshot, until the disk has taken it. */
class SlowVolume implements ReplicaVolume {
  readonly syncsAlways = false;
  #isFull = false;
  cuts = 0;
  cutsWhileFull = 0;

  watchDisk = (): void => {};
  isFullFor = (): boolean => this.#isFull;
  open = async () => new Map<number, never>();
  storedNames = () => [];
  whenWritten = (task: () => void): void => task();
  writeNow = (): void => {};
  whenSynced = (task: () => void): void => task();
  storeCut = (): void => {
    this.cuts++;
    if (this.#isFull) this.cutsWhileFull++;
    this.#isFull = true;
    realScheduler.after(50, () => {
      this.#isFull = false;
    });
  };
  beginCopy = (): void => {};
  rewriteCopy = (): void => {};
  storeEntry = (): void => {};
  endCopy = (): void => {};
  addName = (): void => {};
  dropCopy = (): void => {};
  loadCopy = async (): Promise<undefined> => undefined;
}

describe('a volume that is slower than a snapshot', () => {
  it('gets the next part only when it has room for it', async () => {
    const leases = new MemoryLeases({ scheduler: realScheduler });
    const content = newContent(['demo-0', 'demo-1']);
    storeShardLease(leases, { ...identity, shard: 0, content });
    let onChange = (): void => {};
    // The log of the leader is too short for the follower, so it needs a snapshot.
    const memoryLimitBytes = 2 ** 26;
    const options = { leases, onChange: () => onChange(), minInSync: 1, memoryLimitBytes };
    const volume = new SlowVolume();
    const leader = new EngineNode({ ...options, ordinal: 0 });
    const follower = new EngineNode({ ...options, ordinal: 1, volume });
    const addresses = new Map([
      ['demo-0', await leader.listen()],
      ['demo-1', await follower.listen()],
    ]);
    const until = async (test: () => boolean): Promise<void> => {
      while (!test()) {
        await new Promise<void>((resolve) => {
          onChange = resolve;
          realScheduler.after(20, resolve);
        });
      }
    };
    leader.host.setAddresses(addresses);
    leader.host.start();
    await until(() => leader.host.core(0)?.serving.role === 'leader');
    for (let key = 0; key < 400; key++) {
      expect(await leader.run('SET', `${key}`, 'x'.repeat(10_000))).to.equal('+OK\r\n');
    }
    follower.host.setAddresses(addresses);
    follower.host.start();
    await until(() => leader.host.replicas()[0]?.inSync.length === 2);
    expect(volume.cuts).to.be.above(2);
    expect(volume.cutsWhileFull).to.equal(0);
    for (const { host } of [leader, follower]) await host[Symbol.asyncDispose]();
  }).timeout(60_000);
});

describe('a volume that takes long to read', () => {
  it('lets its node redirect clients to the leader meanwhile', async () => {
    const leases = new MemoryLeases({ scheduler: realScheduler });
    storeShardLease(leases, { ...identity, shard: 0, content: newContent(['demo-0', 'demo-1']) });
    const options = { leases, onChange: () => {}, minInSync: 1 };
    const volume = new SlowVolume();
    const read = Promise.withResolvers<Map<number, never>>();
    volume.open = () => read.promise;
    const leader = new EngineNode({ ...options, ordinal: 0 });
    const starting = new EngineNode({ ...options, ordinal: 1, volume });
    const addresses = new Map([
      ['demo-0', await leader.listen()],
      ['demo-1', await starting.listen()],
    ]);
    for (const { host } of [starting, leader]) {
      host.setAddresses(addresses);
      host.start();
    }
    while (starting.host.otherLeader(0) === undefined) await wait(5);
    const { port } = addresses.get('demo-0')?.resp ?? {};
    expect(await starting.run('GET', 'a')).to.equal(`-MOVED 15495 127.0.0.1:${port}\r\n`);
    read.resolve(new Map<number, never>());
    // The cores begin their own watch now. Until they have the Lease, the redirect must stay.
    for (let turn = 0; turn < 1_000; turn++) {
      expect(starting.host.otherLeader(0)).to.equal('demo-0');
      await (turn % 100 === 99 ? wait(1) : undefined);
    }
    while (leader.host.replicas()[0]?.inSync.length !== 2) await wait(5);
    for (const { host } of [leader, starting]) await host[Symbol.asyncDispose]();
  }).timeout(60_000);
});
