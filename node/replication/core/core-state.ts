/** The state of one core. Each file with rules reads and changes it. */

import type { KnownFreshness } from './freshness.ts';
import {
  type Epoch,
  type Generation,
  type Incarnation,
  nodeOf,
  epoch as toEpoch,
} from './identity.ts';
import type { CoreEvent, CoreServing, Effect, Input, TotalLoss } from './inputs-and-effects.ts';
import type { CurrentLease, LeaseEdit } from './lease.ts';
import type { LogMemory } from './log-memory.ts';
import type { LogEntry, Position } from './position.ts';
import type { CopiedBytesOf, Log } from './replica-log.ts';
import type { MessageBody, ShardMessage } from './replica-messages.ts';
import type { Backoff } from './request-backoff.ts';
import type { BreakableRule } from './rules.ts';
import type { ParentState, PlannedChild } from './split.ts';
import type { AppliedSplit } from './split-entry.ts';
import type { StoredName } from './stored-copy.ts';
import type { LeaseTracker } from './tracker.ts';

export interface CoreOptions {
  readonly self: Incarnation;
  /**
   * Incarnations that have certainly ended: earlier containers of the same pod, which run one after
   * the other. Never put a guess here (rule: loss-assumed).
   */
  readonly gone: ReadonlySet<Incarnation>;
  /** The policy for a certain loss of the whole in-sync set. A `policy` input replaces it. */
  readonly totalLoss: TotalLoss;
  /** Seeds the random part of waits. */
  readonly seed: number;
  readonly replication: ReplicationOptions;
  /** A batch that changes nothing, in the format of the engine. A new leader appends it. */
  readonly emptyBatch: Pick<LogEntry, 'content' | 'checksum'>;
  /** Shards of the cluster. Many of them can lose their leader at the same time. The default is a few. */
  readonly shards?: number;
  /** False for a new shard until its parent gives it slots. The default is true. */
  readonly hasSlots?: boolean;
  /** This node stores its copies on a volume (stored-copy.ts). The default is false. */
  readonly hasVolume?: boolean;
  /** The volume answers `store` only after a sync (`sync: Always`). The default is false. */
  readonly syncsAlways?: boolean;
}

export interface ReplicationOptions {
  /**
   * How many copies must certainly be in sync before the leader accepts or acknowledges a write. A
   * `settings` input replaces it.
   */
  readonly minInSync: number;
  readonly promiseMs: number;
  /** The minimum that is always kept of applied entries, for followers that lag. */
  readonly logBytesMax: number;
  /** Memory that all shards of a node share. Without it, `logBytesMax` is also the maximum. */
  readonly logMemory?: LogMemory;
  readonly copiedBytesOf?: CopiedBytesOf;
  /** Only the simulation sets this. */
  readonly broken?: BreakableRule | undefined;
}

