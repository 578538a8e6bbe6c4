/** Asks the planner where the copies of a cluster should be, and which moves can begin now. */
import type {
  PlacementProblem,
  PlannedMove,
  PlannerInput,
  PlannerNode,
  PlannerShard,
} from '@r-db/planner/placement.ts';
import { planPlacement } from '@r-db/planner/plan-placement.ts';
import { limits } from '../limits.ts';
import { type Observed, type ObservedNode, stayingNodes } from '../observe-cluster.ts';
import type { RDbCluster, Rebalance } from '../rdbcluster.ts';
import { type Context, requestRecheck } from '../reconcile-context.ts';
import { isNewCluster } from './current-assignments.ts';
import { findEvacuations } from './evacuations.ts';
import { findLastingDiskFailures } from './failing-disks.ts';
import { planDetour } from './plan-detour.ts';
import { type MovePlan, planImprovingMoves } from './plan-moves.ts';
import { plannerInput } from './planner-input.ts';
import { isReady } from './pod-health.ts';
import { approvedMoves, proposeRebalance, withApprovedMoves } from './rebalance-proposal.ts';
import { isNamed } from './remaining-nodes.ts';
import { copiesOf, ledShards } from './serving-copies.ts';
import { findSendingShards, findStalledNodes, listCopyTargets } from './stalled-nodes.ts';

export interface WantedPlacement extends MovePlan {
  /** Ready nodes that complete no copies, also those with a failing disk. */
  readonly stalled: ReadonlySet<string>;
  /** New nodes may get data as soon as the sizes of the shards are known. */
  readonly awaitsFigures: boolean;
  /** The proposal of the mode `Propose`. */
  readonly rebalance: Rebalance | undefined;
  readonly problems: readonly PlacementProblem[];
  /**
   * Why the data of a node must stay there, although the node will be replaced, or is on a host that
   * will be shut down.
   */
  readonly stuckEvacuation: PlacementProblem | undefined;
  /** Only copies must still leave a pod that ends. They can need the room of any other pod. */
  readonly needsAllPods: boolean;
  /** The data of leaving nodes stays there until no pod must end any more. */
  readonly isDetour: boolean;
  /** An empty node that must end. Only copies wait for the room of its next pod. */
  readonly awaited: ObservedNode | undefined;
}

/** Plans once for each reconcile. */
export function wantedPlacement(context: Context): WantedPlacement {
  const { findings } = context;
  findings.placement ??= planWantedPlacement(context);
  return findings.placement;
}

function planWantedPlacement(context: Context): WantedPlacement {
  const { observed, cluster } = context;
  const { mayBalance, awaitsFigures } = judgeBalancing(context);
  const input = plannerInput(context);
  const approved = approvedMoves(cluster, input.shards);
  const evacuated = findEvacuations(context);
  const failing = findLastingDiskFailures(context);
  const stalled = new Set([...failing, ...findStalledNodes(context)]);
  const isAnyLeaving = evacuated.size > 0 || observed.nodes.some(({ isLeaving }) => isLeaving);
  const isAnyLost = evacuated.size > 0 && cluster.spec.replicationFactor > 1;
  // Copies that must leave a node avoid stalled ones. At other times, the balance must be able to relieve them.
  const stalledState = isAnyLost ? 'Lost' : isAnyLeaving ? 'Away' : 'Serving';
  const nodes = input.nodes.map(
    (node): PlannerNode =>
      node.state === 'Serving' && stalled.has(node.name) ? { ...node, state: stalledState } : node,
  );
  const shards = withOperations(context, withApprovedMoves(input.shards, approved));
  const { mode, maxConcurrentMoves } = cluster.spec.rebalance;
  const plan = { ...input, nodes, shards, balance: mayBalance, copiesAtOnce: maxConcurrentMoves };
  const { chosen, ...evacuation } = planEvacuation(context, plan, { evacuated, stalled });
  // Without a failing disk, a begun copy continues, because it may only be slow.
  const losesCopy = ({ shard, from = '', to }: PlannedMove) =>
    isAnyLeaving && failing.has(to) && copiesOf(observed)(shard).inSync.has(from);
  const sending = findSendingShards(context);
  const moves = planImprovingMoves(chosen.input, {
    placement: chosen.placement,
    current: shards.map((_, shard) => observed.shards.get(shard)?.content?.assignment),
    catchingUp: listCopyTargets(context).filter((node) => !stalled.has(node)).length,
    maxConcurrentMoves,
    balance: mode === 'Automatic',
    mustWait: (move) => awaitsReadyTarget(observed, move) || losesCopy(move),
    hasLeader: (shard) => sending.has(shard),
  });
  const { proposed } = moves;
  const rebalance = proposeRebalance(cluster, { approved, proposed, shards: input.shards });
  return { ...moves, ...evacuation, stalled, awaitsFigures, rebalance };
}

/**
 * Plans without the evacuated nodes. If their data doesn't fit, a cluster with one copy of each shard takes a detour.
 * Other clusters get a partial repair, also if stalled nodes stop writes.
 */
