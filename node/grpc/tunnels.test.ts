import { once } from 'node:events';
import { connect, Socket } from 'node:net';
import { Duplex } from 'node:stream';
import { credentials } from '@grpc/grpc-js';
import {
  type HealthCheckResponse,
  HealthClient,
  HealthCheckResponse_ServingStatus as ServingStatus,
} from '@r-db/proto/generated/grpc/health/v1/health.ts';
import { expect } from 'chai';
import { afterEach, beforeEach, describe, it } from 'mocha';
import { waitingChunksOf } from '../sockets/compact-chunks.ts';
import { ConnectionPlaces } from './connection-places.ts';
import {
  callUnary,
  type GrpcHarness,
  makeTopology,
  startGrpcHarness,
} from './testing/grpc-harness.ts';
import { MemoryEngine } from './testing/memory-engine.ts';
import { forwardBytes } from './tunnels.ts';

describe('tunnels to the gRPC ports of all nodes', () => {
  let harness: GrpcHarness;
  let sockets: Socket[];

  beforeEach(async () => {
    sockets = [];
    // There is room for one tunnel.
    harness = await startGrpcHarness(new MemoryEngine({ shards: 4 }).asEngine(), {
      connectionsMax: 12,
    });
    const topology = makeTopology(4, ['test-0']);
    const grpc = { host: '127.0.0.1', port: harness.server.port };
    const nodes = topology.nodes.map((node) =>
      node.addresses === undefined ? node : { ...node, addresses: { ...node.addresses, grpc } },
    );
    harness.setTopology({ ...topology, nodes });
  });

  afterEach(async () => {
    for (const socket of sockets) socket.destroy();
    await harness[Symbol.asyncDispose]();
  });

  /** Returns the first line of the answer. */
  async function request(text: string): Promise<string> {
    const socket = connect(harness.server.port, '127.0.0.1');
    sockets.push(socket);
    socket.write(`${text} HTTP/1.1\r\nHost: a\r\n\r\n`);
    const [answer] = await once(socket, 'data');
    return String(answer).split('\r\n', 1)[0] ?? '';
  }

  it('lead a client of gRPC to a node', async () => {
    const health = new HealthClient(harness.address, credentials.createInsecure(), {
      'grpc.http_connect_target': `dns:${harness.address}`,
    });
    const answer: HealthCheckResponse = await callUnary(health, health.check, { service: '' });
    expect(answer.status).to.equal(ServingStatus.SERVING);
    health.close();
  });

  it('leave some places for other connections', () => {
    const admits = (tunnels: number): boolean =>
      new ConnectionPlaces({
        ...{ connectionsMax: 682, perTunnel: 7 },
        ...{ countTunnels: () => tunnels, needsLogin: () => true },
      }).admitTunnel(new Socket());
    expect([admits(73), admits(74)]).to.deep.equal([true, false]);
  });

  it('lead nowhere else, and only as long as there is memory', async () => {
    expect(await request('CONNECT 127.0.0.1:8379')).to.equal('HTTP/1.1 403 Forbidden');
    expect(await request(`CONNECT ${harness.address}`)).to.equal('HTTP/1.1 200 OK');
    expect(await request(`CONNECT ${harness.address}`)).to.match(/ 503 /);
  });

  it('release the place of a refused client that keeps its end open', async () => {
    const socket = connect({ port: harness.server.port, host: '127.0.0.1', allowHalfOpen: true });
    sockets.push(socket);
    socket.resume().write('CONNECT elsewhere:1 HTTP/1.1\r\nHost: a\r\n\r\n');
    await once(socket, 'end');
    while (harness.server.connections() > 0) await new Promise(setImmediate);
  });

  it('are the only requests of HTTP/1 that are parsed', async () => {
    const socket = connect(harness.server.port, '127.0.0.1').on('error', () => undefined);
    socket.resume().write('COPY / HTTP/1.1\r\n\r\n'.repeat(100));
    await new Promise((resolve) => socket.once('close', resolve));
    expect(socket.bytesRead).to.equal(0);
  });

  it('are not possible inside of each other', async () => {
    const socket = connect(harness.server.port, '127.0.0.1');
    sockets.push(socket);
    const command = `CONNECT ${harness.address} HTTP/1.1\r\nHost: a\r\n\r\n`;
    socket.write(command);
    expect(String((await once(socket, 'data'))[0])).to.match(/ 200 OK/);
    let answers = '';
    socket.on('data', (chunk) => {
      answers += chunk;
    });
    socket.write(command);
    await once(socket, 'close');
    expect(answers).to.equal('');
  });

  it('leave less room for connections', async () => {
    expect(await request(`CONNECT ${harness.address}`)).to.equal('HTTP/1.1 200 OK');
    // Both ends of the tunnel and three others have room.
    const closed = Promise.withResolvers<void>();
    let left = 9;
    for (let count = 0; count < 12; count++) {
      const socket = connect(harness.server.port, '127.0.0.1');
      sockets.push(socket);
      socket.on('error', () => undefined).once('close', () => --left === 0 && closed.resolve());
    }
    await closed.promise;
    expect(harness.server.connections()).to.equal(5);
  });
});

describe('the end of a tunnel that reads nothing', () => {
  it('gets one chunk, and the others wait in a few buffers', async () => {
    const from = new Duplex({ read: () => {} });
    const to = new Duplex({ write: () => {} });
    forwardBytes({ from, to });
    await once(from, 'resume');
    for (let count = 0; count < 10_000; count++) from.push(Buffer.of(count));
    expect([to.writableLength, from.readableLength]).to.deep.equal([1, 9_999]);
    expect(waitingChunksOf(from).length).to.be.below(15);
  });
});
