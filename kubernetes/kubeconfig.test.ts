import { once } from 'node:events';
import { createServer as createProxy } from 'node:http';
import { createServer, get } from 'node:https';
import { type AddressInfo, connect } from 'node:net';
import { pipeline } from 'node:stream';
import { text } from 'node:stream/consumers';
import { makeAuthority } from '@r-db/node/server/testing/make-certificate.ts';
import { expect } from 'chai';
import { describe, it } from 'mocha';
import { kubeconfigTextConnection } from './kubeconfig.ts';
import { FakeApi } from './testing/fake-api.ts';

describe('the connection of a kubeconfig', () => {
  it('needs a cluster', () => {
    expect(() => kubeconfigTextConnection('{}')).to.throw('has no cluster');
  });

  it('has the namespace of its context', async () => {
    await using api = await FakeApi.start();
    const { namespace, server } = kubeconfigTextConnection(api.kubeconfig('mine'));
    expect(namespace).to.equal('mine');
    expect(server.href).to.equal(`${api.url}/`);
  });

  for (const hasProxy of [false, true]) {
    it(`checks an IP address in tls-server-name, ${hasProxy ? 'with' : 'without'} a proxy`, async () => {
      const { certificate: ca, issue } = makeAuthority();
      const { certificate: cert, key } = issue('api');
      await using server = createServer({ cert, key }, (_, response) => response.end('hello'));
      await once(server.listen(0, '127.0.0.1'), 'listening');
      const { port } = server.address() as AddressInfo;
      await using proxy = createProxy().on('connect', (_, client) => {
        client.write('HTTP/1.1 200 OK\r\n\r\n');
        pipeline(client, connect(port, '127.0.0.1'), client, () => {});
      });
      await once(proxy.listen(0, '127.0.0.1'), 'listening');
      const proxyUrl = `http://127.0.0.1:${(proxy.address() as AddressInfo).port}`;
      const askAs = async (name: string): Promise<string> => {
        const cluster = {
          server: `https://127.0.0.1:${port}`,
          'certificate-authority-data': btoa(ca),
          'tls-server-name': name,
          ...(hasProxy ? { 'proxy-url': proxyUrl } : {}),
        };
        const connection = kubeconfigTextConnection(
          JSON.stringify({
            clusters: [{ name: 'one', cluster }],
            users: [{ name: 'one', user: { token: 'token' } }],
            contexts: [{ name: 'one', context: { cluster: 'one', user: 'one' } }],
            'current-context': 'one',
          }),
        );
        using _ = { [Symbol.dispose]: connection.close };
        const [response] = await once(
          get(connection.server, await connection.access()),
          'response',
        );
        return await text(response);
      };
      expect(await askAs('127.0.0.1')).to.equal('hello');
      expect(await askAs('127.0.0.2').catch(String)).to.contain('127.0.0.2 is not in the cert');
    });
  }
});