function planEvacuation(
  context: Context,
  plan: PlannerInput,
  { evacuated, stalled }: Record<'evacuated' | 'stalled', ReadonlySet<string>>,
) {
  const planWithout = (leaving: ReadonlySet<string>) => {
    const input = { ...plan, nodes: markLeavingNodes(context, plan.nodes, leaving) };
    return { input, placement: planPlacement(input) };
  };
  const wanted = planWithout(evacuated);
  const [problem] = evacuated.size === 0 ? [] : wanted.placement.problems;
  const direct = problem === undefined ? wanted : planWithout(new Set());
  const hasOneCopy = plan.replicationFactor === 1;
  const detour = hasOneCopy && problem ? planDetour(context, plan, evacuated) : undefined;
  const needsRepair = problem !== undefined || (stalled.size > 0 && refusesWrites(context));
  const repair =
    !hasOneCopy && needsRepair
      ? planPartialRepair(context, plan, evacuated.union(stalled))
      : undefined;
  const isStuck = detour === undefined ? problem !== undefined : detour.isStuck === true;
  const hasData = (name: string) => isNamed(context.observed, name);
  return {
    chosen: detour ?? repair ?? direct,
    problems: direct.placement.problems,
    stuckEvacuation: isStuck ? problem : undefined,
    needsAllPods: hasOneCopy && !isStuck && [...evacuated].some(hasData),
    isDetour: detour !== undefined,
    awaited: detour?.awaited,
  };
}

/** Replaces the copies of lost nodes as far as possible. That can need the leaving nodes, so a scale-in pauses. */
function planPartialRepair(context: Context, plan: PlannerInput, lost: ReadonlySet<string>) {
  const nodes = plan.nodes.map((node, index): PlannerNode => {
    if (lost.has(node.name)) return { ...node, state: 'Lost' };
    if (node.state !== 'Leaving') return node;
    return { ...node, state: isReady(context.observed.nodes[index]?.pod) ? 'Serving' : 'Away' };
  });
  const input = { ...plan, nodes, balance: false };
  return { input, placement: planPlacement(input) };
}

function markLeavingNodes(
  context: Context,
  nodes: readonly PlannerNode[],
  leaving: ReadonlySet<string>,
): PlannerNode[] {
  return nodes.map((node) => {
    if (node.state !== 'Leaving' && !leaving.has(node.name)) return node;
    // Without the sizes of the shards, the data could be moved to nodes that have no room for it.
    const mustWait = !hasFreshSizes(context) && isAwaitingFigures(context, 'to leave');
    return { ...node, state: mustWait ? 'Away' : 'Leaving' };
  });
}

/** True if a shard has a leader, but too few copies in sync. */
function refusesWrites({ observed, resolved }: Context): boolean {
  const copies = copiesOf(observed);
  return [...ledShards(observed)].some(
    (shard) => copies(shard).inSync.size < resolved.minInSyncReplicas,
  );
}

function withOperations(
  { cluster, figures, tools }: Context,
  shards: readonly PlannerShard[],
): PlannerShard[] {
  const operations = figures && tools.history.operations.add(cluster.metadata.uid, figures);
  return shards.map((shard, index) => ({
    ...shard,
    operationsPerSecond: operations?.get(index) ?? 0,
  }));
}

/** Optional moves need the sizes of all shards, and ready pods. A node that restarts has its copies back soon. */
function judgeBalancing(context: Context) {
  const { observed, cluster, tools } = context;
  const hasSizes = hasFreshSizes(context);
  // The next time that sizes are missing, the data waits for them again.
  if (hasSizes) {
    for (const why of whySizes) tools.history.forgetFact(factOfSizes(cluster, why));
  }
  const isSettled = stayingNodes(observed).every(({ pod }) => isReady(pod));
  return {
    // The first plan moves no data.
    mayBalance: observed.shards.size === 0 || (hasSizes && isSettled && !isNewCluster(cluster)),
    awaitsFigures: isSettled && !hasSizes && isAwaitingFigures(context, 'to balance'),
  };
}

/**
 * The target of an only copy leads as soon as it is in sync. Until its pod is ready, clients can't
 * reach it, and Kubernetes can evict it. A pod needs no shards to become ready.
 */
export function awaitsReadyTarget(observed: Observed, { shard, to }: PlannedMove): boolean {
  return (
    observed.cluster.spec.replicationFactor === 1 &&
    copiesOf(observed)(shard).leader !== undefined &&
    !isReady(observed.nodes.find(({ name }) => name === to)?.pod)
  );
}

/** False if the size of any shard is unknown, or too old. */
function hasFreshSizes({ figures, nowMs }: Context): boolean {
  return figures?.shards !== undefined && nowMs - figures.collectedMs <= limits.figuresFreshMs;
}

const whySizes = ['to leave', 'to balance'] as const;

const factOfSizes = ({ metadata }: RDbCluster, why: (typeof whySizes)[number]): string =>
  `${metadata.uid} needs sizes ${why}, generation ${metadata.generation}`;

/** If nodes don't report sizes at all, the data moves nevertheless after a while. */
function isAwaitingFigures(
  { cluster, tools, findings, nowMs }: Context,
  why: (typeof whySizes)[number],
): boolean {
  const sinceMs = tools.history.firstNoticedMs(factOfSizes(cluster, why), nowMs);
  const leftMs = sinceMs + limits.figuresFreshMs - nowMs;
  if (leftMs > 0) requestRecheck(findings, leftMs);
  return leftMs > 0;
}
