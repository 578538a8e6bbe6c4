import { once } from 'node:events';
import { type AddressInfo, connect, createServer, type Server, type Socket } from 'node:net';
import { createServer as createTlsServer, DEFAULT_CIPHERS, type TlsOptions } from 'node:tls';
import { makeAuthority } from '@r-db/node/server/testing/make-certificate.ts';
import { expect } from 'chai';
import { describe, it } from 'mocha';
import { connectUntrusted } from './connect-untrusted.ts';
import { chainCertificatesMax } from './limits.ts';
import { buildCertificate, curveKey, hex, toPem } from './testing/build-certificate.ts';

const own = makeAuthority().issue('node');
const ordinary = toPem(buildCertificate());
const host = '127.0.0.1';

async function connectTo(server: Server): Promise<Socket> {
  await once(server.listen(0, host), 'listening');
  return connect({ host, port: (server.address() as AddressInfo).port });
}

interface Visit extends TlsOptions {
  readonly answer?: string;
  /** The most bytes of the answer in one record. */
  readonly recordBytes?: number;
  readonly inputBytesMax?: number;
  /** Passes on the bytes of the server. */
  readonly pass?: (bytes: Buffer, client: Socket) => unknown;
  readonly onSecure?: (secure: Socket, socket: Socket) => void;
}

/** Returns the text that arrives before the connection closes. */
async function visit(given: Visit): Promise<string> {
  const { answer = 'hello', recordBytes, inputBytesMax = 100_000, ...rest } = given;
  const { pass, onSecure, ...options } = rest;
  await using server = createTlsServer({ cert: own.certificate, key: own.key, ...options });
  server.on('secureConnection', (one) => {
    if (recordBytes !== undefined) one.setMaxSendFragment(recordBytes);
    one.on('error', () => one.destroy()).resume();
    one.end(answer);
  });
  const toServer = await connectTo(server);
  await using proxy = createServer({ noDelay: true }, (client) => {
    let passed = Promise.resolve<unknown>(undefined);
    toServer.on('data', (bytes: Buffer) => {
      passed = passed.then(() => (pass ? pass(bytes, client) : client.write(bytes)));
    });
    toServer.on('error', () => undefined).on('close', () => passed.then(() => client.end()));
    client.on('error', () => undefined).on('close', () => toServer.destroy());
    client.on('data', (bytes) => toServer.write(bytes));
  });
  const socket = await connectTo(proxy);
  const secure = connectUntrusted(socket, inputBytesMax);
  let text = '';
  secure.on('data', (bytes) => (text += bytes));
  secure.on('secureConnect', () => onSecure?.(secure, socket));
  await new Promise((resolve) => secure.on('close', resolve));
  return text;
}

describe('a connection to an untrusted server', () => {
  it('works with each cipher suite, a long chain, and a request for a certificate', async () => {
    const suites = DEFAULT_CIPHERS.split(':').filter((name) => name.startsWith('TLS_'));
    const variants: Visit[] = [
      ...suites.map((ciphers) => ({ ciphers })),
      { cert: own.certificate + ordinary.repeat(chainCertificatesMax - 1) },
      { requestCert: true, rejectUnauthorized: false },
    ];
    for (const variant of variants) expect(await visit(variant)).to.equal('hello');
  });

  it('works wherever the reads end', async () => {
    for (const cut of [1, 5, 130, 400]) {
      const pass = async (bytes: Buffer, client: Socket) => {
        for (const part of [bytes.subarray(0, cut), bytes.subarray(cut)]) {
          await new Promise((done) => client.write(part, () => setImmediate(done)));
        }
      };
      expect(await visit({ pass })).to.equal('hello');
    }
  });

  for (const [name, issuers] of Object.entries({
    'an explicit curve': toPem(buildCertificate({ key: curveKey('P-256', 'explicit') })),
    'many distribution points': toPem(buildCertificate({ points: 9 })),
    'many certificates': ordinary.repeat(chainCertificatesMax),
  })) {
    it(`closes at a chain with ${name}`, async () => {
      expect(await visit({ cert: own.certificate + issuers })).to.equal('');
    });
  }

  it('closes at an old version, a costly group, or too much input', async () => {
    expect(await visit({ maxVersion: 'TLSv1.2' })).to.equal('');
    expect(await visit({ ecdhCurve: 'ffdhe3072' })).to.equal('');
    expect(await visit({ answer: 'x'.repeat(90_000) })).to.have.length(90_000);
    expect((await visit({ answer: 'x'.repeat(200_000) })).length).to.be.below(100_000);
  });

  it('closes at too much input that is no data', async () => {
    const long = { answer: 'x'.repeat(6_000_000), inputBytesMax: 7_000_000 };
    expect((await visit(long)).length).to.equal(long.answer.length);
    expect((await visit({ ...long, recordBytes: 512 })).length).to.be.below(4_000_000);
  });

  it('closes if the server ends during the handshake', async () => {
    expect(await visit({ pass: (bytes, client) => client.end(bytes.subarray(0, 200)) })).to.equal(
      '',
    );
  });

  it('survives an invalid record during an empty write', async () => {
    let isSecure = false;
    const pass = (bytes: Buffer, client: Socket) => isSecure || client.write(bytes);
    const onSecure = async (secure: Socket, socket: Socket) => {
      isSecure = true;
      await new Promise((resolve) => secure.write('request', resolve));
      secure.write('');
      socket.emit('data', hex(`1703030020${'00'.repeat(32)}`));
    };
    expect(await visit({ pass, onSecure })).to.equal('');
  });
});
