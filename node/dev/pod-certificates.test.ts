/** `rdb` in a pod, backups and imports have only the files of the nodes to connect with TLS. */
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { chooseCertificates } from '@r-db/client/cli/choose-login.ts';
import { connect } from '@r-db/client/mod.ts';
import { RedisConnection } from '@r-db/client/redis/redis-connection.ts';
import { expect } from 'chai';
import { after, before, describe, it } from 'mocha';
import { makeAuthority, type TestCertificate } from '../server/testing/make-certificate.ts';
import { localhost } from './cluster-ports.ts';
import { freePorts } from './free-ports.ts';
import { type LocalCluster, startLocalCluster } from './local-cluster.ts';

const authority = makeAuthority();
const issueFor = (host: string) => authority.issue('demo', { hosts: [host], isPublic: true });

describe('programs in a pod, with a certificate for a public name', function () {
  this.timeout(120_000);
  const own = issueFor('*.example.com');
  const directories: string[] = [];
  let cluster: LocalCluster;

  async function mount({ certificate, key }: TestCertificate, ca: string, clients = 'Optional') {
    const directory = await mkdtemp(join(tmpdir(), 'rdb-tls-'));
    directories.push(directory);
    const files = { 'tls.crt': certificate, 'tls.key': key, 'ca.crt': ca };
    for (const [name, text] of Object.entries({ ...files, RDB_TLS_CLIENT_CERTIFICATES: clients })) {
      await writeFile(join(directory, name), text);
    }
    return { RDB_TLS_DIRECTORY: directory, RDB_CONFIG_DIRECTORY: directory };
  }

  async function openRedis(pod: Record<string, string>): Promise<void> {
    const { tls } = await chooseCertificates(pod);
    const address = { host: localhost, port: cluster.ports[0]?.resp ?? 0, tls };
    const patience = { timeoutMs: 60_000, signal: new AbortController().signal };
    await using _connection = await RedisConnection.open(address, patience);
  }

  const failureOf = (work: Promise<unknown>) => work.then(() => 'no failure', String);

  before(async () => {
    const { RDB_TLS_DIRECTORY } = await mount(own, makeAuthority('of clients').certificate);
    const settings = { RDB_TLS_DIRECTORY, RDB_TLS_CLIENT_CERTIFICATES: 'Optional' };
    cluster = await startLocalCluster({ ports: await freePorts(1), shards: 1, settings });
  });
  after(async () => {
    await cluster[Symbol.asyncDispose]();
    for (const directory of directories) await rm(directory, { recursive: true });
  });

  it('connect without its issuer, and at an address that it lacks', async () => {
    for (const ca of ['', makeAuthority('of clients').certificate]) {
      const pod = await mount(own, ca);
      await openRedis(pod);
      const addresses = [`${localhost}:${cluster.ports[0]?.grpc}`];
      await using client = await connect({ addresses, ...(await chooseCertificates(pod)) });
      expect(await client.get('missing')).to.equal(undefined);
    }
  });

  it('connect while the node still has the certificate from before a renewal', async () => {
    await openRedis(await mount(issueFor('*.example.com'), authority.certificate));
  });

  it('refuse a server with another name or another issuer', async () => {
    const otherName = await mount(issueFor('redis.example.org'), authority.certificate);
    expect(await failureOf(openRedis(otherName))).to.contain('does not match');
    const stranger = makeAuthority('stranger').issue('demo', { hosts: ['*.example.com'] });
    expect(await failureOf(openRedis(await mount(stranger, '')))).to.contain('issuer certificate');
  });

  it('cause a clear error if the key does not belong to the certificate', async () => {
    const pod = await mount({ ...authority.issue('demo'), key: own.key }, '', 'Required');
    const options = { addresses: [`${localhost}:1`], ...(await chooseCertificates(pod)) };
    expect(await failureOf(connect(options))).to.match(/^RdbError.* a certificate and its key/);
  });

  it('name the missing usage if the nodes require certificates of clients', async () => {
    const pod = await mount(own, authority.certificate, 'Required');
    expect(await failureOf(chooseCertificates(pod))).to.contain('the usage "client auth"');
    const usable = authority.issue('demo');
    const { tls } = await chooseCertificates(await mount(usable, '', 'Required'));
    expect(tls).to.include({ certificate: usable.certificate, key: usable.key });
  });
});
