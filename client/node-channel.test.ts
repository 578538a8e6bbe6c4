import { promises as dns } from 'node:dns';
import { once } from 'node:events';
import { createServer as createHttp2Server, type ServerHttp2Stream } from 'node:http2';
import { type AddressInfo, createServer, type Socket } from 'node:net';
import { setTimeout as sleep } from 'node:timers/promises';
import { Server, ServerCredentials } from '@grpc/grpc-js';
import { expect } from 'chai';
import { describe, it } from 'mocha';
import { connectAttemptMs } from './limits.ts';
import { NodeChannel } from './node-channel.ts';

/** By default, grpc-js resolves a name again only after 30 s. */
const foundWithinMs = 15_000;

const oldHost = '127.0.0.2';

/** The name of a node leads to `oldHost` once, and then to a server. */
function expectNewAddress(prepareOldHost: (port: number) => Promise<unknown>): Promise<void> {
  let lookups = 0;
  return expectConnection(async () => (++lookups === 1 ? oldHost : '127.0.0.1'), prepareOldHost);
}

/** A server listens at 127.0.0.1, and `resolveName` replaces DNS. */
async function expectConnection(
  resolveName: () => Promise<string>,
  prepareOldHost?: (port: number) => Promise<unknown>,
): Promise<void> {
  const server = new Server();
  const port = await new Promise<number>((resolve, reject) => {
    server.bindAsync('127.0.0.1:0', ServerCredentials.createInsecure(), (error, bound) =>
      error === null ? resolve(bound) : reject(error),
    );
  });
  await prepareOldHost?.(port);
  const { lookup } = dns;
  const answer = async () => [{ address: await resolveName(), family: 4 }];
  Object.assign(dns, { lookup: answer });
  const channel = new NodeChannel(`demo-0.invalid:${port}`);
  try {
    const endMs = performance.now() + foundWithinMs;
    while (!channel.isReady() && performance.now() < endMs) {
      await channel.waitUntilReady(100).catch(() => sleep(20));
    }
    expect(channel.isReady()).to.equal(true);
  } finally {
    Object.assign(dns, { lookup });
    channel.close();
    server.forceShutdown();
  }
}

describe('the connection to a node follows its name to a new address', function () {
  this.timeout(2 * foundWithinMs);

  it('if the old address refuses connections', () => expectNewAddress(async () => undefined));

  it('if the old address never answers, as after the replacement of a pod', async () => {
    const sockets: Socket[] = [];
    const silent = createServer((socket) => sockets.push(socket.on('error', () => undefined)));
    try {
      await expectNewAddress((port) => once(silent.listen(port, oldHost), 'listening'));
    } finally {
      for (const socket of sockets) socket.destroy();
      silent.close();
    }
  });
});

describe('the connection to a node', () => {
  it('is established although each lookup waits longer than an attempt, as in a long queue', () =>
    expectConnection(() => sleep(connectAttemptMs + 1_000, '127.0.0.1', { ref: false }))).timeout(
    2 * foundWithinMs,
  );

  it('lets the node send a megabyte without waiting for the client', async () => {
    const server = createHttp2Server();
    await once(server.listen(0, '127.0.0.1'), 'listening');
    const channel = new NodeChannel(`127.0.0.1:${(server.address() as AddressInfo).port}`);
    try {
      const call = channel.fetchStats(foundWithinMs).catch(() => undefined);
      const [stream] = (await once(server, 'stream')) as [ServerHttp2Stream];
      const { state, remoteSettings } = stream.session ?? expect.fail('the call has no connection');
      stream.close();
      await call;
      expect(state.remoteWindowSize, 'window of the connection').to.be.at.least(1_000_000);
      expect(remoteSettings.initialWindowSize, 'window of a call').to.be.at.least(1_000_000);
    } finally {
      channel.close();
      server.close();
    }
  });
});
