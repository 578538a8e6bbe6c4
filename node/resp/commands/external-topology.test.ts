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
  const [opened] = await Promise.all([server.openExternal(ports), server.openExternal(ports)]);
  await using client = await RawClient.connect(opened.port);
  await test(client, served);
}

const perNode = 'a.example.com:1,demo-0=b.example.com:2,demo-1=[2001:db8::7]:3';

/** The first node learns that the second one leads the odd shards, with the keys `a` and `c` but not `b`. */
function introduceNodes({ nodes: [node] }: AnyNodes): void {
  const topology = node?.topology.current();
  const own = topology?.nodes[0];
  if (!node || !topology || !own?.addresses) throw new Error('no topology');
  const addresses = { ...own.addresses, resp: { host: 'inside', port: 6379 } };
  node.topology.set({
    ...topology,
    version: topology.version + 1,
    nodes: [own, { ...own, name: 'demo-1', id: 'e'.repeat(40), addresses }],
    shards: topology.shards.map((one) => ({ ...one, leader: `demo-${one.shard % 2}` })),
  });
  for (const shard of [1, 3]) node.engine.setRedirect(shard, 'inside:6379');
}

const nodePortOf = async ({ nodes }: AnyNodes): Promise<number> =>
  (await nodes[0]?.servers[0]?.openExternal({ port: 0, nodePort: 0 }))?.nodePort ?? 0;

/** Returns all lines of the replies to a pipeline. */
async function runPipeline(port: number, pipeline: string): Promise<string[]> {
  await using client = await RawClient.connect(port);
  const commands = `${pipeline}, PING end`.split(', ');
  client.socket.write(Buffer.concat(commands.map((one) => encode(one.split(' ')))));
  const lines: string[] = [];
  while (lines.at(-1) !== 'end') lines.push(await client.line());
  return lines;
}

describe('the external port of one node', () => {
  for (const pipeline of [
    'DBSIZE, KEYS *, SCAN 0 COUNT 100000, INFO keyspace, FLUSHDB',
    'MSET a 2 b 2, MGET a b, DEL b a',
    'READONLY, GET a, SET a 2',
    'SET a 2, COPY a {a}2, MULTI, SET a 3, EXEC, WATCH a, BLPOP {a}list 0.01',
    'EVAL return(1) 1 a, CLIENT SETINFO LIB-NAME node-redis, SSUBSCRIBE a',
  ]) {
    it(`behaves like the port direct: ${pipeline}`, () =>
      withExternal(perNode, async (common, served) => {
        introduceNodes(served);
        const observePort = async (port: number) => {
          await runCommand(common, 'MSET', 'a', '1', 'b', '1');
          const lines = await runPipeline(port, pipeline);
          return { lines, values: await runCommand(common, 'MGET', 'a', 'b', '{a}2') };
        };
        const direct = await observePort(served.nodes[0]?.port ?? 0);
        const lines = direct.lines.map((line) => line.replace('inside:6379', '2001:db8::7:3'));
        expect(await observePort(await nodePortOf(served))).to.deep.equal({ ...direct, lines });
      }));
  }

  it('does not change values that look like redirects', () =>
    withExternal(perNode, async (_, served) => {
      introduceNodes(served);
      await using client = await RawClient.connect(await nodePortOf(served));
      for (const count of [1, 1000, 20_000]) {
        const value = '-MOVED 1 inside:6379\r\n'.repeat(count);
        await runCommand(client, 'SET', 'b', value);
        expect(await runCommand(client, 'GET', 'b')).to.equal(value);
        expect(await runCommand(client, 'MGET', 'b', 'b')).to.deep.equal([value, value]);
        await client.expect(['GET', 'a'], '-MOVED 15495 2001:db8::7:3\r\n');
      }
    }));

  it('sends open connections to the common address while a node has none', () =>
    withExternal(perNode, async (_, served) => {
      introduceNodes(served);
      await using client = await RawClient.connect(await nodePortOf(served));
      await client.expect(['GET', 'a'], '-MOVED 15495 2001:db8::7:3\r\n');
      served.nodes[0]?.change({ externalAddresses: 'a.example.com:1,demo-0=b.example.com:2' });
      await client.expect(['GET', 'a'], '-MOVED 15495 a.example.com:1\r\n');
      expect(await runCommand(client, 'CLUSTER', 'SLOTS')).to.have.nested.property(
        '[0][2][0]',
        'a.example.com',
      );
      served.nodes[0]?.change({ externalAddresses: perNode.replace(':3', ':4') });
      await client.expect(['GET', 'a'], '-MOVED 15495 2001:db8::7:4\r\n');
    }));
});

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
    withExternal(perNode, async (client, served) => {
      introduceNodes(served);
      await using direct = await RawClient.connect(await nodePortOf(served));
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
