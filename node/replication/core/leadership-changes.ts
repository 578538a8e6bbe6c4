/**
 * Begins and ends leaderships
 * (rules: take-over-trusts-pending, take-over-without-entry, serve-after-step-down).
 * Both follow the Lease, and neither sends a request to the API server.
 *
 * A leadership ends with any higher epoch, with a Lease that names another leader or none, and with
 * a newer generation. It doesn't end when the Lease is lost or the API server is unavailable. No
 * other leadership can have begun then, because an epoch begins only in the Lease.
 */

import { endAlone } from './alone.ts';
import {
  emit,
  emitEvent,
  type Following,
  holdsCopy,
  isBroken,
  type Leadership,
  type State,
} from './core-state.ts';
import { captureFreshness } from './freshness.ts';
import { awaitSuccessor, notifySuccessor, refuseHandOverRequest } from './hand-over.ts';
import type { LeadCause, StepDownReason } from './inputs-and-effects.ts';
import { type CurrentLease, isFree } from './lease.ts';
import { emitApplied } from './split.ts';
import { isReplicaExpected } from './staying.ts';
import { hasUnusedLoadedCopy, storeEntries } from './stored-copy.ts';

export function followLease(state: State): void {
  const lease = state.tracker.current;
  if (lease === undefined) return;
  if (state.leadership !== undefined) {
    const reason = stepDownReasonOf(state.leadership, lease, state);
    if (reason !== undefined) stepDown(state, state.leadership, reason);
  }
  notifySuccessor(state, lease);
  if (state.following !== undefined && isOutdated(state.following, lease)) {
    state.following = undefined;
  }
  if (state.epochSinceMs?.epoch !== lease.epoch) {
    state.epochSinceMs = { epoch: lease.epoch, sinceMs: state.nowMs };
  }
  if (!isFree(lease)) state.freeSince = undefined;
  else if (state.freeSince?.generation !== lease.generation) {
    state.freeSince = { generation: lease.generation, sinceMs: state.nowMs };
  }
  if (state.leadership === undefined && mayBeginLeadership(state, lease)) {
    beginLeadership(state, lease);
  }
}

export function stepDown(state: State, leadership: Leadership, reason: StepDownReason): void {
  refuseHandOverRequest(state, 'this node does not lead any more');
  state.leadership = undefined;
  state.following = undefined;
  state.needsAllRules = true;
  emitEvent(state, { kind: 'stepped-down', epoch: leadership.epoch, reason });
  // This must happen now: an answer to the new leader in this same step can let it commit.
  captureFreshness(state);
  state.leftEpoch = leadership.epoch;
  const hasSuccessor = reason === 'HigherEpoch';
  state.successorAwaited = hasSuccessor ? awaitSuccessor(state) : undefined;
  // The end of this step decides whether this replica really waits for a successor.
  state.serving = { role: hasSuccessor ? 'starting' : 'elsewhere' };
  emit(state, { kind: 'publish', serving: state.serving });
  if (leadership.alone) endAlone(state, leadership);
  // The batch stays in the log as pending. The next leader can have it, and commit it.
  if (leadership.batchEnd !== undefined) emit(state, { kind: 'roll-back', taken: true });
}

/**
 * Whether another replica leads: in a later epoch, or in this one, which the followed leader had
 * not won.
 */
const isOutdated = ({ epoch, leader }: Following, lease: CurrentLease): boolean =>
  lease.epoch > epoch ||
  (lease.epoch === epoch && lease.leader !== undefined && lease.leader !== leader);

function stepDownReasonOf(
  leadership: Leadership,
  lease: CurrentLease,
  state: State,
): StepDownReason | undefined {
  if (lease.generation > leadership.generation) return 'NewGeneration';
  if (lease.epoch > leadership.epoch) return 'HigherEpoch';
  if (lease.leader !== state.options.self) return 'OtherLeader';
  return undefined;
}

