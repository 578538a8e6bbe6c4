/**
 * Stops all pods of a cluster and keeps its Leases and volumes (`spec.hibernate`).
 *
 * A node that ends normally leaves its in-sync sets, and the last one would have the only copy that
 * counts. So the nodes first lose the right to change shard Leases. Then they end without leaving, and every
 * member keeps a copy with all acknowledged writes.
 */
import { resourceTypes } from '@r-db/kubernetes/resources.ts';
import { shardsMax } from '@r-db/proto/limits.ts';
import { applyObject, tryWrite } from '../apply-object.ts';
import { formatEndedPods, recordShutDownPods, removeRecordedEnds } from '../ended-pods.ts';
import { annotationOf, keyOf } from '../kubernetes-objects.ts';
import { limits } from '../limits.ts';
import type { View } from '../object-api.ts';
import { annotations } from '../object-names.ts';
import { findCutOffNodes } from '../plan/cut-off-nodes.ts';
import { isHibernating } from '../plan/judge-hibernation.ts';
import { lacksShardLease } from '../plan/missing-leases.ts';
import { isReady, mayRun } from '../plan/pod-health.ts';
import { type Context, requestRecheck } from '../reconcile-context.ts';
import { buildRole } from '../specs/rbac.ts';
import { adoptVolumes } from './adopt-volumes.ts';
import { checkLeasesNow } from './check-leases.ts';
import { describeVolumes } from './describe-volumes.ts';
import { ensurePeerSecret } from './ensure-peer-secret.ts';
import { updateStoppedVolumes } from './manage-volumes.ts';
import { restartVolumeWaits } from './recover-shards.ts';

/** Returns false if the cluster should not stop, or not yet. */
export async function hibernate(context: Context, view: View): Promise<boolean> {
  if (!isHibernating(context)) return false;
  // Only the API server shows claims from snapshots. After a hibernation, the cluster could not adopt them.
  if (await adoptVolumes(context)) return true;
  const { cluster, observed, findings, tools } = context;
  // No node can start without this Secret, and a person can restore it most easily from a running one.
  const secret = await ensurePeerSecret(context);
  findings.needsRunningNodes =
    observed.nodes.some(({ pod }) => mayRun(pod)) &&
    (secret === undefined || (await needLeasesRepair(context)));
  if (!isHibernating(context)) return false;
  recordStoppedShards(context);
  restartVolumeWaits(context);
  if (secret !== undefined) await describeVolumes(context, secret);
  await updateStoppedVolumes(context);
  const ordinals = observed.nodes.map(({ ordinal }) => ordinal);
  const shards = Math.min(observed.shardCount + 1, shardsMax);
  const role = buildRole(cluster, { ordinals, shards, areShardsReadOnly: true });
  const known = await view.get(resourceTypes.Role, keyOf(role));
  const isApplied = await applyObject(context, resourceTypes.Role, role, known);
  const set = observed.statefulSet;
  if (isApplied === undefined || set === undefined) return true;
  findings.statefulSet = set;
  recordShutDownPods(context);
  const ended = formatEndedPods(context);
  if (set.spec?.['replicas'] === 0 && (annotationOf(set, annotations.endedPods) ?? '') === ended) {
    await removeRecordedEnds(context);
    return true;
  }
  const texts = { ...set.metadata.annotations, [annotations.endedPods]: ended };
  const stopped = {
    ...{ ...set, metadata: { ...set.metadata, annotations: texts } },
    spec: { ...set.spec, replicas: 0 },
  };
  await tryWrite(context, set, () => tools.api.replace(resourceTypes.StatefulSet, stopped));
  return true;
}

/**
 * True if only the running nodes know the true in-sync sets. After a wake, old or lost Leases could select
 * old copies (rule: restored-lease-trusted).
 */
async function needLeasesRepair(context: Context): Promise<boolean> {
  const { observed, findings } = context;
  if (observed.statefulSet?.spec?.['replicas'] === 0) return false;
  if (lacksShardLease(observed)) {
    // Nodes that are cut off never report the loss, and a hibernation is their repair.
    return observed.nodes.some(({ pod }) => isReady(pod)) && findCutOffNodes(context).length === 0;
  }
  await checkLeasesNow(context);
  return awaitsSilentNodes(context) || findings.outdatedShards.size > 0;
}

/** One missing answer must not hide an old Lease. The wait has a limit, because a policy can block all answers. */
function awaitsSilentNodes({ cluster, findings, tools, nowMs }: Context): boolean {
  const { uid, generation } = cluster.metadata;
  const fact = `${uid}/${generation} has silent nodes before its hibernation`;
  // After a report of an old Lease, the wait begins again.
  if (findings.silentNodes.size === 0 || findings.outdatedShards.size > 0) {
    tools.history.forgetFact(fact);
    return false;
  }
  requestRecheck(findings, limits.failoverSettledMs);
  return nowMs - tools.history.firstNoticedMs(fact, nowMs) < limits.unhealthyAfterMs;
}

function recordStoppedShards({ cluster, observed, tools }: Context): void {
  if (observed.nodes.some(({ pod }) => pod !== undefined)) return;
  for (const [shard, { content }] of observed.shards) {
    if (content === undefined) continue;
    const { generation } = content;
    tools.history.recordHibernation(cluster.metadata.uid, { shard, generation });
  }
}
