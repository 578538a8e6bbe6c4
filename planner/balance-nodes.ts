/**
 * Evens out the data and the load of nodes by local search. Each step makes the best change for one
 * node that has too much or too little, and strictly reduces the unevenness. So the search always
 * ends, and a plan for its result changes nothing.
 */
import { type Board, type BoardNode, type BoardShard, hasRoom } from './board.ts';
import { limits } from './limits.ts';
import { type Transfer, transferValue, type Usage, type Wanted } from './transfer-value.ts';

/** Moves a copy or the leadership of a shard. `back` moves in return. */
interface Change {
  readonly shard: BoardShard;
  readonly from: BoardNode;
  readonly to: BoardNode;
  readonly back?: BoardShard;
}

/** `maySwap`: two nodes can send each other a copy at the same time. */
export function balanceNodes(board: Board, { maySwap }: { readonly maySwap: boolean }): void {
  const search = new BalanceSearch(board, maySwap);
  let hasChanged = true;
  while (hasChanged) {
    hasChanged = false;
    for (const node of search.nodesBySize().toReversed()) {
      while (search.improve(node)) hasChanged = true;
    }
  }
}

class BalanceSearch {
  readonly #board: Board;
  readonly #maySwap: boolean;
  /** Those with the least data first, because they are the best targets. */
  readonly #nodes: BoardNode[];
  /** The search changes the sums of single nodes, but not their mean. */
  readonly #mean: Usage;
  #wanted: Wanted = { size: false, load: false };
  /** Includes the moves that the search skips because they can't help. */
  #comparisons = 0;
  #best: Change | undefined;
  #bestValue = -Infinity;

