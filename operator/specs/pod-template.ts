/**
 * Builds the pod template.
 *
 * If its hash changes, the operator replaces all pods, and with one copy they lose their data. So
 * don't change anything here without need, and don't depend on the operator's version.
 * `pod-template.test.ts` compares the bytes.
 */
import type { V1PodSpec } from '@kubernetes/client-node';
import { hashedJson, hashOf, type JsonObject } from '../canonical-json.ts';
import { limits } from '../limits.ts';
import { formatMetadataNames } from '../metadata-names.ts';
import {
  annotations,
  configDirectory,
  nodeContainer,
  objectNames,
  ownedLabels,
  podSelector,
  ports,
  topologyKeys,
} from '../object-names.ts';
import { canonicalQuantity } from '../quantity.ts';
import type { Quantities, RDbCluster } from '../rdbcluster.ts';
import type { Resolved } from '../resolve-spec.ts';
import type { Delivery } from './settings-mounts.ts';

export interface PodTemplate {
  readonly metadata: {
    readonly labels: Readonly<Record<string, string>>;
    readonly annotations: Readonly<Record<string, string>>;
  };
  readonly spec: JsonObject;
  /** Covers no other labels and annotations, because those are patched onto running pods. */
  readonly hash: string;
}

export interface TemplateParts {
  readonly resolved: Resolved;
  readonly image: string;
  readonly delivery: Delivery;
  /**
   * Content of the ConfigMap. Its hash becomes an annotation, but the pod spec does not depend on
   * it.
   */
  readonly files: Readonly<Record<string, string>>;
  /** When a person last used `kubectl rollout restart`. A change replaces all pods. */
  readonly restartedAt?: string | undefined;
}

export function buildTemplate(cluster: RDbCluster, parts: TemplateParts): PodTemplate {
  // The hash covers exactly the sent content.
  const hashedSpec = hashedJson(podSpec(cluster, parts));
  const spec = hashedSpec.value as JsonObject;
  const { restartedAt } = parts;
  const restart = restartedAt === undefined ? {} : { [annotations.restartedAt]: restartedAt };
  // Without a restart, the hash must be the same as in earlier releases.
  const hash = restartedAt === undefined ? hashedSpec.hash : hashOf({ spec, restartedAt });
  const metadata = cluster.spec.podMetadata;
  return {
    metadata: {
      labels: { ...metadata?.labels, ...ownedLabels(cluster.metadata.name, 'node') },
      annotations: {
        ...metadata?.annotations,
        ...restart,
        [annotations.podMetadata]: formatMetadataNames(metadata),
        [annotations.settings]: hashOf(parts.files),
        [annotations.templateHash]: hash,
      },
    },
    spec,
    hash,
  };
}

function podSpec(cluster: RDbCluster, parts: TemplateParts) {
  const { spec } = cluster;
  const names = objectNames(cluster.metadata.name);
  const scheduling = spec.scheduling ?? {};
  return {
    serviceAccountName: names.serviceAccount,
    // Variables of other Services could begin with RDB_. A node refuses to start with an unknown
    // one.
    enableServiceLinks: false,
    ...parts.delivery.pod,
    terminationGracePeriodSeconds: spec.terminationGracePeriodSeconds,
    securityContext: {
      runAsNonRoot: true,
      seccompProfile: { type: 'RuntimeDefault' },
      ...parts.delivery.securityContext,
      ...spec.podSecurityContext,
    },
    imagePullSecrets: nonEmpty(spec.imagePullSecrets?.map(({ name }) => ({ name }))),
    priorityClassName: scheduling.priorityClassName,
    schedulerName: scheduling.schedulerName,
    nodeSelector: scheduling.nodeSelector,
    affinity: scheduling.affinity,
    tolerations: nonEmpty(scheduling.tolerations),
    topologySpreadConstraints: topologySpread(cluster),
    containers: [container(cluster, parts)],
    volumes: [...parts.delivery.volumes],
  } satisfies Plain<V1PodSpec>;
}

function container(cluster: RDbCluster, { resolved, image, delivery }: TemplateParts) {
  const { spec } = cluster;
  return {
    name: nodeContainer,
    image,
    ...(spec.imagePullPolicy === undefined ? {} : { imagePullPolicy: spec.imagePullPolicy }),
    args: ['node'],
    ...delivery.container,
    env: environment(cluster, resolved, delivery),
    ports: Object.entries(ports).map(([name, containerPort]) => ({
      name,
      containerPort,
      protocol: 'TCP',
    })),
    resources: {
      ...quantities('requests', spec.resources.requests),
      ...quantities('limits', spec.resources.limits),
    },
    securityContext: {
      allowPrivilegeEscalation: false,
      readOnlyRootFilesystem: true,
      capabilities: { drop: ['ALL'] },
    },
    volumeMounts: [...delivery.volumeMounts],
    // Both check only that the process responds. They never depend on the API server, on peers or
    // on the role.
    startupProbe: { ...probe('/healthz'), periodSeconds: 1, failureThreshold: 60 },
    livenessProbe: { ...probe('/healthz'), periodSeconds: 10, failureThreshold: 3 },
    readinessProbe: { ...probe('/readyz'), periodSeconds: 2, failureThreshold: 2 },
  };
}

