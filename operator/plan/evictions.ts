/**
 * Decides how many pods may be unavailable at the same time, for the PodDisruptionBudget. A pod may
 * go only if every shard keeps enough copies in sync. Its node hands over its shards before it ends.
 *
 * With one copy of each shard, a pod may go when its data has moved to ready pods. That begins when
 * its host is cordoned, which `kubectl drain` does first.
 *
 * No pod may go while a node is cut off from the API server or a shard has no Lease, because hand-overs need both.
 * If an unreachable node is still in sync, only its own pod may go.
 */
import { listHolders } from '@r-db/proto/leases.ts';
import { type NewCondition, namesText, newCondition, rangesText } from '../condition-format.ts';
import { limits } from '../limits.ts';
import type { Observed, ObservedNode } from '../observe-cluster.ts';
import { type Context, requestRecheck } from '../reconcile-context.ts';
import { isNewCluster } from './current-assignments.ts';
import { cutOffText, findCutOffNodes } from './cut-off-nodes.ts';
import { nodesOnCordonedHosts } from './evacuations.ts';
import { holdsOnlyCopy } from './plan-replacement.ts';
import { isReady, isTerminating, mayRun } from './pod-health.ts';
import { isNodeNeeded, remainingNodes } from './remaining-nodes.ts';
import { copiesOf } from './serving-copies.ts';
import { findStalledNodes } from './stalled-nodes.ts';
import { findSuspectMembers, findSuspectNodes } from './unreachable-nodes.ts';
import { awaitsReadyTarget, wantedPlacement } from './wanted-placement.ts';

export interface Evictions {
  /** Maximal number of unavailable pods, including those that are not ready now. */
  readonly maxUnavailable: number;
  /** Nodes that are not ready, or else those that are not in sync. Empty while a pod can be evicted. */
  readonly blockers: readonly string[];
  /** Shards that can't spare a copy. Without blockers, their new copies have no nodes yet. */
  readonly shards: readonly number[];
  /** Nodes on cordoned hosts whose data must move first. */
  readonly moving?: readonly string[];
  /** Nodes whose pods the budget leaves out, usually because no shard needs them. */
  readonly exempt?: readonly string[];
  /** Nodes that keep the budget closed, because they are in sync but seem unreachable. */
  readonly suspects?: readonly string[];
  /** An exempt pod has only copies that fit nowhere else. */
  readonly givesUpData?: true;
  /** The budget also protects running pods that are not ready. */
  readonly protectsUnready?: true;
}

/** `podsMax`: the next size of the StatefulSet. The budget must be safe before and after that change. */
export function planEvictions(context: Context, podsMax = Infinity): Evictions {
  const { observed } = context;
  const shards = findShardsWithoutLease(observed);
  if (shards.length > 0) return { maxUnavailable: 0, blockers: [], shards, protectsUnready: true };
  const evictions = planEvictionsOfNodes(context, podNodes(observed, podsMax));
  const exempt = new Set([...(evictions.exempt ?? []), ...findSurplusNodes(observed, podsMax)]);
  return { ...evictions, exempt: [...exempt] };
}

/** Each ready pod that Kubernetes doesn't expect would allow one more eviction. A starting pod counts too, because it can get ready. */
function findSurplusNodes(observed: Observed, podsMax: number): string[] {
  const expected = podNodes(observed, podsMax);
  const replicas = Number(observed.statefulSet?.spec?.['replicas'] ?? 0);
  // Until the StatefulSet has shrunk, ending and missing pods count too, because they can already have ready successors.
  // After that they must not: Kubernetes only notices the new size when the budget changes again.
  const mayBeReady = ({ pod, ordinal }: ObservedNode): boolean =>
    (pod !== undefined && !isTerminating(pod)) || (ordinal >= podsMax && ordinal < replicas);
  // The StatefulSet shrinks even if a later read shows that a Lease was deleted meanwhile.
  const willGo = (node: ObservedNode): boolean =>
    node.ordinal >= podsMax || !isNodeNeeded(observed, node);
  return observed.nodes
    .filter((node) => !expected.includes(node) && mayBeReady(node) && willGo(node))
    .map(({ name }) => name);
}

