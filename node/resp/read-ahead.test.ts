import { expect } from 'chai';
import { describe, it } from 'mocha';
import { engineLimits } from '../engine/limits.ts';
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
  // A slow machine could postpone the first write, and stored commands begin no read-ahead.
  node.services.time.isOverAfter = () => false;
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

interface Crowd {
  readonly clients: number;
  /** All clients send these commands, and the node can read between two steps. */
  readonly steps: readonly (readonly Uint8Array[])[];
  /** The arena has no room left when the first write is committed. */
  readonly fillsUp?: boolean;
}

/** Sends pipelines behind an uncommitted write, and expects a reply to each command, which can be an error. */
async function expectAllServed({ clients, steps, fillsUp }: Crowd): Promise<void> {
  const bounds = { inputBytes: 2 * 2 ** 20, outputBytes: 16 * 2 ** 20 };
  const sizes = fillsUp ? {} : { budgetBytes: 32 * 2 ** 20, valueBytesMax: 65_536 };
  await using served = await serveAny(1, { shards: 1, bounds, ...sizes });
  const node = served.nodes[0] ?? expect.fail('no node');
  const commits = served.commits[0] ?? expect.fail('no node');
  await using stack = new AsyncDisposableStack();
  const connect = async () => {
    const client = stack.use(await RawClient.connect(served.ports[0] ?? 0));
    await runCommand(client, 'PING');
    return client;
  };
  const other = await connect();
  const all = await Promise.all(Array.from({ length: clients }, connect));
  commits.setReplicated(0, true);
  for (const step of [...steps, [encode(['QUIT'])]]) {
    for (const client of all) client.send(Buffer.concat(step));
    for (let turn = 0; turn < 20; turn++) await runCommand(other, 'PING');
  }
  if (fillsUp) node.engine.allocateBuffer = () => 0;
  while (!commits.setReplicated(0, false));
  const replies = await Promise.all(all.map((client) => client.rest()));
  const counts = new Set(replies.map((text) => text.split('\n').length - 1));
  expect([...counts]).to.deep.equal([steps.flat().length + 1]);
}

describe('many pipelines that are read ahead', () => {
  const set = encode(['SET', 'key', 'x'.repeat(2100)]);
  const select = encode(['SELECT', '0']);

  it('keep their connections if long reads follow short ones', async () => {
    await expectAllServed({ clients: 100, steps: [[set], [select], Array(40).fill(set)] });
  });

  it('keep their connections if the node fills up meanwhile', async () => {
    const steps = [[set], [set, select, ...Array(130).fill(set)]];
    await expectAllServed({ clients: 12, steps, fillsUp: true });
  });
});

describe('the longest read-ahead', () => {
  it('fits into the input window of the engine, so that it can also run from the heap', () => {
    expect(readAheadBytesMax + limits.inputBytes).to.be.at.most(engineLimits.inputWindowBytes);
  });
});
