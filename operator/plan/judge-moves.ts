/** Judges the condition Balanced, and describes moves between nodes and changes of their number. */
import { type NewCondition, namesText, newCondition } from '../condition-format.ts';
import { stayingNodes } from '../observe-cluster.ts';
import type { Context } from '../reconcile-context.ts';
import { wantedNodes } from '../wanted-nodes.ts';
import { isNewCluster } from './current-assignments.ts';
import { nodesOnCordonedHosts } from './evacuations.ts';
import { isReady } from './pod-health.ts';
import { approveCommand } from './rebalance-proposal.ts';

export function judgeBalanced(context: Context): NewCondition {
  const moves = movesText(context);
  if (moves !== undefined) return newCondition('Balanced', 'Uneven', moves);
  const { rebalance } = context.findings.placement ?? {};
  if (rebalance?.approved === false) {
    const text =
      `${rebalance.moves.length} moves in status.rebalance would improve the balance. ` +
      `To carry them out: ${approveCommand(context.cluster, rebalance.id)}`;
    return newCondition('Balanced', 'AwaitingApproval', text);
  }
  const { crowdedPod } = context.findings;
  if (crowdedPod !== undefined) {
    const { node, from, to, isBound } = crowdedPod;
    const text = `${node.name} and another pod are on ${from}, while ${to} has fewer: if ${from} fails, shards can lose several copies`;
    const stays = `. Recreating these pods has not helped. Volumes can tie them to ${from}`;
    return newCondition('Balanced', 'HostsShared', isBound ? text + stays : text);
  }
  const misplaced = [...context.observed.shards.values()].filter(
    ({ content }) => content?.leader !== undefined && content.leader.node !== content.assignment[0],
  );
  if (misplaced.length === 0) return newCondition('Balanced', 'Balanced');
  const text = `${misplaced.length} shards are not led by their preferred node`;
  return newCondition('Balanced', 'Uneven', text);
}

/** Returns undefined if nothing moves. */
export function movesText({ findings }: Context): string | undefined {
  const { running = [], waiting = [] } = findings.placement ?? {};
  if (running.length + waiting.length === 0) return undefined;
  return `${running.length} copies are moving, ${waiting.length} wait`;
}

/**
 * Returns undefined if the number of nodes does not change. A change ends when the data has moved,
 * too. Until then the condition Progressing remembers it.
 */
export function sizeChangeText(context: Context): string | undefined {
  const { observed, cluster } = context;
  if (isNewCluster(cluster)) return undefined;
  const before = cluster.status?.conditions?.find(({ type }) => type === 'Progressing');
  const leaving = observed.nodes.filter(({ isLeaving }) => isLeaving).map(({ name }) => name);
  const joining = stayingNodes(observed)
    .filter(({ lease, pod }) => lease?.content?.member === undefined && !isReady(pod))
    .map(({ name }) => name);
  const moves = movesText(context);
  const isUnfinished =
    before?.reason === 'ChangingNodes' &&
    (moves !== undefined ||
      context.findings.placement?.awaitsFigures === true ||
      stayingNodes(observed).some(({ pod }) => !isReady(pod)));
  const wanted = wantedNodes(cluster);
  const { targetNodes = wanted } = cluster.status ?? {};
  const isNew = targetNodes !== wanted;
  if (!isNew && leaving.length === 0 && joining.length === 0 && !isUnfinished) return undefined;
  const texts = [
    `The cluster should have ${wanted} nodes`,
    ...(joining.length === 0 ? [] : [`starting: ${namesText(joining)}`]),
    ...(leaving.length === 0 ? [] : [`leaving: ${namesText(leaving)}${pauseText(context)}`]),
    ...(moves === undefined ? [] : [moves]),
  ];
  return texts.join('; ');
}

/** A cordon without a drain pauses a scale-in until a person acts. */
function pauseText(context: Context): string {
  const { isDetour, needsAllPods } = context.findings.placement ?? {};
  const cordoned = nodesOnCordonedHosts(context).map(({ name }) => name);
  if (cordoned.length === 0 || !(isDetour || needsAllPods)) return '';
  return `; waiting until the hosts of these pods are drained or uncordoned: ${namesText(cordoned)}`;
}