/** One leadership. It exists exactly as long as this incarnation leads in this epoch. */
export interface Leadership {
  readonly epoch: Epoch;
  readonly generation: Generation;
  readonly sinceMs: number;
  /**
   * Entries up to this sequence are the inherited ones and the leader's empty entry. They
   * commit before the leader serves anything (rule: take-over-reads-early).
   */
  readonly inheritedTo: number;
  /**
   * The state of each other replica. It starts empty, because earlier acknowledgements and promises
   * don't count.
   */
  readonly progress: Map<Incarnation, Progress>;
  /**
   * A cache: the `progress` of all others that can be in the in-sync set `of`. An undefined element
   * is a member without known progress.
   */
  members:
    | { readonly of: InSyncSets; readonly progress: readonly (Progress | undefined)[] }
    | undefined;
  /** The connected replicas that the leader keeps up to date. */
  targets: readonly Target[];
  /** No other replica has a copy or will get one: the engine commits alone (alone.ts). */
  alone: boolean;
  /** Like `alone`, but an entry can still be pending. */
  almostAlone: boolean;
  /** The volume has all entries that were pending when the leadership began. */
  isStored: boolean;
  /** The last sequence of the batch in flight; undefined if there is none. */
  batchEnd: number | undefined;
  /** The batch waits for a replica outside the set until this time at most (commit-pace.ts). */
  commitDueMs: number | undefined;
  /**
   * When the leader sends the commit index to followers that wait for it; undefined if none waits.
   */
  commitMessageDueMs: number | undefined;
  /**
   * The newest batch, in flight or committed, begins after this sequence. Only broken rules of the
   * simulation use it.
   */
  batchStart: number;
  /**
   * Since when there have been too few in-sync replicas for writes; undefined if there are enough.
   */
  tooFewReplicasSinceMs: number | undefined;
  handOver: HandOver | undefined;
  /** The split in progress. `isAppended`: the log contains its entry. */
  split: { readonly giveUpAtMs: number; readonly isAppended: boolean } | undefined;
  /** The earliest time of the next attempt to split. */
  splitNotBeforeMs: number;
  /** The next member of the in-sync set. It first must join the set of the planned child. */
  joining: Incarnation | undefined;
  handOverRequest: HandOverRequest | undefined;
  /**
   * The first node of the assignment, and since when it could lead instead. Once that is due,
   * `dueAfter` is the number of the last request sent before.
   */
  preferred:
    | { readonly to: Incarnation; readonly sinceMs: number; readonly dueAfter?: number }
    | undefined;
  /** The first node of the assignment when the leadership began. */
  readonly firstNodeAtStart: string | undefined;
  /** The leader has tried to hand over to the first node of the assignment. */
  hasTriedPreferred: boolean;
}

export interface Target {
  readonly to: Incarnation;
  readonly progress: Progress;
}

/** What the leader knows of another replica in this epoch. */
export interface Progress {
  /** Whether it can be in the in-sync set. Only an evaluation of all rules updates this. */
  isMember: boolean;
  /** It holds the log up to this sequence; undefined if unknown. */
  held: number | undefined;
  applied: number;
  /** What its last answer during a snapshot reported as applied. Only eviction uses this. */
  appliedInSnapshot: number;
  /** The entries that it lacked at the last commit, if commits wait for it (commit-pace.ts). */
  lagAtCommit: number | undefined;
  /** A commit has waited for it in vain, so none does until this time. */
  unpacedUntilMs: number;
  /** The highest commit index that was sent to it. */
  commitIndexSent: number;
  /** The next entries start after this position; undefined: start with the first pending entry. */
  sendAfter: Position | undefined;
  sentTo: number;
  /** The last sequence of the message whose round trip is being measured, and when it was sent. */
  timedTo: number | undefined;
  sentAtMs: number;
  /** How long its last acknowledgement of new entries took. */
  roundTripMs: number;
  resendAtMs: number;
  /** How often the same entries were sent since the last acknowledgement. */
  resends: number;
  /** When its last acknowledgement or promise arrived. */
  lastMessageAtMs: number;
  promisedUntilMs: number;
  /** How many answers in a row reported that it has no memory. */
  outOfMemoryAnswers: number;
  /** The snapshot that it needs; `number` is undefined until the snapshot has begun. */
  snapshot: SendingSnapshot | undefined;
  /**
   * The last snapshot that was begun for it in this epoch. The copy that it reported before no
   * longer exists.
   */
  lastSnapshotNumber: number | undefined;
  /** The shard no longer needs this replica, and the leader has asked it to drop its copy. */
  isReleased: boolean;
}

export interface SendingSnapshot {
  readonly number: number | undefined;
  /** The number of the last cut that the replica installed; 0 if none. */
  readonly cuts: number;
  /** The number of the last cut that the core requested. */
  readonly lastCutRequested: number;
  /** The shell has not answered the last `take-cut` yet. */
  readonly awaitsCut: boolean;
  /** The part that was sent and is not acknowledged yet. It is kept to send it again. */
  readonly partInFlight: MessageBody | undefined;
  /** The end of the snapshot was sent. */
  readonly endSent: boolean;
  readonly resendAtMs: number;
}

