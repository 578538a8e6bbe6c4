/**
 * The addresses to which this node redirects clients of shards that other nodes lead.
 *
 * The thread that publishes the leadership also sets the redirects, before it sends clients away.
 * The topology comes from another thread, so it can be older or newer.
 */

import type { Engine } from '../engine/types.ts';
import type { NodeAddresses } from '../runtime/topology.ts';

export class Redirects {
  readonly #engine: Pick<Engine, 'setRedirect'>;
  /** The leading node by shard. */
  readonly #leaders: (string | undefined)[] = [];
  /** The last address that the engine got, by shard. */
  readonly #lastSent: (string | undefined)[] = [];
  /** Shards whose leader was set before their core knew the Lease. */
  readonly #early = new Set<number>();
  #addresses: ReadonlyMap<string, NodeAddresses> = new Map();

  constructor(engine: Pick<Engine, 'setRedirect'>) {
    this.#engine = engine;
  }

  leader(shard: number): string | undefined {
    return this.#leaders[shard];
  }

  /** Undefined: no other leader is known. */
  setLeader(shard: number, node: string | undefined): void {
    this.#early.delete(shard);
    this.#leaders[shard] = node;
    this.#updateRedirect(shard);
  }

  /** Like `setLeader`, while the core of the shard has no Lease yet, or only that of its plan. */
  setEarlyLeader(shard: number, node: string | undefined): void {
    this.setLeader(shard, node);
    this.#early.add(shard);
  }

  /** Called when the core has the Lease. Removes the early leader, unless the core has replaced it. */
  dropEarlyLeader(shard: number): void {
    if (this.#early.has(shard)) this.setLeader(shard, undefined);
  }

  setAddresses(addresses: ReadonlyMap<string, NodeAddresses>): void {
    this.#addresses = addresses;
    for (const shard of this.#leaders.keys()) this.#updateRedirect(shard);
  }

  #updateRedirect(shard: number): void {
    const node = this.#leaders[shard];
    const resp = node === undefined ? undefined : this.#addresses.get(node)?.resp;
    const address = resp === undefined ? undefined : `${resp.host}:${resp.port}`;
    if (address === this.#lastSent[shard]) return;
    this.#lastSent[shard] = address;
    this.#engine.setRedirect(shard, address);
  }
}
