/**
 * A batch at its leader: keep it, send it, count acknowledgements, commit it
 * (rules: commit-by-majority, take-over-trusts-pending).
 *
 * One batch is in flight at a time. It commits when every member of `maximal` has acknowledged it
 * in this epoch, and when enough copies are certainly in sync. Until then the leader keeps it and
 * never drops it. A new leader first replicates inherited entries to all of `maximal`. Inherited entries and
 * splits commit regardless of `minInSyncReplicas`. Nothing commits while the Lease can list eligible replicas.
 */

import { assert } from './assert.ts';
import { delayCommit } from './commit-pace.ts';
import {
  emit,
  type InSyncSets,
  isBroken,
  type Leadership,
  type Progress,
  promiseMs,
  type State,
  send,
  type Target,
} from './core-state.ts';
import { type Incarnation, nodeOf } from './identity.ts';
import {
  commitSet,
  enoughInSync,
  inSyncSets,
  mayBeHolder,
  mustWaitForEligible,
} from './in-sync.ts';
import type { Input } from './inputs-and-effects.ts';
import { limits } from './limits.ts';
import { type LogEntry, samePosition } from './position.ts';
import type { Log } from './replica-log.ts';
import type { MessageBody } from './replica-messages.ts';
import {
  dropRefusedCut,
  handleSnapshotProgress,
  notBegun,
  releaseCopy,
  restartBlockedCatchUp,
  sendSnapshot,
} from './snapshot-sender.ts';
import { emitApplied } from './split.ts';
import { splitOf } from './split-entry.ts';
import { storeEntries } from './stored-copy.ts';

export type Acknowledgement = Extract<MessageBody, { kind: 'acknowledgement' }>;

/** Whether the shell may fill the hidden side, because the log will take the batch. */
export const mayWrite = (state: State, leadership: Leadership): boolean =>
  leadership.handOver === undefined &&
  leadership.split === undefined &&
  mayAppendBatch(state, leadership);

const mayAppendBatch = (state: State, leadership: Leadership): boolean =>
  !mayLeaseNameOther(state) && enoughInSync(state) && !hasInherited(state, leadership);

/** Whether a compare-and-set that can be stored names another leader. */
export const mayLeaseNameOther = (state: State): boolean => inSyncSets(state).mayNameOtherLeader;

export const hasInherited = ({ log }: State, { inheritedTo }: Leadership): boolean =>
  log.applied.sequence < inheritedTo;

/**
 * Adds a batch to the log. A batch that was executed before a hand-over began is accepted until the
 * Lease is given away.
 */
export function appendBatch(
  state: State,
  { epoch: executedIn, entries, noRoom }: Extract<Input, { kind: 'write' }>,
): void {
  const { leadership, log } = state;
  if (noRoom || leadership?.epoch !== executedIn || !mayAppendBatch(state, leadership)) {
    emit(state, { kind: 'roll-back', taken: false });
    return;
  }
  assert(
    leadership.batchEnd === undefined,
    'the shell passed a batch while another one is in flight',
  );
  const { epoch } = leadership;
  leadership.batchStart = log.last.sequence;
  for (const { sequence, content, checksum } of entries) {
    log.append({ epoch, sequence, content, checksum });
  }
  if (state.options.hasVolume) storeEntries(state, log.pending);
  leadership.batchEnd = log.last.sequence;
}

/**
 * Records the acknowledgement of a follower. It counts only in its own epoch and from a known
 * replica.
 */
export function handleAcknowledgement(state: State, epoch: number, body: Acknowledgement): void {
  const { leadership } = state;
  if (leadership === undefined || epoch !== leadership.epoch) return;
  const { incarnation } = body;
  const progress = leadership.progress.get(incarnation);
  if (progress !== undefined) updateProgress(state, progress, body);
}

