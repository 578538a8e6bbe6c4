/** Checks a move that a person wants against the hard constraints of every plan. */
import { Board, hasRoom } from './board.ts';
import { formatBytes } from './format-bytes.ts';
import { keepCopies } from './keep-copies.ts';
import { limits } from './limits.ts';
import type { PlannerInput } from './placement.ts';

export interface WantedMove {
  readonly shard: number;
  readonly from: string;
  /** If this node has a copy already, it becomes the preferred leader. */
  readonly to: string;
}

/** Returns why the move is impossible now; undefined if it is possible. */
export function checkMove(
  input: PlannerInput,
  { shard, from, to }: WantedMove,
): string | undefined {
  const board = new Board(input, (index, nodeOf) => keepCopies(input, index, nodeOf));
  const current = input.shards[shard];
  const planned = board.shards[shard];
  const target = board.nodes.find(({ name }) => name === to);
  if (current === undefined || planned === undefined) return `there is no shard ${shard}`;
  if (target === undefined) return `there is no node ${to}`;
  const { state } = input.nodes[target.index] ?? {};
  if (state === 'Leaving') return `${to} leaves the cluster`;
  if (state === 'Away' || state === 'Lost') return `${to} is not ready`;
  if (current.assignment.length > input.replicationFactor) {
    return `shard ${shard} is still moving: wait until that is done`;
  }
  if (current.assignment.includes(to)) {
    return current.inSync.has(to) ? undefined : `the copy of ${to} is not in sync`;
  }
  if (!current.assignment.includes(from)) return `${from} has no copy of shard ${shard}`;
  if (!hasRoom(planned, target)) {
    const free = formatBytes(Math.max(0, target.room - target.bytes));
    return `${to} has room for ${free} up to ${limits.fullPercentMax} % of its memory budget, and the shard has ${formatBytes(planned.bytes)}`;
  }
  const source = board.nodes.find(({ name }) => name === from);
  if (board.crowding(planned, target, source) === Infinity) {
    return `another copy of shard ${shard} is on the same host, ${target.host}`;
  }
  return undefined;
}
