/** What holds for every plan, whatever the cluster looks like. */
import { randomRuns } from '@r-db/proto/testing/random-runs.ts';
import { expect } from 'chai';
import * as fc from 'fast-check';
import { describe, it } from 'mocha';
import {
  type Placement,
  type PlannerInput,
  type PlannerNode,
  type PlannerShard,
  planPlacement,
} from './mod.ts';

const gibibyte = 2 ** 30;

interface Shape {
  readonly nodes: number;
  readonly hosts: number;
  readonly zones: number;
  readonly capacityBytes?: number;
}

function nodesOf({ nodes, hosts, zones, capacityBytes = 3 * gibibyte }: Shape): PlannerNode[] {
  return Array.from({ length: nodes }, (_, ordinal) => ({
    name: `demo-${ordinal}`,
    host: `host-${ordinal % hosts}`,
    zone: `zone-${(ordinal % hosts) % zones}`,
    state: 'Serving',
    capacityBytes,
  }));
}

/** Sizes of shards that differ like 1, 1/2, 1/3 and so on, in random order, with a given sum. */
function zipf(count: number, sum: number, random: () => number): number[] {
  const parts = Array.from({ length: count }, (_, index) => 1 / (index + 1))
    .map((part) => ({ part, order: random() }))
    .toSorted((left, right) => left.order - right.order)
    .map(({ part }) => part);
  const total = parts.reduce((left, right) => left + right);
  return parts.map((part) => Math.round((part / total) * sum));
}

/** A repeatable generator of numbers from 0 to 1. */
function randomFrom(seed: number): () => number {
  let state = (seed % 2147483646) + 1;
  return () => {
    state = (state * 48271) % 2147483647;
    return state / 2147483647;
  };
}

/** The cluster after all moves of a plan. */
function applyPlan(input: PlannerInput, { assignments }: Placement): PlannerInput {
  return {
    ...input,
    shards: input.shards.map((shard, index) => settled(shard, assignments[index])),
  };
}

function settled(shard: PlannerShard, assignment: readonly string[] = []): PlannerShard {
  return { ...shard, assignment, leader: assignment[0], inSync: new Set(assignment) };
}

/** A cluster that a plan for fewer or more nodes has left behind, with random data and load. */
const clusters = fc
  .record({
    before: fc.integer({ min: 1, max: 8 }),
    after: fc.integer({ min: 1, max: 8 }),
    hosts: fc.integer({ min: 1, max: 8 }),
    zones: fc.integer({ min: 1, max: 3 }),
    shards: fc.integer({ min: 1, max: 60 }),
    factor: fc.integer({ min: 1, max: 3 }),
    fill: fc.double({ min: 0, max: 0.9, noNaN: true }),
    spread: fc.constantFrom('Preferred' as const, 'Required' as const),
    seed: fc.nat(),
  })
  .map(({ before, after, hosts, zones, factor, fill, spread, seed, ...more }): PlannerInput => {
    const random = randomFrom(seed);
    const replicationFactor = Math.min(factor, before);
    const nodes = nodesOf({ nodes: Math.max(before, after), hosts, zones }).map((node, ordinal) =>
      ordinal < after ? node : { ...node, state: 'Leaving' as const },
    );
    const sizes = zipf(more.shards, (before * 3 * gibibyte * fill) / replicationFactor, random);
    const loads = zipf(more.shards, before * 50_000 * random(), random);
    const shards = sizes.map((bytes, shard) => ({
      ...settled({ assignment: [], inSync: new Set(), bytes: 0, operationsPerSecond: 0 }),
      final: { bytes, operationsPerSecond: loads[shard] ?? 0 },
    }));
    const first = { nodes: nodesOf({ nodes: before, hosts, zones }), shards, replicationFactor };
    const { assignments } = planPlacement({ ...first, balance: true });
    return {
      nodes,
      replicationFactor,
      spread,
      balance: true,
      shards: shards.map(({ final, ...shard }, index) => ({
        ...settled(shard, assignments[index]),
        ...final,
      })),
    };
  });

