/**
 * With `spec.rebalance.mode: Propose`, a person approves the moves that only improve the balance. The
 * status contains the proposal with an ID, and the annotation `rdb.dev/approve-rebalance` approves it.
 */
import { createHash } from 'node:crypto';
import type { PlannedMove, PlannerShard } from '@r-db/planner/placement.ts';
import { beginMove } from '@r-db/proto/requested-move.ts';
import { limits } from '../limits.ts';
import { annotations } from '../object-names.ts';
import type { ProposedMove, RDbCluster, Rebalance } from '../rdbcluster.ts';

/** Returns the moves that a person has approved, and that have not begun yet. */
export function approvedMoves(
  cluster: RDbCluster,
  shards: readonly PlannerShard[],
): readonly ProposedMove[] {
  const { rebalance } = cluster.status ?? {};
  if (cluster.spec.rebalance.mode !== 'Propose' || rebalance === undefined) return [];
  if (!rebalance.approved && approvalOf(cluster) !== rebalance.id) return [];
  return rebalance.moves.filter((move) => isPossible(move, shards, cluster));
}

/**
 * Returns the shards as if the approved moves had begun. The planner then continues them, like any
 * move that has begun.
 */
export function withApprovedMoves(
  shards: readonly PlannerShard[],
  moves: readonly ProposedMove[],
): PlannerShard[] {
  return shards.map((shard, index) => {
    const own = moves.filter((move) => move.shard === index);
    return { ...shard, assignment: own.reduce<readonly string[]>(beginMove, shard.assignment) };
  });
}

/**
 * Returns what the status shows: the rest of an approved proposal, the old proposal while it is
 * possible, or a new one.
 */
export function proposeRebalance(
  cluster: RDbCluster,
  {
    approved,
    proposed,
    shards,
  }: {
    readonly approved: readonly ProposedMove[];
    readonly proposed: readonly PlannedMove[];
    readonly shards: readonly PlannerShard[];
  },
): Rebalance | undefined {
  const before = cluster.status?.rebalance;
  if (cluster.spec.rebalance.mode !== 'Propose') return undefined;
  if (before !== undefined && approved.length > 0) {
    return { id: before.id, approved: true, moves: approved };
  }
  if (proposed.length === 0) return undefined;
  const moves = proposed.slice(0, limits.proposedMovesMax).map(
    ({ shard, kind, from = '', to, bytes, reason }): ProposedMove => ({
      ...{ shard, kind, from, to, bytes, reason },
    }),
  );
  // The load changes all the time. A proposal must stay the same while a person reads it.
  const isValid =
    before?.approved === false &&
    before.moves.every((move) => isPossible(move, shards, cluster)) &&
    targetsOf(before.moves) === targetsOf(moves);
  return isValid ? before : { id: idOf(moves), approved: false, moves };
}

export function approvalOf({ metadata }: RDbCluster): string | undefined {
  return metadata.annotations?.[annotations.approveRebalance]?.trim();
}

export function approveCommand({ metadata }: RDbCluster, id: string): string {
  const { namespace, name } = metadata;
  return `kubectl -n ${namespace} annotate --overwrite rdb ${name} ${annotations.approveRebalance}=${id}`;
}

function isPossible(
  { shard, kind, from, to }: ProposedMove,
  shards: readonly PlannerShard[],
  { spec }: RDbCluster,
): boolean {
  const intended = shards[shard]?.assignment.slice(0, spec.replicationFactor) ?? [];
  if (kind === 'Leader') return intended.includes(to) && intended[0] !== to;
  return intended.includes(from) && !intended.includes(to);
}

const targetsOf = (moves: readonly ProposedMove[]): string =>
  [...new Set(moves.map(({ to }) => to))].sort().join();

function idOf(moves: readonly ProposedMove[]): string {
  return createHash('sha256').update(JSON.stringify(moves)).digest('hex').slice(0, 8);
}
