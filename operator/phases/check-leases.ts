/**
 * Compares the Leases with the knowledge of the nodes, because somebody can restore an old state of
 * the API server (rule: restored-lease-trusted). This phase writes nothing.
 */
import { isLaterLease } from '@r-db/proto/lease-order.ts';
import {
  type Member,
  parseShardLease,
  sameMember,
  shardLeaseName,
  shardOfLeaseName,
} from '@r-db/proto/leases.ts';
import type { NodeReplicas } from '@r-db/proto/node-replicas.ts';
import { limits } from '../limits.ts';
import { eachBounded } from '../object-api.ts';
import type { KnownShard } from '../observation-history.ts';
import { firstUnusedShard } from '../observe-cluster.ts';
import { findReportedSplits } from '../plan/known-splits.ts';
import { findLosses } from '../plan/lost-shards.ts';
import { isReady, mayRun } from '../plan/pod-health.ts';
import { fetchReplicasOf } from '../query-node.ts';
import { type Context, requestRecheck } from '../reconcile-context.ts';
import { listLeases } from './confirm-survival.ts';
import { lossFact } from './restart-lost-shards.ts';

/**
 * Fills `outdatedShards`, `livingShards`, `silentNodes` and `answeringEligible` of the findings. A shard that only
 * nodes know is added to `shardsWithoutLease`.
 */
export async function checkLeases(context: Context): Promise<void> {
  const { observed, findings, cluster, tools, nowMs } = context;
  const { history } = tools;
  const { uid } = cluster.metadata;
  const losses = findLosses(observed, { history, nowMs });
  if (losses.length === 0 && nowMs < history.nextLeaseCheckMs(uid)) return;
  const answers: NodeReplicas[] = [];
  await eachBounded(observed.nodes, limits.requestsAtOnce, async (node) => {
    const isAsked = losses.length > 0 ? mayRun(node.pod) : isReady(node.pod);
    const answer = isAsked ? await fetchReplicasOf(context, node) : undefined;
    if (answer !== undefined) answers.push(answer);
    else if (isReady(node.pod)) findings.silentNodes.add(node.name);
  });
  const hasAnswered = (member: Member) => answers.some((answer) => sameMember(member, answer));
  for (const { shard, hasEligible } of losses) {
    const { inSync = [], eligible = [] } = observed.shards.get(shard)?.content ?? {};
    // A process still answers for a moment after it has recorded its end.
    if (hasEligible && eligible.some(hasAnswered)) findings.answeringEligible.add(shard);
    if (inSync.some(hasAnswered)) {
      findings.livingShards.add(shard);
      requestRecheck(findings, limits.failoverSettledMs);
    }
  }
  await findOutdatedShards(context, answers);
  await findUnknownShard(context, answers);
  confirmLeases(context, answers);
  history.planLeaseCheck(uid, areLeasesBehind(context) ? 0 : nowMs + limits.leaseCheckMs);
}

/** True if the check has found that nodes know a later state than the API server. */
export const areLeasesBehind = ({ observed, findings }: Context): boolean =>
  findings.outdatedShards.size > 0 || findings.shardsWithoutLease.has(firstUnusedShard(observed));

/** Asks the nodes even if the last check was only a moment ago. */
export async function checkLeasesNow(context: Context): Promise<void> {
  context.tools.history.planLeaseCheck(context.cluster.metadata.uid, 0);
  await checkLeases(context);
}

/** Nodes can know a split that the API server doesn't have any more. */
async function findUnknownShard(context: Context, answers: readonly NodeReplicas[]): Promise<void> {
  const { observed, findings, cluster } = context;
  const shard = firstUnusedShard(observed);
  if (findReportedSplits(answers, shard).length === 0) return;
  // The cache can lack the Lease of the last split.
  const name = shardLeaseName(cluster.metadata.name, shard);
  const leases = await listLeases(context, 'Shard');
  if (!leases.some((lease) => lease.name === name)) findings.shardsWithoutLease.add(shard);
}

/** The pods and node Leases can be restored ones, too. So only the answer of a leader proves that its Lease is current. */
function confirmLeases(
  { observed, findings, cluster, tools }: Context,
  answers: readonly NodeReplicas[],
): void {
  for (const { shard, leading, epoch } of answers.flatMap(({ replicas }) => replicas)) {
    const isLeader = leading && observed.shards.get(shard)?.content?.epoch === epoch;
    if (!isLeader || findings.outdatedShards.has(shard)) continue;
    tools.history.confirmLease(cluster.metadata.uid, shard);
  }
}

async function findOutdatedShards(
  context: Context,
  answers: readonly NodeReplicas[],
): Promise<void> {
  const { observed, findings, cluster } = context;
  const { planned } = observed;
  const known = new Map([...observed.shards].map(([shard, { content }]) => [shard, content]));
  if (planned !== undefined) known.set(planned.shard, planned.content);
  // During a split, a replica can be ahead of the planned Lease. So only a node that refuses this Lease counts.
  const replicas = Map.groupBy(
    answers
      .flatMap((answer) => answer.replicas)
      .filter(({ shard, leaseLost }) => shard !== planned?.shard || leaseLost),
    ({ shard }) => shard,
  );
  const isBehind = (shard: number, content: KnownShard | undefined) =>
    content !== undefined && replicas.get(shard)?.some((one) => isLaterLease(one, content));
  if (![...known].some(([shard, content]) => isBehind(shard, content))) return;
  // The cache can lag behind the nodes. A quorum read after their answers can't.
  for (const lease of await listLeases(context, 'Shard')) {
    const shard = shardOfLeaseName(cluster.metadata.name, lease.name);
    const parsed = parseShardLease(lease);
    if (shard === undefined || !known.has(shard) || !parsed.ok) continue;
    if (!isBehind(shard, parsed.content)) continue;
    findings.outdatedShards.add(shard);
    // Otherwise one missing answer could later restart the shard.
    context.tools.history.forgetFact(lossFact(shard, parsed.content));
  }
}
