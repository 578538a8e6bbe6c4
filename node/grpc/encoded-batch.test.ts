import { Consistency } from '@r-db/proto/generated/rdb/v1/common.ts';
import { ErrorReason, type OperationError } from '@r-db/proto/generated/rdb/v1/errors.ts';
import {
  BatchRequest,
  BatchResponse,
  type Operation,
  SetRequest,
  type TouchRequest,
} from '@r-db/proto/generated/rdb/v1/key_value.ts';
import { keyToShard } from '@r-db/proto/slots.ts';
import { randomRuns } from '@r-db/proto/testing/random-runs.ts';
import { expect } from 'chai';
import * as fc from 'fast-check';
import { beforeEach, describe, it } from 'mocha';
import { UserDirectory } from '../access/user-directory.ts';
import type { EncodedRun } from '../engine/encoded-batches.ts';
import { attachEngine, createArena } from '../engine/engine.ts';
import type { Serving } from '../engine/shard-functions.ts';
import type { Engine } from '../engine/types.ts';
import { Batches } from '../replication/batches.ts';
import { CallMemory } from './call-memory.ts';
import { DecodedBatches } from './decoded-batches.ts';
import { runEncodedBatch } from './encoded-batch.ts';
import { type GrpcContext, WaitingOperations } from './grpc-context.ts';

const MiB = 1024 * 1024;
const shardCount = 4;
const nowMs = 1_800_000_000_000;
const leader: Serving = {
  role: 'leader',
  epoch: 1,
  generation: 7,
  readUntilMs: Number.POSITIVE_INFINITY,
  writable: true,
};

/** A node that answers batches. */
class Node {
  readonly engine: Engine;
  readonly batches: Batches;
  /** What the engine did of each batch; undefined: JavaScript decoded it. */
  readonly runs: (EncodedRun | undefined)[] = [];
  /** How often a batch let other clients run. */
  turns = 0;
  readonly decoded = new DecodedBatches({
    memory: new CallMemory({ bytesMax: 64 * MiB, monotonicMs: () => 0 }),
    time: { isOver: false, runLater: setImmediate },
  });
  readonly #context: GrpcContext;

  /** `heapStart`: the lowest address of the data. `isBusy`: the time for clients is always over. */
  constructor({
    decodesInEngine,
    heapStart = 0,
    isBusy = false,
  }: {
    decodesInEngine: boolean;
    heapStart?: number;
    isBusy?: boolean;
  }) {
    const arena = createArena({
      heapStart,
      reservedBytes: heapStart + 64 * MiB,
      budgetBytes: 48 * MiB,
      threads: 1,
      shards: shardCount,
      hashSeed: 5n,
      keyBytesMax: 1000,
      valueBytesMax: MiB,
    });
    const engine = attachEngine(arena, 0);
    for (let shard = 0; shard < shardCount; shard++) {
      engine.createShard(shard);
      engine.publish(shard, leader);
    }
    const run = engine.encodedBatch.bind(engine);
    engine.encodedBatch = (...given) => {
      this.runs.push(decodesInEngine ? run(...given) : undefined);
      return this.runs.at(-1);
    };
    this.engine = engine;
    this.batches = new Batches({ engine, onGathered: () => undefined });
    const context: Partial<GrpcContext> = {
      engine,
      batches: this.batches,
      clock: { nowMs: () => nowMs, monotonicMs: () => 0 },
      time: {
        isOver: isBusy,
        nextTurn: async () => {
          this.turns++;
          await new Promise(setImmediate);
        },
        runWoken: (_sinceMs, task) => task(),
        runLater: (task) => void setImmediate(task),
      } as GrpcContext['time'],
      topology: { current: () => undefined, subscribe: () => () => undefined },
      memory: {
        hasRoom: true,
        canEncode: () => true,
        countRead: () => undefined,
        releaseRead: () => undefined,
      },
      decoded: this.decoded,
      parking: new WaitingOperations({ operationsMax: 10_000, bytesMax: MiB }),
      otherLeader: () => undefined,
      sessions: () => undefined,
      isReplicated: () => false,
    };
    this.#context = context as GrpcContext;
  }