/**
 * Any running pod can have the last copy of such a shard. A new pod isn't ready meanwhile, but can have the last
 * copies of other shards. A new cluster has no such pod before its Leases exist.
 */
function findShardsWithoutLease({ cluster, nodes, shards, shardCount }: Observed): number[] {
  const mayHaveCopy = isNewCluster(cluster) ? isReady : mayRun;
  if (shards.size === shardCount || !nodes.some(({ pod }) => mayHaveCopy(pod))) return [];
  return Array.from({ length: shardCount }, (_, shard) => shard).filter((one) => !shards.has(one));
}

function planEvictionsOfNodes(context: Context, nodes: readonly ObservedNode[]): Evictions {
  const { observed } = context;
  if (findCutOffNodes(context).length > 0) return { maxUnavailable: 0, blockers: [], shards: [] };
  const hasOneCopy = observed.cluster.spec.replicationFactor === 1;
  if (hasOneCopy && remainingNodes(observed).length > 1) {
    return planEvictionsOfOnlyCopies(context, nodes);
  }
  const evictions = planEvictionsOfCopies(context, nodes);
  const suspects = hasOneCopy ? [] : findSuspectMembers(context);
  if (suspects.length > 0) {
    const drained = findSpareDrainedNodes(context).filter((node) => suspects.includes(node));
    const exempt = [...(evictions.exempt ?? []), ...drained];
    return { maxUnavailable: 0, blockers: [], shards: [], exempt, suspects };
  }
  const lacksHost = observed.nodes.some(({ pod }) => pod && pod.spec?.nodeName === undefined);
  const isStuck = lacksHost || findStalledNodes(context).length > 0;
  if (evictions.shards.length === 0 || !isStuck) return evictions;
  const exempt = new Set([...(evictions.exempt ?? []), ...findSpareDrainedNodes(context)]);
  return { ...evictions, exempt: [...exempt] };
}

/**
 * The first pod of a drained host may only be able to return to that host, so the others must not wait for it.
 * They must not wait for a stalled node either, because the drain can be its repair.
 * Only reachable copies on hosts without a cordon count. Then all of these pods can go at the same moment.
 */
function findSpareDrainedNodes(context: Context): string[] {
  const { observed, resolved } = context;
  const drained = findReadyDrainedNodes(context);
  if (drained.length === 0) return [];
  const copies = copiesOf(observed);
  const needed = neededCopies(observed, resolved.minInSyncReplicas);
  const unsafe = new Set([...drained, ...findSuspectNodes(context)]);
  const holders = Array.from({ length: observed.shardCount }, (_, shard) => {
    const content = observed.shards.get(shard)?.content;
    if (content === undefined) return drained;
    const staying = content.assignment.filter(
      (node) => copies(shard).inSync.has(node) && !unsafe.has(node),
    );
    return staying.length >= needed ? [] : listHolders(content).map(({ node }) => node);
  }).flat();
  return drained.filter((node) => !holders.includes(node));
}

function findReadyDrainedNodes(context: Context): string[] {
  return nodesOnCordonedHosts(context)
    .filter(({ pod }) => isReady(pod))
    .map(({ name }) => name);
}

/** The budget stays closed, because any pod could use an allowed eviction, also one with data. */
function planEvictionsOfOnlyCopies(context: Context, nodes: readonly ObservedNode[]): Evictions {
  const draining = findReadyDrainedNodes(context);
  const needed = findLastServingNodes(context.observed, draining);
  const { moving = [], exempt = [] } = Object.groupBy(draining, (name) =>
    needed.has(name) || holdsOnlyCopy(context.observed, name) ? 'moving' : 'exempt',
  );
  const closed = { maxUnavailable: 0, blockers: [], shards: [] };
  // A spec that is not applied must not give up data.
  const canMove =
    isPausedOrInvalid(context) || wantedPlacement(context).stuckEvacuation === undefined;
  if (canMove || moving.length === 0) return { ...closed, moving, exempt };
  // Data that fits nowhere else must not block `kubectl drain` forever.
  if (moving.length === 1) return { ...closed, exempt: [...exempt, ...moving], givesUpData: true };
  // Only an open budget lets several such pods go one at a time, in any order.
  return planEvictionsOfCopies(context, nodes);
}