function updateProgress(state: State, progress: Progress, body: Acknowledgement): void {
  const { log, nowMs } = state;
  progress.lastMessageAtMs = nowMs;
  progress.resends = 0;
  if (progress.timedTo !== undefined && body.held.sequence >= progress.timedTo) {
    progress.roundTripMs = nowMs - progress.sentAtMs;
    progress.timedTo = undefined;
  }
  if (body.snapshot !== undefined) progress.appliedInSnapshot = body.applied.sequence;
  if (body.problem === 'out-of-memory') {
    // A member without memory stays in the set, and the batch in flight waits for it. To remove it
    // would cost the shard a healthy copy.
    const wait = Math.min(limits.resendPromises * 2 ** progress.outOfMemoryAnswers, 1);
    progress.outOfMemoryAnswers = Math.min(progress.outOfMemoryAnswers + 1, 30);
    progress.resendAtMs = nowMs + promiseMs(state) * wait;
    if (dropRefusedCut(progress, body.snapshot?.refused, progress.resendAtMs)) {
      state.needsAllRules = true;
    }
    restartBlockedCatchUp(state, progress, body);
    return;
  }
  progress.outOfMemoryAnswers = 0;
  const isForgotten = body.snapshot !== undefined && progress.lastSnapshotNumber === undefined;
  if (isForgotten && !isBroken(state, 'snapshot-forgotten')) {
    state.needsAllRules = true;
    progress.snapshot ??= notBegun;
    return;
  }
  if (body.problem !== undefined) {
    state.needsAllRules = true;
    handleSnapshotProgress(state, progress, body);
    return;
  }
  if (body.snapshot?.number !== progress.lastSnapshotNumber) return;
  const held = isBroken(state, 'ack-without-sequence') ? log.last : body.held;
  // All rules are needed if this can make the replica a member, or if it shows a problem of a
  // member.
  if (!progress.isMember || progress.held === undefined || progress.snapshot !== undefined) {
    state.needsAllRules = true;
  }
  progress.snapshot = undefined;
  if (progress.held === undefined || held.sequence > progress.held) {
    progress.held = held.sequence;
    progress.sendAfter = held;
    progress.sentTo = Math.max(progress.sentTo, held.sequence);
  }
  progress.applied = Math.max(progress.applied, body.applied.sequence);
}

/** Commits the pending entries if all required replicas hold them. */
export function commitPending(state: State): void {
  const { leadership, log } = state;
  if (leadership === undefined || !log.hasPending) return;
  if (state.unstored > 0 && !mayCommitUnstored(state, leadership)) return;
  const { sequence } = log.last;
  const own = sequence > leadership.inheritedTo;
  if (!isHeldByAll(state, leadership, sequence)) return;
  // A new replica can't join while a split is pending, so the split could wait forever.
  const needsMinimum = own && leadership.split?.isAppended !== true;
  if (needsMinimum && !enoughInSync(state) && !isBroken(state, 'minimum-at-start-only')) return;
  if (mustWaitForEligible(state)) return;
  const isAwaited = leadership.handOver !== undefined || leadership.split !== undefined;
  const hasOutsider = leadership.targets.some(({ progress }) => !progress.isMember);
  if (hasOutsider && own && !isAwaited && delayCommit(state, leadership)) return;
  const entries = log.apply(sequence, state.needsEntries || hasOutsider);
  leadership.batchEnd = undefined;
  leadership.commitDueMs = undefined;
  if (!own || isAwaited) state.needsAllRules = true;
  if (leadership.almostAlone && !leadership.alone) state.needsAllRules = true;
  if (own && !isSplit(entries)) emit(state, { kind: 'commit', sequence });
  else emitApplied(state, entries);
  leadership.commitMessageDueMs ??= commitMessageDueMs(state.nowMs);
}

/**
 * The last member serves reads although its disk can't store its empty entry. That entry only replaces
 * the entries of other members, and their copies can no longer continue (rule: commit-unstored).
 */
function mayCommitUnstored(state: State, leadership: Leadership): boolean {
  if (isBroken(state, 'commit-unstored')) return true;
  const lacksOnlyEmptyEntry = leadership.isStored && hasInherited(state, leadership);
  return state.isDiskFailing && lacksOnlyEmptyEntry && inSyncSets(state).maximal.size === 1;
}

/** A split is alone in its batch, and the engine has gathered nothing for it. */
const isSplit = ([first]: readonly LogEntry[]): boolean =>
  first !== undefined && splitOf(first.content) !== undefined;

/**
 * All shards of a node use the same times, so that their messages share a frame. The wait is at
 * least half of the longest one.
 */
function commitMessageDueMs(nowMs: number): number {
  const stepMs = limits.commitHeldMs / 2;
  return (Math.floor(nowMs / stepMs) + 2) * stepMs;
}

/**
 * Sends the commit index to followers that hold the last batch, unless the next batch has already
 * done so or still can. A hand-over does not wait: its successor would have to replicate entries
 * again if it didn't know that they are committed.
 */
