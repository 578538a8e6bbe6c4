/** Explains why shards have too few copies in a plan. */
import { unreachable } from '@r-db/proto/unreachable.ts';
import { type Board, type BoardShard, hasRoom } from './board.ts';
import { formatBytes } from './format-bytes.ts';
import { limits } from './limits.ts';
import type { PlacementProblem, PlannerInput } from './placement.ts';

/** `incomplete` are the shards for whose copies there is no node. */
export function findProblem(
  board: Board,
  input: PlannerInput,
  [first]: readonly BoardShard[],
): PlacementProblem | undefined {
  if (first === undefined) return undefined;
  const copies = board.replicationFactor;
  const nodes = board.nodes.filter(({ index }) => input.nodes[index]?.state !== 'Leaving');
  if (nodes.length < copies) return { kind: 'TooFewNodes', copies, nodes: nodes.length };
  const others = nodes.filter((node) => !first.holders.includes(node));
  const hosts = new Set(nodes.map(({ host }) => host)).size;
  // With enough hosts, room beside another copy is of no use.
  const targets = others.filter((node) => hosts < copies || board.crowding(first, node) < Infinity);
  if (others.length === 0 || targets.some((node) => hasRoom(first, node))) {
    return { kind: 'TooFewHosts', copies, hosts };
  }
  return {
    kind: 'NoRoom',
    nodes: nodes.length,
    neededBytes: copies * board.shards.reduce((sum, { bytes }) => sum + bytes, 0),
    roomBytes: Math.floor(nodes.reduce((sum, { room }) => sum + room, 0)),
    shard: first.index,
    shardBytes: first.bytes,
  };
}

/** Explains a problem in a sentence with its numbers. */
export function problemText(problem: PlacementProblem): string {
  switch (problem.kind) {
    case 'TooFewNodes':
      return `${problem.copies} copies need as many nodes, and ${problem.nodes} can hold copies`;
    case 'TooFewHosts':
      return `${problem.copies} copies need as many hosts, and the nodes are on ${problem.hosts}`;
    case 'NoRoom': {
      const { nodes, neededBytes, roomBytes, shard, shardBytes } = problem;
      const room = `${nodes} nodes can hold ${formatBytes(roomBytes)} at ${limits.fullPercentMax} % of their memory budgets`;
      return neededBytes > roomBytes
        ? `${room}, and all copies together have ${formatBytes(neededBytes)}`
        : `${room}, but none of them has room for shard ${shard} with ${formatBytes(shardBytes)}`;
    }
    default:
      return unreachable(problem);
  }
}
