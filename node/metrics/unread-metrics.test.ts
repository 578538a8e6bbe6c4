import { once } from 'node:events';
import { type AddressInfo, connect, type Socket } from 'node:net';
import { connect as connectTls } from 'node:tls';
import { podPortUnreadBytesMax } from '@r-db/kubernetes/limits.ts';
import { expect } from 'chai';
import { afterEach, beforeEach, describe, it } from 'mocha';
import { makeAuthority } from '../server/testing/make-certificate.ts';
import { observeKernelQueues } from '../sockets/kernel-queues.ts';
import { type HttpSources, type MetricsServer, startMetricsServer } from './http.ts';

/** It fits into the kernel's buffer of the server, but not into that of a client. */
const body = 'x'.repeat(2 ** 20);
const host = '127.0.0.1';

for (const usesTls of [false, true]) {
  describe(`unread metrics ${usesTls ? 'with' : 'without'} TLS`, () => {
    const authority = makeAuthority();
    const sockets: Socket[] = [];
    let server: MetricsServer;
    let port: number;

    beforeEach(async () => {
      const sources: Partial<HttpSources> = {
        metrics: async () => ({ body, contentType: 'text/plain' }),
      };
      const certificates = {
        ...authority.issue('demo'),
        authorities: undefined,
        clients: 'None',
      } as const;
      server = await startMetricsServer(sources as HttpSources, { host, port: 0 }, certificates);
      ({ port } = server.http.address() as AddressInfo);
    });
    afterEach(async () => {
      for (const socket of sockets.splice(0)) socket.destroy();
      await once(server.http.close(), 'close');
    });

    async function requestMetrics(): Promise<Socket> {
      const socket = usesTls
        ? connectTls({ host, port, ca: authority.certificate })
        : connect({ host, port });
      sockets.push(socket.on('error', () => undefined));
      socket.write('GET /metrics HTTP/1.1\r\nHost: a\r\n\r\n');
      await once(socket, 'readable');
      return socket;
    }

    for (const [title, misbehave] of Object.entries<(socket: Socket) => unknown>({
      stay: () => undefined,
      'close their side': (socket) => socket.end(),
      'send too much': (socket) => socket.write('x'.repeat(20_000)),
    })) {
      it(`are bounded in the kernel if their clients ${title}`, async () => {
        for (let client = 0; client < 30; client++) misbehave(await requestMetrics());
        const answer = Buffer.concat(await (await requestMetrics()).toArray());
        expect(answer.length).to.be.above(body.length);
        const queues = observeKernelQueues([port]).listQueues();
        expect(queues.reduce((sum, { bytes }) => sum + bytes, 0)).to.be.at.most(
          podPortUnreadBytesMax,
        );
      });
    }
  });
}
