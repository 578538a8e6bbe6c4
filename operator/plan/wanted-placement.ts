/** Asks the planner where the copies of a cluster should be, and which moves can begin now. */
import type { PlacementProblem, PlannedMove, PlannerNode } from '@r-db/planner/placement.ts';
import { planPlacement } from '@r-db/planner/plan-placement.ts';
import { limits } from '../limits.ts';
import { type Observed, type ObservedNode, stayingNodes } from '../observe-cluster.ts';
import type { RDbCluster, Rebalance } from '../rdbcluster.ts';
import { type Context, requestRecheck, type ShardLoad } from '../reconcile-context.ts';
import { isNewCluster } from './current-assignments.ts';
import { findEvacuations } from './evacuations.ts';
import { findLastingDiskFailures } from './failing-disks.ts';
import { planDetour } from './plan-detour.ts';
import { type MovePlan, planImprovingMoves } from './plan-moves.ts';
import { plannerInput } from './planner-input.ts';
import { isReady } from './pod-health.ts';
import { approvedMoves, proposeRebalance, withApprovedMoves } from './rebalance-proposal.ts';
import { isNamed } from './remaining-nodes.ts';
import { copiesOf } from './serving-copies.ts';
import { findStalledNodes, listCopyTargets } from './stalled-nodes.ts';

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
  const { observed, cluster, tools, figures } = context;
  const loads = freshLoads(context);
  // The next time that sizes are missing, the data waits for them again.
  if (loads !== undefined) {
    for (const why of whySizes) tools.history.forgetFact(factOfSizes(cluster, why));
  }
  const input = plannerInput(context);
  const approved = approvedMoves(cluster, input.shards);
  const evacuated = findEvacuations(context);
  const failing = findLastingDiskFailures(context);
  const stalled = new Set([...failing, ...findStalledNodes(context)]);
  // Copies that must leave a node avoid stalled ones. At other times, the balance must be able to relieve them.
  const isAnyLeaving = evacuated.size > 0 || observed.nodes.some(({ isLeaving }) => isLeaving);
  const avoided = isAnyLeaving ? stalled : new Set<string>();
  const allNodes = input.nodes.map(
    (node): PlannerNode =>
      node.state === 'Serving' && avoided.has(node.name) ? { ...node, state: 'Away' } : node,
  );
  const nodesWithout = (leaving: ReadonlySet<string>): PlannerNode[] =>
    allNodes.map((node) => {
      if (node.state !== 'Leaving' && !leaving.has(node.name)) return node;
      // Without the sizes of the shards, the data could be moved to nodes that have no room for it.
      const mustWait = loads === undefined && isAwaitingFigures(context, 'to leave');
      return { ...node, state: mustWait ? 'Away' : 'Leaving' };
    });
  const operations = figures && tools.history.operations.add(cluster.metadata.uid, figures);
  const isSettled = stayingNodes(observed).every(({ pod }) => isReady(pod));
  // The first plan moves no data. A node that restarts has its copies back soon.
  const mayBalance =
    observed.shards.size === 0 || (loads !== undefined && isSettled && !isNewCluster(cluster));
  const shards = withApprovedMoves(input.shards, approved).map((shard, index) => ({
    ...shard,
    operationsPerSecond: operations?.get(index) ?? 0,
  }));
  const { mode, maxConcurrentMoves } = cluster.spec.rebalance;
  const plan = {
    ...input,
    nodes: allNodes,
    shards,
    balance: mayBalance,
    copiesAtOnce: maxConcurrentMoves,
  };
  const wanted = planPlacement({ ...plan, nodes: nodesWithout(evacuated) });
  const [stuckEvacuation] = evacuated.size === 0 ? [] : wanted.problems;
  const nodes = nodesWithout(stuckEvacuation === undefined ? evacuated : new Set());
  const placement = stuckEvacuation === undefined ? wanted : planPlacement({ ...plan, nodes });
  const hasOneCopy = plan.replicationFactor === 1;
  const detour = hasOneCopy && stuckEvacuation ? planDetour(context, plan, evacuated) : undefined;
  const isStuck = detour === undefined ? stuckEvacuation !== undefined : detour.isStuck === true;
  // Without a failing disk, a begun copy continues, because it may only be slow.
  const losesCopy = ({ shard, from = '', to }: PlannedMove) =>
    isAnyLeaving && failing.has(to) && copiesOf(observed)(shard).inSync.has(from);
  const moves = planImprovingMoves(detour?.input ?? { ...plan, nodes }, {
    placement: detour?.placement ?? placement,
    current: shards.map((_, shard) => observed.shards.get(shard)?.content?.assignment),
    catchingUp: listCopyTargets(observed).filter((node) => !stalled.has(node)).length,
    maxConcurrentMoves,
    balance: mode === 'Automatic',
    mustWait: (move) => awaitsReadyTarget(observed, move) || losesCopy(move),
  });
  const { proposed } = moves;
  const rebalance = proposeRebalance(cluster, { approved, proposed, shards: input.shards });
  const awaitsFigures =
    isSettled && loads === undefined && isAwaitingFigures(context, 'to balance');
  return {
    ...moves,
    stalled,
    awaitsFigures,
    rebalance,
    problems: placement.problems,
    stuckEvacuation: isStuck ? stuckEvacuation : undefined,
    needsAllPods: hasOneCopy && !isStuck && [...evacuated].some((name) => isNamed(observed, name)),
    isDetour: detour !== undefined,
    awaited: detour?.awaited,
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

/** Returns undefined if the size of any shard is unknown, or too old. */
function freshLoads({ figures, nowMs }: Context): ReadonlyMap<number, ShardLoad> | undefined {
  if (figures === undefined || nowMs - figures.collectedMs > limits.figuresFreshMs) {
    return undefined;
  }
  return figures.shards;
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
