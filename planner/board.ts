/** An unfinished plan: which nodes hold each shard, and how much each node holds and leads. */
import { limits } from './limits.ts';
import type { MoveReason, PlannerInput, PlannerNode } from './placement.ts';

export interface BoardNode {
  readonly name: string;
  readonly index: number;
  readonly host: string;
  readonly zone: string | undefined;
  /** The node can get copies and is part of the balance. */
  readonly isServing: boolean;
  /** Memory budget for data. */
  readonly capacityBytes: number;
  /** Bytes that moves can fill, except those that relieve a full node. */
  readonly room: number;
  readonly copies: BoardShard[];
  /** Bytes of all copies. */
  bytes: number;
  /** Like `bytes`, but of padded amounts (`paddedAmounts`). */
  size: number;
  /** Padded operations per second of the led shards. */
  load: number;
  leaders: number;
}

export interface BoardShard {
  readonly index: number;
  readonly bytes: number;
  readonly size: number;
  readonly load: number;
  /** Planned nodes, the preferred leader first. */
  readonly holders: BoardNode[];
  /** Nodes with a copy in sync that the plan does not need. To use it costs no transfer. */
  readonly spare: readonly BoardNode[];
  /** False: only necessary moves. */
  readonly mayMove: boolean;
  /** Why the plan changes the shard, and after how many other shards. */
  change: { readonly reason: MoveReason; readonly order: number } | undefined;
}

export class Board {
  readonly nodes: readonly BoardNode[];
  readonly shards: readonly BoardShard[];
  readonly replicationFactor: number;
  /** Sums over all shards, to compare sizes with loads. */
  readonly total: { readonly size: number; readonly load: number };
  /** How many further copies the plan can make. */
  copiesLeft = Infinity;
  readonly #mustSpread: boolean;
  #changes = 0;

  /** `copiesOf` returns which existing copies the plan keeps. */
  constructor(
    input: PlannerInput,
    copiesOf: (
      shard: number,
      nodes: ReadonlyMap<string, BoardNode>,
    ) => Pick<BoardShard, 'holders' | 'spare' | 'mayMove'>,
  ) {
    const { nodes, shards, replicationFactor } = input;
    this.replicationFactor = replicationFactor;
    this.#mustSpread = input.spread === 'Required';
    this.nodes = nodes.map(boardNode);
    const nodeOf = new Map(this.nodes.map((node) => [node.name, node]));
    const serving = Math.max(1, nodes.filter(({ state }) => state === 'Serving').length);
    const capacity = Math.min(...nodes.map(({ capacityBytes = Infinity }) => capacityBytes));
    const idleBytes = capacity === Infinity ? limits.idleBytes : capacity * limits.idleBudgetPart;
    const sizes = paddedAmounts(
      shards.map(({ bytes }) => bytes),
      (idleBytes * serving) / replicationFactor,
    );
    const loads = paddedAmounts(
      shards.map(({ operationsPerSecond }) => operationsPerSecond),
      limits.idleOperationsPerSecond * serving,
    );
    this.shards = shards.map(({ bytes }, index) => ({
      index,
      bytes,
      size: sizes[index] ?? 0,
      load: loads[index] ?? 0,
      ...copiesOf(index, nodeOf),
      change: undefined,
    }));
    this.total = { size: sumOf(sizes), load: sumOf(loads) };
    for (const shard of this.shards) {
      for (const node of shard.holders) addCopy(shard, node);
      countLeader(shard, 1);
    }
  }

  /** Adds a copy. The first one of a shard leads. */
  add(shard: BoardShard, node: BoardNode): void {
    shard.holders.push(node);
    addCopy(shard, node);
    if (shard.holders.length === 1) countLeader(shard, 1);
  }

  /** Moves a copy. The new one takes its place in the order. */
  move(shard: BoardShard, from: BoardNode, to: BoardNode): void {
    if (!shard.spare.includes(to)) this.copiesLeft -= 1;
    countLeader(shard, -1);
    shard.holders[shard.holders.indexOf(from)] = to;
    countLeader(shard, 1);
    from.copies.splice(from.copies.indexOf(shard), 1);
    from.bytes -= shard.bytes;
    from.size -= shard.size;
    addCopy(shard, to);
  }

  /** Puts a holder first. */
  lead(shard: BoardShard, node: BoardNode): void {
    countLeader(shard, -1);
    shard.holders.splice(shard.holders.indexOf(node), 1);
    shard.holders.unshift(node);
    countLeader(shard, 1);
  }

  recordChange(shard: BoardShard, reason: MoveReason): void {
    shard.change ??= { reason, order: this.#changes++ };
  }

  /**
   * Returns how near a copy on `node` is to the other copies: 8 for each one on the same host, 1
   * for each one in the same zone. Infinite if copies must not share a host. Ignores the copy on
   * `except`.
   */
  crowding({ holders }: BoardShard, node: BoardNode, except?: BoardNode): number {
    let crowding = 0;
    for (const other of holders) {
      if (other === except || other === node) continue;
      if (other.host === node.host) crowding += this.#mustSpread ? Infinity : 8;
      if (other.zone === node.zone && node.zone !== undefined) crowding += 1;
    }
    return crowding;
  }
}

/** True if a copy fits on the node, with room for growth. */
export function hasRoom({ bytes }: Pick<BoardShard, 'bytes'>, node: BoardNode): boolean {
  return bytes === 0 || node.bytes + bytes <= node.room;
}

function addCopy(shard: BoardShard, node: BoardNode): void {
  node.copies.push(shard);
  node.bytes += shard.bytes;
  node.size += shard.size;
}

function countLeader(shard: BoardShard, sign: 1 | -1): void {
  const [first] = shard.holders;
  if (first === undefined) return;
  first.leaders += sign;
  first.load += sign * shard.load;
}

function boardNode(node: PlannerNode, index: number): BoardNode {
  const { name, host, zone, state, capacityBytes = Infinity } = node;
  return {
    name,
    index,
    host: host ?? `node ${name}`,
    zone,
    isServing: state === 'Serving',
    capacityBytes,
    room: (capacityBytes * limits.fullPercentMax) / 100,
    copies: [],
    bytes: 0,
    size: 0,
    load: 0,
    leaders: 0,
  };
}

/**
 * Adds the same amount to each shard if their sum is below `idleSum`. So shards with little data or
 * load count as equal, and small differences move nothing. The results are whole numbers, so that
 * their sums are exact.
 */
function paddedAmounts(amounts: readonly number[], idleSum: number): number[] {
  const whole = amounts.map(Math.round);
  const sum = sumOf(whole);
  // Without any amount, the mean of all nodes would be 0.
  const paddingMin = sum > 0 ? 0 : 1;
  const padding = Math.max(paddingMin, Math.round((idleSum - sum) / Math.max(1, amounts.length)));
  return whole.map((amount) => amount + padding);
}

function sumOf(amounts: readonly number[]): number {
  return amounts.reduce((sum, amount) => sum + amount, 0);
}
