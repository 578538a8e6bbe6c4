/**
 * Sends a snapshot, part by part, to a replica that lacks entries which the log no longer has.
 *
 * The core decides when each part is due. The shell takes parts from the committed side
 * (`take-cut`) and installs them (`install-cut`). One part at a time is in flight to each replica.
 * Entries are sent at the same time, from the position at which the snapshot began. The version of
 * a record shows which of the two is newer. On a new connection the snapshot starts again, because
 * parts can be lost with the old one. A member of the in-sync set gets no snapshot, because it
 * would have to drop its copy. The leader removes it from the set first.
 */

import {
  emit,
  type Leadership,
  type Progress,
  promiseMs,
  type SendingSnapshot,
  type State,
  send,
  type Target,
} from './core-state.ts';
import type { Incarnation } from './identity.ts';
import type { Input } from './inputs-and-effects.ts';
import { limits } from './limits.ts';
import type { Position } from './position.ts';
import type { MessageBody } from './replica-messages.ts';

type SnapshotBegin = Extract<MessageBody, { kind: 'snapshot-begin' }>;

export const notBegun: SendingSnapshot = {
  number: undefined,
  cuts: 0,
  lastCutRequested: 0,
  awaitsCut: false,
  partInFlight: undefined,
  endSent: false,
  resendAtMs: Number.NEGATIVE_INFINITY,
};

/** Begins a snapshot, or sends the part in flight again. */
export function sendSnapshot(
  state: State,
  given: {
    readonly to: Incarnation;
    readonly progress: Progress;
    readonly leadership: Leadership;
    readonly member: boolean;
  },
): void {
  const { to, progress, leadership, member } = given;
  if (member) {
    // The rules for the in-sync set must remove this member first.
    if (progress.snapshot === undefined) state.needsAllRules = true;
    progress.snapshot ??= notBegun;
    return;
  }
  if (progress.snapshot?.number === undefined || progress.sendAfter === undefined) {
    startSnapshot(state, progress);
  } else if (!state.log.hasEntriesAfter(progress.sendAfter)) {
    // The log no longer has the next entries for this replica, so the snapshot starts again.
    startSnapshot(state, progress);
  }
  const { snapshot } = progress;
  if (snapshot === undefined) return;
  const resendAtMs = state.nowMs + promiseMs(state) * limits.resendCutPromises;
  const { partInFlight, awaitsCut } = snapshot;
  if (partInFlight !== undefined) send(state, to, leadership, partInFlight);
  // Sessions change with every entry. If the end must be sent again, the core requests it again.
  const endSent = partInFlight?.kind === 'snapshot-end';
  progress.snapshot = {
    ...snapshot,
    resendAtMs,
    endSent,
    partInFlight: endSent ? undefined : partInFlight,
  };
  // Requests the end again, or a part for which the replica had no memory.
  if (partInFlight === undefined && !awaitsCut) requestCut(state, to, progress);
}

/**
 * Frees the memory and the volume of a replica that is neither assigned nor a possible member. It drops its copy as
 * for a snapshot, but gets none. A later assignment begins a new snapshot, and all acknowledgements
 * of the old copy are ignored.
 */
export function releaseCopy(state: State, leadership: Leadership, { to, progress }: Target): void {
  // A replica creates its copy for the first message, even if it has no memory for the entries.
  const mayHoldCopy = progress.sentTo >= 0 || progress.sendAfter !== undefined;
  if (progress.isReleased || !mayHoldCopy) return;
  send(state, to, leadership, { ...startSnapshot(state, progress), isRelease: true });
  progress.snapshot = notBegun;
  progress.isReleased = true;
}

/** A connected replica that receives a snapshot. */
export interface SnapshotReceiver {
  readonly to: Incarnation;
  readonly snapshot: number;
  /** The number of the last part that it has installed; 0 if none. */
  readonly cuts: number;
  /** The last sequence that it has applied, and the last one of the leader. */
  readonly applied: number;
  readonly logEnd: number;
}

export function* listSnapshotReceivers({ leadership, log }: State): Iterable<SnapshotReceiver> {
  for (const { to, progress } of leadership?.targets ?? []) {
    const { snapshot, appliedInSnapshot: applied } = progress;
    if (snapshot?.number === undefined) continue;
    yield {
      to,
      snapshot: snapshot.number,
      cuts: snapshot.cuts,
      applied,
      logEnd: log.last.sequence,
    };
  }
}

/** Stores the next part from the shell. `sendSnapshot` sends it. */
export function queueCut(state: State, input: Extract<Input, { kind: 'cut' }>): void {
  const { leadership, nowMs } = state;
  const progress = leadership?.progress.get(input.to);
  const sending = progress?.snapshot;
  if (leadership === undefined || progress === undefined || sending === undefined) return;
  const { snapshot, index, cut, sessions = noBytes } = input;
  if (sending.number !== snapshot || sending.lastCutRequested !== index || !sending.awaitsCut) {
    return;
  }
  const after = sending.cuts;
  const asOf = state.log.applied.sequence;
  const partInFlight: MessageBody =
    cut === undefined
      ? { kind: 'snapshot-end', snapshot, cuts: after, sessions }
      : { kind: 'snapshot-cut', snapshot, index, after, asOf, cut };
  progress.snapshot = { ...sending, awaitsCut: false, partInFlight, resendAtMs: nowMs };
}

