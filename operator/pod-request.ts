/**
 * Sends HTTP requests to pods, which can run the image of a tenant and answer anything. Never use `fetch` for that:
 * an unread answer before the end of the connection makes it throw an error that nobody can catch.
 */
import { once } from 'node:events';
import { type IncomingMessage, request } from 'node:http';
import type { Socket } from 'node:net';
import { limits } from './limits.ts';

interface PodRequest {
  readonly path: string;
  readonly headers?: Readonly<Record<string, string>>;
  readonly signal: AbortSignal;
}

/** Sends one `GET`, and rejects if no response arrives. The caller destroys the socket afterwards. */
export async function sendRequest(
  socket: Socket,
  { path, headers, signal }: PodRequest,
): Promise<IncomingMessage> {
  const sent = request({
    ...{ path, signal, headers: { ...headers, host: 'node', connection: 'close' } },
    createConnection: () => socket,
  }).end();
  let hasResponse = false;
  sent.once('response', () => (hasResponse = true));
  // Node.js skips any number of empty lines and interim responses. Its parser runs before this listener.
  sent.once('socket', () =>
    socket.on('data', () => {
      if (!hasResponse && socket.bytesRead > limits.podHeadBytesMax) socket.destroy();
    }),
  );
  // After the status 101, Node.js closes the request without a response or an error, and ignores its signal.
  const [response] = (await once(sent, 'response', { signal })) as [IncomingMessage];
  return response;
}

/**
 * Returns undefined unless the response announces a length of at most `bytesMax`. All our servers announce one.
 * Without it, a pod could send millions of tiny chunks, and each costs processor time.
 */
export async function readBounded(
  response: IncomingMessage,
  bytesMax: number,
): Promise<Buffer | undefined> {
  const length = Number(response.headers['content-length'] ?? Infinity);
  if (length > bytesMax) return undefined;
  const body = Buffer.alloc(length);
  let bytes = 0;
  for await (const chunk of response as AsyncIterable<Buffer>) bytes += chunk.copy(body, bytes);
  return body.subarray(0, bytes);
}
