import { generateKeyPairSync } from 'node:crypto';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect } from 'chai';
import { afterEach, beforeEach, describe, it } from 'mocha';
import type { Certificates } from '../sockets/tls-acceptor.ts';
import { reloadCertificates } from './certificates.ts';
import { makeAuthority } from './testing/make-certificate.ts';

const authority = makeAuthority();
const expired = makeAuthority('expired', { days: -1 });
const current: Certificates = {
  ...authority.issue('first'),
  ...{ authorities: authority.certificate, clients: 'None', acceptsPlain: true },
};
const renewed = { ...authority.issue('renewed'), authorities: makeAuthority('next').certificate };
const strict = { clients: 'Required', acceptsPlain: false };

describe('a reload of certificates', () => {
  let directory: string;
  beforeEach(() => {
    directory = mkdtempSync(join(tmpdir(), 'rdb-tls-'));
  });
  afterEach(() => rmSync(directory, { recursive: true }));

  function reload(change: Partial<typeof renewed>, nowMs = Date.now()) {
    const { certificate, key, authorities } = { ...renewed, ...change };
    writeFileSync(join(directory, 'tls.crt'), certificate);
    writeFileSync(join(directory, 'tls.key'), key);
    writeFileSync(join(directory, 'ca.crt'), authorities);
    const rules = { tlsClientCertificates: 'Required', tlsPlainConnections: 'Refused' } as const;
    return reloadCertificates(current, { tlsDirectory: directory, ...rules }, nowMs);
  }

  const rsa = generateKeyPairSync('rsa', { modulusLength: 2048 }).privateKey;
  const orphan = expired.issue('orphan');
  for (const [problem, change, nowMs] of [
    ['no file tls.key', { key: '' }],
    ['no valid certificate', { certificate: 'junk' }],
    ['no valid certificate: ', { certificate: `${renewed.certificate} ${authority.certificate}` }],
    ['a tls.key that does not belong', { key: `${rsa.export({ type: 'pkcs8', format: 'pem' })}` }],
    ['a certificate that has expired', authority.issue('old', { days: -1 })],
    ['a certificate that is not valid before', {}, 0],
    [
      'an issuer in tls.crt that has expired',
      { ...orphan, certificate: orphan.certificate + expired.certificate },
    ],
  ] as const) {
    it(`keeps only the last key pair if the directory has ${problem}`, () => {
      const { certificates, problems } = reload(change, nowMs);
      expect(problems.join()).to.include(`${directory} has ${problem}`);
      const authorities = renewed.authorities.trim();
      expect(certificates).to.deep.equal({ ...current, ...strict, authorities });
    });
  }

  for (const [what, authorities] of Object.entries({
    empty: '',
    'no certificate': 'junk',
    'joined without a line end': authority.certificate.trim() + renewed.authorities,
    'indented in one line': `${authority.certificate}  ${renewed.authorities}`,
    'indented in one certificate': `# Old\n${authority.certificate.replace(/^(?=.)/gm, ' ')}${renewed.authorities}`,
    'damaged in a first line': authority.certificate.slice(5) + renewed.authorities,
    quoted: `"${renewed.authorities}"`,
    'damaged in another block': `-----BEGIN X509 CRL-----\n!\n${renewed.authorities}`,
    'damaged in the middle': [0, 100, 0]
      .map((cut) => renewed.authorities.slice(0, cut || undefined))
      .join('\n'),
  })) {
    it(`keeps only the last authorities if ca.crt is ${what}`, () => {
      const { certificates, problems } = reload({ authorities });
      expect(problems.join()).to.include('ca.crt');
      expect(certificates).to.include({ ...strict, authorities: current.authorities });
      expect(certificates.key).to.equal(renewed.key.trim());
    });
  }

  it('accepts line ends of Windows, and an authority that is commented out', () => {
    const text = expired.certificate.replace(/^(?=.)/gm, '# ') + authority.certificate.repeat(2);
    expect(reload({ authorities: text.replaceAll('\n', '\r\n') }).problems).to.deep.equal([]);
  });

  it('accepts comments, and expired certificates that clients do not need', () => {
    const { problems } = reload({
      certificate: renewed.certificate + authority.certificate + expired.certificate,
      authorities: `# Old\n${expired.certificate}\n# New\n${authority.certificate}`,
    });
    expect(problems).to.deep.equal([]);
  });
});
