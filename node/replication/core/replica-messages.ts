/**
 * The messages between replicas, as plain data. They correspond one to one to
 * `proto/rdb/v1/peer.proto`.
 *
 * The shell adds the parts of the transport: the number of the shard, clocks, free bytes. It
 * refuses other clusters and formats in the handshake. The sender is passed beside the message,
 * because the connection proves it.
 */

import type { Epoch, Generation, Incarnation } from './identity.ts';
import type { ShardLease } from './lease.ts';
import type { LogEntry, Position } from './position.ts';
import type { AppliedSplit } from './split-entry.ts';

/**
 * `rdb.v1.ShardMessage`. `epoch` is that of the sender. The entries in the message can come from
 * earlier epochs.
 */
export interface ShardMessage {
  readonly generation: Generation;
  readonly epoch: Epoch;
  readonly body: MessageBody;
}

export type MessageBody =
  /**
   * From the leader: entries that follow `previous`. All entries up to `committed` are committed.
   */
  | {
      readonly kind: 'entries';
      readonly previous: Position;
      readonly entries: readonly LogEntry[];
      readonly committed: number;
    }
  /**
   * From a follower: its log equals the leader's log up to `held`. `gap`: the follower lacks
   * earlier entries. `out-of-memory`: it didn't accept the last entries, and `held` does not
   * include them.
   */
  | {
      readonly kind: 'acknowledgement';
      readonly incarnation: Incarnation;
      readonly held: Position;
      readonly applied: Position;
      readonly problem?: 'gap' | 'out-of-memory';
      /**
       * The snapshot that the follower receives, and the last cut that it installed. `refused` is a
       * cut that it could not install; the leader takes that part again.
       */
      readonly snapshot?: SnapshotProgress;
      /** Free bytes of the sender's memory budget. The shell fills this in. */
      readonly freeBytes?: number;
    }
  | { readonly kind: 'commit'; readonly committed: number }
  /**
   * From the leader: drop your copy, a snapshot follows. A higher number cancels the previous
   * snapshot.
   */
  | {
      readonly kind: 'snapshot-begin';
      readonly snapshot: number;
      readonly from: Position;
      /** The shards that were split off from this one. The snapshot doesn't contain their keys. */
      readonly splits: readonly AppliedSplit[];
      /** No part follows, because the shard no longer needs this replica. */
      readonly isRelease?: true;
    }
  /**
   * `index` numbers the cuts in the order in which they were taken, from 1. `after` is the cut that
   * this one follows in the order of the data, or 0 for the first. `asOf` is the last entry that
   * the leader had applied when it took the cut.
   */
  | {
      readonly kind: 'snapshot-cut';
      readonly snapshot: number;
      readonly index: number;
      readonly after: number;
      readonly asOf: number;
      readonly cut: Uint8Array;
    }
  | {
      readonly kind: 'snapshot-end';
      readonly snapshot: number;
      readonly cuts: number;
      /** The committed sessions of the shard when this message was sent. */
      readonly sessions: Uint8Array;
    }
  /** From the old leader to the new one: the Lease that makes it the leader. */
  | { readonly kind: 'hand-over'; readonly lease: ShardLease }
  /** The epoch of your message is too old. */
  | { readonly kind: 'refusal' };

/** `rdb.v1.SnapshotProgress`. */
export interface SnapshotProgress {
  readonly number: number;
  readonly cuts: number;
  readonly refused?: number;
}

/** `rdb.v1.LedShard`: one shard that the node leads. With epoch 0, the node no longer leads it. */
export interface LedShard {
  readonly shard: number;
  readonly epoch: Epoch;
  readonly generation: Generation;
}

/** `rdb.v1.Heartbeat`, without its clock. */
export interface Heartbeat {
  readonly number: number;
  readonly promiseMs: number;
  readonly tableVersion: number;
  readonly led: readonly LedShard[];
  /** The `mark` of the peer's last answer. */
  readonly echoedMark?: number;
  /**
   * The commit index of each shard for which the sender held all promises when it sent this. Only
   * with `echoedMark`.
   */
  readonly committed?: readonly ShardCommit[];
}

/** `rdb.v1.ShardCommit`: when it was sent, no other leader could have committed more. */
export interface ShardCommit {
  readonly shard: number;
  readonly committed: number;
}

/** `rdb.v1.HeartbeatAnswer`. */
export interface HeartbeatAnswer {
  readonly number: number;
  readonly promiseMs: number;
  readonly tableVersion: number;
  readonly refused: readonly PromiseRefusal[];
  /**
   * Whole milliseconds of the answering node's clock. The next heartbeat returns it as
   * `echoedMark`.
   */
  readonly mark?: number;
  /** Free bytes of the sender's memory budget. The shell fills this in. */
  readonly freeBytes?: number;
  /** The whole budget, also from the shell. */
  readonly budgetBytes?: number;
}

export interface PromiseRefusal {
  readonly shard: number;
  readonly epoch: Epoch;
  readonly reason: 'epoch' | 'leader' | 'campaign' | 'generation';
}
