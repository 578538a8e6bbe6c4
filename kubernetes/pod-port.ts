/**
 * The HTTP port of a pod, for probes of the kubelet and for metrics. The kubelet restarts a
 * container whose probes fail. So the server must answer probes, whatever other clients do. It
 * accepts one request on each connection and no bodies. Its deadlines become short when there are
 * many connections. A probe sends its request at once, so it is never late.
 */
import { createServer, type IncomingMessage, type Server, type ServerResponse } from 'node:http';
import type { Socket } from 'node:net';
import {
  podPortConnectionsFew,
  podPortConnectionsMax,
  podPortHeaderBytesMax,
  podPortLongAnswersMax,
  podPortLongBytesMin,
  podPortPatience,
  podPortReceivedBytesMax,
} from './limits.ts';
import { UnreadPages } from './unread-pages.ts';

export interface Page {
  readonly status: number;
  readonly body: string | Uint8Array;
  /** Default: text/plain. */
  readonly contentType?: string;
  readonly headers?: Readonly<Record<string, string>>;
}

export type PageOf = (path: string, request: IncomingMessage) => Page | Promise<Page>;

/**
 * Takes over a new connection, and calls `onAccepted` with it, or with the TLS connection above it. If it fails,
 * it closes the connection.
 */
export type AcceptConnection = (socket: Socket, onAccepted: (socket: Socket) => void) => void;

/**
 * Creates the server; the caller must call `listen`. `pageOf` gets only GET and HEAD requests. If
 * it throws, the answer is a 500. `accept`: for servers that accept TLS, too.
 */
export function createPodServer(
  pageOf: PageOf,
  accept: AcceptConnection = (socket, onAccepted) => onAccepted(socket),
): Server {
  const connections = new PodConnections();
  /** Long answers that are in flight. */
  const longAnswers = new Set<ServerResponse>();
  const unreadPages = new UnreadPages();
  /** The TCP connections below TLS connections. */
  const below = new WeakMap<Socket, Socket>();
  const server = createServer({ maxHeaderSize: podPortHeaderBytesMax }, (request, response) => {
    const { socket } = request;
    const tcp = below.get(socket) ?? socket;
    connections.hasAsked(tcp);
    const onSend = (bytes: number): void => unreadPages.addPage({ response, tcp }, bytes);
    void sendPage(request, response, { pageOf, longAnswers, onSend });
  });
  // A connection that stays open for another request would only take a place.
  server.maxRequestsPerSocket = 1;
  const serve = server.listeners('connection');
  server.removeAllListeners('connection');
  server.on('connection', (socket: Socket) => {
    accept(socket, (accepted) => {
      if (accepted !== socket) below.set(accepted, socket);
      for (const listener of serve) listener.call(server, accepted);
      parseOnlyFirstHead(accepted);
    });
    connections.add(socket);
  });
  return server;
}

const endOfHead = '\r\n\r\n';

/**
 * Node.js parses all bytes that have arrived, also after the connection was closed. They can be thousands
 * of requests or parts of a body. So its parser gets only the head of the first request.
 */
function parseOnlyFirstHead(socket: Socket): void {
  const parsers = socket.listeners('data');
  let tail = '';
  let isComplete = false;
  socket.removeAllListeners('data').on('data', (chunk: Buffer<ArrayBuffer>) => {
    if (socket.bytesRead > podPortReceivedBytesMax) socket.destroy();
    if (isComplete || socket.destroyed) return;
    const text = tail + chunk.toString('latin1');
    const end = text.indexOf(endOfHead);
    isComplete = end >= 0;
    const part = isComplete ? chunk.subarray(0, end + endOfHead.length - tail.length) : chunk;
    tail = text.slice(-endOfHead.length);
    for (const parse of parsers) parse.call(socket, part);
  });
}

/**
 * The open connections. Each has a deadline: first for its request, then for the transfer of the
 * answer.
 */
class PodConnections {
  readonly #all = new Map<Socket, { hasAsked: boolean; sinceMs: number }>();
  #timer: NodeJS.Timeout | undefined;

