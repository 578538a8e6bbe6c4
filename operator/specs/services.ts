import type { V1ServiceSpec } from '@kubernetes/client-node';
import { labelNames } from '@r-db/proto/leases.ts';
import type { KubernetesObject } from '../kubernetes-objects.ts';
import { formatMetadataNames } from '../metadata-names.ts';
import {
  annotations,
  anyPort,
  externalNodePort,
  externalPort,
  nodeExternalService,
  objectNames,
  podSelector,
  ports,
  sentinelPort,
} from '../object-names.ts';
import type { RDbCluster } from '../rdbcluster.ts';
import { buildOwnedObject, type Parts } from './owned-object.ts';

/** Selects one pod of a StatefulSet. */
const podNameLabel = 'statefulset.kubernetes.io/pod-name';

const externalComponent = 'external-service';

/** No pod has this component. Services select it while their clients must wait for a restore. */
const closedComponent = 'awaiting-restore';

/** Whether the Services for clients lead to no pod. */
interface Closing {
  readonly isClosed: boolean;
}

export function isClosedService({ spec }: KubernetesObject): boolean {
  return (spec as V1ServiceSpec | undefined)?.selector?.[labelNames.component] === closedComponent;
}

/** True for each Service for clients outside of Kubernetes. */
export function isExternalService({ metadata }: KubernetesObject): boolean {
  return metadata.labels?.[labelNames.component] === externalComponent;
}

/**
 * Builds the Service `<cluster>` for clients in Kubernetes. Its port 6379 is the port `any` of the nodes, so
 * every Redis client can use it. 26379 is for clients that ask Sentinel first. `hasEarlierNodes`: some
 * nodes have only the port `direct`.
 */
export function buildClientService(
  cluster: RDbCluster,
  { hasEarlierNodes, isClosed }: Closing & { readonly hasEarlierNodes: boolean },
): KubernetesObject {
  const { service } = cluster.spec;
  const target = (port: number): number => (hasEarlierNodes ? ports.resp : port);
  const spec = {
    type: 'ClusterIP',
    selector: selectNodes(cluster, { isClosed }),
    ...ipFamilies(cluster),
    ports: [
      { name: 'resp', port: ports.resp, targetPort: target(anyPort), protocol: 'TCP' },
      ...servicePorts(['grpc']),
      { name: 'sentinel', port: sentinelPort, targetPort: target(sentinelPort), protocol: 'TCP' },
    ],
  } satisfies V1ServiceSpec;
  return buildOwnedObject(cluster, {
    apiVersion: 'v1',
    kind: 'Service',
    name: objectNames(cluster.metadata.name).clientService,
    component: 'client-service',
    ...(service.type === 'ClusterIP' ? givenMetadata(cluster) : {}),
    body: { spec },
  });
}

/**
 * Lists the Services for clients outside of Kubernetes: one that leads to any node, and with
 * `service.perNode` one for each of `nodes`. None if the type is ClusterIP.
 * The caller builds them one by one, because all together can take seconds.
 */
export function listExternalServices(
  cluster: RDbCluster,
  { nodes, isClosed }: Closing & { readonly nodes: readonly string[] },
): { readonly name: string; build(): KubernetesObject }[] {
  const { type, perNode } = cluster.spec.service;
  if (type === 'ClusterIP') return [];
  const { externalService } = objectNames(cluster.metadata.name);
  const selector = selectNodes(cluster, { isClosed });
  const targets = [
    // Each node leads clients of gRPC to all others.
    { name: externalService, selector, port: externalPort, further: servicePorts(['grpc']) },
    ...(perNode ? nodes : []).map((node) => ({
      name: nodeExternalService(node),
      selector: { ...selector, [podNameLabel]: node },
      port: externalNodePort,
    })),
  ];
  return targets.map((one) => ({
    name: one.name,
    build: () => buildExternalService(cluster, one),
  }));
}

function buildExternalService(
  cluster: RDbCluster,
  target: {
    readonly name: string;
    readonly selector: Readonly<Record<string, string>>;
    readonly port: number;
    readonly further?: ReturnType<typeof servicePorts>;
  },
): KubernetesObject {
  const { name, selector, port, further = [] } = target;
  const { service } = cluster.spec;
  const { loadBalancerClass, loadBalancerSourceRanges } = service;
  const spec = {
    type: service.type,
    selector,
    // Redirects name each leader, and a node can lead some shards while it still loads others.
    ...(podNameLabel in selector ? { publishNotReadyAddresses: true } : {}),
    externalTrafficPolicy: service.externalTrafficPolicy,
    ...(loadBalancerClass === undefined ? {} : { loadBalancerClass }),
    ...(loadBalancerSourceRanges === undefined
      ? {}
      : { loadBalancerSourceRanges: [...loadBalancerSourceRanges] }),
    ...ipFamilies(cluster),
    ports: [{ name: 'resp', port: ports.resp, targetPort: port, protocol: 'TCP' }, ...further],
  } satisfies V1ServiceSpec;
  return buildOwnedObject(cluster, {
    ...{ apiVersion: 'v1', kind: 'Service', name, component: externalComponent },
    ...givenMetadata(cluster),
    body: { spec },
  });
}

/**
 * Builds the headless Service `<cluster>-nodes`, with a DNS name for each pod. It includes pods
 * that are not ready, because peers connect to them.
 */
export function buildNodeService(cluster: RDbCluster): KubernetesObject {
  const spec = {
    clusterIP: 'None',
    publishNotReadyAddresses: true,
    selector: podSelector(cluster.metadata.name),
    ...ipFamilies(cluster),
    ports: [
      ...servicePorts(['resp', 'grpc', 'peer', 'metrics']),
      { name: 'any', port: anyPort, targetPort: anyPort, protocol: 'TCP' },
    ],
  } satisfies V1ServiceSpec;
  return buildOwnedObject(cluster, {
    apiVersion: 'v1',
    kind: 'Service',
    name: objectNames(cluster.metadata.name).nodeService,
    component: 'node-service',
    body: { spec },
  });
}

/** Returns the labels and annotations from the spec, with a list of their names for a later removal. */
function givenMetadata({ spec: { service } }: RDbCluster): Pick<Parts, 'labels' | 'annotations'> {
  if (service.labels === undefined && service.annotations === undefined) return {};
  const names = { [annotations.serviceMetadata]: formatMetadataNames(service) };
  return { labels: service.labels ?? {}, annotations: { ...service.annotations, ...names } };
}

function selectNodes({ metadata }: RDbCluster, { isClosed }: Closing): Record<string, string> {
  const selector = podSelector(metadata.name);
  return isClosed ? { ...selector, [labelNames.component]: closedComponent } : selector;
}

function ipFamilies({ spec: { service } }: RDbCluster) {
  const { ipFamilyPolicy, ipFamilies: families } = service;
  return { ipFamilyPolicy, ...(families === undefined ? {} : { ipFamilies: [...families] }) };
}

function servicePorts(names: readonly (keyof typeof ports)[]) {
  return names.map((name) => ({ name, port: ports[name], targetPort: name, protocol: 'TCP' }));
}
