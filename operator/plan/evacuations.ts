/**
 * Finds nodes whose copies must move to other nodes, although the cluster keeps these nodes.
 *
 * - A node that has been away or unreachable for `spec.failover.replaceNodeAfterSeconds`: other
 *   nodes get copies of its shards, so that the cluster can lose another node.
 * - With one copy of each shard: the next pod to replace, and pods on cordoned hosts. Their data
 *   would be lost with them.
 */
import { limits } from '../limits.ts';
import type { ObservedNode } from '../observe-cluster.ts';
import { type Context, requestRecheck } from '../reconcile-context.ts';
import { planReplacement } from './plan-replacement.ts';
import { conditionOf, isReady, isTerminating, passesProbe } from './pod-health.ts';
import { awaitProbation } from './probation.ts';
import { neededNodes, remainingNodes } from './remaining-nodes.ts';
import { unreachableSinceMs } from './unreachable-nodes.ts';

export function findEvacuations(context: Context): ReadonlySet<string> {
  const { observed, cluster } = context;
  if (cluster.spec.replicationFactor > 1) return new Set(nodesAwayForLong(context));
  const { template } = context.findings;
  if (template === undefined || remainingNodes(observed).length === 1) return new Set();
  const accepted = context.acceptance.templateHash === template.hash;
  const replacement = awaitProbation(context, planReplacement(observed, { template, accepted }));
  const isNext = replacement.kind === 'evacuate' || replacement.kind === 'replace';
  // A node that ends still serves for a moment, and must not get its shards back.
  const terminating = observed.nodes.filter(({ pod }) => pod !== undefined && isTerminating(pod));
  const leaving = [...(isNext ? [replacement.node] : []), ...terminating];
  return new Set([...leaving, ...nodesOnCordonedHosts(context)].map(({ name }) => name));
}

/** Nodes that will end soon, because their hosts are prepared for a shutdown. */
export function nodesOnCordonedHosts({ observed, hosts }: Context): ObservedNode[] {
  return observed.nodes.filter(
    ({ pod }) => hosts.get(pod?.spec?.nodeName ?? '')?.isCordoned === true,
  );
}

function nodesAwayForLong(context: Context): string[] {
  const { observed, cluster, findings, nowMs } = context;
  const waitMs = cluster.spec.failover.replaceNodeAfterSeconds * 1000;
  return neededNodes(observed).flatMap((node) => {
    const sinceMs = awaySinceMs(context, node) ?? unreachableSinceMs(context, node);
    if (sinceMs === undefined) return [];
    const leftMs = sinceMs + waitMs - nowMs;
    if (leftMs > 0) requestRecheck(findings, Math.min(leftMs, limits.resyncMs));
    return leftMs > 0 ? [] : [node.name];
  });
}

/** Returns undefined if the node is ready. A restarted operator doesn't know when a pod vanished. */
export function awaySinceMs(
  { cluster, tools, nowMs }: Context,
  { name, pod }: ObservedNode,
): number | undefined {
  if (isReady(pod)) return undefined;
  const noticedMs = tools.history.firstNoticedMs(`${cluster.metadata.uid}/${name} is away`, nowMs);
  // The condition of a pod that ends can still have the time at which it became ready.
  if (passesProbe(pod)) return noticedMs;
  const changedMs = Date.parse((pod && conditionOf(pod, 'Ready'))?.lastTransitionTime ?? '');
  return Number.isNaN(changedMs) ? noticedMs : Math.min(noticedMs, changedMs);
}
