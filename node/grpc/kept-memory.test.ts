import { once } from 'node:events';
import { connect, constants } from 'node:http2';
import { connect as connectTcp } from 'node:net';
import { setImmediate as nextTurn, setTimeout as pause } from 'node:timers/promises';
import {
  BatchRequest,
  type BatchResponse,
  GetRequest,
  ScanRequest,
  SetRequest,
} from '@r-db/proto/generated/rdb/v1/key_value.ts';
import { expect } from 'chai';
import { describe, it } from 'mocha';
import { ParkReason } from '../engine/types.ts';
import { observeProcessMemory } from '../runtime/process-memory.ts';
import { CallMemory } from './call-memory.ts';
import { writeMessage } from './calls.ts';
import { clientPatienceMs, droppedAnswerMs, measuredCalls } from './limits.ts';
import { callUnary, type GrpcHarness, startGrpcHarness } from './testing/grpc-harness.ts';
import { beginCall, frame, headersOf } from './testing/http2-frames.ts';
import { MemoryEngine } from './testing/memory-engine.ts';

const MiB = 2 ** 20;
const key = Buffer.from('k');
const noSpare = { canGrow: () => false, keepReserve: () => false, prepareCopy: () => {} };
const readsOf = (count: number) =>
  BatchRequest.fromPartial({
    operations: Array(count).fill({ request: { $case: 'get', value: { key } } }),
  });

function withLength(message: Uint8Array): Buffer {
  const bytes = Buffer.concat([Buffer.alloc(5), message]);
  bytes.writeUInt32BE(message.length, 1);
  return bytes;
}

async function startNode(options: Parameters<typeof startGrpcHarness>[1] = {}) {
  const engine = new MemoryEngine({ shards: 1 });
  engine.leadAll();
  const harness = await startGrpcHarness(engine.asEngine(), options);
  const session = connect(`http://${harness.address}`);
  await once(session, 'connect');
  return {
    ...harness,
    engine,
    openCall: (method: string) => session.request(headersOf(`/rdb.v1.KeyValue/${method}`)),
    awaitFrames: async () => {
      for (let turn = 0; turn < 5; turn++) await new Promise((done) => session.ping(done));
    },
    [Symbol.asyncDispose]: async () => {
      session.destroy();
      await harness[Symbol.asyncDispose]();
    },
  };
}

/** Requests a value of 16 MiB on a new connection, and reads nothing. */
async function fillSocket({ keyValue, server }: Pick<GrpcHarness, 'keyValue' | 'server'>) {
  const value = Buffer.alloc(16 * MiB);
  await callUnary(keyValue, keyValue.set, SetRequest.fromPartial({ key, value }));
  while (server.callBytes() !== 0) await nextTurn();
  const socket = connectTcp(server.port, '127.0.0.1').on('error', () => undefined);
  const get = withLength(GetRequest.encode(GetRequest.fromPartial({ key })).finish());
  socket.write(beginCall('/rdb.v1.KeyValue/Get'));
  // Both windows of HTTP/2 get 1 GiB.
  socket.write(frame('settings', Buffer.from('000440000000', 'hex')));
  socket.write(frame('window', Buffer.from('40000000', 'hex')));
  socket.write(frame('data', get, { endsCall: true }));
  // The answer has reached the socket when its first bytes arrive.
  while (socket.readableLength < 1024) await nextTurn();
  expect(server.callBytes()).to.be.above(16 * MiB);
  return {
    /** Resolves when the call has ended, and its answer counts again. */
    cancelCall: async () => {
      socket.write(frame('reset', Buffer.from([0, 0, 0, constants.NGHTTP2_CANCEL])));
      while (server.callBytes() !== 0) await nextTurn();
      while (server.callBytes() < 16 * MiB) await pause(5);
    },
    [Symbol.dispose]: () => socket.destroy(),
  };
}

