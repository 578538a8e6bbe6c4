/**
 * A small Kubernetes API server in this process, over HTTP. It behaves like a real one in
 * everything that r_db uses, and tests choose its faults. The tests of this package, of the Leases
 * and of the operator use it.
 */
import { createServer, type IncomingMessage, type Server, type ServerResponse } from 'node:http';
import type { AddressInfo, Socket } from 'node:net';
import { type Resource, resourceTypes } from '../resources.ts';
import { FakeObjects, FakeStatus, type Json, jsonOf } from './fake-objects.ts';
import { FakeWatch } from './fake-watch.ts';
import { matcherOf } from './selectors.ts';

export type FakeVerb = 'get' | 'list' | 'watch' | 'create' | 'update' | 'patch' | 'delete';

/** One request. Tests choose faults by it and inspect it later. */
export interface FakeRequest {
  readonly verb: FakeVerb;
  readonly resource: Resource;
  readonly namespace: string | undefined;
  readonly name: string | undefined;
  readonly subresource: string | undefined;
  readonly query: URLSearchParams;
  readonly contentType: string;
  readonly body: Json;
}

/** Faults of a request. They can be combined. */
export interface FakeFault {
  /** Returns this status code. The request has no effect, unless `applied` is true. */
  readonly code?: number;
  /** The message that comes with `code`. */
  readonly message?: string;
  readonly applied?: boolean;
  readonly retryAfterSeconds?: number;
  /** Processes the request only when this promise resolves. */
  readonly hold?: Promise<unknown>;
  /** Processes the request at once, but answers only when this promise resolves. */
  readonly holdReply?: Promise<unknown>;
  /** Closes the connection without an answer, before or after the request takes effect. */
  readonly cut?: 'before' | 'after';
  /** Returns 200 with half of a JSON text. */
  readonly garbage?: boolean;
  /** Lists return the state before this number of changes. */
  readonly staleChanges?: number;
}

export interface FakeAnswer {
  readonly code: number;
  readonly body: unknown;
  readonly retryAfterSeconds?: number | undefined;
  readonly garbage?: boolean | undefined;
}

export interface FakeApiOptions {
  /** More resources than those of `resourceTypes`. */
  readonly resources?: readonly Resource[];
  readonly fault?: (request: FakeRequest) => FakeFault | undefined;
}

export class FakeApi implements AsyncDisposable {
  readonly objects = new FakeObjects();
  /** All requests so far, including watches. */
  readonly requests: FakeRequest[] = [];
  /** Number of connections since the start. */
  connections = 0;
  readonly #resources: readonly Resource[];
  readonly #sockets = new Set<Socket>();
  readonly #watches = new Set<FakeWatch>();
  #fault: (request: FakeRequest) => FakeFault | undefined;
  #server: Server;
  #port = 0;
  #thaw: PromiseWithResolvers<void> | undefined;