function bytesOf({ shards }: PlannerInput, { assignments }: Placement, name: string): number {
  return shards.reduce(
    (sum, { bytes }, shard) => sum + (assignments[shard]?.includes(name) === true ? bytes : 0),
    0,
  );
}

/** Returns the most that a node has, compared with the mean. */
function busiest(nodes: readonly PlannerNode[], amountOf: (name: string) => number): number {
  const amounts = nodes.map(({ name }) => amountOf(name));
  return (Math.max(...amounts) * amounts.length) / amounts.reduce((left, right) => left + right);
}

function largestPart(amounts: readonly number[]): number {
  return Math.max(...amounts) / amounts.reduce((left, right) => left + right);
}

describe('every plan', () => {
  it('keeps the hard constraints', async () => {
    await fc.assert(
      fc.property(clusters, (input) => {
        const placement = planPlacement(input);
        const nodeOf = new Map(input.nodes.map((node) => [node.name, node]));
        for (const [shard, names] of placement.assignments.entries()) {
          expect(new Set(names).size).to.equal(names.length);
          expect(names.length).to.be.at.least(1).and.at.most(input.replicationFactor);
          if (placement.problems.length > 0) continue;
          expect(names).to.have.length(input.replicationFactor);
          expect(names.some((name) => nodeOf.get(name)?.state === 'Leaving')).to.equal(false);
          const hosts = names.map((name) => nodeOf.get(name)?.host);
          const before = input.shards[shard]?.assignment ?? [];
          const added = names.filter((name) => !before.includes(name));
          if (input.spread === 'Required' && added.length > 0) {
            for (const name of added) {
              const { host } = nodeOf.get(name) ?? {};
              expect(hosts.filter((other) => other === host)).to.have.length(1);
            }
          }
        }
        for (const { to } of placement.moves.filter(({ bytes }) => bytes > 0)) {
          expect(bytesOf(input, placement, to)).to.be.at.most(0.85 * 3 * gibibyte);
        }
      }),
      { numRuns: randomRuns(100) },
    );
  });

  it('needs no further move after its moves', async () => {
    await fc.assert(
      fc.property(clusters, (input) => {
        const placement = planPlacement(input);
        const again = planPlacement(applyPlan(input, placement));
        expect(again.moves).to.deep.equal([]);
        expect(again.assignments).to.deep.equal(placement.assignments);
      }),
      { numRuns: randomRuns(100) },
    );
  });

  it('continues the moves that have begun', async () => {
    await fc.assert(
      fc.property(clusters, fc.nat(), (input, seed) => {
        const { assignments } = planPlacement(input);
        const random = randomFrom(seed);
        const shards = input.shards.map((shard, index): PlannerShard => {
          const planned = assignments[index] ?? [];
          const others = shard.assignment.filter((name) => !planned.includes(name));
          return others.length === 0 || random() < 0.5
            ? shard
            : { ...shard, assignment: [...planned, ...others] };
        });
        const again = planPlacement({ ...input, shards });
        for (const [index, { assignment }] of shards.entries()) {
          if (assignment.length <= input.replicationFactor) continue;
          expect(again.assignments[index]).to.deep.equal(assignments[index]);
        }
      }),
      { numRuns: randomRuns(100) },
    );
  });
});