describe('the memory that a gRPC client makes a node keep', () => {
  it('includes decoded operations, and further batches wait for room', async () => {
    await using node = await startNode({ callBytesMax: 2 * MiB });
    const { engine, keyValue, server } = node;
    engine.parked.set(0, ParkReason.Busy);
    const answers = Array.from({ length: 10 }, () =>
      callUnary(keyValue, keyValue.batch, readsOf(1000)),
    );
    // A short batch passes the others.
    await callUnary(keyValue, keyValue.batch, readsOf(0));
    while (engine.calls.length === 0) await nextTurn();
    const bytes = server.callBytes();
    engine.parked.clear();
    engine.wake(0);
    const results = (await Promise.all(answers)).flatMap(
      (answer) => (answer as BatchResponse).results,
    );
    expect(bytes).to.be.within(MiB, 2 * MiB);
    expect(results.filter(({ outcome }) => outcome?.$case === 'get')).to.have.length(10_000);
    while (server.callBytes() !== 0) await nextTurn();
  });

  it('does not grow by a value that the process has no memory to encode', async () => {
    await using node = await startNode({ spare: noSpare });
    const { keyValue } = node;
    await callUnary(keyValue, keyValue.set, SetRequest.fromPartial({ key, value: key }));
    const read = callUnary(keyValue, keyValue.get, GetRequest.fromPartial({ key }));
    expect(await read.then(String, String)).to.contain('RESOURCE_EXHAUSTED');
    const pages = keyValue.scan(ScanRequest.fromPartial({})).toArray();
    expect(await pages.then(String, String)).to.contain('RESOURCE_EXHAUSTED');
  });

  it('is limited to a few calls while the process is full', () => {
    const memory = new CallMemory({ bytesMax: 100 * MiB, monotonicMs: () => 0, spare: noSpare });
    const call = { waitsForClient: () => false, cutOff: () => {} };
    const shares = Array.from({ length: 1000 }, () => {
      memory.countStream();
      return memory.openCall(0, call);
    });
    expect(shares.filter(Boolean)).to.have.length(measuredCalls);
  });

  it('is also measured after streams that never become calls', async () => {
    let measurements = 0;
    await using node = await startNode({
      spare: { ...noSpare, keepReserve: () => ++measurements > 0 },
    });
    for (let count = 0; count < measuredCalls; count++) {
      await once(node.openCall('Unknown').end().resume(), 'close');
    }
    expect(measurements).to.equal(1);
  });

  it('includes the objects of a stream', async () => {
    await using node = await startNode();
    node.openCall('Stream');
    await node.awaitFrames();
    expect(node.server.callBytes()).to.be.above(16_000);
  });

  it('includes a cancelled request that still waits', async () => {
    await using node = await startNode();
    const shard = Promise.withResolvers<never>();
    node.engine.parked.set(0, ParkReason.Busy);
    node.engine.waitForShard = () => shard.promise;
    const request = SetRequest.fromPartial({ key, value: Buffer.alloc(MiB) });
    const call = node.openCall('Set').end(withLength(SetRequest.encode(request).finish()));
    while (node.engine.calls.length === 0) await nextTurn();
    call.destroy();
    await node.awaitFrames();
    expect(node.server.callBytes()).to.be.above(MiB);
    shard.resolve(undefined as never);
    while (node.server.callBytes() !== 0) await nextTurn();
  });

  it('includes an answer in a full socket, until the node closes the connection', async () => {
    let nowMs = 0;
    await using node = await startNode({ monotonicMs: () => nowMs });
    const { server } = node;
    using _socket = await fillSocket(node);
    const connections = server.connections();
    nowMs += 100 * clientPatienceMs;
    while (server.connections() === connections) await pause(20);
    expect(server.callBytes()).to.equal(0);
  }).timeout(30_000);

  it('includes a cancelled answer in a full socket, until the node closes the connection', async () => {
    await using node = await startNode();
    using socket = await fillSocket(node);
    const connections = node.server.connections();
    await socket.cancelCall();
    while (node.server.connections() === connections) await pause(20);
    expect(node.server.callBytes()).to.equal(0);
  }).timeout(30_000);

  for (const isCancelled of [false, true]) {
    it(`omits ${isCancelled ? 'a cancelled' : 'an'} answer in a full socket once its client has left`, async () => {
      await using node = await startNode();
      const { server } = node;
      let connections = 0;
      {
        using socket = await fillSocket(node);
        connections = server.connections();
        if (isCancelled) await socket.cancelCall();
      }
      while (server.connections() === connections) await nextTurn();
      await pause(2 * droppedAnswerMs);
      expect(server.callBytes()).to.equal(0);
    }).timeout(30_000);
  }

  it('does not include the objects of an unread message', async () => {
    const listeners: unknown[] = [];
    const call = {
      cancelled: false,
      write: () => {},
      off: () => {},
      once: (_: string, listener: unknown) => listeners.push(listener),
    };
    const message = new WeakRef({});
    void writeMessage(call, message.deref());
    await nextTurn();
    observeProcessMemory(0).collectGarbage();
    expect([message.deref(), listeners.length]).to.deep.equal([undefined, 2]);
  });
});