  private constructor({ resources = [], fault = () => undefined }: FakeApiOptions) {
    this.#resources = [...Object.values(resourceTypes), ...resources];
    this.#fault = fault;
    this.#server = this.#makeServer();
    this.objects.onChange((change) => {
      for (const watch of this.#watches) watch.changed(change);
    });
  }

  /** Listens on a free port of 127.0.0.1. */
  static async start(options: FakeApiOptions = {}): Promise<FakeApi> {
    const api = new FakeApi(options);
    await api.#listen();
    return api;
  }

  get url(): string {
    return `http://127.0.0.1:${this.#port}`;
  }

  /** A kubeconfig for this server. It is JSON, which is valid YAML. */
  kubeconfig(namespace = 'default'): string {
    const name = 'fake';
    return JSON.stringify({
      'current-context': name,
      clusters: [{ name, cluster: { server: this.url, 'insecure-skip-tls-verify': true } }],
      contexts: [{ name, context: { cluster: name, user: name, namespace } }],
      users: [{ name, user: { token: 'fake' } }],
    });
  }

  /** Number of open watches. */
  get watches(): number {
    return this.#watches.size;
  }

  /** All requests that write. An idle reconciliation has none. */
  get writes(): readonly FakeRequest[] {
    return this.requests.filter(({ verb }) => !['get', 'list', 'watch'].includes(verb));
  }

  setFault(fault: (request: FakeRequest) => FakeFault | undefined): void {
    this.#fault = fault;
  }

  /** Sends a bookmark with the current version to every watch that requested bookmarks. */
  bookmark(): void {
    for (const watch of this.#watches) watch.bookmark(this.objects.version);
  }

  /**
   * Ends all watches: `end` like a server at its timeout, `cut` like a broken network, `garbage`
   * with a line that is invalid JSON.
   */
  breakWatches(how: 'end' | 'cut' | 'garbage' = 'cut'): void {
    const watches = [...this.#watches];
    this.#watches.clear();
    for (const watch of watches) watch.stop(how);
  }

  /**
   * `frozen`: the server accepts connections and answers nothing. `refusing`: it does not listen.
   */
  async setOutage(outage: 'none' | 'frozen' | 'refusing'): Promise<void> {
    this.#thaw?.resolve();
    this.#thaw = outage === 'frozen' ? Promise.withResolvers<void>() : undefined;
    if (outage === 'refusing') await this.#close();
    else if (!this.#server.listening) await this.#listen();
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#thaw?.resolve();
    await this.#close();
  }

  #makeServer(): Server {
    const server = createServer((request, response) => {
      this.#serve(request, response).catch((error: unknown) => {
        sendAnswer(response, errorAnswer(error));
      });
    });
    server.on('connection', (socket) => {
      this.connections++;
      this.#sockets.add(socket);
      socket.on('close', () => this.#sockets.delete(socket));
    });
    return server;
  }

  async #listen(): Promise<void> {
    const server = this.#makeServer();
    this.#server = server;
    await new Promise<void>((resolve, reject) => {
      server.once('error', reject);
      server.listen(this.#port, '127.0.0.1', resolve);
    });
    this.#port = (server.address() as AddressInfo).port;
  }

  async #close(): Promise<void> {
    if (!this.#server.listening) return;
    const closed = new Promise<void>((resolve) => this.#server.close(() => resolve()));
    for (const socket of this.#sockets) socket.destroy();
    await closed;
  }

  /**
   * Processes a request. Returns `closed` if the connection ends without an answer, and `watch` if a
   * watch can begin.
   */
  async answer(request: FakeRequest): Promise<FakeAnswer | 'closed' | 'watch'> {
    this.requests.push(request);
    const fault = this.#fault(request) ?? {};
    const { code, message = 'test fault', retryAfterSeconds, garbage } = fault;
    const injected = (status: number): FakeAnswer => ({
      code: status,
      body: statusOf(new FakeStatus(status, 'Injected', `answered ${status}: ${message}`)),
      retryAfterSeconds,
    });
    await this.#thaw?.promise;
    await fault.hold;
    if (fault.cut === 'before') return 'closed';
    if (code !== undefined && fault.applied !== true) return injected(code);
    if (request.verb === 'watch') return 'watch';
    const answer = this.#act(request, fault);
    await fault.holdReply;
    if (fault.cut === 'after') return 'closed';
    return code === undefined ? { ...answer, garbage } : injected(code);
  }

  async #serve(incoming: IncomingMessage, response: ServerResponse): Promise<void> {
    const request = this.#read(incoming, await bodyOf(incoming));
    const answer = await this.answer(request);
    if (answer === 'closed') response.destroy();
    else if (answer === 'watch') this.#watch(request, response);
    else sendAnswer(response, answer);
  }

  #act(request: FakeRequest, fault: FakeFault): FakeAnswer {
    try {
      const code = request.verb === 'create' ? 201 : 200;
      return { code, body: this.#apply(request, fault) };
    } catch (error) {
      return errorAnswer(error);
    }
  }

  /** Returns the body of the answer. */
  #apply(request: FakeRequest, fault: FakeFault): unknown {
    const { verb, resource, namespace, name, subresource, query, body } = request;
    if (verb === 'list') return this.#list(request, fault.staleChanges ?? 0);
    if (verb === 'create' && subresource !== 'eviction') {
      return this.objects.create(resource, namespace, body);
    }
    const object = this.objects.get(resource, namespace, name ?? '');
    if (object === undefined && verb === 'patch' && query.has('fieldManager')) {
      return this.objects.create(resource, namespace, body);
    }
    if (object === undefined) {
      throw new FakeStatus(404, 'NotFound', `${resource.plural} "${name}" not found`);
    }
    if (verb === 'update') return this.objects.replace(resource, object, body, subresource);
    if (verb === 'patch') return this.objects.patch(resource, object, body, subresource);
    // This server has no disruption budgets. A test refuses an eviction with a fault.
    if (verb === 'delete' || verb === 'create') {
      const { preconditions, propagationPolicy } =
        verb === 'delete' ? body : jsonOf(body['deleteOptions']);
      return this.objects.delete(resource, object, jsonOf(preconditions), propagationPolicy);
    }
    return object;
  }

  #list({ resource, namespace, query }: FakeRequest, staleChanges: number): Json {
    const matches = matcherOf(query.get('labelSelector'), query.get('fieldSelector'));
    const items = this.objects.list(resource, namespace, staleChanges).filter(matches);
    const resourceVersion = String(this.objects.version - staleChanges);
    return { kind: `${resource.kind}List`, metadata: { resourceVersion }, items };
  }

  #watch(request: FakeRequest, response: ServerResponse): void {
    const watch = new FakeWatch(request, response);
    this.#watches.add(watch);
    response.on('close', () => this.#watches.delete(watch));
    watch.begin(this.objects);
  }

  #read(incoming: IncomingMessage, text: string): FakeRequest {
    const url = new URL(incoming.url ?? '/', this.url);
    const place = this.#placeOf(url.pathname);
    const body = text === '' ? {} : jsonOf(JSON.parse(text));
    const contentType = incoming.headers['content-type'] ?? '';
    const verb = verbOf(incoming.method ?? '', place.name, url.searchParams);
    if (verb === 'patch' && contentType === 'application/json-patch+json') {
      throw new FakeStatus(
        415,
        'UnsupportedMediaType',
        'the fake API server supports merge patches',
      );
    }
    return { verb, ...place, query: url.searchParams, contentType, body };
  }

