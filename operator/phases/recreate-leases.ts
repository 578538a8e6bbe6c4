/**
 * Recreates deleted shard Leases (rule: lease-recreated-by-some). Before that, every node that may
 * hold the shard must report its replica, or be gone. Meanwhile the nodes continue to serve.
 * plan/plan-recreated-lease.ts decides the content.
 */

import { LeaseStoreError } from '@r-db/leases/lease-store-error.ts';
import { isLaterLease } from '@r-db/proto/lease-order.ts';
import type { ShardLeaseContent } from '@r-db/proto/leases.ts';
import type { NodeReplicas, ReplicaState } from '@r-db/proto/node-replicas.ts';
import { beginWriteSeries, recordRefusal } from '../apply-object.ts';
import { limits } from '../limits.ts';
import { ApiError, eachBounded } from '../object-api.ts';
import { firstUnusedShard, type ObservedNode, wantedLastSlots } from '../observe-cluster.ts';
import { findReportedSplits } from '../plan/known-splits.ts';
import { policyForLoss, storesCopies } from '../plan/loss-policy.ts';
import { memberState } from '../plan/lost-shards.ts';
import {
  findFork,
  type Holder,
  planRecreatedLease,
  type RecreatedLease,
  type RecreatedLeaseInput,
} from '../plan/plan-recreated-lease.ts';
import { planStoredLease } from '../plan/plan-stored-lease.ts';
import { cannotStartNode, hasCrashedAfter, mayRun } from '../plan/pod-health.ts';
import { recordReaders } from '../plan/reading-nodes.ts';
import { wantedPlacement } from '../plan/wanted-placement.ts';
import { fetchReplicasOf } from '../query-node.ts';
import { type Context, requestRecheck } from '../reconcile-context.ts';
import { buildShardLease, freshShard } from '../specs/lease-objects.ts';
import { awaitsOtherVolumes, isWaitingForVolumes, listUnreadVolumes } from './await-volumes.ts';
import { restartVolumeWaits } from './recover-shards.ts';
import { saveKnownSplits } from './split-shards.ts';

export async function recreateLeases(context: Context): Promise<void> {
  const { findings, observed } = context;
  if (findings.shardsWithoutLease.size === 0) return;
  const shards = [...findings.shardsWithoutLease];
  const asked = new Set(shards.flatMap((shard) => [...possibleHolders(context, shard, [])]));
  const answers = new Map<string, NodeReplicas | undefined>();
  const isStored = storesCopies(context);
  await eachBounded(observed.nodes, limits.requestsAtOnce, async (node) => {
    const mayKnow = isStored ? node.pod !== undefined : mayRun(node.pod);
    if (!asked.has(node.name) && !mayKnow) return;
    answers.set(node.name, await fetchReplicasOf(context, node));
  });
  if (await learnSplits(context, [...answers.values()])) return;
  if (isStored && answers.values().every((one) => one === undefined)) restartVolumeWaits(context);
  const replies = [...answers.values()].filter((reply) => reply !== undefined);
  if (isStored) recordReaders(context, replies);
  const plan = wantedPlacement(context).assignments;
  // A new node must know all later shards before it creates a copy (rule: range-from-old-leases).
  const hasSplits = observed.splits.length > 0;
  if (hasSplits) shards.sort((a, b) => b - a);
  const mayCreate = beginWriteSeries(context);
  await eachBounded(shards, hasSplits ? 1 : limits.requestsAtOnce, async (shard) => {
    const names = possibleHolders(context, shard, [...answers.values()]);
    const missing = observed.nodes.filter(
      (node) =>
        names.has(node.name) &&
        !hasReportedLeaseLost(context, answers.get(node.name), shard) &&
        (reportsCopy(answers.get(node.name), shard) || !hasNoCopy(context, node, shard)),
    );
    for (const { name } of missing) findings.unansweredNodes.add(name);
    if (missing.length === 0) {
      await recreateLease(context, shard, plan[shard] ?? [], [...answers.values()], mayCreate);
    } else if (missing.every((node) => hasVanishedLongAgo(context, node))) {
      findings.awaitingVanished.add(shard);
      // An acceptance also gives up these volumes, so the advice must name them.
      const holders = replies.flatMap((reply) => holderOf(reply, shard));
      const unread = isStored ? listUnreadVolumes(observed.nodes, holders) : [];
      for (const name of unread) findings.unansweredNodes.add(name);
    }
  });
  if (findings.shardsWithoutLease.size > 0) requestRecheck(findings, limits.failoverSettledMs);
}

/**
 * Stores the splits that only nodes know. Returns true if there are such splits. Then no Lease may be created in this
 * reconcile, because it would get the slots of another shard (rule: range-from-old-leases).
 */
