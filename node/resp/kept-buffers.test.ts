import { setImmediate } from 'node:timers/promises';
import { expect } from 'chai';
import { describe, it } from 'mocha';
import { collectGarbage } from '../runtime/process-memory.ts';
import { RawClient } from '../server/testing/raw-client.ts';
import { serveAny } from '../server/testing/serve-any.ts';

/** Uses up the pool of short buffers, as other clients do. Returns the next pool. */
function beginPool(): WeakRef<ArrayBufferLike> {
  const last = Buffer.allocUnsafe(1).buffer;
  for (;;) {
    const { buffer } = Buffer.allocUnsafe(256);
    if (buffer !== last) return new WeakRef(buffer);
  }
}

describe('a client that waits keeps no pool of buffers alive', () => {
  const clients = 20;
  for (const commands of [
    ['WATCH a'],
    ['WATCHVERSION a 1'],
    ['MULTI', 'SET a b'],
    ['BLPOP a 0'],
    ['XREAD BLOCK 0 STREAMS a $'],
    ['WAIT 5 0'],
  ]) {
    it(`after ${commands.join(', ')}`, async () => {
      await using served = await serveAny(1, {});
      await using stack = new AsyncDisposableStack();
      const connect = async () => stack.use(await RawClient.connect(served.ports[0] ?? 0));
      const other = await connect();
      const pools: WeakRef<ArrayBufferLike>[] = [];
      for (let index = 0; index < clients; index++) {
        const client = await connect();
        await client.expect(['PING'], '+PONG\r\n');
        // A reply would keep the pool alive in the client.
        client.socket.pause();
        pools.push(beginPool());
        for (const command of commands) client.command(...command.split(' '));
        for (let turn = 0; turn < 3; turn++) await other.expect(['PING'], '+PONG\r\n');
        beginPool();
      }
      await setImmediate();
      collectGarbage();
      expect(pools.filter((pool) => pool.deref() !== undefined).length).to.be.below(clients / 2);
    });
  }
});
