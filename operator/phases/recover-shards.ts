/**
 * After all members of a shard's in-sync set have ended, the shard continues with the best copy on
 * their volumes. The operator chooses it, and writes it into the Lease. The node of that copy then
 * begins the next generation with it.
 *
 * A node whose earlier process was the only member can be faster than the operator. Then the update of
 * the Lease fails, and nothing is left to do.
 */
import { recoverFrom, recoveryCause, type StoredCopyName } from '@r-db/proto/choose-copy.ts';
import type { ShardLeaseContent } from '@r-db/proto/leases.ts';
import { memberText, sameMember } from '@r-db/proto/leases.ts';
import type { NodeReplicas } from '@r-db/proto/node-replicas.ts';
import { namesText, rangesText } from '../condition-format.ts';
import { limits } from '../limits.ts';
import { eachBounded } from '../object-api.ts';
import { annotations } from '../object-names.ts';
import { isNewCluster } from '../plan/current-assignments.ts';
import { nodesWithFailingDisks } from '../plan/failing-disks.ts';
import { policyForLoss, storesCopies } from '../plan/loss-policy.ts';
import { findLosses, type Loss } from '../plan/lost-shards.ts';
import { planRecovery, type Recovery, unreadVolumes } from '../plan/plan-recovery.ts';
import { findReadingNodes, judgeReaders, recordReaders } from '../plan/reading-nodes.ts';
import { fetchReplicasOf } from '../query-node.ts';
import { type Context, requestRecheck } from '../reconcile-context.ts';
import { reloadLoss, writeShard } from './reload-loss.ts';
import { decideRestart } from './restart-lost-shards.ts';

interface Recovered {
  readonly shard: number;
  readonly copy: StoredCopyName;
  readonly missing: readonly string[];
}

interface VolumeReports {
  readonly answers: readonly NodeReplicas[];
  readonly reading: ReadonlySet<string>;
  /** By node: milliseconds since the number of shards that it has read from its volume changed. No answer counts as 0 shards. */
  readonly unchangedMs: ReadonlyMap<string, number>;
}

export async function recoverShards(context: Context): Promise<void> {
  const { observed, findings, tools, nowMs } = context;
  if (!storesCopies(context)) return;
  const losses = findLosses(observed, { history: tools.history, nowMs });
  if (losses.length === 0) return;
  const answers: NodeReplicas[] = [];
  await eachBounded(observed.nodes, limits.requestsAtOnce, async (node) => {
    const answer = node.pod && (await fetchReplicasOf(context, node));
    if (answer !== undefined) answers.push(answer);
  });
  if (answers.length === 0) restartVolumeWaits(context);
  const reading = findReadingNodes(context, answers);
  recordReaders(context, answers);
  const unchangedMs = measureReports(context, answers);
  const reports = { answers, reading, unchangedMs };
  const recovered: Recovered[] = [];
  await eachBounded(losses, limits.requestsAtOnce, async (loss) => {
    if (findings.livingShards.has(loss.shard) || findings.answeringEligible.has(loss.shard)) return;
    const recovery = planShard(context, loss, reports);
    // No node has a copy, so `restartLostShards` decides.
    if (recovery.kind === 'lost') return;
    findings.recoveringShards.add(loss.shard);
    if (recovery.kind === 'wait' && recovery.volumes !== undefined) {
      findings.awaitedVolumes.set(loss.shard, recovery.volumes);
    }
    if (recovery.kind === 'hold') {
      findings.heldShards.add(loss.shard);
      const { copy, missing } = recovery;
      if (copy !== undefined) findings.heldCopies.set(loss.shard, copy.member.node);
      for (const node of missing) findings.missingVolumes.add(node);
    }
    if (recovery.kind === 'recover') {
      const { copy, substitute } = recovery;
      if (substitute !== undefined) {
        findings.blockedCopies.set(loss.shard, {
          writer: memberText(copy.member),
          substitute: substitute.member.node,
        });
      }
      const result = await recoverShard(context, loss, recovery);
      if (result !== 'undecided') findings.chosenCopies.add(loss.shard);
      if (result === 'written') recovered.push({ ...recovery, shard: loss.shard });
    }
    requestRecheck(findings, recovery.kind === 'wait' ? limits.copiesAgainMs : undefined);
  });
  await reportRecoveries(context, recovered);
}

