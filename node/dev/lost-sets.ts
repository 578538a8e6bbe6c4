/**
 * Continues shards whose whole in-sync set has ended while the supervisor runs: it chooses the best
 * stored copy, and the node of that copy loads it. On Kubernetes, the operator does this.
 *
 * A node that was the only member continues by itself.
 */

import type { Lease, LeaseAdmin } from '@r-db/leases/lease-store.ts';
import {
  endedIncarnations,
  formatShardLease,
  nodeLeaseName,
  parseNodeLease,
  parseShardLease,
  type ShardLeaseContent,
  shardLeaseName,
} from '@r-db/proto/leases.ts';
import type { ClusterShape } from './make-leases.ts';
import { recoverShard } from './recover-shard.ts';
import type { StoredCluster } from './stored-cluster.ts';

export interface LostSetsOptions {
  readonly leases: Pick<LeaseAdmin, 'update'>;
  /** Returns the present state of a Lease. */
  readonly leaseOf: (name: string) => Lease | undefined;
  readonly shape: Pick<ClusterShape, 'cluster' | 'shards'>;
  readonly stored: Pick<StoredCluster, 'readCopies'>;
  readonly onProblem: (message: string) => void;
}

interface LostShard {
  readonly shard: number;
  readonly lease: Lease;
  readonly content: ShardLeaseContent;
}

export class LostSets {
  readonly #options: LostSetsOptions;
  /** All incarnations that have certainly ended, such as `local-0/0123456789abcdef`. */
  readonly #ended = new Set<string>();
  #last: Promise<void> = Promise.resolve();

  constructor(options: LostSetsOptions) {
    this.#options = options;
  }

  /** The process of a node has ended. Call this before the next one starts. */
  handleEnd(ordinal: number): void {
    // The Lease must be read now. Later, it can name a process that lives.
    this.#noteEnded(ordinal);
    this.#last = this.#last
      .then(() => this.#recoverLostShards())
      .catch((error: Error) => this.#options.onProblem(error.message));
  }

  /** The node's Lease names its last process, and the earlier ones. */
  #noteEnded(ordinal: number): void {
    const { leaseOf, shape } = this.#options;
    const lease = leaseOf(nodeLeaseName(shape.cluster, ordinal));
    const parsed = lease && parseNodeLease(lease);
    if (!parsed?.ok || parsed.content.member === undefined) return;
    const { node, incarnation } = parsed.content.member;
    const earlier = lease === undefined ? [] : endedIncarnations(lease);
    for (const one of [incarnation, ...earlier]) this.#ended.add(`${node}/${one}`);
  }

  /** Reads the volumes only once for all shards, because that takes seconds for each gigabyte. */
  async #recoverLostShards(): Promise<void> {
    const { leases, shape, stored, onProblem } = this.#options;
    // A node can write until its end. So its volume is read after that is certain.
    const lost = Array.from(
      { length: shape.shards },
      (_, shard) => this.#findLost(shard) ?? [],
    ).flat();
    if (lost.length === 0) return;
    const copies = await stored.readCopies();
    for (const { shard, lease, content } of lost) {
      try {
        const chosen = recoverShard({ shard, content, copies, folder: 'the data folder' });
        // If a late request has changed the Lease, the next end of a process repeats this.
        await leases.update(lease, formatShardLease(chosen, 0));
      } catch (error) {
        onProblem((error as Error).message);
      }
    }
  }

  /** Returns undefined unless the shard had several members, and all of them have ended. */
  #findLost(shard: number): LostShard | undefined {
    const { leaseOf, shape } = this.#options;
    const lease = leaseOf(shardLeaseName(shape.cluster, shard));
    const parsed = lease && parseShardLease(lease);
    if (lease === undefined || !parsed?.ok) return undefined;
    const { content } = parsed;
    const isLost = content.inSync.every((one) => this.#ended.has(`${one.node}/${one.incarnation}`));
    return isLost && content.inSync.length >= 2 ? { shard, lease, content } : undefined;
  }
}
