/**
 * Manages the volumes of the nodes, except their creation by the StatefulSet: lets them grow, decides
 * whether they are deleted with the cluster, and deletes those of nodes that have left.
 */
import type { V1PersistentVolumeClaim } from '@kubernetes/client-node';
import { resourceTypes } from '@r-db/kubernetes/resources.ts';
import { tryWrite } from '../apply-object.ts';
import type { JsonObject } from '../canonical-json.ts';
import { type KubernetesObject, keyOf } from '../kubernetes-objects.ts';
import { limits } from '../limits.ts';
import { isApiError } from '../object-api.ts';
import { ordinalOf } from '../object-names.ts';
import { isNamed } from '../plan/remaining-nodes.ts';
import { parseQuantity } from '../quantity.ts';
import { asCluster, type RDbCluster } from '../rdbcluster.ts';
import { type Context, requestRecheck } from '../reconcile-context.ts';
import type { Persistence } from '../resolve-spec.ts';
import { ownerReference } from '../specs/owned-object.ts';
import { isForeignClaim, isOwnClaim, keptClaims, nodeOfClaim } from '../specs/volumes.ts';
import { wantedNodes } from '../wanted-nodes.ts';

export async function manageVolumes(context: Context): Promise<void> {
  const { observed, cluster, resolved, findings } = context;
  for (const claim of observed.claims) {
    if (claim.metadata.deletionTimestamp !== undefined) continue;
    if (isForeignClaim(cluster, claim) && resolved.persistence !== undefined) {
      findings.foreignVolumes.push(claim.metadata.name);
    }
    // A claim without a mark can be a restored one, with the data of an earlier cluster.
    if (!isOwnClaim(cluster, claim)) continue;
    if (hasLeft(context, claim)) await deleteClaim(context, claim);
    else if (resolved.persistence !== undefined) {
      await updateClaim(context, claim, resolved.persistence);
      reportStalledGrowth(context, claim, resolved.persistence);
    }
  }
}

/**
 * Applies `whenDeleted: Retain`. Nothing may delay this, not even a pause or a mistake in the spec, because the
 * deletion of the cluster is a usual next step.
 */
export async function retainVolumes(context: Context): Promise<void> {
  const { observed, cluster } = context;
  if (cluster.spec.persistence?.whenDeleted !== 'Retain') return;
  for (const claim of keptClaims(observed.claims)) {
    const owners = claim.metadata.ownerReferences ?? [];
    const ownerReferences = owners.filter(({ uid }) => uid !== cluster.metadata.uid);
    if (ownerReferences.length === owners.length) continue;
    const retained = { ...claim, metadata: { ...claim.metadata, ownerReferences } };
    await writeOwners(context, retained);
  }
}

/** Applies `size` and `whenDeleted` to the volumes of a stopped cluster, and deletes none. */
export async function updateStoppedVolumes(context: Context): Promise<void> {
  const { observed, cluster, resolved } = context;
  if (resolved.persistence === undefined) return;
  for (const claim of keptClaims(observed.claims)) {
    if (isOwnClaim(cluster, claim)) await updateClaim(context, claim, resolved.persistence);
  }
}

/**
 * True if the node of this volume has left the cluster for good. Its shards have moved, so the volume
 * has no copy that could ever continue (rule: recover-outside-set).
 */
function hasLeft({ observed, cluster }: Context, claim: KubernetesObject): boolean {
  const node = nodeOfClaim(claim.metadata.name);
  const ordinal = ordinalOf(cluster.metadata.name, node);
  if (ordinal === undefined || ordinal < wantedNodes(cluster)) return false;
  const pods = Number(observed.statefulSet?.spec?.['replicas'] ?? Number.POSITIVE_INFINITY);
  const exists = observed.nodes.some(({ name }) => name === node);
  return ordinal >= pods && !exists && !isNamed(observed, node);
}

/**
 * Old caches can show the cluster before it got this node again, with the same volume. So this asks the API
 * server whether the node should exist.
 */
async function isWantedAgain({ tools, cluster }: Context, claim: KubernetesObject) {
  const { name } = cluster.metadata;
  const ordinal = ordinalOf(name, nodeOfClaim(claim.metadata.name)) ?? 0;
  const current = await tools.api.get(resourceTypes.RDbCluster, keyOf(cluster));
  const set = await tools.api.get(resourceTypes.StatefulSet, keyOf(cluster));
  const nodes = current === undefined ? 0 : wantedNodes(asCluster(current));
  return ordinal < Math.max(nodes, Number(set?.spec?.['replicas'] ?? 0));
}

