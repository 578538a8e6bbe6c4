/** Inputs and effects of the core. They are plain data, so that a script can contain them. */

import type { RefusedReason } from '@r-db/leases/lease-store.ts';
import type { Peer } from './core-state.ts';
import type { Epoch, Generation, Incarnation } from './identity.ts';
import type { CurrentLease, LeaseEdit, ShardLease } from './lease.ts';
import type { LogEntry, Position } from './position.ts';
import type { ShardMessage } from './replica-messages.ts';
import type { CommittedSplit, ParentState, PlannedChild } from './split.ts';
import type { AppliedSplit } from './split-entry.ts';
import type { StoredName } from './stored-copy.ts';

export type Input =
  /** A watch or list returned a Lease. It can be an old state. */
  | { readonly kind: 'observed'; readonly lease: ShardLease }
  /** A watch reported that the Lease with this UID was deleted. This can be an old event, too. */
  | { readonly kind: 'deleted'; readonly uid: string }
  /**
   * A watch returned a Lease that is invalid, or that belongs to another cluster or another kind.
   */
  | { readonly kind: 'unreadable'; readonly message: string }
  /** Answers `read-lease`: the Lease that the quorum read found, or undefined if there is none. */
  | { readonly kind: 'read'; readonly request: number; readonly lease: ShardLease | undefined }
  /**
   * Answers a `read-lease` with `orAny`: a quorum read of another Lease, sent after this request,
   * was answered.
   */
  | { readonly kind: 'store-reached'; readonly request: number }
  | {
      readonly kind: 'read-failed';
      readonly request: number;
      /** The API server refused access, and will refuse it again. */
      readonly forbidden: boolean;
      readonly message: string;
    }
  /** Answers `write-lease`: the compare-and-set is stored. */
  | { readonly kind: 'won'; readonly request: number; readonly lease: ShardLease }
  /** Answers `write-lease`: the compare-and-set is not stored and can't be stored later. */
  | {
      readonly kind: 'refused';
      readonly request: number;
      readonly reason: RefusedReason;
      readonly message: string;
    }
  /** Answers `write-lease`: the compare-and-set can be stored, now or later. */
  | {
      readonly kind: 'unresolved';
      readonly request: number;
      readonly message: string;
      /** The Lease has changed since it was read. This is normal when several nodes write it. */
      readonly isConflict?: boolean;
    }
  /** The API server answers again. The core drops all backoff. */
  | { readonly kind: 'store-answers' }
  /**
   * Answers to `create-data` and `drop-data`. `isLoaded`: the copy comes from the volume. `log`: it also follows
   * a leader, and this is the end of its log.
   */
  | {
      readonly kind: 'data-created';
      readonly isLoaded?: boolean;
      readonly log?: { readonly applied: Position; readonly pending: readonly LogEntry[] };
    }
  | { readonly kind: 'data-refused'; readonly message: string }
  /** Answers `create-data` with `follows`: the engine has no copy, and the volume is unchanged. */
  | { readonly kind: 'load-failed'; readonly message: string }
  | { readonly kind: 'data-dropped' }
  /**
   * A message from a replica of this shard. `from` comes from the connection, not from the message.
   */
  | {
      readonly kind: 'message';
      readonly from: Incarnation;
      readonly message: ShardMessage;
      /** This node has no memory to apply the entries of the message. */
      readonly noMemory?: true;
    }
  /**
   * A connection to a node was opened (`up`, once for each connection) or closed. `refused`: the
   * process no longer listens.
   */
  | { readonly kind: 'peer'; readonly incarnation: Incarnation; readonly state: Peer['state'] }
  /**
   * The peer asks to be removed from the in-sync set, because it shuts down. `returns`: because its disk fails. It
   * can join again.
   */
  | { readonly kind: 'leave'; readonly incarnation: Incarnation; readonly returns?: boolean }
  /**
   * The answer to a heartbeat contains a promise for this shard. `untilMs` is a time of this node's
   * clock.
   */
  | {
      readonly kind: 'promised';
      readonly by: Incarnation;
      readonly epoch: Epoch;
      readonly untilMs: number;
    }
  | { readonly kind: 'promise-refused'; readonly by: Incarnation; readonly epoch: Epoch }
  /** The hidden side of the shard holds a batch. Its entries follow the last entry of the log. */
  | {
      readonly kind: 'write';
      /**
       * The epoch in which the shell executed the commands. They don't include the writes of later
       * leaders.
       */
      readonly epoch: Epoch;
      readonly entries: readonly Omit<LogEntry, 'epoch'>[];
      /** A member of the in-sync set has no memory for the batch, so the core rolls it back. */
      readonly noRoom?: true;
    }
  /** Answers `stop-writes`: the shell has passed all executed writes as `write`. */
  | { readonly kind: 'writes-stopped' }
  /**
   * Answers `take-cut` with the next part of the snapshot, or with its end and the table of
   * sessions. It shows the data of this moment: the shell carries out all effects before it takes
   * the cut, and passes the cut at once.
   */
  | {
      readonly kind: 'cut';
      readonly to: Incarnation;
      readonly snapshot: number;
      readonly index: number;
      readonly cut: Uint8Array | undefined;
      readonly sessions?: Uint8Array;
    }
  /** Answers `install-cut`, before any other event of the shard. */
  | {
      readonly kind: 'cut-installed';
      readonly outcome: 'installed' | 'out-of-memory' | 'old';
    }
  /**
   * The host was suspended, and its monotonic clock stopped. Times that this clock measured before
   * are no longer valid.
   */
  | { readonly kind: 'suspended' }
  /**
   * A user or the operator wants this member to lead. The core answers with the event
   * `hand-over-begun` or `hand-over-refused`, after `withinMs` at the latest.
   */
  | { readonly kind: 'hand-over'; readonly to: Incarnation; readonly withinMs?: number }
  /** The planned child of this shard has changed, or there is none. */
  | { readonly kind: 'child'; readonly child: PlannedChild | undefined }
  /** Only for a planned shard: the state of its parent on this node has changed. */
  | { readonly kind: 'parent'; readonly parent: ParentState | undefined }
  /** The Lease of a child shows that the split of this shard is committed. */
  | { readonly kind: 'split-committed'; readonly split: CommittedSplit }
  /** This node had no copy. It learned from a Lease that slots of this shard belong to another one. */
  | { readonly kind: 'slots-given'; readonly split: AppliedSplit }
  /** The parent on this node has given slots to this shard, with its copy of their data. */
  | {
      readonly kind: 'slots-received';
      readonly split: AppliedSplit;
      readonly copy: 'complete' | 'incomplete' | 'none';
    }
  /** Answers `store`: the entries are written to the volume. */
  | { readonly kind: 'stored' }
  /** The disk of this node doesn't store data now, or does so again (failing-disk.ts). */
  | { readonly kind: 'disk'; readonly isFailing: boolean }
  /** Before the first Lease: the volume holds a complete copy of an earlier incarnation. */
  | { readonly kind: 'copy-found'; readonly names: readonly StoredName[] }
  /** Time has passed: `wakeAtMs` was reached. */
  | { readonly kind: 'tick' }
  /**
   * New values for `options.replication`. The shell must pass the same promise length to
   * `PeerHeartbeats`.
   */
  | { readonly kind: 'settings'; readonly minInSync: number; readonly promiseMs: number }
  /** A backup begins or ends to read this copy. It needs every write as a log entry. */
  | { readonly kind: 'entries-needed'; readonly isNeeded: boolean }
  /** A new policy for a total loss. */
  | { readonly kind: 'policy'; readonly totalLoss: TotalLoss }
  /** SIGTERM: the core stops leading, releases what it can, and emits `stopped`. */
  | { readonly kind: 'shutdown' };

