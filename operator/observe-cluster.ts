/** Reads all objects of one cluster once, at the start of a reconcile. */
import { resourceTypes } from '@r-db/kubernetes/resources.ts';
import type { Lease } from '@r-db/leases/lease-store.ts';
import {
  annotationNames,
  type NodeLeaseContent,
  type ShardLeaseContent,
  shardOfLeaseName,
} from '@r-db/proto/leases.ts';
import { shardsMax } from '@r-db/proto/limits.ts';
import {
  annotationOf,
  controllerOf,
  type KubernetesObject,
  keyOf,
  type Pod,
} from './kubernetes-objects.ts';
import type { View } from './object-api.ts';
import { annotations, nodeName, objectNames, ordinalOf, ordinalOfLease } from './object-names.ts';
import { parsedNodeLease, parsedShardLease } from './parsed-leases.ts';
import { findLastSlots, readKnownSplits, type ShardSplit } from './plan/known-splits.ts';
import { findStoringOrdinals } from './plan/storing-nodes.ts';
import type { RDbCluster } from './rdbcluster.ts';
import { isExternalService } from './specs/services.ts';
import { isClaimOfNode } from './specs/volumes.ts';
import { wantedNodes } from './wanted-nodes.ts';

export interface NodeLease {
  readonly lease: Lease;
  /** Undefined if the Lease can't be parsed. */
  readonly content: NodeLeaseContent | undefined;
}

export interface ShardLease {
  readonly lease: Lease;
  readonly content: ShardLeaseContent | undefined;
}

/** A new shard whose slots still belong to its parent. */
export interface PlannedShard extends ShardSplit {
  readonly shard: number;
  readonly lease: Lease;
  readonly content: ShardLeaseContent;
}

export interface ObservedNode {
  readonly ordinal: number;
  readonly name: string;
  readonly pod: Pod | undefined;
  readonly lease: NodeLease | undefined;
  /** The cluster should have fewer nodes. The data moves away, then the pod goes. */
  readonly isLeaving: boolean;
}

export interface Observed {
  readonly cluster: RDbCluster;
  readonly statefulSet: KubernetesObject | undefined;
  /** An operator has created the StatefulSet of this name, but no cluster owns it any more. */
  readonly hasOrphanedSet: boolean;
  readonly configMap: KubernetesObject | undefined;
  /** The PodDisruptionBudget allows no eviction of a ready pod. */
  readonly isBudgetClosed: boolean;
  /** The Services for clients outside of Kubernetes, by name. */
  readonly externalServices: ReadonlyMap<string, KubernetesObject>;
  /** Claims for the volumes of nodes. Some can belong to an earlier cluster of this name. */
  readonly claims: readonly KubernetesObject[];
  /** All nodes that exist or are wanted, ordered by ordinal. */
  readonly nodes: readonly ObservedNode[];
  /** Lease by shard. Missing Leases have no entry, and neither has the planned shard. */
  readonly shards: ReadonlyMap<number, ShardLease>;
  /** All shards, without the planned one. `spec.shards` is their number at the start. */
  readonly shardCount: number;
  /** By number of the shard, from `spec.shards` on: where it was split off, or will be. */
  readonly splits: readonly ShardSplit[];
  readonly planned: PlannedShard | undefined;
  /** One sentence for each Lease that can't be parsed. */
  readonly unreadable: readonly string[];
}

export async function observeCluster(view: View, cluster: RDbCluster): Promise<Observed> {
  const key = keyOf(cluster);
  const { namespace } = key;
  const names = objectNames(key.name);
  const [statefulSet, configMap, budget, services, labelled, pods, leases] = await Promise.all([
    view.get(resourceTypes.StatefulSet, { namespace, name: names.statefulSet }),
    view.get(resourceTypes.ConfigMap, { namespace, name: names.configMap }),
    view.get(resourceTypes.PodDisruptionBudget, { namespace, name: names.disruptionBudget }),
    view.listOfCluster(resourceTypes.Service, key),
    view.listOfCluster(resourceTypes.PersistentVolumeClaim, key),
    view.listOfCluster(resourceTypes.Pod, key),
    view.listOfCluster(resourceTypes.Lease, key),
  ]);
  const claims = labelled.filter((claim) => isClaimOfNode(cluster, claim));
  const unreadable: string[] = [];
  const parsed = readLeases(cluster, leases, unreadable);
  const ownSet = isOwn(cluster, statefulSet) ? statefulSet : undefined;
  const ownConfigMap = isOwn(cluster, configMap) ? configMap : undefined;
  const splits = withLeases(cluster, readKnownSplits(ownConfigMap), parsed.shards);
  const lastShard = cluster.spec.shards + splits.length - 1;
  const planned = findPlannedShard(parsed.shards, lastShard);
  const shards = new Map([...parsed.shards].filter(([shard]) => shard !== planned?.shard));
  const shardCount = planned?.shard === lastShard ? lastShard : lastShard + 1;
  const known = { cluster, claims, shardCount, shards, statefulSet: ownSet };
  const storing = findStoringOrdinals(known);
  return {
    cluster,
    statefulSet: ownSet,
    hasOrphanedSet:
      statefulSet !== undefined &&
      controllerOf(statefulSet) === undefined &&
      annotationOf(statefulSet, annotations.templateHash) !== undefined,
    configMap: ownConfigMap,
    isBudgetClosed: budget?.spec?.['maxUnavailable'] === 0,
    externalServices: new Map(
      services
        .filter((one) => isOwn(cluster, one) && isExternalService(one))
        .map((one) => [one.metadata.name, one]),
    ),
    claims,
    nodes: observeNodes(cluster, { pods, leases: parsed.nodes, statefulSet: ownSet, storing }),
    shards,
    shardCount,
    splits,
    planned,
    unreadable,
  };
}

