/** A short patch copies its whole value. The host must pass this cost to its volume and to its log. */

import { mock } from 'node:test';
import { setTimeout as delay } from 'node:timers/promises';
import { realScheduler } from '@r-db/kubernetes/scheduler.ts';
import { MemoryLeases } from '@r-db/leases/memory-leases.ts';
import { expect } from 'chai';
import { describe, it } from 'mocha';
import { keptBytesOf } from '../engine/content.ts';
import { NodeVolume } from '../persistence/node-volume.ts';
import { FakeDisk } from '../persistence/testing/fake-disk.ts';
import { limits } from './core/limits.ts';
import { EngineNode, type EngineNodeOptions, identity } from './testing/engine-node.ts';
import { newContent, storeShardLease } from './testing/stored-lease.ts';

const valueBytes = 2 ** 20;

function makeOptions(): Omit<EngineNodeOptions, 'ordinal'> {
  const leases = new MemoryLeases({ scheduler: realScheduler });
  storeShardLease(leases, { ...identity, shard: 0, content: newContent(['demo-0', 'demo-1']) });
  return { leases, onChange: () => {}, minInSync: 1 };
}

async function createValue(leader: EngineNode): Promise<void> {
  leader.host.start();
  const words = ['SETRANGE', 'k', `${valueBytes - 1}`, 'x'];
  while ((await leader.run(...words)) !== `:${valueBytes}\r\n`) await delay(10);
}

describe('the cost of patches', () => {
  it('is known to the volume', async () => {
    const ignore = (): void => {};
    await using volume = new NodeVolume({
      ...{ folder: 'data', owner: { node: 'demo-0', hashSeed: 'ab' }, disk: new FakeDisk() },
      ...{ scheduler: realScheduler, onWarning: ignore, onFailure: ignore },
      lock: async () => ({ [Symbol.dispose]: ignore }),
    });
    const open = mock.method(volume, 'open');
    const storeEntry = mock.method(volume, 'storeEntry');
    const leader = new EngineNode({ ...makeOptions(), ordinal: 0, volume });
    await using _host = leader.host;
    await createValue(leader);
    await leader.run('APPEND', 'k', 'x');
    const source = open.mock.calls[0]?.arguments[0];
    const patch = storeEntry.mock.calls.at(-1)?.arguments[1] ?? expect.fail('nothing was stored');
    expect(patch.content.length).to.be.below(200);
    expect(source?.costOf?.([patch])).to.be.within(valueBytes, valueBytes * 1.1);
  });

  it('limits the entries that a follower gets at once', async () => {
    const options = makeOptions();
    const leader = new EngineNode({ ...options, ordinal: 0 });
    const follower = new EngineNode({ ...options, ordinal: 1 });
    await using first = leader.host;
    await using second = follower.host;
    await createValue(leader);
    const patches = (3 * limits.messageCopiedBytesMax) / valueBytes;
    for (let count = 0; count < patches; count++) await leader.run('APPEND', 'k', 'x');
    const apply = mock.method(follower.harness.engine, 'apply');
    const addresses = new Map([
      ['demo-0', await leader.listen()],
      ['demo-1', await follower.listen()],
    ]);
    for (const host of [first, second]) host.setAddresses(addresses);
    second.start();
    while (first.replicas()[0]?.inSync.length !== 2) await delay(10);
    const copied = apply.mock.calls.map(({ arguments: [, contents] }) =>
      contents.reduce((sum, content) => sum + keptBytesOf(content), 0),
    );
    const bytesMax = limits.messageCopiedBytesMax;
    expect(Math.max(...copied)).to.be.within(bytesMax / 2, bytesMax + 2 * valueBytes);
  });
});
