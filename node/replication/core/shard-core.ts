/**
 * The replica of one shard on one node, as a pure state machine. It has no clock and no I/O, and
 * draws random numbers only from its seed. The same inputs give the same effects, in a node and in
 * the simulation.
 *
 * ## Contract
 *
 * The shell is the program around the core. It calls `step(input, nowMs)` for every event, in the
 * order of the events. It carries out the effects in their order before it calls `step` again.
 * `nowMs` is monotonic. At `wakeAtMs` the shell steps with `tick`. It answers every `read-lease`
 * and `write-lease` exactly once, with the number of the request. It answers every `create-data`,
 * `drop-data` and `stop-writes` exactly once, too. If the shell can't find out whether a write was
 * stored, it answers `unresolved`, never `refused`.
 *
 * In return the core guarantees:
 *
 * 1. It leads an epoch only if the Lease named its incarnation in that epoch. Once it has left the
 *    epoch, it never leads in it again. Each epoch begins with one compare-and-set, so an epoch has
 *    at most one leader. (tracker, leadership-changes)
 * 2. It publishes the end of its leadership before every effect that could let another replica
 *    lead: before it releases the Lease, and before it drops the copy.
 * 3. It leads only with a copy of the Lease's generation that this incarnation created or received.
 *    A new incarnation never claims the data of an earlier one. It starts the next generation with
 *    an empty copy, or it waits. (total-loss, shard-copy)
 * 4. It never forgets a compare-and-set with an unknown result. Until that is resolved, the core
 *    assumes that both outcomes are possible. It sends another compare-and-set on the same version
 *    to resolve it. (tracker)
 * 5. While the API server is unavailable or the Lease is lost, a leader continues to serve and does
 *    not write the Lease. (tracker)
 * 6. It reports a Lease that contradicts itself or went back to an older state, and does not follow
 *    it. (lease, tracker)
 * 7. `commit` and `apply` contain only entries that every member of the in-sync set holds, even
 *    while the set is uncertain. Each entry comes once, in order, and is the same at every replica.
 *    (replicate, follow-leader, replica-log)
 * 8. Until `readUntilMs`, the leader has unexpired promises of all other replicas that can be in
 *    the in-sync set. (promises, reads)
 *
 * ## Duties of a shell with several copies
 *
 * - **Batches.** While the shard is `writable` and no batch is in flight, the shell executes
 *   commands on the hidden side. It passes the batch as `write`, with the epoch in which it
 *   executed the commands. Its entries are numbered from `positions.last`. The hidden side is then
 *   frozen until `commit` (swap, reply, replay) or `roll-back`. A `write` in between is a bug. If a
 *   `roll-back` has `taken` set, the outcome of the batch is unknown: another leader can commit it,
 *   and it then returns as `apply`. When a leadership ends, the shell itself rolls back writes that
 *   it has gathered but not passed yet.
 * - **Hand-over.** `stop-writes` follows the `publish` with `writable: false`. The shell passes the
 *   writes that it has already executed as `write`, as soon as no batch is in flight. Then it
 *   answers `writes-stopped`, even if the leadership has ended in the meantime. Only then does the
 *   core give the Lease away, so no client loses an executed write. An old leader publishes
 *   `starting` until its successor has announced itself, and commands wait. They are then
 *   redirected to `otherLeader`. The shell must set this redirect target before it publishes
 *   `elsewhere`. (successor)
 * - **Memory.** If this node has no memory to apply the entries of a `message`, the shell sets
 *   `noMemory`. The core does not accept these entries, and the leader sends them again. If a part
 *   of a snapshot doesn't fit, the shell doesn't install it, and the leader takes that part again.
 *   Nodes report their free bytes with each acknowledgement and each answer to a heartbeat. The
 *   leader's shell refuses writes by the lowest free memory of itself and of all `otherMembers`. It
 *   marks a batch that can't fit with `noRoom`, and the core rolls it back. A batch in flight waits
 *   for a member without memory.
 * - **Alone.** While `serving.alone` is set, no other replica has a copy or will get one soon. The
 *   engine then commits alone, without the core. Before the shell completes the `publish` of
 *   `alone: false`, it must commit everything that the engine began alone. From then on it gathers
 *   batches. On `alone: true` it commits gathered writes at once. (alone)
 * - **Settings.** `settings` applies from the next step. The shell sets `PeerHeartbeats.promiseMs`
 *   at the same time. A shorter promise applies to heartbeats that are sent from now on. Members
 *   may stay silent for the old length once more, because earlier heartbeats were sent at the old
 *   rate. Promises that were already given don't change.
 * - **Messages.** `send` names an incarnation. If it is not connected, the shell drops the message,
 *   and the core sends it again later. Messages can be lost, duplicated or late. The shell passes a
 *   `hand-over` message to the core like any other message.
 * - **Connections.** `peer` reports the newest incarnation of each node. The state `refused` means
 *   that its process has certainly ended or doesn't listen. `leave` is the request of a peer that
 *   shuts down. While this node shuts down, it sends Leave to all peers repeatedly, until the event
 *   `stopped` or the end of its grace period.
 * - **Promises.** The cores share one `LedTable`, and each connection has one `PeerHeartbeats`
 *   (heartbeats.ts). After each step, the shell writes `leading` into the table. It sends the
 *   heartbeat of `nextHeartbeat` at `dueMs`. For each row of a peer's heartbeat it calls
 *   `givePromise`, which can change `wakeAtMs`. It passes each promise and refusal of an answer as
 *   `promised` or `promise-refused`. The clock can stop while a host is suspended. After
 *   that, the shell passes `suspended` before any other input, and opens new connections. Answers
 *   to heartbeats from before the suspension give no promises.
 * - **Reads of any replica.** `nextHeartbeat` asks each core for `confirmedCommitIndex`. The shell
 *   passes each row of `freshness` of a peer's heartbeat to `recordFreshness`. `freshAsOfMs` limits
 *   the age of the data. (freshness)
 * - **Reads.** Load the leadership counter, which changes with each `publish` of another role or
 *   epoch. Read the value, compare the clock with `readUntilMs`, and load the counter again.
 * - **Sessions.** Each shard has one `Sessions` (session-table.ts). `sealEntry` creates the content
 *   of an entry. Call `commitSealed` on `commit` and `rollBackSealed` on `roll-back`. `applyEntry`
 *   returns the engine's part of an entry to apply. Call `clear` on `create-data` and
 *   `begin-snapshot`, and `replaceTable` on `end-snapshot`. Call `beginLeadership` and
 *   `dropGathered` when a leadership begins and ends.
 * - **Snapshots.** A *cut* is one part of a snapshot, of bounded size. The shell answers `take-cut`
 *   once with `cut`. After the last part, `cut` is undefined, and the answer contains the sessions
 *   of that moment. The same holds for every later `take-cut`. A cut shows the committed side
 *   exactly as the core knows it: no effect is outstanding when the shell takes it, and the core
 *   gets it before any other event of the shard. Entries can be applied between cuts, even if a cut
 *   already contains them. An effect or record that is older than the key's version in the copy
 *   changes nothing. A cut that is older than the copy is never installed, because the copy has no
 *   versions of removed keys.
 *
 * ## How it is built
 *
 * Each input changes the state (handle-input.ts). Then `applyRules` looks at the whole state and derives what follows
 * from it ("level-based"), so it doesn't matter which input changed it. The inputs of a normal
 * batch affect few rules, and only those are evaluated (advance.ts; `core.bench.ts` measures this).
 * Rules that write the Lease are functions of the state that return an `Intent`. Only one request
 * can be in flight, and the first rule with an intent gets it. Each file of this folder covers one
 * concern and begins with its rules.
 */

