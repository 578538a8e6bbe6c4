import { generateKeyPairSync, X509Certificate } from 'node:crypto';
import { once } from 'node:events';
import { type AddressInfo, createServer } from 'node:net';
import { type ConnectionOptions, connect, DEFAULT_CIPHERS } from 'node:tls';
import { makeAuthority } from '@r-db/node/server/testing/make-certificate.ts';
import { cipherSuite, sealRecord } from '@r-db/node/sockets/testing/tls-records.ts';
import { TlsAcceptor } from '@r-db/node/sockets/tls-acceptor.ts';
import { expect } from 'chai';
import { describe, it } from 'mocha';
import { ChainGate } from './chain-gate.ts';
import {
  certificateNameBytesMax,
  chainCertificatesMax,
  chainRecordsMax,
  distributionPointsMax,
} from './limits.ts';
import {
  buildCertificate,
  curveKey,
  hex,
  keyOf,
  list,
  rsaKey,
  toPem,
} from './testing/build-certificate.ts';
import { der } from './testing/encode-der.ts';

const vector = (bytes: Buffer, width: number) =>
  hex(bytes.length.toString(16).padStart(2 * width, '0') + bytes.toString('hex'));
const record = (bytes: Buffer) => Buffer.concat([hex('160303'), vector(bytes, 2)]);

/** Returns the message Certificate of TLS 1.2. */
function buildMessage(...chain: Buffer[]): Buffer {
  const entries = Buffer.concat(chain.map((one) => vector(one, 3)));
  return Buffer.concat([hex('0b'), vector(vector(entries, 3), 3)]);
}

const admitsChain = (...chain: Buffer[]) =>
  new ChainGate('client').admitBytes(record(buildMessage(...chain)));
const ordinary = buildCertificate();
const explicit = buildCertificate({ key: curveKey('P-256', 'explicit') });

