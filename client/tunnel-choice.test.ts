/** Which address a client uses to reach the nodes. */
import { once } from 'node:events';
import { type AddressInfo, connect as connectSocket, createServer, type Socket } from 'node:net';
import { expect } from 'chai';
import { describe, it } from 'mocha';
import { connect } from './mod.ts';
import { startFakeCluster } from './testing/fake-grpc-cluster.ts';

/** Starts an external address. All connections lead to the node at `port`, also those with CONNECT. */
async function startEntrance(port: number) {
  const sockets: Socket[] = [];
  const server = createServer((client) => {
    const node = connectSocket(port, '127.0.0.1');
    for (const socket of [client, node]) sockets.push(socket.on('error', () => undefined));
    client.once('data', (first) => {
      if (String(first).startsWith('CONNECT')) client.write('HTTP/1.1 200 OK\r\n\r\n');
      else node.write(first);
      client.pipe(node).pipe(client);
    });
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  return {
    address: `127.0.0.1:${(server.address() as AddressInfo).port}`,
    sockets,
    [Symbol.dispose]: () => {
      server.close();
      for (const socket of sockets) socket.destroy();
    },
  };
}

describe('the way of a client to the nodes', function () {
  this.timeout(60_000);

  it('changes to another given address if the first one fails', async () => {
    await using cluster = await startFakeCluster({ nodes: 1, shards: 1 });
    const node = cluster.leaderOf('a');
    node.advertisedPort = 1;
    using one = await startEntrance(node.port);
    using other = await startEntrance(node.port);
    await using client = await connect({ addresses: [one.address, other.address] });
    await client.set('a', '1');
    (one.sockets.length > 0 ? one : other)[Symbol.dispose]();
    expect((await client.get('a', { timeoutMs: 30_000 }))?.text).to.equal('1');
  });

  it('is direct although no shard had a leader at the start', async () => {
    await using cluster = await startFakeCluster({ shards: 1 });
    const { address } = cluster.leaderOf('a');
    cluster.change(0, { leader: '', inSync: [] });
    await using client = await connect({ addresses: [address] });
    cluster.leadSilently(0, 1);
    cluster.change(0, {});
    expect(await client.get('a')).to.equal(undefined);
  });
});
