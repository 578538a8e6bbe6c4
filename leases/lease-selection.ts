/**
 * A label doesn't prove that a Lease belongs to a cluster. A compromised node of another cluster can give its own Leases any
 * label and any content, but no other names. So lists and watches keep only the identity of such a Lease.
 */
import { type ObjectBound, OversizedObject } from '@r-db/kubernetes/bounded-json.ts';
import type { KubernetesObject } from '@r-db/kubernetes/resources.ts';
import { labelNames, nodeOfLeaseName, shardOfLeaseName } from '@r-db/proto/leases.ts';
import { LeaseStoreError } from './lease-store-error.ts';
import { leaseBytesMax } from './limits.ts';

type Labels = Readonly<Record<string, string>>;

/** True if the labels select a cluster, and the Lease has none of its names. */
export function isForeignLease(labels: Labels, { metadata }: KubernetesObject): boolean {
  const cluster = labels[labelNames.cluster];
  const name = metadata?.name;
  // An error in a watch has no name.
  if (cluster === undefined || name === undefined) return false;
  return (nodeOfLeaseName(cluster, name) ?? shardOfLeaseName(cluster, name)) === undefined;
}

export function leaseBoundOf(labels: Labels): ObjectBound {
  return {
    bytesMax: leaseBytesMax,
    trimObject: (object: KubernetesObject) => {
      if (!isForeignLease(labels, object)) return object;
      const { name, namespace, uid, resourceVersion } = object.metadata ?? {};
      return { metadata: { name, namespace, uid, resourceVersion } };
    },
  };
}

/** Throws LeaseStoreError `Malformed` if the Lease was above the bound. It must not seem missing or empty. */
export function requireWholeLease(object: KubernetesObject): void {
  const name = object.metadata?.name;
  if (!(object instanceof OversizedObject)) return;
  const text = `Lease ${name} is too large or too deeply nested: reduce it to less than ${leaseBytesMax / 1024} KiB`;
  throw new LeaseStoreError('Malformed', text);
}
