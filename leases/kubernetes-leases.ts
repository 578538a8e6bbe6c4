/** A LeaseStore in Kubernetes. */

import { Informer } from '@r-db/kubernetes/informer.ts';
import type { KubernetesClient } from '@r-db/kubernetes/kubernetes-client.ts';
import { KubernetesError } from '@r-db/kubernetes/kubernetes-error.ts';
import { requestTimeoutMs as clientTimeoutMs } from '@r-db/kubernetes/limits.ts';
import { type KubernetesObject, resourceTypes, selectorOf } from '@r-db/kubernetes/resources.ts';
import { isForeignLease, leaseBoundOf, requireWholeLease } from './lease-selection.ts';
import type {
  Deadline,
  Lease,
  LeaseAdmin,
  LeaseChange,
  LeaseEvent,
  LeaseWatch,
  NewLease,
  UpdateOutcome,
} from './lease-store.ts';
import {
  failedUpdate,
  LeaseStoreError,
  type LeaseStoreErrorCode,
  messageOf,
} from './lease-store-error.ts';
import { requestTimeoutMs } from './limits.ts';
import { changedRaw, leaseOf, newRaw } from './raw-lease.ts';

export interface KubernetesLeasesOptions {
  readonly client: KubernetesClient;
  readonly namespace: string;
  /** Called when a watch fails, which then reconnects by itself. Use it for logs. */
  readonly onError?: (error: Error) => void;
  /** First delay before a watch is opened again, in milliseconds. Default: that of the informer. */
  readonly retryFirstMs?: number;
}

/** The resource of Leases in the Kubernetes API. */
const leaseResource = resourceTypes.Lease;

const codeOfStatus: Readonly<Record<number, LeaseStoreErrorCode>> = {
  400: 'Invalid',
  401: 'Forbidden',
  403: 'Forbidden',
  404: 'NotFound',
  405: 'Invalid',
  409: 'Conflict',
  413: 'Invalid',
  415: 'Invalid',
  422: 'Invalid',
  429: 'TooManyRequests',
};

const codeOfReason: Readonly<Record<string, LeaseStoreErrorCode>> = {
  AlreadyExists: 'AlreadyExists',
  Timeout: 'Timeout',
  Aborted: 'Aborted',
  Unreachable: 'Unreachable',
};

export class KubernetesLeases implements LeaseAdmin {
  readonly #options: KubernetesLeasesOptions;
  readonly #client: KubernetesClient;
  readonly #namespace: string;

  constructor(options: KubernetesLeasesOptions) {
    this.#options = options;
    this.#client = options.client;
    this.#namespace = options.namespace;
  }

  /** A quorum read: without a resourceVersion, the API server reads from etcd's quorum. */
  async get(name: string, deadline?: Deadline): Promise<Lease | undefined> {
    const reference = { namespace: this.#namespace, name };
    const raw = await convertErrors(
      this.#client.get(leaseResource, reference, withDefault(deadline)),
    );
    return raw === undefined ? undefined : leaseOf(raw);
  }

  async list(
    labels: Readonly<Record<string, string>>,
    deadline?: Deadline,
  ): Promise<readonly Lease[]> {
    const options = { ...withDefault(deadline), objectBound: leaseBoundOf(labels) };
    const list = this.#client.list(leaseResource, this.#selection(labels), options);
    const own = (await convertErrors(list)).items.filter((raw) => !isForeignLease(labels, raw));
    own.forEach(requireWholeLease);
    return own.flatMap((raw) => this.#parseOrReport(raw) ?? []);
  }

  async update(lease: Lease, change: LeaseChange, deadline?: Deadline): Promise<UpdateOutcome> {
    const raw = changedRaw(lease, change) as KubernetesObject;
    try {
      const stored = await convertErrors(
        this.#client.replace(leaseResource, raw, withDefault(deadline)),
      );
      return { kind: 'won', lease: leaseOf(stored) };
    } catch (error) {
      if (error instanceof LeaseStoreError) return failedUpdate(error);
      throw error;
    }
  }

  async create(lease: NewLease, deadline?: Deadline): Promise<Lease> {
    const raw = newRaw(lease, this.#namespace);
    return leaseOf(
      await convertErrors(this.#client.create(leaseResource, raw, withDefault(deadline))),
    );
  }

  delete(name: string, uid: string, deadline?: Deadline): Promise<void> {
    const reference = { namespace: this.#namespace, name };
    return convertErrors(
      this.#client.delete(leaseResource, reference, { ...withDefault(deadline), uid }),
    );
  }

  watch(
    labels: Readonly<Record<string, string>>,
    onEvent: (event: LeaseEvent) => void,
  ): LeaseWatch {
    return new Informer<KubernetesObject>({
      ...this.#options,
      resource: leaseResource,
      selection: this.#selection(labels),
      objectBound: leaseBoundOf(labels),
      // A node serves nothing before its first list, so it must soon repeat one that hangs.
      listTimeoutMs: clientTimeoutMs,
      onEvent: ({ kind, object }) => {
        if (isForeignLease(labels, object)) return;
        const lease = this.#parseOrReport(object);
        if (lease !== undefined) onEvent({ kind, lease });
      },
    });
  }

  #selection(labels: Readonly<Record<string, string>>) {
    return { namespace: this.#namespace, labelSelector: selectorOf(labels) };
  }

  /**
   * Parses a Lease. An invalid one is reported and skipped, so that it does not hide the others.
   */
  #parseOrReport(raw: KubernetesObject): Lease | undefined {
    try {
      requireWholeLease(raw);
      return leaseOf(raw);
    } catch (error) {
      this.#options.onError?.(error instanceof Error ? error : new Error(messageOf(error)));
      return undefined;
    }
  }
}

function withDefault(deadline: Deadline = {}) {
  return { signal: deadline.signal, timeoutMs: deadline.timeoutMs ?? requestTimeoutMs };
}

/** Converts a KubernetesError of the promise to a LeaseStoreError. */
async function convertErrors<T>(promise: Promise<T>): Promise<T> {
  try {
    return await promise;
  } catch (error) {
    if (!(error instanceof KubernetesError)) throw error;
    throw new LeaseStoreError(codeOf(error), error.message, { cause: error });
  }
}

/** A timeout before anything was sent has no effect, so it becomes `Unreachable`. */
function codeOf({ status, reason, effect }: KubernetesError): LeaseStoreErrorCode {
  if (reason === 'Timeout' && effect === 'none') return 'Unreachable';
  return codeOfReason[reason] ?? codeOfStatus[status ?? 0] ?? 'Unavailable';
}
