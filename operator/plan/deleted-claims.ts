/** Kubernetes keeps a deleted claim as long as its pod runs. So the volume ends with the pod, and can't keep its data. */
import { namesText } from '../condition-format.ts';
import type { Observed, ObservedNode } from '../observe-cluster.ts';
import { claimOfNode, usesVolume } from '../specs/volumes.ts';

export function hasDeletedClaim({ claims }: Observed, { name, pod }: ObservedNode): boolean {
  const claim = claims.find(({ metadata }) => metadata.name === claimOfNode(name));
  return usesVolume(pod?.spec) && claim?.metadata.deletionTimestamp !== undefined;
}

export function deletedClaimsText(observed: Observed): string | undefined {
  const nodes = observed.nodes.filter((node) => !node.isLeaving && hasDeletedClaim(observed, node));
  if (nodes.length === 0) return undefined;
  const { name, namespace } = observed.cluster.metadata;
  const first = observed.nodes.length === 1 ? ', first add a second node, and then run' : '';
  return (
    `PersistentVolumeClaims ${namesText(nodes.map((node) => claimOfNode(node.name)))} were deleted, and end with their pods. ` +
    (observed.cluster.spec.hibernate === true ? 'The hibernation waits for new ones. ' : '') +
    `For new volumes${first}: kubectl -n ${namespace} rollout restart statefulset/${name}`
  );
}
