/**
 * The interface to the API server: objects as plain JSON, and errors classified by what the
 * operator does next.
 */

import { setImmediate } from 'node:timers/promises';
import { jsonDepthMax } from '@r-db/kubernetes/limits.ts';
import type { Resource } from '@r-db/kubernetes/resources.ts';
import type { KubernetesObject, ObjectKey } from './kubernetes-objects.ts';
import { limits } from './limits.ts';

/**
 * | code | meaning | what the operator does |
 * | --- | --- | --- |
 * | AlreadyExists | someone else has created the object, or the cache is stale | reads the object, and changes it only if the cluster owns it |
 * | Conflict | the object has changed since it was read | reconciles again with the current state |
 * | NotFound | the object no longer exists | reconciles again |
 * | Forbidden | a permission is missing | reports a condition, retries with backoff |
 * | Invalid | the API server refuses the object | reports a condition, retries with backoff |
 * | TooManyRequests, Unavailable, Timeout | a temporary failure | retries with backoff |
 */
export type ApiErrorCode =
  | 'AlreadyExists'
  | 'Conflict'
  | 'NotFound'
  | 'Forbidden'
  | 'Invalid'
  | 'TooManyRequests'
  | 'Unavailable'
  | 'Timeout';

export class ApiError extends Error {
  override readonly name = 'ApiError';
  readonly code: ApiErrorCode;

  constructor(code: ApiErrorCode, message: string, options?: ErrorOptions) {
    super(message, options);
    this.code = code;
  }
}

/** A cache lacks the content of an object. The reconcile ends as if the API server didn't answer. */
export class ObjectTooLargeError extends ApiError {
  constructor({ kind }: Resource, name: string) {
    super(
      'Unavailable',
      `${kind} ${name} is too large, so the operator can't manage its cluster: reduce it to less than ${limits.cachedObjectBytesMax / 1024} KiB and ${jsonDepthMax} levels (docs/security.md)`,
    );
  }
}

export interface Preconditions {
  readonly uid: string;
  readonly resourceVersion: string;
}

export interface Deletion extends Preconditions {
  /**
   * `Orphan`: the objects that it owns stay. `Foreground`: it stays until they are gone. By default, Kubernetes
   * deletes them after it.
   */
  readonly propagationPolicy?: 'Orphan' | 'Foreground';
}

/** Every method throws ApiError. */
export interface ObjectApi {
  /** Reads the current object from the server, never from a cache. */
  get(resource: Resource, key: ObjectKey): Promise<KubernetesObject | undefined>;
  create(resource: Resource, object: KubernetesObject): Promise<KubernetesObject>;
  /** Uses the object's resourceVersion as a precondition. */
  replace(
    resource: Resource,
    object: KubernetesObject,
    subresource?: 'status',
  ): Promise<KubernetesObject>;
  delete(resource: Resource, key: ObjectKey, deletion: Deletion): Promise<void>;
  /** Deletes a pod within its disruption budget. Throws `TooManyRequests` if that is used up. */
  evict(pod: ObjectKey, preconditions: Preconditions): Promise<void>;
}

/**
 * Read access to objects: caches in the operator, the API server itself in tests. Both methods can
 * throw ObjectTooLargeError.
 */
export interface View {
  get(resource: Resource, key: ObjectKey): Promise<KubernetesObject | undefined>;
  /** Lists the objects with the label `rdb.dev/cluster` of this cluster, in its namespace. */
  listOfCluster(resource: Resource, cluster: ObjectKey): Promise<readonly KubernetesObject[]>;
}

export function isApiError(error: unknown, ...codes: readonly ApiErrorCode[]): error is ApiError {
  return error instanceof ApiError && (codes.length === 0 || codes.includes(error.code));
}

/**
 * Runs at most `atOnce` tasks in parallel. After the first failure it starts no more, and then
 * throws that error. It yields regularly, because tasks without requests would block the event loop.
 */
export async function eachBounded<T>(
  items: readonly T[],
  atOnce: number,
  run: (item: T) => Promise<void>,
): Promise<void> {
  const queue = [...items];
  const failures: unknown[] = [];
  let ended = 0;
  const worker = async (): Promise<void> => {
    for (let item = queue.shift(); item !== undefined; item = queue.shift()) {
      if (failures.length > 0) return;
      try {
        await run(item);
      } catch (error) {
        failures.push(error);
      }
      if (++ended % limits.tasksPerYield === 0) await setImmediate();
    }
  };
  await Promise.all(Array.from({ length: Math.min(atOnce, items.length) }, worker));
  if (failures.length > 0) throw failures[0];
}
