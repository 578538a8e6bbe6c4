/**
 * Deletes pods with an outdated template, one at a time. The StatefulSet creates them again with
 * the new one. With one copy of each shard, the data of a pod moves to other nodes first. If it fits
 * nowhere, a person must accept the loss.
 */
import { annotationOf } from '../kubernetes-objects.ts';
import { limits } from '../limits.ts';
import { annotations } from '../object-names.ts';
import { lacksShardLease } from '../plan/missing-leases.ts';
import { planReplacement, type Replacement, replaceOnlyCopy } from '../plan/plan-replacement.ts';
import { isReady, mayRunNode } from '../plan/pod-health.ts';
import { awaitProbation } from '../plan/probation.ts';
import { type Context, requestRecheck } from '../reconcile-context.ts';
import { interimTemplateOf } from './apply-statefulset.ts';
import { confirmSurvival } from './confirm-survival.ts';
import { findNodeToMount } from './mount-needed-volumes.ts';
import { canRecreatePod, recreatePod } from './recreate-pod.ts';

export async function replaceNextPod(context: Context): Promise<void> {
  const { observed, findings, acceptance, cluster } = context;
  const { template, statefulSet } = findings;
  if (template === undefined) return;
  const { hash } = template;
  const accepted = acceptance.templateHash === hash;
  const planned = planReplacement(observed, {
    template,
    accepted,
    copiesMin: leastCopies(context),
    interimHash: () => interimTemplateOf(context).hash,
  });
  const replacement =
    planned.kind === 'evacuate' && findings.placement?.stuckEvacuation !== undefined
      ? replaceOnlyCopy(observed, planned.node, { template, outdated: planned.outdated })
      : planned;
  const toMount = await findNodeToMount(context, template);
  findings.replacement =
    toMount === undefined || planned.kind === 'done'
      ? awaitProbation(context, spareLeavingPods(context, replacement))
      : { kind: 'replace', node: toMount, outdated: planned.outdated };
  if (findings.replacement.kind !== 'replace' || cluster.spec.paused || statefulSet === undefined) {
    return;
  }
  if (annotationOf(statefulSet, annotations.templateHash) !== hash) return;
  // Until the StatefulSet controller has observed the new template, it would create the old pod
  // again.
  const observedGeneration = statefulSet.status?.['observedGeneration'];
  if (observedGeneration !== statefulSet.metadata.generation) {
    return requestRecheck(findings, limits.failoverSettledMs);
  }
  const { pod, name } = findings.replacement.node;
  if (pod === undefined || !canRecreatePod(context, name)) return;
  const isStored =
    findings.replacement.isOnlyStored === true &&
    context.figures?.nodes.get(name)?.isDiskFailing !== true;
  const hasProcess = findings.replacement.hasNoProcess !== true;
  const mustSurvive = hasProcess && !accepted && !isStored && toMount === undefined;
  // The pod can have the only copy of a shard without a Lease, even if its node is paused or cut off.
  if (mustSurvive && mayRunNode(pod) && lacksShardLease(observed)) return;
  if (mustSurvive && !(await confirmSurvival(context, name))) return;
  await recreatePod(context, pod, {
    reason: 'ReplacingNode',
    message: `Deleting pod ${name}, so that a new one starts with template ${hash}`,
    occasion: `${pod.metadata.uid} ${hash}`,
  });
}

/** A restart would only delay pods that go soon. So they get some time, unless the scale-in is refused. */
function spareLeavingPods(context: Context, replacement: Replacement): Replacement {
  const { observed, cluster, findings, tools, nowMs } = context;
  const fact = `${cluster.metadata.uid} has only leaving pods to replace`;
  const outdated = replacement.kind === 'done' ? [] : replacement.outdated;
  const nodes = observed.nodes.filter(({ name }) => outdated.includes(name));
  if (nodes.length === 0 || nodes.some(({ isLeaving }) => !isLeaving)) {
    tools.history.forgetFact(fact);
    return replacement;
  }
  const leftMs = tools.history.firstNoticedMs(fact, nowMs) + limits.leavingPodSparedMs - nowMs;
  const isRefused = findings.placement?.problems[0] !== undefined;
  // A pod can need the new template to start, and to hand over its data.
  const isRepair = replacement.kind === 'replace' && !isReady(replacement.node.pod);
  if (leftMs <= 0 || isRefused || isRepair) return replacement;
  requestRecheck(findings, Math.min(leftMs, limits.resyncMs));
  return { kind: 'wait', outdated, underReplicated: [], mayLeave: true };
}

/** Further copies can need the memory of the new pods. Then it is enough that each shard can spare one. */
function leastCopies({ cluster, findings, resolved }: Context): number {
  const { replicationFactor } = cluster.spec;
  if (findings.placement?.problems[0] === undefined) return replicationFactor;
  return Math.min(replicationFactor, resolved.minInSyncReplicas + 1);
}
