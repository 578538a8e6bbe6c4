/**
 * The follower's side of replication: adopt the log of the newest epoch, keep entries pending until
 * they are committed, then apply them (rule: commit-unreconciled).
 *
 * A follower accepts entries only if it holds the entry before them, with the same epoch number.
 * Then its log equals the leader's log up to the new entries: it is *reconciled* up to there in
 * this epoch. The follower applies a commit index only that far.
 */

import { unreachable } from '@r-db/proto/unreachable.ts';
import { assert } from './assert.ts';
import { believedEpoch, isOwnHandOver, judgeLeader } from './authority.ts';
import {
  emit,
  epochSeen,
  type Following,
  holdsCopy,
  isBroken,
  type MessageOrigin,
  type State,
  send,
} from './core-state.ts';
import { unknownFreshness } from './freshness.ts';
import type { Epoch, Incarnation } from './identity.ts';
import type { Input } from './inputs-and-effects.ts';
import { stepDown } from './leadership-changes.ts';
import { type CurrentLease, listHolders } from './lease.ts';
import { type LogEntry, start } from './position.ts';
import type { MessageBody } from './replica-messages.ts';
import { handleAcknowledgement } from './replicate.ts';
import { ensureCopy } from './shard-copy.ts';
import { adoptSplitsOfSnapshot, applySplitsBeforeSnapshot, emitApplied } from './split.ts';
import {
  acknowledgeWhenStored,
  continuesLoadedLog,
  forgetReleasedCopy,
  hasUnusedLoadedCopy,
  isLogUnconfirmed,
  storeEntries,
} from './stored-copy.ts';

type MessageInput = Extract<Input, { kind: 'message' }>;

export function handleMessage(state: State, received: MessageInput): void {
  const { from, message } = received;
  const { epoch, generation, body } = message;
  if (body.kind === 'hand-over') {
    if (!isOwnHandOver(state, from, body.lease)) return;
    state.tracker.observed(body.lease);
    state.needsAllRules = true;
    return;
  }
  const known = state.tracker.lastKnown;
  if (known === undefined || known.generation !== generation) return;
  if (body.kind === 'acknowledgement') {
    handleAcknowledgement(state, epoch, body);
    return;
  }
  if (body.kind === 'refusal') {
    noteEpochOfReplica(state, from, epoch);
    return;
  }
  if (epoch < epochSeen(state)) {
    if (!isBroken(state, 'old-epoch-accepted')) {
      send(state, from, { epoch: epochSeen(state), generation }, { kind: 'refusal' });
      return;
    }
  } else if (!acceptsLeader(state, known, received)) return;
  if (epoch > epochSeen(state)) noteHigherEpoch(state, epoch);
  if (state.leadership !== undefined) return;
  if (state.isShuttingDown && !holdsCopy(state, generation)) return;
  if (state.hasSlots && reportMissingCopy(state, known, received)) return;
  if (hasUnusedLoadedCopy(state)) {
    // Another replica leads this generation. The copy from the volume is dropped first.
    state.needsAllRules = true;
    return;
  }
  if (!ensureCopy(state, generation)) {
    // This node gets the copy from the parent, which has not applied the split yet.
    if (!state.hasSlots) state.earlyMessage = received;
    state.needsAllRules = true;
    return;
  }
  followLeader(state, received);
}

/**
 * A member of a new shard's set can lack a copy: it left the set of the parent before the split. An empty copy could win a campaign, so the leader must remove this replica first
 * (rule: campaign-without-copy).
 */
function reportMissingCopy(state: State, lease: CurrentLease, { from, message }: MessageInput) {
  const { self } = state.options;
  if (lease.firstSlot === undefined || state.data.kind !== 'absent') return false;
  if (!listHolders(lease).includes(self)) return false;
  const body = { kind: 'acknowledgement', incarnation: self, held: start, applied: start } as const;
  send(state, from, message, { ...body, problem: 'gap' });
  return true;
}

