import { expect } from 'chai';
import * as fc from 'fast-check';
import { describe, it } from 'mocha';
import { leaderUnevenness, type PlannerNode, type PlannerShard, planPlacement } from './mod.ts';

function nodesOf(
  count: number,
  place: (ordinal: number) => Partial<PlannerNode> = () => ({}),
): PlannerNode[] {
  return Array.from({ length: count }, (_, ordinal) => ({
    name: `demo-${ordinal}`,
    state: 'Serving',
    ...place(ordinal),
  }));
}

function shardOf(assignment: readonly string[], more: Partial<PlannerShard> = {}): PlannerShard {
  return { assignment, inSync: new Set(assignment), bytes: 1, operationsPerSecond: 1, ...more };
}

const newShards = (count: number) => Array.from({ length: count }, () => shardOf([]));

const inputs = fc
  .record({
    nodes: fc.integer({ min: 1, max: 12 }),
    shards: fc.integer({ min: 1, max: 80 }),
    factor: fc.integer({ min: 1, max: 5 }),
    zones: fc.integer({ min: 1, max: 4 }),
    hosts: fc.integer({ min: 1, max: 12 }),
  })
  .map(({ nodes, shards, factor, zones, hosts }) => ({
    shards: newShards(Math.max(shards, nodes)),
    replicationFactor: Math.min(factor, nodes),
    balance: false,
    nodes: nodesOf(nodes, (ordinal) => ({
      host: `h${ordinal % hosts}`,
      zone: `z${(ordinal % hosts) % zones}`,
    })),
  }));

const [a, b, c] = ['demo-0', 'demo-1', 'demo-2'];

/** Plans a single shard on three nodes. */
function planShard(
  shard: PlannerShard,
  replicationFactor: number,
  place?: (ordinal: number) => Partial<PlannerNode>,
) {
  const nodes = nodesOf(3, place);
  const placement = planPlacement({ nodes, shards: [shard], replicationFactor, balance: false });
  return { ...placement, assignment: placement.assignments[0] };
}

describe('the placement of a new cluster', () => {
  it('gives each node a contiguous range with one copy', () => {
    const { assignments, moves } = planPlacement({
      shards: newShards(8),
      replicationFactor: 1,
      nodes: nodesOf(3),
      balance: false,
    });
    expect(assignments.map(([leader]) => leader?.slice(-1)).join('')).to.equal('00011122');
    expect(moves).to.deep.equal([]);
  });

  it('has every copy on a different node, even leaders, and different hosts if possible', async () => {
    await fc.assert(
      fc.property(inputs, (input) => {
        const { assignments } = planPlacement(input);
        expect(assignments).to.have.length(input.shards.length);
        const hostsThere = new Set(input.nodes.map(({ host }) => host)).size;
        for (const replicas of assignments) {
          expect(new Set(replicas).size).to.equal(input.replicationFactor);
          const hosts = replicas.map(
            (name) => input.nodes.find((node) => node.name === name)?.host,
          );
          expect(new Set(hosts).size).to.equal(Math.min(input.replicationFactor, hostsThere));
        }
        expect(leaderUnevenness(assignments, input.nodes)).to.be.at.most(1);
      }),
    );
  });
});

describe('necessary moves', () => {
  it('make as many copies as there are nodes', () => {
    const { assignment, problems } = planShard(shardOf([a]), 4);
    expect(assignment).to.deep.equal([a, b, c]);
    expect(problems).to.deep.equal([{ kind: 'TooFewNodes', copies: 4, nodes: 3 }]);
  });

  it('move no existing copy, and planning again gives the same result', async () => {
    await fc.assert(
      fc.property(inputs, fc.nat(), (input, seed) => {
        const { assignments } = planPlacement(input);
        const shards = assignments.map((replicas, shard) =>
          shardOf((shard * 7 + seed) % 3 === 0 ? [] : replicas),
        );
        const again = planPlacement({ ...input, shards });
        for (const [shard, { assignment }] of shards.entries()) {
          if (assignment.length === 0) continue;
          expect(again.assignments[shard]).to.deep.equal(assignment);
        }
        expect(again.moves).to.deep.equal([]);
      }),
    );
  });

  it('add missing copies after the existing ones', () => {
    const { assignment, moves } = planShard(shardOf([c], { leader: c, bytes: 7 }), 2);
    expect(assignment).to.deep.equal([c, a]);
    expect(moves).to.deep.equal([
      {
        shard: 0,
        kind: 'Copy',
        from: undefined,
        to: a,
        bytes: 7,
        reason: 'MissingCopy',
        isNecessary: true,
        canStart: true,
      },
    ]);
  });

  it('replace copies on leaving nodes', () => {
    const leaving = (ordinal: number) => (ordinal === 0 ? { state: 'Leaving' as const } : {});
    const { assignment, moves } = planShard(shardOf([a, b]), 2, leaving);
    expect(assignment).to.deep.equal([b, c]);
    expect(moves.map(({ kind, from, to, reason }) => [kind, from, to, reason])).to.deep.equal([
      ['Copy', a, c, 'NodeLeaving'],
      ['Leader', a, b, 'NodeLeaving'],
    ]);
  });

  it('omit unknown nodes, and put the leader first if the preferred node is unknown', () => {
    const shard = shardOf(['other-7', b, c], { leader: c });
    expect(planShard(shard, 2).assignment).to.deep.equal([c, b]);
  });
});

