/** Restarts shards that have lost every copy, with empty data (rule: loss-assumed). */
import {
  formatShardLease,
  memberText,
  parseShardLease,
  type ShardLeaseContent,
  sameMember,
} from '@r-db/proto/leases.ts';
import { annotationOf } from '../kubernetes-objects.ts';
import { limits } from '../limits.ts';
import { ApiError, eachBounded } from '../object-api.ts';
import { annotations } from '../object-names.ts';
import type { Observed } from '../observe-cluster.ts';
import { policyForLoss } from '../plan/loss-policy.ts';
import { findLosses, type Loss, lossOf } from '../plan/lost-shards.ts';
import { isReady } from '../plan/pod-health.ts';
import { fetchReplicasOf } from '../query-node.ts';
import { type Context, requestRecheck } from '../reconcile-context.ts';
import { reloadLoss, writeShard } from './reload-loss.ts';
import { readLease } from './reload-nodes.ts';

export async function restartLostShards(context: Context): Promise<void> {
  const { observed, findings, tools, nowMs } = context;
  const losses = findLosses(observed, { history: tools.history, nowMs });
  const dueLosses: Loss[] = [];
  for (const loss of losses) {
    if (findings.livingShards.has(loss.shard) || needsEligible(context, loss)) continue;
    findings.lostShards.add(loss.shard);
    if (findings.recoveringShards.has(loss.shard)) continue;
    const verdict = decideRestart(context, loss);
    const isDoubtful = awaitsSilentNodes(context, loss);
    if (verdict === 'now' && isDoubtful) requestRecheck(findings, limits.failoverSettledMs);
    else if (verdict === 'now') dueLosses.push(loss);
    else if (verdict === 'held') findings.heldShards.add(loss.shard);
    else requestRecheck(findings, loss.dueMs - nowMs);
  }
  await eachBounded(dueLosses, limits.requestsAtOnce, async (loss) => {
    // Nodes must see the change of the planned shard before that of its parent.
    if (await endPlannedShard(context, loss.shard)) await restartShard(context, loss);
    else requestRecheck(findings, limits.failoverSettledMs);
  });
}

/**
 * After a restore of etcd, only the answer of another node shows that the data has moved there. DNS often fails
 * just then. The wait has a limit, because a NetworkPolicy can keep the operator from all nodes.
 */
function awaitsSilentNodes(context: Context, { shard, nodes }: Loss): boolean {
  const { findings, observed, acceptance, tools, nowMs } = context;
  const content = observed.shards.get(shard)?.content;
  const sinceMs = content ? tools.history.firstNoticedMs(lossFact(shard, content), nowMs) : nowMs;
  if (acceptance.shards.has(shard) || nowMs - sinceMs >= limits.unhealthyAfterMs) return false;
  return [...findings.silentNodes].some((node) => !nodes.includes(node));
}

export const lossFact = (shard: number, { inSync }: ShardLeaseContent): string =>
  `shard ${shard} has lost ${inSync.map(memberText)}`;

/** True if no stored copy continues, but an eligible replica can. Such a shard must not restart empty. */
export const needsEligible = ({ findings }: Context, { shard, hasEligible }: Loss): boolean =>
  hasEligible && !findings.recoveringShards.has(shard);

/**
 * If a shard is lost while another one must be split off, nobody knows whether the split was
 * committed. So the planned shard begins empty, like its parent, unless a node has its data. Returns
 * true if there is no such planned shard.
 */
async function endPlannedShard(context: Context, parent: number): Promise<boolean> {
  const { observed, tools, cluster } = context;
  const { planned } = observed;
  if (planned?.parent !== parent) return true;
  const store = tools.leases(cluster.metadata.namespace);
  const lease = await readLease(store, planned.lease.name);
  const parsed = lease && parseShardLease(lease);
  if (lease === undefined || !parsed?.ok || parsed.content.parent === undefined) return true;
  if (!(await removeLostLeader(context, parent))) return false;
  const { content } = parsed;
  const members = observed.nodes.filter(({ name }) =>
    content.inSync.some(({ node }) => node === name),
  );
  for (const node of members.filter(({ pod }) => isReady(pod))) {
    const answer = await fetchReplicasOf(context, node);
    if (answer === undefined) return false;
    const isMember = content.inSync.some((member) => sameMember(member, answer));
    const replica = answer.replicas.find(({ shard }) => shard === planned.shard);
    // This node can lead the new shard.
    if (isMember && (replica?.generation ?? 0) > 0) return false;
  }
  const next = {
    ...content,
    inSync: [],
    leader: undefined,
    parent: undefined,
    generation: content.generation + 1,
    revision: content.revision + 1,
  };
  const outcome = await store.update(lease, formatShardLease(next, tools.nowMs()));
  if (outcome.kind !== 'won') throw new ApiError('Conflict', outcome.message);
  return false;
}

