/** Fills in spec fields that depend on other fields, and validates the spec. */
import type { ExternalAddresses } from '@r-db/proto/external-addresses.ts';
import {
  dataBudgetMebibytes,
  leastMebibytesForPercent,
  leastMemoryMebibytes,
  type MemoryNeeds,
} from './least-memory.ts';
import { limits } from './limits.ts';
import { unitsRoundedUp } from './quantity.ts';
import type { RDbCluster, RDbClusterSpec, TotalLoss } from './rdbcluster.ts';
import { certificateSecretOf } from './specs/certificates.ts';
import { wantedNodes } from './wanted-nodes.ts';

const mebibyte = 1024 ** 2;

export interface Resolved {
  readonly threads: number;
  /**
   * The effective value on the nodes. While it is being raised, it is lower than in the spec
   * (plan/serving-copies.ts).
   */
  readonly minInSyncReplicas: number;
  readonly totalLoss: TotalLoss;
  readonly memoryLimitBytes: number;
  /** The volumes of the nodes. Undefined: data is only in memory. */
  readonly persistence: Persistence | undefined;
  /** Undefined: clients outside of Kubernetes can't connect, or not yet. */
  readonly externalAddresses?: ExternalAddresses | undefined;
  /**
   * One sentence for each error, with advice. The schema of the CRD already refuses most errors.
   */
  readonly problems: readonly string[];
  /** Valid settings with consequences that a user should know. */
  readonly warnings: readonly SpecWarning[];
}

export interface Persistence {
  readonly syncsAlways: boolean;
  /** Undefined: the default class of the Kubernetes cluster. */
  readonly storageClassName: string | undefined;
  /** A quantity of bytes. */
  readonly size: string;
  readonly whenDeleted: 'Retain' | 'Delete';
}

export interface SpecWarning {
  readonly reason: 'MemoryUnused' | 'MoreNodesThanShards' | 'NoFailureTolerated';
  readonly message: string;
}

/** `splits`: the number of observed splits of shards. */
export function resolveSpec(cluster: RDbCluster, splits = 0): Resolved {
  const { spec } = cluster;
  const threads = threadsOf(spec);
  const memoryLimitBytes = memoryLimitOf(spec);
  const problems = [
    ...findNameProblems(cluster),
    ...findProblems(cluster, threads, memoryLimitBytes),
    ...findStorageProblems(spec),
    ...findSplitProblems(cluster, splits),
  ];
  const persistence = persistenceOf(spec, memoryLimitBytes);
  // A volume can bring back what a restart in an empty state would lose.
  const canLoseData = spec.replicationFactor === 1 && persistence === undefined;
  return {
    threads,
    minInSyncReplicas: resolveMinInSync(spec),
    totalLoss: spec.failover.totalLoss ?? (canLoseData ? 'Reset' : 'Hold'),
    memoryLimitBytes,
    persistence,
    problems,
    warnings: findWarnings(cluster, memoryLimitBytes),
  };
}

/** Returns the whole MiB that each node has for data with this spec. */
export const resolveDataBudget = (cluster: RDbCluster): number =>
  dataBudgetMebibytes(memoryLimitOf(cluster.spec) / mebibyte, memoryNeedsOf(cluster));

const memoryLimitOf = ({ resources }: RDbClusterSpec): number =>
  unitsRoundedUp(resources.limits?.['memory'] ?? '') ?? 0;

function memoryNeedsOf(cluster: RDbCluster): MemoryNeeds {
  const { spec } = cluster;
  return {
    threads: threadsOf(spec),
    connections: spec.clients?.maxConnections,
    subscriptionMebibytes: spec.clients?.subscriptionMebibytes,
    scriptLimitFactor: spec.scriptLimitFactor,
    budgetPercent: spec.memory.budgetPercent,
    usesTls: certificateSecretOf(cluster) !== undefined,
    hasVolume: spec.persistence?.mode === 'Log',
  };
}

/**
 * Never uses the cores of the machine. A container sees all of them, even if its share is small.
 */
function threadsOf(spec: RDbClusterSpec): number {
  if (spec.threads !== undefined) return spec.threads;
  const cpu = spec.resources.limits?.['cpu'] ?? spec.resources.requests?.['cpu'];
  const cores = cpu === undefined ? undefined : unitsRoundedUp(cpu);
  return Math.min(limits.threadsMax, Math.max(1, cores ?? 1));
}

function persistenceOf(
  { persistence }: RDbClusterSpec,
  memoryLimitBytes: number,
): Persistence | undefined {
  if (persistence === undefined || persistence.mode === 'Disabled') return undefined;
  const { storageClassName, size } = persistence.volumeClaim;
  const defaultSize = `${Math.ceil((memoryLimitBytes * limits.volumePerMemory) / mebibyte)}Mi`;
  const { sync, whenDeleted } = persistence;
  return {
    ...{ storageClassName, size: String(size ?? defaultSize), whenDeleted },
    syncsAlways: sync === 'Always',
  };
}

function findNameProblems({ metadata: { name, namespace } }: RDbCluster): string[] {
  if (name.endsWith('-nodes')) return [`the name ${name} ends in -nodes: choose another one`];
  const charactersMax = Math.min(
    limits.clusterNameCharactersMax,
    limits.nameAndNamespaceCharactersMax - namespace.length,
  );
  if (name.length <= charactersMax) return [];
  return [
    `the name ${name} is too long for the DNS names of pods in this namespace: create the cluster again, ` +
      `with a name of at most ${charactersMax} characters`,
  ];
}