/**
 * Call this while no node answers. Then the volumes are probably intact, and an empty shard would serve nobody.
 * If this time counted as a wait, `Reset` would drop the data before the nodes can report it.
 */
export function restartVolumeWaits({ tools, cluster }: Context): void {
  tools.history.forgetStates(cluster.metadata.uid);
}

/** Each node has one entry in the history, which has no room for all pairs of nodes and shards. */
function measureReports(context: Context, answers: readonly NodeReplicas[]): Map<string, number> {
  const { observed, cluster, tools, nowMs } = context;
  return new Map(
    observed.nodes.map(({ name }) => {
      const replicas = answers.find(({ node }) => node === name)?.replicas ?? [];
      const read = replicas.filter(({ storedCopy }) => storedCopy !== undefined);
      const subject = `${cluster.metadata.uid}/${name} read shards`;
      return [name, nowMs - tools.history.unchangedSinceMs(subject, `${read.length}`, nowMs)];
    }),
  );
}

function planShard(
  context: Context,
  loss: Loss,
  { answers, reading, unchangedMs }: VolumeReports,
): Recovery {
  const { observed, acceptance, cluster, tools, nowMs } = context;
  const content = observed.shards.get(loss.shard)?.content;
  if (content === undefined) return { kind: 'wait', forMs: 0 };
  const copies = new Map<string, readonly StoredCopyName[]>();
  for (const { node, replicas } of answers) {
    const replica = replicas.find(({ shard }) => shard === loss.shard);
    // The operator has not seen the newest Lease yet, or somebody has restored an old one.
    // A deposed leader proves nothing, because it claims its old epoch as long as it is cut off.
    if (replica?.leading && replica.epoch >= content.epoch) {
      return { kind: 'wait', forMs: limits.copiesAgainMs };
    }
    if (replica?.storedCopy !== undefined) copies.set(node, replica.storedCopy);
  }
  // An earlier loss proves nothing about this one, and a node that has answered is there.
  const { inSync, generation } = content;
  const lost = `${generation} ${inSync.map(memberText)}`;
  const measureMs = (subject: string, state: string): number => {
    const key = `${cluster.metadata.uid}/${loss.shard} ${subject}`;
    return nowMs - tools.history.unchangedSinceMs(key, `${lost} ${state}`, nowMs);
  };
  // The waits also begin again after a fault that has forced `Hold`.
  const totalLoss = policyForLoss(context);
  const lossMs = measureMs('loss', totalLoss);
  const silent = [...unchangedMs].filter(([node]) => !copies.has(node));
  const isAccepted = acceptance.shards.has(loss.shard);
  const nodes = silent.map(([node]) => node);
  const { awaited, retrying } = judgeReaders(context, { shard: loss.shard, nodes, reading });
  const silentMs = new Map(
    silent.map(([node, forMs]) => [node, awaited.includes(node) ? 0 : Math.min(forMs, lossMs)]),
  );
  const unread = unreadVolumes({ content, copies });
  const waitedMs = measureMs('volumes', `${totalLoss} lacks ${unread}`);
  const recovery = planRecovery({
    ...{ content, copies, silentMs, totalLoss, retrying },
    isLeaseCurrent: tools.history.isLeaseCurrent(cluster.metadata.uid, loss.shard),
    failingDisks: context.figures && nodesWithFailingDisks(context.figures),
    isAccepted,
    givenUpWriters: acceptance.writers,
    waitedMs: !isAccepted && unread.some((node) => awaited.includes(node)) ? 0 : waitedMs,
  });
  if (recovery.kind !== 'recover' || !mayStillServe(context, loss, content)) return recovery;
  if (sameMember(content.recoverFrom, recovery.copy.member)) return recovery;
  // A process of a vanished pod can still serve, although others have its volume
  // (rule: recover-while-member-lives).
  const verdict = decideRestart(context, loss);
  if (verdict === 'now') return recovery;
  return verdict === 'held'
    ? { ...recovery, kind: 'hold' }
    : { kind: 'wait', forMs: loss.dueMs - nowMs };
}

