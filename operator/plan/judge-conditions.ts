/**
 * Judges all conditions of a cluster. If several reasons apply, the condition has the first one.
 */

import { problemText } from '@r-db/planner/find-problem.ts';
import { type NewCondition, namesText, newCondition, rangesText } from '../condition-format.ts';
import { stayingNodes } from '../observe-cluster.ts';
import type { Context } from '../reconcile-context.ts';
import { awaitedVolumesText } from './awaited-volumes-text.ts';
import {
  acceptanceText,
  copyChangesText,
  faultText,
  foreignVolumesText,
  heldText,
  nodesText,
  outdatedLeasesText,
  progressText,
  replacementText,
  specProblemText,
  unavailableText,
} from './condition-texts.ts';
import { isNewCluster } from './current-assignments.ts';
import { judgeEvictable } from './evictions.ts';
import { judgeCertificate, judgeConfiguration } from './judge-configuration.ts';
import { judgeDegraded } from './judge-degraded.ts';
import { judgeExternalAddress } from './judge-external-address.ts';
import { isHibernating, judgeHibernation } from './judge-hibernation.ts';
import { judgeMemory } from './judge-memory.ts';
import { judgeBalanced, movesText, sizeChangeText } from './judge-moves.ts';
import { judgeRestore } from './judge-restore.ts';
import { isReady } from './pod-health.ts';
import { neededNodes } from './remaining-nodes.ts';
import { copiesOf, findUnderReplicated } from './serving-copies.ts';
import type { ShardSummary } from './shard-summary.ts';

export function judgeConditions(context: Context, summary: ShardSummary): NewCondition[] {
  if (isHibernating(context)) {
    const others = [judgeConfiguration(context), ...judgeCertificate(context)];
    const restore = judgeRestore(context);
    return [...judgeHibernation(context), judgeDegraded(context, summary), ...others, ...restore];
  }
  const memory = judgeMemory(context);
  const degraded = judgeDegraded(context, summary, memory);
  return [
    judgeReady(context, summary),
    judgeAvailable(context, summary),
    judgeInSync(context, summary),
    judgeBalanced(context),
    judgeEvictable(context),
    memory,
    judgeProgressing(context, summary),
    degraded,
    judgeConfiguration(context),
    ...judgeCertificate(context),
    ...judgeExternalAddress(context),
    ...judgeRestore(context),
  ];
}

function judgeReady(context: Context, summary: ShardSummary): NewCondition {
  const { findings, resolved, cluster, observed } = context;
  const { led, tooFewInSync } = summary;
  if (resolved.problems.length > 0 || findings.rejected.length > 0) {
    return newCondition('Ready', 'ConfigurationInvalid', specProblemText(context));
  }
  if (findings.foreign.length > 0 || findings.forbidden.length > 0) {
    return newCondition('Ready', 'Blocked', faultText(context));
  }
  if (findings.lostSecrets.length > 0) {
    return newCondition('Ready', 'Blocked', namesText(findings.lostSecrets));
  }
  if (findings.foreignVolumes.length > 0 && isNewCluster(cluster)) {
    return newCondition('Ready', 'Blocked', foreignVolumesText(context));
  }
  if (findings.outdatedShards.size > 0) {
    return newCondition('Ready', 'Blocked', outdatedLeasesText(context));
  }
  if (findings.heldShards.size > 0) {
    return newCondition('Ready', 'AwaitingDataLossAcceptance', heldText(context));
  }
  if (led.size < observed.shardCount || tooFewInSync.length > 0) {
    if (cluster.spec.paused && !findings.isComplete) return newCondition('Ready', 'Paused');
    if (isNewCluster(context.cluster)) {
      return findings.nodeFaults.size > 0
        ? newCondition('Ready', 'Blocked', nodesText(context))
        : newCondition('Ready', 'Creating', progressText(context, led));
    }
    return newCondition('Ready', 'ShardsUnavailable', unavailableText(context, summary));
  }
  if (findings.replacement.kind === 'ask' && !cluster.spec.paused) {
    return newCondition('Ready', 'AwaitingDataLossAcceptance', acceptanceText(context));
  }
  if (findings.awaitsRestore) {
    const text = judgeRestore(context)[0]?.message ?? findings.restoreObstacle;
    return newCondition('Ready', 'AwaitingRestore', text);
  }
  const isReplacing =
    findings.replacement.kind !== 'done' && findings.replacement.outdated.length > 0;
  if (!findings.isComplete || isReplacing) {
    if (cluster.spec.paused) return newCondition('Ready', 'Paused');
    if (findings.apiErrors.length > 0) {
      return newCondition('Ready', 'Blocked', namesText(findings.apiErrors));
    }
    return isReplacing
      ? newCondition('Ready', 'ReplacingNodes', replacementText(context))
      : newCondition('Ready', 'Creating');
  }
  const copiesText = copyChangesText(context);
  if (copiesText !== undefined) {
    return cluster.spec.paused
      ? newCondition('Ready', 'Paused')
      : newCondition('Ready', 'ChangingCopies', copiesText);
  }
  return newCondition('Ready', 'Ready');
}

