/** Two hosts with real engines and sockets. A shard splits while a client writes. */

import { realScheduler } from '@r-db/kubernetes/scheduler.ts';
import { MemoryLeases } from '@r-db/leases/memory-leases.ts';
import { formatShardLease, parseShardLease } from '@r-db/proto/leases.ts';
import { expect } from 'chai';
import { afterEach, beforeEach, describe, it } from 'mocha';
import type { NodeAddresses } from '../runtime/topology.ts';
import { EngineNode, identity } from './testing/engine-node.ts';
import { newContent, storeShardLease } from './testing/stored-lease.ts';

const nodes = ['demo-0', 'demo-1'];
const keys = Array.from({ length: 200 }, (_, index) => `key:${index}`);

describe('a shard that splits', () => {
  let all: EngineNode[];
  let leases: MemoryLeases;
  let onChange: () => void;

  const until = async (test: () => boolean): Promise<void> => {
    while (!test()) {
      await new Promise<void>((resolve) => {
        onChange = resolve;
        realScheduler.after(20, resolve);
      });
    }
  };

  beforeEach(async () => {
    onChange = () => {};
    leases = new MemoryLeases({ scheduler: realScheduler });
    storeShardLease(leases, { ...identity, shard: 0, content: newContent(nodes) });
    const notify = () => onChange();
    all = nodes.map((_, ordinal) => new EngineNode({ ordinal, leases, onChange: notify }));
    const addresses = new Map<string, NodeAddresses>();
    for (const [ordinal, node] of all.entries()) {
      addresses.set(nodes[ordinal] ?? '', await node.listen());
    }
    for (const { host } of all) {
      host.setAddresses(addresses);
      host.start();
    }
  });

  afterEach(async () => {
    for (const { host } of all) await host[Symbol.asyncDispose]();
  });

  it('keeps all data on both nodes, and accepts writes without an error', async () => {
    const [leader, follower] = all as [EngineNode, EngineNode];
    await until(() => leader.host.replicas()[0]?.inSync.length === 2);
    for (const key of keys) expect(await leader.run('SET', key, 'before')).to.equal('+OK\r\n');
    const content = { ...newContent(nodes), firstSlot: 8_192, parent: 0 };
    storeShardLease(leases, { ...identity, shard: 1, content });
    const isSplit = ({ harness }: EngineNode) => harness.engine.cellsOf(1).first === 512;
    for (let round = 0; !all.every(isSplit); round++) {
      const key = keys[round % keys.length] ?? '';
      expect(await leader.run('SET', key, 'after')).to.equal('+OK\r\n');
      expect(await leader.run('GET', key)).to.equal('$5\r\nafter\r\n');
    }
    for (const key of keys) expect(await leader.run('SET', key, 'last')).to.equal('+OK\r\n');
    for (const key of keys) expect(await leader.run('GET', key)).to.equal('$4\r\nlast\r\n');
    const counts = ({ harness: { engine } }: EngineNode) =>
      [0, 1].map((shard) => engine.shardStatistics(shard).keys);
    const [lower = 0, upper = 0] = counts(leader);
    expect(lower + upper).to.equal(keys.length);
    expect(Math.min(lower, upper)).to.be.above(0);
    await until(() => counts(follower).join() === counts(leader).join());
    await until(() => {
      const stored = leases.objects.get('demo-shard-1');
      const parsed = stored && parseShardLease(stored);
      return parsed?.ok === true && parsed.content.parent === undefined;
    });
  }).timeout(60_000);

  it('gets no new copy while the Lease of a shard that was split off is missing', async () => {
    const [leader] = all as [EngineNode];
    const { engine } = leader.harness;
    await until(() => leader.host.replicas()[0]?.inSync.length === 2);
    const createShard = engine.createShard.bind(engine);
    const created: number[] = [];
    engine.createShard = (shard) => {
      if (shard === 0) created.push(engine.cellsOf(0).end);
      createShard(shard);
    };
    const store = leases.client('operator');
    const stored = leases.objects.get('demo-shard-0');
    if (stored === undefined) throw new Error('no Lease');
    const reset = { ...newContent(nodes), epoch: 3, generation: 2, revision: 99, lastSlot: 8_191 };
    await store.update(stored, formatShardLease(reset, 0));
    await until(() => created.length > 0 || leader.eventKinds.has('data-refused'));
    const child = { ...newContent(nodes), firstSlot: 8_192, splitEpoch: 2 };
    storeShardLease(leases, { ...identity, shard: 1, content: child });
    await until(() => created.length > 0);
    expect(created).to.deep.equal([512]);
    await until(() => leader.host.replicas().every(({ inSync }) => inSync.length === 2));
    expect(await leader.run('SET', 'foo', '1')).to.equal('+OK\r\n');
    expect(engine.shardStatistics(1).keys).to.equal(1);
    expect(leases.objects.get('demo-shard-0')?.annotations['rdb.dev/last-slot']).to.equal('8191');
  }).timeout(60_000);

  // The operator must not take this report for a planned shard.
  it('is reported without a revision if a node only knows the Lease of a later shard', async () => {
    const [{ host }] = all as [EngineNode];
    const content = { ...newContent(nodes), firstSlot: 4_096 };
    storeShardLease(leases, { ...identity, shard: 2, content });
    await until(() => host.replicas().length === 3);
    expect(host.replicas()[1]).to.include({ slots: 'Parent', revision: 0, leaseLost: true });
  });

  it('redirects clients of a follower that has not seen the prepared Lease', async () => {
    const [leader, follower] = all as [EngineNode, EngineNode];
    await until(() => all.every(({ host }) => host.replicas()[0]?.inSync.length === 2));
    const redirect = await follower.run('GET', 'foo');
    expect(redirect).to.match(/^-MOVED 12182 /);
    // Another thread can run a command as soon as the slots have moved.
    const { engine } = follower.harness;
    const { splitShard } = engine;
    const reply = Promise.withResolvers<string>();
    engine.splitShard = (...given) => {
      const isDone = splitShard(...given);
      if (isDone) reply.resolve(follower.run('GET', 'foo'));
      return isDone;
    };
    leases.setOutage('frozen', 'demo-0');
    const content = { ...newContent(nodes), firstSlot: 8_192, parent: 0 };
    storeShardLease(leases, { ...identity, shard: 1, content });
    await until(() => follower.host.core(1) !== undefined);
    leases.setOutage('frozen', 'demo-1');
    leases.setOutage('none', 'demo-0');
    expect(await reply.promise).to.equal(redirect);
    expect(await follower.run('GET', 'foo')).to.equal(redirect);
    expect(await leader.run('SET', 'foo', 'after')).to.equal('+OK\r\n');
    leases.setOutage('none', 'demo-1');
    await until(() => follower.host.replicas()[1]?.splitEpoch !== undefined);
    expect(await follower.run('GET', 'foo')).to.equal(redirect);
  }).timeout(60_000);

  it('keeps the connection to a node that gets a request before it knows the new shard', async () => {
    const { host } = all[0] as EngineNode;
    const { network } = host;
    await until(() => host.replicas()[0]?.inSync.length === 2);
    const connection = network?.connectionTo('demo-1');
    if (network === undefined || connection === undefined) throw new Error('no connection');
    const result = Promise.withResolvers<string>();
    network.forwarding = {
      onRequest: () => {},
      keepsAnswer: () => true,
      onAnswer: (_, __, { outcome }) => result.resolve(outcome),
      onClosed: (closed) => closed === connection && result.resolve('closed'),
    };
    connection.forward(1, {
      ...{ shard: 1, firstSlot: 12_182, lastSlot: 12_182, database: 0, id: undefined },
      commands: Buffer.from('*2\r\n$3\r\nGET\r\n$3\r\nfoo\r\n'),
      protocol: 2,
    });
    connection.flush();
    expect(await result.promise).to.equal('not-executed');
  }).timeout(60_000);
});
