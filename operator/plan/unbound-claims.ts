/** A claim that never got a volume has no data, for example with a mistyped StorageClass. The operator need not wait for it. */
import type { KubernetesObject } from '../kubernetes-objects.ts';
import type { Observed, ObservedNode } from '../observe-cluster.ts';
import { nodeOfClaim, usesVolume } from '../specs/volumes.ts';

/** With one of these fields, a pending claim can get a volume that has data, as from a snapshot. */
const dataSources = ['volumeName', 'selector', 'dataSource', 'dataSourceRef'];

const isUnbound = ({ spec, status }: KubernetesObject): boolean =>
  status?.['phase'] === 'Pending' && dataSources.every((field) => spec?.[field] === undefined);

export const areAllClaimsUnbound = ({ claims }: Observed): boolean =>
  claims.length > 0 && claims.every(isUnbound);

/** True if the pod has no host, and needs a claim that has no volume. */
export function waitsForUnboundClaim({ claims }: Observed, { name, pod }: ObservedNode): boolean {
  const claim = claims.find(({ metadata }) => nodeOfClaim(metadata.name) === name);
  const awaitsVolume = usesVolume(pod?.spec) && pod?.spec?.nodeName === undefined;
  return awaitsVolume && claim !== undefined && isUnbound(claim);
}
