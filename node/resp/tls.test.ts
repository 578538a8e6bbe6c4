import { subscribe, unsubscribe } from 'node:diagnostics_channel';
import { once } from 'node:events';
import { connect as connectPlain, type Socket } from 'node:net';
import { connect, type TLSSocket } from 'node:tls';
import { expect } from 'chai';
import { Redis } from 'ioredis';
import { describe, it } from 'mocha';
import { makeAuthority } from '../server/testing/make-certificate.ts';
import { RawClient } from '../server/testing/raw-client.ts';
import { serveResp } from '../server/testing/serve-resp.ts';
import type { Certificates } from '../sockets/tls-acceptor.ts';

const authority = makeAuthority();
const certificates: Certificates = {
  ...authority.issue('node'),
  authorities: authority.certificate,
  clients: 'None',
};
const ca = authority.certificate;

/** Resolves with the first reply, or with an empty text if the connection closes. */
async function ping(port: number, options: object = {}): Promise<string> {
  const socket = connect({ port, host: '127.0.0.1', ca, ...options });
  socket.on('error', () => undefined);
  socket.write('PING\r\n');
  const [reply] = await Promise.race([once(socket, 'data').catch(() => ['']), onceClosed(socket)]);
  socket.destroy();
  return String(reply);
}

async function onceClosed(socket: TLSSocket): Promise<readonly string[]> {
  await new Promise<void>((resolve) => {
    socket.once('close', () => resolve());
  });
  return [''];
}

async function subjectAt(port: number): Promise<unknown> {
  const socket: TLSSocket = connect({ port, host: '127.0.0.1', ca });
  await once(socket, 'secureConnect');
  const { subject } = socket.getPeerCertificate();
  socket.destroy();
  return subject.CN;
}

/** Connects without sending anything, and lets the time for the handshake expire. */
async function connectSilently(port: number): Promise<RawClient> {
  const accepted = Promise.withResolvers<unknown>();
  subscribe('net.server.socket', accepted.resolve);
  const client = await RawClient.connect(port);
  const { socket } = (await accepted.promise) as { socket: Socket };
  unsubscribe('net.server.socket', accepted.resolve);
  await once(socket.setTimeout(1), 'timeout');
  return client;
}

describe('TLS of the Redis protocol', () => {
  it('works with long pipelines and values', async () => {
    await using served = await serveResp({ certificates });
    const client = new Redis({ port: served.port, host: '127.0.0.1', tls: { ca } });
    const value = 'x'.repeat(3_000_000);
    const pipeline = client.pipeline();
    for (let index = 0; index < 1000; index++) pipeline.incr('counter');
    pipeline.set('long', value);
    expect((await pipeline.exec())?.at(-2)).to.deep.equal([null, 1000]);
    expect(await client.get('long')).to.equal(value);
    client.disconnect();
  });

  it('refuses a second handshake in a connection', async () => {
    await using served = await serveResp({ certificates });
    const socket = connect({ port: served.port, host: '127.0.0.1', ca, maxVersion: 'TLSv1.2' });
    await once(socket, 'secureConnect');
    const isRenewed = await new Promise<boolean>((resolve) => {
      socket.on('error', () => resolve(false)).resume();
      socket.on('close', () => resolve(false));
      socket.renegotiate({}, (error) => resolve(!error));
    });
    socket.destroy();
    expect(isRenewed).to.equal(false);
  });

  it('explains to a plain client what is missing', async () => {
    await using served = await serveResp({ certificates });
    await using client = await RawClient.connect(served.port);
    expect(await client.command('PING').rest()).to.equal(
      '-ERR this port requires TLS: use rediss:// or the option --tls\r\n',
    );
  });

  it('accepts plain clients as long as it is set so', async () => {
    await using served = await serveResp({ certificates: { ...certificates, acceptsPlain: true } });
    await using client = await RawClient.connect(served.port);
    await client.expect(['SET', 'long', 'x'.repeat(200_000)], '+OK\r\n');
    await client.expect(['STRLEN', 'long'], ':200000\r\n');
    expect(await ping(served.port)).to.equal('+PONG\r\n');
    served.servers[0]?.setCertificates(certificates);
    await using later = await RawClient.connect(served.port);
    expect(await later.command('PING').rest()).to.match(/^-ERR this port requires TLS/);
    await client.expect(['STRLEN', 'long'], ':200000\r\n');
  });

  it('keeps a silent connection only if it accepts plain ones', async () => {
    await using served = await serveResp({ certificates: { ...certificates, acceptsPlain: true } });
    await using client = await connectSilently(served.port);
    served.servers[0]?.setCertificates(certificates);
    await client.expect(['SET', 'long', 'x'.repeat(200_000)], '+OK\r\n');
    client.command('STRLEN', 'long').socket.end();
    expect(await client.rest()).to.equal(':200000\r\n');
    await using later = await connectSilently(served.port);
    expect(await later.rest()).to.equal('');
  });

  it('ends the connection of a client with TLS, if the port has none', async () => {
    await using served = await serveResp();
    expect(await ping(served.port)).to.equal('');
    await using client = await RawClient.connect(served.port);
    expect(await client.send('\x16\x03\x01\x02').rest()).to.match(/^-ERR this port has no TLS/);
  });

  it('counts connections that never become secure only while they are open', async () => {
    await using served = await serveResp({ certificates });
    const probe = connectPlain(served.port, '127.0.0.1');
    await once(probe, 'connect');
    const broken = connectPlain(served.port, '127.0.0.1');
    broken.on('error', () => undefined);
    broken.write(Buffer.from([0x16, 3, 1, 0, 5, 1, 2, 3, 4, 5]));
    await once(broken.resume(), 'close');
    probe.end();
    await once(probe.resume(), 'close');
    expect(await ping(served.port)).to.equal('+PONG\r\n');
    while (served.statistics.connections() > 0) await new Promise((done) => setTimeout(done, 5));
  });

  it('uses new certificates for later connections, and keeps the old ones if they are invalid', async () => {
    await using served = await serveResp({ certificates });
    const [server] = served.servers;
    expect(await subjectAt(served.port)).to.equal('node');
    server?.setCertificates({ ...certificates, ...authority.issue('renewed') });
    expect(await subjectAt(served.port)).to.equal('renewed');
    expect(() => server?.setCertificates({ ...certificates, key: 'x' })).to.throw();
    expect(await subjectAt(served.port)).to.equal('renewed');
  });

  it('requires a certificate of the client, if it is set so', async () => {
    const required: Certificates = { ...certificates, clients: 'Required' };
    await using served = await serveResp({ certificates: required });
    const { certificate: cert, key } = authority.issue('client');
    expect(await ping(served.port, { cert, key })).to.equal('+PONG\r\n');
    expect(await ping(served.port)).to.equal('');
    const stranger = makeAuthority('stranger').issue('client');
    const wrong = { cert: stranger.certificate, key: stranger.key };
    expect(await ping(served.port, wrong)).to.equal('');
    served.servers[0]?.setCertificates({ ...certificates, clients: 'Optional' });
    expect(await ping(served.port)).to.equal('+PONG\r\n');
    expect(await ping(served.port, wrong)).to.equal('');
    expect(await ping(served.port, { cert, key })).to.equal('+PONG\r\n');
  });
});
