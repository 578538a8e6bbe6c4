/** The operator's questions to a node with certificates. */
import { once } from 'node:events';
import { type AddressInfo, connect, createServer, type Server, type Socket } from 'node:net';
import { connect as connectTls, createServer as createTlsServer } from 'node:tls';
import { type MetricsServer, startMetricsServer } from '@r-db/node/metrics/http.ts';
import { makeAuthority } from '@r-db/node/server/testing/make-certificate.ts';
import { fetchFigures } from '@r-db/operator/node-client.ts';
import { formatFigures } from '@r-db/proto/node-figures.ts';
import { buildCertificate, curveKey, toPem } from '@r-db/tls/testing/build-certificate.ts';
import { expect } from 'chai';
import { after, before, describe, it } from 'mocha';

const key = Buffer.alloc(32, 'k');
const figures = { memoryUsed: 0.5, budgetBytes: 2e9, cpuCores: 1.5, led: [] };
const host = '127.0.0.1';
const authority = makeAuthority();

function makeCertificates(subject: string) {
  const { certificate, key: own } = authority.issue(subject);
  const authorities = authority.certificate;
  return { certificate, key: own, authorities, clients: 'Required' } as const;
}

const portOf = (server: Server): number => (server.address() as AddressInfo).port;

describe('questions of the operator to a node with certificates', () => {
  let node: MetricsServer;
  const servers: Server[] = [];
  const sockets: Socket[] = [];
  before(async () => {
    const sources = {
      metrics: async () => ({ body: 'rdb_keys 1\n', contentType: 'text/plain' }),
      livenessProblem: () => undefined,
      readinessProblem: () => undefined,
      answerer: { node: 'demo-0', clusterId: 'b7a1', keys: () => [key], needsTls: true },
      replicas: async () => undefined,
      figures: async () => formatFigures(figures),
    };
    node = await startMetricsServer(sources, { host, port: 0 }, makeCertificates('first'));
  });
  after(async () => {
    const closed = [...servers, node.http].map((server) => once(server.close(), 'close'));
    for (const socket of sockets) socket.destroy();
    node.http.closeAllConnections();
    await Promise.all(closed);
  });

  const ask = (port: number, usesTls = true) => {
    const target = { clusterId: 'b7a1', node: 'demo-0', keys: [key], usesTls };
    return fetchFigures({ ...target, address: { host, port } }, 20_000);
  };
  /** Starts a server that connects each client with the node. */
  async function between(server: Server, join: (client: Socket) => Socket): Promise<number> {
    const event = 'addContext' in server ? 'secureConnection' : 'connection';
    server.on(event, (client: Socket) => {
      const other = join(client);
      sockets.push(client, other);
      client.on('error', () => other.destroy()).pipe(other);
      other.on('error', () => client.destroy()).pipe(client);
    });
    servers.push(server);
    await once(server.listen({ host, port: 0 }), 'listening');
    return portOf(server);
  }

  it('are answered, and nobody on the way can read them', async () => {
    const seen: Buffer[] = [];
    const port = await between(createServer(), (client) => {
      const other = connect({ host, port: portOf(node.http) });
      for (const side of [client, other]) side.on('data', (bytes: Buffer) => seen.push(bytes));
      return other;
    });
    expect(await ask(port)).to.deep.equal(figures);
    const text = Buffer.concat(seen).toString('latin1');
    expect(text).not.to.contain('figures');
    expect(text).not.to.contain('memoryUsed');
  });

  it('are not answered if somebody opens the TLS connection on the way', async () => {
    const { certificate: cert, key: own } = authority.issue('attacker');
    const port = await between(createTlsServer({ cert, key: own }), () =>
      connectTls({ host, port: portOf(node.http), rejectUnauthorized: false }),
    );
    expect(await ask(port)).to.equal(undefined);
  });

  it('are refused without TLS, but probes and metrics are not', async () => {
    const port = portOf(node.http);
    expect(await ask(port, false)).to.equal(undefined);
    for (const [page, text] of [
      ['healthz', 'ok\n'],
      ['metrics', 'rdb_keys 1\n'],
    ]) {
      expect(await (await fetch(`http://${host}:${port}/${page}`)).text()).to.equal(text);
    }
  });

  it('end before OpenSSL reads a certificate that can be costly', async () => {
    const own = makeCertificates('tenant');
    const costly = toPem(buildCertificate({ key: curveKey('P-256', 'explicit') }));
    node.setCertificates({ ...own, certificate: own.certificate + costly });
    expect(await ask(portOf(node.http))).to.equal(undefined);
  });

  it('continue after a renewal', async () => {
    node.setCertificates(makeCertificates('second'));
    expect(await ask(portOf(node.http))).to.deep.equal(figures);
  });
});
