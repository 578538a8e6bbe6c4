/** Decides which taints of hosts the pods of a cluster tolerate, and for how long. */
import type { Taint } from '../hosts.ts';
import type { Pod } from '../kubernetes-objects.ts';
import { limits } from '../limits.ts';
import type { RDbCluster } from '../rdbcluster.ts';

/** Kubernetes sets these on a host whose kubelet is silent, or reports a fault. */
const outageTaints: readonly Taint[] = [
  { key: 'node.kubernetes.io/unreachable', effect: 'NoExecute' },
  { key: 'node.kubernetes.io/not-ready', effect: 'NoExecute' },
];

const outOfService: Taint = {
  key: 'node.kubernetes.io/out-of-service',
  value: 'nodeshutdown',
  effect: 'NoExecute',
};

type Toleration = {
  readonly key?: string;
  readonly operator?: string;
  readonly value?: string;
  readonly effect?: string;
  readonly tolerationSeconds?: number;
};

/** True if these taints don't keep new pods of the cluster from a host. */
export function toleratesTaints(cluster: RDbCluster, taints: readonly Taint[]): boolean {
  const tolerations: readonly Toleration[] = cluster.spec.scheduling?.tolerations ?? [];
  return taints.every(
    (taint) =>
      taint.effect === 'PreferNoSchedule' ||
      tolerations.some((toleration) => tolerates(toleration, taint)),
  );
}

/**
 * Returns the pod without the time limit that Kubernetes gives it for an outage of its host, or
 * undefined if nothing changes. A limit in `spec.scheduling.tolerations` stays.
 *
 * After that time, Kubernetes deletes the pod and ignores the disruption budget. The node can still
 * run, and only ends when its kubelet returns. Several hosts would then end all copies at once.
 * The template can't contain this, because a change of its hash replaces the pods of all clusters.
 */
export function withoutOutageLimits(pod: Pod, cluster: RDbCluster): Pod | undefined {
  const taints = outageTaints.filter((taint) => !toleratesTaints(cluster, [taint]));
  const hasLimit = (toleration: Toleration): boolean =>
    toleration.tolerationSeconds !== undefined &&
    // A toleration without a key would then keep the pod despite every other taint.
    taints.some((taint) => toleration.key === taint.key && tolerates(toleration, taint));
  const before = listTolerations(pod);
  if (!before.some(hasLimit)) return undefined;
  const tolerations = before.map((toleration) => {
    const { tolerationSeconds: _, ...endless } = toleration;
    return hasLimit(toleration) ? endless : toleration;
  });
  return { ...pod, spec: { ...pod.spec, tolerations } };
}

/**
 * Returns the tolerations of the spec for the pod of a Job. They must not keep it on a lost host, because
 * its Job would not end. Kubernetes uses the first toleration that matches a taint.
 */
export function listJobTolerations(cluster: RDbCluster): Toleration[] {
  const given: readonly Toleration[] = cluster.spec.scheduling?.tolerations ?? [];
  const endless = outageTaints.filter((taint) => {
    const first = given.find((toleration) => tolerates(toleration, taint));
    return first !== undefined && first.tolerationSeconds === undefined;
  });
  const limit = { operator: 'Exists', tolerationSeconds: limits.jobOutageSeconds };
  return [...endless.map((taint) => ({ ...taint, ...limit })), ...given];
}

/** True if the pod stays on its host although a person has confirmed that the host is off. */
export function toleratesOutOfService(pod: Pod): boolean {
  return listTolerations(pod).some((toleration) => tolerates(toleration, outOfService));
}

function listTolerations(pod: Pod): readonly Toleration[] {
  return (pod.spec?.['tolerations'] ?? []) as readonly Toleration[];
}

function tolerates(
  { key = '', operator, value = '', effect = '' }: Toleration,
  taint: Taint,
): boolean {
  return (
    (key === '' || key === taint.key) &&
    (effect === '' || effect === taint.effect) &&
    (operator === 'Exists' || value === (taint.value ?? ''))
  );
}
