/** The data that all phases of a reconcile share: observed objects, tools, and findings. */
import type { LeaseAdmin } from '@r-db/leases/lease-store.ts';
import type { NodeFigures, ShardFigures } from '@r-db/proto/node-figures.ts';
import type { NodeReplicas } from '@r-db/proto/node-replicas.ts';
import type { EventRecorder } from './event-recorder.ts';
import type { EventSubject, EventWarning } from './event-warnings.ts';
import type { Host } from './hosts.ts';
import type { KubernetesObject } from './kubernetes-objects.ts';
import type { NodeTarget } from './node-client.ts';
import type { ObjectApi } from './object-api.ts';
import type { ObservationHistory } from './observation-history.ts';
import type { Observed } from './observe-cluster.ts';
import type { CrowdedPod } from './plan/crowded-hosts.ts';
import type { Acceptance } from './plan/data-loss-acceptance.ts';
import type { AwaitedVolumes } from './plan/plan-recovery.ts';
import type { Fork } from './plan/plan-recreated-lease.ts';
import type { Replacement } from './plan/plan-replacement.ts';
import type { NodeFault } from './plan/pod-health.ts';
import type { StartProgress } from './plan/start-progress.ts';
import type { WantedPlacement } from './plan/wanted-placement.ts';
import type { AutoscalingStatus, Failover, RDbCluster } from './rdbcluster.ts';
import type { Resolved } from './resolve-spec.ts';
import type { OperatorLocation } from './specs/network-policy.ts';
import type { PodTemplate } from './specs/pod-template.ts';

/** Access to everything outside the operator. All clusters share it. */
export interface Tools {
  readonly api: ObjectApi;
  leases(namespace: string): LeaseAdmin;
  readonly events: EventRecorder;
  readonly history: ObservationHistory;
  /** All Kubernetes nodes. Empty if the operator may not read them. */
  listHosts(): Promise<readonly Host[]>;
  /** Warnings among an object's Events, newest first. Empty if the operator can't read them. */
  listWarnings(regarding: EventSubject): Promise<readonly EventWarning[]>;
  /** Asks a node for its figures. Returns undefined if it does not answer. */
  fetchFigures(node: NodeTarget): Promise<NodeFigures | undefined>;
  /** Asks a node for the state of its replicas. Returns undefined if it does not answer. */
  fetchReplicas(node: NodeTarget): Promise<NodeReplicas | undefined>;
  /** Asks the pod of an import for its progress. Returns undefined if it does not answer. */
  fetchImportProgress(address: string): Promise<string | undefined>;
  readonly location: OperatorLocation;
  /** Image of the nodes of a new cluster whose spec names none. */
  readonly image: string;
  /** Milliseconds since 1970. */
  nowMs(): number;
  /** Returns cryptographically random bytes as hexadecimal digits. */
  randomHex(bytes: number): string;
}

/** The latest figures of a cluster's nodes. */
export interface Figures {
  /** Time of the answers, in milliseconds since 1970. */
  readonly collectedMs: number;
  /**
   * The data of each shard that has a leader. Undefined if a leader has not answered, because a
   * partial sum would be wrong.
   */
  readonly shards: ReadonlyMap<number, ShardLoad> | undefined;
  /** The sizes of shards, also of those that no leader has reported. */
  readonly estimatedBytes?: ReadonlyMap<number, number>;
  /** The ready nodes that have answered, by name. */
  readonly nodes: ReadonlyMap<string, NodeLoad>;
  /** Nodes whose memory is full before they are ready. */
  readonly fullStartingNodes?: ReadonlySet<string>;
  /** Of the nodes that are not ready yet, by the UID of their pod. */
  readonly startProgress?: ReadonlyMap<string, StartProgress>;
  /** Nodes whose disk fails before they are ready. */
  readonly failingStartingNodes?: ReadonlySet<string>;
  /** Nodes that reach no leader, although leaders serve. */
  readonly isolatedNodes?: ReadonlySet<string>;
}

export type ShardLoad = Omit<ShardFigures, 'shard'>;

