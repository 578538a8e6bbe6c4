/**
 * Updates the status, and sends Events for changed conditions. Writes nothing if nothing has
 * changed.
 */
import { resourceTypes } from '@r-db/kubernetes/resources.ts';
import { tryWrite } from '../apply-object.ts';
import { canonicalJson, type Json } from '../canonical-json.ts';
import type { EventReason } from '../event-reasons.ts';
import type { NewEvent } from '../event-recorder.ts';
import { annotations } from '../object-names.ts';
import { buildStatus } from '../plan/build-status.ts';
import { isNewCluster } from '../plan/current-assignments.ts';
import { approvalOf } from '../plan/rebalance-proposal.ts';
import { copiesOf } from '../plan/serving-copies.ts';
import {
  asCluster,
  asObject,
  type Condition,
  type RDbCluster,
  type RDbClusterStatus,
} from '../rdbcluster.ts';
import type { Context } from '../reconcile-context.ts';
import { diagnoseNodes } from './diagnose-nodes.ts';
import {
  removeFulfilledAcceptance,
  reportDataLosses,
  reportFailovers,
  saveReportedGenerations,
} from './report-failovers.ts';

export async function reportStatus(context: Context): Promise<RDbClusterStatus> {
  await diagnoseNodes(context);
  const reported = await reportDataLosses(context);
  await reportFailovers(context);
  const cluster = await removeUsedApproval(context, await removeFulfilledAcceptance(context));
  recordMoves(context);
  const status = buildStatus(context);
  if (!isSame(context.observed.cluster.status, status)) {
    const events = eventsOf(context.cluster, status);
    const outage = events.find((event) => isAboutOutage(context.cluster, event));
    for (const event of events.filter((one) => one !== outage)) {
      await context.tools.events.record(cluster, event);
    }
    const changed = asObject({ ...cluster, status });
    const written = await tryWrite(context, changed, () =>
      context.tools.api.replace(resourceTypes.RDbCluster, changed, 'status'),
    );
    if (outage !== undefined && written !== undefined) {
      // Times of conditions have whole seconds, and outages can be shorter.
      const occasion = `${written.metadata.resourceVersion}`;
      await context.tools.events.record(cluster, { ...outage, occasion });
    }
  }
  if (reported !== undefined) await saveReportedGenerations(context, reported);
  return status;
}

/**
 * These Events follow the write of the status. If that fails, no later reconcile knows about the outage,
 * and none would report its end. Other Events come first, so that a crash can't lose them.
 */
function isAboutOutage(cluster: RDbCluster, { reason }: NewEvent): boolean {
  return !isNewCluster(cluster) && (reason === 'Unavailable' || reason === 'Available');
}

/** The status contains the approval now. Later proposals need their own. */
async function removeUsedApproval(context: Context, cluster: RDbCluster): Promise<RDbCluster> {
  const { rebalance } = context.cluster.status ?? {};
  if (rebalance?.approved !== true || approvalOf(cluster) !== rebalance.id) return cluster;
  const { [annotations.approveRebalance]: _, ...others } = cluster.metadata.annotations ?? {};
  const changed = { ...cluster, metadata: { ...cluster.metadata, annotations: others } };
  const written = await tryWrite(context, changed, () =>
    context.tools.api.replace(resourceTypes.RDbCluster, asObject(changed)),
  );
  return written === undefined ? cluster : asCluster(written);
}

function recordMoves({ cluster, observed, findings, tools, nowMs }: Context): void {
  const copies = copiesOf(observed);
  const isInSync = (shard: number, node: string) => copies(shard).inSync.has(node);
  const running = findings.placement?.running ?? [];
  tools.history.moves.record(cluster.metadata.uid, running, { isInSync, nowMs });
}

function isSame(before: RDbClusterStatus | undefined, after: RDbClusterStatus): boolean {
  return (
    canonicalJson((before ?? null) as unknown as Json) === canonicalJson(after as unknown as Json)
  );
}

interface EventRule {
  readonly condition: string;
  /** The Event is sent when the condition changes to this reason. */
  readonly reason: string;
  readonly event: EventReason;
  readonly type: 'Normal' | 'Warning';
  /** The reason before the change. Undefined: any other one. */
  readonly before?: string;
  /** Replaces the message of the condition. */
  message?(status: RDbClusterStatus): string;
}

