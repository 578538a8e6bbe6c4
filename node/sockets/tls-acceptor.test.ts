import { once } from 'node:events';
import { Socket } from 'node:net';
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
