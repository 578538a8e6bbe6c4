/**
 * Decides which planned moves can begin now. Necessary moves come first. Only a few copies are under
 * way at the same time, and moves that only improve the balance depend on `spec.rebalance.mode`.
 */
import type { Placement, PlannedMove, PlannerInput } from '@r-db/planner/placement.ts';
import { planPlacement } from '@r-db/planner/plan-placement.ts';

export interface MoveInput {
  readonly placement: Placement;
  /** The assignment of each shard in its Lease. Index: shard. Undefined for a shard without data. */
  readonly current: readonly (readonly string[] | undefined)[];
  /** Number of copies that nodes are receiving now. */
  readonly catchingUp: number;
  readonly maxConcurrentMoves: number;
  /** Carry out moves that only improve the balance. */
  readonly balance: boolean;
  /** True for a copy that must not run now. If it has begun, it is taken back. */
  readonly mustWait?: (move: PlannedMove) => boolean;
  /** False for a shard that can't send a copy now. Its moves must not delay those of others. */
  readonly hasLeader?: (shard: number) => boolean;
}

export interface MovePlan {
  /** The nodes of each shard that should be assigned now, preferred leader first. Index: shard. */
  readonly assignments: readonly (readonly string[])[];
  /** Copies that are under way. */
  readonly running: readonly PlannedMove[];
  /** Moves that begin later. */
  readonly waiting: readonly PlannedMove[];
  /** Moves that would improve the balance, but are not allowed. */
  readonly proposed: readonly PlannedMove[];
  /** Number of copies that can begin after the necessary ones. */
  readonly optionalCopiesMax: number;
}

/**
 * Like `planMoves` for the plan of `input`. The moves that begin now improve the balance even if the
 * waiting ones never follow. Else the next plan could take them back, and data would move forever.
 */
export function planImprovingMoves(input: PlannerInput, options: MoveInput): MovePlan {
  const all = planMoves(options);
  let next = all;
  let { placement } = options;
  let copies = all.optionalCopiesMax;
  while (copies >= 0 && next.waiting.some(isOptional)) {
    placement = planPlacement({ ...input, optionalCopiesMax: copies });
    next = planMoves({ ...options, placement });
    // A copy without room waits. So do those that were planned after it.
    const blocked = placement.moves
      .filter(isOptional)
      .findIndex((one) => next.waiting.includes(one));
    // Two copies allow the first step of every plan, also a swap.
    copies = Math.min(copies - 1, Math.max(2, blocked));
  }
  const listed = new Set([...next.running, ...next.waiting].map(({ shard }) => shard));
  const later = all.waiting.filter(({ shard }) => !listed.has(shard));
  return { ...next, waiting: [...next.waiting, ...later] };
}

const isOptional = ({ kind, isNecessary }: PlannedMove) => kind === 'Copy' && !isNecessary;

export function planMoves({
  placement,
  current,
  catchingUp,
  maxConcurrentMoves,
  balance,
  mustWait = () => false,
  hasLeader = () => true,
}: MoveInput): MovePlan {
  const running: PlannedMove[] = [];
  const waiting: PlannedMove[] = [];
  const proposed: PlannedMove[] = [];
  const others: PlannedMove[] = [];
  for (const move of placement.moves) {
    const hasBegun = move.kind === 'Copy' && current[move.shard]?.includes(move.to) === true;
    (hasBegun && !mustWait(move) ? running : others).push(move);
  }
  let free = maxConcurrentMoves - catchingUp;
  let optionalCopiesMax = Math.max(0, free);
  for (const move of others) {
    if (!move.isNecessary && !balance) proposed.push(move);
    else if (move.kind === 'Leader') continue;
    else if (free > 0 && move.canStart && !mustWait(move)) {
      if (hasLeader(move.shard)) free--;
      if (move.isNecessary) optionalCopiesMax = free;
      running.push(move);
    } else waiting.push(move);
  }
  const postponed = new Map<number, PlannedMove[]>();
  for (const move of [...waiting, ...proposed]) {
    postponed.set(move.shard, [...(postponed.get(move.shard) ?? []), move]);
  }
  const assignments = placement.assignments.map((planned, shard) =>
    withoutMoves(planned, current[shard] ?? [], postponed.get(shard) ?? []),
  );
  return { assignments, running, waiting, proposed, optionalCopiesMax };
}

/** Returns the planned nodes of a shard as they are before these moves. */
function withoutMoves(
  planned: readonly string[],
  current: readonly string[],
  moves: readonly PlannedMove[],
): readonly string[] {
  if (moves.length === 0) return planned;
  const copies = moves.filter(({ kind }) => kind === 'Copy');
  const replaced = new Set([...planned, ...copies.map(({ from }) => from)]);
  // The new leader can have a surplus copy. Then the old one would lose its own.
  copies.push(...moves.filter(({ kind, from }) => kind === 'Leader' && !replaced.has(from)));
  const nodes = planned.flatMap((node) => {
    const move = copies.find(({ to }) => to === node);
    return move === undefined ? [node] : (move.from ?? []);
  });
  const leader = current.find((node) => nodes.includes(node));
  const keepsLeader = moves.some(({ kind, to }) => kind === 'Leader' || to === planned[0]);
  if (leader === undefined || !keepsLeader) return nodes;
  return [leader, ...nodes.filter((node) => node !== leader)];
}