describe('a plan for nodes without zones', () => {
  const sizes = fc.record({
    before: fc.integer({ min: 3, max: 12 }),
    after: fc.integer({ min: 3, max: 12 }),
    factor: fc.integer({ min: 1, max: 3 }),
    seed: fc.nat(),
  });

  function clusterOf(before: number, after: number, replicationFactor: number, shape: Amounts) {
    const count = Math.max(before, after);
    const nodes = nodesOf({ nodes: count, hosts: count, zones: 1 }).map((node, ordinal) =>
      ordinal < after ? node : { ...node, state: 'Leaving' as const },
    );
    const empty = shape.bytes.map(() => settled({ ...noFigures, assignment: [] }));
    const first = { nodes: nodes.slice(0, before), shards: empty, replicationFactor };
    const serving = first.nodes.map((node) => ({ ...node, state: 'Serving' as const }));
    const { assignments } = planPlacement({ ...first, nodes: serving, balance: true });
    const shards = shape.bytes.map((bytes, shard) => ({
      ...settled(noFigures, assignments[shard]),
      bytes,
      operationsPerSecond: shape.operations[shard] ?? 0,
    }));
    return { nodes, shards, replicationFactor, balance: true };
  }

  interface Amounts {
    readonly bytes: readonly number[];
    readonly operations: readonly number[];
  }

  const noFigures: PlannerShard = {
    assignment: [],
    inSync: new Set(),
    bytes: 0,
    operationsPerSecond: 0,
  };

  it('moves at most 1.2 times the bytes that it must', async () => {
    await fc.assert(
      fc.property(sizes, ({ before, after, factor, seed }) => {
        const random = randomFrom(seed);
        const shards = 24 * Math.max(before, after);
        const total = (Math.min(before, after) * gibibyte) / factor;
        const bytes = Array.from({ length: shards }, () => ((0.5 + random()) * total) / shards);
        const input = clusterOf(before, after, factor, {
          bytes: bytes.map(Math.round),
          operations: bytes.map(() => 0),
        });
        const placement = planPlacement(input);
        const moved = placement.moves.reduce((sum, move) => sum + move.bytes, 0);
        const now = { ...placement, assignments: input.shards.map(({ assignment }) => assignment) };
        const all = input.nodes.map(({ name }) => bytesOf(input, now, name));
        const mean = all.reduce((left, right) => left + right) / after;
        const needed = input.nodes.reduce((sum, { state }, index) => {
          const own = all[index] ?? 0;
          return sum + (state === 'Leaving' ? own : Math.max(0, own - mean));
        }, 0);
        expect(moved).to.be.at.most(1.2 * needed + mean / 10);
      }),
      { numRuns: randomRuns(40) },
    );
  });

  it('leaves no node above 1.10 times the mean, if shards are small enough', async () => {
    await fc.assert(
      fc.property(sizes, ({ before, after, factor, seed }) => {
        const random = randomFrom(seed);
        const shards = 40 * Math.max(before, after);
        let input: PlannerInput = clusterOf(before, after, factor, {
          bytes: zipf(shards, (Math.min(before, after) * gibibyte) / factor, random),
          operations: zipf(shards, before * 100_000, random),
        });
        const serving = input.nodes.filter(({ state }) => state === 'Serving');
        let placement = planPlacement(input);
        for (let round = 1; round < 3; round++) {
          input = applyPlan(input, placement);
          placement = planPlacement(input);
        }
        const bytes = input.shards.map((shard) => shard.bytes);
        const operations = input.shards.map((shard) => shard.operationsPerSecond);
        const operationsOf = (name: string) =>
          operations.reduce(
            (sum, amount, shard) => sum + (placement.assignments[shard]?.[0] === name ? amount : 0),
            0,
          );
        // A shard that is nearly as large as the mean node leaves no choice.
        if (largestPart(bytes) < (0.7 * factor) / after) {
          expect(busiest(serving, (name) => bytesOf(input, placement, name))).to.be.at.most(1.1);
        }
        if (largestPart(operations) < 0.7 / after) {
          expect(busiest(serving, operationsOf)).to.be.at.most(1.1);
        }
      }),
      {
        numRuns: randomRuns(40),
        // The busiest node once had 1.1001 times the mean, because each load was counted with 1 more.
        examples: [[{ before: 9, after: 4, factor: 2, seed: 47_479_861 }]],
      },
    );
  });

  it('takes less than a second for 1,000 nodes and 1,024 shards', () => {
    const random = randomFrom(1);
    const amounts = Array.from({ length: 1024 }, () => Math.round(random() * gibibyte));
    const input = clusterOf(500, 1000, 3, { bytes: amounts, operations: amounts });
    const before = process.cpuUsage();
    const placement = planPlacement(input);
    const { user } = process.cpuUsage(before);
    expect(placement.moves.length).to.be.greaterThan(1000);
    expect(user / 1000).to.be.lessThan(1000);
  }).timeout(20_000);
});