/** The content of the shard's control block. */
export type CoreServing =
  | { readonly role: 'elsewhere' }
  | { readonly role: 'starting' }
  | {
      readonly role: 'leader';
      readonly epoch: Epoch;
      readonly generation: Generation;
      /** Monotonic milliseconds; Infinity if the leader needs no promise of another replica. */
      readonly readUntilMs: number;
      readonly writable: boolean;
      /** No other copy exists or is planned. The engine commits alone, and there are no batches. */
      readonly alone: boolean;
      /**
       * Writes are refused instead of parked: for longer than writes wait, too few replicas have
       * been in sync (shortage.ts).
       */
      readonly tooFewReplicas?: true;
      /** Writes are refused for the same time, because the disk of this node stores nothing. */
      readonly isDiskFailing?: true;
    };

/**
 * The shell carries out effects in this order. `publish` must take effect before the next effect
 * begins. The shell answers `write-lease` and `read-lease` exactly once, with the number of the
 * request.
 */
export type Effect =
  | {
      readonly kind: 'write-lease';
      readonly request: number;
      readonly base: CurrentLease;
      readonly edit: LeaseEdit;
      /** Only for a campaign: the time at which it was due. */
      readonly dueMs?: number;
    }
  /**
   * Read the Lease with a quorum read. `orAny`: the core only needs proof that the API server
   * answers, so an answer about any Lease is enough.
   */
  | { readonly kind: 'read-lease'; readonly request: number; readonly orAny?: true }
  | { readonly kind: 'publish'; readonly serving: CoreServing }
  | { readonly kind: 'send'; readonly to: Incarnation; readonly message: ShardMessage }
  /**
   * The leader wants to hand over. The shell passes the gathered writes, then answers
   * `writes-stopped`.
   */
  | { readonly kind: 'stop-writes' }
  /** The batch in flight is committed up to this sequence: swap, reply, replay. */
  | { readonly kind: 'commit'; readonly sequence: number }
  /**
   * The batch is not committed: undo the hidden side. If `taken` is true, its clients get
   * OUTCOME_UNKNOWN. Otherwise no replica kept or received anything of it, and they get a retryable
   * error.
   */
  | { readonly kind: 'roll-back'; readonly taken: boolean }
  /** Entries of other leaders or inherited entries are committed. Apply them in order. */
  | { readonly kind: 'apply'; readonly entries: readonly LogEntry[] }
  /**
   * Give the upper slots of this shard to the child, with their data. Then pass `slots-received` to
   * the child. `isComplete`: whether this copy was complete.
   */
  | { readonly kind: 'split'; readonly split: AppliedSplit; readonly isComplete: boolean }
  /**
   * Empty the copy, because the parts of a snapshot follow. Entries can be applied between the
   * parts. For each key, the higher version wins.
   */
  | { readonly kind: 'begin-snapshot'; readonly from: Position }
  | { readonly kind: 'install-cut'; readonly cut: Uint8Array }
  /** The copy is complete. `sessions` is the result of `Sessions.encode` on the leader. */
  | { readonly kind: 'end-snapshot'; readonly sessions: Uint8Array }
  /**
   * Take the next part of the snapshot from the committed side. It starts where the cut with the
   * number `after` ended, or at the beginning if `after` is 0. The new cut gets the number `index`.
   */
  | ({ readonly kind: 'take-cut' } & CutOrder)
  /**
   * Create the copy: empty, or with the data of the complete copy on the volume (`loads`). Its name
   * on the volume is then this incarnation with this generation. `follows`: the leader has later entries.
   * If the copy can't be loaded, an empty one is created.
   */
  | {
      readonly kind: 'create-data';
      readonly generation: Generation;
      readonly loads?: true;
      readonly follows?: boolean;
    }
  /** No Lease needs the copy on the volume any more. */
  | { readonly kind: 'forget-copy' }
  /**
   * Only with a volume: write these entries to it. They replace stored ones with the same or a higher
   * sequence. Entries up to `applied` are committed.
   */
  | { readonly kind: 'store'; readonly entries: readonly LogEntry[]; readonly applied: number }
  /** `keepsStored`: the copy was loaded, and can be loaded again. The volume keeps it. */
  | {
      readonly kind: 'drop-data';
      readonly generation: Generation;
      readonly keepsStored?: boolean;
    }
  /**
   * A peer sent a message that can't be true. The core ignored it. The shell closes the connection
   * and reports the peer.
   */
  | { readonly kind: 'accuse'; readonly peer: Incarnation; readonly message: string }
  | { readonly kind: 'event'; readonly event: CoreEvent };

