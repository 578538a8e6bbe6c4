/**
 * Defines the volumes on which nodes store their data. The StatefulSet creates a claim for each pod,
 * and each replacement of the pod gets the same one.
 */
import type { V1Container, V1PersistentVolumeClaim } from '@kubernetes/client-node';
import { containsJson, type Json, type JsonObject } from '../canonical-json.ts';
import { annotationOf, type KubernetesObject } from '../kubernetes-objects.ts';
import { annotations, dataDirectory, ordinalOf, ownedLabels } from '../object-names.ts';
import { canonicalQuantity } from '../quantity.ts';
import type { RDbCluster } from '../rdbcluster.ts';
import type { Persistence } from '../resolve-spec.ts';
import type { Delivery } from './settings-mounts.ts';

const volumeName = 'data';

/** Kubernetes makes this name from that of the volume and the pod. */
export function claimOfNode(node: string): string {
  return `${volumeName}-${node}`;
}

export function nodeOfClaim(claim: string): string {
  return claim.slice(volumeName.length + 1);
}

/** A copy of a claim can have the same labels and annotations. Only its name shows that no node uses it. */
export function isClaimOfNode(cluster: RDbCluster, { metadata }: KubernetesObject): boolean {
  return ordinalOf(claimOfNode(cluster.metadata.name), metadata.name) !== undefined;
}

/** Adds the volume to a pod template. Without persistence, the template stays as it is. */
export function addVolume(delivery: Delivery, persistence: Persistence | undefined): Delivery {
  if (persistence === undefined) return delivery;
  return {
    ...delivery,
    moreVariables: [
      ...(delivery.moreVariables ?? []),
      { name: 'RDB_DATA_DIRECTORY', value: dataDirectory },
      ...(persistence.syncsAlways ? [{ name: 'RDB_DATA_SYNC', value: 'Always' }] : []),
    ],
    volumeMounts: [...delivery.volumeMounts, { name: volumeName, mountPath: dataDirectory }],
    // Otherwise the kubelet changes the group of every file at each start.
    securityContext: { ...delivery.securityContext, fsGroupChangePolicy: 'OnRootMismatch' },
  };
}

/** Builds the claims of a StatefulSet. Kubernetes doesn't allow changes of them. */
export function buildClaimTemplates(
  cluster: RDbCluster,
  { storageClassName, size }: Persistence,
): readonly V1PersistentVolumeClaim[] {
  return [
    {
      metadata: {
        name: volumeName,
        labels: ownedLabels(cluster.metadata.name, 'node'),
        // A claim can be older than its cluster, because deleted clusters keep their volumes.
        annotations: { [annotations.clusterId]: cluster.metadata.uid },
      },
      spec: {
        accessModes: ['ReadWriteOnce'],
        volumeMode: 'Filesystem',
        resources: { requests: { storage: canonicalQuantity(size) } },
        ...(storageClassName === undefined ? {} : { storageClassName }),
      },
    },
  ];
}

/** Gives the wanted StatefulSet the claims of the actual one, if only an admission policy has made them different. */
export function keepAdmittedClaims({
  actual,
  wanted,
}: {
  readonly actual: KubernetesObject | undefined;
  readonly wanted: KubernetesObject;
}): KubernetesObject {
  const hash = actual && annotationOf(actual, annotations.claimsHash);
  if (hash === undefined || hash !== annotationOf(wanted, annotations.claimsHash)) return wanted;
  return { ...wanted, spec: { ...wanted.spec, volumeClaimTemplates: claimTemplatesOf(actual) } };
}

/** True if both StatefulSets create the same claims. */
export function hasSameClaims(actual: KubernetesObject, wanted: KubernetesObject): boolean {
  const [before, after] = [claimTemplatesOf(actual), claimTemplatesOf(wanted)];
  // `containsJson` ignores a field that is no longer wanted.
  const hasSameClass = before.every((claim, index) => classOf(claim) === classOf(after[index]));
  return containsJson(before, after) && hasSameClass;
}

const classOf = (claim: Json | undefined): string | undefined =>
  (claim as V1PersistentVolumeClaim | undefined)?.spec?.storageClassName;

/** True if the StatefulSet creates a claim for each pod. */
export const makesClaims = (statefulSet: KubernetesObject | undefined): boolean =>
  claimTemplatesOf(statefulSet).length > 0;

const claimTemplatesOf = (statefulSet: KubernetesObject | undefined): readonly Json[] =>
  (statefulSet?.spec?.['volumeClaimTemplates'] ?? []) as readonly Json[];

/** True if pods with this spec store their data. */
export function usesVolume(podSpec: JsonObject | undefined): boolean {
  const containers = (podSpec?.['containers'] ?? []) as unknown as readonly V1Container[];
  return containers.some(({ volumeMounts = [] }) =>
    volumeMounts.some(({ name }) => name === volumeName),
  );
}

/** True if the StatefulSet of this cluster has made the claim, or if the cluster has adopted or marked it. */
export function isOwnClaim({ metadata }: RDbCluster, claim: KubernetesObject): boolean {
  return annotationOf(claim, annotations.clusterId) === metadata.uid;
}

/** Returns the claim with the labels and the annotation that the StatefulSet of this cluster would give it. */
export function asOwnClaim(
  cluster: RDbCluster,
  { metadata, ...claim }: KubernetesObject,
): KubernetesObject {
  const { name, uid } = cluster.metadata;
  return {
    ...claim,
    metadata: {
      ...metadata,
      labels: { ...metadata.labels, ...ownedLabels(name, 'node') },
      annotations: { ...metadata.annotations, [annotations.clusterId]: uid },
    },
  };
}

/** True if the claim has the data of another cluster, mostly of a deleted one with the same name. */
export function isForeignClaim({ metadata }: RDbCluster, claim: KubernetesObject): boolean {
  const owner = annotationOf(claim, annotations.clusterId);
  // Without it, somebody has made the claim in advance, to choose the volume.
  return owner !== undefined && owner !== metadata.uid;
}

/** Returns the claims that nobody is deleting. */
export function keptClaims(claims: readonly KubernetesObject[]): readonly KubernetesObject[] {
  return claims.filter(({ metadata }) => metadata.deletionTimestamp === undefined);
}
