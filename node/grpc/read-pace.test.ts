import { EventEmitter } from 'node:events';
import type { ServerHttp2Session } from 'node:http2';
import { connect, type Socket } from 'node:net';
import { setTimeout as sleep } from 'node:timers/promises';
import { connect as connectTls } from 'node:tls';
import { expect } from 'chai';
import { describe, it } from 'mocha';
import { makeAuthority } from '../server/testing/make-certificate.ts';
import { blockedWriteCheckMs, readTurnMs } from './limits.ts';
import { ReadPace } from './read-pace.ts';
import { type GrpcHarness, startGrpcHarness } from './testing/grpc-harness.ts';
import { beginCall, frame } from './testing/http2-frames.ts';
import { MemoryEngine } from './testing/memory-engine.ts';

const kinds = {
  'without TLS': undefined,
  'with TLS': 'None',
  'with TLS that asks for certificates': 'Optional',
} as const;
const frameBytes = 16_000;
const ping = frame('ping', Buffer.from('are-you?'));

/** Begins a long request, and resolves when the server has handled that. */
async function beginRequest({ server }: GrpcHarness, hasTls: boolean): Promise<Socket> {
  const address = { port: server.port, host: '127.0.0.1' };
  const socket = hasTls
    ? connectTls({ ...address, rejectUnauthorized: false, ALPNProtocols: ['h2'] })
    : connect(address);
  socket.setNoDelay().on('error', () => undefined);
  socket.write(beginCall('/rdb.v1.KeyValue/Set'));
  socket.write(Buffer.concat([frame('data', Buffer.of(0, 0, 16, 0, 0)), ping]));
  await new Promise<void>((resolve) => {
    socket.on('data', (chunk) => chunk.includes('are-you?') && resolve());
  });
  return socket;
}

for (const [kind, clients] of Object.entries(kinds)) {
  describe(`gRPC connections ${kind}`, () => {
    /** `bytesOfTurn`: the bytes of requests whose reading takes all time of a turn. */
    async function openConnections(stack: AsyncDisposableStack, bytesOfTurn: number) {
      let nowMs = (): number => 0;
      const harness = await startGrpcHarness(new MemoryEngine({ shards: 1 }).asEngine(), {
        certificates: clients && {
          ...{ ...makeAuthority().issue('node'), authorities: undefined, clients },
        },
        monotonicMs: () => nowMs(),
      });
      stack.use(harness);
      const sockets: Socket[] = [];
      while (sockets.length < 8) {
        const socket = await beginRequest(harness, clients !== undefined);
        sockets.push(stack.adopt(socket, () => void socket.destroy()));
      }
      const before = harness.server.callBytes();
      const readBytes = (): number => harness.server.callBytes() - before;
      nowMs = () => (readBytes() / bytesOfTurn) * readTurnMs;
      // After a reset with TLS, the server can only close when some time has passed.
      stack.defer(() => {
        nowMs = () => 10 * performance.now();
      });
      return { sockets, readBytes };
    }

    it('share the time for reading in a turn of the event loop', async () => {
      await using stack = new AsyncDisposableStack();
      const { sockets, readBytes } = await openConnections(stack, frameBytes);
      const frames = Array<Buffer>(3).fill(frame('data', Buffer.alloc(frameBytes)));
      for (const socket of sockets) socket.write(Buffer.concat(frames));
      while (readBytes() < sockets.length * frames.length * frameBytes) {
        const before = readBytes();
        await new Promise(setImmediate);
        expect(readBytes() - before).to.be.at.most(2 * frames.length * frameBytes);
      }
    });

    it('are read although others use up that time in each turn', async () => {
      await using stack = new AsyncDisposableStack();
      const { sockets } = await openConnections(stack, 1);
      const frames = Buffer.concat(Array(3).fill(frame('data', Buffer.alloc(1))));
      let answers = 0;
      for (let turns = 0; answers < sockets.length; turns++) {
        expect(turns).to.be.below(100);
        for (const socket of sockets) {
          socket.write(frames);
          if (turns === 3) socket.once('data', () => answers++).write(ping);
        }
        await new Promise(setImmediate);
      }
    });
  });
}

describe('a paused gRPC connection', () => {
  it('is read again only after its client has accepted the waiting write', async () => {
    let nowMs = 0;
    const calls: string[] = [];
    const handle = new Proxy(
      { writeQueueSize: 1 },
      { get: (fields, name: string) => Reflect.get(fields, name) ?? (() => calls.push(name)) },
    );
    const session = new EventEmitter() as ServerHttp2Session;
    const socket = Object.assign(new EventEmitter() as Socket, { _handle: handle });
    new ReadPace(() => nowMs).watchSession(session, socket);
    session.emit('ping');
    nowMs += readTurnMs;
    session.emit('ping');
    await sleep(3 * blockedWriteCheckMs);
    expect(calls).to.deep.equal(['readStop']);
    handle.writeQueueSize = 0;
    while (!calls.includes('readStart')) await sleep(blockedWriteCheckMs);
  });
});
