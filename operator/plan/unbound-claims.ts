/** A claim that never got a volume has no data, for example with a mistyped StorageClass. The operator need not wait for it. */
import type { KubernetesObject } from '../kubernetes-objects.ts';
import type { Observed, ObservedNode } from '../observe-cluster.ts';
import { nodeOfClaim } from '../specs/volumes.ts';

const isUnbound = ({ spec, status }: KubernetesObject): boolean =>
  status?.['phase'] === 'Pending' && spec?.['volumeName'] === undefined;

export const areAllClaimsUnbound = ({ claims }: Observed): boolean =>
  claims.length > 0 && claims.every(isUnbound);

/** True if the pod has no host, and its claim has no volume. */
export function waitsForUnboundClaim({ claims }: Observed, { name, pod }: ObservedNode): boolean {
  const claim = claims.find(({ metadata }) => nodeOfClaim(metadata.name) === name);
  return pod?.spec?.nodeName === undefined && claim !== undefined && isUnbound(claim);
}