  add(socket: Socket): void {
    if (this.#all.size >= podPortConnectionsMax) this.#closeOldest();
    this.#all.set(socket, { hasAsked: false, sinceMs: performance.now() });
    socket.once('close', () => this.#all.delete(socket));
    if (this.#timer === undefined || this.#all.size === podPortConnectionsFew + 1) {
      this.#scheduleCheck();
    }
  }

  hasAsked(socket: Socket): void {
    if (this.#all.has(socket)) {
      this.#all.set(socket, { hasAsked: true, sinceMs: performance.now() });
    }
  }

  get #deadlines() {
    const { few, many } = podPortPatience;
    return this.#all.size > podPortConnectionsFew ? many : few;
  }

  #scheduleCheck(): void {
    clearTimeout(this.#timer);
    this.#timer = setTimeout(() => {
      // If this process was paused, first read the requests that arrived in the meantime.
      setImmediate(() => setImmediate(() => this.#closeLate()));
    }, this.#deadlines.lookEveryMs).unref();
  }

  #closeOldest(): void {
    let [oldest] = this.#all.keys();
    for (const [socket, { hasAsked }] of this.#all) {
      if (hasAsked) continue;
      oldest = socket;
      break;
    }
    if (oldest === undefined) return;
    this.#all.delete(oldest);
    oldest.destroy();
  }

  #closeLate(): void {
    const { requestMs, answerMs } = this.#deadlines;
    const nowMs = performance.now();
    for (const [socket, { hasAsked, sinceMs }] of this.#all) {
      if (nowMs - sinceMs > (hasAsked ? answerMs : requestMs)) socket.destroy();
    }
    clearTimeout(this.#timer);
    this.#timer = undefined;
    if (this.#all.size > 0) this.#scheduleCheck();
  }
}

interface Sending {
  readonly pageOf: PageOf;
  readonly longAnswers: Set<ServerResponse>;
  readonly onSend: (bytes: number) => void;
}

async function sendPage(
  request: IncomingMessage,
  response: ServerResponse,
  { pageOf, longAnswers, onSend }: Sending,
): Promise<void> {
  let page = await pageFor(pageOf, request);
  // The 'close' event has already happened, and nobody reads the answer.
  if (request.socket.destroyed) return;
  if (page.body.length > podPortLongBytesMin) {
    if (longAnswers.size >= podPortLongAnswersMax) {
      page = { status: 503, body: 'too many clients are reading this page, retry later\n' };
    } else {
      longAnswers.add(response);
      response.once('close', () => longAnswers.delete(response));
    }
  }
  const { status, body, contentType = 'text/plain', headers } = page;
  onSend(body.length);
  response.writeHead(status, {
    ...headers,
    'content-type': contentType,
    'content-length': Buffer.byteLength(body),
  });
  response.end(body);
}

async function pageFor(pageOf: PageOf, request: IncomingMessage): Promise<Page> {
  const { method, headers, url = '/' } = request;
  if (method !== 'GET' && method !== 'HEAD') {
    return {
      status: 405,
      body: `${method} is not allowed, use GET\n`,
      headers: { allow: 'GET, HEAD' },
    };
  }
  if ((headers['content-length'] ?? '0') !== '0' || headers['transfer-encoding'] !== undefined) {
    return { status: 413, body: 'a request must not have a body here\n' };
  }
  try {
    return await pageOf(url.split('?')[0] ?? '/', request);
  } catch (error) {
    return { status: 500, body: `${error instanceof Error ? error.message : error}\n` };
  }
}

/**
 * Shares the result of a costly function. Concurrent calls, and calls within `keptMs` milliseconds
 * after it, get the same result. A failure is not kept. `K` must have few values, because each has
 * its own result.
 */
export function shared<K extends string | boolean, T>(
  keptMs: number,
  make: (kind: K) => Promise<T>,
): (kind: K) => Promise<T> {
  const made = new Map<K, { readonly result: Promise<T>; untilMs: number }>();
  return (kind) => {
    const known = made.get(kind);
    if (known !== undefined && performance.now() < known.untilMs) return known.result;
    const entry = { result: make(kind), untilMs: Number.POSITIVE_INFINITY };
    made.set(kind, entry);
    entry.result.then(
      () => {
        entry.untilMs = performance.now() + keptMs;
      },
      () => made.delete(kind),
    );
    return entry.result;
  };
}