function acceptsLeader(state: State, lease: CurrentLease, received: MessageInput): boolean {
  const verdict = judgeLeader(state, lease, received);
  if (verdict === 'follow') return true;
  if (verdict !== 'ignore') {
    emit(state, { kind: 'accuse', peer: received.from, message: verdict.lie });
    // The Lease names this leader, so one of the two copies is wrong. Without promises from here,
    // the leader continues without this replica.
    if (received.from === lease.leader) state.distrustedEpoch = lease.epoch;
  } else {
    // The leader waits before it sends this again, and the new Lease will arrive soon.
    state.earlyMessage = received;
  }
  return false;
}

/** After a change of the Lease: handles the message again that came before it. */
export function retryEarlyMessage(state: State): void {
  const { earlyMessage } = state;
  if (earlyMessage === undefined) return;
  state.earlyMessage = undefined;
  handleMessage(state, earlyMessage);
}

/** A refusal counts only from replicas that this leader sends messages to. */
export function noteEpochOfReplica(state: State, from: Incarnation, epoch: Epoch): void {
  if (state.leadership?.progress.has(from)) noteHigherEpoch(state, epoch);
}

/** Records a higher epoch. It ends a leadership (rule: serve-after-step-down). */
export function noteHigherEpoch(state: State, received: Epoch): void {
  const { leadership } = state;
  const epoch = believedEpoch(state, received);
  if (epoch > state.highestMessageEpoch) {
    state.highestMessageEpoch = epoch;
    state.needsAllRules = true;
  }
  if (leadership !== undefined && epoch > leadership.epoch) {
    stepDown(state, leadership, 'HigherEpoch');
  }
}

function followLeader(state: State, received: MessageInput): void {
  const { from, message, noMemory } = received;
  const { epoch, generation, body } = message;
  const following = startFollowing(state, from, epoch);
  if (state.data.kind !== 'present' || !state.data.used) {
    state.data = { kind: 'present', generation, used: true };
    state.needsAllRules = true;
  }
  // The leader removes this replica from the set, and sends the message again later.
  if (state.isDiskFailing) return;
  let full = false;
  switch (body.kind) {
    case 'entries':
      full = noMemory === true && needsMemory(state, body.entries);
      mergeEntries(state, following, full ? { ...body, entries: [] } : body);
      break;
    case 'commit':
      following.committed = Math.max(following.committed, body.committed);
      applyCommitted(state, following);
      return;
    case 'snapshot-begin':
      receiveSnapshotBegin(state, following, body);
      break;
    case 'snapshot-cut':
      if (following.snapshot?.number !== body.snapshot) break;
      if (following.snapshot.cuts !== body.after) break;
      receiveCut(state, following, body, { from, message: { epoch, generation } });
      return;
    case 'snapshot-end':
      if (following.snapshot?.number === body.snapshot && following.snapshot.cuts === body.cuts) {
        // Only once: if the message comes again, the table already contains later entries.
        if (!state.complete && !isBroken(state, 'snapshot-without-sessions')) {
          emit(state, { kind: 'end-snapshot', sessions: body.sessions });
        }
        state.complete = true;
        // It has replaced the old copy on the volume.
        state.storedCopy = [];
        state.needsAllRules = true;
      }
      break;
    // `handleMessage` has handled these.
    case 'acknowledgement':
    case 'hand-over':
    case 'refusal':
      return;
    default:
      unreachable(body);
  }
  sendAcknowledgement(state, following, received, full);
}

/**
 * Entries that are newer than the cut can already be applied. Such a cut could bring back keys that
 * they removed. Within a connection the order prevents that, but not for messages that are sent
 * again.
 */
function receiveCut(
  state: State,
  following: Following,
  { index, asOf, cut }: Extract<MessageBody, { kind: 'snapshot-cut' }>,
  received: MessageOrigin,
): void {
  following.installing = { index, received };
  if (asOf < state.log.applied.sequence && !isBroken(state, 'old-cut-installed')) {
    handleCutInstalled(state, 'old');
  } else {
    state.snapshotAsOf = Math.max(state.snapshotAsOf, asOf);
    emit(state, { kind: 'install-cut', cut });
  }
}

/** The shell has installed a cut, or could not install it. */
export function handleCutInstalled(
  state: State,
  outcome: Extract<Input, { kind: 'cut-installed' }>['outcome'],
): void {
  const { following } = state;
  const { installing, snapshot } = following ?? {};
  assert(
    following !== undefined && installing !== undefined && snapshot !== undefined,
    'no cut is being installed',
  );
  const { index, received } = installing;
  following.installing = undefined;
  const isInstalled = outcome === 'installed';
  if (isInstalled) following.snapshot = { ...snapshot, cuts: index };
  const refused = isInstalled ? undefined : index;
  sendAcknowledgement(state, following, received, outcome === 'out-of-memory', refused);
}

