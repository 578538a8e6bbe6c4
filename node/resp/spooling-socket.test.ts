import { once } from 'node:events';
import { connect, type Socket } from 'node:net';
import { text } from 'node:stream/consumers';
import { setTimeout as wait } from 'node:timers/promises';
import { connect as connectTls } from 'node:tls';
import { expect } from 'chai';
import { describe, it } from 'mocha';
import { makeAuthority } from '../server/testing/make-certificate.ts';
import { encode } from '../server/testing/raw-client.ts';
import { type AnyOptions, serveAny } from '../server/testing/serve-any.ts';
import { inputLimits } from './limits.ts';

const mebibyte = 2 ** 20;
const budgetBytes = 512 * mebibyte;
const authority = makeAuthority();
const ca = authority.certificate;
const certificates = { ...authority.issue('node'), authorities: ca, clients: 'None' } as const;

/** Both the commands and their replies exceed the buffers of the kernel. */
function makePipeline(key: string, valueBytes: number) {
  const values = Array.from({ length: (48 * mebibyte) / valueBytes }, (_, index) =>
    `${index}`.padEnd(valueBytes, 'x'),
  );
  const commands = values.flatMap((value) => [encode(['SET', key, value]), encode(['GET', key])]);
  const replies = values.map((value) => `+OK\r\n$${valueBytes}\r\n${value}\r\n`).join('');
  return { commands: Buffer.concat(commands), replies };
}

async function startNode(options: AnyOptions = {}) {
  const stack = new AsyncDisposableStack();
  const served = stack.use(await serveAny(1, { shards: 1, budgetBytes, ...options }));
  const node = served.nodes[0] ?? expect.fail('no node');
  const ports = { any: served.ports[0] ?? 0, direct: node.port };
  const spooledBytes = () => node.statistics.sum('spooledBytes');
  return Object.assign(stack, {
    node,
    spooledBytes,
    connect(port: keyof typeof ports): Socket {
      const address = { port: ports[port], host: '127.0.0.1', allowHalfOpen: true, ca };
      const socket = options.certificates ? connectTls(address) : connect(address);
      return stack.adopt(socket, () => void socket.destroy());
    },
  });
}

/** Sends everything and closes its side, before it reads. */
async function expectReplies(socket: Socket, key: string, valueBytes: number): Promise<void> {
  const { commands, replies } = makePipeline(key, valueBytes);
  await once(socket.end(commands), 'finish');
  expect((await text(socket)) === replies, 'all replies, in their order').to.equal(true);
}

describe('a client that reads only after it has sent its pipeline', function pipelines() {
  this.timeout(60_000);

  for (const port of ['any', 'direct'] as const) {
    for (const [transport, options] of Object.entries({ TCP: {}, TLS: { certificates } })) {
      it(`gets all replies on the port ${port} with ${transport}`, async () => {
        await using served = await startNode(options);
        await expectReplies(served.connect(port), 'short', 10_000);
        await expectReplies(served.connect(port), 'long', 1_000_000);
        expect(served.spooledBytes()).to.equal(0);
      });
    }
  }

  it('gets them if the pipelines of all clients exceed the room', async () => {
    await using served = await startNode();
    await Promise.all(
      [...'abcde'].map((key) => expectReplies(served.connect('direct'), key, 50_000)),
    );
  });

  const { spoolShareMax, spoolShareMin, spoolReserveShare, spoolBlockBytes } = inputLimits;
  for (const [dataShare, share] of [
    [0, spoolShareMax],
    [0.9, spoolShareMin],
    [1, spoolReserveShare],
  ] as const) {
    it(`takes ${share} of a budget that is ${100 * dataShare} % full, until it leaves`, async () => {
      await using served = await startNode();
      const { node, spooledBytes } = served;
      const budget = 32 * mebibyte;
      const memory = { ...node.engine.memoryStatistics(), budget };
      node.engine.memoryStatistics = () => ({
        ...memory,
        used: dataShare * budget + spooledBytes(),
      });
      const socket = served.connect('direct');
      const { commands } = makePipeline('key', 10_000);
      socket.write(commands);
      while (spooledBytes() + spoolBlockBytes <= share * budget) await wait(20);
      await wait(3 * inputLimits.spoolAfterMs);
      expect(spooledBytes()).to.be.at.most(share * budget);
      socket.destroy();
      while (spooledBytes() > 0) await wait(20);
    });
  }
});
