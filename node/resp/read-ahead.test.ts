import { expect } from 'chai';
import { describe, it } from 'mocha';
import { runCommand } from '../server/testing/expect-replies.ts';
import { encode, RawClient } from '../server/testing/raw-client.ts';
import { serveAny } from '../server/testing/serve-any.ts';
import { limits } from '../sockets/limits.ts';
import { inputLimits } from './limits.ts';

const { readAheadBytesMax } = inputLimits;
const push = encode(['RPUSH', 'list', 'x'.repeat(4000)]);
const count = 200;

interface Pipeline {
  readonly port: 'any' | 'direct';
  readonly first?: Uint8Array;
  readonly isFull?: boolean;
  /** The node must read more than this. */
  readonly awaitedBytes?: number;
}

/** Sends a pipeline behind an uncommitted write, and checks its replies. Returns the bytes that the node stored meanwhile. */
async function measureReadAhead({ port, first = push, isFull, awaitedBytes = 0 }: Pipeline) {
  await using served = await serveAny(1, { shards: 1 });
  const node = served.nodes[0] ?? expect.fail('no node');
  const commits = served.commits[0] ?? expect.fail('no node');
  const { engine } = node;
  await using client = await RawClient.connect(port === 'any' ? (served.ports[0] ?? 0) : node.port);
  await using other = await RawClient.connect(node.port);
  await runCommand(client, 'PING');
  const readStoredBytes = async () =>
    Number(/qbuf=(\d+)/.exec(String(await runCommand(other, 'CLIENT', 'LIST')))?.[1]);
  // The node shares this event loop, so each question gives it a turn to read.
  const offerTurns = async () => {
    for (let turn = 0; turn < 20; turn++) await readStoredBytes();
  };
  const memory = engine.memoryStatistics();
  if (isFull) engine.memoryStatistics = () => ({ ...memory, used: 0.9 * memory.budget });
  commits.setReplicated(0, true);
  client.send(first);
  await offerTurns();
  client.send(Buffer.concat(Array(count).fill(push))).socket.end();
  while ((await readStoredBytes()) <= awaitedBytes);
  await offerTurns();
  const bytes = await readStoredBytes();
  while (!commits.setReplicated(0, false));
  const lengths = Array.from({ length: count + 1 }, (_, index) => `:${index + 1}\r\n`);
  expect(await client.rest()).to.equal(lengths.join(''));
  return bytes;
}

for (const port of ['any', 'direct'] as const) {
  describe(`a pipeline behind an uncommitted write on the port ${port}`, () => {
    it('is read ahead up to a bound', async () => {
      const bytes = await measureReadAhead({ port, awaitedBytes: readAheadBytesMax });
      expect(bytes).to.be.at.most(readAheadBytesMax + limits.inputBytes);
    });

    it('stays in the kernel if the node is nearly full', async () => {
      expect(await measureReadAhead({ port, isFull: true })).to.be.at.most(limits.inputBytes);
    });

    it('stays in the kernel behind a short write', async () => {
      const first = encode(['RPUSH', 'list', 'x']);
      expect(await measureReadAhead({ port, first })).to.be.at.most(limits.inputBytes);
    });
  });
}
