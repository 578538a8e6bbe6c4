/**
 * A local copy of some Kubernetes objects that follows all changes: one list, then watches that it
 * restarts forever.
 *
 * It does not use the informer of @kubernetes/client-node 2.0.1, which has three faults. One broken
 * socket stops it. It requests no bookmarks, so it can't distinguish a quiet resource from a dead
 * server, nor resume after one. And it continues after an ERROR event and after an unreadable line.
 *
 * - After a broken or silent watch, the informer resumes from the last known version, so it misses
 *   nothing. The first pause is very short, later ones grow and have jitter.
 * - After status 410 (the version is forgotten), an unreadable line or any other ERROR event, it
 *   lists again. It reports objects that are missing in the new list as deleted. An object with a
 *   new UID is reported as deleted, then as put.
 * - The age is the time since the last data from the server: an answer, an event or a bookmark.
 */
import type { IncomingMessage } from 'node:http';
import type { ObjectBound } from './bounded-json.ts';
import { Backoff } from './exponential-backoff.ts';
import { BadLineError, boundedEvents, jsonLines } from './json-lines.ts';
import type { KubernetesClient, Selection } from './kubernetes-client.ts';
import { isExpired, KubernetesError } from './kubernetes-error.ts';
import {
  boundedListTimeoutMs,
  retryFirstMsDefault,
  retryLastMsDefault,
  watchDurationSecondsMax,
  watchDurationSecondsMin,
  watchHealthyMs,
  watchSilenceMsMax,
} from './limits.ts';
import type { KubernetesObject, Resource } from './resources.ts';

export type InformerEvent<T> =
  | { readonly kind: 'put'; readonly object: T; readonly before: T | undefined }
  | { readonly kind: 'deleted'; readonly object: T };

export interface InformerOptions<T> {
  readonly client: KubernetesClient;
  readonly resource: Resource;
  readonly selection?: Selection;
  /** Each larger object is kept and reported as an `OversizedObject`. The default is no bound. */
  readonly objectBound?: ObjectBound | undefined;
  /** Time for a list with `objectBound`. Default: `boundedListTimeoutMs`. */
  readonly listTimeoutMs?: number;
  /**
   * Called for each change. It must not throw: an exception ends the process, because it is a bug.
   */
  readonly onEvent: (event: InformerEvent<T>) => void;
  /** Called for every failure, before the pause. Use it for logs. */
  readonly onError?: (error: Error) => void;
  readonly random?: () => number;
  readonly retryFirstMs?: number;
  readonly retryLastMs?: number;
}

interface WatchLine {
  readonly type?: unknown;
  readonly object?: KubernetesObject & { readonly code?: number; readonly message?: string };
}

export class Informer<T extends KubernetesObject> implements AsyncDisposable {
  /** Resolves when `onEvent` has been called for the first list. */
  readonly ready: Promise<void>;
  readonly #options: InformerOptions<T>;
  readonly #objects = new Map<string, T>();
  readonly #backoff: Backoff;
  readonly #stop = new AbortController();
  readonly #ended: Promise<void>;
  #resolveReady: () => void = () => {};
  #lastDataAtMs: number;
  /** The version from which to watch; undefined if a list must come first. */
  #resourceVersion: string | undefined;

