/**
 * Finds ready nodes that are cut off from the operator and from the API server. Their probes still succeed.
 * They may or may not reach their peers. `cut-off-nodes.ts` finds those that still answer the operator.
 *
 * - A *suspect* node has not answered, and the operator has seen no recent renewal of its Lease.
 *   It only causes precautions, so a restarted operator can suspect it at once.
 * - An *unreachable* node has been like this for the duration of that Lease. It is reported and replaced.
 */
import { nodeLeaseDurationSeconds } from '@r-db/proto/leases.ts';
import { namesText } from '../condition-format.ts';
import type { ObservedNode } from '../observe-cluster.ts';
import { type Context, requestRecheck } from '../reconcile-context.ts';
import { isReady } from './pod-health.ts';
import { copiesOf } from './serving-copies.ts';

/**
 * Returns since when the node has neither answered the operator nor renewed its Lease.
 * Undefined: it has done one of them within the duration of that Lease.
 */
export function unreachableSinceMs(context: Context, node: ObservedNode): number | undefined {
  const { cluster, tools, findings, nowMs } = context;
  const { name, lease } = node;
  const isSilent = lacksAnswer(context, node);
  // The clock of the node can differ, so only a change of its time counts.
  const state = isSilent ? `silent since ${lease?.content?.renewTimeMs}` : 'reachable';
  const subject = `${cluster.metadata.uid}/${name} is unreachable`;
  const sinceMs = tools.history.unchangedSinceMs(subject, state, nowMs);
  if (!isSilent) return undefined;
  const leftMs = sinceMs + nodeLeaseDurationSeconds * 1_000 - nowMs;
  if (leftMs <= 0) return sinceMs;
  requestRecheck(findings, leftMs);
  return undefined;
}

/** Returns their names, in the order of the ordinals. */
export function findUnreachableNodes(context: Context): string[] {
  return context.observed.nodes
    .filter((node) => unreachableSinceMs(context, node) !== undefined)
    .map(({ name }) => name);
}

/** Returns their names, in the order of the ordinals. They include the unreachable nodes. */
export function findSuspectNodes(context: Context): string[] {
  // `hasSeenRenewal` comes first, because it must also record the Leases of nodes that answer.
  return context.observed.nodes
    .filter((node) => !hasSeenRenewal(context, node) && lacksAnswer(context, node))
    .map(({ name }) => name);
}

/**
 * Returns the suspect nodes that share an in-sync set with a healthy node, which shows that they reach their peers.
 * They can change neither a leader nor an in-sync set, so writes can stop if another pod ends.
 */
export function findSuspectMembers(context: Context): string[] {
  const { observed } = context;
  const suspects = new Set(findSuspectNodes(context));
  const sets = [...observed.shards.keys()].map((shard) => copiesOf(observed)(shard).inSync);
  return [...suspects].filter((node) =>
    sets.some((inSync) => inSync.has(node) && !inSync.isSubsetOf(suspects)),
  );
}

/** Returns undefined if no node is unreachable. */
export function unreachableText(context: Context): string | undefined {
  const names = findUnreachableNodes(context);
  if (names.length === 0) return undefined;
  return (
    `The operator can't reach ${namesText(names)}, and sees no renewal of the node Lease. Check the network of the pod, ` +
    `and read its log: kubectl -n ${context.cluster.metadata.namespace} logs ${names[0]}`
  );
}

/** False if no node answers, because the operator itself is then probably cut off. */
function lacksAnswer({ figures }: Context, { name, pod }: ObservedNode): boolean {
  return isReady(pod) && Boolean(figures?.nodes.size) && !figures?.nodes.has(name);
}

/** True if this operator has seen the Lease change within its duration. */
function hasSeenRenewal(
  { cluster, tools: { history }, nowMs }: Context,
  { name, lease }: ObservedNode,
): boolean {
  const subject = `${cluster.metadata.uid}/${name} renews its Lease`;
  const changedMs = history.unchangedSinceMs(subject, `${lease?.content?.renewTimeMs}`, nowMs);
  const hasChanged = changedMs > history.firstNoticedMs(subject, nowMs);
  return hasChanged && nowMs - changedMs < nodeLeaseDurationSeconds * 1_000;
}
