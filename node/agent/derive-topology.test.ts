import type { NodeLeaseContent, ShardLeaseContent } from '@r-db/proto/leases.ts';
import { expect } from 'chai';
import { describe, it } from 'mocha';
import { deriveTopology, nodeId } from './derive-topology.ts';
import { limits } from './limits.ts';
import { readinessOf } from './readiness.ts';
import { ReadinessHistory } from './readiness-history.ts';

const member = (node: string, incarnation = '0000000000000001') => ({ node, incarnation });

function shard(leader: string | undefined, inSync: readonly string[] = []): ShardLeaseContent {
  const members = (inSync.length > 0 ? inSync : leader === undefined ? [] : [leader]).map((node) =>
    member(node),
  );
  return {
    assignment: ['demo-0'],
    inSync: members,
    leader: leader === undefined ? undefined : member(leader),
    epoch: 4,
    generation: 2,
    revision: 9,
    lastFailover: undefined,
  };
}

function node(port: number | undefined): NodeLeaseContent {
  const list = port === undefined ? undefined : [{ host: 'h', port }];
  return {
    member: list && member('any'),
    addresses: list && { resp: list, grpc: list, peer: list },
    podUid: undefined,
    version: undefined,
    zone: 'a',
    host: 'worker',
    renewTimeMs: undefined,
    revision: 1,
  };
}

const derive = (
  shards: readonly (ShardLeaseContent | undefined)[],
  nodes: Readonly<Record<string, NodeLeaseContent>>,
) => ({
  version: 1,
  ...deriveTopology({
    clusterId: 'cluster',
    shards: shards.length,
    shardLeases: new Map(
      shards.flatMap((content, index) => (content === undefined ? [] : [[index, content]])),
    ),
    nodeLeases: new Map(Object.entries(nodes)),
  }),
});

describe('topology', () => {
  it('covers all slots, with and without Leases', () => {
    const { shards } = derive([shard('demo-0'), undefined, shard(undefined)], {});
    expect(shards.map(({ firstSlot, lastSlot }) => [firstSlot, lastSlot])).to.deep.equal([
      [0, 5471],
      [5472, 10927],
      [10928, 16383],
    ]);
    expect(shards.map(({ leader, epoch }) => [leader, epoch])).to.deep.equal([
      ['demo-0', 4],
      [undefined, 0],
      [undefined, 4],
    ]);
  });

  it('gives slots to a shard that was split off, once it is no longer planned', () => {
    const input = { clusterId: 'cluster', shards: 2, nodeLeases: new Map() };
    const child = { ...shard('demo-1'), firstSlot: 4096 };
    const planned = new Map([[5, { ...child, parent: 0 }]]);
    const before = deriveTopology({ ...input, shardLeases: planned });
    expect(before.shards.map((one) => one.shard)).to.deep.equal([0, 1]);
    const after = deriveTopology({ ...input, shardLeases: new Map([[5, child]]) });
    expect(after.shards.map((one) => [one.shard, one.firstSlot, one.lastSlot])).to.deep.equal([
      [0, 0, 4095],
      [1, 8192, 16_383],
      [5, 4096, 8191],
    ]);
    expect(after.shards[2]?.leader).to.equal('demo-1');
  });

  it('lists nodes by ordinal, including those that only the Lease of a shard names', () => {
    const { nodes } = derive([shard('demo-10')], { 'demo-2': node(1), 'demo-1': node(undefined) });
    expect(nodes.map(({ name }) => name)).to.deep.equal(['demo-1', 'demo-2', 'demo-10']);
    expect(nodes.map(({ addresses }) => addresses?.resp.port)).to.deep.equal([
      undefined,
      1,
      undefined,
    ]);
  });

  it('names followers once, without the leader', () => {
    const [first] = derive([shard('demo-1', ['demo-1', 'demo-0', 'demo-2'])], {}).shards;
    expect(first?.followers).to.deep.equal(['demo-0', 'demo-2']);
  });

  it('shows the last failover of a shard', () => {
    const lastFailover = {
      ...{ node: 'demo-2', cause: 'LeaderLost', time: '2026-01-01T00:00:00.000Z' },
      ...{ detectionMilliseconds: 900, promotionMilliseconds: 40 },
    };
    const { shards } = derive([shard('demo-0'), { ...shard('demo-0'), lastFailover }], {});
    expect(shards.map((one) => one.lastFailover)).to.deep.equal([undefined, lastFailover]);
  });

  it('always gives a node the same ID within a cluster', () => {
    expect(nodeId('cluster', 'demo-0')).to.match(/^[0-9a-f]{40}$/);
    expect(nodeId('cluster', 'demo-0')).to.equal(nodeId('cluster', 'demo-0'));
    expect(nodeId('cluster', 'demo-0')).to.not.equal(nodeId('other', 'demo-0'));
  });
});

