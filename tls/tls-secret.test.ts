import { generateKeyPairSync, type KeyObject } from 'node:crypto';
import { rootCertificates } from 'node:tls';
import { expect } from 'chai';
import { describe, it } from 'mocha';
import { certificateFileBytesMax } from './limits.ts';
import {
  buildCertificate,
  toPem as certificateToPem,
  curveKey,
  keyOf,
} from './testing/build-certificate.ts';
import { findAuthoritiesProblem, findKeyKindProblem } from './tls-secret.ts';

const toPem = (label: string, der: Buffer): string =>
  `-----BEGIN ${label}-----\n${der.toString('base64').replace(/.{1,64}/g, '$&\n')}-----END ${label}-----\n`;
const toDer = (key: KeyObject): Buffer => key.export({ type: 'pkcs8', format: 'der' });

describe('the kind of a private key', () => {
  const rsa = generateKeyPairSync('rsa', { modulusLength: 2048 }).privateKey;
  const ec = generateKeyPairSync('ec', { namedCurve: 'secp521r1' }).privateKey;

  it('can be any that TLS 1.3 uses, in all usual formats', () => {
    const others = [
      generateKeyPairSync('rsa-pss', { modulusLength: 2048 }).privateKey,
      generateKeyPairSync('ed448').privateKey,
    ];
    const texts = [
      ...[rsa, ec, ...others].map((key) => toPem('PRIVATE KEY', toDer(key))),
      String(rsa.export({ type: 'pkcs1', format: 'pem' })),
      String(ec.export({ type: 'sec1', format: 'pem' })),
    ];
    const parameters = toPem('EC PARAMETERS', Buffer.from('06052b81040023', 'hex'));
    for (const text of texts) {
      const variants = [text.trim(), text.replaceAll('\n', '\r\n'), `Note\n${parameters}${text}`];
      for (const variant of variants) expect(findKeyKindProblem(variant)).to.equal(undefined);
    }
  });

  it("can't be in a file that nodes ignore because of its length", () => {
    const text = `${'ä'.repeat(certificateFileBytesMax / 2)}\n${toPem('PRIVATE KEY', toDer(ec))}`;
    expect(findKeyKindProblem(text)).to.match(/tls.key: expected at most 524288 bytes/);
  });

  it("can't be one for which OpenSSL computes for an unbounded time", () => {
    const dsa = toDer(
      generateKeyPairSync('dsa', { modulusLength: 2048, divisorLength: 256 }).privateKey,
    );
    const plain = toPem('PRIVATE KEY', dsa);
    const texts = [
      plain,
      // OpenSSL ignores the label, a short header, and blocks that it can't read.
      toPem('RSA PRIVATE KEY', dsa),
      toPem('DSA PARAMETERS', dsa) + toPem('PRIVATE KEY', toDer(ec)),
      plain.replace('-----\n', `-----\n${toDer(rsa).toString('base64', 0, 6)}\n\n`),
      toPem('PRIVATE KEY', toDer(rsa).subarray(0, 600)) + plain,
      // RSA can have thousands of primes, and OpenSSL stores their products.
      toPem('PRIVATE KEY', Buffer.concat([toDer(rsa), Buffer.alloc(60_000)])),
    ];
    for (const text of texts) expect(findKeyKindProblem(text)).to.match(/RSA, ECDSA or EdDSA/);
  });
});

describe('the authorities of a Secret', () => {
  it("can't be in a file that nodes ignore because of its length", () => {
    const text = `# ${'ä'.repeat(certificateFileBytesMax / 2)}\n${rootCertificates[0]}`;
    expect(findAuthoritiesProblem(text)).to.match(/ca.crt: expected at most 524288 bytes/);
  });

  it('are refused with the place of the wrong one, and the kind of its key', () => {
    const keys = {
      'the curve secp256k1': curveKey('secp256k1'),
      'the curve brainpoolP256r1': curveKey('brainpoolP256r1'),
      'the curve brainpoolP384r1': curveKey('brainpoolP384r1'),
      'the curve brainpoolP512r1': curveKey('brainpoolP512r1'),
      'the curve P-192': curveKey('P-192'),
      'the curve P-224': curveKey('P-224'),
      'the curve SM2': curveKey('SM2'),
      'another curve, or one with explicit parameters': curveKey('P-256', 'explicit'),
      'another kind of key': keyOf(generateKeyPairSync('x25519')),
    };
    const findProblem = (certificate: Buffer) =>
      findAuthoritiesProblem(`${rootCertificates[0]}\n${certificateToPem(certificate)}`);
    for (const [kind, key] of Object.entries(keys)) {
      expect(findProblem(buildCertificate({ key }))).to.contain(`certificate 2 has ${kind}`);
    }
    expect(findProblem(buildCertificate({ points: 9 }))).to.contain('certificate 2 is damaged');
  });

  it('can be all public ones', () => {
    expect(findAuthoritiesProblem(rootCertificates.join('\n'))).to.equal(undefined);
  });
});
