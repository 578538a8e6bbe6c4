/** The nodes that share a shard with this one. This node keeps a connection to each of them. */

import { type Incarnation, nodeOf } from './core/identity.ts';
import { listHolders, type ShardLease } from './core/lease.ts';

export class SharedNodes {
  readonly #self: string;
  /** By shard: the counted Lease, and the nodes that it names. */
  readonly #leases: (ShardLease | undefined)[] = [];
  readonly #nodes: (readonly string[])[] = [];
  /** Number of shared shards by node. */
  readonly #shards = new Map<string, number>();

  constructor(self: Incarnation) {
    this.#self = nodeOf(self);
  }

  get names(): readonly string[] {
    return [...this.#shards.keys()];
  }

  /** Updates the Lease of a shard. Returns whether the set of shared nodes has changed. */
  update(shard: number, lease: ShardLease | undefined): boolean {
    if (this.#leases[shard] === lease) return false;
    this.#leases[shard] = lease;
    const named = new Set(lease && [...lease.assignment, ...listHolders(lease).map(nodeOf)]);
    const nodes = named.has(this.#self) ? [...named] : [];
    let changed = false;
    for (const node of nodes) changed = this.#count(node, 1) || changed;
    for (const node of this.#nodes[shard] ?? []) changed = this.#count(node, -1) || changed;
    this.#nodes[shard] = nodes;
    return changed;
  }

  /** Returns whether the node was added to the shared nodes, or removed from them. */
  #count(node: string, more: 1 | -1): boolean {
    const shards = (this.#shards.get(node) ?? 0) + more;
    if (shards > 0) this.#shards.set(node, shards);
    else this.#shards.delete(node);
    return shards === (more === 1 ? 1 : 0);
  }
}