async function learnSplits(
  context: Context,
  replies: readonly (NodeReplicas | undefined)[],
): Promise<boolean> {
  const { observed, findings } = context;
  const next = firstUnusedShard(observed);
  const reported = findReportedSplits(
    replies.filter((reply) => reply !== undefined),
    next,
  );
  if (reported.length === 0 && !findings.shardsWithoutLease.has(next)) return false;
  // Only the last shard can be planned. So that Lease is a restored one, and a person must delete it first.
  if (observed.planned === undefined) {
    await saveKnownSplits(context, [...observed.splits, ...reported]);
  }
  requestRecheck(findings, limits.failoverSettledMs);
  return true;
}

/**
 * True if the node has noticed that the Lease is missing. Before that, the state of its replica can
 * still change. A node that has never seen the Lease of a new shard doesn't know the shard.
 */
function hasReportedLeaseLost(
  { cluster }: Context,
  answer: NodeReplicas | undefined,
  shard: number,
): boolean {
  if (answer === undefined) return false;
  const replica = answer.replicas.find((one) => one.shard === shard);
  return replica?.leaseLost ?? shard >= cluster.spec.shards;
}

/** The answer counts more than the node Lease, which can name an earlier incarnation. */
function reportsCopy(answer: NodeReplicas | undefined, shard: number): boolean {
  return answer?.replicas.some((one) => one.shard === shard && one.generation > 0) ?? false;
}

/** The nodes that the last known Lease names, or all nodes if this operator never saw it. */
function possibleHolders(
  { observed, cluster, tools }: Context,
  shard: number,
  replies: readonly (NodeReplicas | undefined)[],
): ReadonlySet<string> {
  const known = tools.history.lastKnownShard(cluster.metadata.uid, shard);
  if (known === undefined) return new Set(observed.nodes.map(({ name }) => name));
  // The last Lease that the operator saw can be a restored one (rule: restored-lease-trusted).
  const later = replies
    .flatMap((reply) => reply?.replicas ?? [])
    .filter((replica) => replica.shard === shard && isLaterLease(replica, known));
  const members = [known, ...later].flatMap(({ inSync }) => inSync);
  // A member keeps its copy, and can even lead, after it has left the assignment.
  return new Set([...known.assignment, ...members.map(({ node }) => node)]);
}

/** True if the node can't hold a copy any more, or if a person has accepted the loss. */
function hasNoCopy(
  { tools, observed, nowMs, resolved, acceptance }: Context,
  node: ObservedNode,
  shard: number,
): boolean {
  const { member, podUid, renewTimeMs = Number.POSITIVE_INFINITY } = node.lease?.content ?? {};
  if (member === undefined) {
    // Such a pod has no process, and may never answer.
    return node.pod?.spec?.nodeName === undefined || cannotStartNode(node.pod);
  }
  if (podUid === node.pod?.metadata.uid && hasCrashedAfter(node.pod, renewTimeMs)) return true;
  const state = memberState(member, observed, { history: tools.history, nowMs });
  if (state.kind !== 'vanished') return state.kind === 'gone';
  if (acceptance.shards.has(shard)) return true;
  return resolved.totalLoss === 'Reset' && state.sinceMs + limits.vanishedMs <= nowMs;
}

function hasVanishedLongAgo({ tools, observed, nowMs }: Context, { lease }: ObservedNode): boolean {
  const member = lease?.content?.member;
  const state = member && memberState(member, observed, { history: tools.history, nowMs });
  return state?.kind === 'vanished' && state.sinceMs + limits.volumesMs <= nowMs;
}

