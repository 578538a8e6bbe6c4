/**
 * A thin client of the Kubernetes API. Objects are plain JSON, every request has a deadline, and
 * every error has the known effect of its request. This client never retries.
 *
 * It does not use the generated classes of @kubernetes/client-node, for two reasons. They drop
 * unknown fields and convert MicroTime to Date, so an object can't be sent back as it was read.
 * They also open a TLS connection for every request, which would slow a failover down.
 */
import type { Connection } from './api-server-connection.ts';
import { type HttpRequest, openStream, sendRequest } from './api-server-request.ts';
import { BoundedJson, type ObjectBound } from './bounded-json.ts';
import { isNotFound, KubernetesError } from './kubernetes-error.ts';
import { requestTimeoutMs } from './limits.ts';
import {
  type KubernetesObject,
  type ObjectReference,
  pathOf,
  type Resource,
  resourceTypes,
} from './resources.ts';
import { realScheduler, type Scheduler } from './scheduler.ts';

export type Verb = 'get' | 'list' | 'watch' | 'create' | 'update' | 'patch' | 'delete';

export interface RequestDone {
  readonly verb: Verb;
  /** HTTP status, or `Timeout`, `Aborted`, `Unreachable` or `Broken`. */
  readonly code: string;
  /** Duration of the request. For a watch, the time until its response headers. */
  readonly durationSeconds: number;
}

export interface ClientOptions {
  readonly connection: Connection;
  readonly scheduler?: Scheduler;
  /**
   * Called after each request. The metric `rdb_kubernetes_request_duration_seconds{verb,code}` uses
   * it.
   */
  readonly onRequest?: (request: RequestDone) => void;
  /** A request fails if its answer is larger, counted as in `ObjectBound`. */
  readonly answerBytesMax?: { readonly list: number; readonly object: number };
}

export interface Deadline {
  readonly signal?: AbortSignal | undefined;
  /** Time for the request, in milliseconds. Default: `requestTimeoutMs`. */
  readonly timeoutMs?: number | undefined;
}

export interface Selection {
  /** Undefined selects all namespaces. */
  readonly namespace?: string | undefined;
  readonly labelSelector?: string | undefined;
  readonly fieldSelector?: string | undefined;
}

export interface ObjectList<T> {
  readonly items: readonly T[];
  readonly resourceVersion: string;
}

export interface ListOptions extends Deadline {
  /** Replaces `answerBytesMax`: each larger item becomes an `OversizedObject`. */
  readonly objectBound?: ObjectBound;
}

export interface DeleteOptions extends Deadline {
  readonly uid?: string | undefined;
  readonly resourceVersion?: string | undefined;
  readonly propagationPolicy?: 'Background' | 'Foreground' | 'Orphan';
  readonly gracePeriodSeconds?: number;
}

export interface PatchOptions extends Deadline {
  readonly subresource?: string;
  /**
   * `apply` is server-side apply. It needs `fieldManager`, and creates the object if it is missing.
   */
  readonly type?: 'merge' | 'strategic' | 'apply';
  readonly fieldManager?: string;
  readonly force?: boolean;
}

const patchType = {
  merge: 'application/merge-patch+json',
  strategic: 'application/strategic-merge-patch+json',
  apply: 'application/apply-patch+yaml',
} as const;

/** All methods reject with KubernetesError. */
export class KubernetesClient {
  readonly connection: Connection;
  readonly scheduler: Scheduler;
  readonly #onRequest: (request: RequestDone) => void;
  readonly #answerBytesMax: ClientOptions['answerBytesMax'];

  constructor(options: ClientOptions) {
    const { connection, scheduler = realScheduler, onRequest = () => {} } = options;
    this.#answerBytesMax = options.answerBytesMax;
    this.connection = connection;
    this.scheduler = scheduler;
    this.#onRequest = onRequest;
  }

  /** Returns the current object by a quorum read; undefined if it does not exist. */
  async get<T extends KubernetesObject>(
    resource: Resource,
    reference: ObjectReference,
    deadline: Deadline = {},
  ): Promise<T | undefined> {
    try {
      const path = pathOf(resource, reference);
      return (await this.#sendRequest('get', { method: 'GET', path }, deadline)) as T;
    } catch (error) {
      if (isNotFound(error)) return undefined;
      throw error;
    }
  }

  /** Returns all current objects of a selection. */
  async list<T extends KubernetesObject>(
    resource: Resource,
    { namespace, labelSelector, fieldSelector }: Selection = {},
    { objectBound, ...deadline }: ListOptions = {},
  ): Promise<ObjectList<T>> {
    const query = queryOf({ labelSelector, fieldSelector });
    const path = pathOf(resource, { namespace }) + query;
    const parser = objectBound && new BoundedJson('list', objectBound);
    const body = await this.#sendRequest('list', { method: 'GET', path, parser }, deadline);
    const { items, metadata } = body as {
      readonly items?: readonly T[] | null;
      readonly metadata?: { readonly resourceVersion?: string };
    };
    if (metadata?.resourceVersion === undefined) {
      const failure = { effect: 'none', reason: 'Broken' } as const;
      throw new KubernetesError(`GET ${path}: the answer is not a list`, failure);
    }
    return { items: items ?? [], resourceVersion: metadata.resourceVersion };
  }

  async create<T extends KubernetesObject>(
    resource: Resource,
    object: T,
    deadline: Deadline = {},
  ): Promise<T> {
    const path = pathOf(resource, { namespace: object.metadata?.namespace });
    return (await this.#sendRequest(
      'create',
      { method: 'POST', path, body: object },
      deadline,
    )) as T;
  }

