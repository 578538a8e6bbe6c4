/** Lists the differences between the current assignments and a plan. */
import type { Board, BoardNode, BoardShard } from './board.ts';
import type {
  MoveReason,
  PlannedMove,
  PlannerInput,
  PlannerNode,
  PlannerShard,
} from './placement.ts';

/**
 * Necessary moves come first, and of those the ones of the highest ordinal: this node leaves first.
 * New shards have no moves, because they have no data.
 */
export function listMoves(input: PlannerInput, board: Board): PlannedMove[] {
  const nodeOf = new Map(input.nodes.map((node) => [node.name, node]));
  const cluster = { nodeOf, used: usedBytes(input), spread: input.spread };
  const ordinalOf = new Map(input.nodes.map(({ name }, ordinal) => [name, ordinal]));
  const rank = ({ isNecessary, reason, from = '' }: PlannedMove): number => {
    if (!isNecessary) return 1;
    return reason === 'NodeLeaving' ? -(ordinalOf.get(from) ?? 0) : -Infinity;
  };
  return board.shards
    .toSorted((left, right) => (left.change?.order ?? -1) - (right.change?.order ?? -1))
    .flatMap((planned) => {
      const shard = input.shards[planned.index];
      const isNew = shard === undefined || shard.assignment.length === 0;
      return isNew ? [] : movesOf(cluster, shard, planned);
    })
    .toSorted((left, right) => rank(left) - rank(right) || 0);
}

interface Cluster {
  readonly nodeOf: ReadonlyMap<string, PlannerNode>;
  /** Bytes of each node. */
  readonly used: ReadonlyMap<string, number>;
  readonly spread: PlannerInput['spread'];
}

function movesOf(cluster: Cluster, shard: PlannerShard, planned: BoardShard): PlannedMove[] {
  const { assignment, leader, inSync, bytes } = shard;
  const names = planned.holders.map(({ name }) => name);
  const removed = assignment.filter((name) => !names.includes(name));
  const added = planned.holders.filter(({ name }) => {
    if (cluster.nodeOf.get(name)?.state === 'Lost' && assignment.includes(name)) return false;
    const isWhole = name === leader || inSync.has(name);
    // A node that only restarts has lost its copy, but does not move.
    return !isWhole && (removed.length > 0 || !assignment.includes(name));
  });
  // A new node replaces the removed one. An assigned node may only be catching up.
  const rankOf = ({ name }: BoardNode) => Number(assignment.includes(name));
  added.sort((left, right) => rankOf(left) - rankOf(right));
  const moves = added.map((node, index): PlannedMove => {
    const from = removed[index];
    const hasBegun = assignment.includes(node.name);
    const room = planned.change?.reason === 'NodeFull' ? node.capacityBytes : node.room;
    const free = room - (cluster.used.get(node.name) ?? 0);
    return {
      shard: planned.index,
      kind: 'Copy',
      from,
      to: node.name,
      bytes,
      ...explainMove(cluster, planned, { from, hasBegun, isLeader: false }),
      canStart: hasBegun || bytes === 0 || bytes <= free,
    };
  });
  const [first] = names;
  const before = assignment[0];
  if (first === undefined || first === before || added.some(({ name }) => name === first)) {
    return moves;
  }
  return [
    ...moves,
    {
      shard: planned.index,
      kind: 'Leader',
      from: before,
      to: first,
      bytes: 0,
      ...explainMove(cluster, planned, { from: before, hasBegun: false, isLeader: true }),
      canStart: true,
    },
  ];
}

function explainMove(
  { nodeOf, spread }: Cluster,
  { change }: BoardShard,
  {
    from,
    hasBegun,
    isLeader,
  }: {
    readonly from: string | undefined;
    readonly hasBegun: boolean;
    readonly isLeader: boolean;
  },
): Pick<PlannedMove, 'reason' | 'isNecessary'> {
  const necessary = (reason: MoveReason) => ({ reason, isNecessary: true });
  if (from === undefined) return necessary('MissingCopy');
  const source = nodeOf.get(from);
  if (source === undefined) return necessary('NodeUnknown');
  if (source.state === 'Lost') return necessary('MissingCopy');
  if (source.state === 'Leaving') return necessary('NodeLeaving');
  if (source.state === 'Draining' && isLeader) return necessary('HostDrained');
  if (hasBegun || change === undefined) return necessary('Begun');
  return {
    reason: change.reason,
    isNecessary:
      change.reason === 'NodeFull' || (change.reason === 'Spread' && spread === 'Required'),
  };
}

/** Returns the bytes of each node, with all copies that it has now or gets by a begun move. */
function usedBytes({ shards }: PlannerInput): ReadonlyMap<string, number> {
  const used = new Map<string, number>();
  for (const { assignment, leader, inSync, bytes } of shards) {
    for (const name of new Set([
      ...assignment,
      ...inSync,
      ...(leader === undefined ? [] : [leader]),
    ])) {
      used.set(name, (used.get(name) ?? 0) + bytes);
    }
  }
  return used;
}
