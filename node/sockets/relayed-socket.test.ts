import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { type AddressInfo, createServer, type Socket } from 'node:net';
import { buffer } from 'node:stream/consumers';
import { connect, type SecureVersion } from 'node:tls';
import { expect } from 'chai';
import { describe, it } from 'mocha';
import { makeAuthority } from '../server/testing/make-certificate.ts';
import { TlsAcceptor } from './tls-acceptor.ts';

const authority = makeAuthority();
const own = authority.issue('client');
const data = randomBytes(4 * 1024 * 1024);

for (const version of ['TLSv1.2', 'TLSv1.3'] as const) {
  describe(`a client with certificates in ${version}`, () => {
    it('can send much data with the end of its handshake, and close its side', async () => {
      await using link = await connectWithChain(version, 20);
      link.client.end(data);
      const socket = await link.accepted;
      expect(socket?.remotePort).to.equal(link.client.localPort);
      socket?.pipe(socket);
      expect((await buffer(link.client)).equals(data)).to.equal(true);
    });

    it('is refused with a long chain', async () => {
      await using link = await connectWithChain(version, 100);
      expect((await link.accepted) === undefined).to.equal(true);
    });
  });
}

/** The client's certificate is valid, and `others` of about 300 bytes follow it. */
async function connectWithChain(maxVersion: SecureVersion, others: number) {
  const certificates = { ...authority.issue('node'), authorities: authority.certificate };
  const acceptor = new TlsAcceptor({ ...certificates, clients: 'Required' });
  const { promise: accepted, resolve, reject } = Promise.withResolvers<Socket | undefined>();
  const listener = { onAccepted: resolve, onPlain: reject, onFailure: () => resolve(undefined) };
  const options = { pauseOnConnect: true, allowHalfOpen: true };
  const server = createServer(options, (socket) => acceptor.accept(socket, listener));
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const { port } = server.address() as AddressInfo;
  const cert = own.certificate + makeAuthority('other').certificate.repeat(others);
  const client = connect(port, '127.0.0.1', {
    cert,
    key: own.key,
    ca: authority.certificate,
    maxVersion,
  });
  client.on('error', () => {});
  const close = async (): Promise<void> => {
    client.destroy();
    (await accepted)?.destroy();
    await server[Symbol.asyncDispose]();
  };
  return { client, accepted, [Symbol.asyncDispose]: close };
}
