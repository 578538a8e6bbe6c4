/**
 * Builds the NetworkPolicy `<cluster>`, which limits who may connect to each port of a node. Probes
 * need no rule, because no policy blocks connections from the pod's own host.
 */
import type { V1NetworkPolicySpec } from '@kubernetes/client-node';
import { jobPodSelector } from '../jobs/job-pod.ts';
import type { KubernetesObject } from '../kubernetes-objects.ts';
import {
  anyPort,
  externalNodePort,
  externalPort,
  objectNames,
  podSelector,
  ports,
  sentinelPort,
} from '../object-names.ts';
import type { RDbCluster } from '../rdbcluster.ts';
import { buildOwnedObject } from './owned-object.ts';

/** Location of the operator. Policies allow it to reach nodes in all namespaces. */
export interface OperatorLocation {
  readonly namespace: string;
  /**
   * Labels that only the operator's pods have. If empty, the policy allows all pods of its
   * namespace.
   */
  readonly labels: Readonly<Record<string, string>>;
}

export function buildNetworkPolicy(
  cluster: RDbCluster,
  operator: OperatorLocation,
): KubernetesObject {
  const { clients, monitoring, service } = cluster.spec;
  const nodes = { podSelector: { matchLabels: podSelector(cluster.metadata.name) } };
  const operatorPods = {
    namespaceSelector: { matchLabels: { 'kubernetes.io/metadata.name': operator.namespace } },
    podSelector: { matchLabels: { ...operator.labels } },
  };
  // The command line tool `rdb` in a pod connects to all nodes. Backups do the same.
  const jobs = { podSelector: { matchLabels: jobPodSelector(cluster.metadata.name) } };
  const narrowed = clients?.from && { from: [nodes, jobs, ...clients.from] };
  const ranges = service.loadBalancerSourceRanges ?? [];
  const outside = narrowed && {
    from: [...narrowed.from, ...ranges.map((cidr) => ({ ipBlock: { cidr } }))],
  };
  const external = {
    ...outside,
    ports: tcp(externalPort, externalNodePort, ports.grpc),
  };
  const spec = {
    podSelector: nodes.podSelector,
    policyTypes: ['Ingress'],
    ingress: [
      { from: [nodes], ports: tcp(ports.peer) },
      { from: [operatorPods, ...(monitoring?.from ?? [])], ports: tcp(ports.metrics) },
      { ...narrowed, ports: tcp(ports.resp, ports.grpc, anyPort, sentinelPort) },
      ...(service.type === 'ClusterIP' ? [] : [external]),
    ],
  } satisfies V1NetworkPolicySpec;
  return buildOwnedObject(cluster, {
    apiVersion: 'networking.k8s.io/v1',
    kind: 'NetworkPolicy',
    name: objectNames(cluster.metadata.name).networkPolicy,
    component: 'node',
    body: { spec },
  });
}

function tcp(...numbers: readonly number[]) {
  return numbers.map((port) => ({ protocol: 'TCP', port }));
}
