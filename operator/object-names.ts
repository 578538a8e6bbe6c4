/** Names, labels and annotations of the objects that the operator creates. */
import { appName, labelNames, managedBy, nodeOfLeaseName } from '@r-db/proto/leases.ts';
import { limits } from './limits.ts';

/** Label on every object of a cluster. */
export const labelCluster = labelNames.cluster;

export const annotations = {
  /** On pods and StatefulSets: hash of the pod template. */
  templateHash: 'rdb.dev/template-hash',
  /** On StatefulSets: hash of the wanted claims. A policy can have changed the actual ones. */
  claimsHash: 'rdb.dev/claims-hash',
  /** On StatefulSets: the MiB that each new pod has for data. */
  dataBudget: 'rdb.dev/data-budget-mebibytes',
  /** Hash of the fields that the operator last wrote into an object. */
  appliedHash: 'rdb.dev/applied-hash',
  /** On StatefulSets of version 0.1: a copy of the hash seed. The operator removes it. */
  hashSeed: 'rdb.dev/hash-seed',
  /** On the ConfigMap: the generation of each shard up to which losses have been reported. */
  // An old name, which the objects of existing clusters contain.
  reportedGenerations: 'rdb.dev/told-generations',
  /** On the Lease of a shard: the last generation that begins with a stored copy, and so is no loss. */
  recoveredGeneration: 'rdb.dev/recovered-generation',
  /** On the ConfigMap: where shards were split (plan/known-splits.ts). */
  splits: 'rdb.dev/splits',
  /** On pods: names of the labels and annotations that came from spec.podMetadata. */
  podMetadata: 'rdb.dev/pod-metadata',
  /** On Services: the same for spec.service. */
  serviceMetadata: 'rdb.dev/service-metadata',
  /**
   * On pods: hash of the reloadable settings. A change of it makes the kubelet update the mounted
   * ConfigMap at once.
   */
  settings: 'rdb.dev/settings-hash',
  /** On the Job of a backup: the place to which it writes, because `spec.to` can change meanwhile. */
  store: 'rdb.dev/store',
  /** On the pod of an import: `true` if the cluster should take over, `accept-missing` if even with missing data. */
  cutOver: 'rdb.dev/cut-over',
  /** On claims: UID of the cluster whose data the volume has. */
  clusterId: 'rdb.dev/cluster-id',
  /** On pod templates, set by `kubectl rollout restart`: the time of the last request. */
  restartedAt: 'kubectl.kubernetes.io/restartedAt',
  /** On the StatefulSet of a hibernating cluster: the members that have ended, with the UIDs of their pods. */
  endedPods: 'rdb.dev/ended-pods',
  /** On the StatefulSet: time of the last retry to create pods. */
  podRetry: 'rdb.dev/pod-retry',
  /** On the StatefulSet: pods that were recreated to spread them over hosts (`spread-attempts.ts`). */
  podSpread: 'rdb.dev/pod-spread',
  /** On the RDbCluster, set by a person: shards, or the hash of a pod template. */
  acceptDataLoss: 'rdb.dev/accept-data-loss',
  /** On the RDbCluster, set by a person: UID of the deleted cluster whose volumes it should use. */
  adoptVolumes: 'rdb.dev/adopt-volumes',
  /** On a claim: UID of the deleted cluster from which its cluster has adopted it. */
  adoptedFrom: 'rdb.dev/adopted-from',
  /** On the RDbCluster, set by a person: the ID of a proposal in `status.rebalance`. */
  approveRebalance: 'rdb.dev/approve-rebalance',
} as const;

export const topologyKeys = {
  host: 'kubernetes.io/hostname',
  zone: 'topology.kubernetes.io/zone',
} as const;

export const ports = { resp: 6379, grpc: 7379, peer: 8379, metrics: 9121 } as const;
/**
 * The port `any` of a node. It is not in the pod template, so that an upgrade of the operator
 * replaces no pods.
 */
export const anyPort = 6380;
/** The port `external` of a node, for clients outside of Kubernetes. */
export const externalPort = 6381;
/** The same for the external address of a single node, where clients get redirects. */
export const externalNodePort = 6382;

/** The port `sentinel` of a node and of the Service, for clients that ask Redis Sentinel. */
export const sentinelPort = 26_379;