async function deleteClaim(context: Context, claim: KubernetesObject): Promise<void> {
  const { tools, cluster, findings } = context;
  const { name, uid = '', resourceVersion = '' } = claim.metadata;
  if (await isWantedAgain(context, claim)) {
    return requestRecheck(findings, limits.failoverSettledMs);
  }
  await tools.events.record(cluster, {
    reason: 'VolumeDeleted',
    type: 'Normal',
    message: `Deleting PersistentVolumeClaim ${name}, because its node has left the cluster`,
    occasion: uid,
  });
  const { api } = tools;
  try {
    await api.delete(resourceTypes.PersistentVolumeClaim, keyOf(claim), { uid, resourceVersion });
  } catch (error) {
    // Policies often protect claims. An unused one must not stop any other work.
    if (!isApiError(error, 'Forbidden', 'Invalid')) throw error;
    const message = `The unused PersistentVolumeClaim ${name} stays: ${error.message}`;
    await tools.events.record(cluster, {
      reason: 'VolumeKept',
      type: 'Warning',
      message,
      occasion: uid,
    });
  }
}

async function writeOwners(context: Context, claim: KubernetesObject): Promise<void> {
  await tryWrite(context, { ...claim, kind: 'PersistentVolumeClaim' }, () =>
    context.tools.api.replace(resourceTypes.PersistentVolumeClaim, claim),
  );
}

async function updateClaim(
  context: Context,
  claim: KubernetesObject,
  persistence: Persistence,
): Promise<void> {
  const { cluster, tools, findings } = context;
  const owned = withOwner(cluster, claim, persistence);
  const changed = withSize(owned, persistence);
  if (changed === claim) return;
  if (changed === owned) return await writeOwners(context, owned);
  const { api } = tools;
  try {
    await api.replace(resourceTypes.PersistentVolumeClaim, changed);
  } catch (error) {
    if (!isApiError(error, 'Forbidden', 'Invalid')) throw error;
    const { name } = claim.metadata;
    findings.volumeProblems.push(`${name} can't grow to ${persistence.size}: ${error.message}`);
    if (owned !== claim) await writeOwners(context, owned);
  }
}

/** Kubernetes deletes a claim with its owner. `retainVolumes` removes the owner again. */
function withOwner(
  cluster: RDbCluster,
  claim: KubernetesObject,
  { whenDeleted }: Persistence,
): KubernetesObject {
  const owners = claim.metadata.ownerReferences ?? [];
  const isOwned = owners.some(({ uid }) => uid === cluster.metadata.uid);
  if (whenDeleted === 'Retain' || isOwned) return claim;
  const ownerReferences = [...owners, { ...ownerReference(cluster), controller: false }];
  return { ...claim, metadata: { ...claim.metadata, ownerReferences } };
}

/** Volumes can only grow. One that existed before its claim can be large enough already. */
function withSize(claim: KubernetesObject, { size }: Persistence): KubernetesObject {
  const { requested, capacity } = readSizes(claim);
  if (isAtLeast(requested, { size }) || isAtLeast(capacity, { size })) return claim;
  const resources = claim.spec?.['resources'] as JsonObject | undefined;
  const grown = { ...resources, requests: { storage: size } };
  return { ...claim, spec: { ...claim.spec, resources: grown } };
}

/** The API server also accepts a larger request if the storage system then fails, or ignores it. */
function reportStalledGrowth(
  { tools, findings, nowMs }: Context,
  claim: KubernetesObject,
  { size }: Persistence,
): void {
  const { name, uid } = claim.metadata;
  const { requested, capacity } = readSizes(claim);
  const sinceMs = tools.history.unchangedSinceMs(`size/${uid}`, `${requested} ${capacity}`, nowMs);
  if (capacity === undefined || isAtLeast(capacity, { size })) return;
  if (!isAtLeast(requested, { size }) || nowMs - sinceMs < limits.volumeGrowthMs) return;
  findings.volumeProblems.push(
    `${name} still has ${capacity} instead of ${size} (kubectl describe pvc ${name})`,
  );
}

/** Returns quantities, such as `2Gi`. A claim without a volume has no capacity. */
function readSizes(claim: KubernetesObject): Record<'requested' | 'capacity', string | undefined> {
  const { spec, status } = claim as unknown as V1PersistentVolumeClaim;
  return {
    requested: spec?.resources?.requests?.['storage'],
    capacity: status?.capacity?.['storage'],
  };
}

const isAtLeast = (quantity: string | undefined, { size }: Pick<Persistence, 'size'>): boolean =>
  (parseQuantity(quantity ?? '0') ?? 0n) >= (parseQuantity(size) ?? 0n);
