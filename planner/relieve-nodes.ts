/**
 * Moves copies from nodes that can't hold them. While a node restarts, its shards accept writes
 * without it. They can then grow beyond its memory, so it would never catch up and become ready.
 */
import type { Board, BoardNode, BoardShard } from './board.ts';
import type { PlannerInput } from './placement.ts';

/** Moves the largest copies first, until the rest fits. A copy stays if no other node has room. */
export function relieveFullNodes(board: Board, { nodes, shards }: PlannerInput): void {
  for (const node of board.nodes) {
    // A leaving node is also `Away` if its data fits nowhere else. It doesn't need to catch up.
    const isInSync = ({ index }: BoardShard) => shards[index]?.inSync.has(node.name) === true;
    const state = nodes[node.index]?.state;
    if ((state !== 'Away' && state !== 'Lost') || node.copies.every(isInSync)) continue;
    const largestFirst = node.copies.toSorted((left, right) => right.bytes - left.bytes);
    for (const shard of largestFirst) {
      if (node.bytes <= node.capacityBytes || shard.bytes === 0) break;
      const to = chooseTarget(board, shard, node);
      if (to === undefined) continue;
      board.move(shard, node, to);
      board.recordChange(shard, 'NodeFull');
    }
  }
}

/** A full target, or one on the host of another copy, is better than a copy that is never in sync. */
function chooseTarget(board: Board, shard: BoardShard, from: BoardNode): BoardNode | undefined {
  const crowdingOn = (node: BoardNode) => board.crowding(shard, node, from);
  const [best] = board.nodes
    .filter((node) => node.isServing && !shard.holders.includes(node))
    .filter((node) => node.bytes + shard.bytes <= node.capacityBytes && crowdingOn(node) < Infinity)
    .sort((left, right) => crowdingOn(left) - crowdingOn(right) || left.bytes - right.bytes);
  return best;
}
