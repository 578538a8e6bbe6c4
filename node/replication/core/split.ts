/**
 * Splits this shard: its upper slots become a new shard, the child (rule: split-unprepared).
 *
 * The operator creates the Lease of the child with the annotation `rdb.dev/parent`. The child is
 * then *planned*. The leader of this shard prepares it: it wins the child's Lease in its own epoch,
 * with its own in-sync set, and collects promises for the child (planned-shard.ts).
 *
 * Then the leader stops writes, as before a hand-over, and appends one entry: the split. Its commit
 * is the switch. Every replica that applies the entry gives the upper slots to its copy of the
 * child. The leader already leads the child, so clients wait for one commit only.
 */

import { publish } from './control-block.ts';
import { emit, isBroken, type Leadership, promiseMs, type State } from './core-state.ts';
import type { Epoch, Generation, Incarnation } from './identity.ts';
import { enoughInSync, inSyncSets } from './in-sync.ts';
import { limits } from './limits.ts';
import type { LogEntry, Position } from './position.ts';
import { hasInherited } from './replicate.ts';
import {
  type AppliedSplit,
  appliedSplit,
  containsSplit,
  type Split,
  splitOf,
} from './split-entry.ts';
import { isLost } from './total-loss.ts';

/** A planned shard, as the core of its parent on the same node needs it. */
export interface PlannedChild {
  readonly shard: number;
  /** The entry that splits this shard. The shell computes its checksum. */
  readonly entry: Pick<LogEntry, 'content' | 'checksum'>;
  /** The epoch of the child's Lease: 0 before the first preparation. */
  readonly leaseEpoch: Epoch;
  /** This node has won the child's Lease, and no compare-and-set on it is unresolved. */
  readonly prepared: Preparation | undefined;
}

export interface Preparation {
  readonly epoch: Epoch;
  readonly inSync: readonly Incarnation[];
  /** The leader holds the promises of the whole set, so it can serve the child at once. */
  readonly hasPromises: boolean;
}

/** What the core of a planned child needs from its parent on the same node. */
export type ParentState =
  /** `inSync` is the set for the child; undefined once the log contains the split. */
  | {
      readonly kind: 'leading';
      readonly epoch: Epoch;
      readonly inSync: readonly Incarnation[] | undefined;
    }
  /** All copies of the parent are certainly gone. */
  | { readonly kind: 'lost' };

/** Whether the log contains the split, even if the entry is pending (rule: prepare-after-split). */
export const hasSplit = ({ splits, log }: State, child: number): boolean =>
  splits.some((split) => split.child === child) || containsSplit(log.pending, child);

export const hasPendingSplit = ({ log }: State): boolean =>
  log.pending.some(({ content }) => splitOf(content) !== undefined);

export function parentState(state: State): ParentState | undefined {
  const { leadership, child } = state;
  if (child === undefined) return undefined;
  if (leadership === undefined) return isLossFinal(state) ? { kind: 'lost' } : undefined;
  const { epoch, joining } = leadership;
  const mustKeep = hasSplit(state, child.shard) && !isBroken(state, 'prepare-after-split');
  if (mustKeep) return { kind: 'leading', epoch, inSync: undefined };
  // An eligible replica can hold the split of an earlier leader, and commit it later.
  const { maximal, eligible } = inSyncSets(state);
  const inSync = maximal.union(eligible);
  if (joining !== undefined) inSync.add(joining);
  return { kind: 'leading', epoch, inSync: [...inSync] };
}

/**
 * Whether the plan of a split must end. An edit that can still be stored can begin this shard again,
 * with all its slots. While the Lease names the old leader, a late request can add a living member.
 */
function isLossFinal(state: State): boolean {
  const { tracker, totalLoss } = state;
  const lease = tracker.current;
  if (totalLoss !== 'Reset' || lease === undefined || lease.leader !== undefined) return false;
  return tracker.possibleEdits.length === 0 && isLost(state, lease);
}

