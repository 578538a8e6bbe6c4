import { once } from 'node:events';
import { type AddressInfo, createServer, Socket } from 'node:net';
import { text } from 'node:stream/consumers';
import { mock } from 'node:test';
import { connect } from 'node:tls';
import { expect } from 'chai';
import { describe, it } from 'mocha';
import { makeAuthority } from '../server/testing/make-certificate.ts';
import { TlsAcceptor } from './tls-acceptor.ts';

describe('the acceptor of TLS', () => {
  it('reports the failure of each socket that has lost its address by a reset', async () => {
    const certificates = { ...makeAuthority().issue('node'), authorities: undefined };
    const acceptor = new TlsAcceptor({ ...certificates, clients: 'None' });
    const sockets = [new Socket(), new Socket(), new Socket()];
    const failed: number[] = [];
    for (const [index, socket] of sockets.entries()) {
      const onFailure = () => failed.push(index);
      acceptor.accept(socket, { onAccepted: () => {}, onPlain: () => {}, onFailure });
    }
    await Promise.all(sockets.map((socket) => once(socket.destroy(), 'close')));
    expect(failed).to.have.members([0, 1, 2]);
  });

  it('resumes no session of a client whose certificate has expired', async () => {
    const { certificate: ca, issue } = makeAuthority();
    const acceptor = new TlsAcceptor({ ...issue('node'), authorities: ca, clients: 'Required' });
    const listener = {
      onAccepted: (socket: Socket) => socket.once('data', () => socket.end('hello')),
      onPlain: () => {},
      onFailure: () => {},
    };
    await using server = createServer({ pauseOnConnect: true }, (socket) =>
      acceptor.accept(socket, listener),
    );
    await once(server.listen(0, '127.0.0.1'), 'listening');
    const { address: host, port } = server.address() as AddressInfo;
    const { certificate: cert, key } = issue('client', { days: 1 });
    const sessions: Buffer[] = [];
    const visit = (): Promise<string> =>
      new Promise((resolve) => {
        const socket = connect({ host, port, ca, cert, key, session: sessions.at(-1) });
        socket.on('session', (session) => sessions.push(session)).write('hello');
        socket.on('data', () => resolve(socket.isSessionReused() ? 'resumed' : 'new'));
        socket.on('error', () => undefined).on('close', () => resolve('refused'));
      });
    expect([await visit(), await visit()]).to.deep.equal(['new', 'resumed']);
    using timers = mock.timers;
    timers.enable({ apis: ['Date'], now: Date.now() + 2 * 86_400_000 });
    expect(await visit()).to.equal('refused');
  });

  for (const clients of ['None', 'Required'] as const) {
    it(`reads all waiting chunks of a handshake, with client certificates ${clients}`, async () => {
      const { certificate: ca, issue } = makeAuthority();
      const acceptor = new TlsAcceptor({ ...issue('node'), authorities: ca, clients });
      const onAccepted = (socket: Socket) => socket.resume().end('hello');
      await using server = createServer({ pauseOnConnect: true }, (socket) => {
        acceptor.accept(socket, { onAccepted, onPlain: () => {}, onFailure: () => {} });
        const push = socket.push.bind(socket);
        socket.push = (chunk: Buffer | null) => {
          if (chunk === null) return push(null);
          // Each piece is too long to be merged with the next one.
          for (const piece of [chunk.subarray(0, -8), chunk.subarray(-8, -1)]) push(piece);
          return push(chunk.subarray(-1));
        };
      });
      await once(server.listen(0, '127.0.0.1'), 'listening');
      const { address: host, port } = server.address() as AddressInfo;
      const { certificate: cert, key } = issue('client');
      expect(await text(connect({ host, port, ca, cert, key }))).to.equal('hello');
    });
  }

  it('accepts a socket while an earlier one with the same addresses closes', async () => {
    const certificates = { ...makeAuthority().issue('node'), authorities: undefined };
    const acceptor = new TlsAcceptor({ ...certificates, clients: 'None', acceptsPlain: true });
    const events: string[] = [];
    const listener = {
      onAccepted: () => events.push('accepted'),
      onPlain: () => events.push('plain'),
      onFailure: () => events.push('failure'),
    };
    const [earlier, later] = [new Socket(), new Socket()];
    acceptor.accept(earlier, listener);
    earlier.push('PING');
    await once(earlier, 'readable');
    acceptor.accept(later, listener);
    await once(earlier.destroy(), 'close');
    later.push('PING');
    await once(later, 'readable');
    await once(later.destroy(), 'close');
    expect(events).to.deep.equal(['accepted', 'accepted']);
  });
});
