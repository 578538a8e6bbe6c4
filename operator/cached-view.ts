/**
 * Caches of all objects that the operator reads. Watches keep them current. Each relevant change
 * triggers a reconcile of its cluster; others, such as a renewed node Lease, don't.
 */
import { type ObjectBound, OversizedObject } from '@r-db/kubernetes/bounded-json.ts';
import { Informer, type InformerEvent } from '@r-db/kubernetes/informer.ts';
import type { KubernetesClient } from '@r-db/kubernetes/kubernetes-client.ts';
import { KubernetesError } from '@r-db/kubernetes/kubernetes-error.ts';
import { type Resource, resourceTypes } from '@r-db/kubernetes/resources.ts';
import { labelNames, managedBy, nodeOfLeaseName, shardOfLeaseName } from '@r-db/proto/leases.ts';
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
  /** `name`: that of the list, as in `awaited`. */
  onError(resource: Resource, error: Error, name: string): void;
}

/** The objects of one type, in one namespace or in all. */
interface Cache {
  readonly name: string;
  readonly resource: Resource;
  readonly namespace: string | undefined;
  readonly informer: Informer<KubernetesObject>;
  /** After a refusal, the informer tries again. */
  state: 'empty' | 'refused' | 'filled';
}

const isLeftOut = ({ state, resource }: Cache): boolean =>
  state === 'refused' && optionalResources.includes(resource);

const isAwaited = (cache: Cache): boolean => cache.state !== 'filled' && !isLeftOut(cache);

const scopesOf = ({ namespaces }: CachedViewOptions): readonly (string | undefined)[] =>
  namespaces.length > 0 ? namespaces : [undefined];

export class CachedView implements View, AsyncDisposable {
  /** One informer for each namespace, or one for all of them. */
  readonly #informers = new Map<Resource, Informer<KubernetesObject>[]>();
  readonly #options: CachedViewOptions;
  readonly #caches: Cache[] = [];
  readonly #ready = Promise.withResolvers<void>();
  /** Namespaces that lack a list, with their changed clusters. A reconcile would miss objects. Undefined: all namespaces. */
  readonly #incomplete: Map<string | undefined, Set<string>>;
  /** Objects of a cluster by name. Without this index each reconcile would search all objects. */
  readonly #index = new Map<string, Map<string, KubernetesObject>>();

  constructor(options: CachedViewOptions) {
    this.#options = options;
    this.#incomplete = new Map(scopesOf(options).map((namespace) => [namespace, new Set()]));
    for (const resource of customResources) this.#startInformers(resource, undefined);
    for (const resource of ownedResources) {
      this.#startInformers(resource, `${labelNames.managedBy}=${managedBy}`);
    }
    this.#startInformers(Node, undefined);
  }

  /**
   * Resolves when the caches are filled. The first reconcile must wait for that. It doesn't wait for a namespace
   * that refuses lists while others work, because somebody can have deleted it together with its Role.
   */
  ready(): Promise<void> {
    return this.#ready.promise;
  }

  /** The names of the missing lists. */
  get awaited(): readonly string[] {
    return this.#caches.filter(isAwaited).map(({ name }) => name);
  }

  /** Milliseconds since the last message of the API server, on the quietest required watch. */
  ageMs(): number {
    const required = this.#caches.filter((cache) => !isLeftOut(cache));
    return Math.max(...required.map(({ informer }) => informer.ageMs()));
  }

