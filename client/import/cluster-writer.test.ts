import { once } from 'node:events';
import { type AddressInfo, createServer, type Server, type Socket } from 'node:net';
import { createInterface } from 'node:readline';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { expect } from 'chai';
import { describe, it } from 'mocha';
import type { Client } from '../rdb-client.ts';
import { RdbError } from '../rdb-error.ts';
import { ClusterWriter } from './cluster-writer.ts';
import { compressionCheckBytes, connectionsPerNode } from './limits.ts';

type Topology = ReturnType<Client['topology']>;

describe('the writer of imports', () => {
  it('waits until a new cluster knows the addresses of its nodes', async () => {
    const sockets = new Set<Socket>();
    const server = createServer((socket) => {
      sockets.add(socket);
      socket.on('error', () => undefined).on('data', () => socket.write('+OK\r\n'));
    });
    await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
    const { port } = server.address() as AddressInfo;
    const node = { name: 'a', grpc: '127.0.0.1:1', resp: `127.0.0.1:${port}` };
    let questions = 0;
    const client = {
      topology: () => ({ shards: [], nodes: ++questions < 3 ? [] : [node] }) as unknown as Topology,
      stats: async () => ({ anyPort: port }) as Awaited<ReturnType<Client['stats']>>,
    };
    const { signal } = new AbortController();
    const options = { access: {}, timeoutMs: 10_000, signal, onRefusal: () => undefined };
    const writer = await ClusterWriter.open(client, options);
    expect(questions).to.equal(3);
    for (const socket of sockets) socket.destroy();
    await writer[Symbol.asyncDispose]().catch(() => undefined);
    server.close();
  });

  it('sends no more values while the compression of a node is behind', async () => {
    let questions = 0;
    const questionsAtWrites: number[] = [];
    await using server = createServer((socket) => {
      const lines = createInterface(socket).on('error', () => undefined);
      lines.on('line', (line) => {
        if (line === 'SET') questionsAtWrites.push(questions);
        if (line === 'INFO') {
          socket.write(`+compression_enabled:1 compression_behind:${++questions < 3 ? 1 : 0}\r\n`);
        } else if (/^(SET|CONFIG|PING)$/.test(line)) socket.write('+OK\r\n');
      });
    });
    await using writer = await openWriter(server);
    const key = Buffer.from('key');
    await writer.write(0, key, [['SET', key, 'v'.repeat(compressionCheckBytes)]]);
    await writer.write(0, key, [['SET', key, 'v']]);
    await writer.settle();
    expect(questionsAtWrites).to.deep.equal([0, 3]);
  });

  it('reports an unknown outcome as such', async () => {
    await using server = createServer((socket) => {
      const lines = createInterface(socket).on('error', () => undefined);
      lines.on('line', (line) => {
        if (/^(SET|FLUSHALL)$/.test(line)) socket.write('-UNKNOWN no leader\r\n');
        else if (/^(CONFIG|PING)$/.test(line)) socket.write('+OK\r\n');
      });
    });
    await using writer = await openWriter(server);
    const flushed = await writer.deleteAllKeys().catch(({ reason }) => reason);
    await writer.write(0, Buffer.from('key'), [['SET', 'key', 'v']]);
    const written = await writer.settle().catch(({ reason }) => reason);
    expect([flushed, written]).to.deep.equal(['OUTCOME_UNKNOWN', 'OUTCOME_UNKNOWN']);
  });

  it('does not open after an interruption while it waited for a dead node', async () => {
    const connected = Promise.withResolvers<void>();
    let connections = 0;
    await using server = createServer((socket) => {
      socket.on('error', () => undefined).on('data', () => socket.write('+OK\r\n'));
      if (++connections === connectionsPerNode) connected.resolve();
    });
    await once(server.listen(0, '127.0.0.1'), 'listening');
    const { port } = server.address() as AddressInfo;
    const nodes = ['alive', 'dead'].map((name) => ({ name, grpc: name, resp: '127.0.0.1:1' }));
    const interrupt = new AbortController();
    const client = {
      topology: () => ({ shards: [], nodes }),
      stats: async (address: string) => {
        if (address === 'alive') return { anyPort: port };
        await connected.promise;
        await nextTurn();
        interrupt.abort(new Error('interrupted'));
        throw new RdbError('UNAVAILABLE', 'no answer');
      },
    } as unknown as Client;
    const { signal } = interrupt;
    const options = { access: {}, timeoutMs: 10_000, signal, onRefusal: () => undefined };
    const opening = ClusterWriter.open(client, options);
    const failure = await opening.then((writer) => writer[Symbol.asyncDispose](), String);
    expect(failure).to.equal('Error: interrupted');
  });

  it('does not take an interruption for a cluster without evictions', async () => {
    await using server = createServer((socket) => {
      socket.on('error', () => undefined).on('data', () => socket.write('+OK\r\n'));
    });
    const interrupt = new AbortController();
    await using writer = await openWriter(server, interrupt.signal);
    const counting = writer.evictions.countNewEvictions();
    interrupt.abort(new Error('interrupted'));
    expect(await counting.catch(String)).to.equal('Error: interrupted');
  });

  it('ends its wait for the addresses of nodes at an interruption', async () => {
    const client = { topology: () => ({ shards: [], nodes: [] }) } as unknown as Client;
    const signal = AbortSignal.abort(new Error('interrupted'));
    const options = { access: {}, timeoutMs: 1_000, signal, onRefusal: () => undefined };
    expect(await ClusterWriter.open(client, options).catch(String)).to.equal('Error: interrupted');
  });
});

/** Starts the server as the only node of a cluster. */
async function openWriter(
  server: Server,
  signal = new AbortController().signal,
): Promise<ClusterWriter> {
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  const { port } = server.address() as AddressInfo;
  const node = { name: 'a', grpc: '127.0.0.1:1', resp: `127.0.0.1:${port}` };
  const client = {
    topology: () => ({ shards: [], nodes: [node] }) as unknown as Topology,
    stats: async () => ({ anyPort: port }) as Awaited<ReturnType<Client['stats']>>,
  };
  const options = { access: {}, timeoutMs: 10_000, signal, onRefusal: () => undefined };
  return await ClusterWriter.open(client, options);
}
