import { once } from 'node:events';
import { type ClientHttp2Session, type ClientHttp2Stream, connect, constants } from 'node:http2';
import { gzipSync } from 'node:zlib';
import { status } from '@grpc/grpc-js';
import { GetRequest, SetRequest } from '@r-db/proto/generated/rdb/v1/key_value.ts';
import { expect } from 'chai';
import { afterEach, beforeEach, describe, it } from 'mocha';
import { callUnary, type GrpcHarness, startGrpcHarness } from './testing/grpc-harness.ts';
import { MemoryEngine } from './testing/memory-engine.ts';

const mebibyte = 2 ** 20;
const key = Buffer.from('k');

/** A call of a hostile client: it sends bytes when the test wants, and reads nothing. */
function open(session: ClientHttp2Session, method: string, headers: Record<string, string> = {}) {
  const stream = session.request({
    ':method': 'POST',
    ':path': `/rdb.v1.KeyValue/${method}`,
    'content-type': 'application/grpc',
    te: 'trailers',
    ...headers,
  });
  stream.on('error', () => undefined);
  stream.pause();
  return stream;
}

/**
 * Returns the error of a call before its client reads anything. Undefined if the call has an
 * answer.
 */
async function statusOf(stream: ClientHttp2Stream): Promise<number | undefined> {
  const cutOff = new Promise<number>((resolve) => {
    stream.once('error', () => resolve(status.RESOURCE_EXHAUSTED));
  });
  const answered = new Promise<number | undefined>((resolve) => {
    stream.once('response', (headers) => {
      const code = headers['grpc-status'];
      resolve(code === undefined ? undefined : Number(code));
    });
  });
  return await Promise.race([answered, cutOff]);
}

function frame(message: Uint8Array): Buffer {
  const header = Buffer.alloc(5);
  header.writeUInt32BE(message.length, 1);
  return Buffer.concat([header, message]);
}

describe('memory of gRPC calls', () => {
  const callBytesMax = 8 * mebibyte;
  let harness: GrpcHarness;
  let session: ClientHttp2Session;

  beforeEach(async () => {
    const engine = new MemoryEngine({ shards: 4 });
    engine.leadAll();
    harness = await startGrpcHarness(engine.asEngine(), { callBytesMax });
    session = connect(`http://${harness.address}`);
    session.on('error', () => undefined);
    await once(session, 'connect');
  });
  afterEach(async () => {
    session.destroy();
    await harness[Symbol.asyncDispose]();
  });

  it("is bounded if clients don't read their answers, and freed when they leave", async () => {
    const { keyValue, server } = harness;
    const value = Buffer.alloc(mebibyte, 'v');
    await callUnary(keyValue, keyValue.set, SetRequest.fromPartial({ key, value }));
    const message = frame(GetRequest.encode(GetRequest.fromPartial({ key })).finish());
    const streams = Array.from({ length: 50 }, () => open(session, 'Get').end(message));
    const statuses = await Promise.all(streams.map(statusOf));
    expect(statuses).to.include(status.RESOURCE_EXHAUSTED);
    expect(server.callBytes()).to.be.within(4 * mebibyte, callBytesMax + mebibyte);
    // At most 9 answers have room. The other calls were refused, or were cut off after their headers.
    while (streams.filter((stream) => stream.closed).length < 41) await new Promise(setImmediate);
    session.destroy();
    while (server.callBytes() > 100_000) await new Promise(setImmediate);
    await callUnary(keyValue, keyValue.get, GetRequest.fromPartial({ key }));
  });

  it("is bounded if clients don't finish their requests, and small calls still work", async () => {
    const { keyValue, server } = harness;
    const begun = Buffer.alloc(mebibyte);
    begun.writeUInt32BE(8 * mebibyte, 1);
    const streams = Array.from({ length: 30 }, () => open(session, 'Set'));
    for (const stream of streams) stream.write(begun);
    await Promise.race(streams.map(statusOf));
    expect(server.callBytes()).to.be.at.most(callBytesMax);
    expect(server.callBytes()).to.be.above(callBytesMax / 2);
    // Silent calls are cut off in favour of active ones.
    const value = Buffer.alloc(2 * mebibyte, 'v');
    for (let isTaken = false; !isTaken;) {
      isTaken = await callUnary(
        keyValue,
        keyValue.set,
        SetRequest.fromPartial({ key, value }),
      ).then(
        () => true,
        ({ code }) => code !== status.RESOURCE_EXHAUSTED,
      );
    }
  });

  it('counts compressed requests with their decompressed size', async () => {
    const compressed = Buffer.alloc(5_000);
    compressed[0] = 1;
    compressed.writeUInt32BE(20_000, 1);
    open(session, 'Set').write(compressed);
    while (harness.server.callBytes() < 5_000_000) await new Promise(setImmediate);
  });

  it('counts a compressed request until it is decompressed, even if its call has ended', async () => {
    const message = frame(gzipSync(Buffer.alloc(4 * mebibyte)));
    message[0] = 1;
    const stream = open(session, 'Set', { 'grpc-encoding': 'gzip' });
    stream.write(message);
    const { server } = harness;
    while (server.callBytes() < 3 * mebibyte) await new Promise(setImmediate);
    stream.close(constants.NGHTTP2_CANCEL);
    // zlib needs a turn of the event loop for each 16 KiB, and the ping only a few.
    await new Promise((resolve) => session.ping(resolve));
    await new Promise((resolve) => session.ping(resolve));
    expect(server.callBytes()).to.be.above(3 * mebibyte);
    while (server.callBytes() > 100_000) await new Promise(setImmediate);
  });
});