/**
 * Whether the leader can add a member. Until the split is committed, the child needs all copies of
 * this shard. So a new member first joins the set of the child (rule: planned-set-too-small).
 */
export function mayGrow(state: State, leadership: Leadership, added: Incarnation): boolean {
  if (isBroken(state, 'planned-set-too-small')) return true;
  const { child } = state;
  if (isBroken(state, 'split-unprepared') && child !== undefined) return child.leaseEpoch > 0;
  // An eligible replica was a member when the split was appended, so the set of the child contains it.
  if (hasPendingSplit(state)) return inSyncSets(state).eligible.has(added);
  if (child === undefined || hasSplit(state, child.shard)) return true;
  // This leader splits nothing any more, and the next one prepares the child again.
  if (state.isShuttingDown && leadership.split === undefined) return true;
  const { prepared } = child;
  return prepared?.epoch === leadership.epoch && prepared.inSync.includes(added);
}

/** Takes the next step of a split: stops writes, or appends the entry, or gives up. */
export function continueSplit(state: State): void {
  const { leadership, child, log, nowMs } = state;
  if (leadership === undefined) return;
  const { split } = leadership;
  if (split === undefined) {
    if (child !== undefined && maySplit(state, leadership, child)) beginSplit(state, leadership);
    return;
  }
  // The entry was appended. Like every other batch, it waits for all members.
  if (split.isAppended) return;
  if (child === undefined || nowMs >= split.giveUpAtMs || !isPrepared(state, leadership, child)) {
    leadership.split = undefined;
    leadership.splitNotBeforeMs = nowMs + promiseMs(state);
    return;
  }
  if (state.unansweredStops > 0 || log.hasPending || !enoughInSync(state)) return;
  leadership.batchStart = log.last.sequence;
  const entry = { epoch: leadership.epoch, sequence: log.last.sequence + 1, ...child.entry };
  log.append(entry);
  leadership.split = { ...split, isAppended: true };
  if (isBroken(state, 'split-early')) emitApplied(state, [entry]);
}

/** The Lease of a child that no longer names its parent. */
export interface CommittedSplit {
  readonly child: number;
  /** The epoch of the entry, from the Lease. The child can have had other leaders since. */
  readonly epoch: Epoch;
  readonly generation: Generation;
}

/**
 * Returns the pending entry of a split that is certainly committed. The edit that removes the parent
 * from the child's Lease follows the commit, and records the epoch of the entry. The leader of an
 * epoch appends only one split of a child.
 */
export function findCommittedSplit(
  { leadership, complete, log }: State,
  { child, epoch, generation }: CommittedSplit,
): LogEntry | undefined {
  if (leadership !== undefined || !complete) return undefined;
  return log.pending.find((entry) => {
    const split = splitOf(entry.content);
    return split?.child === child && split.generation === generation && entry.epoch === epoch;
  });
}

/**
 * If the leader is gone, nobody may announce the commit. Without this, a loss of this shard would also
 * destroy the copy of the child.
 */
export function applyCommittedSplit(state: State, committed: CommittedSplit): void {
  const entry = findCommittedSplit(state, committed);
  if (entry !== undefined) emitApplied(state, state.log.apply(entry.sequence));
}

/** Emits the effects of committed entries. A split is an effect of its own. */
export function emitApplied(state: State, entries: readonly LogEntry[]): void {
  let from = 0;
  for (let at = 0; at < entries.length; at++) {
    const entry = entries[at] as LogEntry;
    const split = splitOf(entry.content);
    if (split === undefined) continue;
    if (at > from) emit(state, { kind: 'apply', entries: entries.slice(from, at) });
    applySplit(state, split, entry);
    from = at + 1;
  }
  if (from === 0) emit(state, { kind: 'apply', entries });
  else if (from < entries.length) emit(state, { kind: 'apply', entries: entries.slice(from) });
}

