/**
 * Sends HTTP requests to pods, which can run the image of a tenant and answer anything. Never use `fetch` for that:
 * an unread answer before the end of the connection makes it throw an error that nobody can catch.
 */
import { once } from 'node:events';
import { type IncomingMessage, request } from 'node:http';
import type { Socket } from 'node:net';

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
  // After the status 101, Node.js closes the request without a response or an error, and ignores its signal.
  const [response] = (await once(sent, 'response', { signal })) as [IncomingMessage];
  return response;
}

/** Returns undefined if the body is longer than `bytesMax`. */
export async function readBounded(
  response: IncomingMessage,
  bytesMax: number,
): Promise<Buffer | undefined> {
  const chunks: Uint8Array[] = [];
  let bytes = 0;
  for await (const chunk of response as AsyncIterable<Uint8Array>) {
    bytes += chunk.byteLength;
    if (bytes > bytesMax) return undefined;
    chunks.push(chunk);
  }
  return Buffer.concat(chunks);
}
