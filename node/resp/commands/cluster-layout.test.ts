import { expect } from 'chai';
import { describe, it } from 'mocha';
import type { Topology } from '../../runtime/topology.ts';
import { describeNode, epochOf, ledRanges, nodesWithSlots, slotsLed } from './cluster-layout.ts';
import { nodeOf } from './testing/make-topology-node.ts';

function topologyOf(leaders: readonly (string | undefined)[]): Topology {
  return {
    clusterId: 'id',
    version: 1,
    nodes: [nodeOf('a-0', 1), nodeOf('a-1', 2), { ...nodeOf('a-2', 3), addresses: undefined }],
    shards: leaders.map((leader, shard) => ({
      shard,
      firstSlot: shard * 4096,
      lastSlot: shard * 4096 + 4095,
      leader,
      followers: [],
      inSync: [],
      assigned: [],
      epoch: shard + 1,
      generation: 1,
    })),
  };
}

describe('layout of the cluster', () => {
  it('joins neighbouring slots of one leader', () => {
    const ranges = ledRanges(topologyOf(['a-0', 'a-0', 'a-1', 'a-0']));
    expect(
      ranges.map((range) => [range.firstSlot, range.lastSlot, range.leader.name]),
    ).to.deep.equal([
      [0, 8191, 'a-0'],
      [8192, 12_287, 'a-1'],
      [12_288, 16_383, 'a-0'],
    ]);
  });

  it('has ranges in the order of slots, although a split shard has a high number', () => {
    const topology = topologyOf(['a-0', 'a-1', 'a-1', 'a-1']);
    const [first, ...others] = topology.shards;
    if (first === undefined) throw new Error('no shard');
    const shards = [
      { ...first, lastSlot: 2047 },
      ...others,
      { ...first, shard: 9, firstSlot: 2048 },
    ];
    expect(ledRanges({ ...topology, shards }).map((range) => range.lastSlot)).to.deep.equal([
      4095, 16_383,
    ]);
  });

  it('gives slots without a reachable leader to another node, and prefers an assigned one', () => {
    const topology = topologyOf(['a-1', undefined, 'a-2', undefined]);
    const shards = topology.shards.map((one) =>
      one.shard === 3 ? { ...one, assigned: ['a-2', 'a-1', 'a-0'] } : one,
    );
    const nodes = nodesWithSlots({ ...topology, shards });
    expect(nodes.map(({ node, slots }) => `${node.name} ${slots.join(' ')}`)).to.deep.equal([
      'a-0 4096,12287',
      'a-1 0,4095 12288,16383',
    ]);
    expect(slotsLed(topology)).to.equal(2 * 4096);
  });

  it('lists the slots of every reachable node', () => {
    const nodes = nodesWithSlots(topologyOf(['a-0', 'a-0', 'a-0', 'a-0']));
    expect(nodes.map(({ node, slots }) => [node.name, slots])).to.deep.equal([
      ['a-0', [[0, 16_383]]],
      ['a-1', []],
    ]);
  });

  it('describes a node as Redis does', () => {
    const topology = topologyOf(['a-0', 'a-1', 'a-0', 'a-0']);
    const [first] = nodesWithSlots(topology);
    const line = describeNode(nodeOf('a-0', 1), first?.slots ?? [], {
      self: true,
      epoch: epochOf(topology, 'a-0'),
    });
    expect(line).to.equal(
      `${'a-0'.padEnd(40, '0')} 127.0.0.1:1@2001 myself,master - 0 0 4 connected 0-4095 8192-16383`,
    );
  });
});