describe('a node whose shards have outgrown its memory while it restarted', () => {
  const d = 'demo-3';
  /** The first node has all five shards, and is alone on its host. The last one has room for `room`. */
  function planFull({ bytes = 30, room = 100, spread = 'Preferred' as 'Preferred' | 'Required' }) {
    const nodes = nodesOf(4, (ordinal) => ({
      state: ordinal === 0 ? 'Away' : 'Serving',
      host: `h${Math.min(ordinal, 1)}`,
      capacityBytes: [100, 100, 60, room][ordinal],
    }));
    const shards = [b, b, b, c, c].map((leader) =>
      shardOf([leader, a], { leader, bytes, inSync: new Set([leader]) }),
    );
    const input = { nodes, shards, spread, replicationFactor: 2, balance: false };
    return { input, ...planPlacement(input) };
  }

  it('gives away as many copies as it must, even to a host that has one', () => {
    const move = { kind: 'Copy', from: a, to: d, bytes: 30, reason: 'NodeFull' };
    const { input, moves, assignments } = planFull({ room: 60 });
    expect(moves).to.deep.equal(
      [0, 1].map((shard) => ({ ...move, shard, isNecessary: true, canStart: true })),
    );
    const shards = assignments.map((assignment) => shardOf(assignment, { bytes: 30 }));
    expect(planPlacement({ ...input, shards }).moves).to.deep.equal([]);
  });

  it('keeps copies that fit into its memory', () => {
    expect(planFull({ bytes: 20 }).moves).to.deep.equal([]);
  });

  it('keeps copies that are all in sync', () => {
    const { input } = planFull({});
    const shards = input.shards.map(({ assignment, bytes }) => shardOf(assignment, { bytes }));
    expect(planPlacement({ ...input, shards }).moves).to.deep.equal([]);
  });

  it('keeps copies that no other node can take', () => {
    expect(planFull({ room: 29 }).moves).to.deep.equal([]);
    expect(planFull({ spread: 'Required' }).moves).to.deep.equal([]);
  });
});

describe('copies that must be on different hosts', () => {
  const input = { spread: 'Required', balance: false } as const;

  it('lack hosts if every node has a copy', () => {
    const nodes = nodesOf(3, (ordinal) => ({ host: `h${ordinal % 2}` }));
    const shards = [shardOf([a, b, c])];
    const { problems } = planPlacement({ ...input, nodes, shards, replicationFactor: 3 });
    expect(problems).to.deep.equal([{ kind: 'TooFewHosts', copies: 3, hosts: 2 }]);
  });

  it('lack room if the nodes on the other hosts are full', () => {
    const nodes = nodesOf(3, (ordinal) =>
      ordinal === 1 ? { host: 'h1', capacityBytes: 1 } : { host: 'h0', capacityBytes: 100 },
    );
    const shards = [shardOf([a], { bytes: 10 })];
    const { problems } = planPlacement({ ...input, nodes, shards, replicationFactor: 2 });
    expect(problems[0]?.kind).to.equal('NoRoom');
  });
});

describe('a move that has begun', () => {
  it('is continued, even if the new copy is not in sync', () => {
    const shard = shardOf([b, a], { leader: a, inSync: new Set([a]), bytes: 5 });
    const { assignment, moves } = planShard(shard, 1);
    expect(assignment).to.deep.equal([b]);
    expect(moves).to.deep.equal([
      {
        ...{ shard: 0, kind: 'Copy', from: a, to: b, bytes: 5 },
        ...{ reason: 'Begun', isNecessary: true, canStart: true },
      },
    ]);
  });

  it('is given up if its target goes away', () => {
    const away = (ordinal: number) => (ordinal === 1 ? { state: 'Away' as const } : {});
    const shard = shardOf([b, a], { leader: a, inSync: new Set([a]) });
    expect(planShard(shard, 1, away).assignment).to.deep.equal([a]);
  });
});

describe('the balance of sizes that a tenant has invented', () => {
  for (const bytes of [0.1, Number.MAX_VALUE, Infinity]) {
    it(`leaves a single busy shard at its leader, with ${bytes} bytes in each shard`, () => {
      const shards = [
        shardOf([a, b, c], { bytes, operationsPerSecond: 1e5 }),
        shardOf([b, c, a], { bytes, operationsPerSecond: 0 }),
        shardOf([c, a, b], { bytes, operationsPerSecond: 0 }),
      ];
      const nodes = nodesOf(3, () => ({ capacityBytes: 0 }));
      const { assignments } = planPlacement({ nodes, shards, replicationFactor: 3, balance: true });
      expect(assignments).to.deep.equal(shards.map(({ assignment }) => assignment));
    });
  }
});

describe('the shards of a drained leader', () => {
  it('go to a copy in sync, although the balance prefers another node', () => {
    const nodes = nodesOf(3, (ordinal) => (ordinal === 2 ? { state: 'Draining' } : {}));
    const shards = [
      [b, c, a],
      [c, b, a],
      [a, b, c],
    ].map((assignment) => shardOf(assignment, { leader: c, inSync: new Set([a, c]) }));
    const { assignments } = planPlacement({ nodes, shards, replicationFactor: 3, balance: true });
    expect(assignments.map(([first]) => first)).to.deep.equal([a, a, a]);
  });
});
