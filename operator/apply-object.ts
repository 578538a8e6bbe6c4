/**
 * Creates an object of a cluster, or changes it to the wanted state. Never changes an object of
 * another owner.
 */
import type { Resource } from '@r-db/kubernetes/resources.ts';
import { canonicalJson, containsJson, type Json } from './canonical-json.ts';
import { annotationOf, controllerOf, type KubernetesObject, keyOf } from './kubernetes-objects.ts';
import { limits } from './limits.ts';
import { mergeTexts, parseMetadataNames } from './metadata-names.ts';
import { ApiError, type Deletion, isApiError } from './object-api.ts';
import { annotations } from './object-names.ts';
import { isOwn } from './observe-cluster.ts';
import { crdKind } from './rdbcluster.ts';
import type { Context } from './reconcile-context.ts';

/**
 * Returns undefined if the operator can't write the object, and adds the reason to the findings.
 * Throws all other errors.
 */
export async function applyObject(
  context: Context,
  resource: Resource,
  wanted: KubernetesObject,
  known: KubernetesObject | undefined,
): Promise<KubernetesObject | undefined> {
  return tryWrite(context, wanted, async () => {
    const { api } = context.tools;
    if (known === undefined) {
      try {
        return await api.create(resource, wanted);
      } catch (error) {
        if (!isApiError(error, 'AlreadyExists')) throw error;
      }
    }
    // The cache holds only objects with our labels. Only the API server knows whether the name is
    // taken.
    const actual = known ?? (await api.get(resource, keyOf(wanted)));
    if (actual === undefined) return await api.create(resource, wanted);
    if (!checkOwnership(context, resource, actual)) return undefined;
    return isUpToDate(actual, wanted)
      ? actual
      : await api.replace(resource, mergeObject(actual, wanted));
  });
}

/**
 * Runs a write. If the API server refuses it (Forbidden, Invalid), adds a finding and returns
 * undefined, since only a person can fix that.
 */
export async function tryWrite<T>(
  context: Context,
  object: { readonly kind: string; readonly metadata: { readonly name: string } },
  write: () => Promise<T>,
): Promise<T | undefined> {
  try {
    return await write();
  } catch (error) {
    if (!isApiError(error, 'Forbidden', 'Invalid')) throw error;
    recordRefusal(context, `${object.kind} ${object.metadata.name}`, error);
    return undefined;
  }
}

export function recordRefusal({ findings }: Context, what: string, error: ApiError): void {
  const list = error.code === 'Forbidden' ? findings.forbidden : findings.rejected;
  const isFrozen = error.message.includes('`immutable` is set');
  list.push(`${what}: ${error.message}${isFrozen ? frozenAdvice : ''}`);
}

const frozenAdvice =
  '. Somebody has made it immutable. Delete it, and then restart the pods with kubectl rollout restart, ' +
  'because Kubernetes passes no further change of it to running pods';

/**
 * Begins a series of similar writes. The returned function is false after too many refusals from now on.
 * The reconcile is then blocked, so a later one retries the omitted writes.
 *
 * The function throws ApiError once the cluster is deleted. Kubernetes then removes each new object,
 * so no quota would end the series.
 */
export function beginWriteSeries(context: Context): () => Promise<boolean> {
  const { findings, cluster } = context;
  const count = () => findings.forbidden.length + findings.rejected.length;
  const before = count();
  return async () => {
    if (count() - before >= limits.similarRefusalsMax) return false;
    if (!(await context.isClusterDeleted())) return true;
    throw new ApiError('NotFound', `${crdKind} ${cluster.metadata.name} was deleted`);
  };
}

/** Deletes an object if this cluster owns it and nobody is deleting it. */
export async function deleteOwnObject(
  context: Context,
  resource: Resource,
  object: KubernetesObject,
  options: Pick<Deletion, 'propagationPolicy'> = {},
): Promise<void> {
  const { uid, resourceVersion, deletionTimestamp } = object.metadata;
  if (!isOwn(context.cluster, object) || deletionTimestamp !== undefined) return;
  if (uid === undefined || resourceVersion === undefined) return;
  await tryWrite(context, { ...object, kind: resource.kind }, () =>
    context.tools.api.delete(resource, keyOf(object), { uid, resourceVersion, ...options }),
  );
}

