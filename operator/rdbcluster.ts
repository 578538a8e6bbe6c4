/**
 * The type of an `RDbCluster` from the API server, which has already filled in the defaults. The
 * source of truth is crds/rdbclusters.rdb.dev.yaml. A test compares both, with the field tables
 * below.
 */
import type { V1NetworkPolicyPeer } from '@kubernetes/client-node';
import type { EvictionPolicy } from '@r-db/proto/eviction-policies.ts';
import type { AccessLevel } from '@r-db/proto/users.ts';
import type { JsonObject } from './canonical-json.ts';
import type { KubernetesObject, Metadata } from './kubernetes-objects.ts';

export const apiGroup = 'rdb.dev';
export const crdVersion = 'v1alpha1';
export const crdKind = 'RDbCluster';

export interface RDbCluster {
  readonly apiVersion: 'rdb.dev/v1alpha1';
  readonly kind: 'RDbCluster';
  readonly metadata: Metadata & {
    readonly namespace: string;
    readonly uid: string;
    readonly generation: number;
  };
  readonly spec: RDbClusterSpec;
  readonly status?: RDbClusterStatus;
}

/** Any object of `rdb.dev` from the API server. */
export interface CustomObject {
  readonly apiVersion: string;
  readonly kind: string;
  readonly metadata: Metadata & { readonly namespace: string; readonly uid: string };
  readonly spec?: object;
}

export type TotalLoss = 'Hold' | 'Reset';
export type IPFamilyPolicy = 'SingleStack' | 'PreferDualStack' | 'RequireDualStack';

export interface RDbClusterSpec {
  readonly nodes: number;
  readonly shards: number;
  readonly replicationFactor: number;
  readonly minInSyncReplicas?: number;
  readonly image?: string;
  readonly imagePullPolicy?: 'Always' | 'IfNotPresent' | 'Never';
  readonly imagePullSecrets?: readonly { readonly name: string }[];
  readonly resources: {
    readonly requests?: Quantities;
    readonly limits?: Quantities;
  };
  readonly threads?: number;
  readonly memory: { readonly budgetPercent: number; readonly whenFull: EvictionPolicy };
  readonly compression: { readonly mode: 'Automatic' | 'Disabled' };
  /** Missing in clusters of an older operator. */
  readonly transactions?: 'OneSlot' | 'PerSlot';
  readonly notifyKeyspaceEvents?: string;
  readonly persistence?: SpecPersistence;
  readonly restoreFrom?: SpecRestore;
  readonly autoscaling?: Autoscaling;
  readonly rebalance: {
    readonly mode: 'Automatic' | 'Propose' | 'Disabled';
    readonly maxConcurrentMoves: number;
    /** A quantity: bytes per second of each node. */
    readonly maxBandwidth?: string | number;
  };
  readonly failover: {
    readonly promiseMilliseconds: number;
    readonly replaceNodeAfterSeconds: number;
    readonly totalLoss?: TotalLoss;
  };
  readonly service: {
    readonly type: 'ClusterIP' | 'NodePort' | 'LoadBalancer';
    readonly externalHost?: string;
    readonly perNode: boolean;
    readonly loadBalancerClass?: string;
    readonly loadBalancerSourceRanges?: readonly string[];
    readonly externalTrafficPolicy: 'Cluster' | 'Local';
    readonly labels?: Texts;
    readonly annotations?: Texts;
    readonly ipFamilyPolicy: IPFamilyPolicy;
    readonly ipFamilies?: readonly ('IPv4' | 'IPv6')[];
  };
  readonly scheduling?: {
    readonly affinity?: JsonObject;
    readonly nodeSelector?: Texts;
    readonly tolerations?: readonly JsonObject[];
    readonly topologySpreadConstraints?: readonly JsonObject[];
    readonly spread?: 'Preferred' | 'Required';
    readonly priorityClassName?: string;
    readonly schedulerName?: string;
  };
  readonly podMetadata?: { readonly labels?: Texts; readonly annotations?: Texts };
  readonly podSecurityContext?: JsonObject;
  readonly jobs?: SpecJobs;
  readonly networkPolicy: 'Managed' | 'None';
  readonly authentication?: Authentication;
  readonly users?: readonly SpecUser[];
  readonly tls?: Tls;
  readonly clients?: Sources & {
    readonly maxConnections?: number;
    readonly subscriptionMebibytes?: number;
  };
  readonly monitoring?: Sources & { readonly perShardMetrics?: boolean };
  readonly scriptLimitFactor?: number;
  readonly logLevel?: 'trace' | 'debug' | 'info' | 'warn' | 'error';
  readonly minReadySeconds?: number;
  readonly terminationGracePeriodSeconds: number;
  readonly hibernate?: boolean;
  readonly paused: boolean;
}

/** Settings of the pods of backups, restores and imports. */
export interface SpecJobs {
  readonly resources?: RDbClusterSpec['resources'];
  readonly labels?: Texts;
  readonly annotations?: Texts;
  readonly nodeSelector?: Texts;
  /** Issuers of certificates that these pods trust, in addition to the public ones. */
  readonly ca?: SecretEntry;
}