/** The leader hands the shard over to another member (rule: hand-over-outside-set). */
export interface HandOver {
  readonly to: Incarnation;
  readonly giveUpAtMs: number;
}

/**
 * A requested hand-over. It begins after the API server has answered a request with a number above
 * `after`.
 */
export interface HandOverRequest {
  readonly to: Incarnation;
  readonly after: number;
  readonly untilMs: number;
}

/**
 * The old leader keeps commands waiting for its successor, until `untilMs` at the latest. `version`
 * is that of the Lease that gave the leadership away.
 */
export interface AwaitedSuccessor {
  readonly untilMs: number;
  readonly version: string | undefined;
}

/** The state of a follower under the leader of the highest epoch that it knows. */
export interface Following {
  readonly epoch: Epoch;
  readonly leader: Incarnation;
  /**
   * The log equals the leader's log up to this sequence; undefined: not reconciled in this epoch.
   */
  reconciledTo: number | undefined;
  committed: number;
  /** The highest snapshot number of this epoch, and the last cut of it that is installed. */
  snapshot: { readonly number: number; readonly cuts: number } | undefined;
  /** The cut that the shell installs now, and the origin of its message. */
  installing: { readonly index: number; readonly received: MessageOrigin } | undefined;
}

/** The sender of a message, with the epoch and generation that it named. */
export interface MessageOrigin {
  readonly from: Incarnation;
  readonly message: Pick<ShardMessage, 'epoch' | 'generation'>;
}

/** The newest incarnation of a node that the shell knows, and the state of its connection. */
export interface Peer {
  readonly incarnation: Incarnation;
  readonly state: 'up' | 'down' | 'refused';
}

/**
 * A campaign starts at `notBeforeMs` at the earliest, and only when all given promises have run
 * out. `waitMs` is added to that. `lateWaitMs` is added to the time of the answer if the API server
 * answers later than that.
 */
export interface CampaignPlan {
  readonly notBeforeMs: number;
  readonly waitMs: number;
  readonly lateWaitMs: number;
  /**
   * The leader's process can still run. If this node got no processor time itself, the leader's
   * silence proves less.
   */
  readonly mayLeaderLive: boolean;
}

export interface CampaignRead {
  /** The number of the last request before. */
  readonly since: number;
  /** When the API server first answered. */
  answeredMs: number | undefined;
}

/** `mayNameOtherLeader`: an edit that can be stored names another leader, or none. */
export interface InSyncSets {
  readonly maximal: ReadonlySet<Incarnation>;
  readonly minimal: ReadonlySet<Incarnation>;
  /** The eligible replicas of the confirmed Lease, and of all unresolved edits. */
  readonly eligible: ReadonlySet<Incarnation>;
  readonly mayNameOtherLeader: boolean;
}

/** The shard's copy in the engine. While a copy is being dropped, a new one must not be created. */
export type Data =
  | { readonly kind: 'absent' | 'dropping' }
  /** `loads`: the shard begins again with the copy on the volume. Its clients wait. */
  | { readonly kind: 'creating'; readonly generation: Generation; readonly loads?: true }
  /**
   * `used`: this incarnation led or followed with it, so it can contain writes. `isLoaded`: it comes
   * from the volume, and this incarnation has not led with it yet.
   */
  | {
      readonly kind: 'present';
      readonly generation: Generation;
      readonly used: boolean;
      readonly isLoaded?: boolean;
    };

/**
 * A change of the Lease that a rule wants. Rules are functions of the state, and the first rule
 * that returns an intent gets the request.
 */
export interface Intent {
  readonly base: CurrentLease;
  readonly edit: LeaseEdit;
  /** The copy that must exist before the edit is sent. */
  readonly data?: Generation;
  /** The copy is loaded from the volume. Without this, it is created empty. */
  readonly loads?: true;
  /** Send the edit only after the answer to a quorum read with a higher number than this. */
  readonly confirmedAfter?: number;
  /** When the edit would have been sent if the API server had answered at once. */
  readonly dueMs?: number;
}

