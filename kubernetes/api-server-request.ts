/** Sends one HTTP request to the API server. An error reports the known effect of the request. */
import { type IncomingMessage, request as requestHttp } from 'node:http';
import { request as requestHttps } from 'node:https';
import type { Connection } from './api-server-connection.ts';
import { type BoundedJson, OversizedObject } from './bounded-json.ts';
import { KubernetesError } from './kubernetes-error.ts';
import { keepAliveProbeMs, responseBytesMax, retryAfterMsMax } from './limits.ts';
import { readInSlices } from './read-in-slices.ts';
import type { Scheduler } from './scheduler.ts';

export interface HttpRequest {
  readonly method: 'GET' | 'POST' | 'PUT' | 'PATCH' | 'DELETE';
  /** Path including the query. */
  readonly path: string;
  readonly body?: unknown;
  readonly contentType?: string;
  /** Parses a successful answer. The default reads all of it first. */
  readonly parser?: BoundedJson | undefined;
  readonly signal?: AbortSignal | undefined;
  /**
   * Time until the whole answer has arrived, in milliseconds. For a stream, time until its headers
   * have arrived.
   */
  readonly timeoutMs: number;
}

export interface HttpAnswer {
  readonly status: number;
  readonly body: unknown;
}

/**
 * Sends a request and returns the answer. Rejects with KubernetesError if the status is not 2xx.
 */
export async function sendRequest(
  connection: Connection,
  scheduler: Scheduler,
  request: HttpRequest,
): Promise<HttpAnswer> {
  const exchange = new Exchange(connection, scheduler, request);
  try {
    const response = await exchange.receiveHeaders();
    if (request.parser !== undefined && isSuccess(response)) {
      const body = await parseBounded(request, response, request.parser);
      return { status: response.statusCode ?? 0, body };
    }
    const text = await textOf(response);
    return { status: response.statusCode ?? 0, body: parseAnswer(request, response, text) };
  } catch (error) {
    throw exchange.toKubernetesError(error);
  } finally {
    exchange.end();
  }
}

/**
 * Sends a request and returns the body of a 2xx answer as a stream. The caller must destroy the
 * stream.
 */
export async function openStream(
  connection: Connection,
  scheduler: Scheduler,
  request: HttpRequest,
): Promise<IncomingMessage> {
  const exchange = new Exchange(connection, scheduler, request);
  try {
    const response = await exchange.receiveHeaders();
    if (isSuccess(response)) return removeFromPool(response);
    parseAnswer(request, response, await textOf(response));
    throw new Error('parse must throw for an unsuccessful answer');
  } catch (error) {
    throw exchange.toKubernetesError(error);
  } finally {
    exchange.end();
  }
}

/** A stream keeps its connection for minutes. Enough of them would leave none for other requests. */
function removeFromPool(response: IncomingMessage): IncomingMessage {
  const { socket } = response;
  socket.emit('agentRemove');
  return response.once('close', () => socket.destroy());
}

class Exchange {
  readonly #connection: Connection;
  readonly #request: HttpRequest;
  #cancelRequest: ((error: Error) => void) | undefined;
  /** Whether any part of the request may have left this process. */
  #sent = false;
  #stopped: 'Timeout' | 'Aborted' | undefined;
  readonly #cancelTimer: () => void;
  readonly #onAbort = () => this.#stop('Aborted');

