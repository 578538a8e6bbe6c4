/**
 * Lets a new cluster continue with the volumes of a deleted one, if a person asks for it. The new
 * cluster takes the old hash seed, and marks the claims as its own. It creates no empty shards. Instead,
 * the phase `recreateLeases` finds the newest stored copies, as after a loss of all pods and Leases.
 */
import { resourceTypes } from '@r-db/kubernetes/resources.ts';
import { annotationOf, type KubernetesObject } from '../kubernetes-objects.ts';
import { limits } from '../limits.ts';
import { annotations, nodeName, objectNames, ordinalOf } from '../object-names.ts';
import { isNewCluster } from '../plan/current-assignments.ts';
import { type Context, requestRecheck } from '../reconcile-context.ts';
import type { StoredCluster } from '../specs/volume-secret.ts';
import {
  asOwnClaim,
  claimOfNode,
  isForeignClaim,
  isOwnClaim,
  keptClaims,
  nodeOfClaim,
} from '../specs/volumes.ts';
import { wantedNodes } from '../wanted-nodes.ts';
import { readStoredCluster } from './describe-volumes.ts';
import { ensurePeerSecret } from './ensure-peer-secret.ts';

const { PersistentVolumeClaim } = resourceTypes;

/**
 * Returns true while a new cluster has volumes of another one. Then the caller must create nothing,
 * because a new hash seed or a new Lease would make their data unusable.
 */
export async function adoptVolumes(context: Context): Promise<boolean> {
  const { cluster, observed, resolved, findings } = context;
  const hasBegun = observed.statefulSet !== undefined || !isNewCluster(cluster);
  if (resolved.persistence === undefined || hasBegun) return false;
  const stored = await readStoredCluster(context);
  // Claims from snapshots have neither labels nor an annotation. Only the Secret shows that they have data.
  const hasPredecessor = stored !== undefined && stored.uid !== cluster.metadata.uid;
  const uncached = hasPredecessor ? keptClaims(await getUncachedClaims(context)) : [];
  const foreign = [...keptClaims(observed.claims), ...uncached].filter((claim) =>
    hasPredecessor ? !isOwnClaim(cluster, claim) : isForeignClaim(cluster, claim),
  );
  if (foreign.length === 0) {
    // Until the cache has the adopted claims, the cluster would look empty.
    if (uncached.length > 0) requestRecheck(findings, limits.failoverSettledMs);
    return uncached.length > 0;
  }
  findings.adoptionAdvice = findObstacle(context, stored, foreign);
  if (stored !== undefined && findings.adoptionAdvice === undefined) {
    await claimVolumes(context, stored, foreign);
  }
  if (findings.adoptionAdvice !== undefined) {
    findings.foreignVolumes.push(...foreign.map(({ metadata }) => metadata.name));
  }
  return true;
}

/** The cache only has claims with labels. This asks for those of all wanted nodes, and then up to a long gap. */
async function getUncachedClaims({
  cluster,
  observed,
  tools,
}: Context): Promise<KubernetesObject[]> {
  const { name: clusterName, namespace } = cluster.metadata;
  const claims: KubernetesObject[] = [];
  let end = wantedNodes(cluster);
  for (let ordinal = 0; ordinal < limits.nodesMax; ordinal++) {
    if (ordinal > end + limits.missingClaimsMax) break;
    const name = claimOfNode(nodeName(clusterName, ordinal));
    if (!observed.claims.some(({ metadata }) => metadata.name === name)) {
      const claim = await tools.api.get(PersistentVolumeClaim, { namespace, name });
      if (claim === undefined) continue;
      claims.push(claim);
    }
    end = Math.max(end, ordinal + 1);
  }
  return claims;
}

/** Returns what a person must do before the cluster can use the volumes, or why it never can. */
function findObstacle(
  { cluster }: Context,
  stored: StoredCluster | undefined,
  foreign: readonly KubernetesObject[],
): string | undefined {
  const { name, namespace } = cluster.metadata;
  const isOfStored = (claim: KubernetesObject) =>
    [undefined, stored?.uid].includes(annotationOf(claim, annotations.clusterId)) ||
    annotationOf(claim, annotations.adoptedFrom) === stored?.uid;
  if (stored === undefined || !foreign.every(isOfStored)) {
    return `Secret ${objectNames(name).volumeSecret} does not describe these volumes. To use them, create it as docs/persistence.md describes`;
  }
  if (stored.hasSplits) return 'No cluster can use it, because its shards were split';
  if (stored.shards !== cluster.spec.shards) {
    return `To use it, delete this cluster, and create it with shards: ${stored.shards}`;
  }
  // The operator deletes the volumes of nodes that the cluster doesn't want.
  const ordinals = foreign.map(({ metadata }) => ordinalOf(name, nodeOfClaim(metadata.name)) ?? 0);
  const nodes = Math.max(...ordinals) + 1;
  if (wantedNodes(cluster) < nodes) {
    const field = cluster.spec.autoscaling === undefined ? 'nodes' : 'autoscaling.minNodes';
    return `To use it, first raise ${field} to ${nodes}`;
  }
  if (cluster.metadata.annotations?.[annotations.adoptVolumes] === stored.uid) return undefined;
  return `To continue with it: kubectl -n ${namespace} annotate --overwrite rdb ${name} ${annotations.adoptVolumes}=${stored.uid}`;
}

async function claimVolumes(
  context: Context,
  { uid, hashSeed }: StoredCluster,
  claims: readonly KubernetesObject[],
): Promise<void> {
  const { cluster, findings, tools } = context;
  const secret = await ensurePeerSecret(context, { hashSeed });
  // The findings have the reason.
  if (secret === undefined) return;
  if (secret.hashSeed !== hashSeed) {
    findings.adoptionAdvice =
      'This cluster has another hash seed. To use the data, delete the cluster, and create it with persistence';
    return;
  }
  await tools.events.record(cluster, {
    reason: 'VolumesAdopted',
    type: 'Normal',
    message: `The cluster continues with the volumes of the deleted cluster ${uid}`,
    occasion: uid,
  });
  for (const claim of claims) {
    // The Secret names the old cluster until all claims are marked. This cluster can be deleted before that.
    const texts = { ...claim.metadata.annotations, [annotations.adoptedFrom]: uid };
    const adopted = { ...claim, metadata: { ...claim.metadata, annotations: texts } };
    await tools.api.replace(PersistentVolumeClaim, asOwnClaim(cluster, adopted));
  }
  requestRecheck(findings, limits.failoverSettledMs);
}
