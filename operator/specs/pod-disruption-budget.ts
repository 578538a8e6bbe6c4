import type { V1PodDisruptionBudgetSpec } from '@kubernetes/client-node';
import type { KubernetesObject } from '../kubernetes-objects.ts';
import { objectNames, podSelector } from '../object-names.ts';
import type { RDbCluster } from '../rdbcluster.ts';
import { buildOwnedObject } from './owned-object.ts';

/** plan/evictions.ts computes `maxUnavailable` and the exempt pods. Pods that are not ready can be evicted, unless `protectsUnready` is set. */
export function buildDisruptionBudget(
  cluster: RDbCluster,
  {
    maxUnavailable,
    exempt = [],
    protectsUnready,
  }: {
    readonly maxUnavailable: number;
    readonly exempt?: readonly string[];
    readonly protectsUnready?: true;
  },
): KubernetesObject {
  const others = {
    key: 'statefulset.kubernetes.io/pod-name',
    operator: 'NotIn',
    values: [...exempt],
  };
  const spec = {
    maxUnavailable,
    unhealthyPodEvictionPolicy: protectsUnready ? 'IfHealthyBudget' : 'AlwaysAllow',
    selector: {
      matchLabels: podSelector(cluster.metadata.name),
      ...(exempt.length > 0 && { matchExpressions: [others] }),
    },
  } satisfies V1PodDisruptionBudgetSpec;
  return buildOwnedObject(cluster, {
    apiVersion: 'policy/v1',
    kind: 'PodDisruptionBudget',
    name: objectNames(cluster.metadata.name).disruptionBudget,
    component: 'node',
    body: { spec },
  });
}
