/** Generates what the nodes of a tenant can give the operator: figures, replicas and fields of Leases. */
import { annotationNames } from '@r-db/proto/lease-names.ts';
import { epochMax, shardsMax, slotCount } from '@r-db/proto/limits.ts';
import * as fc from 'fast-check';

const last = Number.MAX_SAFE_INTEGER;
const counts = fc.constantFrom(
  0,
  1,
  2,
  5,
  6,
  7,
  shardsMax - 1,
  slotCount - 1,
  epochMax - 1,
  epochMax,
  last - 1,
  last,
);
const amounts = fc.constantFrom(0, 5e-324, 0.1, 0.5, 1, 1e5, 1e9, 1e15, last, 1e308);
const shards = fc.constantFrom(0, 1, 2, 3, 4, 5, 6, 7, shardsMax - 1, last);
const nodes = fc.constantFrom(
  'demo-0',
  'demo-1',
  'demo-2',
  'demo-3',
  'demo-999',
  'demo-99999',
  'other-0',
);
const members = nodes.map((node) => `${node}/${'f'.repeat(16)}`);
const times = fc.constantFrom(
  '1970-01-01T00:00:00Z',
  '9999-12-31T23:59:59Z',
  '+275760-09-13T00:00:00Z',
);
const listOf = (texts: fc.Arbitrary<string>) => fc.uniqueArray(texts, { maxLength: 4 });

/** An answer to `GET /figures`. It has all shards, because the operator ignores incomplete sums. */
export const hostileFigures = fc
  .record({
    memoryUsed: amounts,
    budgetBytes: amounts,
    cpuCores: amounts,
    splitsShards: fc.boolean(),
    isDiskFailing: fc.boolean(),
    led: fc.array(fc.record({ keys: amounts, bytes: amounts, operationsPerSecond: amounts }), {
      minLength: 1,
      maxLength: 3,
    }),
  })
  .map(({ led, ...node }) => {
    const all = Array.from({ length: 64 }, (_, shard) => ({
      ...(led[shard] ?? led.at(-1)),
      shard,
    }));
    return JSON.stringify({ ...node, led: all });
  });

/** The part of an answer to `GET /replicas` that does not identify the node. */
export const hostileReplicas = fc.record({
  minInSyncReplicas: counts,
  replicas: fc.array(
    fc.record(
      {
        ...{
          shard: shards,
          leading: fc.boolean(),
          leaseLost: fc.boolean(),
          inSync: listOf(members),
        },
        ...{ epoch: counts, generation: counts, revision: counts },
        ...{ lastEpoch: counts, lastSequence: counts, splitEpoch: counts },
        ...{ firstSlot: fc.constantFrom(0, 1, 1000, slotCount - 1), parent: fc.constant(0) },
        slots: fc.constantFrom('Parent', 'Splitting'),
        storedCopy: fc.array(
          fc.record({ member: members, generation: counts, epoch: counts, sequence: counts }),
          { maxLength: 2 },
        ),
      },
      {
        requiredKeys: [
          'shard',
          'leading',
          'leaseLost',
          'inSync',
          'epoch',
          'generation',
          'revision',
          'lastEpoch',
          'lastSequence',
        ],
      },
    ),
    { maxLength: 3 },
  ),
});

const numbers = counts.map(String);
const shardAnnotations = {
  [annotationNames.assignment]: listOf(nodes).map(String),
  [annotationNames.inSync]: listOf(members).map(String),
  [annotationNames.eligible]: listOf(members).map(String),
  [annotationNames.recoverFrom]: members,
  [annotationNames.generation]: numbers,
  [annotationNames.revision]: numbers,
  [annotationNames.firstSlot]: numbers,
  [annotationNames.lastSlot]: numbers,
  [annotationNames.parent]: numbers,
  [annotationNames.splitEpoch]: numbers,
  [annotationNames.requestedMove]: fc.tuple(nodes, nodes).map((pair) => pair.join('>')),
  [annotationNames.pinnedUntil]: times,
  [annotationNames.lastFailover]: fc
    .record({
      ...{ node: nodes, cause: fc.constant('Silent'), time: times },
      ...{ detectionMilliseconds: amounts, promotionMilliseconds: amounts },
    })
    .map((failover) => JSON.stringify(failover)),
};
const nodeAnnotations = {
  [annotationNames.revision]: numbers,
  [annotationNames.ended]: listOf(members).map(String),
  [annotationNames.podUid]: fc.constantFrom('', 'other'),
  [annotationNames.version]: fc.constantFrom('', '0.1.0', `${last}.0.0`),
  [annotationNames.zone]: fc.constantFrom('', '__proto__'),
  [annotationNames.host]: fc.constantFrom('', '__proto__'),
};

/** Only few fields change at once, because most combinations make the Lease unreadable. */
function fewOf(fields: Readonly<Record<string, fc.Arbitrary<unknown>>>) {
  const entries = Object.entries(fields).map(([name, values]) =>
    fc.tuple(fc.constant(name), values),
  );
  return fc.array(fc.oneof(...entries), { maxLength: 2 }).map((few) => Object.fromEntries(few));
}

const holders = fc.option(members, { nil: undefined, freq: 2 });

/** Fields that replace those of a Lease. */
export const hostileLeases = fc.oneof(
  fc.record({
    name: fc.constantFrom('demo-shard-0', 'demo-shard-1', 'demo-shard-5', 'demo-shard-6'),
    annotations: fewOf(shardAnnotations),
    spec: fewOf({
      holderIdentity: holders,
      leaseTransitions: counts.filter((count) => count <= epochMax),
    }),
  }),
  fc.record({
    name: fc.constantFrom('demo-node-0', 'demo-node-2'),
    annotations: fewOf(nodeAnnotations),
    spec: fewOf({ holderIdentity: holders, renewTime: times }),
  }),
);