function probe(path: string) {
  return { httpGet: { path, port: 'metrics', scheme: 'HTTP' }, timeoutSeconds: 5 };
}

function environment(
  cluster: RDbCluster,
  resolved: Resolved,
  { variable, moreVariables = [] }: Delivery,
) {
  const { spec } = cluster;
  const names = objectNames(cluster.metadata.name);
  const fromPod = (name: string, fieldPath: string) => ({
    name,
    valueFrom: { fieldRef: { apiVersion: 'v1', fieldPath } },
  });
  const plain = (name: string, value: string | number) => ({ name, value: String(value) });
  return [
    plain('RDB_CLUSTER', cluster.metadata.name),
    plain('RDB_CLUSTER_ID', cluster.metadata.uid),
    fromPod('RDB_NAMESPACE', 'metadata.namespace'),
    fromPod('RDB_NODE', 'metadata.name'),
    fromPod('RDB_POD_UID', 'metadata.uid'),
    plain('RDB_SHARDS', spec.shards),
    plain('RDB_THREADS', resolved.threads),
    // Omits the domain of the Kubernetes cluster, which the operator does not know. Search lists of
    // DNS add it.
    plain('RDB_ADVERTISE_HOST', `$(RDB_NODE).${names.nodeService}.$(RDB_NAMESPACE).svc`),
    plain('RDB_RESP_PORT', ports.resp),
    plain('RDB_GRPC_PORT', ports.grpc),
    plain('RDB_PEER_PORT', ports.peer),
    plain('RDB_METRICS_PORT', ports.metrics),
    plain('RDB_MEMORY_BUDGET_PERCENT', spec.memory.budgetPercent),
    // Nodes also reload this setting, but they reserve the memory for connections at their start.
    ...(spec.clients?.maxConnections === undefined
      ? []
      : [plain('RDB_CONNECTIONS_MAX', spec.clients.maxConnections)]),
    ...(spec.clients?.subscriptionMebibytes === undefined
      ? []
      : [plain('RDB_SUBSCRIPTION_MEBIBYTES', spec.clients.subscriptionMebibytes)]),
    ...(spec.scriptLimitFactor === undefined
      ? []
      : [plain('RDB_SCRIPT_LIMIT_FACTOR', spec.scriptLimitFactor)]),
    variable,
    ...moreVariables,
    plain('RDB_LEASES', 'kubernetes'),
    plain('RDB_CONFIG_DIRECTORY', configDirectory),
    // The node must end before the kubelet kills it at the end of the grace period.
    plain(
      'RDB_SHUTDOWN_GRACE_SECONDS',
      spec.terminationGracePeriodSeconds - limits.shutdownMarginSeconds,
    ),
  ];
}

/**
 * By default, spreads pods over hosts, then over zones. A constraint without a selector applies to
 * the cluster's pods.
 */
function topologySpread(cluster: RDbCluster) {
  const matchLabels = podSelector(cluster.metadata.name);
  const given = cluster.spec.scheduling?.topologySpreadConstraints;
  if (given !== undefined) {
    return nonEmpty(
      given.map((constraint) => ({ labelSelector: { matchLabels }, ...constraint })),
    ) as V1PodSpec['topologySpreadConstraints'];
  }
  return [topologyKeys.host, topologyKeys.zone].map((topologyKey) => ({
    maxSkew: 1,
    topologyKey,
    whenUnsatisfiable:
      cluster.spec.scheduling?.spread === 'Required' && topologyKey === topologyKeys.host
        ? 'DoNotSchedule'
        : 'ScheduleAnyway',
    labelSelector: { matchLabels },
  }));
}

export function quantities(field: 'requests' | 'limits', amounts: Quantities | undefined) {
  if (amounts === undefined) return {};
  const canonical = Object.entries(amounts).map(([name, amount]) => [
    name,
    canonicalQuantity(amount),
  ]);
  return { [field]: Object.fromEntries(canonical) as Record<string, string> };
}

function nonEmpty<T>(items: readonly T[] | undefined): T[] | undefined {
  return items === undefined || items.length === 0 ? undefined : [...items];
}

/**
 * Allows undefined for each field. These fields are removed before anything is sent.
 */
type Plain<T> = { [K in keyof T]: T[K] | undefined };