import { seededRandom } from '@r-db/proto/seeded-random.ts';
import { applyRules } from './advance.ts';
import {
  type CoreOptions,
  emit,
  epochSeen,
  type Leadership,
  noEffects,
  type State,
} from './core-state.ts';
import {
  confirmedCommitIndex,
  freshAsOfMs,
  recordFreshness,
  unknownFreshness,
} from './freshness.ts';
import { handleInput } from './handle-input.ts';
import type { Freshness, Refused } from './heartbeats.ts';
import { type Epoch, epoch, type Generation, type Incarnation } from './identity.ts';
import { inSyncSets, setsOf } from './in-sync.ts';
import type { CoreServing, Effect, Input } from './inputs-and-effects.ts';
import type { Cause } from './lease.ts';
import { LogMemory } from './log-memory.ts';
import { preparation } from './planned-shard.ts';
import type { LogEntry, Position } from './position.ts';
import { excuseSilence, type Stall } from './processor-stalls.ts';
import { givePromise } from './promises.ts';
import { Log, type LogRange } from './replica-log.ts';
import type { LedShard } from './replica-messages.ts';
import { type KnownReplica, knownReplicas } from './replica-statistics.ts';
import { Backoff } from './request-backoff.ts';
import type { BreakableRule } from './rules.ts';
import { listSnapshotReceivers, type SnapshotReceiver } from './snapshot-sender.ts';
import {
  type CommittedSplit,
  findCommittedSplit,
  hasSplit,
  type ParentState,
  type Preparation,
  parentState,
} from './split.ts';
import { otherLeader } from './successor.ts';
import { wakeAtMs } from './timers.ts';
import { LeaseTracker } from './tracker.ts';