export interface State {
  readonly options: CoreOptions;
  readonly tracker: LeaseTracker;
  readonly reads: Backoff;
  readonly writes: Backoff;
  effects: readonly Effect[];
  nowMs: number;
  /** How often all rules were evaluated. */
  ruleEvaluations: number;
  /**
   * Set if more has changed than the log and the progress of members since the last evaluation of
   * all rules.
   */
  needsAllRules: boolean;
  /** Set if only a new promise has arrived, so that `readUntilMs` can be later. */
  promisesChanged: boolean;
  /**
   * When a rule must be evaluated again even if nothing changes. Computed by the last evaluation of
   * all rules.
   */
  rulesDueMs: number;
  /**
   * When this replica can campaign, apart from the promises that it gave; undefined if it can't.
   */
  campaignPlan: CampaignPlan | undefined;
  /**
   * A cache of the in-sync sets. `changes` is the value of `tracker.changes` for which they were
   * computed.
   */
  sets: InSyncSets & { readonly changes: number };
  totalLoss: TotalLoss;
  /** A backup reads this copy. So the engine must not commit alone (alone.ts). */
  needsEntries: boolean;
  minInSync: number;
  promiseMs: number;
  /**
   * The longer promise length from before a change of the settings. Members may still be silent for
   * that length until `untilMs`.
   */
  previousPromise: { readonly promiseMs: number; readonly untilMs: number } | undefined;
  leadership: Leadership | undefined;
  /** The number of `store` effects that the shell has not answered yet. */
  unstored: number;
  /** Element n is the acknowledgement that waits for the nth unanswered `store`, if one does. */
  readonly waitingAcknowledgements: (Effect | undefined)[];
  /** The disk of this node stores nothing now (failing-disk.ts). */
  isDiskFailing: boolean;
  /** When a leader with such a disk can give its leadership away. */
  abdicationDueMs: number;
  /**
   * The names of the complete copy on the volume, until this incarnation leads with it or replaces
   * it.
   */
  storedCopy: readonly StoredName[];
  /** That copy could not be loaded to follow a leader. It can still begin a generation. */
  hasLoadFailed: boolean;
  /** The highest epoch that this incarnation led and left. It never serves in that epoch again. */
  leftEpoch: Epoch | undefined;
  successorAwaited: AwaitedSuccessor | undefined;
  data: Data;
  serving: CoreServing;
  /**
   * The last edit that was sent. With it, this replica recognizes its own change when a watch
   * reports it.
   */
  attempt: LeaseEdit | undefined;
  /**
   * The quorum read before a campaign, which proves that the API server answers
   * (rule: campaign-without-api-server).
   */
  campaignRead: CampaignRead | undefined;
  /** When to read the Lease again if no watch has reported it. */
  recheckAtMs: number | undefined;
  /** The loss was reported for this generation. Each one is reported once. */
  lossReportedFor: Generation | undefined;
  /** The refusal to lead was reported for this version of the Lease. Each one is reported once. */
  refusalReportedFor: string | undefined;
  readonly log: Log;
  /**
   * The newest part of the snapshot from which the copy was made contains entries up to this one. Infinity: the copy
   * comes from the volume, and no leader has confirmed its log.
   */
  snapshotAsOf: number;
  /** The shards that were split off from this one, as far as this node knows. */
  splits: readonly AppliedSplit[];
  /** The planned shard that this one must split off next. */
  child: PlannedChild | undefined;
  /** Only for a planned shard: its parent on this node. */
  parent: ParentState | undefined;
  /** False while the slots of this shard belong to its parent on this node. */
  hasSlots: boolean;
  /** The epoch of the entry that split this shard off; 0 if this node doesn't know it. */
  splitEpoch: Epoch;
  /** The sequence of that entry; undefined if this node did not get the slots from a split. */
  splitSequence: number | undefined;
  freshness: KnownFreshness;
  /** Whether the copy is complete. It is not while a snapshot is being received. */
  complete: boolean;
  readonly peers: Map<string, Peer>;
  following: Following | undefined;
  /** The leader of this epoch contradicted entries that are applied here. */
  distrustedEpoch: Epoch | undefined;
  /** The last message of a leader that this replica can't follow until the Lease names it. */
  earlyMessage: Extract<Input, { kind: 'message' }> | undefined;
  /** The highest epoch in any message. */
  highestMessageEpoch: Epoch;
  /** The end of the last promise that this replica gave to any other. */
  promisesGivenUntilMs: number;
  /**
   * Milliseconds without processor time since this replica last gave a promise
   * (processor-stalls.ts).
   */
  stalledMs: number;
  /** When this replica first saw a Lease of this epoch. */
  epochSinceMs: { readonly epoch: Epoch; readonly sinceMs: number } | undefined;
  /** When this replica first saw the Lease free in this generation; undefined if it is not free. */
  freeSince: { readonly generation: Generation; readonly sinceMs: number } | undefined;
  /** Incarnations that asked to be removed from the in-sync set. True: they return when their disk works. */
  readonly leaving: Map<Incarnation, boolean>;
  /** Those of them that had left when the shutdown began, and whose nodes this replica waits for. */
  restarting: readonly Incarnation[];
  /** The number of snapshots that were begun. It numbers the next one. */
  snapshots: number;
  isShuttingDown: boolean;
  /** The known Lease when the shutdown began, and the number of the read that had confirmed it. */
  atShutdown:
    | { readonly lease: CurrentLease | undefined; readonly confirmedBy: number }
    | undefined;
  /** This replica has tried to hand over during its shutdown. */
  handOverTried: boolean;
  /** Number of `stop-writes` effects without an answer. */
  unansweredStops: number;
  /** How many answers in a row refused access (401, 403). */
  forbiddenAnswers: number;
  /** How many quorum reads in a row found no usable Lease since the shutdown began. */
  missingLeases: number;
  /** The shutdown is complete, as far as is known now. */
  stopped: boolean;
  stoppedReported: boolean;
}