/**
 * Handles the answer of a replica that can't accept entries yet: it lacks earlier ones, or its
 * snapshot is incomplete.
 */
export function handleSnapshotProgress(
  state: State,
  progress: Progress,
  body: Extract<MessageBody, { kind: 'acknowledgement' }>,
): void {
  const { nowMs } = state;
  // A replica keeps the entries that it held in this epoch, unless a snapshot began since. So this
  // is an old message.
  if (progress.held !== undefined) return;
  const sending = progress.snapshot;
  if (sending?.number === undefined) {
    const known = progress.sendAfter !== undefined && sending === undefined;
    if (
      known &&
      progress.sendAfter?.sequence === body.applied.sequence &&
      canCatchUpByLog(state, body.applied)
    ) {
      return; // The leader knows this already, and the entries were sent.
    }
    progress.sendAfter = body.applied;
    if (!canCatchUpByLog(state, body.applied)) progress.snapshot ??= notBegun;
    progress.sentTo = -1;
    progress.resendAtMs = nowMs;
    return;
  }
  if (body.snapshot?.number !== sending.number) return;
  if (progress.sendAfter !== undefined && body.held.sequence > progress.sendAfter.sequence) {
    progress.sendAfter = body.held;
    progress.sentTo = Math.max(progress.sentTo, body.held.sequence);
  }
  const { cuts, refused } = body.snapshot;
  const { partInFlight, lastCutRequested } = sending;
  if (partInFlight?.kind === 'snapshot-begin') {
    progress.snapshot = { ...sending, partInFlight: undefined };
    requestCut(state, body.incarnation, progress);
  } else if (cuts > sending.cuts && cuts !== lastCutRequested) {
    // The replica has installed a part that was taken again since. The end of the old part is no
    // longer known.
    progress.snapshot = notBegun;
  } else if (
    cuts > sending.cuts ||
    (refused === lastCutRequested && partInFlight?.kind === 'snapshot-cut')
  ) {
    progress.snapshot = { ...sending, cuts, partInFlight: undefined };
    requestCut(state, body.incarnation, progress);
  }
}

/**
 * Handles a refusal for lack of memory. The part is not kept; the core requests it again later.
 * Returns false if the refusal is about another part.
 */
export function dropRefusedCut(
  progress: Progress,
  refused: number | undefined,
  againAtMs: number,
): boolean {
  const sending = progress.snapshot;
  if (sending?.partInFlight?.kind !== 'snapshot-cut' || refused !== sending.lastCutRequested) {
    return false;
  }
  progress.snapshot = { ...sending, partInFlight: undefined, resendAtMs: againAtMs };
  return true;
}

/**
 * Starts a new snapshot if a replica that catches up keeps refusing entries for lack of memory. The evictions and
 * deletions that would make room come after these entries, so they can't reach it.
 */
export function restartBlockedCatchUp(
  state: State,
  progress: Progress,
  { snapshot }: Extract<MessageBody, { kind: 'acknowledgement' }>,
): void {
  // (rule: full-member-removed)
  if (progress.isMember) return;
  if (snapshot?.number !== progress.lastSnapshotNumber) return;
  // A refused part blocks no entry. Without any part, a new start would free nothing.
  if (snapshot?.refused !== undefined || snapshot?.cuts === 0) return;
  if (progress.outOfMemoryAnswers < limits.snapshotRefusalsMax) return;
  progress.snapshot = notBegun;
  state.needsAllRules = true;
}

/**
 * Whether a replica that lacks entries after this position can get them from the log. A replica that
 * begins before a split can lack the slots of the earlier entries, so it needs a snapshot.
 */
const canCatchUpByLog = ({ log, splits }: State, after: Position): boolean =>
  log.hasEntriesAfter(after) && splits.every(({ at }) => at.sequence <= after.sequence);

const noBytes = new Uint8Array();

/** Returns the first message, which is not sent yet. */
function startSnapshot(state: State, progress: Progress): SnapshotBegin {
  const number = ++state.snapshots;
  const from = state.log.applied;
  progress.lastSnapshotNumber = number;
  progress.held = undefined;
  progress.sendAfter = from;
  progress.sentTo = from.sequence;
  const partInFlight: SnapshotBegin = {
    kind: 'snapshot-begin',
    snapshot: number,
    from,
    // A split without a position is known only from Leases. Another new shard can be the parent, and
    // the receiver can still need that shard's copy.
    splits: state.splits.filter(({ at }) => at.sequence > 0),
  };
  progress.snapshot = { ...notBegun, number, partInFlight, resendAtMs: state.nowMs };
  return partInFlight;
}

function requestCut(state: State, to: Incarnation, progress: Progress): void {
  const { snapshot } = progress;
  if (snapshot?.number === undefined) return;
  const index = snapshot.lastCutRequested + 1;
  progress.snapshot = { ...snapshot, lastCutRequested: index, awaitsCut: true };
  emit(state, { kind: 'take-cut', to, snapshot: snapshot.number, after: snapshot.cuts, index });
}