/**
 * Completes the stored splits with those that only Leases contain yet. A tenant can write any number of both,
 * and each shard costs memory. So this drops those beyond the limit.
 */
function withLeases(
  { spec }: RDbCluster,
  stored: readonly ShardSplit[],
  shards: Observed['shards'],
): ShardSplit[] {
  const splits = stored.slice(0, shardsMax - spec.shards);
  for (let shard = spec.shards + splits.length; shard < shardsMax; shard++) {
    const { firstSlot, parent } = shards.get(shard)?.content ?? {};
    if (firstSlot === undefined) break;
    splits.push({ firstSlot, parent });
  }
  return splits;
}

/** Shards split one at a time. So if the Lease of an earlier shard names a parent, somebody has restored it. */
function findPlannedShard(shards: Observed['shards'], lastShard: number): PlannedShard | undefined {
  for (const [shard, { lease, content }] of shards) {
    if (shard < lastShard || content === undefined) continue;
    const { firstSlot, parent } = content;
    if (firstSlot === undefined || parent === undefined) continue;
    return { shard, firstSlot, parent, lease, content };
  }
  return undefined;
}

/** The annotation `rdb.dev/last-slot` that the Lease of each shard should have. */
export function wantedLastSlots({ cluster, splits, shardCount }: Observed): (number | undefined)[] {
  const { shards } = cluster.spec;
  return findLastSlots(shards, splits.slice(0, shardCount - shards));
}

/** The lowest number that no known shard has, not even the planned one. */
export const firstUnusedShard = ({ cluster, splits }: Observed): number =>
  cluster.spec.shards + splits.length;

/** The nodes that the cluster should keep. */
export function stayingNodes({ nodes }: Observed): ObservedNode[] {
  return nodes.filter(({ isLeaving }) => !isLeaving);
}

function observeNodes(
  cluster: RDbCluster,
  {
    pods,
    leases,
    statefulSet,
    storing,
  }: {
    readonly pods: readonly KubernetesObject[];
    readonly leases: ReadonlyMap<number, NodeLease>;
    readonly statefulSet: KubernetesObject | undefined;
    /** Ordinals of nodes whose volumes are needed. */
    readonly storing: readonly number[];
  },
): ObservedNode[] {
  const wanted = wantedNodes(cluster);
  const { name } = cluster.metadata;
  const podOf = new Map<number, Pod>();
  for (const pod of pods) {
    const ordinal = ordinalOf(name, pod.metadata.name);
    if (ordinal === undefined) continue;
    // A surplus pod of somebody else is no node, and would never go.
    const controller = controllerOf(pod)?.uid;
    const isNode =
      ordinal < wanted ||
      controller === statefulSet?.metadata.uid ||
      // Its StatefulSet was replaced, and the new one will own it.
      (controller === undefined && annotationOf(pod, annotations.templateHash) !== undefined);
    if (isNode) podOf.set(ordinal, pod as Pod);
  }
  const surplus = [...new Set([...podOf.keys(), ...leases.keys(), ...storing])]
    .filter((ordinal) => ordinal >= wanted)
    .sort((left, right) => left - right);
  const ordinals = [...Array.from({ length: wanted }, (_, ordinal) => ordinal), ...surplus];
  return ordinals.map((ordinal) => ({
    ordinal,
    name: nodeName(name, ordinal),
    pod: podOf.get(ordinal),
    lease: leases.get(ordinal),
    isLeaving: ordinal >= wanted,
  }));
}

/** True if this cluster owns the object, and not an earlier cluster of the same name. */
export function isOwn(cluster: RDbCluster, object: KubernetesObject | undefined): boolean {
  return object !== undefined && controllerOf(object)?.uid === cluster.metadata.uid;
}

function readLeases(
  cluster: RDbCluster,
  objects: readonly KubernetesObject[],
  unreadable: string[],
) {
  const nodes = new Map<number, NodeLease>();
  const shards = new Map<number, ShardLease>();
  for (const object of objects) {
    if (!isOwn(cluster, object)) continue;
    const { name } = object.metadata;
    const ordinal = ordinalOfLease(cluster.metadata.name, name);
    const shard = shardOfLeaseName(cluster.metadata.name, name);
    if (ordinal !== undefined) {
      const { lease, content: parsed } = parsedNodeLease(object);
      if (!parsed.ok) unreadable.push(`Lease ${name}: ${parsed.error.message}`);
      nodes.set(ordinal, { lease, content: parsed.ok ? parsed.content : undefined });
    } else if (shard !== undefined && isShard(cluster, shard, object)) {
      const { lease, content: parsed } = parsedShardLease(object);
      if (!parsed.ok) unreadable.push(`Lease ${name}: ${parsed.error.message}`);
      shards.set(shard, { lease, content: parsed.ok ? parsed.content : undefined });
    }
  }
  return { nodes, shards };
}

/** Only the Lease of a shard that was split off contains its first slot. */
function isShard({ spec }: RDbCluster, shard: number, object: KubernetesObject): boolean {
  return shard < spec.shards || annotationOf(object, annotationNames.firstSlot) !== undefined;
}