/**
 * True if nobody has seen the end of a member. That doesn't matter if the shard has never run in this
 * cluster, because its members are then processes of the deleted cluster whose volumes it adopts.
 */
function mayStillServe(
  { cluster, acceptance }: Context,
  { cause }: Loss,
  content: ShardLeaseContent,
): boolean {
  // The members counted as ended when this copy was chosen. Asking again would overwrite the annotation that gives it up.
  if (content.recoverFrom && acceptance.writers.has(memberText(content.recoverFrom))) return false;
  const adopts = cluster.metadata.annotations?.[annotations.adoptVolumes] !== undefined;
  const hasNeverRun = content.leader === undefined && content.lastFailover === undefined;
  return cause === 'PodVanished' && !(adopts && hasNeverRun && isNewCluster(cluster));
}

/** `chosen`: the Lease named this copy before. */
async function recoverShard(
  context: Context,
  { shard }: Loss,
  { copy }: Pick<Recovered, 'copy'>,
): Promise<'written' | 'chosen' | 'undecided'> {
  const { tools, findings, nowMs } = context;
  const confirmed = await reloadLoss(context, shard);
  // A node has continued with its copy, or the set has changed.
  if (confirmed === undefined) return 'undecided';
  const { lease, content, loss } = confirmed;
  if (sameMember(content.recoverFrom, copy.member)) return 'chosen';
  const before = context.observed.shards.get(shard)?.content;
  const isSame = before?.generation === content.generation && before.epoch === content.epoch;
  if (
    !isSame ||
    (mayStillServe(context, loss, content) && decideRestart(context, loss) !== 'now')
  ) {
    requestRecheck(findings, limits.failoverSettledMs);
    return 'undecided';
  }
  const chosen = recoverFrom(content, copy);
  const next = {
    ...chosen,
    lastFailover: {
      node: content.leader?.node ?? copy.member.node,
      cause: recoveryCause,
      time: new Date(tools.nowMs()).toISOString(),
      detectionMilliseconds: Math.max(0, Math.round(nowMs - loss.sinceMs)),
      promotionMilliseconds: 0,
    },
  };
  const recovery = { [annotations.recoveredGeneration]: String(chosen.generation + 1) };
  return (await writeShard(context, lease, next, recovery)) ? 'written' : 'undecided';
}

/** One Event names the source of all shards. */
async function reportRecoveries(context: Context, recovered: readonly Recovered[]): Promise<void> {
  if (recovered.length === 0) return;
  const shards = recovered.map(({ shard }) => shard).sort((left, right) => left - right);
  const sources = Map.groupBy(recovered, ({ copy }) => copy.member.node);
  const copies = [...sources]
    .sort(([left], [right]) => left.localeCompare(right))
    .map(([node, all]) => `${node} (${rangesText(all.map(({ shard }) => shard))})`);
  const missing = [...new Set(recovered.flatMap((one) => one.missing))].sort();
  const unsynced = context.resolved.persistence?.syncsAlways
    ? ''
    : '. After a power failure, the writes of the last second can be missing';
  const unread =
    missing.length === 0
      ? ''
      : `. The copies of ${namesText(missing)} were not available, and can have had later writes`;
  await context.tools.events.record(context.cluster, {
    reason: 'ShardsRecovered',
    type: missing.length === 0 ? 'Normal' : 'Warning',
    message:
      `All nodes with shards ${rangesText(shards)} had ended. The shards continue with the stored copies of ` +
      `${namesText(copies)}${unsynced}${unread}`,
    occasion: recovered
      .map(({ shard, copy }) => `${shard} ${copy.member.incarnation} ${copy.epoch}`)
      .sort()
      .join(),
  });
}