/** True if all wanted fields have their values, and nothing remains of an earlier wanted state. */
export function isUpToDate(actual: KubernetesObject, wanted: KubernetesObject): boolean {
  const { apiVersion: _1, kind: _2, metadata, ...body } = wanted;
  const { labels, annotations: texts, ownerReferences } = metadata;
  // Pods mount the whole ConfigMap, so an entry that is not wanted is a difference.
  const entries = Object.keys(actual.data ?? {});
  return (
    (wanted.data === undefined || entries.every((name) => name in (wanted.data ?? {}))) &&
    actual.binaryData === undefined &&
    annotationOf(actual, annotations.appliedHash) ===
      annotationOf(wanted, annotations.appliedHash) &&
    hasSameSelectors(actual, wanted) &&
    containsJson(actual as unknown as Json, body as unknown as Json) &&
    containsJson(
      actual.metadata as unknown as Json,
      JSON.parse(JSON.stringify({ labels, annotations: texts, ownerReferences })) as Json,
    )
  );
}

/** A selector with one more label selects other pods, so it must be exactly the wanted one. */
function hasSameSelectors(actual: KubernetesObject, wanted: KubernetesObject): boolean {
  return ['selector', 'podSelector'].every(
    (field) => canonicalJson(actual.spec?.[field]) === canonicalJson(wanted.spec?.[field]),
  );
}

/**
 * Merges the wanted fields into the object. Keeps fields that the server and others have added,
 * except inside fields that we own as a whole.
 */
export function mergeObject(actual: KubernetesObject, wanted: KubernetesObject): KubernetesObject {
  const { apiVersion, kind, metadata, ...body } = wanted;
  const spec = kind === 'Service' ? { spec: serviceSpec(actual, wanted) } : {};
  const {
    [annotations.hashSeed]: _,
    [annotations.serviceMetadata]: names,
    ...texts
  } = actual.metadata.annotations ?? {};
  const before = parseMetadataNames(names);
  const { labels = {} } = actual.metadata;
  const { binaryData: _unwanted, ...kept } = actual;
  return {
    ...kept,
    ...body,
    ...spec,
    apiVersion,
    kind,
    metadata: {
      ...actual.metadata,
      labels: mergeTexts(labels, before.labels, metadata.labels ?? {}) ?? labels,
      annotations: mergeTexts(texts, before.annotations, metadata.annotations ?? {}) ?? texts,
      ...(metadata.ownerReferences === undefined
        ? {}
        : { ownerReferences: metadata.ownerReferences }),
    },
  };
}

/** Keeps the addresses and node ports that Kubernetes has given to a Service. */
function serviceSpec(actual: KubernetesObject, wanted: KubernetesObject) {
  // A removed list of ranges must not stay. Kubernetes itself never sets it.
  const { ports: before, loadBalancerSourceRanges: _, ...given } = actual.spec ?? {};
  const ports = (wanted.spec?.['ports'] ?? []) as readonly { name: string }[];
  const old = (Array.isArray(before) ? before : []) as readonly {
    name?: string;
    nodePort?: number;
  }[];
  const keepsNodePorts =
    wanted.spec?.['type'] !== 'ClusterIP' && wanted.spec?.['type'] !== undefined;
  return {
    ...given,
    ...wanted.spec,
    ports: ports.map((port) => {
      const nodePort = old.find(({ name }) => name === port.name)?.nodePort;
      return keepsNodePorts && nodePort !== undefined ? { ...port, nodePort } : port;
    }),
  };
}

/**
 * True if this cluster owns the object and nobody is deleting it. Otherwise adds a finding:
 * Kubernetes soon deletes an object of an earlier cluster of this name, and the operator never
 * changes any other object.
 */
export function checkOwnership(
  { cluster, findings }: Context,
  resource: Resource,
  actual: KubernetesObject,
): boolean {
  const name = `${resource.kind} ${actual.metadata.name}`;
  const owner = controllerOf(actual);
  const isOurs = isOwn(cluster, actual);
  if (isOurs && actual.metadata.deletionTimestamp === undefined) return true;
  const isLeaving = isOurs || (owner?.kind === crdKind && owner.name === cluster.metadata.name);
  (isLeaving ? findings.beingDeleted : findings.foreign).push(name);
  return false;
}