  /** Returns the encoded answer, or the error of the whole batch. */
  async answer(request: Uint8Array, deadlineMs = 0): Promise<Buffer | OperationError | string> {
    const user = new UserDirectory().guest;
    const patience = { deadlineMs, cancelled: () => false, user };
    try {
      const answer = await runEncodedBatch(this.#context, request, patience);
      return answer instanceof Uint8Array ? Buffer.from(answer) : answer;
    } catch (error) {
      return String(error);
    }
  }

  /** As `answer`, but all shards are replicated. Each of their batches is in flight for one turn of the event loop. */
  async answerReplicated(request: Uint8Array): ReturnType<Node['answer']> {
    const { engine, batches } = this;
    const shards = Array.from({ length: shardCount }, (_, shard) => shard);
    for (const shard of shards) engine.setReplicated(shard, true);
    let isAnswered = false;
    const answer = this.answer(request, 60_000).finally(() => (isAnswered = true));
    while (!isAnswered) {
      await new Promise(setImmediate);
      const sealed = shards.filter((shard) => typeof engine.seal(shard) === 'object');
      await new Promise(setImmediate);
      for (const shard of sealed) {
        const batch = engine.batchNumber(shard);
        engine.commit(shard);
        batches.resolve(shard, batch, 'committed');
      }
    }
    return await answer;
  }
}

describe('encoded batches', () => {
  let node: Node;
  let other: Node;
  beforeEach(() => {
    node = new Node({ decodesInEngine: true });
    other = new Node({ decodesInEngine: false });
  });

  it('refuse only operations that were not executed, if there is no room to decode them', async () => {
    const key = Buffer.from('k');
    const set = { request: { $case: 'set', value: { key, value: key } } } as const;
    const failing = { request: { $case: 'increment', value: { key } } } as const;
    const request = BatchRequest.encode(
      BatchRequest.fromPartial({ operations: [set, failing, set] }),
    ).finish();
    for (const one of [node, other]) one.decoded.countOperations(1e6);
    const reason = ErrorReason.OVERLOADED;
    expect(await other.answer(request)).to.include({ reason });
    const { results } = BatchResponse.decode((await node.answer(request)) as Buffer);
    expect(results.map(({ outcome }) => outcome?.$case)).to.deep.equal(['set', 'error', 'error']);
    expect(results[2]?.outcome?.value).to.include({ reason });
  });

  async function expectSameAnswer(request: Uint8Array): Promise<void> {
    expect(await node.answer(request)).to.deep.equal(await other.answer(request));
  }

  it('get the same answers from the engine and from JavaScript', async () => {
    // Some operations fail because of the state of their shard.
    for (const { engine } of [node, other]) {
      engine.publish(keyToShard('elsewhere', shardCount), { role: 'elsewhere' });
    }
    const batch = fc.record({
      operations: fc.array(anyOperation, { maxLength: 40 }),
      consistency: fc.constantFrom(0, 0, 0, Consistency.LINEARIZABLE, Consistency.ANY_REPLICA),
    });
    await fc.assert(
      fc.property(batch, async (made) => {
        await expectSameAnswer(BatchRequest.encode({ ...made, requestId: undefined }).finish());
      }),
      { numRuns: randomRuns(2000) },
    );
    const begun = node.runs.filter((run) => run !== undefined && run.consumed > 0);
    expect(begun.length).to.be.greaterThan(0);
  });

  for (const decodesInEngine of [true, false]) {
    for (const isBusy of [false, true]) {
      const where = `in ${decodesInEngine ? 'the engine' : 'JavaScript'}${isBusy ? ' of a busy node' : ''}`;
      it(`read their own uncommitted writes, if they are decoded ${where}`, async () => {
        const replicated = new Node({ decodesInEngine, isBusy });
        const expectSame = async (operations: Operation[]): Promise<void> => {
          const request = encode(operations);
          const expected = await other.answer(request);
          expect(await replicated.answerReplicated(request)).to.deep.equal(expected);
        };
        // Each of these needs several calls of the engine.
        await expectSame([setOf('a', 'y'.repeat(100_000)), getOf('a')]);
        await expectSame([setOf('b', 'new'), ...Array.from({ length: 40 }, () => getOf('b'))]);
        await expectSame([...Array.from({ length: 8 }, () => appendTo('c')), getOf('c')]);
        await fc.assert(fc.property(fc.array(anyOperation, { maxLength: 40 }), expectSame), {
          numRuns: randomRuns(400),
        });
      });
    }
  }

  it('get the same answers if they are damaged', async () => {
    const damages = fc.array(fc.tuple(fc.nat(), fc.nat(255)), { minLength: 1, maxLength: 3 });
    await fc.assert(
      fc.property(
        fc.array(anyOperation, { minLength: 1, maxLength: 4 }),
        damages,
        async (operations, bytes) => {
          const request = encode(operations);
          for (const [at, byte] of bytes) request[at % request.length] = byte;
          await expectSameAnswer(request);
        },
      ),
      { numRuns: randomRuns(8000) },
    );
  });

  it('are executed by the engine if they have ordinary reads and writes', async () => {
    const keys = Array.from({ length: 1000 }, (_, index) => `key:${index}`);
    for (const operations of [keys.map((key) => setOf(key, `value of ${key}`)), keys.map(getOf)]) {
      const request = encode(operations);
      await expectSameAnswer(request);
      expect(node.runs.at(-1)?.consumed).to.equal(request.length);
    }
  });

  it('end in the engine at a long value, and continue behind it', async () => {
    const long = 'x'.repeat(100_000);
    await expectSameAnswer(encode([setOf('long', long), setOf('short', 'y')]));
    const request = encode([getOf('short'), getOf('long'), setOf('short', 'z'), getOf('short')]);
    await expectSameAnswer(request);
    expect(node.runs.at(-1)?.consumed).to.equal(encode([getOf('short')]).length);
  });

  it('let other clients run between appends, which copy the whole value', async () => {
    const busy = new Node({ decodesInEngine: false, isBusy: true });
    await busy.answer(encode(Array.from({ length: 100 }, () => appendTo('key'))));
    expect(busy.turns).to.be.at.least(25);
  });

  it('free a long value after they returned it, also above 4 GiB', async () => {
    for (const heapStart of [0, 2 ** 32]) {
      const one = new Node({ decodesInEngine: true, heapStart });
      const before = one.engine.memoryStatistics().records;
      for (const operation of [
        setOf('long', 'x'.repeat(100_000)),
        getOf('long'),
        deleteOf('long'),
      ]) {
        await one.answer(encode([operation]));
      }
      expect(one.engine.memoryStatistics().records, `heap at ${heapStart}`).to.equal(before);
    }
  });

  it('return values of many megabytes only up to the limit of an answer', async () => {
    await expectSameAnswer(encode([setOf('key', 'x'.repeat(60_000))]));
    await expectSameAnswer(encode(Array.from({ length: 100 }, () => getOf('key'))));
  });

  it('report an unknown outcome only for the shard that was not committed', async () => {
    const [lost, kept] = ['a', 'b'];
    const [lostShard, keptShard] = [lost, kept].map((key) => keyToShard(key, shardCount));
    expect(lostShard).not.to.equal(keptShard);
    for (const shard of [lostShard, keptShard]) node.engine.setReplicated(shard ?? 0, true);
    const answer = node.answer(encode([setOf(lost, '1'), setOf(kept, '2'), getOf('c')]), 60_000);
    node.batches.resolve(keptShard ?? 0, node.engine.batchNumber(keptShard ?? 0), 'committed');
    node.batches.resolve(lostShard ?? 0, node.engine.batchNumber(lostShard ?? 0), 'unknown');
    const { results } = BatchResponse.decode((await answer) as Buffer);
    const [first, second, third] = results.map(({ outcome }) => outcome);
    expect(first?.$case === 'error' && first.value.reason).to.equal(ErrorReason.OUTCOME_UNKNOWN);
    expect([second?.$case, third?.$case]).to.deep.equal(['set', 'get']);
  });
});

const common = { requestId: undefined };
const name = fc
  .constantFrom('a', 'b', 'c', 'd', 'e{a}', 'f', 'g', '', 'elsewhere', 'x'.repeat(1001))
  .map((text) => Buffer.from(text));
const value = fc
  .oneof(
    { weight: 5, arbitrary: fc.constantFrom('', '1', '-7', '9223372036854775807', 'text') },
    { weight: 5, arbitrary: fc.string({ maxLength: 300 }) },
    { weight: 1, arbitrary: fc.constant('y'.repeat(70_000)) },
  )
  .map((text) => Buffer.from(text));
const time = fc.constantFrom(-1n, 0n, 1n, 1000n, BigInt(nowMs + 5000), 2n ** 53n, 2n ** 63n - 1n);
const expiry = fc.oneof(
  fc.constant(undefined),
  fc.record({ $case: fc.constantFrom('expireAfterMs', 'expireAtMs'), value: time }),
);

/** Operations on few keys, so that they affect each other. Some are invalid. */
const anyOperation: fc.Arbitrary<Operation> = fc
  .oneof(
    fc.record({ key: name, consistency: fc.constantFrom(0, 0, 0, 0, 1, 2, 3) }).map((request) => ({
      $case: 'get' as const,
      value: request as { key: Buffer; consistency: Consistency },
    })),
    fc
      .record({
        key: name,
        value,
        condition: fc.constantFrom(0, 0, 0, 1, 2, 3),
        expiry: fc.oneof(
          expiry,
          fc.boolean().map((kept) => ({ $case: 'keepExpiry', value: kept })),
        ),
        ifVersion: fc.constantFrom(undefined, undefined, undefined, Buffer.alloc(12)),
      })
      .map((request) => ({
        $case: 'set' as const,
        value: { ...common, ...request } as SetRequest,
      })),
    name.map((key) => ({ $case: 'delete' as const, value: { ...common, key } })),
    fc
      .record({ key: name, by: fc.option(fc.bigInt(-(2n ** 63n), 2n ** 63n - 1n)) })
      .map(({ key, by }) => ({
        $case: 'increment' as const,
        value: { ...common, key, by: by ?? undefined },
      })),
    fc
      .record({ key: name, value })
      .map((request) => ({ $case: 'append' as const, value: { ...common, ...request } })),
    fc
      .record({
        key: name,
        expiry: fc.oneof(
          expiry,
          fc.boolean().map((removed) => ({ $case: 'removeExpiry', value: removed })),
        ),
      })
      .map((request) => ({
        $case: 'touch' as const,
        value: { ...common, ...request } as TouchRequest,
      })),
    { weight: 1, arbitrary: fc.constant(undefined) },
  )
  .map((request) => ({ request }));

function encode(operations: Operation[]): Uint8Array {
  return BatchRequest.encode({ operations, consistency: 0, requestId: undefined }).finish();
}

function getOf(key: string): Operation {
  return { request: { $case: 'get', value: { key: Buffer.from(key), consistency: 0 } } };
}

function setOf(key: string, text: string): Operation {
  const request = SetRequest.fromPartial({ key: Buffer.from(key), value: Buffer.from(text) });
  return { request: { $case: 'set', value: request } };
}

function appendTo(key: string): Operation {
  const request = { key: Buffer.from(key), value: Buffer.from('x'), requestId: undefined };
  return { request: { $case: 'append', value: request } };
}

function deleteOf(key: string): Operation {
  const request = { key: Buffer.from(key), ifVersion: undefined, requestId: undefined };
  return { request: { $case: 'delete', value: request } };
}