describe('the gate for chains of certificates', () => {
  it('admits ordinary keys, which Node.js can describe without a crash', () => {
    const kinds = ['ed25519', 'ed448', 'ml-dsa-44', 'ml-dsa-65', 'ml-dsa-87', 'rsa', 'rsa-pss'];
    const keys = [
      ...['P-256', 'P-384', 'P-521'].map((name) => curveKey(name)),
      ...kinds.map((kind) => keyOf(generateKeyPairSync(kind as 'rsa', { modulusLength: 512 }))),
      rsaKey({}),
    ];
    for (const certificate of keys.map((key) => buildCertificate({ key }))) {
      expect(admitsChain(certificate)).to.equal(true);
      expect(new X509Certificate(certificate).toLegacyObject().raw).to.deep.equal(certificate);
    }
  });

  for (const [name, fields] of Object.entries({
    'a curve with costly square roots': { key: curveKey('P-224') },
    'the curve secp256k1': { key: curveKey('secp256k1') },
    'a brainpool curve': { key: curveKey('brainpoolP256r1') },
    'a long modulus': { key: rsaKey({ modulus: 2048 }) },
    'a long exponent': { key: rsaKey({ exponent: 384 }) },
    'a long name': { issuer: list(Buffer.alloc(certificateNameBytesMax + 1)) },
    'many distribution points': { points: distributionPointsMax + 1 },
    'an open length': { issuer: hex('3080') },
    'a padded length': { issuer: hex('308100') },
    'a long tag': { key: Buffer.concat([rsaKey({}), hex('bf03023000')]) },
  })) {
    it(`refuses ${name}`, () => {
      expect(admitsChain(ordinary, buildCertificate(fields))).to.equal(false);
    });
  }

  it('bounds the numbers of certificates and records', () => {
    const chain = Array<Buffer>(chainCertificatesMax).fill(ordinary);
    expect([admitsChain(...chain), admitsChain(...chain, ordinary)]).to.deep.equal([true, false]);
    const records = hex('1603030000'.repeat(chainRecordsMax + 1));
    expect(new ChainGate('client').admitBytes(records)).to.equal(false);
  });

  it('bounds the comparisons of names with name constraints in the whole chain', () => {
    const buildWith = (id: string, bytes: number) =>
      buildCertificate({ more: list(der(6, hex(id)), der(4, Buffer.alloc(bytes))) });
    const names = buildWith('551d11', 1024);
    const constraints = buildWith('551d1e', 2048);
    expect(admitsChain(names, constraints)).to.equal(true);
    expect(admitsChain(names, names, names)).to.equal(true);
    expect(admitsChain(names, names, constraints)).to.equal(false);
    expect(admitsChain(names, constraints, constraints)).to.equal(false);
  });

  it('decides at the last byte, wherever records and reads end', () => {
    for (const certificate of [ordinary, explicit]) {
      const message = buildMessage(certificate);
      for (let cut = 0; cut < 20; cut++) {
        const gate = new ChainGate('client');
        const bytes = [
          ...record(message.subarray(0, cut)),
          ...hex('140303000101'),
          ...record(message.subarray(cut)),
        ];
        const refusedAt = bytes.findIndex((byte) => !gate.admitBytes(Buffer.of(byte)));
        expect(refusedAt).to.equal(certificate === ordinary ? -1 : bytes.length - 1);
      }
    }
  });

  it('admits padding in TLS 1.3, but no compression, early data or clear messages', () => {
    const secret = Buffer.alloc(32, 1);
    const admitsRecord = (bytes: Buffer) => {
      const gate = new ChainGate('client');
      gate.addSecret(Buffer.from(`CLIENT_HANDSHAKE_TRAFFIC_SECRET 0 ${secret.toString('hex')}\n`), {
        getCipher: () => ({ standardName: cipherSuite, name: '', version: '' }),
      });
      return gate.admitBytes(bytes);
    };
    const rest = '\0\0\x04\0\0\0\0\x16\0\0';
    const earlyData = sealRecord(Buffer.alloc(32), `\x0b${rest}`);
    expect(admitsRecord(sealRecord(secret, `\x0b${rest}`))).to.equal(true);
    expect(admitsRecord(sealRecord(secret, `\x19${rest}`))).to.equal(false);
    expect(admitsRecord(record(hex('0b00000400000000')))).to.equal(false);
    expect(admitsRecord(earlyData)).to.equal(false);
    expect(new ChainGate('client').admitBytes(earlyData)).to.equal(false);
  });
});

describe('a client with a valid certificate', () => {
  const { certificate: ca, issue } = makeAuthority();
  const own = issue('client');
  const suites = DEFAULT_CIPHERS.split(':').filter((name) => name.startsWith('TLS_'));
  const variants: ConnectionOptions[] = [
    { maxVersion: 'TLSv1.2' },
    { ecdhCurve: 'ffdhe4096:X25519' },
    ...suites.map((ciphers) => ({ ciphers })),
  ];
  for (const options of variants) {
    it(`can resume, but not add an explicit curve, with ${Object.values(options)}`, async () => {
      const acceptor = new TlsAcceptor({ ...own, authorities: ca, clients: 'Required' });
      await using server = createServer({ pauseOnConnect: true }, (socket) =>
        acceptor.accept(socket, {
          onAccepted: (one) => one.once('data', () => one.end('hello')),
          onPlain() {},
          onFailure() {},
        }),
      );
      await once(server.listen(0, '127.0.0.1'), 'listening');
      const { address: host, port } = server.address() as AddressInfo;
      const sessions: Buffer[] = [];
      const visit = (other: Buffer, session?: Buffer) =>
        new Promise((resolve) => {
          const cert = own.certificate + toPem(other).repeat(4);
          const socket = connect({ host, port, ca, cert, key: own.key, session, ...options });
          socket.setMaxSendFragment(512);
          socket.on('session', (one) => sessions.push(one)).write('hello');
          socket.on('data', () => resolve(socket.isSessionReused() ? 'resumed' : 'new'));
          socket.on('error', () => undefined).on('close', () => resolve('refused'));
        });
      expect(await visit(ordinary)).to.equal('new');
      expect(await visit(ordinary, sessions.at(-1))).to.equal('resumed');
      expect(await visit(explicit)).to.equal('refused');
    });
  }
});