export interface CutOrder {
  readonly to: Incarnation;
  readonly snapshot: number;
  readonly after: number;
  readonly index: number;
}

/** Events for logs, metrics and observers. Safety never depends on them. */
export type CoreEvent =
  | {
      readonly kind: 'leading';
      readonly epoch: Epoch;
      readonly generation: Generation;
      readonly cause: LeadCause;
    }
  | { readonly kind: 'stepped-down'; readonly epoch: Epoch; readonly reason: StepDownReason }
  /**
   * All copies are lost. `reset`: this node has started an empty generation. `held`: a person must
   * decide.
   */
  | {
      readonly kind: 'total-loss';
      readonly generation: Generation;
      readonly action: 'reset' | 'held';
    }
  | { readonly kind: 'released'; readonly generation: Generation }
  /** The result of a `hand-over` input. The Lease shows how a hand-over ends that has begun. */
  | { readonly kind: 'hand-over-begun'; readonly to: Incarnation }
  | { readonly kind: 'hand-over-refused'; readonly to: Incarnation; readonly message: string }
  | { readonly kind: 'lease-lost'; readonly reason: LostReason; readonly epoch: Epoch }
  | { readonly kind: 'lease-found'; readonly epoch: Epoch }
  /** A Lease that the core did not follow, and the reason. */
  | { readonly kind: 'ignored'; readonly message: string }
  | { readonly kind: 'store-trouble'; readonly message: string }
  | { readonly kind: 'data-refused'; readonly message: string }
  | { readonly kind: 'load-failed'; readonly message: string }
  | { readonly kind: 'stopped' };

/**
 * The policy for a shard that has lost all copies: it starts again empty, or it waits for a person.
 */
export type TotalLoss = 'Reset' | 'Hold';
export type LeadCause = 'Free' | 'Campaign' | 'Restart' | 'Recovery' | 'TakeOver';
export type StepDownReason = 'HigherEpoch' | 'OtherLeader' | 'NewGeneration' | 'Shutdown';
export type LostReason = 'Missing' | 'OtherUid' | 'EpochWentBack' | 'RevisionWentBack';
