/**
 * A program that starts a gRPC server, sends it random frames, and prints its state afterwards as JSON.
 * It has its own process, because a failed assertion inside of Node.js ends all threads.
 * The arguments are the seed and the number of connections.
 */
import { connect, type Socket } from 'node:net';
import { setImmediate as nextTurn, setTimeout as pause } from 'node:timers/promises';
import { connect as connectTls } from 'node:tls';
import { Metadata } from '@grpc/grpc-js';
import { GetRequest, SetRequest } from '@r-db/proto/generated/rdb/v1/key_value.ts';
import { seededRandom } from '@r-db/proto/seeded-random.ts';
import { collectGarbage } from '../../runtime/process-memory.ts';
import { makeAuthority } from '../../server/testing/make-certificate.ts';
import { endedSessionMs, keepaliveMs, keepaliveTimeoutMs } from '../limits.ts';
import { makePasswordUsers, startGrpcHarness } from './grpc-harness.ts';
import { acknowledgement, beginConnection, frame } from './http2-frames.ts';
import { MemoryEngine } from './memory-engine.ts';
import { longKey, RandomFrames } from './random-frames.ts';

const [seed = 0, connections = 0] = process.argv.slice(2).map(Number);
const clients = 20;
/** Node.js checks the memory of a session only when it collects the session. */
const connectionsPerCollection = 250;
/** A node notices some resets only through its keepalive. */
const patienceMs = keepaliveMs + keepaliveTimeoutMs + endedSessionMs + 10_000;

const authorization = `Basic ${btoa('default:secret')}`;
const engine = new MemoryEngine({ shards: 1 });
engine.leadAll();
const harness = await startGrpcHarness(engine.asEngine(), {
  connectionsMax: 1_000,
  users: makePasswordUsers('secret'),
  certificates: {
    ...makeAuthority().issue('node'),
    ...{ authorities: undefined, clients: 'None', acceptsPlain: true },
  },
});

async function sendFrames(number: number): Promise<void> {
  const random = seededRandom(seed + Math.imul(number, 0x9e37_79b1));
  // The socket must not end by itself. After a reset during its shutdown, Node.js would never exit.
  const options = { noDelay: true, allowHalfOpen: true };
  const tcp = connect({ port: harness.server.port, host: '127.0.0.1', ...options });
  const closed = new Promise((resolve) => tcp.on('error', ignore).once('close', resolve));
  const reach = (socket: Socket, event: string) =>
    Promise.race([closed, new Promise((resolve) => socket.once(event, resolve))]);
  await reach(tcp, 'connect');
  const tls = { socket: tcp, rejectUnauthorized: false, ALPNProtocols: ['h2'] };
  const socket = random() < 1 / 6 && !tcp.destroyed ? connectTls(tls).on('error', ignore) : tcp;
  // This event comes from inside of OpenSSL. Node.js would crash if both sockets were destroyed there.
  if (socket !== tcp) await reach(socket, 'secureConnect').then(() => nextTurn());
  const frames = new RandomFrames(
    random,
    random() < 1 / 2 ? [['authorization', authorization]] : [],
  );
  const packet = [
    beginConnection(),
    frame('settings', Buffer.alloc(0), { flags: acknowledgement }),
  ];
  for (let left = 2 + random() * 34; left > 0; left--) {
    packet.push(frames.nextFrames());
    if (random() > 1 / 6) continue;
    socket.write(Buffer.concat(packet.splice(0)));
    await (random() < 1 / 3 ? nextTurn() : pause(random() * 20));
  }
  socket.write(Buffer.concat(packet));
  const isEnded = random() < 1 / 4;
  if (isEnded) socket.end();
  if (random() < 1 / 2) socket.resume();
  if (random() < 3 / 4) await pause(random() * 30);
  if (!isEnded && !tcp.destroyed && random() < 1 / 2) tcp.resetAndDestroy();
  socket.destroy();
}

function ignore(): void {}

const { keyValue, server, faults } = harness;
const login = new Metadata();
login.set('authorization', authorization);
const key = Buffer.from(longKey);
const value = Buffer.alloc(300_000);
await new Promise((done) => keyValue.set(SetRequest.fromPartial({ key, value }), login, done));

let started = 0;
await Promise.all(
  Array.from({ length: clients }, async () => {
    while (started < connections) {
      if (++started % connectionsPerCollection === 0) collectGarbage();
      await sendFrames(started);
    }
  }),
);

const answer = await new Promise((done) => {
  keyValue.get(GetRequest.fromPartial({ key }), login, (error, got) =>
    done(error?.message ?? got.value.length),
  );
});
keyValue.close();
const endMs = performance.now() + patienceMs;
while (server.connections() + server.callBytes() > 0 && performance.now() < endMs) await pause(50);
collectGarbage();
await nextTurn();
const left = { connections: server.connections(), callBytes: server.callBytes() };
process.stdout.write(JSON.stringify({ answer, ...left, faults: faults.map(String) }));
await harness[Symbol.asyncDispose]();