function sendCommitIndex(state: State, leadership: Leadership, dueMs: number): void {
  const isDue = state.nowMs >= dueMs || leadership.handOver !== undefined;
  const committed = state.log.applied.sequence;
  let waiting = false;
  for (const { to, progress } of leadership.targets) {
    if (progress.held !== committed || progress.commitIndexSent >= committed) continue;
    waiting = true;
    if (!isDue) break;
    progress.commitIndexSent = committed;
    send(state, to, leadership, { kind: 'commit', committed });
  }
  if (isDue || !waiting) leadership.commitMessageDueMs = undefined;
}

function isHeldByAll(state: State, leadership: Leadership, sequence: number): boolean {
  if (state.options.replication.broken !== undefined) {
    return isHeldUnderBrokenRules(state, leadership, sequence);
  }
  const sets = inSyncSets(state);
  for (const member of otherMembers(state, leadership, sets)) {
    if (member?.held === undefined || member.held < sequence) return false;
  }
  return sets.maximal.size > 0;
}

/**
 * The known progress of all others that can be in the in-sync set. Cached, because every
 * acknowledgement needs it.
 */
function otherMembers(
  { options }: State,
  leadership: Leadership,
  of: InSyncSets,
): readonly (Progress | undefined)[] {
  if (leadership.members?.of !== of) {
    const others = [...of.maximal].filter((member) => member !== options.self);
    leadership.members = { of, progress: others.map((one) => leadership.progress.get(one)) };
  }
  return leadership.members.progress;
}

function isHeldUnderBrokenRules(state: State, { progress }: Leadership, sequence: number): boolean {
  const needed = commitSet(state);
  let holding = 0;
  for (const member of needed) {
    const held = member === state.options.self ? sequence : progress.get(member)?.held;
    if (held !== undefined && held >= sequence) holding++;
  }
  if (isBroken(state, 'commit-by-majority')) return holding * 2 > needed.size;
  return holding === needed.size;
}

/**
 * Sends each replica the entries that it lacks, and repeats messages without an acknowledgement.
 */
export function replicateEntries(state: State): void {
  const { leadership } = state;
  if (leadership === undefined) return;
  let before: EntriesBody | undefined;
  const { nowMs, log } = state;
  for (const { to, progress } of leadership.targets) {
    if (nowMs < progress.resendAtMs && isUpToDate(log, progress)) continue;
    if (!isBehind(state, progress)) continue;
    const reached = progress.sendAfter === undefined || log.hasEntriesAfter(progress.sendAfter);
    // Cuts and entries have separate timers, because a cut is large and entries come with every
    // batch.
    if (nowMs >= (progress.snapshot?.resendAtMs ?? (reached ? Number.POSITIVE_INFINITY : nowMs))) {
      sendSnapshot(state, { to, progress, leadership, member: mayBeHolder(state, to) });
    }
    if (!reached || (nowMs < progress.resendAtMs && !hasUnsentEntries(state, progress))) continue;
    if (hasUnsentEntries(state, progress)) progress.timedTo = undefined;
    progress.resendAtMs = nextResendAtMs(state, progress);
    before = sendEntries(state, leadership, { to, progress, before });
  }
  if (leadership.commitMessageDueMs !== undefined) {
    sendCommitIndex(state, leadership, leadership.commitMessageDueMs);
  }
}

/**
 * Doubles the wait each time, until the replica acknowledges something. A connection loses no
 * message, so the first copy is nearly always still on its way to a busy replica. Every further
 * copy would keep that replica busy for longer.
 */
function nextResendAtMs(state: State, progress: Progress): number {
  if (hasUnsentEntries(state, progress)) progress.resends = 0;
  const { resendPromises, resendPromisesMost } = limits;
  const promises = Math.min(resendPromises * 2 ** progress.resends, resendPromisesMost);
  progress.resends++;
  return state.nowMs + promiseMs(state) * promises;
}

type EntriesBody = Extract<MessageBody, { kind: 'entries' }>;

