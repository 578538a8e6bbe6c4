import { once } from 'node:events';
import { connect } from 'node:net';
import { setTimeout as sleep } from 'node:timers/promises';
import { connect as connectTls } from 'node:tls';
import { describe, it } from 'mocha';
import { makeAuthority } from '../server/testing/make-certificate.ts';
import { startGrpcHarness } from './testing/grpc-harness.ts';
import { beginConnection, frame } from './testing/http2-frames.ts';
import { MemoryEngine } from './testing/memory-engine.ts';

const makeEngine = () => new MemoryEngine({ shards: 1 }).asEngine();

describe('the place of a gRPC connection', () => {
  it('becomes free if a client with TLS resets the connection before an answer', async () => {
    const authority = makeAuthority();
    await using harness = await startGrpcHarness(makeEngine(), {
      certificates: { ...authority.issue('node'), authorities: undefined, clients: 'None' },
    });
    const socket = connect({ port: harness.server.port, host: '127.0.0.1', noDelay: true });
    await once(socket, 'connect');
    const secure = connectTls({ socket, rejectUnauthorized: false, ALPNProtocols: ['h2'] });
    const ping = frame('ping', Buffer.from('are-you?'));
    secure.on('error', () => undefined).write(Buffer.concat([beginConnection(), ping]));
    await new Promise<void>((resolve) => {
      secure.on('data', (chunk) => chunk.includes('are-you?') && setImmediate(resolve));
    });
    // The answer to the first record of TLS fails. Then Node.js never completes the second answer.
    secure.write(Buffer.concat([ping, frame('unknown', Buffer.alloc(16_384)), ping]));
    socket.resetAndDestroy();
    await sleep(50);
    // This ends the session at once. Otherwise the keepalive ends it.
    await harness.server.close(0);
    while (harness.server.connections() > 0) await sleep(50);
  });

  it('becomes free if a client ends its session, but never closes its socket', async () => {
    await using harness = await startGrpcHarness(makeEngine());
    const socket = connect({ port: harness.server.port, host: '127.0.0.1', allowHalfOpen: true });
    socket.resume().write(Buffer.concat([beginConnection(), frame('goaway', Buffer.alloc(8))]));
    await once(socket, 'end');
    while (harness.server.connections() > 0) await sleep(50);
    socket.destroy();
  });
});
