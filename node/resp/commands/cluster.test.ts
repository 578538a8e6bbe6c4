import { expect } from 'chai';
import { describe, it } from 'mocha';
import type { Topology } from '../../runtime/topology.ts';
import { expectReplies, runCommand, withClient } from '../../server/testing/expect-replies.ts';
import { ownTopology } from '../../server/testing/serve-resp.ts';
import { nodeOf } from './testing/make-topology-node.ts';

const own = 'd'.repeat(40);

describe('CLUSTER', () => {
  it('refuses as Redis does', () =>
    expectReplies([
      ['CLUSTER', "-ERR wrong number of arguments for 'cluster' command\r\n"],
      ['CLUSTER FOO', "-ERR unknown subcommand 'FOO'. Try CLUSTER HELP.\r\n"],
      ['CLUSTER COUNTKEYSINSLOT x', '-ERR value is not an integer or out of range\r\n'],
      ['CLUSTER COUNTKEYSINSLOT 16384', '-ERR Invalid slot\r\n'],
      ['CLUSTER GETKEYSINSLOT 1 x', '-ERR value is not an integer or out of range\r\n'],
      ['CLUSTER GETKEYSINSLOT 1 -1', '-ERR Invalid slot or number of keys\r\n'],
      ['CLUSTER GETKEYSINSLOT 99999 1', '-ERR Invalid slot or number of keys\r\n'],
      ['CLUSTER KEYSLOT foo', ':12182\r\n'],
      ['CLUSTER KEYSLOT {foo}bar', ':12182\r\n'],
      ['CLUSTER MYID', `$40\r\n${own}\r\n`],
    ]));

  for (const name of ['replicas', 'slaves']) {
    it(`returns no ${name} of a known node, and refuses an unknown node`, () =>
      expectReplies([
        [`CLUSTER ${name} ${own}`, '*0\r\n'],
        [`CLUSTER ${name} x`, '-ERR Unknown node x\r\n'],
        [`CLUSTER ${name}`, `-ERR wrong number of arguments for 'cluster|${name}' command\r\n`],
      ]));
  }

  it('returns slots, shards and nodes as in the topology', () =>
    withClient(async (client, { port }) => {
      expect(await runCommand(client, 'CLUSTER', 'SLOTS')).to.deep.equal([
        [0, 16_383, ['127.0.0.1', port, own, []]],
      ]);
      await runCommand(client, 'HELLO', '3');
      expect(await runCommand(client, 'CLUSTER', 'SLOTS')).to.deep.equal([
        [0, 16_383, ['127.0.0.1', port, own, new Map()]],
      ]);
      const [shard] = (await runCommand(client, 'CLUSTER', 'SHARDS')) as [Map<string, unknown>];
      expect(shard.get('slots')).to.deep.equal([0, 16_383]);
      const [node] = shard.get('nodes') as [Map<string, unknown>];
      expect(Object.fromEntries(node)).to.deep.equal({
        id: own,
        port,
        ip: '127.0.0.1',
        endpoint: '127.0.0.1',
        role: 'master',
        'replication-offset': 0,
        health: 'online',
      });
      expect(await runCommand(client, 'CLUSTER', 'NODES')).to.equal(
        `${own} 127.0.0.1:${port}@${port + 2000} myself,master - 0 0 1 connected 0-16383\n`,
      );
      const info = await runCommand(client, 'CLUSTER', 'INFO');
      expect(info).to.contain('cluster_state:ok\r\ncluster_slots_assigned:16384\r\n');
      expect(info).to.contain('cluster_size:1\r\n');
    }));

  it('shows each node once, as the master of what it leads, however many copies it holds', () =>
    withClient(async (client, { topology, port }) => {
      topology.set(topologyOfThree(port));
      const ids = ['a', 'b', 'c'].map((letter) => letter.repeat(40));
      const slots = (await runCommand(client, 'CLUSTER', 'SLOTS')) as unknown[][];
      expect(slots).to.deep.equal([
        [0, 4095, ['127.0.0.1', port, ids[0], []]],
        [4096, 8191, ['127.0.0.1', port + 1, ids[1], []]],
        [8192, 16_383, ['127.0.0.1', port, ids[0], []]],
      ]);
      await runCommand(client, 'HELLO', '3');
      const shards = (await runCommand(client, 'CLUSTER', 'SHARDS')) as Map<string, unknown[]>[];
      const seen = shards.map((shard) => {
        const nodes = shard.get('nodes') as Map<string, unknown>[];
        return [shard.get('slots'), nodes.map((node) => [node.get('id'), node.get('role')])];
      });
      expect(seen).to.deep.equal([
        [[0, 4095, 8192, 16_383], [[ids[0], 'master']]],
        [[4096, 8191], [[ids[1], 'master']]],
        [[], [[ids[2], 'master']]],
      ]);
      const lines = String(await runCommand(client, 'CLUSTER', 'NODES'))
        .trim()
        .split('\n');
      expect(lines.map((line) => line.split(' ').slice(2, 4).join(' '))).to.deep.equal([
        'myself,master -',
        'master -',
        'master -',
      ]);
    }));

  it('marks a node as failed if no shard has it in sync, so that clients send it no KEYS', () =>
    withClient(async (client, { topology, port }) => {
      const whole = topologyOfThree(port);
      const shards = whole.shards.map((shard) => ({ ...shard, followers: [] }));
      topology.set({ ...whole, shards });
      const lines = String(await runCommand(client, 'CLUSTER', 'NODES'))
        .trim()
        .split('\n');
      expect(lines.map((line) => /master,fail .* disconnected$/.test(line))).to.deep.equal([
        false,
        false,
        true,
      ]);
      const health = String(await runCommand(client, 'CLUSTER', 'SHARDS')).match(
        /(?<=health,)\w+/g,
      );
      expect(health).to.deep.equal(['online', 'online', 'fail']);
    }));

  it('reports shards without a leader, but never lists only a part of the slots', () =>
    withClient(async (client, { topology, port }) => {
      const whole = ownTopology(4, { host: '127.0.0.1', port }, 2);
      const shards = whole.shards.map((shard) =>
        shard.shard === 1 ? { ...shard, leader: undefined } : shard,
      );
      topology.set({ ...whole, shards });
      const info = await runCommand(client, 'CLUSTER', 'INFO');
      expect(info).to.contain('cluster_state:fail\r\ncluster_slots_assigned:12288\r\n');
      const slots = (await runCommand(client, 'CLUSTER', 'SLOTS')) as unknown[][];
      expect(slots.map(([first, last]) => [first, last])).to.deep.equal([[0, 16_383]]);
      topology.set({ ...whole, version: 3, nodes: [] });
      expect(await client.command('CLUSTER', 'SLOTS').line()).to.match(/^-CLUSTERDOWN /);
    }));

  it('counts and lists the keys of a slot', () =>
    withClient(async (client) => {
      for (let index = 0; index < 50; index++) {
        await client.expect(['SET', `{foo}${index}`, 'x'], '+OK\r\n');
        await client.expect(['SET', `other${index}`, 'x'], '+OK\r\n');
      }
      await client.expect(['CLUSTER', 'COUNTKEYSINSLOT', '12182'], ':50\r\n');
      const some = (await runCommand(client, 'CLUSTER', 'GETKEYSINSLOT', '12182', '7')) as string[];
      expect(new Set(some).size).to.equal(7);
      expect(some.every((key) => key.startsWith('{foo}'))).to.equal(true);
      await client.expect(['CLUSTER', 'GETKEYSINSLOT', '12182', '0'], '*0\r\n');
      await client.expect(['CLUSTER', 'COUNTKEYSINSLOT', '1'], ':0\r\n');
    }));
});

/** Three nodes with a copy of every shard. The third one leads none. */
function topologyOfThree(port: number): Topology {
  const whole = ownTopology(4, { host: '127.0.0.1', port }, 2);
  const names = ['demo-0', 'demo-1', 'demo-2'];
  return {
    ...whole,
    nodes: names.map((name, index) => ({
      ...nodeOf(name, port + index),
      id: 'abc'.charAt(index).repeat(40),
    })),
    shards: whole.shards.map((shard) => {
      const leader = shard.shard === 1 ? 'demo-1' : 'demo-0';
      const followers = names.filter((name) => name !== leader);
      return { ...shard, leader, followers, inSync: names };
    }),
  };
}