export class ShardCore {
  readonly #state: State;

  constructor(options: CoreOptions) {
    const random = seededRandom(options.seed);
    const emitEffect = (effect: Effect): void => {
      emit(this.#state, effect);
    };
    this.#state = {
      options,
      effects: noEffects,
      tracker: new LeaseTracker(emitEffect, rereadCause(options)),
      reads: new Backoff(random),
      writes: new Backoff(random),
      nowMs: Number.NEGATIVE_INFINITY,
      ruleEvaluations: 0,
      needsAllRules: true,
      promisesChanged: false,
      rulesDueMs: Number.POSITIVE_INFINITY,
      campaignPlan: undefined,
      sets: { ...setsOf([], []), eligible: new Set(), mayNameOtherLeader: false, changes: -1 },
      totalLoss: options.totalLoss,
      needsEntries: false,
      minInSync: options.replication.minInSync,
      promiseMs: options.replication.promiseMs,
      previousPromise: undefined,
      leadership: undefined,
      unstored: 0,
      waitingAcknowledgements: [],
      isDiskFailing: false,
      abdicationDueMs: 0,
      storedCopy: [],
      hasLoadFailed: false,
      leftEpoch: undefined,
      successorAwaited: undefined,
      data: { kind: 'absent' },
      serving: { role: 'elsewhere' },
      attempt: undefined,
      campaignRead: undefined,
      recheckAtMs: undefined,
      lossReportedFor: undefined,
      refusalReportedFor: undefined,
      log: new Log(logMemoryOf(options.replication), options.replication.copiedBytesOf),
      snapshotAsOf: 0,
      splits: [],
      child: undefined,
      parent: undefined,
      hasSlots: options.hasSlots ?? true,
      splitEpoch: epoch(0),
      splitSequence: undefined,
      freshness: unknownFreshness(),
      complete: true,
      peers: new Map(),
      following: undefined,
      earlyMessage: undefined,
      distrustedEpoch: undefined,
      highestMessageEpoch: epoch(0),
      promisesGivenUntilMs: Number.NEGATIVE_INFINITY,
      stalledMs: 0,
      epochSinceMs: undefined,
      freeSince: undefined,
      leaving: new Map(),
      restarting: [],
      snapshots: 0,
      isShuttingDown: false,
      atShutdown: undefined,
      handOverTried: false,
      unansweredStops: 0,
      forbiddenAnswers: 0,
      missingLeases: 0,
      stopped: false,
      stoppedReported: false,
    };
  }

