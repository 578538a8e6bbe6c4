import type { V1StatefulSetSpec } from '@kubernetes/client-node';
import { hashedJson } from '../canonical-json.ts';
import type { KubernetesObject } from '../kubernetes-objects.ts';
import { annotations, objectNames, podSelector } from '../object-names.ts';
import type { RDbCluster } from '../rdbcluster.ts';
import { type Persistence, resolveDataBudget } from '../resolve-spec.ts';
import { buildOwnedObject } from './owned-object.ts';
import type { PodTemplate } from './pod-template.ts';
import { buildClaimTemplates } from './volumes.ts';

export interface StatefulSetParts {
  readonly template: PodTemplate;
  readonly replicas: number;
  readonly persistence: Persistence | undefined;
}

/** All pods start at the same time. Only the operator replaces them, one at a time. */
export function buildStatefulSet(
  cluster: RDbCluster,
  { template, replicas, persistence }: StatefulSetParts,
): KubernetesObject {
  const name = cluster.metadata.name;
  const names = objectNames(name);
  const claims = persistence && buildClaimTemplates(cluster, persistence);
  const spec = {
    replicas,
    serviceName: names.nodeService,
    podManagementPolicy: 'Parallel',
    updateStrategy: { type: 'OnDelete' },
    revisionHistoryLimit: 2,
    selector: { matchLabels: podSelector(name) },
    template: { metadata: template.metadata, spec: template.spec },
    ...(claims && { volumeClaimTemplates: [...claims] }),
  };
  spec satisfies Omit<V1StatefulSetSpec, 'template'>;
  return buildOwnedObject(cluster, {
    apiVersion: 'apps/v1',
    kind: 'StatefulSet',
    name: names.statefulSet,
    component: 'node',
    annotations: {
      [annotations.templateHash]: template.hash,
      [annotations.dataBudget]: String(resolveDataBudget(cluster)),
      ...(claims && { [annotations.claimsHash]: hashedJson(claims).hash }),
    },
    body: { spec },
  });
}