export type Authentication = 'Password' | 'Disabled';

export interface Tls {
  readonly mode: 'Disabled' | 'Managed' | 'Secret';
  readonly secretName?: string;
  readonly hosts?: readonly string[];
  readonly clientCertificates: 'None' | 'Optional' | 'Required';
  /** Missing in clusters of an older operator. */
  readonly plainConnections?: 'Refused' | 'Accepted';
}

export interface SpecPersistence {
  readonly mode: 'Disabled' | 'Log';
  /** Undefined only in tests: the schema has a default. */
  readonly sync?: 'EverySecond' | 'Always';
  readonly volumeClaim: {
    readonly storageClassName?: string;
    readonly size?: string | number;
  };
  readonly whenDeleted: 'Retain' | 'Delete';
}

/** Where backups are. Exactly one field is set. */
export interface BackupStore {
  readonly s3?: {
    readonly bucket: string;
    readonly prefix?: string;
    readonly endpoint?: string;
    readonly region?: string;
    readonly secretName: string;
  };
  readonly claimName?: string;
}

/** Either `from` or `rdbBackup` is set. */
export interface SpecRestore {
  readonly from?: BackupStore;
  /** The name of an RDbBackup, whose store and key are used. */
  readonly rdbBackup?: string;
  /** The name of a backup. Undefined: the newest one. */
  readonly backup?: string;
  readonly encryptionKey?: SecretEntry;
}

export interface SecretEntry {
  readonly name: string;
  readonly key: string;
}

export interface SpecUser {
  readonly name: string;
  readonly passwordSecret: { readonly name: string; readonly key: string };
  readonly access: AccessLevel;
  readonly keys: readonly string[];
  readonly database?: number;
}

export interface Autoscaling {
  readonly minNodes: number;
  readonly maxNodes: number;
  readonly targetMemoryPercent?: number;
  readonly targetCPUPercent?: number;
  readonly scaleInDelaySeconds: number;
}

/** Clients in the format of a NetworkPolicy. */
export interface Sources {
  readonly from?: readonly V1NetworkPolicyPeer[];
}

export interface RDbClusterStatus {
  readonly observedGeneration?: number;
  readonly nodes?: number;
  readonly readyNodes?: number;
  readonly targetNodes?: number;
  readonly autoscaling?: AutoscalingStatus;
  readonly selector?: string;
  readonly version?: string;
  readonly image?: string;
  readonly authentication?: Authentication;
  readonly minInSyncReplicas?: number;
  readonly totalLoss?: TotalLoss;
  readonly shards?: ShardCounts;
  readonly moves?: Moves;
  readonly rebalance?: Rebalance;
  readonly keys?: number;
  readonly bytes?: number;
  readonly memoryUsed?: string;
  readonly lastFailovers?: readonly Failover[];
  readonly externalAddress?: string;
  readonly awaitsRestore?: boolean;
  readonly conditions?: readonly Condition[];
}

export interface AutoscalingStatus {
  /** The value of `spec.nodes` that has no effect. A change of it causes the Event NodesIgnored. */
  readonly ignoredNodes: number;
  readonly lastChangeTime?: string;
  readonly lastChange?: string;
}

export interface ShardCounts {
  readonly total: number;
  readonly led: number;
  readonly inSync: number;
  readonly underReplicated: number;
  readonly lost: number;
  readonly summary: string;
}

export interface Moves {
  readonly left: number;
  readonly running: number;
  readonly waiting: number;
  readonly bytesLeft: number;
  readonly secondsLeft: number;
}

export interface Rebalance {
  readonly id: string;
  readonly approved: boolean;
  readonly moves: readonly ProposedMove[];
}

export interface ProposedMove {
  readonly shard: number;
  readonly kind: 'Copy' | 'Leader';
  readonly from: string;
  readonly to: string;
  readonly bytes: number;
  readonly reason: string;
}

export interface Failover {
  readonly node: string;
  readonly cause: string;
  readonly shards: number;
  readonly firstTime: string;
  readonly lastTime: string;
  readonly detectionMilliseconds?: number;
  readonly promotionMilliseconds?: number;
}

export interface Condition {
  readonly type: string;
  readonly status: 'True' | 'False' | 'Unknown';
  readonly observedGeneration?: number;
  readonly lastTransitionTime: string;
  readonly reason: string;
  readonly message: string;
}

export type Quantities = Readonly<Record<string, string | number>>;
export type Texts = Readonly<Record<string, string>>;

/** A cast is safe here, because the API server has validated the object against the schema. */
export function asCluster(object: KubernetesObject): RDbCluster {
  return object as unknown as RDbCluster;
}

export function asObject(cluster: RDbCluster): KubernetesObject {
  return cluster as unknown as KubernetesObject;
}

