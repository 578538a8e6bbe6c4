/**
 * Places the copies that are missing.
 *
 * - In a new cluster, each node leads a contiguous range of shards, so that the slot table of
 *   clients stays short.
 * - Copies go to other hosts first, then to other zones, then to the nodes with the least data.
 */
import { type Board, type BoardNode, type BoardShard, hasRoom } from './board.ts';
import type { PlannerInput } from './placement.ts';

/** Returns the shards that keep too few copies, because no node can take one. */
export function placeMissingCopies(board: Board, input: PlannerInput): BoardShard[] {
  const nodes = board.nodes.filter(({ index }) => input.nodes[index]?.state !== 'Leaving');
  placeNewLeaders(board, input, nodes);
  const missing = board.shards.filter(({ holders }) => holders.length < board.replicationFactor);
  // The largest ones come first. The small ones then even out the nodes.
  return missing
    .toSorted((left, right) => right.size - left.size)
    .filter((shard) => {
      while (shard.holders.length < board.replicationFactor) {
        const node = chooseNode(board, shard, nodes);
        if (node === undefined) return true;
        board.add(shard, node);
      }
      return false;
    });
}

/**
 * Puts the preferred leader of each shard first, if the old one lost its copy or will be shut down.
 * The current leader stays, else the node with the lowest load leads.
 */
export function choosePreferredLeaders(board: Board, { nodes, shards }: PlannerInput): void {
  const isDraining = ({ index }: BoardNode) => nodes[index]?.state === 'Draining';
  for (const shard of board.shards) {
    const { assignment = [], leader, inSync } = shards[shard.index] ?? {};
    const before = assignment[0];
    if (before === undefined) continue;
    const isKept = shard.holders.some((node) => node.name === before && !isDraining(node));
    const isLeaderDrained = shard.holders.some((node) => node.name === leader && isDraining(node));
    if (isKept && (!isLeaderDrained || inSync?.has(before) === true)) continue;
    const whole = shard.holders.filter(
      (node) => !isDraining(node) && (node.name === leader || inSync?.has(node.name) === true),
    );
    const current = whole.find(({ name }) => name === leader);
    const [first] = whole.toSorted((left, right) => left.load - right.load);
    const next = current ?? first;
    if (next !== undefined && next !== shard.holders[0]) board.lead(shard, next);
  }
}

/** Gives new shards to the nodes of their range, unless those already lead enough shards. */
function placeNewLeaders(board: Board, input: PlannerInput, nodes: readonly BoardNode[]): void {
  const share = Math.ceil(board.shards.length / nodes.length);
  for (const shard of board.shards) {
    if (shard.holders.length > 0 || input.shards[shard.index]?.assignment.length !== 0) continue;
    const own = nodes[Math.floor((shard.index * nodes.length) / board.shards.length)];
    if (own?.isServing === true && own.leaders < share) board.add(shard, own);
    else {
      const [first] = nodes.toSorted(
        (left, right) =>
          Number(right.isServing) - Number(left.isServing) ||
          left.leaders - right.leaders ||
          left.size - right.size,
      );
      if (first !== undefined) board.add(shard, first);
    }
  }
}

/** Returns the best of `nodes` for a further copy, or undefined if none can take it. */
export function chooseNode(
  board: Board,
  shard: BoardShard,
  nodes: readonly BoardNode[],
): BoardNode | undefined {
  const leads = shard.holders.length === 0;
  let best: BoardNode | undefined;
  let bestRank: Rank = [Infinity, 0, 0];
  for (const node of nodes) {
    if (shard.holders.includes(node) || !hasRoom(shard, node)) continue;
    const place =
      board.crowding(shard, node) +
      (node.isServing ? 0 : awayRank) -
      (shard.spare.includes(node) ? spareRank : 0);
    if (place > bestRank[0] || place === Infinity) continue;
    const usage = node.size / board.total.size + (leads ? node.load / board.total.load : 0);
    // Spreads the followers of one leader's shards over all other nodes.
    const rank: Rank = [place, usage, (node.index + shard.index) % board.nodes.length];
    if (compareRanks(rank, bestRank) < 0) {
      best = node;
      bestRank = rank;
    }
  }
  return best;
}

/** Place, usage and turn. The lowest rank is the best. */
type Rank = readonly [number, number, number];

/** In the unit of `crowding`. A finished copy is better than an empty place elsewhere. */
const awayRank = 1e6;
const spareRank = 1e3;

function compareRanks(left: Rank, right: Rank): number {
  return left[0] - right[0] || left[1] - right[1] || left[2] - right[2];
}
