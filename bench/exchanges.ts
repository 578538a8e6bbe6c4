/**
 * Sends requests whose replies are known, and compares every reply. The requests of an exchange are sent together. So the
 * client only copies and compares bytes, and is rarely the bottleneck.
 */
import { connect, type Socket } from 'node:net';
import { WrongAnswerError } from './errors.ts';
import { limits } from './limits.ts';

export interface Exchange {
  readonly request: Buffer;
  readonly reply: Buffer;
}

/** A command, and its reply in version 2 of the Redis protocol. */
export interface Call {
  readonly words: readonly string[];
  readonly reply: string;
}

export const bulk = (text: string): string => `$${text.length}\r\n${text}\r\n`;

/** `calls`: as many as are sent together. */
export function exchangeOf(calls: readonly Call[]): Exchange {
  const request = calls.map(({ words }) => `*${words.length}\r\n${words.map(bulk).join('')}`);
  return {
    request: Buffer.from(request.join(''), 'latin1'),
    reply: Buffer.from(calls.map(({ reply }) => reply).join(''), 'latin1'),
  };
}

export interface ExchangeRun {
  readonly port: number;
  readonly connections: number;
  readonly exchanges: readonly Exchange[];
  /** No exchange begins later. Undefined: all are run. */
  readonly secondsMax?: number | undefined;
}

/**
 * Runs exchanges, and resolves with their number and the time that they took. Connection i sends the exchanges i,
 * i + n, ... in this order. Throws WrongAnswerError if a reply differs.
 */
export async function runExchanges({
  port,
  connections,
  exchanges,
  secondsMax = Number.POSITIVE_INFINITY,
}: ExchangeRun): Promise<{ readonly count: number; readonly seconds: number }> {
  await using stack = new AsyncDisposableStack();
  const sockets = await Promise.all(
    Array.from({ length: Math.min(connections, exchanges.length) }, async () => {
      const socket = connect({ port, host: '127.0.0.1', noDelay: true });
      stack.defer(() => void socket.destroy());
      await new Promise<void>((resolve, reject) => {
        socket.once('connect', resolve);
        socket.once('error', reject);
      });
      return socket;
    }),
  );
  const begin = performance.now();
  const endMs = begin + secondsMax * 1000;
  const step = sockets.length;
  const counts = await Promise.all(
    sockets.map((socket, first) => runOnSocket(socket, exchanges, { first, step, endMs })),
  );
  const count = counts.reduce((sum, one) => sum + one, 0);
  return { count, seconds: (performance.now() - begin) / 1000 };
}

/** Resolves with the number of exchanges. */
function runOnSocket(
  socket: Socket,
  exchanges: readonly Exchange[],
  { first, step, endMs }: { readonly first: number; readonly step: number; readonly endMs: number },
): Promise<number> {
  return new Promise((resolve, reject) => {
    let index = first;
    let received = 0;
    const send = (): void => {
      const next = exchanges[index];
      if (next === undefined || performance.now() > endMs) resolve((index - first) / step);
      else socket.write(next.request);
    };
    const fail = (what: string): void => reject(new WrongAnswerError(what));
    socket.setTimeout(limits.readyTimeoutMs, () => fail('no reply'));
    socket.on('error', ({ message }) => fail(message));
    socket.on('close', () => fail('the server closed the connection'));
    socket.on('data', (chunk: Buffer) => {
      const { request, reply } = exchanges[index] as Exchange;
      const end = received + chunk.length;
      if (end > reply.length || reply.compare(chunk, 0, chunk.length, received, end) !== 0) {
        const asked = request.toString('latin1', 0, 200);
        fail(
          `${JSON.stringify(chunk.toString('latin1', 0, 200))} answers ${JSON.stringify(asked)}`,
        );
        return;
      }
      received = end;
      if (end < reply.length) return;
      received = 0;
      index += step;
      send();
    });
    send();
  });
}