  #placeOf(path: string): Pick<FakeRequest, 'resource' | 'namespace' | 'name' | 'subresource'> {
    const parts = path.split('/').slice(1).map(decodeURIComponent);
    const group = parts[0] === 'apis' ? (parts[1] ?? '') : '';
    let rest = parts.slice(group === '' ? 2 : 3);
    let namespace: string | undefined;
    if (rest[0] === 'namespaces' && rest.length > 2) {
      namespace = rest[1];
      rest = rest.slice(2);
    }
    const [plural, name, subresource] = rest;
    const resource = this.#resources.find(
      (one) => one.group === group && one.plural === plural && (one.namespaced || !namespace),
    );
    if (resource === undefined) {
      throw new FakeStatus(404, 'NotFound', `the server could not find ${path}`);
    }
    return { resource, namespace, name, subresource };
  }
}

function verbOf(method: string, name: string | undefined, query: URLSearchParams): FakeVerb {
  if (method === 'GET' && query.get('watch') === 'true') return 'watch';
  if (method === 'GET') return name === undefined ? 'list' : 'get';
  const verbs = { POST: 'create', PUT: 'update', PATCH: 'patch', DELETE: 'delete' } as const;
  const verb = Object.entries(verbs).find(([other]) => other === method)?.[1];
  if (verb === undefined) throw new FakeStatus(405, 'MethodNotAllowed', method);
  return verb;
}

async function bodyOf(incoming: IncomingMessage): Promise<string> {
  let text = '';
  incoming.setEncoding('utf8');
  for await (const chunk of incoming) text += chunk;
  return text;
}

function errorAnswer(error: unknown): FakeAnswer {
  const status =
    error instanceof FakeStatus ? error : new FakeStatus(400, 'BadRequest', `${error}`);
  return { code: status.code, body: statusOf(status) };
}

export function statusOf({ code, reason, message }: FakeStatus): Json {
  return { kind: 'Status', apiVersion: 'v1', status: 'Failure', code, reason, message };
}

function sendAnswer(response: ServerResponse, answer: FakeAnswer): void {
  if (response.destroyed) return;
  const { code, body, retryAfterSeconds, garbage = false } = answer;
  const text = JSON.stringify(body);
  if (retryAfterSeconds !== undefined) response.setHeader('Retry-After', retryAfterSeconds);
  response.writeHead(code, { 'Content-Type': 'application/json' });
  response.end(garbage ? text.slice(0, text.length / 2) : text);
}