/** Mount path of the ConfigMap. */
export const configDirectory = '/etc/rdb';
/** Mount path of the Secret. */
export const secretsDirectory = '/etc/rdb-secrets';
/** Mount path of the passwords, one file for each user. */
export const passwordsDirectory = '/etc/rdb-passwords';
/** Mount path of the TLS certificates. */
export const tlsDirectory = '/etc/rdb-tls';
/** Mount path of the volume with the data of a node. */
export const dataDirectory = '/var/lib/rdb';
export const nodeContainer = 'node';
/** Name of the container in the pods of Jobs. Webhooks can add others. */
export const jobContainer = 'job';
export const hashSeedEntry = 'RDB_HASH_SEED';
export const peerKeyEntry = 'RDB_PEER_KEY';

export function objectNames(cluster: string) {
  return {
    statefulSet: cluster,
    clientService: cluster,
    /** For clients outside of Kubernetes. */
    externalService: `${cluster}-external`,
    nodeService: `${cluster}-nodes`,
    configMap: `${cluster}-config`,
    peerSecret: `${cluster}-peers`,
    volumeSecret: `${cluster}-volumes`,
    authSecret: `${cluster}-auth`,
    /** Of `tls.mode: Managed`: the authority with its key. */
    authoritySecret: `${cluster}-ca`,
    /** The certificate of the authority, for clients. */
    authorityConfigMap: `${cluster}-ca`,
    /** The certificate of all nodes. */
    serverSecret: `${cluster}-server-tls`,
    /** A certificate for clients, if they need one. */
    clientSecret: `${cluster}-client-tls`,
    serviceAccount: `${cluster}-nodes`,
    role: `${cluster}-nodes`,
    roleBinding: `${cluster}-nodes`,
    disruptionBudget: cluster,
    networkPolicy: cluster,
    /** The Job of `spec.restoreFrom`. */
    restoreJob: `${cluster}-restore`,
  } as const;
}

/** The Service that leads clients outside of Kubernetes to one node. */
export function nodeExternalService(node: string): string {
  return `${node}-external`;
}

export function nodeName(cluster: string, ordinal: number): string {
  return `${cluster}-${ordinal}`;
}

/** Returns the ordinal of a pod, or undefined if the name is not one of this cluster's pods. */
export function ordinalOf(cluster: string, node: string): number | undefined {
  if (!node.startsWith(`${cluster}-`)) return undefined;
  const digits = node.slice(cluster.length + 1);
  return /^(0|[1-9][0-9]*)$/.test(digits) ? boundOrdinal(Number(digits)) : undefined;
}

/** Returns the ordinal of a node Lease, or undefined if the name is not one of this cluster's nodes. */
export function ordinalOfLease(cluster: string, lease: string): number | undefined {
  return boundOrdinal(nodeOfLeaseName(cluster, lease));
}

/** The highest ordinal sets the size of the StatefulSet. A huge one would exhaust the memory of Kubernetes' controller. */
function boundOrdinal(ordinal: number | undefined): number | undefined {
  return ordinal !== undefined && ordinal < limits.nodesMax ? ordinal : undefined;
}

/** Labels of every object of a cluster. */
export function ownedLabels(cluster: string, component: string): Record<string, string> {
  return {
    [labelNames.name]: appName,
    [labelNames.instance]: cluster,
    [labelNames.component]: component,
    [labelNames.managedBy]: managedBy,
    [labelNames.cluster]: cluster,
  };
}

/**
 * Selects the pods of a cluster. Kubernetes does not allow changes of selectors, so these labels
 * must never change.
 */
export function podSelector(cluster: string): Record<string, string> {
  return {
    [labelNames.name]: appName,
    [labelNames.instance]: cluster,
    [labelNames.component]: 'node',
  };
}

/**
 * Returns the name of the cluster to which an object belongs. Users make backups and imports, so these name
 * it in their spec. All other objects have a label.
 */
export function clusterNameOf({
  kind,
  metadata,
  spec,
}: {
  readonly kind: string;
  readonly metadata: { readonly name: string; readonly labels?: Readonly<Record<string, string>> };
  readonly spec?: object;
}): string | undefined {
  if (kind === 'RDbCluster') return metadata.name;
  if (kind === 'RDbBackup' || kind === 'RDbImport') {
    return (spec as { readonly cluster?: string } | undefined)?.cluster;
  }
  return metadata.labels?.[labelNames.cluster];
}

export function selectorText(labels: Readonly<Record<string, string>>): string {
  return Object.entries(labels)
    .map(([name, value]) => `${name}=${value}`)
    .join(',');
}
