/**
 * Caches of all objects that the operator reads. Watches keep them current. Each relevant change
 * triggers a reconcile of its cluster; others, such as a renewed node Lease, don't.
 */
import { type ObjectBound, OversizedObject } from '@r-db/kubernetes/bounded-json.ts';
import { Informer, type InformerEvent } from '@r-db/kubernetes/informer.ts';
import type { KubernetesClient } from '@r-db/kubernetes/kubernetes-client.ts';
import { KubernetesError } from '@r-db/kubernetes/kubernetes-error.ts';
import { type Resource, resourceTypes } from '@r-db/kubernetes/resources.ts';
import { labelNames, managedBy } from '@r-db/proto/leases.ts';
import { canonicalJson, type Json } from './canonical-json.ts';
import { type Host, isSameHost, parseHost, trimHost } from './hosts.ts';
import { type KubernetesObject, keyText, type ObjectKey, type Pod } from './kubernetes-objects.ts';
import { limits } from './limits.ts';
import { ObjectTooLargeError, type View } from './object-api.ts';
import { clusterNameOf } from './object-names.ts';

const ownedResources: readonly Resource[] = [
  resourceTypes.StatefulSet,
  resourceTypes.Pod,
  resourceTypes.Lease,
  resourceTypes.ConfigMap,
  resourceTypes.Service,
  resourceTypes.ServiceAccount,
  resourceTypes.Role,
  resourceTypes.RoleBinding,
  resourceTypes.PodDisruptionBudget,
  resourceTypes.NetworkPolicy,
  resourceTypes.PersistentVolumeClaim,
  resourceTypes.Job,
];

const { Node, RDbBackup, RDbCluster, RDbImport } = resourceTypes;
/** Types that the API server may lack, or not show to the operator. Then there are none of them. */
const optionalResources: readonly Resource[] = [Node, RDbBackup, RDbImport];
/** Objects that users create. */
const customResources: readonly Resource[] = [RDbCluster, RDbBackup, RDbImport];

/** Keeps the fields that `clusterNameOf` reads, so that an object affects only its own cluster. */
const objectBound: ObjectBound = {
  bytesMax: limits.cachedObjectBytesMax,
  keptFields: [
    ['metadata', 'labels', labelNames.cluster],
    ['spec', 'cluster'],
  ],
};

/** Tenants can't write Kubernetes nodes, and all clusters need them. So they can be larger. */
const hostBound: ObjectBound = { bytesMax: limits.answerBytesMax.object, trimObject: trimHost };

export interface CachedViewOptions {
  readonly client: KubernetesClient;
  /** Empty: all namespaces. */
  readonly namespaces: readonly string[];
  /** Called with `namespace/name` of a cluster when an object of it has changed. */
  onChange(key: string): void;
  /** Called for every state of a pod, including the last one. */
  onPod(pod: Pod): void;
  onError(resource: Resource, error: Error): void;
}