export const noEffects: readonly Effect[] = [];

/**
 * Adds an effect for the shell. Nearly every step has one or two effects, and an array that grows
 * reserves room for seventeen.
 */
export function emit(state: State, effect: Effect): void {
  const { effects } = state;
  const [first] = effects;
  if (first === undefined) state.effects = [effect];
  else state.effects = effects.length === 1 ? [first, effect] : [...effects, effect];
}

export function emitEvent(state: State, event: CoreEvent): void {
  emit(state, { kind: 'event', event });
}

/** The place of this node in the assignment: 0 is the preferred one, -1 is not assigned. */
export const assignmentRank = (state: State, lease: CurrentLease): number =>
  lease.assignment.indexOf(nodeOf(state.options.self));

export const holdsCopy = (state: State, generation: Generation): boolean =>
  state.data.kind === 'present' && state.data.generation === generation;

/** Whether the simulation breaks this rule; always false in a node. */
export const isBroken = (state: State, rule: BreakableRule): boolean =>
  state.options.replication.broken === rule;

export const promiseMs = (state: State): number => state.promiseMs;

export const minInSync = (state: State): number => state.minInSync;

/** The highest epoch in any message or Lease. */
export const epochSeen = ({ highestMessageEpoch, tracker }: State): Epoch =>
  toEpoch(Math.max(highestMessageEpoch, tracker.epochSeen));

export function send(
  state: State,
  to: Incarnation,
  { epoch, generation }: { readonly epoch: Epoch; readonly generation: Generation },
  body: MessageBody,
): void {
  emit(state, { kind: 'send', to, message: { generation, epoch, body } });
}
