/** The volume of a node that should leave can have the last copy of a shard, even without a pod or a node Lease. */
import { nodeName, ordinalOf } from '../object-names.ts';
import type { Observed } from '../observe-cluster.ts';
import { isOwnClaim, keptClaims, nodeOfClaim } from '../specs/volumes.ts';
import { wantedNodes } from '../wanted-nodes.ts';
import { lacksShardLease } from './missing-leases.ts';
import { isNamed } from './remaining-nodes.ts';

/** Returns the ordinals of the leaving nodes whose volumes are still needed. */
export function findStoringOrdinals(
  observed: Pick<Observed, 'cluster' | 'claims' | 'shardCount' | 'shards' | 'statefulSet'>,
): number[] {
  const { cluster, claims, statefulSet } = observed;
  const { name } = cluster.metadata;
  // Without shard Leases, only a StatefulSet with pods shows which nodes have already left.
  const pods = Number(statefulSet?.spec?.['replicas'] ?? 0);
  const end = lacksShardLease(observed) && pods > 0 ? pods : Number.POSITIVE_INFINITY;
  // Restored Leases can lack such a node. After a hibernation, it must first report its volume.
  const isStopped = statefulSet !== undefined && pods === 0;
  return keptClaims(claims)
    .filter((claim) => isOwnClaim(cluster, claim))
    .flatMap(({ metadata }) => ordinalOf(name, nodeOfClaim(metadata.name)) ?? [])
    .filter((ordinal) => ordinal >= wantedNodes(cluster) && ordinal < end)
    .filter((ordinal) => isStopped || isNamed(observed, nodeName(name, ordinal)));
}
