import { resourceTypes } from '@r-db/kubernetes/resources.ts';
import { FakeObjects } from '@r-db/kubernetes/testing/fake-objects.ts';
import { makeAuthority } from '@r-db/node/server/testing/make-certificate.ts';
import { expect } from 'chai';
import { describe, it } from 'mocha';
import type { RDbClusterSpec, Tls } from '../rdbcluster.ts';
import { MemoryClient } from '../simulation/memory-client.ts';
import { certificateSecretOf, mountedCertificateSecret } from '../specs/certificates.ts';
import { mountedPasswords } from '../specs/passwords.ts';
import { templateSpecIn } from '../specs/settings-mounts.ts';
import { World, type WorldApi } from '../testing/world.ts';

type Access = Pick<RDbClusterSpec, 'authentication' | 'tls'>;

const authority = makeAuthority();
const { certificate, key } = authority.issue('demo');
const pair = { 'tls.crt': btoa(certificate), 'tls.key': btoa(key) };
const secrets = { 'no-ca': pair, complete: { ...pair, 'ca.crt': btoa(authority.certificate) } };
const sources = [
  { mode: 'Managed' },
  { mode: 'Secret', secretName: 'complete' },
  { mode: 'Secret', secretName: 'no-ca' },
  { mode: 'Secret', secretName: 'missing' },
] as const;
const allTls = sources.flatMap((source) =>
  (['None', 'Optional', 'Required'] as const).flatMap((clientCertificates): Tls[] => [
    { ...source, clientCertificates },
    { ...source, clientCertificates, plainConnections: 'Accepted' },
  ]),
);
const specs: readonly Access[] = [
  { authentication: 'Password' },
  {
    authentication: 'Password',
    tls: { mode: 'Disabled', clientCertificates: 'None', plainConnections: 'Accepted' },
  },
  ...allTls.map((tls): Access => ({ authentication: 'Password', tls })),
  ...allTls
    .filter((tls) => tls.clientCertificates === 'Required' && tls.plainConnections === undefined)
    .map((tls): Access => ({ authentication: 'Disabled', tls })),
];
const canStart = (secret: string | undefined, clients = 'None') =>
  secret !== 'missing' && (secret !== 'no-ca' || clients === 'None');
const isValid = ({ tls }: Access) => canStart(tls?.secretName, tls?.clientCertificates);

describe('a change between two specs that demand credentials', () => {
  for (const before of specs.filter(isValid)) {
    // Passwords in both specs protect all pods. For speed, these pairs only start without TLS.
    const hasBoth = before.authentication === 'Password' && before.tls !== undefined;
    const targets = specs.filter((after) => !hasBoth || after.authentication === 'Disabled');
    for (const after of targets) {
      it(`opens no pod: ${JSON.stringify({ before, after })}`, async () => {
        await checkRollout(await startCluster(before), after);
      });
    }
  }

  const tls = { mode: 'Secret', secretName: 'complete', clientCertificates: 'Required' } as const;
  const certificates = { authentication: 'Disabled', tls } as const;
  const passwords: Access = {
    authentication: 'Password',
    tls: { ...tls, clientCertificates: 'None' },
  };

  it('opens no pod if the ConfigMap was deleted', async () => {
    const world = await startCluster(certificates);
    const configMap = world.get(resourceTypes.ConfigMap, 'demo-config');
    world.api.objects.delete(resourceTypes.ConfigMap, configMap as never);
    await checkRollout(world, passwords);
  });

  it('keeps the passwords while the API server refuses the ConfigMap', async () => {
    const world = await startCluster(passwords);
    const known = podsOf(world);
    world.api.objects.validate = ({ kind }) => (kind === 'ConfigMap' ? 'refused' : undefined);
    world.editSpec(certificates);
    await world.settle();
    expect(podsOf(world)).to.deep.equal(known);
  });

  it('replaces no pod until the certificates that replace passwords are valid', async () => {
    const world = await startCluster({});
    await checkRollout(world, { ...certificates, tls: { ...tls, secretName: 'missing' } });
    expect(world.eventReasons()).not.to.include('ReplacingNode');
    await checkRollout(world, certificates);
  });
});

async function startCluster(access: Access): Promise<World<WorldApi>> {
  const objects = new FakeObjects();
  const world = new World({
    api: { objects, [Symbol.asyncDispose]: async () => {} },
    client: new MemoryClient({ objects, faultOf: () => undefined }),
  });
  for (const [name, data] of Object.entries(secrets)) {
    objects.create(resourceTypes.Secret, 'default', { metadata: { name }, data });
  }
  world.create({ nodes: 2, shards: 1, replicationFactor: 2, ...access });
  await world.settle();
  return world;
}

/** The first one is the pod that the StatefulSet would create now. */
function podsOf(world: World<WorldApi>) {
  const files = world.get(resourceTypes.ConfigMap, 'demo-config').data ?? {};
  const template = templateSpecIn(world.get(resourceTypes.StatefulSet, 'demo'));
  return [template, ...world.list(resourceTypes.Pod).map(({ spec }) => spec)].map((spec = {}) => ({
    hasPasswords: mountedPasswords(spec).length > 0,
    secret: mountedCertificateSecret(spec),
    clients: files['RDB_TLS_CLIENT_CERTIFICATES'],
    plain: files['RDB_TLS_PLAIN_CONNECTIONS'],
  }));
}

async function checkRollout(world: World<WorldApi>, after: Access): Promise<void> {
  world.editSpec({ tls: undefined, ...after });
  for (let round = 0, version = 0; version !== world.api.objects.version; round++) {
    expect(round).to.be.below(30);
    version = world.api.objects.version;
    await world.reconcile();
    const pods = podsOf(world);
    for (const { hasPasswords, secret, clients, plain } of pods) {
      const checksClients = secret !== undefined && clients === 'Required' && plain !== 'Accepted';
      expect(hasPasswords || checksClients, 'demands credentials').to.equal(true);
    }
    if (isValid(after)) expect(canStart(pods[0]?.secret, pods[0]?.clients)).to.equal(true);
    world.kubernetes.act();
  }
  if (!isValid(after)) return;
  const secret = certificateSecretOf(world.cluster);
  const tls = secret === undefined ? undefined : after.tls;
  const wanted = {
    hasPasswords: after.authentication === 'Password',
    secret,
    clients: tls?.clientCertificates,
    plain: tls?.plainConnections,
  };
  expect(podsOf(world)).to.deep.equal([wanted, wanted, wanted]);
}