export interface NodeLoad {
  /** Used part of the memory budget, from 0 to 1. */
  readonly memoryUsed: number;
  /** Bytes that data can fill. Undefined if the node is too old to report it. */
  readonly budgetBytes: number | undefined;
  /**
   * Used part of the CPU limit of the pod, or of its request if it has no limit. Can be above 1.
   * Undefined if the pod has neither, or if the node does not report its use.
   */
  readonly cpuUsed: number | undefined;
  /** False if the node is too old to split shards. */
  readonly splitsShards: boolean;
  /** The disk of its volume is full, hangs or is too slow. Missing: nobody knows. */
  readonly isDiskFailing?: boolean;
  /** The node can't renew its Lease. Missing: it can, or nobody knows. */
  readonly isCutOff?: boolean;
}

export interface Context {
  readonly tools: Tools;
  readonly observed: Observed;
  /** All known Kubernetes nodes, by name. */
  readonly hosts: ReadonlyMap<string, Host>;
  readonly cluster: RDbCluster;
  readonly resolved: Resolved;
  readonly acceptance: Acceptance;
  readonly figures: Figures | undefined;
  readonly nowMs: number;
  readonly findings: Findings;
  /** Whether somebody has deleted the cluster since the reconcile began. Reads the cache. */
  isClusterDeleted(): Promise<boolean>;
}

export interface Scaling {
  readonly targetNodes: number;
  readonly autoscaling: AutoscalingStatus;
}

/** In milliseconds since 1970. */
export interface CertificateLifetime {
  readonly beganMs: number;
  readonly expiresMs: number;
}

/** Times of an RDbBackup in milliseconds since 1970, for the metrics. */
export interface BackupFigures {
  readonly name: string;
  /** When the last good backup was complete. Undefined: there is none. */
  readonly successMs: number | undefined;
  /** When there should be another good one. Undefined: never. */
  readonly deadlineMs: number | undefined;
}

/** Results of the phases, for the report. */
export interface Findings {
  template?: PodTemplate;
  /** The current StatefulSet: the observed one, or the one that this reconcile has written. */
  statefulSet?: KubernetesObject;
  /** Names of objects with another owner. */
  readonly foreign: string[];
  /** Names of objects that Kubernetes is deleting, mostly those of an earlier cluster. */
  readonly beingDeleted: string[];
  readonly forbidden: string[];
  readonly rejected: string[];
  /** One sentence for each lost Secret whose content only running nodes still have. */
  readonly lostSecrets: string[];
  /** The repair of a Secret or of Leases needs the running nodes, so they must not hibernate. */
  needsRunningNodes?: boolean;
  /** One sentence for each user that has no valid password. */
  readonly passwordProblems: string[];
  /** Why the TLS certificate can't be used. Undefined: it is valid, or there is none. */
  certificateProblem?: string;
  /** Name of an earlier TLS Secret that is missing, although new pods would still mount it. */
  lostCertificateSecret?: string;
  /** The valid certificate of the nodes. */
  certificate?: CertificateLifetime;
  /** Names of claims with the data of another cluster. */
  readonly foreignVolumes: string[];
  /** How a new cluster can use these volumes, or why it can't. */
  adoptionAdvice?: string | undefined;
  /** One sentence for each volume that can't grow. */
  readonly volumeProblems: string[];
  /** The Job of `spec.restoreFrom`. */
  restoreJob?: KubernetesObject | undefined;
  /** The result of `findAwaitedPod`. */
  awaitedPod?: string | undefined;
  /** Why that Job or its pod can't begin yet, or why its cancellation has not ended. */
  restoreObstacle?: string | undefined;
  /** Whether applications can't connect yet, because the restore is not complete. */
  awaitsRestore?: boolean;
  /** The RDbBackups of the cluster. */
  readonly backups: BackupFigures[];
  /** Why pods keep their time limit for an outage of their hosts. This blocks nothing. */
  keptLimits?: string;
  /** Errors of the API server that a retry may solve. */
  readonly apiErrors: string[];
  /** Shards without any copy that have not been restarted. */
  readonly lostShards: Set<number>;
  /** The lost shards that wait for a person. */
  readonly heldShards: Set<number>;
  /** The lost shards that stored copies can continue. They must not restart with empty data. */
  readonly recoveringShards: Set<number>;
  /** The lost shards whose Leases name the stored copy that continues. */
  readonly chosenCopies: Set<number>;
  /** Shards without a living member whose eligible replicas have answered. They need no stored copy. */
  readonly answeringEligible: Set<number>;
  /** The held shards that continue with their eligible replicas. */
  readonly heldEligible: Set<number>;
  /** The node whose stored copy continues if a person accepts the loss, by held shard. */
  readonly heldCopies: Map<number, string>;
  /** By shard: the writer of a chosen copy whose disk fails, and the node with the next best copy. */
  readonly blockedCopies: Map<number, { readonly writer: string; readonly substitute: string }>;
  /** Nodes that have not read their volumes, although held shards may continue with these. */
  readonly missingVolumes: Set<string>;
  /** Lost shards that still wait for the volumes of their members. */
  readonly awaitedVolumes: Map<number, AwaitedVolumes>;
  /** Shards without a Lease that only wait for nodes whose pods have vanished some time ago. */
  readonly awaitingVanished: Set<number>;
  /** Nodes whose processes repeatedly end before they have read their volumes. */
  readonly failingReaders: Set<string>;
  /** Nodes that can have tried to read their volumes within `limits.volumesMs`, and all of `failingReaders`. */
  readonly retryingReaders: Set<string>;
  /** Shards whose Lease is older than one that a node has seen. */
  readonly outdatedShards: Set<number>;
  /** Shards that seem lost, although a member of their in-sync set answers. */
  readonly livingShards: Set<number>;
  /** Ready nodes that have not answered the check of the Leases. */
  readonly silentNodes: Set<string>;
  /** Shards without a Lease that have restarted, although a node still leads their data. */
  readonly forkedShards: Map<number, Fork>;
  /** Shards whose Lease was deleted. */
  readonly shardsWithoutLease: Set<number>;
  /** Names of nodes that must answer before a missing Lease can be created again. */
  readonly unansweredNodes: Set<string>;
  replacement: Replacement;
  /** A pod that should run on another host. */
  crowdedPod?: CrowdedPod | undefined;
  /** The planned copies and moves. Undefined until `wantedPlacement` has planned them. */
  placement: WantedPlacement | undefined;
  /** Why nodes are not ready, by name. */
  readonly nodeFaults: Map<string, NodeFault>;
  /** One of these faults has lasted too long for a normal start. */
  hasLastingFault?: true;
  /** New failovers and losses of data, for the status. */
  readonly failovers: Failover[];
  /** The decision of the autoscaler. Undefined: the old one stays. */
  scaling: Scaling | undefined;
  /** True if all objects existed when this reconcile began, and nothing blocks it. */
  isComplete: boolean;
  /** Reconcile again after this time, even without an event. */
  recheckInMs: number | undefined;
}

