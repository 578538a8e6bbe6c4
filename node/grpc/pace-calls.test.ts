import { once } from 'node:events';
import { connect } from 'node:http2';
import { type ServiceError, status } from '@grpc/grpc-js';
import {
  BatchRequest,
  type BatchResponse,
  KeyValueService,
} from '@r-db/proto/generated/rdb/v1/key_value.ts';
import { expect } from 'chai';
import { describe, it } from 'mocha';
import { ParkReason } from '../engine/types.ts';
import { serverLimits } from '../runtime/limits.ts';
import { batchSliceAppends } from './limits.ts';
import { callUnary, makeTopology, startGrpcHarness } from './testing/grpc-harness.ts';
import { headersOf } from './testing/http2-frames.ts';
import { batchOf, bytes, many, none, op } from './testing/key-value-fixture.ts';
import { MemoryEngine } from './testing/memory-engine.ts';

/** Returns the highest increase of a count in one turn of the event loop, while `work` runs. */
async function mostInOneTurn(count: () => number, work: () => Promise<unknown>): Promise<number> {
  let most = 0;
  let before = count();
  let ended = false;
  const observeTurn = (): void => {
    most = Math.max(most, count() - before);
    before = count();
    if (!ended) setImmediate(observeTurn);
  };
  observeTurn();
  await work();
  ended = true;
  return most;
}

const calls = 60;
const mostMs = serverLimits.clientTurnMs + serverLimits.laterTurnMs;

