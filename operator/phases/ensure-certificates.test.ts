import { X509Certificate } from 'node:crypto';
import { resourceTypes } from '@r-db/kubernetes/resources.ts';
import { expect } from 'chai';
import { afterEach, beforeEach, describe, it } from 'mocha';
import { ApiError } from '../object-api.ts';
import type { Tls } from '../rdbcluster.ts';
import { type Context, newFindings } from '../reconcile-context.ts';
import { mountedCertificateSecret } from '../specs/certificates.ts';
import { templateSpecIn } from '../specs/settings-mounts.ts';
import { defaultSpec, World } from '../testing/world.ts';
import { ensureCertificates } from './ensure-certificates.ts';

const tls: Tls = { mode: 'Managed', clientCertificates: 'None' };
const dayMs = 86_400_000;

describe('the managed certificates of a cluster', () => {
  let world: World;
  beforeEach(async () => {
    world = await World.start();
    world.create({ tls, replicationFactor: 3 });
    await world.settle();
  });
  afterEach(() => world[Symbol.asyncDispose]());

  const secret = (name: string) => world.get(resourceTypes.Secret, name);
  const read = (name: string, key: string) =>
    Buffer.from(secret(name).data?.[key] ?? '', 'base64').toString();
  const certificate = () => new X509Certificate(read('demo-server-tls', 'tls.crt'));
  const published = () => world.get(resourceTypes.ConfigMap, 'demo-ca').data?.['ca.crt'] ?? '';
  const remove = (name: string) =>
    world.api.objects.delete(resourceTypes.Secret, secret(name) as never);
  const mounted = () =>
    mountedCertificateSecret(templateSpecIn(world.get(resourceTypes.StatefulSet, 'demo')));

  it('are mounted into the pods, and have the names of Services and pods', () => {
    expect(mounted()).to.equal('demo-server-tls');
    for (const host of ['demo', 'demo-2.demo-nodes.default.svc', 'localhost']) {
      expect(certificate().checkHost(host), host).not.to.equal(undefined);
    }
    expect(certificate().verify(new X509Certificate(published()).publicKey)).to.equal(true);
    expect(world.condition('CertificateValid')).to.include({ status: 'True', reason: 'Valid' });
    expect(secret('demo-ca').metadata.ownerReferences?.[0]?.uid).to.equal(
      world.cluster.metadata.uid,
    );
    expect(world.find(resourceTypes.Secret, 'demo-client-tls')).to.equal(undefined);
  });

  it('keep their keys in Secrets', () => {
    const keys = ['demo-ca', 'demo-server-tls'].map((name) => read(name, 'tls.key').split('\n')[1]);
    for (const resource of Object.values(resourceTypes)) {
      if (resource === resourceTypes.Secret) continue;
      const text = JSON.stringify(world.api.objects.list(resource, undefined));
      for (const key of keys) expect(text, resource.kind).not.to.contain(key);
    }
  });

  it('are renewed in time, and no pod is replaced', async () => {
    const [before, authority, template] = [certificate(), published(), mounted()];
    const pods = () => world.list(resourceTypes.Pod).map(({ metadata }) => metadata.uid);
    const uids = pods();
    world.offsetMs = 61 * dayMs;
    await world.settle();
    expect(certificate().fingerprint256).not.to.equal(before.fingerprint256);
    expect(certificate().validToDate.getTime()).to.be.greaterThan(world.nowMs() + 89 * dayMs);
    expect([published(), mounted(), pods()]).to.deep.equal([authority, template, uids]);
    expect(world.eventReasons()).to.include('CertificateRenewed');
  });

  it('return after a deletion, with the same authority', async () => {
    const authority = published();
    remove('demo-server-tls');
    world.restartOperator();
    await world.settle();
    expect(certificate().verify(new X509Certificate(authority).publicKey)).to.equal(true);
    expect(published()).to.equal(authority);
  });

  it('are repaired after damage', async () => {
    const before = certificate();
    world.edit(resourceTypes.Secret, 'demo-server-tls', (object) => ({
      ...object,
      data: { 'tls.crt': 'eA==', other: 'eA==' },
    }));
    world.edit(resourceTypes.ConfigMap, 'demo-ca', (object) => ({ ...object, data: {} }));
    await world.settle();
    expect(certificate().issuer).to.equal(before.issuer);
    expect(Object.keys(secret('demo-server-tls').data ?? {}).sort()).to.deep.equal([
      ...['ca.crt', 'tls.crt', 'tls.key'],
    ]);
    expect(certificate().verify(new X509Certificate(published()).publicKey)).to.equal(true);
  });

  it('stay in use if the authority is lost, until clients can know the new one', async () => {
    const [before, authority] = [certificate(), published()];
    remove('demo-ca');
    await world.settle();
    expect(certificate().fingerprint256).to.equal(before.fingerprint256);
    expect(published()).to.include(authority).and.not.to.equal(authority);
    expect(world.eventReasons()).to.include('AuthorityReplaced');
  });

  it('report a new authority also if all Secrets were deleted', async () => {
    expect(world.eventReasons()).not.to.include('AuthorityReplaced');
    remove('demo-ca');
    remove('demo-server-tls');
    await world.settle();
    expect(world.eventReasons()).to.include('AuthorityReplaced');
  });

  it('include the address of a load balancer, and more hosts', async () => {
    const { service } = defaultSpec;
    world.editSpec({ service: { ...service, type: 'LoadBalancer' } });
    await world.settle();
    world.edit(
      resourceTypes.Service,
      'demo-external',
      (object) => ({ ...object, status: { loadBalancer: { ingress: [{ ip: '192.0.2.7' }] } } }),
      'status',
    );
    world.editSpec({ tls: { ...tls, hosts: ['redis.example.com'] } });
    await world.settle();
    expect(certificate().checkIP('192.0.2.7')).to.equal('192.0.2.7');
    expect(certificate().checkHost('redis.example.com')).to.equal('redis.example.com');
  });

  it('keep the address of a cordoned host until that host is gone, because clients can still use it', async () => {
    const announced = () => world.cluster.status?.externalAddress?.split(':')[0] ?? '';
    world.editSpec({ service: { ...defaultSpec.service, type: 'NodePort' } });
    await world.settle();
    world.edit(resourceTypes.Service, 'demo-external', ({ spec, ...object }) => {
      const [port] = (spec?.['ports'] ?? []) as unknown as object[];
      return { ...object, spec: { ...spec, ports: [{ ...port, nodePort: 30_379 }] } };
    });
    await world.settle();
    const first = announced();
    const host = world.kubernetes.listHosts().find(({ address }) => address === first)?.name ?? '';
    world.kubernetes.cordonedHosts.add(host);
    await world.settle();
    expect(announced()).not.to.equal(first);
    world.offsetMs += 61 * dayMs;
    await world.settle();
    for (const ip of [first, announced()]) expect(certificate().checkIP(ip)).to.equal(ip);
    world.api.objects.delete(resourceTypes.Pod, world.get(resourceTypes.Pod, 'demo-0') as never);
    world.kubernetes.zones.delete(host);
    await world.settle();
    world.offsetMs += 61 * dayMs;
    await world.settle();
    expect(certificate().checkIP(first)).to.equal(undefined);
  });

  it('keep the address of the load balancer when it gets a name', async () => {
    const service = { ...defaultSpec.service, type: 'LoadBalancer' } as const;
    world.editSpec({ service });
    await world.settle();
    const status = { loadBalancer: { ingress: [{ ip: '192.0.2.7' }] } };
    world.edit(resourceTypes.Service, 'demo-external', (one) => ({ ...one, status }), 'status');
    await world.settle();
    world.editSpec({ service: { ...service, externalHost: 'redis.example.com' } });
    await world.settle();
    expect(certificate().checkHost('redis.example.com')).to.equal('redis.example.com');
    expect(certificate().checkIP('192.0.2.7')).to.equal('192.0.2.7');
  });

  it('stay valid and unchanged if the addresses of the nodes do not fit, and report that', async () => {
    const nodes = new Map(
      Array.from({ length: 500 }, (_, ordinal) => {
        const host = `n${ordinal}${`.${'x'.repeat(60)}`.repeat(4)}`;
        return [`demo-${ordinal}`, { host, port: 6379 }];
      }),
    );
    const externalAddresses = { cluster: { host: 'redis.example.com', port: 6379 }, nodes };
    const cluster = {
      ...world.cluster,
      spec: { ...world.cluster.spec, tls: { ...tls, hosts: ['own.example.com'] } },
    };
    const ensure = async () => {
      const findings = newFindings();
      const context = {
        cluster,
        observed: { cluster, externalServices: new Map() },
        findings,
        tools: world.tools,
        nowMs: world.nowMs(),
        resolved: { externalAddresses },
      };
      await ensureCertificates(context as unknown as Context, world.view);
      return findings.certificateProblem;
    };
    await ensure();
    const before = certificate();
    const problem = await ensure();
    expect(certificate().fingerprint256).to.equal(before.fingerprint256);
    expect(problem).to.match(/lacks the addresses of \d+ nodes.*service.perNode/);
    for (const host of ['demo', 'redis.example.com', 'own.example.com']) {
      expect(before.checkHost(host)).to.equal(host);
    }
  });

  it('exist for clients that need one', async () => {
    world.editSpec({ tls: { ...tls, clientCertificates: 'Required' } });
    await world.settle();
    const client = new X509Certificate(read('demo-client-tls', 'tls.crt'));
    expect(client.verify(new X509Certificate(published()).publicKey)).to.equal(true);
    const { data } = world.get(resourceTypes.ConfigMap, 'demo-config');
    expect(data).to.include({ RDB_TLS_CLIENT_CERTIFICATES: 'Required' });
  });

  it('are reported as renewed only if the operator could write them', async () => {
    const { api } = world.tools;
    const forbidden = new ApiError('Forbidden', 'secrets is forbidden');
    world.tools = {
      ...world.tools,
      api: {
        ...api,
        replace: (resource, ...rest) =>
          resource === resourceTypes.Secret
            ? Promise.reject(forbidden)
            : api.replace(resource, ...rest),
      },
    };
    const before = certificate();
    world.offsetMs = 61 * dayMs;
    await world.settle();
    expect(certificate().fingerprint256).to.equal(before.fingerprint256);
    expect(world.condition('Degraded')).to.include({ status: 'True', reason: 'Forbidden' });
    expect(world.eventReasons()).not.to.include('CertificateRenewed');
    expect(world.reasonOf('Available')).to.equal('ShardsLed');
  });

  it('can be optional for clients, which changes no pod template', async () => {
    const setting = () =>
      world.get(resourceTypes.ConfigMap, 'demo-config').data?.['RDB_TLS_PLAIN_CONNECTIONS'];
    const template = templateSpecIn(world.get(resourceTypes.StatefulSet, 'demo'));
    expect(setting()).to.equal(undefined);
    world.editSpec({ tls: { ...tls, plainConnections: 'Accepted' } });
    await world.settle();
    expect(setting()).to.equal('Accepted');
    expect(templateSpecIn(world.get(resourceTypes.StatefulSet, 'demo'))).to.deep.equal(template);
  });

  it('do not replace Secrets of other owners', async () => {
    remove('demo-server-tls');
    const data = { 'tls.crt': 'eA==' };
    const metadata = { name: 'demo-server-tls' };
    world.api.objects.create(resourceTypes.Secret, 'default', { metadata, data });
    await world.settle();
    expect(secret('demo-server-tls').data).to.deep.equal(data);
    expect(world.reasonOf('Degraded')).to.equal('ForeignObject');
  });

  it('stay if the API server refuses one read of the authority', async () => {
    const before = secret('demo-ca');
    let reads = 0;
    world.api.setFault(({ verb, resource, name }) =>
      verb === 'get' && resource.kind === 'Secret' && name === 'demo-ca' && ++reads === 1
        ? { code: 403 }
        : undefined,
    );
    await world.reconcile();
    expect(secret('demo-ca')).to.deep.equal(before);
    expect(world.reasonOf('Degraded')).to.equal('Forbidden');
  });
});
