import { once } from 'node:events';
import { connect, type IncomingHttpHeaders } from 'node:http2';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { status } from '@grpc/grpc-js';
import { StreamDecoder } from '@grpc/grpc-js/build/src/stream-decoder.js';
import { type Operation, StreamRequest } from '@r-db/proto/generated/rdb/v1/key_value.ts';
import { expect } from 'chai';
import { describe, it } from 'mocha';
import { ParkReason } from '../engine/types.ts';
import { startGrpcHarness } from './testing/grpc-harness.ts';
import { headersOf } from './testing/http2-frames.ts';
import { batchOf, getOf, setOf } from './testing/key-value-fixture.ts';
import { MemoryEngine } from './testing/memory-engine.ts';

function messageOf(body: Uint8Array, { flags = 0, length = body.length } = {}): Buffer {
  const head = Buffer.alloc(5, flags);
  head.writeUInt32BE(length, 1);
  return Buffer.concat([head, body]);
}

const requestOf = (...operations: Operation[]): Buffer =>
  messageOf(StreamRequest.encode({ tag: 0n, batch: batchOf({ operations }) }).finish());

async function openStream() {
  const engine = new MemoryEngine({ shards: 1 });
  engine.leadAll();
  const harness = await startGrpcHarness(engine.asEngine(), { callBytesMax: 2 ** 20 });
  const session = connect(`http://${harness.address}`);
  const stream = session.request({ ...headersOf('/rdb.v1.KeyValue/Stream'), 'grpc-encoding': 'x' });
  let code: unknown;
  for (const event of ['response', 'trailers']) {
    stream.on(event, (headers: IncomingHttpHeaders) => {
      code = headers['grpc-status'];
    });
  }
  return {
    engine,
    /** Resolves when the server has received the bytes. */
    async sendBytes(bytes: Buffer) {
      await new Promise((resolve) => stream.write(bytes, resolve));
      for (let i = 0; i < 2; i++) await new Promise((resolve) => session.ping(resolve));
    },
    /** The client leaves its side open, so the server must free the call by itself. */
    async readToEnd() {
      const decoder = new StreamDecoder(-1);
      let answers = 0;
      stream.on('data', (chunk: Buffer) => {
        answers += decoder.write(chunk).length;
      });
      if (!stream.readableEnded) await once(stream, 'end');
      while (harness.server.callBytes() > 0) await nextTurn();
      return { answers, code: Number(code) };
    },
    async [Symbol.asyncDispose]() {
      session.destroy();
      await harness[Symbol.asyncDispose]();
    },
  };
}

const causes = [
  // A compressed message counts with the largest size that it can have.
  ['has no room', messageOf(Buffer.alloc(2000), { flags: 1 }), status.RESOURCE_EXHAUSTED],
  ['is too large', messageOf(Buffer.alloc(0), { length: 2 ** 30 }), status.INVALID_ARGUMENT],
  ['has an unknown encoding', messageOf(Buffer.alloc(1), { flags: 1 }), status.UNIMPLEMENTED],
] as const;

for (const [cause, refused, code] of causes) {
  describe(`a stream with a message that ${cause}`, () => {
    it('answers each batch that runs before its status, and runs no later one', async () => {
      await using call = await openStream();
      call.engine.parked.set(0, ParkReason.Frozen);
      await call.sendBytes(requestOf(setOf('a', '1')));
      await call.sendBytes(requestOf(setOf('b', '1')));
      await call.sendBytes(Buffer.concat([refused, requestOf(setOf('c', '1'))]));
      call.engine.parked.clear();
      call.engine.wake(0);
      expect(await call.readToEnd()).to.deep.equal({ answers: 2, code });
      expect(call.engine.executed).to.deep.equal(['a', 'b']);
    });

    for (const length of [1, 300_000]) {
      it(`gets its status after an unread value of length ${length}`, async () => {
        await using call = await openStream();
        await call.sendBytes(requestOf(setOf('a', 'v'.repeat(length)), getOf('a')));
        while (call.engine.executed.length < 2) await nextTurn();
        await call.sendBytes(refused);
        expect(await call.readToEnd()).to.deep.equal({ answers: 1, code });
      });
    }
  });
}