describe('readiness', () => {
  const ready = {
    stopping: false,
    wasReady: false,
    isolation: undefined,
    nodeLease: { kind: 'held' },
    watchReady: true,
    missingLeases: [],
    hasVolume: false,
    isOpeningVolume: false,
    self: member('demo-0'),
    minInSyncReplicas: 1,
    ended: new Set<string>(),
    assigned: new Map([[0, shard('demo-0')]]),
  } as const;

  it('begins when the node is in sync for all its assigned shards', () => {
    expect(readinessOf(ready)).to.deep.equal({ ready: true, reasons: [] });
    const behind = new Map([[7, shard('demo-1')]]);
    expect(readinessOf({ ...ready, assigned: behind }).reasons).to.deep.equal([
      'not in sync: 1 shards (7)',
    ]);
  });

  it('ignores shards that were assigned to other nodes since the start', () => {
    const taken = new Map([[7, { ...shard('demo-1'), assignment: ['demo-1', 'demo-2'] }]]);
    expect(readinessOf({ ...ready, assigned: taken }).ready).to.equal(true);
  });

  it('means that writes are accepted', () => {
    const free = new Map([[3, shard(undefined)]]);
    expect(readinessOf({ ...ready, assigned: free }).reasons).to.deep.equal([
      'no leader yet: 1 shards (3)',
    ]);
    const alone = new Map([[4, { ...shard('demo-0'), assignment: ['demo-0', 'demo-1'] }]]);
    expect(readinessOf({ ...ready, assigned: alone }).ready).to.equal(true);
    expect(readinessOf({ ...ready, minInSyncReplicas: 2, assigned: alone }).reasons).to.deep.equal([
      'too few replicas in sync for writes: 1 shards (4)',
    ]);
    // A shard with one copy needs no other replica, whatever the setting is.
    expect(readinessOf({ ...ready, minInSyncReplicas: 2 }).ready).to.equal(true);
  });

  it('ignores shards whose leader has certainly ended', () => {
    expect(readinessOf({ ...ready, assigned: new Map([[0, undefined]]) }).ready).to.equal(true);
    const assigned = new Map([
      [0, { ...shard('demo-0'), leader: member('demo-0', 'f'.repeat(16)) }],
    ]);
    const ended = new Set([`demo-0/${'f'.repeat(16)}`]);
    expect(readinessOf({ ...ready, assigned, ended }).ready).to.equal(true);
  });

  describe('beside a shard that has had no leader since a restart', () => {
    const { recoveryWaitMs, recoveryCatchUpMs } = limits;
    const earlier = member('demo-0', 'f'.repeat(16));
    const other = member('demo-1');
    const [served, behind] = [shard('demo-0'), shard('demo-1')];
    const held = { ...behind, inSync: [other, earlier] };
    const loading = { ...shard(undefined), inSync: [other], recoverFrom: other };
    /** Starts a node with these Leases. Returns its probe. */
    const startNode = (first: ShardLeaseContent[]) => {
      const history = new ReadinessHistory();
      const isReady = (nowMs: number, leases = first) =>
        history.judgeReadiness({ ...ready, assigned: new Map(leases.entries()) }, nowMs).ready;
      expect(isReady(0)).to.equal(false);
      return isReady;
    };

    it('begins after some time, so that clients reach the other shards', () => {
      for (const stalled of [held, loading]) {
        const isReady = startNode([served, stalled]);
        expect(isReady(recoveryWaitMs - 1)).to.equal(false);
        expect(isReady(recoveryWaitMs)).to.equal(true);
        expect(isReady(10 * recoveryCatchUpMs)).to.equal(true);
      }
    });

    it('does not begin while the node serves nothing, loads a copy or catches up', () => {
      const own = { ...held, leader: undefined, recoverFrom: earlier };
      expect(startNode([held, loading])(recoveryWaitMs)).to.equal(false);
      expect(startNode([served, own])(recoveryWaitMs)).to.equal(false);
      expect(startNode([served, loading, behind])(recoveryWaitMs)).to.equal(false);
    });

    it('only lasts if the node catches up after the recovery', () => {
      const isReady = startNode([served, loading]);
      const endMs = recoveryWaitMs + recoveryCatchUpMs;
      expect(isReady(recoveryWaitMs)).to.equal(true);
      expect(isReady(endMs - 1, [served, behind])).to.equal(true);
      expect(isReady(endMs, [served, behind])).to.equal(false);
      expect(isReady(endMs, [served, served])).to.equal(true);
      expect(isReady(endMs, [served, behind])).to.equal(true);
    });
  });

  it('begins beside a shard without a Lease only if volumes keep the data', () => {
    for (const hasVolume of [false, true]) {
      const history = new ReadinessHistory();
      const input = { ...ready, hasVolume, missingLeases: ['3'] };
      expect(history.judgeReadiness(input, 0).ready).to.equal(false);
      expect(history.judgeReadiness(input, limits.recoveryWaitMs).ready).to.equal(hasVolume);
    }
  });

  it('explains what the node waits for', () => {
    const waiting = { kind: 'waiting', reason: 'no Lease' } as const;
    expect(readinessOf({ ...ready, nodeLease: waiting }).reasons).to.deep.equal(['no Lease']);
    expect(readinessOf({ ...ready, watchReady: false }).reasons).to.deep.equal([
      'the shard Leases were not listed yet',
    ]);
    const superseded = { kind: 'superseded', by: 'demo-0/ff' } as const;
    expect(readinessOf({ ...ready, nodeLease: superseded }).reasons[0]).to.contain('demo-0/ff');
  });

  it('stays until shutdown, whatever happens to the Leases', () => {
    const was = { ...ready, wasReady: true, assigned: new Map([[0, shard('demo-1')]]) };
    expect(readinessOf(was).ready).to.equal(true);
    expect(readinessOf({ ...was, stopping: true })).to.deep.equal({
      ready: false,
      reasons: ['shutting down'],
    });
  });

  it('ends while the node is isolated', () => {
    const readiness = readinessOf({ ...ready, wasReady: true, isolation: 'no leader' });
    expect(readiness).to.deep.equal({ ready: false, reasons: ['no leader'] });
  });
});