  /**
   * Replaces an object, or only its `subresource`. If the object has a resourceVersion, this is a
   * compare-and-set.
   */
  async replace<T extends KubernetesObject>(
    resource: Resource,
    object: T,
    { subresource, ...deadline }: Deadline & { readonly subresource?: string } = {},
  ): Promise<T> {
    const { namespace, name = '' } = object.metadata ?? {};
    const path = pathOf(resource, { namespace, name, subresource });
    return (await this.#sendRequest(
      'update',
      { method: 'PUT', path, body: object },
      deadline,
    )) as T;
  }

  async patch<T extends KubernetesObject>(
    resource: Resource,
    { namespace, name }: ObjectReference,
    patch: unknown,
    { subresource, type = 'merge', fieldManager, force, ...deadline }: PatchOptions = {},
  ): Promise<T> {
    const query = queryOf({ fieldManager, force: force === undefined ? undefined : String(force) });
    const path = pathOf(resource, { namespace, name, subresource }) + query;
    const request = { method: 'PATCH', path, body: patch, contentType: patchType[type] } as const;
    return (await this.#sendRequest('patch', request, deadline)) as T;
  }

  /**
   * Deletes an object. Ignores a missing object. Rejects with a 409 `Conflict` if a precondition
   * fails.
   */
  async delete(
    resource: Resource,
    reference: ObjectReference,
    options: DeleteOptions = {},
  ): Promise<void> {
    const { uid, resourceVersion, propagationPolicy = 'Background', ...rest } = options;
    const { gracePeriodSeconds, ...deadline } = rest;
    const preconditions = { uid, resourceVersion };
    const body = {
      kind: 'DeleteOptions',
      apiVersion: 'v1',
      preconditions,
      propagationPolicy,
      gracePeriodSeconds,
    };
    const path = pathOf(resource, reference);
    try {
      await this.#sendRequest('delete', { method: 'DELETE', path, body }, deadline);
    } catch (error) {
      if (!isNotFound(error)) throw error;
    }
  }

  /**
   * Deletes a pod if its PodDisruptionBudget allows that. Otherwise rejects with a 429. Rejects with a 409
   * `Conflict` if a precondition fails.
   */
  async evict(
    { namespace, name }: ObjectReference,
    {
      uid,
      resourceVersion,
      ...deadline
    }: Deadline & Pick<DeleteOptions, 'uid' | 'resourceVersion'>,
  ): Promise<void> {
    const body = {
      ...{ kind: 'Eviction', apiVersion: 'policy/v1', metadata: { namespace, name } },
      deleteOptions: { preconditions: { uid, resourceVersion } },
    };
    const path = pathOf(resourceTypes.Pod, { namespace, name, subresource: 'eviction' });
    await this.#sendRequest('create', { method: 'POST', path, body }, deadline);
  }

  /** Opens the raw stream of a watch. Use `Informer` instead, which reconnects by itself. */
  openWatch(
    resource: Resource,
    selection: Selection,
    options: { readonly resourceVersion: string; readonly timeoutSeconds: number } & Deadline,
  ) {
    const { resourceVersion, timeoutSeconds, signal, timeoutMs = requestTimeoutMs } = options;
    const query = queryOf({
      watch: 'true',
      allowWatchBookmarks: 'true',
      labelSelector: selection.labelSelector,
      fieldSelector: selection.fieldSelector,
      resourceVersion,
      timeoutSeconds: String(timeoutSeconds),
    });
    const path = pathOf(resource, { namespace: selection.namespace }) + query;
    const request = { method: 'GET', path, signal, timeoutMs } as const;
    return this.#measure('watch', async () => {
      const stream = await openStream(this.connection, this.scheduler, request);
      return { status: stream.statusCode ?? 0, stream };
    }).then(({ stream }) => stream);
  }

  async #sendRequest(
    verb: Verb,
    request: Omit<HttpRequest, 'timeoutMs' | 'signal'>,
    { signal, timeoutMs = requestTimeoutMs }: Deadline,
  ): Promise<unknown> {
    const bytesMax = this.#answerBytesMax?.[verb === 'list' ? 'list' : 'object'];
    let { parser } = request;
    if (bytesMax !== undefined) parser ??= new BoundedJson('whole', { bytesMax });
    const full = { ...request, parser, signal, timeoutMs };
    return (await this.#measure(verb, () => sendRequest(this.connection, this.scheduler, full)))
      .body;
  }

  async #measure<T extends { readonly status: number }>(
    verb: Verb,
    run: () => Promise<T>,
  ): Promise<T> {
    const startMs = this.scheduler.nowMs();
    const done = (code: string) =>
      this.#onRequest({ verb, code, durationSeconds: (this.scheduler.nowMs() - startMs) / 1000 });
    try {
      const answer = await run();
      done(String(answer.status));
      return answer;
    } catch (error) {
      if (error instanceof KubernetesError) done(String(error.status ?? error.reason));
      throw error;
    }
  }
}

function queryOf(parameters: Readonly<Record<string, string | undefined>>): string {
  const query = new URLSearchParams();
  for (const [name, value] of Object.entries(parameters)) {
    if (value !== undefined && value !== '') query.set(name, value);
  }
  return query.size === 0 ? '' : `?${query}`;
}