function applySplit(state: State, split: Split, at: Position): void {
  if (state.splits.some(({ child }) => child === split.child)) {
    setPosition(state, appliedSplit(split, at));
    return;
  }
  // Parts of a snapshot that were taken after the split lack the keys of the child.
  const isComplete = state.complete && state.snapshotAsOf < at.sequence;
  giveSlots(state, appliedSplit(split, at), isComplete);
  const { leadership } = state;
  if (leadership === undefined) return;
  leadership.split = undefined;
  // Replicas without a needed copy get no entries. The next request to drop it names this split.
  for (const progress of leadership.progress.values()) progress.isReleased = false;
  // Followers can use their copies of the child only after this message.
  leadership.commitMessageDueMs = state.nowMs;
}

/**
 * Gives slots to the child. If this copy was incomplete, the copy of the child would be incomplete
 * too, so it is dropped.
 */
function giveSlots(state: State, split: AppliedSplit, isComplete: boolean): void {
  state.splits = [...state.splits, split];
  state.needsAllRules = true;
  emit(state, { kind: 'split', split, isComplete });
}

/**
 * A snapshot contains only the keys that the leader's shard still has (rule: snapshot-without-range).
 * If this log holds the entry of a split, its copy contains all data of the child. So it applies
 * the entry before it drops its copy (rule: snapshot-over-split).
 */
export function applySplitsBeforeSnapshot(state: State, splits: readonly AppliedSplit[]): void {
  const { log } = state;
  for (const { at } of splits) {
    const isPending = at.sequence > log.applied.sequence && at.sequence <= log.last.sequence;
    if (state.complete && isPending && log.holds(at)) emitApplied(state, log.apply(at.sequence));
  }
}

/** Gives up the slots that the leader's shard no longer has. */
export function adoptSplitsOfSnapshot(state: State, splits: readonly AppliedSplit[]): void {
  if (isBroken(state, 'snapshot-without-range')) return;
  for (const split of splits) {
    const isKnown = state.splits.some(({ child }) => child === split.child);
    if (!isKnown) giveSlots(state, split, false);
    setPosition(state, split);
  }
}

/** A split that this node knows from a Lease has no position at first. */
function setPosition(state: State, split: AppliedSplit): void {
  state.splits = state.splits.map((one) => (one.child === split.child ? split : one));
}

function maySplit(state: State, leadership: Leadership, child: PlannedChild): boolean {
  const { handOver, handOverRequest, splitNotBeforeMs } = leadership;
  return (
    handOver === undefined &&
    handOverRequest === undefined &&
    !state.isShuttingDown &&
    state.nowMs >= splitNotBeforeMs &&
    state.tracker.lost === undefined &&
    !hasInherited(state, leadership) &&
    enoughInSync(state) &&
    !hasSplit(state, child.shard) &&
    isPrepared(state, leadership, child)
  );
}

/**
 * The child's set must be that of this shard. A further member would have no copy, and the child
 * could commit nothing until it is removed.
 */
function isPrepared(state: State, leadership: Leadership, child: PlannedChild): boolean {
  if (isBroken(state, 'split-unprepared')) return child.leaseEpoch > 0;
  const { prepared } = child;
  if (prepared?.epoch !== leadership.epoch || !prepared.hasPromises) return false;
  if (isBroken(state, 'planned-set-too-small')) return true;
  const { maximal } = inSyncSets(state);
  return (
    prepared.inSync.length === maximal.size && prepared.inSync.every((one) => maximal.has(one))
  );
}

function beginSplit(state: State, leadership: Leadership): void {
  const giveUpAtMs = state.nowMs + promiseMs(state) * limits.handOverPromises;
  leadership.split = { giveUpAtMs, isAppended: false };
  // No new writes begin. The entry must follow those that were already executed.
  publish(state);
  state.unansweredStops++;
  emit(state, { kind: 'stop-writes' });
}
