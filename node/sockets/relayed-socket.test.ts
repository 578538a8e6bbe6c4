import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { type AddressInfo, createServer, type Socket } from 'node:net';
import { buffer } from 'node:stream/consumers';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { connect, type SecureVersion } from 'node:tls';
import { expect } from 'chai';
import { describe, it } from 'mocha';
import { makeAuthority } from '../server/testing/make-certificate.ts';
import { StreamSocket } from './stream-socket.ts';
import { cipherSuite, sealRecord } from './testing/tls-records.ts';
import { TlsAcceptor } from './tls-acceptor.ts';

const authority = makeAuthority();
const own = authority.issue('client');
const data = randomBytes(4 * 1024 * 1024);
const invalidRecord = Buffer.from([23, 3, 3, 0, 32, ...Buffer.alloc(32)]);
const ignore = (): void => {};

for (const version of ['TLSv1.2', 'TLSv1.3'] as const) {
  describe(`a client with certificates in ${version}`, () => {
    it('can send much data with the end of its handshake, and close its side', async () => {
      await using link = await connectWithChain(version, 5);
      link.client.end(data);
      const socket = await link.accepted;
      expect(socket?.remotePort).to.equal(link.client.localPort);
      socket?.pipe(socket);
      expect((await buffer(link.client)).equals(data)).to.equal(true);
    });

    it('has little decrypted input while its reader pauses, and loses none', async () => {
      await using link = await connectWithChain(version, 0);
      const socket = (await link.accepted) as Socket;
      const chunks: Uint8Array[] = [];
      const received = (chunk: Uint8Array): void => {
        chunks.push(chunk);
        stream.pause();
      };
      const stream = new StreamSocket(socket, {
        received,
        ended: ignore,
        sent: ignore,
        closed: ignore,
      });
      link.client.end(data);
      let mostBytes = 0;
      for (let turn = 0; socket.readable; turn++) {
        await nextTurn();
        mostBytes = Math.max(mostBytes, socket.readableLength);
        if (turn % 3 === 0) stream.resume();
      }
      expect(Buffer.concat(chunks).equals(data)).to.equal(true);
      expect(mostBytes).to.be.at.most(48 * 1024);
    });

    it('is refused with a long chain', async () => {
      await using link = await connectWithChain(version, 9);
      expect((await link.accepted) === undefined).to.equal(true);
    });
  });
}

describe('an invalid record from a client with certificates', () => {
  it('closes the connection directly after a long reply', async () => {
    await using link = await connectWithChain('TLSv1.3', 0);
    const socket = (await link.accepted) as Socket;
    link.client.resume();
    await new Promise((closed) => {
      const stream = new StreamSocket(socket, {
        received: ignore,
        ended: ignore,
        sent: ignore,
        closed,
      });
      // The last write has just ended, and any next one has begun.
      const write = socket._write.bind(socket);
      socket._write = (bytes, encoding, done) =>
        write(bytes, encoding, (error) => {
          done(error);
          process.nextTick(() => link.receive(invalidRecord));
        });
      stream.write(data);
      stream.write(new Uint8Array(0));
    });
  });

  for (const count of [1, 2]) {
    it(`closes the connection during ${count} empty writes, as HTTP makes them`, async () => {
      await using link = await connectWithChain('TLSv1.3', 0);
      const socket = (await link.accepted) as Socket;
      link.client.resume();
      await new Promise((resolve) => socket.resume().write('reply', resolve));
      socket.cork();
      for (let left = count; left > 0; left--) socket.write('');
      socket.uncork();
      link.receive(invalidRecord);
      await new Promise((resolve) => socket.on('close', resolve));
    });
  }

  it('is ignored while the node ends the connection in the middle of a KeyUpdate', async () => {
    await using link = await connectWithChain('TLSv1.3', 0);
    const socket = (await link.accepted) as Socket;
    link.client.resume();
    await new Promise((resolve) => socket.resume().write('reply', resolve));
    const secret = link.secrets.find((line) => line.startsWith('CLIENT_TRAFFIC'))?.split(' ')[2];
    link.receive(sealRecord(Buffer.from(secret ?? '', 'hex'), '\x18\0\0\x01\x16'));
    expect(socket.destroyed).to.equal(false);
    socket.end();
    link.receive(invalidRecord);
    await new Promise((resolve) => socket.on('close', resolve));
  });
});

/** The client's certificate is valid, and `others` of about 2,000 bytes follow it. */
async function connectWithChain(maxVersion: SecureVersion, others: number) {
  const certificates = { ...authority.issue('node'), authorities: authority.certificate };
  const acceptor = new TlsAcceptor({ ...certificates, clients: 'Required' });
  const { promise: accepted, resolve, reject } = Promise.withResolvers<Socket | undefined>();
  const listener = { onAccepted: resolve, onPlain: reject, onFailure: () => resolve(undefined) };
  const options = { pauseOnConnect: true, allowHalfOpen: true };
  const server = createServer(options, (socket) => acceptor.accept(socket, listener));
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const { port } = server.address() as AddressInfo;
  const cert = own.certificate + makeAuthority('other'.repeat(170)).certificate.repeat(others);
  const client = connect(port, '127.0.0.1', {
    cert,
    key: own.key,
    ca: authority.certificate,
    maxVersion,
    ciphers: `${cipherSuite}:HIGH`,
  });
  const secrets: string[] = [];
  client.on('error', ignore).on('keylog', (line) => secrets.push(String(line)));
  const [plain] = (await once(server, 'connection')) as [Socket];
  /** Lets bytes arrive at the node in this moment. */
  const receive = (bytes: Buffer): boolean => plain.emit('data', bytes);
  const close = async (): Promise<void> => {
    client.destroy();
    (await accepted)?.destroy();
    await server[Symbol.asyncDispose]();
  };
  return { client, accepted, secrets, receive, [Symbol.asyncDispose]: close };
}
