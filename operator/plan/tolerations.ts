/** Decides which taints of hosts the pods of a cluster tolerate, and for how long. */
import type { Taint } from '../hosts.ts';
import type { Pod } from '../kubernetes-objects.ts';
import type { RDbCluster } from '../rdbcluster.ts';

/** Kubernetes sets these on a host whose kubelet is silent, or reports a fault. */
const outageTaints: readonly Taint[] = [
  { key: 'node.kubernetes.io/unreachable', effect: 'NoExecute' },
  { key: 'node.kubernetes.io/not-ready', effect: 'NoExecute' },
];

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
    taints.some((taint) => tolerates(toleration, taint));
  const before = (pod.spec?.['tolerations'] ?? []) as readonly Toleration[];
  if (!before.some(hasLimit)) return undefined;
  const tolerations = before.map((toleration) => {
    const { tolerationSeconds: _, ...endless } = toleration;
    return hasLimit(toleration) ? endless : toleration;
  });
  return { ...pod, spec: { ...pod.spec, tolerations } };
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