export function newFindings(): Findings {
  return {
    foreign: [],
    beingDeleted: [],
    forbidden: [],
    rejected: [],
    lostSecrets: [],
    passwordProblems: [],
    foreignVolumes: [],
    volumeProblems: [],
    backups: [],
    apiErrors: [],
    lostShards: new Set(),
    heldShards: new Set(),
    recoveringShards: new Set(),
    chosenCopies: new Set(),
    answeringEligible: new Set(),
    heldEligible: new Set(),
    heldCopies: new Map(),
    blockedCopies: new Map(),
    missingVolumes: new Set(),
    awaitedVolumes: new Map(),
    awaitingVanished: new Set(),
    failingReaders: new Set(),
    retryingReaders: new Set(),
    outdatedShards: new Set(),
    livingShards: new Set(),
    silentNodes: new Set(),
    forkedShards: new Map(),
    shardsWithoutLease: new Set(),
    unansweredNodes: new Set(),
    replacement: { kind: 'done' },
    placement: undefined,
    nodeFaults: new Map(),
    failovers: [],
    scaling: undefined,
    isComplete: false,
    recheckInMs: undefined,
  };
}

export function requestRecheck(findings: Findings, inMs: number | undefined): void {
  if (inMs === undefined) return;
  findings.recheckInMs = Math.min(
    findings.recheckInMs ?? Number.POSITIVE_INFINITY,
    Math.max(0, inMs),
  );
}

/** True if something prevents the operator from creating or changing an object. */
export function isBlocked(findings: Findings): boolean {
  const { foreign, beingDeleted, forbidden, rejected, lostSecrets, foreignVolumes } = findings;
  return [foreign, beingDeleted, forbidden, rejected, lostSecrets, foreignVolumes].some(
    (names) => names.length > 0,
  );
}