/**
 * A late request of the old leader could still add a living member, and the shard would not be lost.
 * Without a leader in the Lease, such a request fails. Returns true if the loss is then still certain.
 */
async function removeLostLeader({ observed, tools, cluster, nowMs }: Context, shard: number) {
  const store = tools.leases(cluster.metadata.namespace);
  const name = observed.shards.get(shard)?.lease.name;
  const lease = name === undefined ? undefined : await readLease(store, name);
  const parsed = lease && parseShardLease(lease);
  if (lease === undefined || !parsed?.ok) return false;
  const { content } = parsed;
  if (content.leader === undefined) {
    return lossOf(content, observed, { history: tools.history, nowMs })?.hasEligible === false;
  }
  const next = { ...content, leader: undefined, revision: content.revision + 1 };
  const outcome = await store.update(lease, formatShardLease(next, tools.nowMs()));
  if (outcome.kind !== 'won') throw new ApiError('Conflict', outcome.message);
  return false;
}

/**
 * Decides whether to restart a lost shard: by policy and time, or because a person has accepted the
 * loss.
 */
export function decideRestart(context: Context, loss: Loss): 'now' | 'later' | 'held' {
  const { acceptance, nowMs } = context;
  if (acceptance.shards.has(loss.shard)) return 'now';
  if (loss.nodes.every((node) => isReplacement(context, node))) {
    return loss.cause === 'PodVanished' ? decideByTime(loss, nowMs) : 'now';
  }
  return policyForLoss(context) === 'Hold' ? 'held' : decideByTime(loss, nowMs);
}

function decideByTime(loss: Loss, nowMs: number): 'now' | 'later' {
  return loss.dueMs <= nowMs ? 'now' : 'later';
}

/**
 * A person who accepted a new template also accepted the loss of data on each node that it
 * replaces.
 */
function isReplacement({ acceptance, findings, observed }: Context, node: string): boolean {
  const hash = findings.template?.hash;
  if (hash === undefined || acceptance.templateHash !== hash) return false;
  const pod = observed.nodes.find(({ name }) => name === node)?.pod;
  return pod === undefined || annotationOf(pod, annotations.templateHash) === hash;
}

/** Writes the next generation. The first node of the assignment can then take the free Lease. */
async function restartShard(context: Context, { shard }: Loss): Promise<void> {
  const { tools, findings } = context;
  const confirmed = await reloadLoss(context, shard);
  if (confirmed?.loss.hasEligible !== false || decideRestart(context, confirmed.loss) !== 'now') {
    return requestRecheck(findings, limits.failoverSettledMs);
  }
  const { lease, content, loss, observed } = confirmed;
  const next = nextGeneration(content, loss, observed, tools.nowMs());
  const noRecovery = { [annotations.recoveredGeneration]: null };
  if (!(await writeShard(context, lease, next, noRecovery))) return;
  findings.lostShards.delete(shard);
  tools.history.forgetFact(lossFact(shard, content));
}

/** Moves ready nodes to the front of the assignment, because its first node takes a free Lease. */
function nextGeneration(
  content: ShardLeaseContent,
  loss: Loss,
  { nodes }: Observed,
  nowMs: number,
): ShardLeaseContent {
  const there = new Set(nodes.filter(({ pod }) => isReady(pod)).map(({ name }) => name));
  const { assignment } = content;
  return {
    ...content,
    assignment: [
      ...assignment.filter((node) => there.has(node)),
      ...assignment.filter((node) => !there.has(node)),
    ],
    inSync: [],
    leader: undefined,
    eligible: undefined,
    recoverFrom: undefined,
    generation: content.generation + 1,
    revision: content.revision + 1,
    lastFailover: {
      // Prefer the former leader, if the Lease names one.
      node: content.leader?.node ?? loss.node,
      cause: loss.cause,
      time: new Date(nowMs).toISOString(),
      detectionMilliseconds: Math.max(0, Math.round(nowMs - loss.sinceMs)),
      promotionMilliseconds: 0,
    },
  };
}
