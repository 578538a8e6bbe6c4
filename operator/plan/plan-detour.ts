/** While a scale-in is refused, the leaving nodes can take the only copies of a pod that must end. */
import type { Placement, PlannerInput, PlannerNode } from '@r-db/planner/placement.ts';
import { planPlacement } from '@r-db/planner/plan-placement.ts';
import { limits } from '../limits.ts';
import type { Observed, ObservedNode } from '../observe-cluster.ts';
import { type Context, requestRecheck } from '../reconcile-context.ts';
import { awaySinceMs } from './evacuations.ts';
import { isReady } from './pod-health.ts';
import { isNodeNeeded, neededNodes } from './remaining-nodes.ts';

/** Returns undefined if the data of the `evacuated` nodes doesn't fit with their help either. */
export function planDetour(
  { observed, hosts }: Context,
  plan: PlannerInput,
  evacuated: ReadonlySet<string>,
): { readonly input: PlannerInput; readonly placement: Placement } | undefined {
  if (plan.replicationFactor > 1) return undefined;
  const helpers = findHelpers(observed)
    .filter(({ pod }) => isReady(pod))
    .filter(({ pod }) => hosts.get(pod?.spec?.nodeName ?? '')?.isCordoned !== true)
    .map(({ name }) => name);
  if (helpers.length === 0) return undefined;
  const nodes = plan.nodes.map((node): PlannerNode => {
    if (evacuated.has(node.name)) return { ...node, state: 'Leaving' };
    return helpers.includes(node.name) ? { ...node, state: 'Serving' } : node;
  });
  const input = { ...plan, nodes, balance: false };
  const placement = planPlacement(input);
  return placement.problems.length === 0 ? { input, placement } : undefined;
}

/** True while an empty leaving pod restarts. Data that fits nowhere now may soon fit there. */
export function isAwaitingHelper(context: Context): boolean {
  const { observed, findings, nowMs } = context;
  return findHelpers(observed).some((node) => {
    const sinceMs = awaySinceMs(context, node);
    if (sinceMs === undefined || isNodeNeeded(observed, node)) return false;
    const leftMs = sinceMs + limits.leavingPodAwaitedMs - nowMs;
    if (leftMs > 0) requestRecheck(findings, Math.min(leftMs, limits.resyncMs));
    return leftMs > 0;
  });
}

function findHelpers(observed: Observed): ObservedNode[] {
  // The StatefulSet can remove the pods after this one at any moment.
  const lastOrdinal = neededNodes(observed).at(-1)?.ordinal ?? 0;
  return observed.nodes.filter(({ isLeaving, ordinal }) => isLeaving && ordinal <= lastOrdinal);
}