/** `true` marks a leaf. Fields below it belong to Kubernetes, or are free text. */
export type Fields<T> = { readonly [K in keyof Required<T>]: true | object };

export const secretEntryFields = { name: true, key: true } as const satisfies Fields<SecretEntry>;

export const storeFields = {
  s3: {
    bucket: true,
    prefix: true,
    endpoint: true,
    region: true,
    secretName: true,
  } satisfies Fields<NonNullable<BackupStore['s3']>>,
  claimName: true,
} as const satisfies Fields<BackupStore>;

export const specFields = {
  nodes: true,
  shards: true,
  replicationFactor: true,
  minInSyncReplicas: true,
  image: true,
  imagePullPolicy: true,
  imagePullSecrets: true,
  resources: { requests: true, limits: true } satisfies Fields<RDbClusterSpec['resources']>,
  threads: true,
  memory: { budgetPercent: true, whenFull: true } satisfies Fields<RDbClusterSpec['memory']>,
  compression: { mode: true } satisfies Fields<RDbClusterSpec['compression']>,
  transactions: true,
  notifyKeyspaceEvents: true,
  persistence: {
    mode: true,
    sync: true,
    volumeClaim: { storageClassName: true, size: true } satisfies Fields<
      SpecPersistence['volumeClaim']
    >,
    whenDeleted: true,
  } satisfies Fields<SpecPersistence>,
  restoreFrom: {
    from: storeFields,
    rdbBackup: true,
    backup: true,
    encryptionKey: secretEntryFields,
  } satisfies Fields<SpecRestore>,
  autoscaling: {
    minNodes: true,
    maxNodes: true,
    targetMemoryPercent: true,
    targetCPUPercent: true,
    scaleInDelaySeconds: true,
  } satisfies Fields<Autoscaling>,
  rebalance: {
    mode: true,
    maxConcurrentMoves: true,
    maxBandwidth: true,
  } satisfies Fields<RDbClusterSpec['rebalance']>,
  failover: {
    promiseMilliseconds: true,
    replaceNodeAfterSeconds: true,
    totalLoss: true,
  } satisfies Fields<RDbClusterSpec['failover']>,
  service: {
    type: true,
    externalHost: true,
    perNode: true,
    loadBalancerClass: true,
    loadBalancerSourceRanges: true,
    externalTrafficPolicy: true,
    labels: true,
    annotations: true,
    ipFamilyPolicy: true,
    ipFamilies: true,
  } satisfies Fields<RDbClusterSpec['service']>,
  scheduling: {
    affinity: true,
    nodeSelector: true,
    tolerations: true,
    topologySpreadConstraints: true,
    spread: true,
    priorityClassName: true,
    schedulerName: true,
  } satisfies Fields<NonNullable<RDbClusterSpec['scheduling']>>,
  podMetadata: { labels: true, annotations: true } satisfies Fields<
    NonNullable<RDbClusterSpec['podMetadata']>
  >,
  podSecurityContext: true,
  jobs: {
    resources: { requests: true, limits: true } satisfies Fields<RDbClusterSpec['resources']>,
    labels: true,
    annotations: true,
    nodeSelector: true,
    ca: secretEntryFields,
  } satisfies Fields<SpecJobs>,
  networkPolicy: true,
  authentication: true,
  users: true,
  tls: {
    mode: true,
    secretName: true,
    hosts: true,
    clientCertificates: true,
    plainConnections: true,
  } satisfies Fields<Tls>,
  clients: { from: true, maxConnections: true, subscriptionMebibytes: true } satisfies Fields<
    NonNullable<RDbClusterSpec['clients']>
  >,
  monitoring: { from: true, perShardMetrics: true } satisfies Fields<
    NonNullable<RDbClusterSpec['monitoring']>
  >,
  scriptLimitFactor: true,
  logLevel: true,
  minReadySeconds: true,
  terminationGracePeriodSeconds: true,
  hibernate: true,
  paused: true,
} as const satisfies Fields<RDbClusterSpec>;

export const statusFields = {
  observedGeneration: true,
  nodes: true,
  readyNodes: true,
  targetNodes: true,
  autoscaling: {
    ignoredNodes: true,
    lastChangeTime: true,
    lastChange: true,
  } satisfies Fields<AutoscalingStatus>,
  selector: true,
  version: true,
  image: true,
  authentication: true,
  minInSyncReplicas: true,
  totalLoss: true,
  shards: {
    total: true,
    led: true,
    inSync: true,
    underReplicated: true,
    lost: true,
    summary: true,
  } satisfies Fields<ShardCounts>,
  moves: {
    left: true,
    running: true,
    waiting: true,
    bytesLeft: true,
    secondsLeft: true,
  } satisfies Fields<Moves>,
  rebalance: { id: true, approved: true, moves: true } satisfies Fields<Rebalance>,
  keys: true,
  bytes: true,
  memoryUsed: true,
  lastFailovers: true,
  externalAddress: true,
  awaitsRestore: true,
  conditions: true,
} as const satisfies Fields<RDbClusterStatus>;
