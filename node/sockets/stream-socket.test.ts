import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import type { AddressInfo } from 'node:net';
import { buffer } from 'node:stream/consumers';
import { connect, createServer, type TLSSocket } from 'node:tls';
import { expect } from 'chai';
import { describe, it } from 'mocha';
import { makeAuthority } from '../server/testing/make-certificate.ts';
import { limits } from './limits.ts';
import { StreamSocket } from './stream-socket.ts';

describe('a socket with TLS', () => {
  it('passes long output on in short pieces, in order, and before its end', async () => {
    const { certificate: cert, key } = makeAuthority().issue('node');
    await using server = createServer({ cert, key });
    await once(server.listen(0, '127.0.0.1'), 'listening');
    const { address: host, port } = server.address() as AddressInfo;
    const client = connect({ host, port, rejectUnauthorized: false });
    const [secure] = (await once(server, 'secureConnection')) as [TLSSocket];
    let longest = 0;
    secure.write = new Proxy(secure.write, {
      apply(write, self, given: Parameters<TLSSocket['write']>) {
        longest = Math.max(longest, secure.writableLength + given[0].length);
        return Reflect.apply(write, self, given);
      },
    });
    const events: string[] = [];
    const ignore = (): void => {};
    const socket = new StreamSocket(secure, {
      ...{ received: ignore, ended: ignore, closed: ignore },
      sent: () => events.push(`sent, ${socket.unsentBytes} left`),
    });
    const parts = [5, 3_000_000, 1, 0, limits.securePieceBytes, 40_000, 7].map((length) =>
      randomBytes(length),
    );
    const all = Buffer.concat(parts);
    expect(parts.map((part) => socket.write(part)).lastIndexOf(true)).to.equal(0);
    expect(socket.unsentBytes).to.equal(all.length);
    socket.end();
    socket.write(Buffer.from('too late'));
    expect((await buffer(client)).equals(all)).to.equal(true);
    expect(longest).to.be.at.most(limits.secureBytesMax);
    expect(events).to.deep.equal(['sent, 0 left']);
  });
});
