/** Chooses which existing copies a plan keeps. */
import type { BoardNode, BoardShard } from './board.ts';
import type { PlannerInput } from './placement.ts';

/**
 * Keeps the intended nodes, except leaving ones. If more copies exist, finished ones replace those
 * that can't be finished soon, because their node is away.
 */
export function keepCopies(
  { nodes, shards, replicationFactor }: PlannerInput,
  index: number,
  nodeOf: ReadonlyMap<string, BoardNode>,
): Pick<BoardShard, 'holders' | 'spare' | 'mayMove'> {
  const shard = shards[index];
  if (shard === undefined) return { holders: [], spare: [], mayMove: true };
  const { assignment, leader, inSync, isPinned } = shard;
  const isWhole = ({ name }: BoardNode) => name === leader || inSync.has(name);
  const names = new Set(leader === undefined ? assignment : [...assignment, leader]);
  const existing = [...names]
    .flatMap((name) => nodeOf.get(name) ?? [])
    .filter((node) => nodes[node.index]?.state !== 'Leaving');
  const intended = new Set(assignment.slice(0, replicationFactor));
  const rank = (node: BoardNode): number => {
    if (intended.has(node.name) && (node.isServing || isWhole(node))) return 0;
    return isWhole(node) ? 1 : 2;
  };
  const kept = new Set(
    existing.toSorted((left, right) => rank(left) - rank(right)).slice(0, replicationFactor),
  );
  const holders = existing.filter((node) => kept.has(node));
  // A drained leader must hand over now. The balance could choose a successor that never gets in sync.
  const isLeaderDrained = nodes[nodeOf.get(leader ?? '')?.index ?? -1]?.state === 'Draining';
  const isMoving =
    (assignment.length > replicationFactor || isLeaderDrained) && !holders.every(isWhole);
  return {
    holders,
    spare: existing.filter((node) => !kept.has(node) && node.isServing && isWhole(node)),
    mayMove: !isMoving && isPinned !== true,
  };
}
