import { once } from 'node:events';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { connect, type TLSSocket } from 'node:tls';
import { expect } from 'chai';
import { describe, it } from 'mocha';
import { makeAuthority } from '../server/testing/make-certificate.ts';
import { encode } from '../server/testing/raw-client.ts';
import { type Served, serveResp } from '../server/testing/serve-resp.ts';
import { inputLimits } from './limits.ts';

const authority = makeAuthority();
const ca = authority.certificate;
const certificates = { ...authority.issue('node'), authorities: ca, clients: 'None' } as const;

/** Returns connections that the server has accepted. They read nothing until the test asks for it. */
async function openConnections({ port }: Served, count: number): Promise<TLSSocket[]> {
  const sockets: TLSSocket[] = [];
  while (sockets.length < count) {
    const socket = connect({ port, host: '127.0.0.1', ca }).on('error', () => undefined);
    socket.write('PING\r\n');
    await once(socket, 'data');
    sockets.push(socket.pause());
  }
  return sockets;
}

async function sendCommands({ port }: Served, ...commands: string[][]): Promise<string> {
  const socket = connect({ port, host: '127.0.0.1', ca });
  socket.write([...commands, ['QUIT']].map((command) => encode(command)).join(''));
  return (await socket.toArray()).join('');
}

async function awaitCount(served: Served, name: 'inputBytes' | 'slowConsumers', count: number) {
  while (served.statistics.sum(name) < count) await nextTurn();
}

describe('pipelines of many TLS connections that read no replies', () => {
  const value = 'v'.repeat(15_000);
  const reads = encode(['GET', 'k']).toString().repeat(700);

  /** Returns the length of all replies that the server has made. */
  async function measureReplies(connections: number, outputBytes: number): Promise<number> {
    const bounds = { inputBytes: 2 ** 16, outputBytes };
    await using served = await serveResp({ certificates, bounds });
    await sendCommands(served, ['SET', 'k', value]);
    // As for commands that can't be stored, the time never interrupts a single pipeline.
    if (connections === 1) served.services.time.isOverAfter = () => false;
    const sockets = await openConnections(served, connections);
    const inputBytes = served.statistics.sum('inputBytes');
    for (const socket of sockets) socket.write(reads);
    await awaitCount(served, 'inputBytes', inputBytes + connections * reads.length);
    for (const socket of sockets) socket.destroy();
    while (served.statistics.connections() > 0) await nextTurn();
    const info = await sendCommands(served, ['INFO', 'stats']);
    return Number(/keyspace_hits:(\d+)/.exec(info)?.[1]) * value.length;
  }

  it('cause few replies in the turn that reads them all', async () => {
    expect(await measureReplies(200, 2 ** 20)).to.be.below(30 * 2 ** 20);
  });

  it('end as soon as their connection is cut off', async () => {
    expect(await measureReplies(1, 2 ** 14)).to.be.below(2 ** 20);
  });
});

for (const clients of ['None', 'Optional'] as const) {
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
