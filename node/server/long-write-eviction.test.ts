import { setImmediate as nextTurn } from 'node:timers/promises';
import { expect } from 'chai';
import { afterEach, beforeEach, describe, it } from 'mocha';
import { type Engine, ParkReason } from '../engine/types.ts';
import { serverLimits } from '../runtime/limits.ts';
import { Evictor } from './evictor.ts';
import { Sweeper } from './sweeper.ts';
import { RawClient } from './testing/raw-client.ts';
import { serveAny } from './testing/serve-any.ts';

const options = { shards: 2, budgetBytes: 32 << 20, valueBytesMax: 4 << 20 };
const longBytes = 3_000_000;

/** The tag belongs to shard 1. */
function setValue(engine: Engine, key: number, bytes: number) {
  const write = { kind: 'set', key: Buffer.from(`{a}${key}`), value: Buffer.alloc(bytes) } as const;
  return engine.batch([write], Date.now(), 1)[0];
}

function fillCache(engine: Engine): void {
  for (let key = 0; setValue(engine, key, 100_000)?.status === 'ok'; key++);
  engine.setEvictionPolicy('EvictLRU', 1 << 20);
}

describe('a long write whose copy has no room in a full cache', () => {
  it('waits for eviction on the port any', async () => {
    await using served = await serveAny(2, options);
    const { engine, services, statistics } = served.nodes[1] ?? expect.fail('no node');
    fillCache(engine);
    await using client = await RawClient.connect(served.ports[0] ?? 0);
    const reply = client.command('SET', '{a}', 'v'.repeat(longBytes)).line();
    while (statistics.sum('parked') === 0) {
      expect(await Promise.race([reply, nextTurn()])).to.equal(undefined);
    }
    const followerMemory = () => [];
    const evictor = new Evictor({ ...services, engine, policy: 'EvictLRU', followerMemory });
    const sweeper = new Sweeper({ ...services, engine, thread: 0, threads: 1 });
    await using stack = new AsyncDisposableStack();
    for (const one of [evictor, sweeper]) stack.defer(() => one.stop());
    expect(await reply).to.equal('+OK');
  });

  it('waits at its own shard as an operation of gRPC, unless nothing is evicted', async () => {
    await using served = await serveAny(1, options);
    const { engine } = served.nodes[0] ?? expect.fail('no node');
    fillCache(engine);
    const parked = { status: 'park', shard: 1, reason: ParkReason.Memory };
    expect(setValue(engine, 0, longBytes)).to.deep.equal(parked);
    engine.setEvictionPolicy('Refuse', 0);
    expect(setValue(engine, 0, longBytes)?.status).to.equal('out-of-memory');
  });
});

for (const port of ['any', 'cluster']) {
  describe(`a large command that waits for eviction on the port ${port}`, () => {
    const { costlyRetryMs } = serverLimits;
    beforeEach(() => Object.assign(serverLimits, { costlyRetryMs: 60_000 }));
    afterEach(() => Object.assign(serverLimits, { costlyRetryMs }));

    /** Parks a transaction of 4 MB on a node with 3 MB of free memory. */
    async function parkTransaction(stack: AsyncDisposableStack) {
      const served = stack.use(await serveAny(1, options));
      const node = served.nodes[0] ?? expect.fail('no node');
      const connect = () => RawClient.connect(port === 'any' ? (served.ports[0] ?? 0) : node.port);
      const [client, other] = [stack.use(await connect()), stack.use(await connect())];
      const room = node.engine.allocateBuffer(longBytes);
      fillCache(node.engine);
      node.engine.freeBuffer(room);
      await client.command('MULTI').line();
      for (const key of 'abcd') await client.command('SETRANGE', `{a}${key}`, '999999', 'x').line();
      const reply = client.command('EXEC').line();
      while (node.statistics.sum('parked') === 0) {
        expect(await Promise.race([reply, nextTurn()])).to.equal(undefined);
      }
      const writeAndWake = async (): Promise<void> => {
        for (let round = 0; round < 10; round++) {
          node.lead(1, true);
          expect(await other.command('SET', '{a}small', 'v').line()).to.equal('+OK');
        }
      };
      return { ...node, reply, writeAndWake };
    }

    it('only runs again when there is room, while small writes go on', async () => {
      await using stack = new AsyncDisposableStack();
      const { engine, services, statistics, reply, writeAndWake } = await parkTransaction(stack);
      await writeAndWake();
      expect(statistics.sum('parkedTotal')).to.equal(1);
      const followerMemory = () => [];
      const evictor = new Evictor({ ...services, engine, policy: 'EvictLRU', followerMemory });
      const sweeper = new Sweeper({ ...services, engine, thread: 0, threads: 1 });
      for (const one of [evictor, sweeper]) stack.defer(() => one.stop());
      expect(await reply).to.equal('*4');
    });

    it('runs again after some time, and stops waiting if nothing is evicted', async () => {
      Object.assign(serverLimits, { costlyRetryMs: 0 });
      await using stack = new AsyncDisposableStack();
      const { engine, statistics, reply, writeAndWake } = await parkTransaction(stack);
      Object.assign(serverLimits, { costlyRetryMs: 60_000 });
      await writeAndWake();
      expect(statistics.sum('parkedTotal')).to.equal(2);
      engine.setEvictionPolicy('Refuse', 0);
      await writeAndWake();
      expect(await reply).to.contain('OOM');
      expect(statistics.sum('parkTimeouts')).to.equal(0);
    });
  });
}
