import { once } from 'node:events';
import { connect as connectHttp2 } from 'node:http2';
import { connect } from 'node:net';
import { expect } from 'chai';
import { describe, it } from 'mocha';
import { makePasswordUsers, startGrpcHarness } from './testing/grpc-harness.ts';
import { beginCall, frame, headersOf } from './testing/http2-frames.ts';
import { MemoryEngine } from './testing/memory-engine.ts';

function startWithPassword() {
  const users = makePasswordUsers('secret');
  return startGrpcHarness(new MemoryEngine({ shards: 1 }).asEngine(), { users });
}

const reflection = '/grpc.reflection.v1.ServerReflection/ServerReflectionInfo';
const oneByte = frame('data', Buffer.alloc(1));
const floods = [
  ['empty messages', reflection, 4, frame('data', Buffer.alloc(16_000))],
  ['single bytes', reflection, 6_000, oneByte],
  ['single bytes behind a request', '/grpc.health.v1.Health/Watch', 6_000, oneByte],
  ['some hundred bytes that wait in a call', '/grpc.health.v1.Health/Watch', 600, oneByte],
  ['GOAWAY', reflection, 6_000, frame('goaway', Buffer.alloc(8))],
] as const;

describe('a gRPC connection without a login', () => {
  for (const [name, path, count, one] of floods) {
    it(`is closed if it sends a flood of ${name}`, async () => {
      await using harness = await startWithPassword();
      const socket = connect(harness.server.port, '127.0.0.1').on('error', () => undefined);
      socket.resume().write(Buffer.concat([beginCall(path), ...Array<Buffer>(count).fill(one)]));
      await new Promise((resolve) => socket.once('close', resolve));
    });

    it(`is closed if it later sends a flood of ${name}`, async () => {
      await using harness = await startWithPassword();
      const socket = connect(harness.server.port, '127.0.0.1').on('error', () => undefined);
      socket.write(beginCall(path));
      await once(socket, 'data');
      socket.resume().write(Buffer.concat(Array<Buffer>(count).fill(one)));
      await new Promise((resolve) => socket.once('close', resolve));
    });
  }

  it('is closed if it sends a flood of frames that Node.js ignores', async () => {
    await using harness = await startWithPassword();
    const socket = connect(harness.server.port, '127.0.0.1').on('error', () => undefined);
    const frames = Buffer.concat(Array(500).fill(frame('unknown', Buffer.alloc(16_000))));
    socket.resume().write(beginCall(reflection));
    while (!socket.destroyed) {
      await new Promise((resolve) => socket.write(frames, () => setImmediate(resolve)));
    }
  });

  it('is closed earlier if its messages are compressed', async () => {
    await using harness = await startWithPassword();
    const socket = connect(harness.server.port, '127.0.0.1').on('error', () => undefined);
    const messages = frame('data', Buffer.alloc(2_000, Buffer.of(1, 0, 0, 0, 0)));
    socket
      .resume()
      .write(Buffer.concat([beginCall(reflection, { 'grpc-encoding': 'gzip' }), messages]));
    await new Promise((resolve) => socket.once('close', resolve));
  });

  it('learns that it needs one, also if its request is long', async () => {
    await using harness = await startWithPassword();
    const session = connectHttp2(`http://${harness.address}`);
    for (let count = 0; count < 3; count++) {
      const call = session.request(headersOf('/rdb.v1.KeyValue/Set')).on('error', () => undefined);
      const [headers] = await once(call.end(Buffer.alloc(2 ** 20)), 'response');
      expect(headers).to.include({ 'grpc-status': '16' });
    }
    session.destroy();
  });
});
