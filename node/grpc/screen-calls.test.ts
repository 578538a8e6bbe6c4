import { createHook } from 'node:async_hooks';
import { once } from 'node:events';
import { connect as connectHttp2, createServer } from 'node:http2';
import { type AddressInfo, connect } from 'node:net';
import { gzipSync } from 'node:zlib';
import { randomRuns } from '@r-db/proto/testing/random-runs.ts';
import { expect } from 'chai';
import * as fc from 'fast-check';
import { describe, it } from 'mocha';
import { callBytes, callStreamBytes } from './limits.ts';
import { screenCalls } from './screen-calls.ts';
import { callUnary, startGrpcHarness } from './testing/grpc-harness.ts';
import { beginCall, frame, headersOf } from './testing/http2-frames.ts';
import { MemoryEngine } from './testing/memory-engine.ts';

const watch = '/grpc.health.v1.Health/Watch';
const reflection = '/grpc.reflection.v1.ServerReflection/ServerReflectionInfo';
const paths = [
  ...['/unknown', '/ä', '/grpc.health.v1.Health/Check', watch],
  ...['/rdb.v1.KeyValue/Get', '/rdb.v1.KeyValue/Stream'],
  reflection,
];
const headers = fc.record(
  {
    ':method': fc.constantFrom('POST', 'HEAD'),
    'content-type': fc.constantFrom('application/grpc', 'text/plain'),
    'grpc-timeout': fc.constantFrom('1n', '99999999H', 'x'),
    'grpc-encoding': fc.constantFrom('gzip', 'deflate', '__proto__'),
  },
  { requiredKeys: [] },
);
const messageOf = (isCompressed: 0 | 1, bytes: Buffer): Buffer =>
  frame('data', Buffer.concat([Buffer.of(isCompressed, 0, 0, 0, bytes.length), bytes]));
const frames = fc.constantFrom(
  ...[messageOf(0, Buffer.alloc(0)), messageOf(0, Buffer.of(0xff))],
  ...[messageOf(1, gzipSync('')), messageOf(1, Buffer.of(0xff))],
  frame('data', Buffer.alloc(0), { endsCall: true }),
  ...[0, 2, 8].map((code) => frame('reset', Buffer.of(0, 0, 0, code))),
  ...[0, 2].map((code) => frame('goaway', Buffer.of(0, 0, 0, 0, 0, 0, 0, code))),
  frame('settings', Buffer.of(0)),
);

describe('hostile gRPC calls', () => {
  it('throw no exception, whatever frames follow their headers', async () => {
    await using harness = await startGrpcHarness(new MemoryEngine({ shards: 1 }).asEngine());
    const calls = fc.tuple(fc.constantFrom(...paths), headers, fc.array(frames, { maxLength: 4 }));
    await fc.assert(
      fc.property(calls, async ([path, others, rest]) => {
        const socket = connect(harness.server.port, '127.0.0.1').on('error', () => undefined);
        socket.write(Buffer.concat([beginCall(path, others), ...rest]));
        await new Promise((resolve) => socket.once('data', resolve).once('close', resolve));
        await callUnary(harness.cluster, harness.cluster.stats, {});
        socket.destroy();
        expect(harness.faults).to.deep.equal([]);
      }),
      { numRuns: randomRuns(600) },
    );
  }).timeout(120_000);

  it('keep no read buffer with a short frame', async () => {
    const server = createServer().listen(0, '127.0.0.1');
    screenCalls(server, () => expect.fail());
    await once(server, 'listening');
    const socket = connect((server.address() as AddressInfo).port, '127.0.0.1');
    socket.write(beginCall(watch));
    const [stream] = await once(server, 'stream');
    socket.write(
      Buffer.concat([frame('data', Buffer.of(0)), frame('unknown', Buffer.alloc(16_000))]),
    );
    const [chunk] = (await once(stream, 'data')) as [Buffer];
    socket.destroy();
    await new Promise((resolve) => server.close(resolve));
    expect(chunk.buffer.byteLength).to.equal(1);
  });

  const packed = gzipSync(Buffer.alloc(100_000));
  for (const [what, message] of Object.entries({
    'the result': Buffer.concat([Buffer.of(1, 0, 0, 0, packed.length), packed]),
    'the buffers of empty messages': Buffer.alloc(50, Buffer.of(1, 0, 0, 0, 0)),
  })) {
    it(`are not unpacked if there is no room for ${what}`, async () => {
      const engine = new MemoryEngine({ shards: 1 }).asEngine();
      await using harness = await startGrpcHarness(engine, { callBytesMax: 4 * callBytes });
      const session = connectHttp2(`http://${harness.address}`, {
        settings: { initialWindowSize: 0 },
      });
      let unpacked = 0;
      const hook = createHook({
        init: (_, type) => {
          unpacked += Number(type === 'ZLIB');
        },
      });
      hook.enable();
      const call = session.request({ ...headersOf(reflection), 'grpc-encoding': 'gzip' });
      // The first answer can't be sent, so a refusal doesn't end the call.
      call.write(Buffer.alloc(5));
      await once(call, 'response');
      await new Promise((resolve) => call.write(message, resolve));
      await new Promise((resolve) => session.ping(resolve));
      hook.disable();
      session.destroy();
      expect(unpacked).to.equal(0);
    });
  }

  it('keep no metadata that the node does not use', async () => {
    await using harness = await startGrpcHarness(new MemoryEngine({ shards: 1 }).asEngine());
    const session = connectHttp2(`http://${harness.address}`);
    const call = session.request({ ...headersOf(watch), 'a-bin': 'a'.repeat(8_000) });
    await once(call.end(Buffer.alloc(5)), 'data');
    const bytes = harness.server.callBytes();
    session.destroy();
    expect(bytes - callStreamBytes).to.be.within(callBytes, callBytes + 1_000);
  });
});
