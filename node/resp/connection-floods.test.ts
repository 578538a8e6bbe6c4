import { once } from 'node:events';
import { connect as connectPlain } from 'node:net';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { connect, createSecureContext, type TLSSocket } from 'node:tls';
import { expect } from 'chai';
import { describe, it } from 'mocha';
import { makeAuthority } from '../server/testing/make-certificate.ts';
import { encode } from '../server/testing/raw-client.ts';
import { type Served, serveResp } from '../server/testing/serve-resp.ts';
import { inputLimits } from './limits.ts';

const authority = makeAuthority();
const ca = authority.certificate;
const secureContext = createSecureContext({ ca });
const certificates = { ...authority.issue('node'), authorities: ca, clients: 'None' } as const;

/** Returns connections that the server has accepted. They read nothing until the test asks for it. */
async function openConnections({ port }: Served, count: number): Promise<TLSSocket[]> {
  const sockets: TLSSocket[] = [];
  while (sockets.length < count) {
    const socket = connect({ port, host: '127.0.0.1', secureContext }).on('error', () => undefined);
    socket.write('PING\r\n');
    await once(socket, 'data');
    sockets.push(socket.pause());
  }
  return sockets;
}

async function sendCommands({ port }: Served, ...commands: string[][]): Promise<void> {
  const socket = connect({ port, host: '127.0.0.1', secureContext });
  socket.write([...commands, ['QUIT']].map((command) => encode(command)).join(''));
  await socket.toArray();
}

async function awaitCount(served: Served, name: 'inputBytes' | 'slowConsumers', count: number) {
  while (served.statistics.sum(name) < count) await nextTurn();
}

async function countReadsAfterClose({ statistics, engine }: Served): Promise<number> {
  while (statistics.connections() > 0) await nextTurn();
  return engine.readStatistics().keys;
}

describe('pipelines whose replies nobody reads', () => {
  const value = 'v'.repeat(15_000);
  const reads = encode(['GET', 'k']).toString().repeat(700);

  it('cause few replies in a turn that reads from many TLS connections', async () => {
    const bounds = { inputBytes: 2 ** 16, outputBytes: 2 ** 20 };
    await using served = await serveResp({ certificates, bounds });
    await sendCommands(served, ['SET', 'k', value]);
    const sockets = await openConnections(served, 200);
    const inputBytes = served.statistics.sum('inputBytes');
    for (const socket of sockets) socket.write(reads);
    await awaitCount(served, 'inputBytes', inputBytes + sockets.length * reads.length);
    for (const socket of sockets) socket.destroy();
    expect((await countReadsAfterClose(served)) * value.length).to.be.below(30 * 2 ** 20);
    // On a busy machine, the 200 handshakes take most of this time.
  }).timeout(120_000);

  it('end as soon as their connection is broken', async () => {
    await using served = await serveResp();
    // As for commands that can't be stored, the time never interrupts the pipeline.
    served.services.time.isOverAfter = () => false;
    const socket = connectPlain(served.port, '127.0.0.1');
    socket.write(encode(['SET', 'k', value]));
    await once(socket, 'data');
    socket.write(reads);
    socket.resetAndDestroy();
    expect(await countReadsAfterClose(served)).to.be.within(1, 100);
  });
});

for (const clients of ['None', 'Optional'] as const) {
  describe(`pipelines of clients that read at once, with client certificates ${clients}`, () => {
    const bounds = { inputBytes: 2 ** 23, outputBytes: 2 ** 22 };
    const options = { certificates: { ...certificates, clients }, bounds };
    const value = 'v'.repeat(900);
    const reads = encode(['GET', 'k']).toString().repeat(600);

    it('get all their replies, although these exceed the memory for replies', async () => {
      await using served = await serveResp(options);
      await sendCommands(served, ['SET', 'k', value]);
      const sockets = await openConnections(served, 40);
      // On a fast machine, one turn has time for many pipelines.
      served.services.time.isOverAfter = () => false;
      for (const socket of sockets) socket.write(`${reads}QUIT\r\n`);
      const replies = await Promise.all(sockets.map((socket) => socket.toArray()));
      const lengths = new Set(replies.map((chunks) => Buffer.concat(chunks).length));
      expect([...lengths]).to.deep.equal([600 * `$900\r\n${value}\r\n`.length + '+OK\r\n'.length]);
    });

    it('do not wait for clients that read nothing', async () => {
      await using served = await serveResp(options);
      await sendCommands(served, ['SET', 'k', value]);
      const sockets = await openConnections(served, 20);
      for (const socket of sockets) socket.write(reads.repeat(40));
      await awaitCount(served, 'slowConsumers', 1);
      await sendCommands(served, ['PING']);
      for (const socket of sockets) socket.destroy();
    });
  });

  describe(`input behind waiting commands, with client certificates ${clients}`, () => {
    const surplus = 40;
    const count = inputLimits.backlogsWhenFullMax + surplus;
    const reads = `GET ${'k'.repeat(1000)}\r\n`.repeat(200);
    const options = { certificates: { ...certificates, clients } };

    it('remains only for a few connections of a full process', async () => {
      await using served = await serveResp({ ...options, isProcessFull: () => true });
      const sockets = await openConnections(served, count);
      for (const socket of sockets) socket.write(`BLPOP a 0\r\n${reads}QUIT\r\n`);
      await awaitCount(served, 'slowConsumers', surplus);
      await sendCommands(served, ['RPUSH', 'a', ...sockets.map(() => 'x')]);
      const replies = await Promise.allSettled(sockets.map((socket) => socket.toArray()));
      const complete = replies.filter(
        (reply) => reply.status === 'fulfilled' && reply.value.join('').endsWith('+OK\r\n'),
      );
      expect(complete).to.have.length(inputLimits.backlogsWhenFullMax);
    });

    it('closes no connection whose commands have run', async () => {
      await using served = await serveResp({ ...options, isProcessFull: () => true });
      const sockets = await openConnections(served, count);
      for (const socket of sockets) {
        socket.write(`BLPOP a 0.001\r\n${reads}PING\r\n`);
        for await (const reply of socket.iterator({ destroyOnReturn: false })) {
          if (String(reply).endsWith('+PONG\r\n')) break;
        }
      }
      for (const socket of sockets) socket.destroy();
      expect(served.statistics.sum('slowConsumers')).to.equal(0);
    });
  });
}
