import { once } from 'node:events';
import { type AddressInfo, connect, createServer, type Socket } from 'node:net';
import { Duplex } from 'node:stream';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { connect as connectTls } from 'node:tls';
import { expect } from 'chai';
import { describe, it } from 'mocha';
import { makeAuthority } from '../server/testing/make-certificate.ts';
import { runTestProgram } from '../server/testing/run-program.ts';
import { backlogEvent, destroyWithInput } from './guard-tls.ts';
import { limits } from './limits.ts';
import { StreamSocket } from './stream-socket.ts';
import { connectForRecords, updateKeys } from './testing/tls-records.ts';
import { TlsAcceptor } from './tls-acceptor.ts';

const certificates = { ...makeAuthority().issue('node'), authorities: undefined };

describe('an accepted TLS connection', () => {
  it('ends at an invalid record', async () => {
    expect(await staysOpen(() => Buffer.alloc(100))).to.equal(false);
  });

  it('ends if the client changes its keys too often', async () => {
    const count = limits.tlsSecretsMax + 1;
    expect(await staysOpen((secret) => updateKeys(secret, count))).to.equal(false);
  });

  for (const [message, version, events] of [
    ['KeyUpdate', '1.3', ['data']],
    ['HelloRequest', '1.2', ['data', 'ERR_TLS_RENEGOTIATION_DISABLED']],
    ['ClientHello', '1.2', ['data', 'ERR_TLS_RENEGOTIATION_DISABLED']],
  ] as const) {
    it(`does not crash if ${message} of TLS ${version} ends it after its TCP socket`, () => {
      const program = `${import.meta.dirname}/testing/close-both-sockets.ts`;
      const output = runTestProgram(program, { words: [message], timeoutMs: 25_000 });
      expect(JSON.parse(output)).to.deep.equal({ None: events, Optional: events });
    });
  }

  it('ends at the first record of a second handshake of TLS 1.2', async () => {
    const acceptor = new TlsAcceptor({ ...certificates, clients: 'None' });
    const { promise: accepted, resolve: onAccepted, reject } = Promise.withResolvers<Socket>();
    await using server = createServer({ pauseOnConnect: true }, (socket) =>
      acceptor.accept(socket, { onAccepted, onPlain: reject, onFailure: reject }),
    );
    await once(server.listen(0, '127.0.0.1'), 'listening');
    const plain = connect((server.address() as AddressInfo).port, '127.0.0.1');
    const wire = new Duplex({
      read: () => {},
      write: (bytes, _, done) => plain.write(bytes, done),
    });
    plain.on('data', (bytes) => wire.push(bytes)).on('error', () => {});
    // This name makes the hello longer than one record.
    const options = { servername: 'a'.repeat(250), rejectUnauthorized: false };
    const client = connectTls({ socket: wire, maxVersion: 'TLSv1.2', ...options });
    await once(client, 'secureConnect');
    const socket = (await accepted).resume();
    wire._write = (bytes: Buffer, _, done) =>
      bytes.length === 0 ? done() : plain.end(bytes.subarray(0, 5 + bytes.readUInt16BE(3)));
    client.setMaxSendFragment(512);
    client.renegotiate({}, () => {});
    const outcome = await once(socket, 'end').catch((error) => error.code);
    for (const end of [socket, client, plain]) end.destroy();
    expect(outcome).to.equal('ERR_TLS_RENEGOTIATION_DISABLED');
  });

  for (const clients of ['None', 'Optional'] as const) {
    it(`stops reading after close_notify, but still replies (certificates: ${clients})`, async () => {
      const acceptor = new TlsAcceptor({ ...certificates, clients });
      const { promise: accepted, resolve: onAccepted, reject } = Promise.withResolvers<Socket>();
      await using server = createServer({ pauseOnConnect: true, allowHalfOpen: true }, (socket) =>
        acceptor.accept(socket, { onAccepted, onPlain: reject, onFailure: reject }),
      );
      await once(server.listen(0, '127.0.0.1'), 'listening');
      const plain = connect((server.address() as AddressInfo).port, '127.0.0.1');
      const [tcp] = (await once(server, 'connection')) as [Socket];
      const wire = new Duplex({ read() {}, write: (bytes, _, done) => plain.write(bytes, done) });
      plain.on('data', (bytes) => wire.push(bytes)).on('error', () => {});
      const client = connectTls({ socket: wire, rejectUnauthorized: false });
      const socket = await accepted;
      const stream = new StreamSocket(socket, {
        received() {},
        ended() {},
        sent() {},
        closed() {},
      });
      client.end('request');
      await once(socket, 'end');
      stream.pause();
      stream.resume();
      plain.write(Buffer.alloc(2 ** 23));
      stream.write(Buffer.from('reply'));
      await once(client, 'data');
      for (let left = 100; left > 0; left--) await nextTurn();
      const { bytesRead } = tcp;
      for (const end of [socket, client, plain]) end.destroy();
      expect(bytesRead).to.be.below(4 * limits.inputBytes);
    });

    it(`can drop its waiting input before it has closed (certificates: ${clients})`, async () => {
      const acceptor = new TlsAcceptor({ ...certificates, clients });
      const { promise: accepted, resolve: onAccepted, reject } = Promise.withResolvers<Socket>();
      await using server = createServer({ pauseOnConnect: true }, (socket) =>
        acceptor.accept(socket, { onAccepted, onPlain: reject, onFailure: reject }),
      );
      await once(server.listen(0, '127.0.0.1'), 'listening');
      const { port } = server.address() as AddressInfo;
      const client = connectTls({ port, host: '127.0.0.1', rejectUnauthorized: false });
      client.on('error', () => {}).write(Buffer.alloc(2 ** 20));
      const [tcp] = (await once(server, 'connection')) as [Socket];
      const socket = await accepted;
      socket.on('data', () => expect.fail('dropped input was delivered')).pause();
      socket.read(0);
      await once(socket, backlogEvent);
      for (let left = 10; left > 0; left--) await nextTurn();
      destroyWithInput(socket);
      const waiting = [socket.readableLength, tcp.readableLength];
      client.destroy();
      expect(waiting).to.deep.equal([0, 0]);
    });
  }

  it('continues after some changes of keys', async () => {
    expect(await staysOpen((secret) => updateKeys(secret, limits.tlsSecretsMax))).to.equal(true);
  });
});

/** Sends raw bytes after a handshake. Returns whether the server's socket is open at its next event. */
async function staysOpen(makeBytes: (secret: Buffer) => Buffer): Promise<boolean> {
  const acceptor = new TlsAcceptor({ ...certificates, clients: 'None' });
  const accepted = Promise.withResolvers<Socket>();
  const { resolve: onAccepted, reject } = accepted;
  await using server = createServer({ pauseOnConnect: true }, (socket) =>
    acceptor.accept(socket, { onAccepted, onPlain: reject, onFailure: reject }),
  );
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const { plain, secret } = connectForRecords((server.address() as AddressInfo).port);
  const socket = await accepted.promise;
  plain.write(makeBytes(await secret));
  await new Promise((resolve) => {
    socket.on('data', resolve).on('error', resolve).on('close', resolve);
  });
  const isOpen = !socket.destroyed;
  for (const end of [socket, plain]) end.destroy();
  return isOpen;
}
