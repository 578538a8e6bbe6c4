/**
 * Chooses the number of nodes of a cluster with `spec.autoscaling`. The status keeps the decision, and
 * the next reconcile carries it out. So a restart of the operator neither loses nor repeats it.
 */
import { timeText } from '../condition-format.ts';
import { isBeingFilled } from '../jobs/filling-jobs.ts';
import { limits } from '../limits.ts';
import type { View } from '../object-api.ts';
import { toPlanNodes } from '../plan/current-assignments.ts';
import { countSharedPlaces } from '../plan/fullest-node.ts';
import { type LoadSample, sampleOf } from '../plan/load-history.ts';
import {
  type NodeCountDecision,
  planNodeCount,
  type ScalingTargets,
} from '../plan/plan-node-count.ts';
import type { Replacement } from '../plan/plan-replacement.ts';
import { isReady } from '../plan/pod-health.ts';
import { isNamed } from '../plan/remaining-nodes.ts';
import { copiesOf, findUnderReplicated } from '../plan/serving-copies.ts';
import { listCopyTargets } from '../plan/stalled-nodes.ts';
import { wantedPlacement } from '../plan/wanted-placement.ts';
import type { Autoscaling } from '../rdbcluster.ts';
import { type Context, requestRecheck } from '../reconcile-context.ts';
import { wantedNodes } from '../wanted-nodes.ts';

export async function autoscale(context: Context, view: View): Promise<void> {
  const { cluster, findings, nowMs } = context;
  const { autoscaling } = cluster.spec;
  if (autoscaling === undefined) {
    return;
  }
  requestRecheck(findings, limits.autoscaleEveryMs);
  await reportIgnoredNodes(context);
  const before = cluster.status?.autoscaling;
  const ignoredNodes = cluster.spec.nodes;
  const nodes = wantedNodes(cluster);
  findings.scaling = { targetNodes: nodes, autoscaling: { ...before, ignoredNodes } };
  const decision =
    takeBackNewNodes(context, autoscaling) ?? decideNodeCount(context, scalingTargets(autoscaling));
  if (decision === undefined) {
    return;
  }
  // The load is low because data is still missing.
  if (decision.reason === 'LowLoad' && (await isBeingFilled(context, view))) {
    return;
  }
  await reportDecision(context, decision);
  if (decision.nodes !== nodes) {
    const lastChange = `From ${nodes} to ${decision.nodes} nodes: ${decision.message}`;
    findings.scaling = {
      targetNodes: decision.nodes,
      autoscaling: { ignoredNodes, lastChangeTime: timeText(nowMs), lastChange },
    };
  }
}

/** Fills in the target that depends on other fields. */
export function scalingTargets(autoscaling: Autoscaling): ScalingTargets {
  const { minNodes, targetMemoryPercent, targetCPUPercent } = autoscaling;
  // If a node fails, the others must have room for its data.
  const safe = minNodes === 1 ? 100 : Math.floor((100 * (minNodes - 1)) / minNodes);
  return {
    ...autoscaling,
    targetMemoryPercent: targetMemoryPercent ?? Math.min(limits.targetMemoryPercent, safe),
    targetCPUPercent,
  };
}

/** A new pod that finds no host stops all other decisions, and rollouts. So a lower `maxNodes` must remove it. */
function takeBackNewNodes(
  { cluster, observed }: Context,
  { maxNodes }: Autoscaling,
): NodeCountDecision | undefined {
  const wanted = wantedNodes(cluster);
  if (wanted <= maxNodes || observed.nodes.every(({ pod }) => isReady(pod))) return undefined;
  const used = observed.nodes.findLast(({ name }) => isNamed(observed, name));
  const nodes = Math.max(maxNodes, (used?.ordinal ?? 0) + 1);
  const message = `maxNodes is ${maxNodes}, and the removed nodes have no data`;
  return nodes < wanted ? { nodes, reason: 'Maximum', message } : undefined;
}

