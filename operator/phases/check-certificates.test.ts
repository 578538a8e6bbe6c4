import { X509Certificate } from 'node:crypto';
import { mock } from 'node:test';
import { resourceTypes } from '@r-db/kubernetes/resources.ts';
import { makeAuthority, type TestCertificate } from '@r-db/node/server/testing/make-certificate.ts';
import { buildCertificate, curveKey, rsaKey, toPem } from '@r-db/tls/testing/build-certificate.ts';
import { expect } from 'chai';
import { afterEach, beforeEach, describe, it } from 'mocha';
import type { Tls } from '../rdbcluster.ts';
import { mountedCertificateSecret } from '../specs/certificates.ts';
import { templateSpecIn } from '../specs/settings-mounts.ts';
import { World } from '../testing/world.ts';

const authority = makeAuthority();
const tls: Tls = { mode: 'Secret', secretName: 'demo-tls', clientCertificates: 'None' };

const explicitCurve = toPem(buildCertificate({ key: curveKey('P-256', 'explicit') }));
/** Harmless examples of the kinds that can be costly, or crash a client. OpenSSL also reads the last two, which seem to be other text. */
const costlyCertificates = [
  explicitCurve,
  toPem(buildCertificate({ points: 9 })),
  toPem(buildCertificate({ key: curveKey('brainpoolP384r1') })),
  `${'#'.repeat(254)}${explicitCurve.trim()}\v\n`,
  `${explicitCurve.replace('CERTIFICATE', '$&\0').trim()}\v\n`,
];