function findProblems(cluster: RDbCluster, threads: number, memoryLimitBytes: number): string[] {
  const { spec } = cluster;
  const problems: string[] = [];
  const nodes = wantedNodes(cluster);
  if (spec.replicationFactor > nodes) {
    problems.push(
      `replicationFactor is ${spec.replicationFactor} and there are ${nodes} nodes: each copy needs ` +
        'a different node; lower replicationFactor',
    );
  }
  const { scriptLimitFactor = 1 } = spec;
  const promiseMsMin = scriptLimitFactor * limits.scriptFactorPromiseMs;
  if (scriptLimitFactor > 1 && spec.failover.promiseMilliseconds < promiseMsMin) {
    problems.push(
      `scriptLimitFactor is ${scriptLimitFactor}, so a script could cause a failover: lower it, or ` +
        `raise failover.promiseMilliseconds to ${promiseMsMin}`,
    );
  }
  const memoryNeeds = memoryNeedsOf(cluster);
  const { connections, subscriptionMebibytes, budgetPercent } = memoryNeeds;
  const neededMebibytes = leastMemoryMebibytes(memoryNeeds);
  if (memoryLimitBytes < neededMebibytes * mebibyte) {
    const needs = `${threads} data threads${connections === undefined ? '' : ` and ${connections} connections`}`;
    const remedies = [
      'threads',
      ...(connections === undefined ? [] : ['clients.maxConnections']),
      ...(subscriptionMebibytes === undefined ? [] : ['clients.subscriptionMebibytes']),
      ...(scriptLimitFactor > 1 ? ['scriptLimitFactor'] : []),
    ].join(' or ');
    const advice =
      neededMebibytes === leastMebibytesForPercent(budgetPercent)
        ? `a memory.budgetPercent of ${budgetPercent}: raise one of them`
        : `${needs}: raise it, or set ${remedies} lower`;
    problems.push(`resources.limits.memory must be at least ${neededMebibytes}Mi for ${advice}`);
  }
  return problems;
}

/** The kubelet would evict each pod some seconds after it is ready. A rollout can be complete by then. */
function findStorageProblems({ resources }: RDbClusterSpec): string[] {
  const limit = resources.limits?.['ephemeral-storage'];
  const least = limits.ephemeralStorageMebibytesMin;
  if (limit === undefined || (unitsRoundedUp(limit) ?? 0) >= least * mebibyte) return [];
  return [
    `resources.limits.ephemeral-storage is ${limit}, so Kubernetes would evict the pods for their logs: ` +
      `set at least ${least}Mi, or remove it`,
  ];
}

/** `splits` includes a planned one, which the status doesn't show. Nodes complete it without the operator. */
function findSplitProblems({ spec, status }: RDbCluster, splits: number): string[] {
  const shards = Math.max(status?.shards?.total ?? 0, spec.shards + splits);
  if (spec.persistence?.mode !== 'Log' || shards === spec.shards) return [];
  return [
    `persistence.mode is Log, and the shards of this cluster have split from ${spec.shards} into ${shards}, which ` +
      `volumes can't store yet: set it to Disabled, or copy the data into a new cluster with shards: ${shards}`,
  ];
}

/** Returns the value that the spec asks for. The default is half of the copies, rounded up. */
export function resolveMinInSync({ minInSyncReplicas, replicationFactor }: RDbClusterSpec): number {
  return minInSyncReplicas ?? Math.ceil(replicationFactor / 2);
}

/** Returns the most important warning first. */
function findWarnings(cluster: RDbCluster, memoryLimitBytes: number): SpecWarning[] {
  const warnings: SpecWarning[] = [];
  const { spec } = cluster;
  const { replicationFactor, rebalance } = spec;
  const shards = Math.max(spec.shards, cluster.status?.shards?.total ?? 0);
  if (replicationFactor > 1 && resolveMinInSync(spec) === replicationFactor) {
    warnings.push({
      reason: 'NoFailureTolerated',
      message:
        `minInSyncReplicas is ${replicationFactor}, as is replicationFactor: whenever a node is not ready, ` +
        'its shards refuse writes; lower minInSyncReplicas or raise replicationFactor',
    });
  }
  const budget = (memoryLimitBytes * spec.memory.budgetPercent) / 100;
  if (budget > limits.arenaBytesMax) {
    const used = Math.floor(limits.arenaBytesMax / mebibyte);
    warnings.push({
      reason: 'MemoryUnused',
      message:
        `A node holds at most ${used}Mi of data in this release, and its budget would be ` +
        `${Math.floor(budget / mebibyte)}Mi: lower resources.limits.memory, or use more nodes`,
    });
  }
  const nodes = wantedNodes(cluster);
  const isPersistent = spec.persistence?.mode === 'Log';
  // Otherwise the operator splits shards.
  if (nodes > shards && (isPersistent || rebalance.mode !== 'Automatic')) {
    const remedy = isPersistent
      ? 'lower nodes: clusters with persistence can not split shards yet'
      : 'lower nodes, or set rebalance.mode to Automatic, so that shards split';
    warnings.push({
      reason: 'MoreNodesThanShards',
      message:
        `There are ${nodes} nodes and ${shards} shards. Each shard has one leader, so ${nodes - shards} nodes ` +
        `only hold copies or nothing; ${remedy}`,
    });
  }
  return warnings;
}