function decideNodeCount(context: Context, targets: ScalingTargets): NodeCountDecision | undefined {
  const { cluster, figures, findings, observed, tools, nowMs } = context;
  const { replicationFactor } = cluster.spec;
  const { shardCount: shards } = observed;
  const nodes = wantedNodes(cluster);
  const isChanging = isClusterChanging(context);
  // While data moves, some of it is on more nodes than usual.
  const sample = isChanging ? undefined : measureLoad(context);
  const keepMs = Math.max(targets.scaleInDelaySeconds * 1000, limits.growthWindowMs);
  const history = tools.history.recordLoad(cluster.metadata.uid, sample, keepMs);
  if (sample === undefined) {
    return undefined;
  }
  const budgets = [...(figures?.nodes.values() ?? [])].map(({ budgetBytes = 0 }) => budgetBytes);
  const budgetBytes = Math.min(...budgets);
  const decision = planNodeCount({
    ...{ targets, nodes, isChanging, history, budgetBytes, shards, replicationFactor },
    sharedPlaces: countSharedPlaces(toPlanNodes(observed)),
  });
  const isWhole =
    wantedPlacement(context).stalled.size === 0 && findings.replacement.kind === 'done';
  const subject = `${cluster.metadata.uid} has all copies`;
  const wholeMs = nowMs - tools.history.unchangedSinceMs(subject, String(isWhole), nowMs);
  if (decision === undefined || decision.nodes >= nodes) {
    return decision;
  }
  // Samples of a stuck cluster lack some copies, so they prove no low load.
  const provenMs = decision.reason === 'LowLoad' ? targets.scaleInDelaySeconds * 1000 : 0;
  return isWhole && wholeMs >= provenMs ? decision : undefined;
}

/** The memory of a stalled node lacks its missing copies, so the sizes of the shards count, too. */
function measureLoad(context: Context): LoadSample | undefined {
  const { cluster, figures, observed } = context;
  const sample = sampleOf(figures, observed.nodes.length);
  if (sample === undefined || wantedPlacement(context).stalled.size === 0) {
    return sample;
  }
  const oneCopy = [...(figures?.shards?.values() ?? [])].reduce((sum, { bytes }) => sum + bytes, 0);
  const usedBytes = Math.max(sample.usedBytes, oneCopy * cluster.spec.replicationFactor);
  return { ...sample, usedBytes };
}

/** True while nodes start, restart or leave, or while copies move. Changes that are stuck don't count. */
function isClusterChanging(context: Context): boolean {
  const { observed, cluster, findings } = context;
  const { nodes } = observed;
  const wanted = wantedNodes(cluster);
  const { running, waiting, problems, stalled } = wantedPlacement(context);
  const isStarting = nodes.length < wanted || nodes.some(({ pod }) => !isReady(pod));
  const targets = [...running.map(({ to }) => to), ...listCopyTargets(context)];
  const isMoving = targets.some((node) => !stalled.has(node));
  if (isStarting || isMoving || isReplacingPods(findings.replacement)) {
    return true;
  }
  // If the copies that should move find no room or no host, waiting doesn't help.
  const isStuck =
    problems.length > 0 ||
    (waiting.length > 0 && waiting.every(({ canStart }) => !canStart)) ||
    stalled.size > 0;
  const isMissingCopies = findUnderReplicated(observed, copiesOf(observed)).length > 0;
  return !isStuck && (nodes.length > wanted || waiting.length > 0 || isMissingCopies);
}

/** False for a rollout that waits for copies or for room, because more nodes can let it continue. */
function isReplacingPods(replacement: Replacement): boolean {
  if (replacement.kind === 'wait') return replacement.underReplicated.length === 0;
  if (replacement.kind === 'ask') return replacement.why === 'EarlierNodes';
  return replacement.kind !== 'done';
}

async function reportDecision(
  { tools, cluster }: Context,
  { nodes, reason, message }: NodeCountDecision,
): Promise<void> {
  const before = wantedNodes(cluster);
  const { lastChangeTime = 'never' } = cluster.status?.autoscaling ?? {};
  // Until the status contains this decision, a repeated reconcile sends the same Event.
  const occasion = `${before} nodes, last change: ${lastChangeTime}`;
  if (reason === 'AtMaximum') {
    await tools.events.record(cluster, {
      reason: 'MoreNodesNeeded',
      type: 'Warning',
      message: sentence(message),
      occasion,
    });
    return;
  }
  await tools.events.record(cluster, {
    reason: nodes > before ? 'AddingNodes' : 'RemovingNodes',
    type: 'Normal',
    message: `From ${before} to ${nodes} nodes: ${message}`,
    occasion,
  });
}

async function reportIgnoredNodes({ tools, cluster }: Context): Promise<void> {
  const { ignoredNodes } = cluster.status?.autoscaling ?? {};
  const { nodes } = cluster.spec;
  if (ignoredNodes === undefined || ignoredNodes === nodes) {
    return;
  }
  await tools.events.record(cluster, {
    reason: 'NodesIgnored',
    type: 'Warning',
    message:
      `spec.nodes is now ${nodes}, which has no effect while spec.autoscaling is set. ` +
      'Change minNodes or maxNodes instead, or remove autoscaling',
    occasion: `${ignoredNodes} ${nodes} ${cluster.metadata.generation}`,
  });
}

const sentence = (text: string): string => text.charAt(0).toUpperCase() + text.slice(1);
