/**
 * Compares the Leases with the knowledge of the nodes, because somebody can restore an old state of
 * the API server (rule: restored-lease-trusted). This phase writes nothing.
 */
import { isLaterLease } from '@r-db/proto/lease-order.ts';
import { type Member, parseShardLease, sameMember, shardOfLeaseName } from '@r-db/proto/leases.ts';
import type { NodeReplicas } from '@r-db/proto/node-replicas.ts';
import { limits } from '../limits.ts';
import { eachBounded } from '../object-api.ts';
import type { KnownShard } from '../observation-history.ts';
import { findLosses } from '../plan/lost-shards.ts';
import { isReady, mayRun } from '../plan/pod-health.ts';
import { fetchReplicasOf } from '../query-node.ts';
import { type Context, requestRecheck } from '../reconcile-context.ts';
import { listLeases } from './confirm-survival.ts';
import { lossFact } from './restart-lost-shards.ts';

/** Fills `outdatedShards`, `livingShards`, `silentNodes` and `answeringEligible` of the findings. */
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
  confirmLeases(context, answers);
  const isOutdated = findings.outdatedShards.size > 0;
  history.planLeaseCheck(uid, isOutdated ? 0 : nowMs + limits.leaseCheckMs);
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
  const replicas = Map.groupBy(
    answers.flatMap((answer) => answer.replicas),
    ({ shard }) => shard,
  );
  const isBehind = (shard: number, content: KnownShard | undefined) =>
    content !== undefined && replicas.get(shard)?.some((one) => isLaterLease(one, content));
  if (![...observed.shards].some(([shard, { content }]) => isBehind(shard, content))) return;
  // The cache can lag behind the nodes. A quorum read after their answers can't.
  for (const lease of await listLeases(context, 'Shard')) {
    const shard = shardOfLeaseName(cluster.metadata.name, lease.name);
    const parsed = parseShardLease(lease);
    if (shard === undefined || !observed.shards.has(shard) || !parsed.ok) continue;
    if (!isBehind(shard, parsed.content)) continue;
    findings.outdatedShards.add(shard);
    // Otherwise one missing answer could later restart the shard.
    context.tools.history.forgetFact(lossFact(shard, parsed.content));
  }
}
