/**
 * Splits shards, one at a time. The operator only creates the Lease of the new shard, with the
 * number of its parent. The leader of the parent then splits it (docs/consensus.md#splits).
 */
import { resourceTypes } from '@r-db/kubernetes/resources.ts';
import { LeaseStoreError } from '@r-db/leases/lease-store-error.ts';
import { formatShardLease } from '@r-db/proto/leases.ts';
import { slotRangesOfLeases } from '@r-db/proto/slot-ranges.ts';
import { recordRefusal, tryWrite } from '../apply-object.ts';
import { limits } from '../limits.ts';
import { ApiError } from '../object-api.ts';
import { annotations } from '../object-names.ts';
import { type ShardLease, stayingNodes, wantedLastSlots } from '../observe-cluster.ts';
import { formatKnownSplits, readKnownSplits, type ShardSplit } from '../plan/known-splits.ts';
import { planSplit, type SplitPlan, type SplittableShard } from '../plan/plan-split.ts';
import { isReady } from '../plan/pod-health.ts';
import { copiesOf, findUnderReplicated, ledShards } from '../plan/serving-copies.ts';
import { type Context, requestRecheck } from '../reconcile-context.ts';
import { buildShardLease, freshShard } from '../specs/lease-objects.ts';
import { areLeasesBehind, checkLeasesNow } from './check-leases.ts';

export async function splitShards(context: Context): Promise<void> {
  const { observed, findings, cluster, tools } = context;
  await saveKnownSplits(context, observed.splits);
  await saveLastSlots(context);
  // The volumes of the nodes can't store a split.
  if (context.resolved.persistence !== undefined) return;
  // The nodes change the Lease when the shard has split. That causes the next reconcile.
  if (observed.planned !== undefined || !mayPlanSplit(context)) return;
  const plan = planSplit({
    nodes: stayingNodes(observed).length,
    initialShards: cluster.spec.shards,
    ...describeShards(context),
  });
  if (plan === undefined || !(await isNextShardUnused(context))) return;
  if (!(await createPlannedLease(context, plan))) return;
  requestRecheck(findings, limits.failoverSettledMs);
  await tools.events.record(cluster, {
    reason: 'SplittingShard',
    type: 'Normal',
    message: `Shard ${plan.parent} splits, and its upper half becomes shard ${observed.shardCount}: ${plan.message}`,
    occasion: String(observed.shardCount),
  });
}

/** True if every node can split shards, and nothing else changes. */
function mayPlanSplit({ observed, cluster, findings, figures }: Context): boolean {
  const { running = [], waiting = [] } = findings.placement ?? {};
  return (
    cluster.spec.rebalance.mode === 'Automatic' &&
    findings.isComplete &&
    findings.replacement.kind === 'done' &&
    findings.shardsWithoutLease.size + findings.lostShards.size === 0 &&
    running.length + waiting.length === 0 &&
    observed.nodes.every(
      ({ name, pod }) => isReady(pod) && figures?.nodes.get(name)?.splitsShards === true,
    ) &&
    ledShards(observed).size === observed.shardCount &&
    findUnderReplicated(observed, copiesOf(observed)).length === 0
  );
}

/** Nodes keep the slots of a shard for good, so its number must never get others (rule: restored-lease-trusted). */
async function isNextShardUnused(context: Context): Promise<boolean> {
  await checkLeasesNow(context);
  const { findings } = context;
  const isUnused = findings.silentNodes.size === 0 && !areLeasesBehind(context);
  if (!isUnused) requestRecheck(findings, limits.failoverSettledMs);
  return isUnused;
}

function describeShards(context: Context): {
  readonly shards: readonly SplittableShard[];
  readonly areLoadsKnown: boolean;
} {
  const { observed, cluster, tools, figures, nowMs } = context;
  const operations = figures && tools.history.operations.add(cluster.metadata.uid, figures);
  const contents = [...observed.shards].flatMap(([shard, { content }]) =>
    content === undefined ? [] : [[shard, content] as const],
  );
  const ranges = slotRangesOfLeases(cluster.spec.shards, contents);
  const shards = ranges.shards.flatMap((shard) => {
    const slots = ranges.slotsOf(shard);
    const bytes = figures?.shards?.get(shard)?.bytes ?? 0;
    const operationsPerSecond = operations?.get(shard) ?? 0;
    return slots === undefined ? [] : [{ shard, ...slots, bytes, operationsPerSecond }];
  });
  const isFresh = figures !== undefined && nowMs - figures.collectedMs <= limits.figuresFreshMs;
  const splitMs = createdMs(observed.shards.get(observed.shardCount - 1));
  const isLongAgo = splitMs + limits.splitPauseMs <= nowMs;
  return { shards, areLoadsKnown: isFresh && operations !== undefined && isLongAgo };
}

function createdMs(shard: ShardLease | undefined): number {
  const { metadata } = (shard?.lease.raw ?? {}) as { metadata?: { creationTimestamp?: string } };
  return Date.parse(metadata?.creationTimestamp ?? '') || 0;
}

/** Returns false if the API server refuses the Lease. */
async function createPlannedLease(
  context: Context,
  { parent, firstSlot }: SplitPlan,
): Promise<boolean> {
  const { observed, cluster, tools } = context;
  const assignment = observed.shards.get(parent)?.content?.assignment ?? [];
  const content = { ...freshShard(assignment), firstSlot, parent };
  const lease = buildShardLease(cluster, observed.shardCount, content, tools.nowMs());
  try {
    await tools.leases(cluster.metadata.namespace).create(lease);
    return true;
  } catch (error) {
    if (!(error instanceof LeaseStoreError)) throw error;
    if (error.code !== 'Forbidden' && error.code !== 'Invalid') {
      // The cache can lack the Lease of the last split.
      throw new ApiError('Conflict', error.message, { cause: error });
    }
    recordRefusal(context, `Lease ${lease.name}`, new ApiError(error.code, error.message));
    return false;
  }
}

/** Stores where shards were split, in case somebody deletes a Lease. */
export async function saveKnownSplits(
  context: Context,
  splits: readonly ShardSplit[],
): Promise<void> {
  const { observed, tools } = context;
  const { configMap } = observed;
  const text = formatKnownSplits(splits);
  if (configMap === undefined || text === formatKnownSplits(readKnownSplits(configMap))) return;
  const { metadata } = configMap;
  const changed = {
    ...configMap,
    metadata: {
      ...metadata,
      annotations: { ...metadata.annotations, [annotations.splits]: text },
    },
  };
  await tryWrite(context, changed, () => tools.api.replace(resourceTypes.ConfigMap, changed));
}

/** With these, a node notices that the Lease of the next shard is missing (rule: range-from-old-leases). */
async function saveLastSlots({ observed, tools, cluster, findings }: Context): Promise<void> {
  const lastSlots = wantedLastSlots(observed);
  const store = tools.leases(cluster.metadata.namespace);
  for (const [shard, { lease, content }] of observed.shards) {
    if (content === undefined || content.lastSlot === lastSlots[shard]) continue;
    const next = { ...content, lastSlot: lastSlots[shard], revision: content.revision + 1 };
    const outcome = await store.update(lease, formatShardLease(next, tools.nowMs()));
    if (outcome.kind !== 'won') requestRecheck(findings, limits.failoverSettledMs);
  }
}
