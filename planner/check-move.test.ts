import { expect } from 'chai';
import { describe, it } from 'mocha';
import { checkMove, type PlannerInput } from './mod.ts';

const gibibyte = 2 ** 30;

const input: PlannerInput = {
  nodes: ['Serving', 'Serving', 'Serving', 'Away', 'Leaving'].map((state, ordinal) => ({
    name: `demo-${ordinal}`,
    host: `host-${ordinal % 2}`,
    state: state as 'Serving',
    capacityBytes: 2 * gibibyte,
  })),
  shards: [
    { assignment: ['demo-0', 'demo-1'], inSync: new Set(['demo-0']), bytes: gibibyte },
    { assignment: ['demo-2', 'demo-1', 'demo-0'], inSync: new Set(['demo-0']), bytes: 0 },
    {
      assignment: ['demo-2', 'demo-1'],
      inSync: new Set(['demo-1', 'demo-2']),
      bytes: gibibyte / 4,
    },
  ].map((shard) => ({ ...shard, operationsPerSecond: 0 })),
  replicationFactor: 2,
  spread: 'Required',
  balance: false,
};

describe('a move that a person wants', () => {
  it('is possible if it keeps the hard constraints', () => {
    expect(checkMove(input, { shard: 0, from: 'demo-0', to: 'demo-2' })).to.equal(undefined);
    expect(checkMove(input, { shard: 2, from: 'demo-2', to: 'demo-1' })).to.equal(undefined);
  });

  it('is refused with the reason', () => {
    const full = {
      ...input,
      nodes: input.nodes.map((node) => ({ ...node, capacityBytes: gibibyte })),
    };
    const rows: readonly (readonly [PlannerInput, number, string, string, string])[] = [
      [input, 7, 'demo-0', 'demo-2', 'there is no shard 7'],
      [input, 0, 'demo-0', 'demo-9', 'there is no node demo-9'],
      [input, 0, 'demo-0', 'demo-3', 'demo-3 is not ready'],
      [input, 0, 'demo-0', 'demo-4', 'demo-4 leaves the cluster'],
      [input, 0, 'demo-0', 'demo-1', 'the copy of demo-1 is not in sync'],
      [input, 0, 'demo-2', 'demo-2', 'demo-2 has no copy of shard 0'],
      [input, 1, 'demo-0', 'demo-1', 'shard 1 is still moving: wait until that is done'],
      [input, 0, 'demo-1', 'demo-2', 'another copy of shard 0 is on the same host, host-0'],
      [
        full,
        ...([0, 'demo-0', 'demo-2'] as const),
        'demo-2 has room for 614 MiB up to 85 % of its memory budget, and the shard has 1.0 GiB',
      ],
    ];
    for (const [cluster, shard, from, to, reason] of rows) {
      expect(checkMove(cluster, { shard, from, to })).to.equal(reason);
    }
  });
});
