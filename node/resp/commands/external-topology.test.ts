import { keyToSlot } from '@r-db/proto/slots.ts';
import { expect } from 'chai';
import { describe, it } from 'mocha';
import { runCommand } from '../../server/testing/expect-replies.ts';
import { encode, RawClient } from '../../server/testing/raw-client.ts';
import { type AnyNodes, serveAny } from '../../server/testing/serve-any.ts';

/** Connects a client to the port `external` of the first node. */
async function withExternal(
  addresses: string,
  test: (client: RawClient, served: AnyNodes) => Promise<void>,
): Promise<void> {
  await using served = await serveAny(2);
  const [node] = served.nodes;
  const [server] = node?.servers ?? [];
  if (node === undefined || server === undefined) throw new Error('no node');
  node.change({ externalAddresses: addresses });
  const ports = { port: 0, nodePort: 0 };
  await Promise.all([server.openExternal(ports), server.openExternal(ports)]);
  await using client = await RawClient.connect(server.externalPorts.port);
  await test(client, served);
}

describe('the port external', () => {
  it('names one address for all slots, and executes commands for every key', () =>
    withExternal('redis.example.com:30379', async (client) => {
      const id = await runCommand(client, 'CLUSTER', 'MYID');
      expect(id).to.match(/^[0-9a-f]{40}$/);
      expect(await runCommand(client, 'CLUSTER', 'SLOTS')).to.deep.equal([
        [0, 16_383, ['redis.example.com', 30_379, id, []]],
      ]);
      expect(await runCommand(client, 'CLUSTER', 'NODES')).to.equal(
        `${id} redis.example.com:30379@0 myself,master - 0 0 1 connected 0-16383\n`,
      );
      const master = await runCommand(client, 'SENTINEL', 'GET-MASTER-ADDR-BY-NAME', 'x');
      expect(master).to.deep.equal(['redis.example.com', '30379']);
      for (const key of ['a', 'b', 'c', 'd']) {
        await client.expect(['SET', key, '1'], '+OK\r\n');
      }
      await runCommand(client, 'HELLO', '3');
      const [shard] = (await runCommand(client, 'CLUSTER', 'SHARDS')) as [Map<string, unknown>];
      const [node] = shard.get('nodes') as [Map<string, unknown>];
      expect(node.get('endpoint')).to.equal('redis.example.com');
    }));

  it('names the own addresses of the nodes if all of them have one', () =>
    withExternal('a.example.com:1,demo-0=b.example.com:2', async (client, { nodes }) => {
      const slots = () => runCommand(client, 'CLUSTER', 'SLOTS');
      const id = 'd'.repeat(40);
      expect(await slots()).to.deep.equal([[0, 16_383, ['b.example.com', 2, id, []]]]);
      nodes[0]?.change({ externalAddresses: 'a.example.com:1,demo-1=b.example.com:2' });
      expect(await slots()).to.have.nested.property('[0][2][0]', 'a.example.com');
    }));

  it('redirects clients to the leaders at the addresses of single nodes, and forwards at the common one', () =>
    withExternal('a.example.com:1,0=b.example.com:2,1=[2001:db8::7]:3', async (client, served) => {
      const { nodePort } = served.nodes[0]?.servers[0]?.externalPorts ?? {};
      await using direct = await RawClient.connect(nodePort ?? 0);
      const keys = Array.from({ length: 20 }, (_, index) => `key${index}`);
      const slotOf = (key: string) => keyToSlot(Buffer.from(key));
      const isHere = (key: string) => Math.floor(slotOf(key) / 4096) % 2 === 0;
      expect(new Set(keys.map(isHere))).to.have.length(2);
      const sets = Buffer.concat(keys.map((key) => encode(['SET', key, '1'])));
      const replies = keys.map((key) =>
        isHere(key) ? '+OK' : `-MOVED ${slotOf(key)} 2001:db8::7:3`,
      );
      direct.socket.write(sets);
      for (const reply of replies) expect(await direct.line()).to.equal(reply);
      client.socket.write(sets);
      for (const _ of keys) expect(await client.line()).to.equal('+OK');
      direct.socket.write(Buffer.concat(keys.map((key) => encode(['EXISTS', key]))));
      for (const reply of replies) {
        expect(await direct.line()).to.equal(reply === '+OK' ? ':1' : reply);
      }
      // Writes of one slot share a request, also when they are sent again.
      direct.socket.write(Buffer.concat([sets, sets]));
      for (const reply of [...replies, ...replies]) expect(await direct.line()).to.equal(reply);
    }));

  it('does not change the addresses on the other ports', () =>
    withExternal('redis.example.com:30379', async (_, { ports }) => {
      await using inside = await RawClient.connect(ports[0] ?? 0);
      const slots = await runCommand(inside, 'CLUSTER', 'SLOTS');
      expect(slots).to.have.nested.property('[0][2][0]', '127.0.0.1');
    }));
});
