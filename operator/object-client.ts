/** Implements `ObjectApi` with a real API server. */
import type { KubernetesClient } from '@r-db/kubernetes/kubernetes-client.ts';
import { isAlreadyExists, KubernetesError } from '@r-db/kubernetes/kubernetes-error.ts';
import { apiVersionOf, type Resource } from '@r-db/kubernetes/resources.ts';
import { messageOf } from './errors.ts';
import type { KubernetesObject } from './kubernetes-objects.ts';
import { limits } from './limits.ts';
import { ApiError, type ApiErrorCode, type ObjectApi } from './object-api.ts';

const timeoutMs = limits.requestTimeoutMs;

export function createObjectApi(client: KubernetesClient): ObjectApi {
  return {
    get: (resource, key) =>
      withApiErrors(() =>
        client.get<KubernetesObject>(resource, pathOf(resource, key), { timeoutMs }),
      ),
    create: (resource, object) =>
      withApiErrors(() => client.create(resource, withKind(resource, object), { timeoutMs })),
    replace: (resource, object, subresource) =>
      withApiErrors(() =>
        client.replace(resource, withKind(resource, object), {
          timeoutMs,
          ...(subresource === undefined ? {} : { subresource }),
        }),
      ),
    delete: (resource, key, { uid, resourceVersion, propagationPolicy }) =>
      withApiErrors(() =>
        client.delete(resource, pathOf(resource, key), {
          ...{ uid, resourceVersion, timeoutMs },
          ...(propagationPolicy && { propagationPolicy }),
        }),
      ),
    evict: (pod, preconditions) =>
      withApiErrors(() => client.evict(pod, { ...preconditions, timeoutMs })),
  };
}

/** Converts every error of a request into an ApiError. */
async function withApiErrors<T>(request: () => Promise<T>): Promise<T> {
  try {
    return await request();
  } catch (error) {
    throw new ApiError(codeOf(error), messageOf(error), { cause: error });
  }
}

export function codeOf(error: unknown): ApiErrorCode {
  if (!(error instanceof KubernetesError)) return 'Unavailable';
  if (isAlreadyExists(error)) return 'AlreadyExists';
  if (error.reason === 'Timeout' || error.reason === 'Aborted') return 'Timeout';
  const byStatus: Readonly<Record<number, ApiErrorCode>> = {
    400: 'Invalid',
    401: 'Forbidden',
    403: 'Forbidden',
    404: 'NotFound',
    409: 'Conflict',
    413: 'Invalid',
    422: 'Invalid',
    429: 'TooManyRequests',
  };
  return byStatus[error.status ?? 0] ?? 'Unavailable';
}

/** Objects from lists have no kind and apiVersion, so add both. */
function withKind(resource: Resource, object: KubernetesObject): KubernetesObject {
  return { ...object, apiVersion: apiVersionOf(resource), kind: resource.kind };
}

function pathOf(resource: Resource, { namespace, name }: { namespace: string; name: string }) {
  return resource.namespaced ? { namespace, name } : { name };
}
