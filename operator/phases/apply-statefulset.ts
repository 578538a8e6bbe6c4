/**
 * Creates or changes the StatefulSet of a cluster. Kubernetes doesn't allow changes of its claims. So a
 * StatefulSet with other claims is deleted without its pods, and the next one adopts them.
 */
import { resourceTypes } from '@r-db/kubernetes/resources.ts';
import { applyObject, deleteOwnObject, recordRefusal, tryWrite } from '../apply-object.ts';
import { addEndedPods } from '../ended-pods.ts';
import { type KubernetesObject, keyOf } from '../kubernetes-objects.ts';
import { limits } from '../limits.ts';
import { isApiError } from '../object-api.ts';
import { isOwn } from '../observe-cluster.ts';
import { findLosses } from '../plan/lost-shards.ts';
import { lacksShardLease } from '../plan/missing-leases.ts';
import { imageOf } from '../plan/node-image.ts';
import { findBlockingNode } from '../plan/plan-replacement.ts';
import { remainingNodes } from '../plan/remaining-nodes.ts';
import { areAllClaimsUnbound } from '../plan/unbound-claims.ts';
import { type Context, isBlocked, requestRecheck } from '../reconcile-context.ts';
import type { PodTemplate } from '../specs/pod-template.ts';
import { buildStatefulSet } from '../specs/statefulset.ts';
import { hasSameClaims, keepAdmittedClaims, makesClaims } from '../specs/volumes.ts';
import { templateOf } from './choose-pod-template.ts';

/**
 * While pods get their first volumes, the controller can't create pods behind one that has none. The rollout
 * needs these pods to keep enough copies. So the StatefulSet has no claims until they exist.
 */
export function buildNextStatefulSet(
  context: Context,
  template: PodTemplate,
  replicas: number,
): KubernetesObject {
  const { cluster, observed, resolved } = context;
  const nodes = remainingNodes(observed).filter(({ ordinal }) => ordinal < replicas);
  if (findBlockingNode(nodes, template)?.blocksOthers !== true || areVolumesNeeded(context)) {
    return buildStatefulSet(cluster, { template, replicas, persistence: resolved.persistence });
  }
  const interim = interimTemplateOf(context);
  return buildStatefulSet(cluster, { template: interim, replicas, persistence: undefined });
}

/** The template of missing pods while older ones have no volumes yet. */
export function interimTemplateOf(context: Context): PodTemplate {
  const inMemory = { ...context, resolved: { ...context.resolved, persistence: undefined } };
  return templateOf(inMemory, imageOf(context));
}

/** Returns undefined while there is no StatefulSet with the wanted claims. */
export async function applyStatefulSet(
  context: Context,
  built: KubernetesObject,
): Promise<KubernetesObject | undefined> {
  const { observed, tools, cluster, findings } = context;
  const known = observed.statefulSet ?? (await getUncachedSet(context, built));
  const wanted = keepAdmittedClaims({ actual: known, wanted: built });
  if (known === undefined) {
    return applyObject(context, resourceTypes.StatefulSet, addEndedPods(context, wanted), known);
  }
  const isReplaced =
    known.metadata.deletionTimestamp === undefined && !hasSameClaims(known, wanted);
  if (!isReplaced) {
    const applied = await applyObject(context, resourceTypes.StatefulSet, wanted, known);
    // A cluster can hibernate with a refused template, so it must also wake up with one.
    const isStopped = isOwn(cluster, known) && known.spec?.['replicas'] === 0;
    return applied ?? (isStopped ? startPods(context, known, wanted) : undefined);
  }
  if (!makesClaims(wanted) && mustKeepVolumes(context)) {
    return startPods(context, known, wanted);
  }
  // A blocked reconcile creates no StatefulSet, so the old one must stay.
  if (isBlocked(findings) || (await isRefused(context, wanted))) {
    const needsPods = Number(wanted.spec?.['replicas']) > Number(known.spec?.['replicas']);
    // Pods without their volumes would look as if they had no stored copies.
    const lacksVolumes = !makesClaims(known) && areVolumesNeeded(context);
    return needsPods && !lacksVolumes ? startPods(context, known, wanted) : undefined;
  }
  const { name, uid = '' } = known.metadata;
  await tools.events.record(cluster, {
    reason: 'VolumesChanging',
    type: 'Normal',
    message: `Replacing StatefulSet ${name}, because its volumes change. Its pods stay`,
    occasion: uid,
  });
  await deleteOwnObject(context, resourceTypes.StatefulSet, known, { propagationPolicy: 'Orphan' });
  requestRecheck(findings, limits.releaseRetryMs);
  return undefined;
}

/** The cache can lack a new StatefulSet. The API server would refuse an update that changes its claims. */
async function getUncachedSet(
  { tools, cluster }: Context,
  built: KubernetesObject,
): Promise<KubernetesObject | undefined> {
  const actual = await tools.api.get(resourceTypes.StatefulSet, keyOf(built));
  return isOwn(cluster, actual) ? actual : undefined;
}

/**
 * Checks the new StatefulSet while the old one still exists, because no pod would start without one.
 * The API server validates an object before it finds that its name is taken.
 */
async function isRefused(context: Context, wanted: KubernetesObject): Promise<boolean> {
  try {
    await context.tools.api.create(resourceTypes.StatefulSet, wanted);
  } catch (error) {
    if (isApiError(error, 'AlreadyExists')) return false;
    if (!isApiError(error, 'Forbidden', 'Invalid')) throw error;
    // A quota can forbid a second StatefulSet, and allow the replacement. It is checked after all policies.
    if (error.message.includes('exceeded quota')) return false;
    recordRefusal(context, `StatefulSet ${wanted.metadata.name}`, error);
    return true;
  }
  return false;
}

/** True if all processes with the data of a shard have ended. Then only the volumes can have it. */
const areVolumesNeeded = ({ observed, tools, nowMs }: Context): boolean =>
  findLosses(observed, { history: tools.history, nowMs }).length > 0;

/**
 * Without a readable Lease, nobody knows whether a process still has the data of its shard. That only stops a change that
 * turns persistence off. While it is turned on, missing pods need the StatefulSet without claims, or they can't start.
 */
function mustKeepVolumes(context: Context): boolean {
  const { observed, resolved } = context;
  if (areAllClaimsUnbound(observed)) return false;
  const isUnknown =
    lacksShardLease(observed) ||
    observed.shards.values().some(({ content }) => content === undefined);
  return areVolumesNeeded(context) || (isUnknown && resolved.persistence === undefined);
}

/** Changes only the number of pods, so that they start with the volumes that they had. */
async function startPods(
  context: Context,
  known: KubernetesObject,
  { spec }: KubernetesObject,
): Promise<KubernetesObject | undefined> {
  const replicas = spec?.['replicas'] ?? 0;
  if (known.spec?.['replicas'] === replicas) return known;
  const started = { ...known, spec: { ...known.spec, replicas } };
  return await tryWrite(context, known, () =>
    context.tools.api.replace(resourceTypes.StatefulSet, started),
  );
}