  constructor(board: Board, maySwap: boolean) {
    this.#board = board;
    this.#maySwap = maySwap;
    this.#nodes = board.nodes.filter(({ isServing }) => isServing);
    const count = this.#nodes.length;
    this.#mean = {
      size: this.#nodes.reduce((sum, { size }) => sum + size, 0) / count,
      load: this.#nodes.reduce((sum, { load }) => sum + load, 0) / count,
    };
    this.#nodes.sort(compareNodes);
  }

  nodesBySize(): readonly BoardNode[] {
    return this.#nodes;
  }

  /** Makes the best change for a node. Returns false if it needs none, or if none helps. */
  improve(node: BoardNode): boolean {
    if (this.#comparisons > limits.comparisonsMax) return false;
    const { size, load } = this.#usageOf(node);
    const { busyRatio, idleRatio } = limits;
    const isBusy = size > busyRatio || load > busyRatio;
    this.#wanted = isBusy
      ? { size: size > busyRatio, load: load > busyRatio }
      : { size: size < idleRatio, load: load < idleRatio };
    if (!this.#wanted.size && !this.#wanted.load) return false;
    // New leaders cost nothing. Data moves only if they don't help.
    if (this.#wanted.load) {
      this.#compareLeaders(node, isBusy);
      if (this.#applyBest()) return true;
    }
    if (!isBusy) {
      this.#compareMovesTo(node);
      return this.#applyBest();
    }
    this.#compareMovesFrom(node);
    if (this.#applyBest()) return true;
    this.#compareSwaps(node);
    return this.#applyBest();
  }

  #compareLeaders(node: BoardNode, isBusy: boolean): void {
    for (const shard of node.copies) {
      const leader = shard.holders[0];
      if (leader === undefined || isBusy !== (leader === node)) continue;
      if (!shard.mayMove || !leader.isServing) continue;
      for (const to of isBusy ? shard.holders : [node]) {
        if (to === leader || !to.isServing) continue;
        const { load } = shard;
        const value = this.#valueOf({ from: leader, to, size: 0, load, copied: 0 });
        if (value <= this.#bestValue) continue;
        this.#best = { shard, from: leader, to };
        this.#bestValue = value;
      }
    }
  }

  #compareMovesFrom(from: BoardNode): void {
    for (const shard of from.copies) {
      const moved = { size: shard.size, load: loadOn(shard, from) };
      const canShareLoad = this.#canShareLoad(shard, from);
      let options = 0;
      let compared = this.#nodes.length;
      for (const to of this.#nodes) {
        if (!this.#canHelp(from, to, moved)) {
          if (canShareLoad) continue;
          // The later nodes have even more data.
          break;
        }
        if (this.#compareMove(shard, from, to)) options += 1;
        if (options < limits.optionsOfCopy) continue;
        compared = this.#nodes.indexOf(to) + 1;
        break;
      }
      this.#comparisons += compared;
    }
  }

  /** Only nodes above the mean give. To even out the others would be useless work. */
  #compareMovesTo(to: BoardNode): void {
    for (const from of this.#nodes.slice(-limits.partnersOfNode)) {
      const givesSize = this.#wanted.size && from.size > this.#mean.size;
      const givesLoad = this.#wanted.load && from.load > this.#mean.load;
      if (!givesSize && !givesLoad) continue;
      this.#comparisons += from.copies.length;
      for (const shard of from.copies) {
        const moved = { size: shard.size, load: loadOn(shard, from) };
        if (this.#canHelp(from, to, moved)) this.#compareMove(shard, from, to);
      }
    }
  }

  /** For nodes whose shards are too large to move one of them alone. */
  #compareSwaps(from: BoardNode): void {
    if (!this.#maySwap || this.#board.copiesLeft < 2) return;
    const useful = from.copies.filter(
      (shard) => this.#wanted.size || this.#canShareLoad(shard, from),
    );
    for (const to of this.#nodes.slice(0, limits.partnersOfNode)) {
      this.#comparisons += from.copies.length * to.copies.length;
      for (const shard of useful) {
        for (const back of to.copies) {
          const size = shard.size - back.size;
          const load = loadOn(shard, from) - loadOn(back, to);
          if (!this.#canHelp(from, to, { size, load })) continue;
          this.#compareSwap({ shard, from, to, back }, { size, load });
        }
      }
    }
  }

  /** Returns false if the move is impossible or useless. */
  #compareMove(shard: BoardShard, from: BoardNode, to: BoardNode): boolean {
    const { size } = shard;
    const load = loadOn(shard, from);
    const copied = shard.spare.includes(to) ? 0 : size;
    if (copied > 0 && this.#board.copiesLeft < 1) return false;
    const value = this.#valueOf({ from, to, size, load, copied });
    // Most moves are worse than the best one, and need no further check.
    if (value <= this.#bestValue) return value > -Infinity;
    if (!this.#canMove(shard, from, to) || !hasRoom(shard, to)) return false;
    this.#best = { shard, from, to };
    this.#bestValue = value;
    return true;
  }

  #compareSwap(change: Required<Change>, { size, load }: Usage): void {
    const { shard, from, to, back } = change;
    const value = this.#valueOf({ from, to, size, load, copied: shard.size + back.size });
    if (value <= this.#bestValue) return;
    if (!this.#canMove(shard, from, to) || !this.#canMove(back, to, from)) return;
    if (!canSwap(change)) return;
    this.#best = change;
    this.#bestValue = value;
  }

  /** A shard with all the load of its node would make any other node at least as busy. */
  #canShareLoad(shard: BoardShard, from: BoardNode): boolean {
    const load = loadOn(shard, from);
    return this.#wanted.load && load > 0 && load < from.load;
  }

  /** A quick check, because most pairs of nodes fail it. */
  #canHelp(from: BoardNode, to: BoardNode, { size, load }: Usage): boolean {
    return (
      (this.#wanted.size && size > 0 && to.size + size < from.size) ||
      (this.#wanted.load && load > 0 && to.load + load < from.load)
    );
  }

  #canMove(shard: BoardShard, from: BoardNode, to: BoardNode): boolean {
    if (!shard.mayMove || shard.holders.includes(to)) return false;
    const crowding = this.#board.crowding(shard, to, from);
    return crowding < Infinity && crowding <= this.#board.crowding(shard, from);
  }

  /** Returns -Infinity if the transfer gains too little. */
  #valueOf(transfer: Transfer): number {
    return transferValue(transfer, { mean: this.#mean, wanted: this.#wanted });
  }

  #applyBest(): boolean {
    const best = this.#best;
    this.#best = undefined;
    this.#bestValue = -Infinity;
    if (best === undefined) return false;
    const { shard, from, to, back } = best;
    if (shard.holders.includes(to)) {
      this.#board.lead(shard, to);
    } else {
      this.#board.move(shard, from, to);
    }
    this.#board.recordChange(shard, 'Balance');
    if (back !== undefined) {
      this.#board.move(back, to, from);
      this.#board.recordChange(back, 'Balance');
    }
    reorderNodes(this.#nodes, [from, to]);
    return true;
  }

  #usageOf({ size, load }: BoardNode): Usage {
    return { size: size / this.#mean.size, load: load / this.#mean.load };
  }
}

/** Only the leader has the load of a shard. */
function loadOn(shard: BoardShard, node: BoardNode): number {
  return shard.holders[0] === node ? shard.load : 0;
}

function compareNodes(left: BoardNode, right: BoardNode): number {
  return left.size - right.size || left.load - right.load || left.index - right.index;
}

/** Restores the order after some nodes have changed. That is much faster than sorting all nodes. */
function reorderNodes(nodes: BoardNode[], changed: readonly BoardNode[]): void {
  for (const node of changed) nodes.splice(nodes.indexOf(node), 1);
  for (const node of changed) {
    let low = 0;
    let high = nodes.length;
    while (low < high) {
      const middle = (low + high) >> 1;
      if (compareNodes(nodes[middle] ?? node, node) < 0) low = middle + 1;
      else high = middle;
    }
    nodes.splice(low, 0, node);
  }
}

/** Both nodes need room for the new copy beside the old one, because half a swap is no gain. */
function canSwap({ shard, from, to, back }: Required<Change>): boolean {
  return hasRoom(shard, to) && hasRoom(back, from);
}