  /** Some can be an `OversizedObject`. */
  clusters(): readonly KubernetesObject[] {
    return (this.#informers.get(RDbCluster) ?? [])
      .flatMap((one) => one.list())
      .filter(({ metadata }) => !this.#incomplete.has(metadata.namespace));
  }

  /** Calls `onChange` for each cluster, and for each one that a backup or an import names. */
  reportAllClusters(): void {
    for (const resource of customResources) {
      for (const object of (this.#informers.get(resource) ?? []).flatMap((one) => one.list())) {
        const key = clusterKey(object);
        if (key !== undefined) this.#reportChange(key);
      }
    }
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
    return [...objects]
      .filter((object) => resource !== resourceTypes.Lease || isLeaseOf(cluster, object))
      .map((object) => requireContent(resource, object));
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
    const scopes = resource.namespaced ? scopesOf(this.#options) : [undefined];
    const informers = scopes.map((namespace) => {
      const informer = new Informer<KubernetesObject>({
        client: this.#options.client,
        resource,
        selection: { namespace, labelSelector },
        objectBound: resource.namespaced ? objectBound : hostBound,
        onEvent: (event) => this.#handleEvent(resource, event),
        onError: (error) => this.#handleError(cache, error),
      });
      const name = resource.plural + (scopes.length > 1 ? ` in ${namespace}` : '');
      const cache: Cache = { name, resource, namespace, informer, state: 'empty' };
      this.#caches.push(cache);
      void informer.ready.then(() => this.#setState(cache, 'filled'));
      return informer;
    });
    this.#informers.set(resource, informers);
  }

  #handleError(cache: Cache, error: Error): void {
    const { resource, name, state } = cache;
    const isRefusal = error instanceof KubernetesError && [403, 404].includes(error.status ?? 0);
    if (isRefusal && (state === 'empty' || optionalResources.includes(resource))) {
      this.#setState(cache, 'refused');
    }
    this.#options.onError(resource, error, name);
  }

  #setState(cache: Cache, state: Cache['state']): void {
    cache.state = state;
    const { namespace } = cache;
    if (!this.#caches.some((one) => one.namespace === namespace && isAwaited(one))) {
      const changed = this.#incomplete.get(namespace) ?? [];
      this.#incomplete.delete(namespace);
      for (const key of changed) this.#options.onChange(key);
    }
    const hasNamespace = this.#incomplete.size < new Set(scopesOf(this.#options)).size;
    if (hasNamespace && this.#caches.every((one) => one.state !== 'empty')) this.#ready.resolve();
  }

  #reportChange(key: string): void {
    const postponed = this.#incomplete.get(key.split('/')[0]);
    if (postponed === undefined) this.#options.onChange(key);
    else postponed.add(key);
  }

  #handleEvent(resource: Resource, event: InformerEvent<KubernetesObject>): void {
    const { object } = event;
    const { onPod } = this.#options;
    // Objects in lists have no kind, but messages and searches for Events need it.
    Object.assign(object, { kind: resource.kind });
    if (resource === Node) {
      this.#handleHostEvent(event);
      return;
    }
    if (resource === resourceTypes.Pod && !(object instanceof OversizedObject)) {
      onPod(object as Pod);
    }
    const key = clusterKey(object);
    const formerKey = event.kind === 'put' && event.before ? clusterKey(event.before) : undefined;
    // Otherwise the former cluster would keep the last state of this object forever.
    if (formerKey !== undefined && formerKey !== key) {
      this.#updateIndex(resource, formerKey, { kind: 'deleted', object });
      this.#reportChange(formerKey);
    }
    if (key === undefined) return;
    if (resource !== RDbCluster) this.#updateIndex(resource, key, event);
    if (event.kind === 'put' && event.before !== undefined && isSame(event.before, object)) return;
    this.#reportChange(key);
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
        const key = clusterKey(pod);
        if (key !== undefined && (pod as Pod).spec?.nodeName === object.metadata.name) {
          this.#reportChange(key);
        }
      }
    }
  }
}

/** A node can give its Lease the label of another cluster, but its Role only lets it write its own names. */
function isLeaseOf({ name }: ObjectKey, { metadata }: KubernetesObject): boolean {
  const number = nodeOfLeaseName(name, metadata.name) ?? shardOfLeaseName(name, metadata.name);
  return number !== undefined;
}

/** If an object seemed missing or empty, the operator would recreate it, or give up its data. */
function requireContent(resource: Resource, object: KubernetesObject): KubernetesObject {
  if (object instanceof OversizedObject) {
    throw new ObjectTooLargeError(resource, object.metadata.name);
  }
  return object;
}

function clusterKey(object: KubernetesObject): string | undefined {
  const { namespace = '' } = object.metadata;
  const name = clusterNameOf(object);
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