  constructor(options: InformerOptions<T>) {
    this.#options = options;
    const { random = Math.random, retryFirstMs = retryFirstMsDefault } = options;
    const { retryLastMs = retryLastMsDefault, client } = options;
    this.#backoff = new Backoff({ firstMs: retryFirstMs, lastMs: retryLastMs, random });
    this.#lastDataAtMs = client.scheduler.nowMs();
    this.ready = new Promise((resolve) => {
      this.#resolveReady = resolve;
    });
    this.#ended = this.#watchForever();
    // An exception in `onEvent` is a bug. It must end the process, not leave an informer that
    // reports nothing.
    this.#ended.catch((error: unknown) => {
      queueMicrotask(() => {
        throw error;
      });
    });
  }

  /**
   * Milliseconds since the last data from the API server, for `rdb_kubernetes_watch_age_seconds`.
   */
  ageMs(): number {
    return this.#options.client.scheduler.nowMs() - this.#lastDataAtMs;
  }

  /** Returns an object in its last reported state. */
  get(namespace: string | undefined, name: string): T | undefined {
    return this.#objects.get(`${namespace ?? ''}/${name}`);
  }

  /** Returns all objects in their last reported state. */
  list(): readonly T[] {
    return [...this.#objects.values()];
  }

  /** Stops calling `onEvent` at once. Resolves when the connection is closed. */
  async [Symbol.asyncDispose](): Promise<void> {
    this.#stop.abort();
    await this.#ended.catch(() => {});
  }

  async #watchForever(): Promise<void> {
    const { client, onError = () => {} } = this.#options;
    while (!this.#stop.signal.aborted) {
      const startMs = client.scheduler.nowMs();
      let failure: Error | undefined;
      try {
        if (this.#resourceVersion === undefined) await this.#listObjects();
        await this.#readWatch();
      } catch (error) {
        if (!(error instanceof KubernetesError)) throw error;
        failure = error;
        if (isExpired(error) || error.reason === 'BadEvent') this.#resourceVersion = undefined;
      }
      if (this.#stop.signal.aborted) return;
      if (failure !== undefined) onError(failure);
      if (client.scheduler.nowMs() - startMs >= watchHealthyMs) this.#backoff.reset();
      const retryAfterMs = failure instanceof KubernetesError ? (failure.retryAfterMs ?? 0) : 0;
      await this.#waitBeforeRetry(Math.max(this.#backoff.nextMs(), retryAfterMs));
    }
  }

  async #listObjects(): Promise<void> {
    const { client, resource, selection = {}, objectBound, listTimeoutMs } = this.#options;
    const { signal } = this.#stop;
    const options = objectBound
      ? { signal, objectBound, timeoutMs: listTimeoutMs ?? boundedListTimeoutMs }
      : { signal };
    const { items, resourceVersion } = await client.list<T>(resource, selection, options);
    if (signal.aborted) return;
    this.#recordData();
    const keys = new Set(items.map(keyOf));
    for (const [key, object] of [...this.#objects]) {
      if (!keys.has(key)) this.#removeObject(object);
    }
    for (const object of items) this.#putObject(object);
    this.#resourceVersion = resourceVersion;
    this.#resolveReady();
  }

  /**
   * Resolves when the server ends the watch. Rejects if it breaks, or if the server is silent for
   * too long.
   */
  async #readWatch(): Promise<void> {
    const { client, resource, selection = {}, random = Math.random, objectBound } = this.#options;
    const { signal } = this.#stop;
    const range = watchDurationSecondsMax - watchDurationSecondsMin;
    const stream = await client.openWatch(resource, selection, {
      resourceVersion: this.#resourceVersion ?? '',
      timeoutSeconds: watchDurationSecondsMin + Math.floor(random() * range),
      signal,
    });
    this.#recordData();
    const destroy = () => stream.destroy();
    signal.addEventListener('abort', destroy);
    try {
      const chunks = this.#chunksWithDeadline(stream);
      const lines = objectBound ? boundedEvents(chunks, objectBound) : jsonLines(chunks);
      for await (const line of lines) {
        if (signal.aborted) return;
        this.#handleEvent(line as WatchLine);
      }
    } catch (error) {
      if (error instanceof KubernetesError || !isStreamError(error)) throw error;
      throw new KubernetesError(`watch of ${resource.plural}: ${error.message}`, {
        effect: 'none',
        reason: error instanceof BadLineError ? 'BadEvent' : 'Broken',
        cause: error,
      });
    } finally {
      signal.removeEventListener('abort', destroy);
      stream.destroy();
    }
  }

  /** Returns the chunks of the stream, and destroys it if none arrives for too long. */
  async *#chunksWithDeadline(stream: IncomingMessage): AsyncGenerator<Buffer> {
    const { scheduler } = this.#options.client;
    const silent = () => stream.destroy(new StreamError(`no data for ${watchSilenceMsMax} ms`));
    let cancel = scheduler.after(watchSilenceMsMax, silent);
    try {
      for await (const chunk of wrapErrors(stream)) {
        cancel();
        cancel = scheduler.after(watchSilenceMsMax, silent);
        this.#recordData();
        yield chunk;
      }
    } finally {
      cancel();
    }
  }

  #handleEvent({ type, object }: WatchLine): void {
    const { resource } = this.#options;
    const version = object?.metadata?.resourceVersion;
    if (type === 'ERROR') {
      const { code, message } = object ?? {};
      const failure = { effect: 'none', status: code, reason: 'BadEvent' } as const;
      throw new KubernetesError(`watch of ${resource.plural}: ${code} ${message}`, failure);
    }
    if (version === undefined) {
      const failure = { effect: 'none', reason: 'BadEvent' } as const;
      throw new KubernetesError(`watch of ${resource.plural}: an event without version`, failure);
    }
    if (type === 'ADDED' || type === 'MODIFIED') this.#putObject(object as T);
    else if (type === 'DELETED') this.#removeObject(object as T);
    this.#resourceVersion = version;
    this.#backoff.reset();
  }

  #putObject(object: T): void {
    const key = keyOf(object);
    let before = this.#objects.get(key);
    if (before?.metadata?.resourceVersion === object.metadata?.resourceVersion && before) return;
    if (before !== undefined && before.metadata?.uid !== object.metadata?.uid) {
      this.#removeObject(before);
      before = undefined;
    }
    this.#objects.set(key, object);
    this.#options.onEvent({ kind: 'put', object, before });
  }

  #removeObject(object: T): void {
    if (this.#objects.delete(keyOf(object))) this.#options.onEvent({ kind: 'deleted', object });
  }

  #recordData(): void {
    this.#lastDataAtMs = this.#options.client.scheduler.nowMs();
  }

  async #waitBeforeRetry(delayMs: number): Promise<void> {
    const { signal } = this.#stop;
    const { promise, resolve } = Promise.withResolvers<void>();
    const cancel = this.#options.client.scheduler.after(delayMs, resolve);
    const wake = () => resolve();
    signal.addEventListener('abort', wake);
    await promise;
    signal.removeEventListener('abort', wake);
    cancel();
  }
}

/** An error of the connection. An exception in `onEvent` is never converted to this class. */
class StreamError extends Error {
  override readonly name = 'StreamError';
}

function isStreamError(error: unknown): error is Error {
  return error instanceof StreamError || error instanceof BadLineError;
}

async function* wrapErrors(stream: IncomingMessage): AsyncGenerator<Buffer> {
  const iterator = stream[Symbol.asyncIterator]() as AsyncIterator<Buffer>;
  for (;;) {
    let next: IteratorResult<Buffer>;
    try {
      next = await iterator.next();
    } catch (error) {
      throw new StreamError(error instanceof Error ? error.message : String(error));
    }
    if (next.done) return;
    yield next.value;
  }
}

function keyOf({ metadata }: KubernetesObject): string {
  return `${metadata?.namespace ?? ''}/${metadata?.name ?? ''}`;
}