describe('TLS certificates of a cluster', () => {
  let world: World;
  beforeEach(async () => {
    world = await World.start();
  });
  afterEach(() => world[Symbol.asyncDispose]());

  const putSecret = ({ certificate, key }: TestCertificate) => {
    const known = world.find(resourceTypes.Secret, 'demo-tls');
    if (known !== undefined) world.api.objects.delete(resourceTypes.Secret, known as never);
    const encode = (text: string) => Buffer.from(text).toString('base64');
    const data = { 'tls.crt': encode(certificate), 'tls.key': encode(key) };
    const metadata = { name: 'demo-tls', namespace: 'default' };
    const object = { apiVersion: 'v1', kind: 'Secret', metadata, data };
    world.api.objects.create(resourceTypes.Secret, 'default', object);
  };
  const mounted = () =>
    mountedCertificateSecret(templateSpecIn(world.get(resourceTypes.StatefulSet, 'demo')));
  const problem = () => world.condition('ConfigurationValid')?.message;

  it('are mounted into the pods', async () => {
    putSecret(authority.issue('demo'));
    world.create({ tls });
    await world.settle();
    expect(mounted()).to.equal('demo-tls');
    expect(world.reasonOf('ConfigurationValid')).to.equal('Valid');
    const { data } = world.get(resourceTypes.ConfigMap, 'demo-config');
    expect(data).to.include({ RDB_TLS_CLIENT_CERTIFICATES: 'None' });
  });

  it('are checked once for each content, because a long ca.crt is costly', async () => {
    putSecret(authority.issue('demo'));
    world.create({ tls });
    await world.settle();
    const check = mock.method(X509Certificate.prototype, 'checkPrivateKey');
    try {
      await world.passMinutes(3);
      expect(check.mock.callCount()).to.equal(0);
      putSecret({ ...authority.issue('demo'), key: authority.key });
      await world.passMinutes(3);
      expect(check.mock.callCount()).to.equal(1);
      expect(problem()).to.contain('does not belong to tls.crt');
    } finally {
      check.mock.restore();
    }
  });

  it('must exist before a running cluster changes to TLS', async () => {
    world.create({});
    await world.settle();
    world.editSpec({ tls });
    await world.settle();
    expect(problem()).to.equal('Secret demo-tls with the TLS certificate is missing: create it');
    expect(world.eventReasons()).to.include('CertificateInvalid');
    expect(mounted()).to.equal(undefined);
    expect(world.reasonOf('Ready')).to.equal('Ready');
    putSecret(authority.issue('demo', { days: -1 }));
    await world.settle();
    expect(problem()).to.match(/^Secret demo-tls has a certificate that has expired at 20/);
    putSecret({ ...authority.issue('demo'), key: authority.key });
    await world.settle();
    expect(problem()).to.equal('Secret demo-tls has a tls.key that does not belong to tls.crt');
    const longKey = `-----BEGIN PRIVATE KEY-----\n${'A'.repeat(800)}\n-----END PRIVATE KEY-----`;
    putSecret({ ...authority.issue('demo'), key: longKey });
    await world.settle();
    expect(problem()).to.match(/^Secret demo-tls has no valid tls.key: expected one RSA/);
    expect(mounted()).to.equal(undefined);
    putSecret(authority.issue('demo'));
    await world.settle();
    expect(mounted()).to.equal('demo-tls');
  });

  it('must not cost the operator minutes or gigabytes', async () => {
    const own = authority.issue('demo');
    putSecret(own);
    world.create({ tls });
    await world.settle();
    for (const costly of costlyCertificates) {
      putSecret({ ...own, certificate: own.certificate + costly });
      await world.settle();
      expect(problem()).to.match(/^Secret demo-tls has no valid certificate: expected/);
    }
  });

  it('must have a chain that the operator accepts from a node', async () => {
    const own = authority.issue('demo');
    world.create({ tls });
    const longKey = toPem(buildCertificate({ key: rsaKey({ modulus: 2048 }) }));
    for (const issuers of [authority.certificate.repeat(10), longKey]) {
      putSecret({ ...own, certificate: own.certificate + issuers });
      await world.settle();
      expect(problem()).to.match(/^Secret demo-tls has an unusual chain in tls.crt: expected/);
    }
  });

  it('must have a chain that is short enough for OpenSSL', async () => {
    const hosts = Array.from({ length: 4000 }, (_, at) => `demo-${at}.demo-nodes.default.svc`);
    putSecret(authority.issue('demo', { hosts }));
    world.create({ tls });
    await world.settle();
    expect(problem()).to.match(/^Secret demo-tls has an unusual chain in tls.crt: .* 99 KiB/);
    putSecret(authority.issue('demo', { hosts: hosts.slice(0, 2900) }));
    await world.settle();
    expect(world.reasonOf('ConfigurationValid')).to.equal('Valid');
  });

  it('need a valid ca.crt if clients have certificates', async () => {
    putSecret(authority.issue('demo'));
    world.edit(resourceTypes.Secret, 'demo-tls', (one) => ({
      ...one,
      data: { ...one.data, 'ca.crt': btoa('junk') },
    }));
    world.create({ tls });
    await world.settle();
    expect(world.reasonOf('ConfigurationValid')).to.equal('Valid');
    world.editSpec({ tls: { ...tls, clientCertificates: 'Required' } });
    await world.settle();
    expect(problem()).to.match(/^Secret demo-tls has no valid ca.crt: expected certificates/);
  });

  it('must have no authority that crashes the Jobs, even if clients have no certificates', async () => {
    putSecret(authority.issue('demo'));
    world.create({ tls });
    const putAuthority = async (text: string) => {
      world.edit(resourceTypes.Secret, 'demo-tls', (one) => ({
        ...one,
        data: { ...one.data, 'ca.crt': btoa(text) },
      }));
      await world.settle();
    };
    await putAuthority(toPem(buildCertificate({ key: curveKey('brainpoolP256r1') })));
    expect(problem()).to.match(/^Secret demo-tls has no valid ca.crt: .* such as RSA or P-256/);
    await putAuthority(authority.certificate);
    expect(world.reasonOf('ConfigurationValid')).to.equal('Valid');
  });

  it('stay as they are if the spec names another Secret that does not exist', async () => {
    putSecret(authority.issue('demo'));
    world.create({ tls });
    await world.settle();
    world.editSpec({ tls: { ...tls, secretName: 'typo' } });
    await world.settle();
    expect(problem()).to.equal('Secret typo with the TLS certificate is missing: create it');
    expect(world.condition('CertificateValid')).to.include({ status: 'False', reason: 'Invalid' });
    expect(mounted()).to.equal('demo-tls');
    expect(world.reasonOf('Ready')).to.equal('Ready');
  });

  it('are reported when they expire soon, and are a fault afterwards', async () => {
    putSecret(authority.issue('demo'));
    world.create({ tls });
    await world.settle();
    expect(world.reasonOf('CertificateValid')).to.equal('Valid');
    world.offsetMs = 29 * 86_400_000;
    await world.reconcile();
    expect(world.condition('CertificateValid')?.message).to.match(/: renew Secret demo-tls$/);
    expect(world.eventReasons()).to.include('CertificateExpiresSoon');
    expect(world.reasonOf('Degraded')).to.equal('NoFault');
    world.offsetMs = 31 * 86_400_000;
    await world.reconcile();
    expect(world.reasonOf('Degraded')).to.equal('CertificateInvalid');
  });

  it('are never left out of a new cluster', async () => {
    world.create({ tls });
    await world.settle();
    expect(mounted()).to.equal('demo-tls');
    expect(world.reasonOf('ConfigurationValid')).to.equal('CertificateInvalid');
  });

  it('keep all pods while their Secret is missing, because no new pod could start', async () => {
    putSecret(authority.issue('demo'));
    world.create({ tls, replicationFactor: 3 });
    await world.settle();
    world.api.objects.delete(
      resourceTypes.Secret,
      world.get(resourceTypes.Secret, 'demo-tls') as never,
    );
    world.editSpec({ threads: 2 });
    await world.settle();
    expect(world.eventReasons()).not.to.include('ReplacingNode');
    expect(world.condition('Progressing')?.message).to.include('the TLS certificate is valid');
    putSecret(authority.issue('demo'));
    await world.settle();
    expect(world.eventReasons()).to.include('ReplacingNode');
    expect(world.reasonOf('Ready')).to.equal('Ready');
  });

  it('must also exist if the same change replaces the StatefulSet', async () => {
    world.create({ replicationFactor: 3 });
    await world.settle();
    world.editSpec({
      tls: { ...tls, clientCertificates: 'Required' },
      authentication: 'Disabled',
      persistence: { mode: 'Log', volumeClaim: {}, whenDeleted: 'Retain' },
    });
    await world.settle();
    expect(mounted()).to.equal(undefined);
    expect(JSON.stringify(world.get(resourceTypes.StatefulSet, 'demo'))).to.contain('demo-auth');
  });

  const required: Tls = { ...tls, clientCertificates: 'Required' };
  for (const [what, change] of [
    ['passwords replace certificates', { tls, authentication: 'Password' }],
    ['the new one is missing, too', { tls: { ...required, secretName: 'typo' }, threads: 2 }],
  ] as const) {
    it(`keep all pods if their old Secret is lost and ${what}`, async () => {
      const { Secret } = resourceTypes;
      putSecret(authority.issue('demo'));
      world.edit(Secret, 'demo-tls', (one) => ({
        ...one,
        data: { ...one.data, 'ca.crt': btoa(authority.certificate) },
      }));
      const { data } = world.get(Secret, 'demo-tls');
      const old = world.api.objects.create(Secret, 'default', { metadata: { name: 'old' }, data });
      const before = { replicationFactor: 3, authentication: 'Disabled' } as const;
      world.create({ ...before, tls: { ...required, secretName: 'old' } });
      await world.settle();
      world.api.objects.delete(Secret, old);
      world.editSpec(change);
      await world.settle();
      expect(world.eventReasons()).not.to.include('ReplacingNode');
      expect(world.condition('Progressing')?.message).to.include('Secret old exists again');
      world.editSpec({ ...before, tls: required });
      await world.settle();
      expect(mounted()).to.equal('demo-tls');
      expect(world.reasonOf('Ready')).to.equal('Ready');
    });
  }
});
