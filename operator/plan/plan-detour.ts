/**
 * Finds room for the only copies of pods that must end, if the nodes that stay have too little.
 * Every other pod counts: one that leaves, one that restarts, and one that must end later.
 */
import type { Placement, PlannerInput, PlannerNode } from '@r-db/planner/placement.ts';
import { planPlacement } from '@r-db/planner/plan-placement.ts';
import { limits } from '../limits.ts';
import type { Observed, ObservedNode } from '../observe-cluster.ts';
import { type Context, requestRecheck } from '../reconcile-context.ts';
import { usesVolume } from '../specs/volumes.ts';
import { awaySinceMs } from './evacuations.ts';
import { isReady } from './pod-health.ts';
import { isNamed } from './remaining-nodes.ts';

export interface Detour {
  readonly input: PlannerInput;
  readonly placement: Placement;
  /** No pod has room for the data, and none will have it soon. */
  readonly isStuck?: true;
  /** An empty node that must end. The data waits for the room of its next pod. */
  readonly awaited?: ObservedNode | undefined;
}

/** A scale-in pauses during a detour, because it would move more data to pods that must end. */
export function planDetour(
  context: Context,
  plan: PlannerInput,
  evacuated: ReadonlySet<string>,
): Detour {
  const { observed } = context;
  const ending = observed.nodes.filter(({ name }) => evacuated.has(name));
  const planWithout = (sources: readonly ObservedNode[]): Detour => {
    const nodes = plan.nodes.map((node) => describeNode(observed, node, { ending, sources }));
    const input = { ...plan, nodes, balance: false };
    return { input, placement: planPlacement(input) };
  };
  const together = planWithout(ending);
  if (together.placement.problems.length === 0) return together;
  const waiting = planWithout([]);
  if (observed.nodes.some((node) => isReturning(context, node, evacuated))) return waiting;
  // A volume keeps the data, and can tie its pod to the cordoned host.
  const { full = [], empty = [] } = Object.groupBy(
    ending.filter((node) => canHelp(observed, node) && !usesVolume(node.pod?.spec)),
    ({ name }) => (isNamed(observed, name) ? 'full' : 'empty'),
  );
  if (empty.length > 0) return { ...waiting, awaited: empty[0] };
  // The node with the least data remains the first one while its data moves.
  const bytesOf = ({ name }: ObservedNode) =>
    plan.shards.reduce((sum, one) => sum + (one.assignment[0] === name ? one.bytes : 0), 0);
  for (const node of full.toSorted((left, right) => bytesOf(left) - bytesOf(right))) {
    const alone = planWithout([node]);
    if (alone.placement.problems.length === 0) return alone;
  }
  return { ...waiting, isStuck: true };
}

/** Only the `sources` give up their data. Other `ending` nodes get data only if nothing else has room. */
function describeNode(
  observed: Observed,
  planned: PlannerNode,
  { ending, sources }: Record<'ending' | 'sources', readonly ObservedNode[]>,
): PlannerNode {
  const node = observed.nodes.find(({ name }) => name === planned.name);
  if (node === undefined || !(node.isLeaving || ending.includes(node))) return planned;
  if (canHelp(observed, node) && !ending.includes(node)) return { ...planned, state: 'Serving' };
  const keepsData = !sources.includes(node) && isNamed(observed, node.name);
  if (!keepsData) return { ...planned, state: 'Leaving' };
  return { ...planned, state: 'Draining', ...(!canHelp(observed, node) && { capacityBytes: 0 }) };
}

/** True for some time while a pod is not ready. The planner itself counts the room of nodes that stay. */
function isReturning(
  context: Context,
  node: ObservedNode,
  evacuated: ReadonlySet<string>,
): boolean {
  const { observed, findings, nowMs } = context;
  // The data of a pod doesn't wait for the room of the same pod.
  const mayGiveRoom = evacuated.has(node.name) ? evacuated.size > 1 : node.isLeaving;
  const sinceMs = awaySinceMs(context, node);
  if (sinceMs === undefined || !mayGiveRoom || !isKept(observed, node)) return false;
  const leftMs = sinceMs + limits.restartingPodAwaitedMs - nowMs;
  if (leftMs > 0) requestRecheck(findings, Math.min(leftMs, limits.resyncMs));
  return leftMs > 0;
}

const canHelp = (observed: Observed, node: ObservedNode): boolean =>
  isReady(node.pod) && isKept(observed, node);

/** False if the StatefulSet can remove the pod at any moment. */
const isKept = ({ statefulSet }: Observed, { ordinal }: ObservedNode): boolean =>
  ordinal < Number(statefulSet?.spec?.['replicas'] ?? Number.POSITIVE_INFINITY);