describe('gRPC calls that arrive at once', () => {
  it('share the time for clients in a turn of the event loop', async () => {
    let moves: readonly unknown[] = [];
    // Each move takes one millisecond.
    await using harness = await startGrpcHarness(new MemoryEngine({ shards: 4 }).asEngine(), {
      workMs: () => moves.length,
    });
    moves = harness.moves;
    harness.setTopology(makeTopology(4, ['test-0']));
    const { cluster } = harness;
    const request = { shard: 0, from: 'test-0', to: 'test-1' };
    const most = await mostInOneTurn(
      () => moves.length,
      () =>
        Promise.all(
          Array.from({ length: calls }, () => callUnary(cluster, cluster.moveReplica, request)),
        ),
    );
    expect(moves).to.have.length(calls);
    expect(most).to.be.at.most(mostMs);
  });

  it('run in slices after they have waited for a shard', async () => {
    const engine = new MemoryEngine({ shards: 1 });
    engine.leadAll();
    engine.parkedOnce.add(0);
    // Each append takes one millisecond.
    const workMs = (): number => engine.executed.length;
    await using harness = await startGrpcHarness(engine.asEngine(), { workMs });
    const { keyValue } = harness;
    const append = op({ $case: 'append', value: { key: bytes('a'), value: bytes('x'), ...none } });
    const request = batchOf({ operations: many(200, append) });
    const most = await mostInOneTurn(workMs, () => callUnary(keyValue, keyValue.batch, request));
    expect(engine.executed).to.have.length(200);
    expect(most).to.be.at.most(mostMs + 2 * batchSliceAppends);
  });

  for (const [waitedMs, overtimeMs] of [
    [0, 0],
    [serverLimits.overdueMs, serverLimits.overtimeMs],
  ] as const) {
    it(`get ${overtimeMs} ms more in a turn after a wait of ${waitedMs} ms for their shard`, async () => {
      const engine = new MemoryEngine({ shards: 1 });
      engine.leadAll();
      engine.parked.set(0, ParkReason.Frozen);
      const change = Promise.withResolvers<void>();
      let waiters = 0;
      engine.waitForShard = () => {
        if (++waiters === calls) {
          engine.unpark(0);
          change.resolve();
        }
        return change.promise;
      };
      // Each append takes one millisecond.
      const workMs = (): number => 1 + engine.executed.length + (waiters < calls ? 0 : waitedMs);
      await using harness = await startGrpcHarness(engine.asEngine(), {
        workMs,
        monotonicMs: workMs,
      });
      const { keyValue } = harness;
      const append = op({
        $case: 'append',
        value: { key: bytes('a'), value: bytes('x'), ...none },
      });
      const request = batchOf({ operations: [append] });
      const most = await mostInOneTurn(
        () => engine.executed.length,
        () =>
          Promise.all(
            Array.from({ length: calls }, () => callUnary(keyValue, keyValue.batch, request)),
          ),
      );
      expect(engine.executed.length).to.equal(calls);
      expect(most).to.be.within(overtimeMs, overtimeMs + mostMs);
    });
  }

  it('get a shard whose next batch is always sealed in the turn of the commit', async () => {
    const engine = new MemoryEngine({ shards: 1 });
    engine.leadAll();
    engine.parked.set(0, ParkReason.Frozen);
    let nowMs = 1;
    await using harness = await startGrpcHarness(engine.asEngine(), { monotonicMs: () => nowMs });
    const { batches, keyValue } = harness;
    const append = op({ $case: 'append', value: { key: bytes('a'), value: bytes('x'), ...none } });
    const answer = callUnary(keyValue, keyValue.batch, batchOf({ operations: [append] }));
    for (const batch of [1, 2]) {
      await engine.waiting(0);
      nowMs += serverLimits.overdueMs;
      setImmediate(() => engine.parked.set(0, ParkReason.Frozen));
      engine.unpark(0);
      batches.resolve(0, batch, 'committed');
    }
    await new Promise(setImmediate);
    const executed = [...engine.executed];
    engine.unpark(0);
    await answer;
    expect(executed).to.deep.equal(['a']);
  });

  it('keep the order of a key whose shard splits between two slices', async () => {
    const engine = new MemoryEngine({ shards: 1 });
    engine.leadAll();
    engine.parkedOnce.add(0);
    const workMs = (): number => {
      if (engine.calls.length > 0 && engine.shardNumbers().length === 1) {
        engine.split(8192);
        engine.leadAll();
      }
      return engine.calls.length * mostMs;
    };
    await using harness = await startGrpcHarness(engine.asEngine(), { workMs });
    const append = op({ $case: 'append', value: { key: bytes('a'), value: bytes('x'), ...none } });
    const request = batchOf({ operations: many(batchSliceAppends + 1, append) });
    const { keyValue } = harness;
    const { results }: BatchResponse = await callUnary(keyValue, keyValue.batch, request);
    expect(results[0]?.outcome?.value).to.include({ length: 1n });
  });

  it('are not decoded in the same turn', async () => {
    const { decode } = BatchRequest;
    let decoded = 0;
    // Each request takes one millisecond.
    await using harness = await startGrpcHarness(new MemoryEngine({ shards: 4 }).asEngine(), {
      workMs: () => decoded,
    });
    const { keyValue } = harness;
    const request = BatchRequest.fromPartial({});
    BatchRequest.decode = (input, length) => {
      decoded++;
      return decode(input, length);
    };
    try {
      const most = await mostInOneTurn(
        () => decoded,
        () =>
          Promise.all(
            Array.from({ length: calls }, () => callUnary(keyValue, keyValue.batch, request)),
          ),
      );
      expect(decoded).to.equal(calls);
      expect(most).to.be.at.most(mostMs);
    } finally {
      BatchRequest.decode = decode;
    }
  });

  it('do not wait for a turn if they end without a request', async () => {
    let nowMs = 0;
    // No task ever has its turn.
    await using harness = await startGrpcHarness(new MemoryEngine({ shards: 4 }).asEngine(), {
      workMs: () => (nowMs += serverLimits.laterTurnMsMax),
    });
    const session = connect(`http://${harness.address}`);
    const call = session.request(headersOf(KeyValueService.get.path)).end();
    const [headers] = await once(call, 'response');
    session.destroy();
    expect(headers).to.include({ 'grpc-status': `${status.UNIMPLEMENTED}` });
  });

  it('can have a request that is malformed', async () => {
    await using harness = await startGrpcHarness(new MemoryEngine({ shards: 4 }).asEngine());
    const { keyValue } = harness;
    const { path, responseDeserialize } = KeyValueService.get;
    const failure = await new Promise<ServiceError | null>((resolve) => {
      const encode = (bytes: Buffer): Buffer => bytes;
      keyValue.makeUnaryRequest(path, encode, responseDeserialize, Buffer.from([0x0a, 9]), resolve);
    });
    expect(failure?.code).to.equal(status.INTERNAL);
    expect(failure?.details).to.equal('Error deserializing request');
  });
});