const isPausedOrInvalid = ({ cluster, resolved }: Context): boolean =>
  cluster.spec.paused || resolved.problems.length > 0;

/** A second copy doesn't count if Kubernetes can evict it, too: its pod is not ready, or is drained. */
function findLastServingNodes(observed: Observed, draining: readonly string[]): Set<string> {
  const copies = copiesOf(observed);
  return new Set(
    [...observed.shards].flatMap(([shard, { content }]) => {
      const { inSync } = copies(shard);
      const isSafe = content?.assignment.some(
        (node) => inSync.has(node) && !draining.includes(node),
      );
      return isSafe ? [] : [...inSync];
    }),
  );
}

/** The nodes that have a pod, or should have one. Kubernetes expects no pods beyond the size of the StatefulSet. */
function podNodes({ nodes, statefulSet }: Observed, podsMax = Infinity): ObservedNode[] {
  const replicas = Math.min(podsMax, Number(statefulSet?.spec?.['replicas'] ?? Infinity));
  return nodes.filter(
    ({ isLeaving, pod, ordinal }) => ordinal < replicas && (!isLeaving || pod !== undefined),
  );
}

function planEvictionsOfCopies(
  { observed, resolved: { minInSyncReplicas } }: Context,
  nodes: readonly ObservedNode[],
): Evictions {
  const away = nodes.filter(({ pod }) => !isReady(pod)).map(({ name }) => name);
  const needed = neededCopies(observed, minInSyncReplicas);
  const copies = copiesOf(observed);
  const tight = [...observed.shards].flatMap(([shard, { content }]) => {
    // If a Lease can't be parsed, it is unknown which nodes have the data.
    if (content === undefined) return [shard];
    // Even without a serving member, these replicas have the data.
    if (content.eligible !== undefined) return [shard];
    const isServed = copies(shard).inSync.size > 0;
    return isServed && countStayingCopies(observed, shard) <= needed ? [shard] : [];
  });
  if (away.length === 0) return planEvictionsOfReadyPods(observed, tight);
  if (tight.length > 0) {
    // An isolated pod gets ready again before it is in sync. That must not allow an eviction.
    return { maxUnavailable: observed.isBudgetClosed ? 0 : 1, blockers: away, shards: tight };
  }
  // Before any node is ready, there is no data to protect and no reason to change the budget.
  const exempt = away.length < nodes.length ? away : [];
  // Without the exemption, each pod that gets ready would allow one more eviction of any other.
  return { maxUnavailable: exempt.length + 1, blockers: [], shards: [], exempt };
}

/** A pod can stay ready when its copies fall out of sync, so Kubernetes doesn't count it as unavailable. */
function planEvictionsOfReadyPods(observed: Observed, tight: readonly number[]): Evictions {
  const copies = copiesOf(observed);
  const { replicationFactor } = observed.cluster.spec;
  const shards = tight.filter((shard) => countStayingCopies(observed, shard) < replicationFactor);
  const lagging = shards.flatMap((shard) => {
    const assignment = observed.shards.get(shard)?.content?.assignment ?? [];
    return assignment.filter((node) => !copies(shard).inSync.has(node));
  });
  const blockers = [...new Set(lagging)].sort();
  // The drain of a faulty host can be the repair.
  const exempt = blockers.filter((node) => !isCopyNeeded(observed, node));
  return { maxUnavailable: shards.length > 0 ? 0 : 1, blockers, shards, exempt };
}

/** The leader removes copies from nodes that are not assigned, as at the end of a move. */
function countStayingCopies(observed: Observed, shard: number): number {
  const { inSync } = copiesOf(observed)(shard);
  const assignment = observed.shards.get(shard)?.content?.assignment ?? [];
  return assignment.filter((node) => inSync.has(node)).length;
}

