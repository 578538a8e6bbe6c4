/**
 * A client of the API server without a network, for many simulated reconciles. A test decides about
 * the fault of each write.
 */
import { type DeleteOptions, KubernetesClient } from '@r-db/kubernetes/kubernetes-client.ts';
import { KubernetesError } from '@r-db/kubernetes/kubernetes-error.ts';
import {
  type KubernetesObject,
  type ObjectReference,
  type Resource,
  resourceTypes,
} from '@r-db/kubernetes/resources.ts';
import { type FakeObjects, FakeStatus, type Json } from '@r-db/kubernetes/testing/fake-objects.ts';
import { matcherOf } from '@r-db/kubernetes/testing/selectors.ts';
import { FakeBudget } from '../testing/fake-budget.ts';

/**
 * - `rejected`: the server is busy, and the write has no effect.
 * - `lost`: the write takes effect, but its answer does not arrive.
 */
export type WriteFault = 'rejected' | 'lost';

export interface MemoryClientOptions {
  readonly objects: FakeObjects;
  /** Called before each write. Undefined: no fault. */
  readonly faultOf: () => WriteFault | undefined;
}

export class MemoryClient extends KubernetesClient {
  readonly #options: MemoryClientOptions;

  constructor(options: MemoryClientOptions) {
    const connection = {
      server: new URL('https://memory.invalid'),
      namespace: undefined,
      access: () => Promise.reject(new Error('the simulation opens no connection')),
      close: () => {},
    };
    super({ connection });
    this.#options = options;
  }

  override async get<T extends KubernetesObject>(
    resource: Resource,
    { namespace, name = '' }: ObjectReference,
  ): Promise<T | undefined> {
    return this.#options.objects.get(resource, namespace, name) as T | undefined;
  }

  override async list<T extends KubernetesObject>(
    resource: Resource,
    selection: { readonly namespace?: string; readonly labelSelector?: string } = {},
  ) {
    const matches = matcherOf(selection.labelSelector ?? null, null);
    const { objects } = this.#options;
    const items = objects.list(resource, selection.namespace).filter(matches);
    return { items: items as unknown as T[], resourceVersion: String(objects.version) };
  }

  override create<T extends KubernetesObject>(resource: Resource, object: T): Promise<T> {
    const { objects } = this.#options;
    return this.#write(() =>
      objects.create(resource, object.metadata?.namespace, object as unknown as Json),
    );
  }

  override replace<T extends KubernetesObject>(
    resource: Resource,
    object: T,
    { subresource }: { readonly subresource?: string } = {},
  ): Promise<T> {
    return this.#write(() => {
      const before = this.#find(resource, { name: '', ...object.metadata });
      return this.#options.objects.replace(
        resource,
        before,
        object as unknown as Json,
        subresource,
      );
    });
  }

  override async delete(
    resource: Resource,
    reference: ObjectReference,
    { propagationPolicy, ...preconditions }: DeleteOptions = {},
  ): Promise<void> {
    const { namespace, name = '' } = reference;
    if (this.#options.objects.get(resource, namespace, name) === undefined) return;
    await this.#write(() =>
      this.#options.objects.delete(
        resource,
        this.#find(resource, reference),
        preconditions,
        propagationPolicy,
      ),
    );
  }

  override evict(reference: ObjectReference, options: DeleteOptions): Promise<void> {
    if (new FakeBudget(this.#options).allowsEviction(reference.name ?? '')) {
      return this.delete(resourceTypes.Pod, reference, options);
    }
    return this.#write(() => {
      throw new FakeStatus(429, 'TooManyRequests', 'the disruption budget allows no eviction');
    });
  }

  #find(resource: Resource, { namespace, name = '' }: ObjectReference) {
    const object = this.#options.objects.get(resource, namespace, name);
    if (object !== undefined) return object;
    throw new FakeStatus(404, 'NotFound', `${resource.plural} "${name}" not found`);
  }

  async #write<T>(apply: () => unknown): Promise<T> {
    const fault = this.#options.faultOf();
    if (fault === 'rejected') {
      throw new KubernetesError('the server is busy', {
        effect: 'none',
        status: 429,
        reason: 'TooManyRequests',
      });
    }
    try {
      const written = structuredClone(apply()) as T;
      if (fault === undefined) return written;
    } catch (error) {
      if (!(error instanceof FakeStatus)) throw error;
      const { code, reason, message } = error;
      throw new KubernetesError(message, { effect: 'none', status: code, reason });
    }
    throw new KubernetesError('no answer', { effect: 'unknown', reason: 'Timeout' });
  }
}