  /**
   * Handles one input and returns the effects that the shell must carry out now. Throws
   * InvariantError if the shell breaks the contract.
   */
  step(input: Input, nowMs: number): readonly Effect[] {
    const state = this.#state;
    if (nowMs > state.nowMs) state.nowMs = nowMs;
    handleInput(state, input);
    applyRules(state);
    const { effects } = state;
    state.effects = noEffects;
    return effects;
  }

  /** The time of the next `tick`; undefined if only other inputs can change anything. */
  get wakeAtMs(): number | undefined {
    return wakeAtMs(this.#state);
  }

  /**
   * Answers a row of a peer's heartbeat. Undefined means that the promise is given, until `untilMs`
   * of this node's clock. May be called between steps. The shell has nothing to carry out
   * afterwards.
   */
  givePromise(row: LedShard, from: Incarnation, untilMs: number): Refused | undefined {
    return givePromise(this.#state, row, { from, untilMs });
  }

  /**
   * This node got no processor time. Call this between steps, before any step with a later time. The
   * shell has nothing to carry out afterwards, because a stall only postpones decisions.
   */
  recordStall(stall: Stall): void {
    excuseSilence(this.#state, stall);
  }

  /** The leadership that this node's heartbeats must name. The shell reads it after each step. */
  get leading(): Pick<Leadership, 'epoch' | 'generation'> | undefined {
    return this.#state.leadership;
  }

  /**
   * The redirect target while this replica serves nothing; undefined if no other node is known to
   * lead.
   */
  get otherLeader(): Incarnation | undefined {
    return otherLeader(this.#state);
  }

  /** The state that the planned child of this shard on this node needs. */
  get parentState(): ParentState | undefined {
    return parentState(this.#state);
  }

  /** False while the slots of this shard belong to its parent on this node. */
  get hasSlots(): boolean {
    return this.#state.hasSlots;
  }

  /** Whether the log contains the entry that splits off this shard, even if it is pending. */
  hasSplit(child: number): boolean {
    return hasSplit(this.#state, child);
  }

  /** Only for a planned shard: how far this node has prepared it. */
  get preparation(): Preparation | undefined {
    return preparation(this.#state);
  }

  /** Whether this replica waits for the commit of a split that a Lease already proves. */
  holdsCommittedSplit(split: CommittedSplit): boolean {
    return findCommittedSplit(this.#state, split) !== undefined;
  }

  /** Whether this node has a copy, complete or not, or is dropping one. */
  get hasData(): boolean {
    const { kind } = this.#state.data;
    return kind === 'present' || kind === 'dropping';
  }

  /** Whether this node has made an empty copy to begin the shard with, and has not used it yet. */
  get hasNewCopy(): boolean {
    const { data } = this.#state;
    return data.kind === 'present' && !data.used;
  }

  /** Whether this replica lacks data that its leader has committed. Then it is outside the in-sync set. */
  isCatchingUp(committed: number): boolean {
    return !this.#state.complete || this.#state.log.last.sequence < committed;
  }

  /** Whether this replica holds entries that it has not applied yet. */
  get hasPending(): boolean {
    return this.#state.log.hasPending;
  }

  /** The entries that are not known to be committed. */
  get pending(): readonly LogEntry[] {
    return this.#state.log.pending;
  }

  /** Returns committed entries. Undefined: some are no longer kept. */
  committedIn(range: LogRange): readonly LogEntry[] | undefined {
    return this.#state.log.appliedIn(range);
  }

  /** The last applied entry and the last entry of the log. The next batch starts after `last`. */
  get positions(): { readonly applied: Position; readonly last: Position } {
    const { applied, last } = this.#state.log;
    return { applied, last };
  }

  /**
   * Counts the evaluations of all rules. While it is the same, `leading`, `otherLeader`, `known`,
   * `holding`, `stopped` and the published role are the same. Only the log, the progress of the
   * followers and `readUntilMs` can have changed.
   */
  get ruleEvaluations(): number {
    return this.#state.ruleEvaluations;
  }

  /** The content of the control block. */
  get serving(): CoreServing {
    return this.#state.serving;
  }

  /**
   * The commit index for `PeerHeartbeats.nextHeartbeat`; undefined if another leader can have
   * committed more by now.
   */
  confirmedCommitIndex(nowMs: number): number | undefined {
    return confirmedCommitIndex(this.#state, nowMs);
  }

  /** Takes a row of `PeerHeartbeats.freshness`. May be called between steps. */
  recordFreshness(freshness: Freshness): void {
    recordFreshness(this.#state, freshness);
  }

  /**
   * For reads that any replica can serve: the data contains every write that was acknowledged
   * before this time of this node's clock. Undefined if nothing is known. It never falls while the
   * copy is kept. The shell reads it after each step and each `recordFreshness`.
   */
  get freshAsOfMs(): number | undefined {
    return freshAsOfMs(this.#state);
  }

  /**
   * The other replicas as this leader knows them; empty on other nodes. For statistics only,
   * because each call computes the list again.
   */
  get replicas(): readonly KnownReplica[] {
    return knownReplicas(this.#state);
  }

  /** Whether a part of a snapshot was sent to this replica and is not acknowledged yet. */
  isCutUnderWay(to: Incarnation): boolean {
    const sending = this.#state.leadership?.progress.get(to)?.snapshot;
    return sending?.partInFlight?.kind === 'snapshot-cut';
  }

  snapshotReceivers(): Iterable<SnapshotReceiver> {
    return listSnapshotReceivers(this.#state);
  }

  /** All other incarnations that can be in the in-sync set. The batch in flight waits for them. */
  *otherMembers(): Iterable<Incarnation> {
    for (const member of inSyncSets(this.#state).maximal) {
      if (member !== this.#state.options.self) yield member;
    }
  }

  /**
   * This replica has shut down and nothing needs it. That can change while the process still runs
   * for another shard: if other nodes return, they need the data.
   */
  get stopped(): boolean {
    return this.#state.stopped;
  }

  /**
   * The Lease, and the facts that the operator asks for while the Lease is lost. Cheap, because the
   * shell reads it after each step.
   */
  get known(): Pick<LeaseTracker, 'lastKnown' | 'lost' | 'epochSeen' | 'hasUnresolved'> {
    return this.#state.tracker;
  }

  /**
   * More facts for the operator while the Lease is lost: the generation of the copy if it is
   * complete, and the highest epoch that this replica has seen.
   */
  get holding(): { readonly generation: Generation | undefined; readonly epoch: Epoch } {
    const { data, complete } = this.#state;
    const whole = data.kind === 'present' && complete;
    return { generation: whole ? data.generation : undefined, epoch: epochSeen(this.#state) };
  }
}

/** Only this shard uses the memory, unless the shell shares one. */
function logMemoryOf({ logMemory, logBytesMax }: CoreOptions['replication']): LogMemory {
  return logMemory ?? new LogMemory({ bytesMax: 0, shardBytes: logBytesMax });
}

/** Of the broken rules about reading the same version, the write that each resolves too early. */
const rereadCauses: Partial<Record<BreakableRule, Cause>> = {
  'grow-reread': 'Grow',
  'campaign-reread': 'Campaign',
  'hand-over-reread': 'HandOver',
};

function rereadCause({ replication }: CoreOptions): Cause | undefined {
  return replication.broken && rereadCauses[replication.broken];
}
