/** Replaces as many copies of lost nodes as possible. One more copy can let a shard accept writes again. */
import type { Board, BoardShard } from './board.ts';
import { chooseNode } from './place-copies.ts';
import type { PlannerInput } from './placement.ts';

/** The shards with the fewest copies get the room first. A copy without a target stays on its lost node. */
export function replaceLostCopies(board: Board, { nodes, shards }: PlannerInput): void {
  const stateOf = ({ index }: { readonly index: number }) => nodes[index]?.state;
  const targets = board.nodes.filter((node) => node.isServing || stateOf(node) === 'Draining');
  const listLost = ({ holders, index }: BoardShard) =>
    holders.filter((node) => stateOf(node) === 'Lost' && !shards[index]?.inSync.has(node.name));
  // A shard without a copy in sync has no source.
  const repairable = board.shards.filter(({ index }) => shards[index]?.inSync.size !== 0);
  for (let copies = 1; copies < board.replicationFactor; copies++) {
    for (const shard of repairable) {
      const lost = listLost(shard);
      if (shard.holders.length - lost.length !== copies) continue;
      for (const from of lost) {
        const rest = { ...shard, holders: shard.holders.filter((node) => node !== from) };
        const to = chooseNode(board, rest, targets);
        if (to === undefined) continue;
        board.move(shard, from, to);
        break;
      }
    }
  }
}
