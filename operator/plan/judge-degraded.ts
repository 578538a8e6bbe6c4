/** Judges the condition Degraded, which describes all faults. */
import { type NewCondition, namesText, newCondition, timeText } from '../condition-format.ts';
import { limits } from '../limits.ts';
import type { Failover } from '../rdbcluster.ts';
import { type Context, requestRecheck } from '../reconcile-context.ts';
import { makesClaims } from '../specs/volumes.ts';
import {
  blockedCopiesText,
  faultText,
  foreignVolumesText,
  forkedText,
  heldText,
  leasesText,
  nodesText,
  outdatedLeasesText,
} from './condition-texts.ts';
import { cutOffText } from './cut-off-nodes.ts';
import { deletedClaimsText } from './deleted-claims.ts';
import { failingDisksText } from './failing-disks.ts';
import { isLoss } from './lost-shards.ts';
import type { ShardSummary } from './shard-summary.ts';
import { stalledNodesText } from './stalled-nodes.ts';
import { unreachableText } from './unreachable-nodes.ts';

export function judgeDegraded(
  context: Context,
  { lastFailovers }: ShardSummary,
  memory?: NewCondition,
): NewCondition {
  const { findings, observed } = context;
  const faults: [reason: Parameters<typeof degradedFinding>[0], text: string][] = [];
  if (findings.foreign.length > 0 || findings.forbidden.length > 0) {
    faults.push([findings.foreign.length > 0 ? 'ForeignObject' : 'Forbidden', faultText(context)]);
  }
  if (findings.lostSecrets.length > 0) faults.push(['SecretLost', namesText(findings.lostSecrets)]);
  if (findings.foreignVolumes.length > 0) {
    faults.push(['ForeignVolume', foreignVolumesText(context)]);
  }
  if (findings.outdatedShards.size > 0) {
    faults.push(['LeasesOutdated', outdatedLeasesText(context)]);
  }
  if (findings.forkedShards.size > 0) faults.push(['LeasesLost', forkedText(context)]);
  if (findings.heldShards.size > 0) faults.push(['DataLossHeld', heldText(context)]);
  if (findings.shardsWithoutLease.size > 0) faults.push(['LeasesLost', leasesText(context)]);
  if (observed.unreadable.length > 0) {
    faults.push(['LeasesUnreadable', namesText(observed.unreadable)]);
  }
  for (const reason of ['PodsNotCreated', 'HostsLost'] as const) {
    const text = nodesText(context, reason);
    if (text !== '') faults.push([reason, text]);
  }
  // A failing disk keeps a restarted pod from becoming ready, so the cause comes first.
  const disks = failingDisksText(context);
  if (disks !== undefined) faults.push(['DiskFailing', disks]);
  if (findings.blockedCopies.size > 0) faults.push(['DiskFailing', blockedCopiesText(context)]);
  const unhealthy = nodesText(context, 'NodesUnhealthy');
  if (unhealthy !== '') faults.push(['NodesUnhealthy', unhealthy]);
  const keptTemplate = keptTemplateText(context);
  if (keptTemplate !== undefined) faults.push(['NodesUnhealthy', keptTemplate]);
  const cutOff = cutOffText(context);
  if (cutOff !== undefined) faults.push(['NodesCutOff', cutOff]);
  const unreachable = unreachableText(context);
  if (unreachable !== undefined) faults.push(['NodesUnreachable', unreachable]);
  const deletedClaims = deletedClaimsText(observed);
  if (deletedClaims !== undefined) faults.push(['ClaimsDeleted', deletedClaims]);
  if (memory?.status === true) faults.push(['MemoryFull', memory.message]);
  const stalled = stalledNodesText(context);
  if (stalled !== undefined) faults.push(['CopiesStalled', stalled]);
  const reset = resetText(context, lastFailovers);
  if (reset !== undefined) faults.push(['DataReset', reset]);
  if (findings.certificateProblem !== undefined) {
    faults.push(['CertificateInvalid', findings.certificateProblem]);
  }
  if (findings.apiErrors.length > 0) faults.push(['ApiErrors', namesText(findings.apiErrors)]);
  // This fault can last for months, so it comes last.
  if (findings.keptLimits !== undefined) faults.push(['TolerationsLimited', findings.keptLimits]);
  const first = faults[0];
  if (first === undefined) return newCondition('Degraded', 'NoFault');
  // A text can end with a command, so nothing follows it on its line.
  return degradedFinding(first[0], faults.map(([, text]) => text).join('\n'));
}

function degradedFinding(
  reason: Exclude<Parameters<typeof newCondition<'Degraded'>>[1], 'NoFault'>,
  text: string,
): NewCondition {
  return newCondition('Degraded', reason, text);
}

/** The StatefulSet keeps its claims and its template while only the volumes have the data of a shard. */
function keptTemplateText({ findings, resolved }: Context): string | undefined {
  const { statefulSet, nodeFaults } = findings;
  const keepsClaims = resolved.persistence === undefined && statefulSet && makesClaims(statefulSet);
  if (!keepsClaims || nodeFaults.size === 0) return undefined;
  return 'Pods keep their old spec until they have read their volumes. To change it now, set persistence.mode to Log again';
}

function resetText(
  { findings, nowMs }: Context,
  lastFailovers: readonly Failover[],
): string | undefined {
  const recent = lastFailovers.filter(
    ({ cause, lastTime }) => isLoss(cause) && nowMs - Date.parse(lastTime) < limits.resetReportedMs,
  );
  for (const { lastTime } of recent) {
    requestRecheck(findings, Date.parse(lastTime) + limits.resetReportedMs - nowMs);
  }
  const texts = recent.map(
    ({ node, cause, shards, lastTime }) =>
      `${shards} shards of ${node} restarted with empty data at ${timeText(Date.parse(lastTime))} (${cause})`,
  );
  return texts.length === 0 ? undefined : namesText(texts);
}
