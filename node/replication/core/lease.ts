/** The content of a shard's Lease for the core, and the changes that the core can make. */

import type { Epoch, Generation, Incarnation, Revision } from './identity.ts';

export interface ShardLease {
  /** Another UID means another object, even with the same name. */
  readonly uid: string;
  /**
   * The opaque version of the API server. Equal versions mean the same stored object. Nothing else
   * can be derived from it.
   */
  readonly version: string;
  readonly revision: Revision;
  readonly epoch: Epoch;
  readonly generation: Generation;
  readonly leader: Incarnation | undefined;
  readonly inSync: readonly Incarnation[];
  /** Former members that still hold every committed write (eligible.ts). Never empty. */
  readonly eligible?: readonly Incarnation[] | undefined;
  /** The names of nodes, preferred leader first. */
  readonly assignment: readonly string[];
  /** The first slot of a shard that was split off from another one. */
  readonly firstSlot?: number | undefined;
  /** The last slot of a shard that has split, or was split off. Only the operator changes it. */
  readonly lastSlot?: number | undefined;
  /** Only while the shard is planned: the shard that still has its slots. */
  readonly parent?: number | undefined;
  /** After the split: the epoch of the entry that split this shard off. Later leaders keep it. */
  readonly splitEpoch?: Epoch | undefined;
  /**
   * All members of the set have certainly ended, and the shard continues with the stored copy of this
   * incarnation. Every edit removes it.
   */
  readonly recoverFrom?: Incarnation | undefined;
}

declare const admitted: unique symbol;
/**
 * A Lease that the tracker accepted: it has the expected UID, and no revision, epoch or generation
 * below one that was seen. Only `LeaseTracker` creates this type. Every decision requires it, so
 * that no code can act on an unchecked answer of a watch or read.
 */
export type CurrentLease = ShardLease & { readonly [admitted]: true };

/** The reason for an edit of the Lease, for `rdb.dev/last-failover` and the metrics. */
export type Cause =
  | 'Free'
  | 'Campaign'
  | 'Restart'
  /** All members are gone, and this node continues with the copy on its volume. */
  | 'Recovery'
  /** All members are gone, and the eligible replicas return to the set. */
  | 'Reinstate'
  | 'Shrink'
  | 'Grow'
  | 'HandOver'
  | 'Shutdown'
  | 'TotalLoss'
  /** The leader of the parent takes the Lease of a planned shard. */
  | 'Prepare'
  /** Only the revision changes. */
  | 'Settle';

/** The full result of a compare-and-set. Only the operator changes the assignment. */
export interface LeaseEdit {
  readonly cause: Cause;
  readonly epoch: Epoch;
  readonly generation: Generation;
  readonly leader: Incarnation | undefined;
  readonly inSync: readonly Incarnation[];
  /** `recordEligible` adds these. Without them, the edit removes all eligible replicas. */
  readonly eligible?: readonly Incarnation[];
  /** The shard is still planned. Without this, the edit removes the parent from the Lease. */
  readonly parent?: number | undefined;
  /** Only in the edit that removes the parent. */
  readonly splitEpoch?: Epoch;
}

/** Returns an edit that changes only the revision. Winning it resolves earlier compare-and-sets. */
export function noEdit(lease: CurrentLease): LeaseEdit {
  const { epoch, generation, leader, inSync } = lease;
  return { cause: 'Settle', epoch, generation, leader, inSync };
}

/** The incarnations that must keep their copies: the members and the eligible replicas. */
export const listHolders = ({ inSync, eligible }: ShardLease): readonly Incarnation[] =>
  eligible === undefined ? inSync : [...inSync, ...eligible];

/**
 * Whether a Lease is free: nobody leads, and no incarnation holds data that an empty start would
 * lose. The data of a planned shard is in its parent.
 */
export const isFree = (lease: ShardLease): boolean =>
  lease.leader === undefined && lease.inSync.length === 0 && lease.parent === undefined;

/**
 * Explains why the content of a Lease is contradictory; undefined if it isn't. Such a Lease is
 * never followed.
 */
export function contradiction(lease: ShardLease): string | undefined {
  if (lease.generation < 1) return 'the generation is below 1';
  if (new Set(lease.inSync).size !== lease.inSync.length) {
    return 'the in-sync set names an incarnation twice';
  }
  if (lease.leader !== undefined && !lease.inSync.includes(lease.leader)) {
    return `the leader ${lease.leader} is not in the in-sync set`;
  }
  if (lease.epoch === 0 && lease.inSync.length > 0) {
    return 'there is an in-sync set at epoch 0, before the first leader';
  }
  return undefined;
}