/** True for a member of an in-sync set, and for an eligible replica of a shard that no member serves. */
function isCopyNeeded(observed: Observed, node: string): boolean {
  const copies = copiesOf(observed);
  return [...observed.shards].some(([shard, { content }]) => {
    if (content === undefined) return true;
    const holders = copies(shard).inSync.size > 0 ? content.inSync : listHolders(content);
    return holders.some((one) => one.node === node);
  });
}

/**
 * If writes need every copy, they stop during each eviction. That must not block `kubectl drain`
 * forever.
 */
function neededCopies({ cluster }: Observed, minInSyncReplicas: number): number {
  return Math.max(1, Math.min(minInSyncReplicas, cluster.spec.replicationFactor - 1));
}

/**
 * Judges the condition Evictable, and names the nodes that block `kubectl drain`. Nodes that only
 * restart are no fault yet.
 */
export function judgeEvictable(context: Context): NewCondition {
  const { resolved, cluster, findings, nowMs } = context;
  const cutOff = cutOffText(context);
  if (cutOff !== undefined) return newCondition('Evictable', 'NodesCutOff', cutOff);
  const {
    maxUnavailable,
    blockers,
    shards,
    moving = [],
    exempt = [],
    givesUpData,
    suspects,
  } = planEvictions(context);
  if (suspects !== undefined) {
    const text = `Copies on ${namesText(suspects)} are in sync, but the operator gets no answer from there and sees no renewal of the node Lease. Writes could stop if another pod ends, so Kubernetes evicts none`;
    return newCondition('Evictable', 'NodesCutOff', text);
  }
  if (moving.length > 0) {
    const text = `The data of ${namesText(moving)} moves to other nodes first, because there is one copy of each shard`;
    return newCondition('Evictable', 'MovingData', text + awaitedPodsText(context));
  }
  if (shards.length === 0) {
    if (maxUnavailable === 0 && context.hosts.size === 0) {
      return newCondition('Evictable', 'HostsUnknown');
    }
    const risksData = givesUpData ?? (cluster.spec.replicationFactor === 1 && maxUnavailable > 0);
    const warning =
      'Kubernetes can evict one pod, but no other node can take its data. Without a volume, the data is lost';
    return newCondition('Evictable', 'OneAtATime', risksData ? warning : undefined);
  }
  const before = cluster.status?.conditions?.find(({ type }) => type === 'Evictable');
  const sinceMs = before?.status === 'False' ? Date.parse(before.lastTransitionTime) : nowMs;
  const leftMs = sinceMs + limits.unhealthyAfterMs - nowMs;
  const arePodsReady = podNodes(context.observed).every(({ pod }) => isReady(pod));
  const text =
    findShardsWithoutLease(context.observed).length > 0
      ? `Shards ${rangesText(shards)} have no Lease. Until they do, Kubernetes evicts no running pod and kubectl drain waits. See the condition Degraded`
      : `Not ${arePodsReady ? 'in sync' : 'ready'}: ${blockers.length > 0 ? namesText(blockers) : 'new copies'}. Until they are, Kubernetes evicts no other pod and kubectl drain waits: ` +
        `shards ${rangesText(shards)} can spare no copy (minInSyncReplicas is ${resolved.minInSyncReplicas})` +
        (exempt.length > 0 ? `. Only ${namesText(exempt)} can be evicted meanwhile` : '');
  if (leftMs <= 0) return newCondition('Evictable', 'NodesAway', text);
  requestRecheck(findings, leftMs);
  return newCondition('Evictable', 'AwaitingNodes', text);
}

function awaitedPodsText(context: Context): string {
  if (isPausedOrInvalid(context)) return '. It waits while the spec is paused or invalid';
  const { awaited, waiting } = wantedPlacement(context);
  if (awaited !== undefined) {
    return `. It has no room until ${awaited.name} is recreated on a host that is not cordoned`;
  }
  const moves = waiting.filter((move) => awaitsReadyTarget(context.observed, move));
  const targets = [...new Set(moves.map(({ to }) => to))].sort();
  return targets.length === 0 ? '' : `. It waits until these pods are ready: ${namesText(targets)}`;
}
