import { readSync } from 'node:fs';
import { connect } from 'node:net';
import { setTimeout as wait } from 'node:timers/promises';
import { expect } from 'chai';
import { describe, it } from 'mocha';
import { serverLimits } from '../runtime/limits.ts';
import { readRawReply, runCommand } from '../server/testing/expect-replies.ts';
import { encode, RawClient } from '../server/testing/raw-client.ts';
import { serveResp } from '../server/testing/serve-resp.ts';

const element = 'e'.repeat(10_000);

async function hasMemoryFor(client: RawClient, ...command: string[]): Promise<boolean> {
  client.command(...command);
  return !(await readRawReply(client)).startsWith('-OOM');
}

for (const lines of [['LRANGE list 0 49'], ['MULTI', 'LRANGE list 0 19', 'EXEC']]) {
  describe(`unread replies to ${lines.join(', ')}`, () => {
    it('lose their clients only when they take the memory for removals', async () => {
      await using served = await serveResp({ budgetBytes: 64 * 2 ** 20, valueBytesMax: 2 ** 21 });
      await using client = await RawClient.connect(served.port);
      await using stalled = new AsyncDisposableStack();
      for (let count = 0; count < 50; count++) await runCommand(client, 'RPUSH', 'list', element);
      await runCommand(client, 'RPUSH', 'jobs', ...Array(5_000).fill('j'.repeat(100)));
      for (let key = 0; await hasMemoryFor(client, 'SET', `key${key}`, element);) key++;
      const commands = Buffer.concat(lines.map((line) => encode(line.split(' '))));
      const addStalledClient = async (): Promise<void> => {
        const reader = await RawClient.connect(served.port);
        stalled.defer(() => void reader.socket.destroy());
        reader.socket.pause();
        reader.send(Buffer.concat(Array(100).fill(commands)));
      };

      await addStalledClient();
      await wait(2 * serverLimits.readerSilenceMs);
      expect(served.statistics.sum('slowConsumers')).to.equal(0);

      await Promise.all(Array.from({ length: 30 }, addStalledClient));
      while (served.statistics.sum('slowConsumers') === 0) await wait(20);
      while (!(await hasMemoryFor(client, 'LPOP', 'jobs'))) await wait(20);
    }).timeout(serverLimits.slowConsumerMs - 5_000);
  });
}

describe('a reader of a long reply on a full node', () => {
  it('keeps its connection if the thread of the node stalls', async () => {
    await using served = await serveResp({ budgetBytes: 2 ** 27, valueBytesMax: 2 ** 24 });
    await using client = await RawClient.connect(served.port);
    await runCommand(client, 'SET', 'long', 'v'.repeat(2 ** 24));
    using cleanup = new DisposableStack();
    const reader = connect(served.port, '127.0.0.1').pause();
    cleanup.defer(() => void reader.destroy());
    reader.write(encode(['GET', 'long']));
    await wait(serverLimits.tickMs);
    await runCommand(client, 'PING');

    // The client reads all that the kernel has, but the thread can't send more.
    const { fd } = Reflect.get(reader, '_handle') as { fd: number };
    expect(() => {
      while (readSync(fd, Buffer.alloc(2 ** 20)) > 0);
    }).to.throw('EAGAIN');
    Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, serverLimits.readerSilenceMs);
    const memory = served.engine.memoryStatistics();
    served.engine.memoryStatistics = () => ({ ...memory, used: 2 * memory.budget });
    reader.resume();
    await wait(serverLimits.tickMs);
    expect(served.statistics.sum('slowConsumers')).to.equal(0);
  });
});