  constructor(connection: Connection, scheduler: Scheduler, request: HttpRequest) {
    this.#connection = connection;
    this.#request = request;
    this.#cancelTimer = scheduler.after(request.timeoutMs, () => this.#stop('Timeout'));
    request.signal?.addEventListener('abort', this.#onAbort);
    if (request.signal?.aborted) this.#stop('Aborted');
  }

  /** Sends the request. Resolves when the headers of the answer have arrived. */
  async receiveHeaders(): Promise<IncomingMessage> {
    const { headers, agent } = await this.#connection.access();
    if (this.#stopped !== undefined) throw new Error(this.#stopped);
    const { method, path, body, contentType = 'application/json' } = this.#request;
    const { server } = this.#connection;
    const secure = server.protocol === 'https:';
    const text = body === undefined ? undefined : JSON.stringify(body);
    const url = new URL(server.pathname.replace(/\/$/, '') + path, server);
    const { promise, resolve, reject } = Promise.withResolvers<IncomingMessage>();
    const client = (secure ? requestHttps : requestHttp)(url, {
      method,
      agent,
      headers: {
        ...headers,
        Accept: 'application/json',
        'User-Agent': 'r-db',
        ...(text === undefined
          ? {}
          : { 'Content-Type': contentType, 'Content-Length': Buffer.byteLength(text) }),
      },
    });
    this.#cancelRequest = (error) => {
      client.destroy(error);
      // A request that waits for a connection emits nothing until it gets one.
      reject(error);
    };
    client.on('socket', (socket) => {
      socket.setKeepAlive(true, keepAliveProbeMs);
      // Node.js holds the request back until the socket is connected, including TLS.
      if (!socket.connecting) this.#sent = true;
      else socket.once(secure ? 'secureConnect' : 'connect', () => (this.#sent = true));
    });
    client.on('response', resolve);
    client.on('error', reject);
    // After the status 101, Node.js emits neither a response nor an error.
    client.on('close', () => reject(new Error('closed without an answer')));
    client.end(text);
    return promise;
  }

  /** Converts an error to a KubernetesError with the effect of the request. */
  toKubernetesError(error: unknown): KubernetesError {
    if (error instanceof KubernetesError) return error;
    const { method, path } = this.#request;
    const effect = this.#sent ? 'unknown' : 'none';
    const reason = this.#stopped ?? (this.#sent ? 'Broken' : 'Unreachable');
    const detail = this.#stopped === undefined ? `: ${messageOf(error)}` : '';
    return new KubernetesError(`${method} ${path}: ${explanations[reason]}${detail}`, {
      effect,
      reason,
      cause: error,
    });
  }

  end(): void {
    this.#cancelTimer();
    this.#request.signal?.removeEventListener('abort', this.#onAbort);
  }

  #stop(reason: 'Timeout' | 'Aborted'): void {
    this.#stopped ??= reason;
    this.#cancelRequest?.(new Error(reason));
  }
}

const explanations = {
  Timeout: 'no answer in time',
  Aborted: 'the caller aborted the request',
  Broken: 'the connection broke',
  Unreachable: 'no connection to the API server',
} as const;

async function textOf(response: IncomingMessage): Promise<string> {
  const chunks: Buffer[] = [];
  let bytes = 0;
  for await (const chunk of readInSlices(response)) {
    bytes += chunk.length;
    if (bytes > responseBytesMax) throw new Error(`more than ${responseBytesMax} bytes`);
    chunks.push(chunk);
  }
  return Buffer.concat(chunks).toString('utf8');
}

async function parseBounded(
  { method, path }: HttpRequest,
  response: IncomingMessage,
  parser: BoundedJson,
): Promise<unknown> {
  for await (const chunk of readInSlices(response)) parser.addChunk(chunk);
  const body = parser.finishText();
  if (body !== undefined && !(body instanceof OversizedObject)) return body;
  const problem = body === undefined ? 'empty' : 'too large';
  const failure = { effect: 'unknown', status: response.statusCode, reason: 'Broken' } as const;
  throw new KubernetesError(`${method} ${path}: the answer is ${problem}`, failure);
}

function parseAnswer(request: HttpRequest, response: IncomingMessage, text: string): unknown {
  const status = response.statusCode ?? 0;
  const what = `${request.method} ${request.path}`;
  if (isSuccess(response)) {
    try {
      return JSON.parse(text) as unknown;
    } catch (cause) {
      const failure = { effect: 'unknown', status, reason: 'Broken', cause } as const;
      throw new KubernetesError(`${what}: the answer ${status} is not valid JSON`, failure);
    }
  }
  const { reason, message } = statusOf(text);
  throw new KubernetesError(`${what}: answered ${status} ${reason}: ${message}`, {
    effect: status >= 500 || status === 408 ? 'unknown' : 'none',
    status,
    reason,
    retryAfterMs: retryAfterMs(response.headers['retry-after']),
  });
}

function isSuccess({ statusCode = 0 }: IncomingMessage): boolean {
  return statusCode >= 200 && statusCode < 300;
}

/** Returns reason and message of a Status object. Proxies answer with other texts. */
function statusOf(text: string): { readonly reason: string; readonly message: string } {
  try {
    const { reason, message } = JSON.parse(text) as Readonly<Record<string, unknown>>;
    if (typeof reason === 'string') return { reason, message: String(message ?? '') };
  } catch {
    // The text is not JSON. Return its beginning as the message.
  }
  return { reason: 'Unknown', message: text.slice(0, 200) };
}

function retryAfterMs(header: string | undefined): number | undefined {
  const seconds = Number(header);
  if (header === undefined || !(seconds >= 0)) return undefined;
  return Math.min(seconds * 1000, retryAfterMsMax);
}

function messageOf(error: unknown): string {
  if (error instanceof AggregateError) return error.errors.map(messageOf).join('; ');
  return error instanceof Error ? error.message : String(error);
}