async function recreateLease(
  context: Context,
  shard: number,
  planned: readonly string[],
  replies: readonly (NodeReplicas | undefined)[],
  mayCreate: () => Promise<boolean>,
): Promise<void> {
  const { cluster, tools, findings, acceptance, observed } = context;
  const split = observed.splits[shard - cluster.spec.shards];
  // Shards split one at a time, so only the last one can still be planned.
  const parent = shard === firstUnusedShard(observed) - 1 ? split?.parent : undefined;
  const state = split && stateOfSplit(replies, { shard, mayBePlanned: parent !== undefined });
  // The next answers will show whether the split was committed.
  if (state === 'Splitting' || (state === 'Parent' && parent === undefined)) return;
  const answers = replies.flatMap((reply) => (reply === undefined ? [] : holderOf(reply, shard)));
  const fork = findFork(answers);
  if (fork !== undefined && !acceptance.shards.has(shard)) {
    findings.lostShards.add(shard);
    findings.forkedShards.set(shard, fork);
    return;
  }
  const lastKnown = tools.history.lastKnownShard(cluster.metadata.uid, shard);
  const inMemory =
    state === 'Parent'
      ? planAgain(answers)
      : planRecreatedLease({ answers, lastKnown, nowMs: tools.nowMs() });
  const recreated = inMemory.isLost
    ? planWithVolumes(context, { shard, answers, lastKnown, inMemory })
    : inMemory;
  if (recreated === undefined) return;
  const isEmpty = recreated.isLost && recreated.inSync.length === 0;
  // The phase `recoverShards` can still need the acceptance of a person.
  if (recreated.isLost && !isEmpty) findings.lostShards.add(shard);
  if (isEmpty && policyForLoss(context) === 'Hold' && !acceptance.shards.has(shard)) {
    findings.lostShards.add(shard);
    findings.heldShards.add(shard);
    return;
  }
  if (!(await mayCreate())) return;
  const { epoch, generation, leader, inSync, splitEpoch } = recreated;
  // Keep all nodes with data assigned, the leader first. The next reconcile corrects the number of
  // copies.
  const holders = new Set([leader, ...inSync].flatMap((member) => member?.node ?? []));
  const assignment =
    lastKnown === undefined && holders.size > 0 ? [...holders.union(new Set(planned))] : planned;
  const content: ShardLeaseContent = {
    ...freshShard(assignment.slice(0, Math.max(planned.length, holders.size))),
    epoch,
    generation,
    leader,
    inSync,
    lastSlot: wantedLastSlots(observed)[shard],
    ...(split && { firstSlot: split.firstSlot, splitEpoch }),
    ...(state === 'Parent' && { parent }),
  };
  const lease = buildShardLease(cluster, shard, content, tools.nowMs());
  try {
    await tools.leases(cluster.metadata.namespace).create(lease);
  } catch (error) {
    if (!(error instanceof LeaseStoreError)) throw error;
    if (error.code === 'Forbidden') {
      return recordRefusal(
        context,
        `Lease ${lease.name}`,
        new ApiError('Forbidden', error.message),
      );
    }
    throw new ApiError('Conflict', error.message, { cause: error });
  }
  findings.shardsWithoutLease.delete(shard);
  await tools.events.record(cluster, {
    reason: 'LeaseRecreated',
    type: 'Warning',
    message: `Lease ${lease.name} was deleted. The operator has created it again at epoch ${epoch}, ${describeLease(recreated)}`,
    occasion: `${shard} ${epoch}`,
  });
}

/**
 * The volumes can have the data that no process has any more. Returns undefined while nobody knows
 * which copy is the newest.
 */
function planWithVolumes(
  context: Context,
  {
    shard,
    answers,
    lastKnown,
    inMemory,
  }: Omit<RecreatedLeaseInput, 'nowMs'> & {
    readonly shard: number;
    readonly inMemory: RecreatedLease;
  },
): RecreatedLease | undefined {
  if (!storesCopies(context)) return inMemory;
  const { isSetKnown, ...stored } = planStoredLease({ answers, lastKnown }, inMemory);
  // The operator can have missed the last change of the Lease. The volumes of the members would show that.
  const awaited = context.observed.nodes.filter(
    ({ name }) => !isSetKnown || stored.inSync.some(({ node }) => node === name),
  );
  if (isWaitingForVolumes(context, { shard, answers, awaited, isSetKnown })) return undefined;
  if (isSetKnown && awaitsOtherVolumes(context, shard, answers)) return undefined;
  return stored.inSync.length === 0 ? inMemory : { ...inMemory, ...stored };
}

/**
 * Returns `Parent` if no node has given slots to the new shard, `Splitting` if the log of a node
 * contains the split, and undefined if the shard has slots.
 */
function stateOfSplit(
  replies: readonly (NodeReplicas | undefined)[],
  { shard, mayBePlanned }: { readonly shard: number; readonly mayBePlanned: boolean },
): ReplicaState['slots'] {
  const replicas = replies.flatMap(
    (reply) => reply?.replicas.filter((replica) => replica.shard === shard) ?? [],
  );
  // A node also reports a shard that it has never seen, if it has the Lease of a later one.
  const isUnknown = replicas.every(({ slots, revision }) => slots === 'Parent' && revision === 0);
  // The split was complete, and all processes that knew it have ended. No later answer will show more.
  if (isUnknown && !mayBePlanned) return undefined;
  if (replicas.some(({ slots }) => slots === undefined)) return undefined;
  return replicas.some(({ slots }) => slots === 'Splitting') ? 'Splitting' : 'Parent';
}

/** The shard is planned again. Its parent splits in its next epoch after this one. */
function planAgain(answers: readonly Holder[]): RecreatedLease {
  const highest = Math.max(0, ...answers.map(({ replica }) => replica.epoch));
  const epoch = highest === 0 ? 0 : highest + 1;
  return { epoch, generation: 1, leader: undefined, inSync: [], isLost: false };
}

function describeLease({ inSync, leader, isLost }: RecreatedLease): string {
  if (inSync.length === 0) return 'without data, because no node had all of it';
  const nodes = [...new Set(inSync.map(({ node }) => node))].join(', ');
  if (isLost) return `to continue with a stored copy of ${nodes}`;
  const led = leader === undefined ? '' : `, led by ${leader.node}`;
  return `with the data of ${nodes}${led}`;
}

function holderOf({ node, incarnation, replicas }: NodeReplicas, shard: number): Holder[] {
  return replicas
    .filter((replica) => replica.shard === shard && replica.leaseLost)
    .map((replica) => ({ member: { node, incarnation }, replica }));
}