export class CachedView implements View, AsyncDisposable {
  /** One informer for each namespace, or one for all of them. */
  readonly #informers = new Map<Resource, Informer<KubernetesObject>[]>();
  readonly #options: CachedViewOptions;
  /** Resolves for each optional type that the API server does not list. */
  readonly #refusals = new Map(
    optionalResources.map((resource) => [resource, Promise.withResolvers<void>()]),
  );
  /** The types that it does not list now. Their informers try again. */
  readonly #refused = new Set<Resource>();
  /** The types whose caches are filled. */
  readonly #filled = new Set<Resource>();
  /** Objects of a cluster by name. Without this index each reconcile would search all objects. */
  readonly #index = new Map<string, Map<string, KubernetesObject>>();

  constructor(options: CachedViewOptions) {
    this.#options = options;
    for (const resource of customResources) this.#startInformers(resource, undefined);
    for (const resource of ownedResources) {
      this.#startInformers(resource, `${labelNames.managedBy}=${managedBy}`);
    }
    this.#startInformers(Node, undefined);
  }

  /** Resolves when the required caches are filled. The first reconcile must wait for that. */
  async ready(): Promise<void> {
    await Promise.all(
      [...this.#informers.keys()].map((resource) => {
        const lists = Promise.all((this.#informers.get(resource) ?? []).map(({ ready }) => ready));
        const refusal = this.#refusals.get(resource)?.promise;
        return refusal === undefined ? lists : Promise.race([lists, refusal]);
      }),
    );
  }

  /** The plural names of the types for which `ready` waits. */
  get awaited(): readonly string[] {
    return [...this.#informers.keys()]
      .filter((resource) => !this.#filled.has(resource) && !this.#refused.has(resource))
      .map(({ plural }) => plural);
  }

  /** Milliseconds since the last message of the API server, on the quietest required watch. */
  ageMs(): number {
    const informers = [...this.#informers.keys()]
      .filter((resource) => !this.#refused.has(resource))
      .flatMap((resource) => this.#informers.get(resource) ?? []);
    return Math.max(...informers.map((informer) => informer.ageMs()));
  }

  /** Some can be an `OversizedObject`. */
  clusters(): readonly KubernetesObject[] {
    return (this.#informers.get(RDbCluster) ?? []).flatMap((one) => one.list());
  }

  async get(resource: Resource, { namespace, name }: ObjectKey) {
    const scope = resource.namespaced ? namespace : undefined;
    for (const informer of this.#informers.get(resource) ?? []) {
      const object = informer.get(scope, name);
      if (object !== undefined) return requireContent(resource, object);
    }
    return undefined;
  }

  async listOfCluster(resource: Resource, cluster: ObjectKey) {
    const objects = this.#index.get(indexKey(resource, keyText(cluster)))?.values() ?? [];
    return [...objects].map((object) => requireContent(resource, object));
  }

  /** Empty if the operator may not read Kubernetes nodes. */
  async listHosts(): Promise<readonly Host[]> {
    const informers = this.#informers.get(Node) ?? [];
    return informers.flatMap((informer) => informer.list()).map(parseHost);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    const all = [...this.#informers.values()].flat();
    await Promise.all(all.map((informer) => informer[Symbol.asyncDispose]()));
  }

  #startInformers(resource: Resource, labelSelector: string | undefined): void {
    const { client, namespaces } = this.#options;
    const scopes = resource.namespaced && namespaces.length > 0 ? namespaces : [undefined];
    const informers = scopes.map(
      (namespace) =>
        new Informer<KubernetesObject>({
          client,
          resource,
          selection: { namespace, labelSelector },
          objectBound: resource.namespaced ? objectBound : hostBound,
          onEvent: (event) => this.#handleEvent(resource, event),
          onError: (error) => this.#handleError(resource, error),
        }),
    );
    this.#informers.set(resource, informers);
    void Promise.all(informers.map(({ ready }) => ready)).then(() => {
      this.#filled.add(resource);
      this.#refused.delete(resource);
    });
  }

  #handleError(resource: Resource, error: Error): void {
    const refusal = this.#refusals.get(resource);
    if (refusal !== undefined && error instanceof KubernetesError) {
      if (error.status === 403 || error.status === 404) {
        this.#refused.add(resource);
        refusal.resolve();
      }
    }
    this.#options.onError(resource, error);
  }

  #handleEvent(resource: Resource, event: InformerEvent<KubernetesObject>): void {
    const { object } = event;
    const { onChange, onPod } = this.#options;
    if (resource === Node) {
      this.#handleHostEvent(event);
      return;
    }
    if (resource === resourceTypes.Pod && !(object instanceof OversizedObject)) {
      onPod(object as Pod);
    }
    const key = clusterKey(resource, object);
    const formerKey =
      event.kind === 'put' && event.before ? clusterKey(resource, event.before) : undefined;
    // Otherwise the former cluster would keep the last state of this object forever.
    if (formerKey !== undefined && formerKey !== key) {
      this.#updateIndex(resource, formerKey, { kind: 'deleted', object });
      onChange(formerKey);
    }
    if (key === undefined) return;
    if (resource !== RDbCluster) this.#updateIndex(resource, key, event);
    if (event.kind === 'put' && event.before !== undefined && isSame(event.before, object)) return;
    onChange(key);
  }

  #updateIndex(
    resource: Resource,
    key: string,
    { kind, object }: InformerEvent<KubernetesObject>,
  ): void {
    const entry = indexKey(resource, key);
    const objects = this.#index.get(entry) ?? new Map<string, KubernetesObject>();
    if (kind === 'deleted') objects.delete(object.metadata.name);
    else objects.set(object.metadata.name, object);
    if (objects.size === 0) this.#index.delete(entry);
    else this.#index.set(entry, objects);
  }

  /**
   * Triggers a reconcile of clusters with pods on this host, if its zone has changed, or if the host
   * was lost, came back, or will be shut down.
   */
  #handleHostEvent({ kind, object, ...event }: InformerEvent<KubernetesObject>): void {
    const before = 'before' in event ? event.before : undefined;
    const isSame = before !== undefined && isSameHost(parseHost(before), parseHost(object));
    if (kind === 'deleted' || isSame) return;
    for (const informer of this.#informers.get(resourceTypes.Pod) ?? []) {
      for (const pod of informer.list()) {
        const key = clusterKey(resourceTypes.Pod, pod);
        if (key !== undefined && (pod as Pod).spec?.nodeName === object.metadata.name) {
          this.#options.onChange(key);
        }
      }
    }
  }
}

/** If an object seemed missing or empty, the operator would recreate it, or give up its data. */
function requireContent(resource: Resource, object: KubernetesObject): KubernetesObject {
  if (object instanceof OversizedObject) {
    throw new ObjectTooLargeError(resource, object.metadata.name);
  }
  return object;
}

function clusterKey({ kind }: Resource, object: KubernetesObject): string | undefined {
  const { namespace = '' } = object.metadata;
  // Objects in lists have no kind.
  const name = clusterNameOf({ ...object, kind });
  return name === undefined ? undefined : keyText({ namespace, name });
}

function indexKey(resource: Resource, cluster: string): string {
  return `${resource.plural} ${cluster}`;
}

/**
 * Compares two versions of an object, without fields that change at every write (resource version,
 * renew time).
 */
export function isSame(before: KubernetesObject, after: KubernetesObject): boolean {
  return canonicalJson(comparableContent(before)) === canonicalJson(comparableContent(after));
}

function comparableContent(object: KubernetesObject): Json {
  const { resourceVersion: _1, ...metadata } = object.metadata as unknown as Record<string, Json>;
  const { managedFields: _2, ...kept } = metadata;
  const { renewTime: _3, ...spec } = (object.spec ?? {}) as Record<string, Json>;
  const isLease = object.metadata.labels?.[labelNames.kind] === 'Node';
  const annotations = { ...((kept['annotations'] ?? {}) as Record<string, Json>) };
  if (isLease) delete annotations['rdb.dev/revision'];
  return {
    ...(object as unknown as Record<string, Json>),
    metadata: { ...kept, annotations },
    ...(object.spec === undefined ? {} : { spec: isLease ? spec : (object.spec as Json) }),
  };
}
