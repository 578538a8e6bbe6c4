import { Metadata, status } from '@grpc/grpc-js';
import type { StatsResponse, TopologyResponse } from '@r-db/proto/generated/rdb/v1/cluster.ts';
import { expect } from 'chai';
import { afterEach, beforeEach, describe, it } from 'mocha';
import {
  callUnary,
  failureOf,
  type GrpcHarness,
  makeTopology,
  startGrpcHarness,
} from './testing/grpc-harness.ts';
import { MemoryEngine } from './testing/memory-engine.ts';

describe('Cluster over gRPC', () => {
  let engine: MemoryEngine;
  let harness: GrpcHarness;

  beforeEach(async () => {
    engine = new MemoryEngine({ shards: 4 });
    harness = await startGrpcHarness(engine.asEngine());
  });

  afterEach(async () => {
    await harness[Symbol.asyncDispose]();
    expect(harness.faults).to.deep.equal([]);
  });

  it('sends the whole topology first, and then only changes', async () => {
    const stream = harness.cluster.topology({});
    stream.on('error', () => undefined);
    const messages = stream[Symbol.asyncIterator]() as AsyncIterator<TopologyResponse>;
    const next = async (): Promise<TopologyResponse> =>
      (await messages.next()).value as TopologyResponse;
    const coming = next();
    harness.setTopology(makeTopology(4, ['test-0', 'test-1']));
    const first = await coming;
    expect(first).to.include({
      complete: true,
      clusterId: 'cluster-uid',
      shardsTotal: 4,
      version: 1n,
    });
    expect(first.shards.map(({ leader }) => leader)).to.deep.equal([
      'test-0',
      'test-1',
      'test-0',
      'test-1',
    ]);
    expect(first.shards[1]).to.include({
      firstSlot: 4096,
      lastSlot: 8191,
      epoch: 1n,
      generation: 1n,
    });
    expect(first.nodes.map(({ name, grpc }) => `${name} ${grpc?.port}`)).to.deep.equal([
      'test-0 7379',
      'test-1 7380',
    ]);
    expect(first.info).to.deep.include({
      cluster: 'test',
      node: 'test-0',
      retriesOnce: true,
      keyBytesMax: 65_536,
    });

    harness.setTopology({ ...makeTopology(4, ['test-0', 'test-1'], 2) }); // Nothing that a client sees.
    harness.setTopology(makeTopology(4, ['test-0', 'test-1', '', 'test-1'], 3));
    const second = await next();
    expect(second).to.include({ complete: false, version: 3n });
    expect(second.nodes).to.deep.equal([]);
    expect(second.shards.map(({ shard, leader }) => [shard, leader])).to.deep.equal([[2, '']]);

    const { nodes, ...rest } = makeTopology(4, ['test-0', 'test-1', '', 'test-1'], 4);
    harness.setTopology({ ...rest, nodes: nodes.filter(({ name }) => name !== 'test-1') });
    expect(await next()).to.deep.include({ removedNodes: ['test-1'], shards: [], nodes: [] });

    const { shards, ...others } = makeTopology(4, ['test-0', 'test-1', '', 'test-1'], 5);
    const lastFailover = {
      ...{ node: 'test-1', cause: 'LeaderLost', time: '2026-01-01T00:00:00.000Z' },
      ...{ detectionMilliseconds: 900.4, promotionMilliseconds: 40 },
    };
    harness.setTopology({
      ...others,
      shards: shards.map((one) => (one.shard === 3 ? { ...one, lastFailover } : one)),
    });
    const changed = (await next()).shards;
    expect(changed.map(({ shard }) => shard)).to.deep.equal([3]);
    expect(changed[0]?.lastFailover).to.deep.equal({
      ...{ node: 'test-1', cause: 'LeaderLost', timeMs: BigInt(Date.UTC(2026, 0, 1)) },
      ...{ detectionMs: 900n, promotionMs: 40n },
    });
    stream.cancel();
  });

  it('sends the slots of shards that split, and removed shards', async () => {
    const stream = harness.cluster.topology({});
    stream.on('error', () => undefined);
    const messages = stream[Symbol.asyncIterator]() as AsyncIterator<TopologyResponse>;
    const next = async (): Promise<TopologyResponse> =>
      (await messages.next()).value as TopologyResponse;
    const topology = makeTopology(2, ['test-0']);
    harness.setTopology(topology);
    await next();
    const [first, second] = topology.shards;
    if (first === undefined || second === undefined) throw new Error('no shards');
    const parent = { ...first, lastSlot: 4095 };
    const child = { ...first, shard: 7, firstSlot: 4096 };
    harness.setTopology({ ...topology, shards: [parent, second, child], version: 2 });
    const split = await next();
    expect(split).to.include({ complete: false, shardsTotal: 3 });
    expect(
      split.shards.map(({ shard, firstSlot, lastSlot }) => [shard, firstSlot, lastSlot]),
    ).to.deep.equal([
      [0, 0, 4095],
      [7, 4096, 8191],
    ]);
    harness.setTopology({ ...topology, shards: [first, second], version: 3 });
    expect((await next()).removedShards).to.deep.equal([7]);
    stream.cancel();
  });

  it('sends only the last state to a slow reader', async () => {
    harness.setTopology(makeTopology(4, ['test-0']));
    const stream = harness.cluster.topology({});
    stream.on('error', () => undefined);
    const messages = stream[Symbol.asyncIterator]() as AsyncIterator<TopologyResponse>;
    await messages.next();
    for (let version = 2; version < 50; version++) {
      harness.setTopology(makeTopology(4, [version % 2 ? 'test-0' : 'test-1'], version));
    }
    harness.setTopology(makeTopology(4, ['test-2'], 50));
    let steps = 0;
    for (let last = 0n; last < 50n; steps++) {
      last = ((await messages.next()).value as TopologyResponse).version;
    }
    expect(steps).to.be.below(10);
    stream.cancel();
  });

  it('reports figures of the node and of the shards that it leads', async () => {
    engine.publish(1, {
      role: 'leader',
      epoch: 7,
      generation: 2,
      readUntilMs: Number.POSITIVE_INFINITY,
      writable: true,
    });
    const stats: StatsResponse = await callUnary(harness.cluster, harness.cluster.stats, {});
    expect(stats).to.deep.include({
      node: 'test-0',
      incarnation: '00000000000000aa',
      uptimeMs: 1234n,
      connections: 3,
      anyPort: 6380,
      expiredKeys: 7n,
      memory: { budget: 1000n, used: 300n, records: 200n, index: 60n, buffers: 40n },
    });
    expect(stats.shards).to.deep.equal([
      { shard: 1, leader: true, epoch: 7n, generation: 2n, sequence: 0n, keys: 0n, bytes: 0n },
    ]);
  });

  it('also reports figures of the shards that it follows', async () => {
    const topology = makeTopology(4, ['test-1']);
    const shards = topology.shards.map((one) =>
      one.shard === 2 ? { ...one, followers: ['test-0'], epoch: 5, generation: 3 } : one,
    );
    harness.setTopology({ ...topology, shards });
    const stats: StatsResponse = await callUnary(harness.cluster, harness.cluster.stats, {});
    expect(stats.shards.filter(({ leader }) => !leader)).to.deep.equal([
      { shard: 2, leader: false, epoch: 5n, generation: 3n, sequence: 0n, keys: 0n, bytes: 0n },
    ]);
  });

  it('requests a move from the operator, and answers with the wanted assignment', async () => {
    harness.setTopology(makeTopology(4, ['test-0', 'test-1']));
    const order = { shard: 0, from: '', to: 'test-1' };
    const answer = await callUnary(harness.cluster, harness.cluster.moveReplica, order);
    expect(answer).to.deep.equal({ assignment: ['test-1'] });
    expect(harness.moves).to.deep.equal([{ shard: 0, from: 'test-0', to: 'test-1' }]);
  });

  it('names what is wrong with a requested move', async () => {
    const topology = makeTopology(4, ['test-0', 'test-1']);
    const requestedMove = { from: 'test-1', to: 'test-0' };
    const assigned = ['test-0', 'test-1'];
    const shards = topology.shards.map((one) => {
      if (one.shard === 1) return { ...one, requestedMove };
      return one.shard === 2 ? { ...one, assigned } : one;
    });
    harness.setTopology({ ...topology, shards });
    const wrong: readonly (readonly [number, string, string, string])[] = [
      [9, '', 'test-1', 'there is no shard 9: the shards are 0 to 3'],
      [0, '', 'test-7', 'there is no node "test-7": the nodes are test-0, test-1'],
      [0, 'test-1', 'test-1', 'test-1 has no copy of shard 0: the copies are on test-0'],
      [0, '', 'test-0', 'test-0 already has a copy of shard 0'],
      [1, '', 'test-0', 'another move of shard 1 is requested (test-1>test-0)'],
      [2, '', 'test-1', 'shard 2 has copies on test-0, test-1: name the one that moves'],
    ];
    for (const [shard, from, to, message] of wrong) {
      const answer = callUnary(harness.cluster, harness.cluster.moveReplica, { shard, from, to });
      const failure = await failureOf(answer);
      expect(failure).to.include({ code: status.INVALID_ARGUMENT, reason: 'INVALID' });
      expect(failure.message).to.contain(message);
    }
    expect(harness.moves).to.deep.equal([]);
    harness.refusal.move = 'the API server does not answer';
    const order = { shard: 0, from: '', to: 'test-1' };
    const failure = await failureOf(callUnary(harness.cluster, harness.cluster.moveReplica, order));
    expect(failure.reason).to.equal('OUTCOME_UNKNOWN');
    expect(failure.message).to.contain('was not confirmed: the API server does not answer');
  });

  it('hands leadership over, and returns the epoch that the topology shows', async () => {
    harness.setTopology(makeTopology(4, ['test-0']));
    const { cluster } = harness;
    const answer = callUnary(cluster, cluster.transferLeadership, { shard: 1, to: 'test-1' });
    await harness.handOverRequested();
    const after = makeTopology(4, ['test-0', 'test-1'], 2);
    const led = { epoch: 9, assigned: ['test-0', 'test-1'] };
    const shards = after.shards.map((one) => (one.shard === 1 ? { ...one, ...led } : one));
    harness.setTopology({ ...after, shards });
    expect(await answer).to.deep.equal({ epoch: 9n });
    expect(harness.handOvers).to.deep.equal([{ shard: 1, node: 'test-1', withinMs: 2_500 }]);
    // The operator makes the new leader the preferred one. Otherwise the old one would lead again.
    expect(harness.moves).to.deep.equal([{ shard: 1, from: 'test-0', to: 'test-1' }]);
  });

  it('makes a node the preferred leader if it already leads in the place of another one', async () => {
    const topology = makeTopology(2, ['test-0']);
    const shards = topology.shards.map((one) => ({
      ...one,
      assigned: one.shard === 0 ? ['test-0', 'test-1'] : ['test-1', 'test-0'],
    }));
    harness.setTopology({ ...topology, shards });
    const { cluster } = harness;
    for (const shard of [0, 1]) {
      await callUnary(cluster, cluster.transferLeadership, { shard, to: 'test-0' });
    }
    expect(harness.handOvers).to.deep.equal([]);
    expect(harness.moves).to.deep.equal([{ shard: 1, from: 'test-1', to: 'test-0' }]);
  });

  it('reports no success if another node wins the leadership during a hand-over', async () => {
    harness.setTopology(makeTopology(4, ['test-0']));
    const { cluster } = harness;
    const answer = callUnary(cluster, cluster.transferLeadership, { shard: 1, to: 'test-1' });
    await harness.handOverRequested();
    for (const [epoch, leader] of [
      [2, 'test-2'],
      [3, 'test-1'],
    ] as const) {
      const after = makeTopology(4, [leader], epoch);
      harness.setTopology({ ...after, shards: after.shards.map((one) => ({ ...one, epoch })) });
    }
    expect(await answer).to.deep.equal({ epoch: 3n });
  });

  it('explains why the leader stays', async () => {
    harness.setTopology(makeTopology(4, ['test-0']));
    const { cluster, refusal } = harness;
    const message = 'the API server does not answer';
    refusal.handOver = { reason: 'SHARD_MOVING', message };
    const order = { shard: 1, to: 'test-1' };
    expect(await failureOf(callUnary(cluster, cluster.transferLeadership, order))).to.include({
      code: status.UNAVAILABLE,
      reason: 'SHARD_MOVING',
      message,
    });
  });

  it('reports a slow hand-over before the deadline', async () => {
    harness.setTopology(makeTopology(4, ['test-0']));
    const { cluster } = harness;
    const answer = new Promise<unknown>((resolve, reject) => {
      const deadline = Date.now() + 500;
      cluster.transferLeadership(
        { shard: 1, to: 'test-1' },
        new Metadata(),
        { deadline },
        (error, response) => (error ? reject(error) : resolve(response)),
      );
    });
    const failure = await failureOf(answer);
    expect(failure).to.include({ code: status.ABORTED, reason: 'OUTCOME_UNKNOWN' });
    expect(failure.message).to.match(/is not led by test-1 after \d+ ms/);
    const [asked] = harness.handOvers;
    expect(asked?.withinMs).to.be.within(1, 250);
  });

  it('names the leader if another node leads the shard, and refuses invalid requests', async () => {
    harness.setTopology(makeTopology(4, ['test-1']));
    const { cluster } = harness;
    const order = (shard: number) =>
      failureOf(callUnary(cluster, cluster.transferLeadership, { shard, to: 'test-0' }));
    expect(await order(0)).to.include({ reason: 'NOT_LEADER' });
    expect(await order(9_999)).to.include({ code: status.INVALID_ARGUMENT, reason: 'INVALID' });
    expect(harness.handOvers).to.deep.equal([]);
  });
});
