/** Tests TLS with real clients on real nodes, on all ports for clients. */
import { once } from 'node:events';
import { cp, mkdir, mkdtemp, rm, writeFile } from 'node:fs/promises';
import { type AddressInfo, isIP } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { connect as connectTls, createServer } from 'node:tls';
import { connect } from '@r-db/client/mod.ts';
import { NodeChannel } from '@r-db/client/node-channel.ts';
import { expect } from 'chai';
import { Cluster, Redis } from 'ioredis';
import { after, before, describe, it } from 'mocha';
import { makeAuthority } from '../server/testing/make-certificate.ts';
import { localhost } from './cluster-ports.ts';
import { freePorts } from './free-ports.ts';
import { type LocalCluster, startLocalCluster } from './local-cluster.ts';

const authority = makeAuthority();
const ca = authority.certificate;

describe('TLS of a cluster', function () {
  this.timeout(120_000);
  let cluster: LocalCluster;
  let directory: string;
  const putCertificate = async (name: string): Promise<void> => {
    const { certificate, key } = authority.issue(name);
    await writeFile(join(directory, 'tls.key'), key);
    await writeFile(join(directory, 'tls.crt'), certificate);
  };
  before(async () => {
    directory = await mkdtemp(join(tmpdir(), 'rdb-tls-'));
    await writeFile(join(directory, 'ca.crt'), ca);
    await putCertificate('first');
    cluster = await startLocalCluster({
      ports: await freePorts(2),
      shards: 4,
      settings: { RDB_TLS_DIRECTORY: directory, RDB_PASSWORD: 'secret' },
    });
  });
  after(async () => {
    await cluster[Symbol.asyncDispose]();
    await rm(directory, { recursive: true });
  });

  it('works for cluster clients and gRPC clients', async () => {
    const port = cluster.ports[0]?.any ?? 0;
    const redis = new Cluster([{ host: localhost, port }], {
      redisOptions: { password: 'secret', tls: { ca } },
    }).on('error', () => undefined);
    const grpc = await connect({
      addresses: [`rdbs://:secret@${localhost}:${cluster.ports[1]?.grpc}`],
      tls: { ca },
    });
    for (let index = 0; index < 20; index++) {
      await redis.set(`key:${index}`, index);
      expect((await grpc.get(`key:${index}`))?.text).to.equal(`${index}`);
    }
    redis.disconnect();
    await grpc.close();
  });

  it('checks an IP address, but never sends it as a name, which Node.js 26 refuses', async () => {
    const { certificate: cert, key } = authority.issue('other');
    const names: string[] = [];
    await using server = createServer({
      ...{ cert, key },
      SNICallback: (name, callback) => {
        names.push(name);
        callback(null);
      },
    }).on('secureConnection', (socket) => socket.on('error', () => undefined).resume());
    // The certificate doesn't contain this address.
    await once(server.listen(0, '127.0.0.2'), 'listening');
    const { port } = server.address() as AddressInfo;
    const channel = new NodeChannel(`127.0.0.2:${port}`, { tls: { ca } });
    const error = await channel.waitUntilReady(30_000).catch(String);
    channel.close();
    expect(names.map(isIP)).to.include(0).and.not.include(4);
    expect(error).to.include('or one side refuses the certificate of the other');
  });

  it('uses a renewed certificate without a restart', async () => {
    const subject = async (): Promise<unknown> => {
      const port = cluster.ports[0]?.resp ?? 0;
      const socket = connectTls({ host: localhost, port, ca });
      await new Promise((resolve) => socket.once('secureConnect', resolve));
      const { CN } = socket.getPeerCertificate().subject;
      socket.destroy();
      return CN;
    };
    expect(await subject()).to.equal('first');
    await putCertificate('renewed');
    const deadlineMs = Date.now() + 60_000;
    while ((await subject()) !== 'renewed') expect(Date.now()).to.be.below(deadlineMs);
  });

  it('admits nobody without a certificate once that is required, although ca.crt is missing', async () => {
    const [secret, settings] = [join(directory, 'secret'), join(directory, 'settings')];
    await mkdir(settings);
    for (const name of ['tls.crt', 'tls.key']) await cp(join(directory, name), join(secret, name));
    await using node = await startLocalCluster({
      ports: await freePorts(1),
      shards: 1,
      settings: { RDB_TLS_DIRECTORY: secret, RDB_CONFIG_DIRECTORY: settings },
    });
    const isAdmitted = (): Promise<boolean> =>
      new Promise((resolve) => {
        const socket = connectTls({ host: localhost, port: node.ports[0]?.any ?? 0, ca });
        socket.on('error', () => undefined).on('close', () => resolve(false));
        socket.on('data', () => resolve(true)).write('QUIT\r\n');
      });
    expect(await isAdmitted()).to.equal(true);
    await writeFile(join(settings, 'RDB_TLS_CLIENT_CERTIFICATES'), 'Required');
    const deadlineMs = Date.now() + 60_000;
    while (await isAdmitted()) expect(Date.now()).to.be.below(deadlineMs);
  });

  it('can be optional, while clients change to it', async () => {
    await using open = await startLocalCluster({
      ports: await freePorts(1),
      shards: 4,
      settings: { RDB_TLS_DIRECTORY: directory, RDB_TLS_PLAIN_CONNECTIONS: 'Accepted' },
    });
    const { any: port, grpc } = open.ports[0] ?? {};
    for (const options of [{}, { tls: { ca } }]) {
      const redis = new Redis({ host: localhost, port: port ?? 0, ...options });
      expect(await redis.set('key', 'value')).to.equal('OK');
      redis.disconnect();
      const client = await connect({ addresses: [`${localhost}:${grpc}`], ...options });
      expect((await client.get('key'))?.text).to.equal('value');
      await client.close();
    }
  });
});