function judgeAvailable(context: Context, summary: ShardSummary): NewCondition {
  const { led, tooFewInSync } = summary;
  const { shardCount } = context.observed;
  if (led.size === shardCount && tooFewInSync.length === 0) {
    return newCondition('Available', 'ShardsLed');
  }
  if (isNewCluster(context.cluster)) {
    return newCondition('Available', 'Creating', progressText(context, led));
  }
  const text = unavailableText(context, summary);
  return led.size < shardCount
    ? newCondition('Available', 'ShardsWithoutLeader', text)
    : newCondition('Available', 'NotEnoughInSync', text);
}

function judgeInSync({ cluster }: Context, { underReplicated }: ShardSummary): NewCondition {
  if (underReplicated.length === 0) return newCondition('InSync', 'AllInSync');
  const { replicationFactor } = cluster.spec;
  const text = `Shards ${rangesText(underReplicated)} have fewer than ${replicationFactor} copies in sync, or a copy that is catching up`;
  return newCondition('InSync', 'ReplicasOutOfSync', text);
}

/** A wait for volumes can end with the loss of data, so no other reason hides it. */
function judgeProgressing(context: Context, summary: ShardSummary): NewCondition {
  const obstacle = judgeObstacle(context);
  if (context.findings.awaitedVolumes.size === 0) return obstacle ?? judgeChange(context, summary);
  const awaited = newCondition('Progressing', 'AwaitingVolumes', awaitedVolumesText(context));
  if (obstacle === undefined) return awaited;
  return { ...obstacle, message: `${obstacle.message}\n${awaited.message}` };
}

function judgeObstacle(context: Context): NewCondition | undefined {
  const { findings, cluster, resolved } = context;
  if (cluster.spec.paused) return newCondition('Progressing', 'Paused');
  if (
    resolved.problems.length > 0 ||
    findings.outdatedShards.size > 0 ||
    [
      findings.foreign,
      findings.forbidden,
      findings.rejected,
      findings.lostSecrets,
      findings.foreignVolumes,
      findings.apiErrors,
    ].some((names) => names.length > 0)
  ) {
    const hibernation = findings.needsRunningNodes
      ? 'The pods hibernate after you have repaired the fault that Degraded names'
      : undefined;
    return newCondition('Progressing', 'Blocked', specProblemText(context) || hibernation);
  }
  if (findings.beingDeleted.length > 0) {
    return newCondition(
      'Progressing',
      'AwaitingDeletion',
      `Waiting for the deletion of ${namesText(findings.beingDeleted)}`,
    );
  }
  if (findings.heldShards.size > 0) {
    return newCondition('Progressing', 'AwaitingDataLossAcceptance', heldText(context));
  }
  return undefined;
}

function judgeChange(context: Context, { led, underReplicated }: ShardSummary): NewCondition {
  const { findings, observed } = context;
  if (findings.replacement.kind === 'ask') {
    return newCondition('Progressing', 'AwaitingDataLossAcceptance', acceptanceText(context));
  }
  if (findings.replacement.kind !== 'done' && findings.replacement.outdated.length > 0) {
    return newCondition('Progressing', 'ReplacingNodes', replacementText(context));
  }
  if (findings.lostShards.size > 0 || findings.shardsWithoutLease.size > 0) {
    const shards = [...findings.lostShards.union(findings.shardsWithoutLease)];
    return newCondition('Progressing', 'RestoringShards', `Restoring shards ${rangesText(shards)}`);
  }
  if (findings.hasLastingFault) {
    return newCondition('Progressing', 'Blocked', nodesText(context));
  }
  const [shortage] = findings.placement?.problems ?? [];
  if (shortage !== undefined) {
    return (
      judgeRestart(context, led) ?? newCondition('Progressing', 'Blocked', problemText(shortage))
    );
  }
  const sizeText = sizeChangeText(context);
  if (sizeText !== undefined) return newCondition('Progressing', 'ChangingNodes', sizeText);
  const starting = stayingNodes(observed).filter(({ pod }) => !isReady(pod));
  if (starting.length > 0 || led.size < observed.shardCount || !findings.isComplete) {
    return newCondition(
      'Progressing',
      isNewCluster(context.cluster) || !findings.isComplete ? 'Creating' : 'StartingNodes',
      progressText(context, led),
    );
  }
  const { planned } = observed;
  if (planned !== undefined) {
    const text = `Shard ${planned.parent} splits off shard ${planned.shard}`;
    return newCondition('Progressing', 'SplittingShard', text);
  }
  const copiesText = copyChangesText(context);
  if (copiesText !== undefined) return newCondition('Progressing', 'ChangingCopies', copiesText);
  const moves = movesText(context);
  if (moves !== undefined) return newCondition('Progressing', 'MovingShards', moves);
  return judgeCatchingUp(underReplicated) ?? newCondition('Progressing', 'Stable');
}

/** A lack of room must not hide that the last pod of a rollout still starts or catches up. */
function judgeRestart(context: Context, led: ReadonlySet<number>): NewCondition | undefined {
  const { observed, cluster } = context;
  if (isNewCluster(cluster)) return undefined;
  return neededNodes(observed).every(({ pod }) => isReady(pod))
    ? judgeCatchingUp(findUnderReplicated(observed, copiesOf(observed), 1))
    : newCondition('Progressing', 'StartingNodes', progressText(context, led));
}

function judgeCatchingUp(shards: readonly number[]): NewCondition | undefined {
  if (shards.length === 0) return undefined;
  const text = `Copies of shards ${rangesText(shards)} are catching up`;
  return newCondition('Progressing', 'CatchingUp', text);
}
