/**
 * A node that already had a volume can start without it, while the StatefulSet has no claims (`buildNextStatefulSet`).
 * If shards are lost then, they wait for this volume. A normal rollout would wait for these shards.
 */
import type { ObservedNode } from '../observe-cluster.ts';
import { findLosses } from '../plan/lost-shards.ts';
import { findBlockingNode } from '../plan/plan-replacement.ts';
import { isTerminating, mayRunNode } from '../plan/pod-health.ts';
import type { Context } from '../reconcile-context.ts';
import type { PodTemplate } from '../specs/pod-template.ts';
import { claimOfNode, keptClaims, usesVolume } from '../specs/volumes.ts';
import { confirmSurvival } from './confirm-survival.ts';
import { reloadLoss } from './reload-loss.ts';

/**
 * Returns the next node that must get its volume, so that lost shards can continue. The API server
 * has confirmed that all other shards survive the end of its pod.
 */
export async function findNodeToMount(
  context: Context,
  template: PodTemplate,
): Promise<ObservedNode | undefined> {
  const { observed, findings, tools, nowMs } = context;
  const node = findBlockingNode(observed.nodes, template)?.node;
  if (node === undefined) return undefined;
  if (observed.nodes.some(({ pod }) => pod !== undefined && isTerminating(pod))) return undefined;
  // Until the running nodes have answered, any of them can have the only copy of a shard without a Lease.
  const unanswered = observed.nodes.filter(({ name }) => findings.unansweredNodes.has(name));
  if (unanswered.some(({ pod }) => mayRunNode(pod))) return undefined;
  const losses = findLosses(observed, { history: tools.history, nowMs });
  const holders = new Set(losses.flatMap(({ nodes }) => nodes));
  const claims = new Set(keptClaims(observed.claims).map(({ metadata }) => metadata.name));
  const isAwaited = ({ name, pod, ordinal }: ObservedNode): boolean =>
    holders.has(name) &&
    claims.has(claimOfNode(name)) &&
    ordinal >= node.ordinal &&
    !usesVolume(pod?.spec);
  if (!observed.nodes.some(isAwaited)) return undefined;
  const lostLeases = new Set<string>();
  for (const { shard } of losses) {
    const confirmed = await reloadLoss(context, shard);
    if (confirmed === undefined) return undefined;
    // An eligible replica has newer data than a volume that its shard has not used.
    const { eligible = [] } = confirmed.content;
    const isEligible = eligible.some((one) => one.node === node.name);
    if (isEligible && confirmed.loss.hasEligible) return undefined;
    lostLeases.add(confirmed.lease.name);
  }
  return (await confirmSurvival(context, node.name, lostLeases)) ? node : undefined;
}