function startFollowing(state: State, leader: Incarnation, epoch: Epoch): Following {
  const before = state.following;
  if (before !== undefined && before.epoch === epoch) return before;
  if (!state.complete) {
    // An incomplete snapshot of another leader is useless.
    state.log.reset(start);
    state.snapshotAsOf = 0;
    state.freshness = unknownFreshness();
    emit(state, { kind: 'begin-snapshot', from: start });
    state.complete = true;
  }
  const following: Following = {
    epoch,
    leader,
    reconciledTo: undefined,
    committed: 0,
    snapshot: undefined,
    installing: undefined,
  };
  state.following = following;
  state.needsAllRules = true;
  return following;
}

/** Entries that this replica already holds need no more memory. Neither do the empty entries of new leaders. */
function needsMemory({ log, options }: State, entries: readonly LogEntry[]): boolean {
  const { content, checksum } = options.emptyBatch;
  const last = entries.findLast(
    (entry) => entry.checksum !== checksum || entry.content.length !== content.length,
  );
  return last !== undefined && !log.holds(last);
}

function mergeEntries(
  state: State,
  following: Following,
  { previous, entries, committed }: Extract<MessageBody, { kind: 'entries' }>,
): void {
  const isUnconfirmed = isLogUnconfirmed(state);
  if (isUnconfirmed ? continuesLoadedLog(state, previous) : state.log.holds(previous)) {
    state.log.merge(entries);
    if (state.options.hasVolume) storeEntries(state, entries);
    const to = previous.sequence + entries.length;
    following.reconciledTo = Math.max(following.reconciledTo ?? 0, to);
    if (isUnconfirmed) state.snapshotAsOf = Math.max(committed, to);
  }
  following.committed = Math.max(following.committed, committed);
  applyCommitted(state, following);
}

function receiveSnapshotBegin(
  state: State,
  following: Following,
  { snapshot, from, splits, isRelease }: Extract<MessageBody, { kind: 'snapshot-begin' }>,
): void {
  if (following.snapshot !== undefined && following.snapshot.number >= snapshot) return;
  following.snapshot = { number: snapshot, cuts: 0 };
  applySplitsBeforeSnapshot(state, splits);
  state.complete = false;
  state.freshness = unknownFreshness();
  state.needsAllRules = true;
  state.log.reset(from);
  state.snapshotAsOf = 0;
  following.reconciledTo = from.sequence;
  emit(state, { kind: 'begin-snapshot', from });
  if (isRelease) forgetReleasedCopy(state);
  adoptSplitsOfSnapshot(state, splits);
}

function applyCommitted(state: State, { committed, reconciledTo }: Following): void {
  const { log } = state;
  const known = isBroken(state, 'commit-unreconciled') ? log.last.sequence : (reconciledTo ?? 0);
  const entries = log.apply(Math.min(committed, known));
  if (entries.length > 0) emitApplied(state, entries);
}

function sendAcknowledgement(
  state: State,
  { reconciledTo, snapshot }: Following,
  received: MessageOrigin,
  full: boolean,
  refused?: number,
): void {
  const { log, complete, options } = state;
  const { applied } = log;
  const acknowledgement = {
    kind: 'acknowledgement',
    incarnation: options.self,
    held:
      reconciledTo === undefined || reconciledTo <= applied.sequence
        ? applied
        : log.at(reconciledTo),
    applied,
  } as const;
  // The normal case.
  const good = reconciledTo !== undefined && complete;
  if (good && !full && snapshot === undefined) {
    acknowledgeWhenStored(state, received, acknowledgement);
    return;
  }
  const problem = full ? 'out-of-memory' : 'gap';
  acknowledgeWhenStored(state, received, {
    ...acknowledgement,
    ...(good && !full ? {} : { problem }),
    ...(snapshot === undefined
      ? {}
      : { snapshot: refused === undefined ? snapshot : { ...snapshot, refused } }),
  });
}