const eventRules: readonly EventRule[] = [
  { condition: 'Progressing', reason: 'Creating', event: 'Creating', type: 'Normal' },
  { condition: 'Progressing', reason: 'ChangingNodes', event: 'SizeChanging', type: 'Normal' },
  {
    condition: 'Progressing',
    reason: 'Stable',
    before: 'ChangingNodes',
    event: 'SizeChanged',
    type: 'Normal',
    message: ({ nodes }) => `The cluster has ${nodes} nodes, and its data has moved`,
  },
  {
    condition: 'Balanced',
    reason: 'AwaitingApproval',
    event: 'RebalanceProposed',
    type: 'Normal',
  },
  {
    condition: 'ConfigurationValid',
    reason: 'NotEnoughRoom',
    event: 'NotEnoughRoom',
    type: 'Warning',
  },
  { condition: 'Ready', reason: 'Hibernating', event: 'Hibernating', type: 'Normal' },
  { condition: 'Available', reason: 'ShardsLed', event: 'Available', type: 'Normal' },
  { condition: 'Available', reason: 'ShardsWithoutLeader', event: 'Unavailable', type: 'Warning' },
  { condition: 'Available', reason: 'NotEnoughInSync', event: 'Unavailable', type: 'Warning' },
  { condition: 'Evictable', reason: 'NodesAway', event: 'EvictionBlocked', type: 'Warning' },
  { condition: 'Degraded', reason: 'DataLossHeld', event: 'DataLossHeld', type: 'Warning' },
  { condition: 'Degraded', reason: 'SecretLost', event: 'SecretLost', type: 'Warning' },
  { condition: 'Degraded', reason: 'ForeignVolume', event: 'ForeignVolume', type: 'Warning' },
  { condition: 'Degraded', reason: 'ForeignObject', event: 'ForeignObject', type: 'Warning' },
  { condition: 'Degraded', reason: 'Forbidden', event: 'Forbidden', type: 'Warning' },
  { condition: 'MemoryFull', reason: 'MemoryLow', event: 'MemoryLow', type: 'Warning' },
  { condition: 'MemoryFull', reason: 'WritesRefused', event: 'MemoryFull', type: 'Warning' },
  { condition: 'Degraded', reason: 'PodsNotCreated', event: 'PodsNotCreated', type: 'Warning' },
  { condition: 'Degraded', reason: 'CopiesStalled', event: 'CopiesStalled', type: 'Warning' },
  { condition: 'Degraded', reason: 'NodesCutOff', event: 'NodesCutOff', type: 'Warning' },
  { condition: 'Degraded', reason: 'NodesUnreachable', event: 'NodesUnreachable', type: 'Warning' },
  { condition: 'Degraded', reason: 'DiskFailing', event: 'DiskFailing', type: 'Warning' },
  { condition: 'Degraded', reason: 'HostsLost', event: 'HostsLost', type: 'Warning' },
  {
    condition: 'ConfigurationValid',
    reason: 'CertificateInvalid',
    event: 'CertificateInvalid',
    type: 'Warning',
  },
  {
    condition: 'CertificateValid',
    reason: 'ExpiresSoon',
    event: 'CertificateExpiresSoon',
    type: 'Warning',
  },
  {
    condition: 'ConfigurationValid',
    reason: 'PasswordInvalid',
    event: 'PasswordInvalid',
    type: 'Warning',
  },
  {
    condition: 'ExternallyReachable',
    reason: 'AddressAssigned',
    event: 'ExternalAddressAssigned',
    type: 'Normal',
  },
  {
    condition: 'ExternallyReachable',
    reason: 'AddressMissing',
    event: 'ExternalAddressMissing',
    type: 'Warning',
  },
  { condition: 'Restored', reason: 'RestoreComplete', event: 'Restored', type: 'Normal' },
  { condition: 'Restored', reason: 'RestoreFailed', event: 'RestoreFailed', type: 'Warning' },
  { condition: 'ConfigurationValid', reason: 'Rejected', event: 'Rejected', type: 'Warning' },
  {
    condition: 'Progressing',
    reason: 'AwaitingDataLossAcceptance',
    event: 'AwaitingDataLossAcceptance',
    type: 'Warning',
  },
];

/**
 * The occasion contains the previous state of the condition. So a repeated reconcile sends no
 * second Event, but a new occurrence does.
 */
export function eventsOf(cluster: RDbCluster, status: RDbClusterStatus): NewEvent[] {
  return eventRules.flatMap((rule) => {
    const { condition, reason, event, type } = rule;
    const before = conditionOfType(cluster.status?.conditions, condition);
    const after = conditionOfType(status.conditions, condition);
    if (after?.reason !== reason || before?.reason === reason) return [];
    if (rule.before !== undefined && rule.before !== before?.reason) return [];
    // A running cluster has this reason while its StatefulSet is being replaced.
    if (event === 'Creating' && !isNewCluster(cluster)) return [];
    const occasion = `${before?.reason ?? 'none'} ${before?.lastTransitionTime ?? ''}`;
    return [{ reason: event, type, message: rule.message?.(status) ?? after.message, occasion }];
  });
}

function conditionOfType(
  conditions: readonly Condition[] | undefined,
  type: string,
): Condition | undefined {
  return conditions?.find((condition) => condition.type === type);
}
