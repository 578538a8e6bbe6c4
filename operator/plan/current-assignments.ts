/**
 * Returns the current assignments as input of the planner. They come from Leases, or from the
 * history if a Lease is missing or can't be parsed.
 */

import type { PlannerNode, PlannerShard } from '@r-db/planner/placement.ts';
import { annotationNames, parseShardLease, type ShardLeaseContent } from '@r-db/proto/leases.ts';
import { limits } from '../limits.ts';
import type { Observed, ShardLease } from '../observe-cluster.ts';
import type { RDbCluster } from '../rdbcluster.ts';
import { type Context, requestRecheck } from '../reconcile-context.ts';
import { isReady } from './pod-health.ts';
import { type Copies, copiesOf } from './serving-copies.ts';
import { findSuspectNodes } from './unreachable-nodes.ts';

export function toPlanNodes(
  observed: Observed,
  away: ReadonlySet<string> = new Set(),
): PlannerNode[] {
  return observed.nodes.map(({ name, pod, lease, isLeaving }) => ({
    name,
    // The Lease of a new node has no host yet.
    host: pod?.spec?.nodeName ?? lease?.content?.host,
    zone: lease?.content?.zone,
    state: isLeaving ? 'Leaving' : away.has(name) ? 'Away' : 'Serving',
  }));
}

/**
 * Nodes that should get no copies now, because they have not been ready or reachable for some time.
 * A node that joins a running cluster gets none before it is ready.
 */
export function awayNodes(context: Context): ReadonlySet<string> {
  const { observed, cluster, tools, findings, nowMs } = context;
  const contents = [...observed.shards.values()].map(({ content }) => content);
  const isAssigned = (node: string) =>
    contents.some((content) => content === undefined || content.assignment.includes(node));
  const away = observed.nodes.filter(({ name, pod }) => {
    const fact = `${cluster.metadata.uid}/${name} is away`;
    if (isReady(pod)) {
      tools.history.forgetFact(fact);
      return false;
    }
    const leftMs = tools.history.firstNoticedMs(fact, nowMs) + limits.unhealthyAfterMs - nowMs;
    if (leftMs > 0) requestRecheck(findings, leftMs);
    return leftMs <= 0 || (!isNewCluster(cluster) && !isAssigned(name));
  });
  return new Set([...away.map(({ name }) => name), ...findSuspectNodes(context)]);
}

/** True if the cluster has never been available. So it can't contain much data. */
export function isNewCluster({ status }: RDbCluster): boolean {
  const before = status?.conditions?.find(({ type }) => type === 'Available');
  return before === undefined || before.reason === 'Creating';
}

/**
 * Returns the shards as input of the planner. `remembered` returns the last known assignment of a
 * shard.
 */
export function currentAssignments(
  observed: Observed,
  remembered: (shard: number) => readonly string[] | undefined,
  { nodes, minInSyncReplicas }: Omit<CurrentOptions, 'isNew'>,
): PlannerShard[] {
  const copies = copiesOf(observed);
  const options = { nodes, minInSyncReplicas, isNew: isNewCluster(observed.cluster) };
  return Array.from({ length: observed.shardCount }, (_, shard) => {
    const lease = observed.shards.get(shard);
    const before = remembered(shard);
    const content = lease?.content ?? (lease && withAssignment(lease, before, nodes));
    const current =
      content === undefined
        ? { assignment: before ?? [], inSync: new Set<string>() }
        : currentAssignmentOf(content, copies(shard), options);
    return { ...current, bytes: 0, operationsPerSecond: 0 };
  });
}

type CurrentAssignment = Omit<PlannerShard, 'bytes' | 'operationsPerSecond'>;

/**
 * Returns the content of a Lease whose assignment can't be parsed, or undefined if other parts are
 * invalid, too. Replaces the assignment by the last known one, else by the in-sync set, else by any
 * node.
 */
export function withAssignment(
  { lease }: ShardLease,
  remembered: readonly string[] | undefined,
  nodes: readonly PlannerNode[],
): ShardLeaseContent | undefined {
  const text = (remembered ?? nodes.slice(0, 1).map(({ name }) => name)).join(',');
  const annotations = { ...lease.annotations, [annotationNames.assignment]: text };
  const parsed = parseShardLease({ ...lease, annotations });
  if (!parsed.ok) return undefined;
  const { content } = parsed;
  if (remembered !== undefined || content.inSync.length === 0) return content;
  const { leader, inSync } = content;
  const holders = [leader, ...inSync].flatMap((member) => member?.node ?? []);
  return { ...content, assignment: [...new Set(holders)] };
}

/** True if the next leader begins with empty data: the shard is new, or has restarted after a loss. */
export function isFree({ leader, inSync }: ShardLeaseContent): boolean {
  return leader === undefined && inSync.length === 0;
}

/** True if the shard never had a leader. So no node has data of it. */
export function wasNeverLed(content: ShardLeaseContent): boolean {
  return isFree(content) && content.epoch === 0;
}

interface CurrentOptions {
  readonly nodes: readonly PlannerNode[];
  readonly minInSyncReplicas: number;
  readonly isNew: boolean;
}

function currentAssignmentOf(
  content: ShardLeaseContent,
  { inSync }: Copies,
  { nodes, minInSyncReplicas, isNew }: CurrentOptions,
): CurrentAssignment {
  const { assignment, leader } = content;
  // If too few assigned nodes are ready to take writes, assign other nodes. Nodes with data keep
  // their copies.
  const there = nodes.filter(({ state }) => state === 'Serving').map(({ name }) => name);
  const own = assignment.filter((name) => there.includes(name));
  const mayMove = isNew || isFree(content);
  if (mayMove && own.length < minInSyncReplicas && there.length >= minInSyncReplicas) {
    return { assignment: own, leader: leader?.node, inSync };
  }
  // The operator creates Leases before pods have hosts. If two copies are on one host, choose the
  // followers again.
  if (wasNeverLed(content) && isCrowded(assignment, nodes)) {
    return { assignment: assignment.slice(0, 1), inSync };
  }
  return { assignment, leader: leader?.node, inSync };
}

/** True if the copies could be on more hosts or in more zones. */
function isCrowded(assignment: readonly string[], nodes: readonly PlannerNode[]): boolean {
  const own = nodes.filter(({ name }) => assignment.includes(name));
  const zones = new Set(nodes.map(({ zone }) => zone));
  return (
    isShort(own, nodes, ({ name, host = `node ${name}` }) => host) ||
    (!zones.has(undefined) && isShort(own, nodes, ({ zone }) => zone))
  );
}

function isShort(
  own: readonly PlannerNode[],
  nodes: readonly PlannerNode[],
  domainOf: (node: PlannerNode) => string | undefined,
): boolean {
  return new Set(own.map(domainOf)).size < Math.min(own.length, new Set(nodes.map(domainOf)).size);
}
