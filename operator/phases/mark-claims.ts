/**
 * Marks the claims that somebody has made in advance, to choose the volumes. The operator only watches claims with
 * its labels. Without them, it would not keep the hash seed of these volumes after the deletion of the cluster.
 */
import { resourceTypes } from '@r-db/kubernetes/resources.ts';
import { tryWrite } from '../apply-object.ts';
import { containsJson } from '../canonical-json.ts';
import { ownedLabels } from '../object-names.ts';
import { copiesOf } from '../plan/serving-copies.ts';
import type { Context } from '../reconcile-context.ts';
import {
  asOwnClaim,
  claimOfNode,
  isForeignClaim,
  isOwnClaim,
  usesVolume,
} from '../specs/volumes.ts';

const { PersistentVolumeClaim } = resourceTypes;

export async function markClaims(context: Context): Promise<void> {
  const { observed, cluster } = context;
  const own = observed.claims.filter((claim) => isOwnClaim(cluster, claim));
  const marked = new Set(own.map(({ metadata }) => metadata.name));
  const copies = copiesOf(observed);
  const inSync = new Set([...observed.shards.keys()].flatMap((shard) => [...copies(shard).inSync]));
  for (const { name, pod } of observed.nodes) {
    // A copy in sync proves that the node has accepted the volume. Nodes refuse those of other applications.
    const isInUse = inSync.has(name) && usesVolume(pod?.spec);
    if (isInUse && !marked.has(claimOfNode(name))) await markClaim(context, claimOfNode(name));
  }
}

async function markClaim(context: Context, name: string): Promise<void> {
  const { cluster, tools } = context;
  const { namespace } = cluster.metadata;
  const claim = await tools.api.get(PersistentVolumeClaim, { namespace, name });
  if (claim === undefined || isForeignClaim(cluster, claim)) return;
  const { metadata } = claim;
  const labels = ownedLabels(cluster.metadata.name, 'node');
  // The cache can lag behind.
  if (isOwnClaim(cluster, claim) && containsJson(metadata.labels ?? {}, labels)) return;
  const marked = asOwnClaim(cluster, claim);
  await tryWrite(context, marked, () => tools.api.replace(PersistentVolumeClaim, marked));
}
