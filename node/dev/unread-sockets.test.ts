/** With control groups of version 2, the kernel's socket buffers count for the limit of a container. */
import { once } from 'node:events';
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { connect as connectHttp2 } from 'node:http2';
import { connect, type Socket } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Duplex } from 'node:stream';
import { setTimeout as wait } from 'node:timers/promises';
import { connect as connectTls } from 'node:tls';
import { expect } from 'chai';
import { Redis } from 'ioredis';
import { after, afterEach, before, describe, it } from 'mocha';
import { makeAuthority } from '../server/testing/make-certificate.ts';
import { observeKernelQueues } from '../sockets/kernel-queues.ts';
import { localhost } from './cluster-ports.ts';
import { freePorts } from './free-ports.ts';
import { type LocalCluster, startLocalCluster } from './local-cluster.ts';

const memoryLimitBytes = 512 * 2 ** 20;
const value = 'x'.repeat(900_000);
const reads = 'GET k\r\n'.repeat(2);
/** Their replies exceed the whole limit. */
const clients = 320;

type Port = 'resp' | 'any' | 'grpc';
const cases: Record<string, readonly [Port, (socket: Socket) => unknown]> = {
  'stay at the port direct': ['resp', (socket) => socket.write(reads)],
  'stay at the port any': ['any', (socket) => socket.write(reads)],
  'stay at the port for gRPC': ['grpc', sendCalls],
  'send QUIT': ['resp', (socket) => socket.write(`${reads}QUIT\r\n`)],
  'close their side': ['resp', (socket) => socket.end(reads)],
  'request more than their sockets hold': ['resp', (socket) => socket.end(reads.repeat(4))],
};

/** Opens the windows of HTTP/2 and calls Get twice, through a stream that never reads. */
function sendCalls(socket: Socket): void {
  const deaf = new Duplex({ read() {}, write: (bytes, _, done) => void socket.write(bytes, done) });
  const session = connectHttp2('http://node', {
    createConnection: () => deaf,
    settings: { initialWindowSize: 2 ** 30 },
  }).on('error', () => undefined);
  socket.once('close', () => session.destroy());
  session.setLocalWindowSize(2 ** 30);
  for (let call = 0; call < 2; call++) {
    session
      .request({
        ':method': 'POST',
        ':path': '/rdb.v1.KeyValue/Get',
        'content-type': 'application/grpc',
      })
      .on('error', () => undefined)
      .end(Buffer.from('\0\0\0\0\x03\n\x01k'));
  }
}

for (const usesTls of process.platform === 'linux' ? [false, true] : []) {
  describe(`a node ${usesTls ? 'with' : 'without'} TLS whose clients don't read`, function () {
    this.timeout(120_000);
    const authority = makeAuthority();
    const tls = { ca: authority.certificate };
    const sockets: Socket[] = [];
    let directory: string;
    let cluster: LocalCluster;
    let reader: Redis;

    before(async () => {
      directory = await mkdtemp(join(tmpdir(), 'rdb-tls-'));
      const { certificate, key } = authority.issue('demo');
      const files = { 'ca.crt': tls.ca, 'tls.crt': certificate, 'tls.key': key };
      for (const [name, text] of Object.entries(files)) {
        await writeFile(join(directory, name), text);
      }
      cluster = await startLocalCluster({
        ...{ ports: await freePorts(1), shards: 1, threads: 2, memoryLimitBytes },
        settings: { RDB_VALUE_BYTES_MAX: '1Mi', ...(usesTls && { RDB_TLS_DIRECTORY: directory }) },
      });
      reader = new Redis(cluster.ports[0]?.resp ?? 0, localhost, {
        retryStrategy: () => null,
        ...(usesTls && { tls }),
      });
      await reader.set('k', value);
    });
    afterEach(() => {
      for (const socket of sockets.splice(0)) socket.destroy();
    });
    after(async () => {
      reader.disconnect();
      await cluster[Symbol.asyncDispose]();
      await rm(directory, { recursive: true });
    });

    for (const [title, [name, sendRequests]] of Object.entries(cases)) {
      // With TLS, this port admits too few connections to fill the memory.
      if (usesTls && name === 'grpc') continue;
      it(`keeps its limit and serves others, if they ${title}`, async () => {
        const address = { host: localhost, port: cluster.ports[0]?.[name] ?? 0 };
        const kernel = observeKernelQueues([address.port]);
        const openSocket = async (): Promise<Socket> => {
          const socket = usesTls ? connectTls({ ...address, ...tls }) : connect(address);
          sockets.push(socket.on('error', () => undefined));
          await once(socket, usesTls ? 'secureConnect' : 'connect');
          return socket;
        };
        const peak = { sockets: 0, total: 0 };
        for (let client = 1; client <= clients; client++) {
          sendRequests(await openSocket());
          // Without this pace, the node's own bounds would refuse most requests.
          await wait(5);
          if (client % 10 > 0) continue;
          expect(await reader.get('k')).to.have.length(value.length);
          const resident = Number(/used_memory_rss:(\d+)/.exec(await reader.info('memory'))?.[1]);
          const queued = kernel.listQueues().reduce((sum, { bytes }) => sum + bytes, 0);
          peak.sockets = Math.max(peak.sockets, queued);
          peak.total = Math.max(peak.total, resident + queued);
        }
        expect(peak.sockets).to.be.above(8 * 2 ** 20);
        expect(peak.total).to.be.below(memoryLimitBytes);
        if (name === 'grpc') return;
        // The node ends this connection before its client reads.
        const late = (await openSocket()).end('GET k\r\n');
        await reader.get('k');
        await reader.ping();
        expect(Buffer.concat(await late.toArray()).length).to.be.above(value.length);
      });
    }
  });
}
