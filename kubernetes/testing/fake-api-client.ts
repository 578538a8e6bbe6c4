/**
 * A client that calls the fake API server directly. Tests with thousands of requests need half of the
 * processor time that they need over HTTP. Watches still use HTTP.
 */
import { kubeconfigTextConnection } from '../kubeconfig.ts';
import {
  type Deadline,
  type DeleteOptions,
  KubernetesClient,
  type PatchOptions,
} from '../kubernetes-client.ts';
import { isNotFound, KubernetesError } from '../kubernetes-error.ts';
import {
  type KubernetesObject,
  type ObjectReference,
  type Resource,
  resourceTypes,
} from '../resources.ts';
import type { FakeApi, FakeRequest } from './fake-api.ts';
import { jsonOf } from './fake-objects.ts';

type Place = Readonly<Partial<Record<'namespace' | 'name' | 'subresource', string | undefined>>>;
type Parameters = Readonly<Record<string, string | undefined>>;

export class FakeApiClient extends KubernetesClient {
  readonly #api: FakeApi;

  constructor(api: FakeApi) {
    super({ connection: kubeconfigTextConnection(api.kubeconfig()) });
    this.#api = api;
  }

  override async get<T extends KubernetesObject>(
    resource: Resource,
    reference: ObjectReference,
  ): Promise<T | undefined> {
    return (await this.#send('get', resource, reference).catch(ignoreNotFound)) as T | undefined;
  }

  override async list<T extends KubernetesObject>(
    resource: Resource,
    { namespace, labelSelector, fieldSelector }: Parameters = {},
  ) {
    const query = { labelSelector, fieldSelector };
    const { items, metadata } = (await this.#send('list', resource, { namespace }, {}, query)) as {
      readonly items: readonly T[];
      readonly metadata: { readonly resourceVersion: string };
    };
    return { items, resourceVersion: metadata.resourceVersion };
  }

  override async create<T extends KubernetesObject>(resource: Resource, object: T): Promise<T> {
    const place = { namespace: object.metadata?.namespace };
    return (await this.#send('create', resource, place, object)) as T;
  }

  override async replace<T extends KubernetesObject>(
    resource: Resource,
    object: T,
    { subresource }: Deadline & { readonly subresource?: string } = {},
  ): Promise<T> {
    const { namespace, name } = object.metadata ?? {};
    const place = { namespace, name, subresource };
    return (await this.#send('update', resource, place, object)) as T;
  }

  override async patch<T extends KubernetesObject>(
    resource: Resource,
    reference: ObjectReference,
    patch: unknown,
    { subresource, fieldManager }: PatchOptions = {},
  ): Promise<T> {
    const place = { ...reference, subresource };
    return (await this.#send('patch', resource, place, patch, { fieldManager })) as T;
  }

  override async delete(
    resource: Resource,
    reference: ObjectReference,
    { uid, resourceVersion, propagationPolicy }: DeleteOptions = {},
  ): Promise<void> {
    const body = { preconditions: { uid, resourceVersion }, propagationPolicy };
    await this.#send('delete', resource, reference, body).catch(ignoreNotFound);
  }

  override async evict(
    reference: ObjectReference,
    { uid, resourceVersion }: Pick<DeleteOptions, 'uid' | 'resourceVersion'>,
  ): Promise<void> {
    const place = { ...reference, subresource: 'eviction' };
    const body = { deleteOptions: { preconditions: { uid, resourceVersion } } };
    await this.#send('create', resourceTypes.Pod, place, body);
  }

  async #send(
    verb: FakeRequest['verb'],
    resource: Resource,
    { namespace, name, subresource }: Place,
    body: unknown = {},
    parameters: Parameters = {},
  ): Promise<unknown> {
    const query = new URLSearchParams();
    for (const [key, value] of Object.entries(parameters)) if (value) query.set(key, value);
    const answer = await this.#api.answer({
      ...{ verb, resource, namespace, name, subresource, query },
      contentType: 'application/json',
      body: jsonOf(copyOf(body)),
    });
    if (answer === 'closed' || answer === 'watch') {
      const failure = { effect: 'unknown', reason: 'Broken' } as const;
      throw new KubernetesError('the connection broke', failure);
    }
    const { code: status } = answer;
    if (status < 300) return copyOf(answer.body);
    const { reason, message } = answer.body as Readonly<Record<'reason' | 'message', string>>;
    const effect = status >= 500 ? 'unknown' : 'none';
    throw new KubernetesError(`answered ${status} ${reason}: ${message}`, {
      effect,
      status,
      reason,
    });
  }
}

/** Copies through JSON, as HTTP does. */
function copyOf(value: unknown): unknown {
  return JSON.parse(JSON.stringify(value));
}

function ignoreNotFound(error: unknown): undefined {
  if (!isNotFound(error)) throw error;
}
