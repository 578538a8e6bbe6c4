/** A TCP relay that delays both directions, like a link between two zones. */
import { once } from 'node:events';
import { connect, createServer, type Server } from 'node:net';
import { pipeline, Transform } from 'node:stream';
import { setTimeout as sleep } from 'node:timers/promises';
import { localhost } from '@r-db/node/dev/cluster-ports.ts';
import { soakLimits } from './limits.ts';

export interface DelayedLink {
  readonly relayPort: number;
  readonly targetPort: number;
  /** For each direction. */
  readonly delayMs: number;
}

interface DelayedChunk {
  readonly chunk: Buffer;
  readonly dueMs: number;
}

/** Resolves when the relay listens. */
export async function startRelay({ relayPort, targetPort, delayMs }: DelayedLink): Promise<Server> {
  const options = { noDelay: true, allowHalfOpen: true };
  const server = createServer(options, (client) => {
    const target = connect({ ...options, host: localhost, port: targetPort });
    const closeAfterError = (error: Error | null): void => {
      if (error) for (const socket of [client, target]) socket.destroy();
    };
    pipeline(client, stampChunks(delayMs), releaseChunks, target, closeAfterError);
    pipeline(target, stampChunks(delayMs), releaseChunks, client, closeAfterError);
  });
  await once(server.listen(relayPort, localhost), 'listening');
  return server;
}

/** The buffer of this stream has the chunks that are on their way. */
function stampChunks(delayMs: number): Transform {
  return new Transform({
    readableObjectMode: true,
    readableHighWaterMark: soakLimits.delayedChunksMax,
    transform: (chunk, _, done) => done(null, { chunk, dueMs: performance.now() + delayMs }),
  });
}

async function* releaseChunks(chunks: AsyncIterable<DelayedChunk>): AsyncGenerator<Buffer> {
  for await (const { chunk, dueMs } of chunks) {
    const leftMs = dueMs - performance.now();
    if (leftMs > 0) await sleep(leftMs);
    yield chunk;
  }
}