/** Whether the Lease names this incarnation as the leader of an epoch that it has not led yet. */
function mayBeginLeadership(state: State, lease: CurrentLease): boolean {
  if (lease.leader !== state.options.self) return false;
  // This replica became the leader during its shutdown. It leads only if another node can take
  // over.
  if (state.isShuttingDown && !isReplicaExpected(state)) return false;
  // Without slots, this node only prepares the shard, as the leader of its parent.
  if (!state.hasSlots) {
    return state.parent?.kind === 'leading' && state.parent.epoch === lease.epoch;
  }
  // Another leader has begun a later epoch, so this Lease is old.
  if (lease.epoch < state.highestMessageEpoch) return false;
  return state.leftEpoch === undefined || lease.epoch > state.leftEpoch;
}

function beginLeadership(state: State, lease: CurrentLease): void {
  if (state.hasSlots && (!holdsCopy(state, lease.generation) || !state.complete)) {
    // A new incarnation has no data. If it led, the data would be lost without notice
    // (rule: names-not-incarnations).
    if (state.refusalReportedFor !== lease.version) {
      state.refusalReportedFor = lease.version;
      state.tracker.ignore(
        `the Lease names ${state.options.self} as leader of generation ${lease.generation}, of which it holds no copy`,
      );
    }
    return;
  }
  const { log } = state;
  // The data from the volume counts as one entry, which no other replica has.
  if (hasUnusedLoadedCopy(state)) log.reset({ epoch: lease.epoch, sequence: 1 });
  state.storedCopy = [];
  if (isBroken(state, 'take-over-drops-pending')) log.dropPending();
  if (isBroken(state, 'take-over-trusts-pending')) {
    const entries = log.apply(log.last.sequence);
    if (entries.length > 0) emitApplied(state, entries);
  }
  const cause = causeOf(state, lease);
  // Members can leave the set before the volume has the empty entry, because it contains no data.
  const isStored = state.unstored === 0;
  if (state.hasSlots && (cause === 'Campaign' || cause === 'TakeOver')) {
    appendEmptyEntry(state, lease);
  }
  state.following = undefined;
  state.leadership = {
    epoch: lease.epoch,
    generation: lease.generation,
    sinceMs: state.nowMs,
    inheritedTo: log.last.sequence,
    progress: new Map(),
    members: undefined,
    targets: [],
    alone: false,
    almostAlone: false,
    isStored,
    batchEnd: undefined,
    commitMessageDueMs: undefined,
    batchStart: log.applied.sequence,
    tooFewReplicasSinceMs: undefined,
    handOver: undefined,
    split: undefined,
    splitNotBeforeMs: Number.NEGATIVE_INFINITY,
    joining: undefined,
    commitDueMs: undefined,
    handOverRequest: undefined,
    preferred: undefined,
    firstNodeAtStart: lease.assignment[0],
    hasTriedPreferred: false,
  };
  if (state.hasSlots) state.data = { kind: 'present', generation: lease.generation, used: true };
  state.campaignRead = undefined;
  state.writes.succeeded();
  emitEvent(state, { kind: 'leading', epoch: lease.epoch, generation: lease.generation, cause });
  if (cause === 'Restart') {
    emitEvent(state, { kind: 'total-loss', generation: lease.generation, action: 'reset' });
  }
}

/**
 * Another member can hold a pending entry that this leader lacks, and would commit it as a later leader.
 * The empty entry replaces it before any client learns that its writes are missing (rule: take-over-without-entry).
 */
function appendEmptyEntry(state: State, { epoch }: CurrentLease): void {
  if (isBroken(state, 'take-over-without-entry')) return;
  const { log, options } = state;
  const entry = { epoch, sequence: log.last.sequence + 1, ...options.emptyBatch };
  log.append(entry);
  if (options.hasVolume) storeEntries(state, [entry]);
}

function causeOf(state: State, lease: CurrentLease): LeadCause {
  const attempt = state.attempt;
  const ours = attempt?.epoch === lease.epoch && attempt.leader === lease.leader;
  const cause = ours ? attempt.cause : undefined;
  switch (cause) {
    case 'Free':
    case 'Campaign':
    case 'Restart':
    case 'Recovery':
      return cause;
    default:
      return 'TakeOver';
  }
}