/** Replicas with the same progress get the same object, so that the shell can encode it once. */
function sendEntries(
  state: State,
  leadership: Leadership,
  given: Target & { readonly before: EntriesBody | undefined },
): EntriesBody {
  const { log } = state;
  const { to, progress, before } = given;
  const previous = progress.sendAfter ?? log.applied;
  const committed = log.applied.sequence;
  const body =
    before !== undefined && samePosition(before.previous, previous)
      ? before
      : ({ kind: 'entries', previous, entries: log.entriesAfter(previous), committed } as const);
  const sentTo = previous.sequence + body.entries.length;
  // A repeated message can have new entries, too. One message at a time measures the round trip.
  if (progress.timedTo === undefined && sentTo > progress.sentTo) {
    progress.timedTo = sentTo;
    progress.sentAtMs = state.nowMs;
  }
  progress.sentTo = sentTo;
  progress.commitIndexSent = committed;
  send(state, to, leadership, body);
  return body;
}

/** Whether this replica lacks anything, as far as is known. */
export function isBehind({ log }: State, progress: Progress): boolean {
  if (progress.held === undefined || progress.snapshot !== undefined) return true;
  return progress.held < log.last.sequence || progress.applied < log.applied.sequence;
}

/** The normal case: the replica holds the whole log, and no message to it is in flight. */
const isUpToDate = (log: Log, { sendAfter, snapshot }: Progress): boolean =>
  sendAfter !== undefined && snapshot === undefined && samePosition(sendAfter, log.last);

/**
 * Whether there are new entries to send and none in flight. Each replica gets one message at a
 * time.
 */
function hasUnsentEntries({ log }: State, { sendAfter, sentTo }: Progress): boolean {
  if (sentTo < 0) return true;
  return sendAfter !== undefined && sentTo <= sendAfter.sequence && sentTo < log.last.sequence;
}

/**
 * Determines which replicas the leader keeps up to date. Called after every change of more than the
 * log.
 */
export function updateTargets(state: State): void {
  const { leadership } = state;
  if (leadership === undefined) return;
  leadership.members = undefined;
  const wanted = chooseTargets(state, leadership);
  const { maximal } = inSyncSets(state);
  const targets: Target[] = [];
  for (const [to, progress] of leadership.progress) {
    progress.isMember = maximal.has(to);
    if (progress.isMember) progress.lagAtCommit = undefined;
    if (!isConnected(state, to)) continue;
    if (wanted.has(to)) {
      progress.isReleased = false;
      targets.push({ to, progress });
    } else releaseCopy(state, leadership, { to, progress });
  }
  // A planned shard has no data yet. Its members only give promises.
  leadership.targets = state.hasSlots ? targets : [];
}

/** The nodes of the assignment, and all that can be members or eligible. */
function chooseTargets(state: State, leadership: Leadership): Set<Incarnation> {
  const { tracker, options, peers, nowMs } = state;
  const { maximal, eligible } = inSyncSets(state);
  const targets = maximal.union(eligible);
  for (const node of tracker.lastKnown?.assignment ?? []) {
    const peer = peers.get(node);
    if (peer !== undefined) targets.add(peer.incarnation);
  }
  targets.delete(options.self);
  for (const one of targets) {
    if (leadership.progress.has(one)) continue;
    const earlier = isBroken(state, 'ack-without-incarnation')
      ? [...leadership.progress].find(([other]) => nodeOf(other) === nodeOf(one))?.[1]
      : undefined;
    leadership.progress.set(one, {
      isMember: false,
      held: earlier?.held,
      applied: 0,
      appliedInSnapshot: 0,
      lagAtCommit: undefined,
      unpacedUntilMs: nowMs,
      commitIndexSent: 0,
      sendAfter: undefined,
      sentTo: -1,
      timedTo: undefined,
      sentAtMs: nowMs,
      roundTripMs: 0,
      resendAtMs: nowMs,
      resends: 0,
      lastMessageAtMs: nowMs,
      promisedUntilMs: 0,
      outOfMemoryAnswers: 0,
      snapshot: undefined,
      lastSnapshotNumber: undefined,
      isReleased: false,
    });
  }
  // The progress of a replica stays valid as long as its process lives, even if it leaves the
  // assignment for a while.
  for (const one of leadership.progress.keys()) {
    const newest = peers.get(nodeOf(one))?.incarnation;
    if (!targets.has(one) && newest !== one) leadership.progress.delete(one);
  }
  return targets;
}

export const isConnected = ({ peers }: State, to: Incarnation): boolean => {
  const peer = peers.get(nodeOf(to));
  return peer?.incarnation === to && peer.state === 'up';
};
