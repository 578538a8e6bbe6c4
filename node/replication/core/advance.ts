/**
 * Applies the rules to the state: all of them, or only those that the inputs of a busy shard can
 * affect.
 *
 * A batch consists of one `write` and one acknowledgement of each follower at its leader. They
 * change only the log and the progress of members, so only the rules that read these are evaluated
 * (`applyBatchRules`). Every other input sets `state.needsAllRules`, and so does a batch message
 * that changes more. `rulesDueMs` is the time for which a rule waits.
 */

import { updateAlone } from './alone.ts';
import {
  campaignStepMs,
  isCampaignAwaitingStore,
  planCampaign,
  proposeCampaign,
  proposeFreeLease,
} from './campaign.ts';
import { publish } from './control-block.ts';
import { emit, type Intent, type State } from './core-state.ts';
import { recordEligible } from './eligible.ts';
import { proposeAbdication } from './failing-disk.ts';
import {
  beginRequestedHandOver,
  giveUpHandOver,
  isHandOverAwaitingStore,
  proposeHandOver,
  returnToPreferred,
} from './hand-over.ts';
import { followLease } from './leadership-changes.ts';
import { noEdit } from './lease.ts';
import { limits } from './limits.ts';
import { proposeAddition, proposeRemoval } from './membership.ts';
import { endPreparation, proposePlannedEdit, recordSplit } from './planned-shard.ts';
import { commitPending, replicateEntries, updateTargets } from './replicate.ts';
import { dropUnneededCopy, ensureCopy } from './shard-copy.ts';
import { continueShutdown, finishShutdown, needsNoRequest, proposeRelease } from './shutdown.ts';
import { continueSplit } from './split.ts';
import { mustStay } from './staying.ts';
import { forgetStoredCopy } from './stored-copy.ts';
import { rulesDueMs } from './timers.ts';
import { proposeNextGeneration } from './total-loss.ts';

export function applyRules(state: State): void {
  if (state.stopped && !mustStay(state)) {
    // The node still serves its clients for a moment, so the shell must learn of each new leader.
    state.ruleEvaluations++;
    return;
  }
  state.stopped = false;
  if (!areAllRulesDue(state)) {
    applyBatchRules(state);
    if (!state.needsAllRules) return;
  }
  state.needsAllRules = false;
  state.ruleEvaluations++;
  applyAllRules(state);
  planCampaign(state);
  state.rulesDueMs = rulesDueMs(state);
}

const areAllRulesDue = (state: State): boolean =>
  state.needsAllRules ||
  state.isShuttingDown ||
  state.nowMs >= state.rulesDueMs ||
  state.nowMs >= campaignStepMs(state);

function applyBatchRules(state: State): void {
  commitPending(state);
  // More than the log changed: an inherited entry was committed, or a hand-over had waited for the
  // batch.
  if (state.needsAllRules) return;
  if (state.promisesChanged) publish(state);
  state.promisesChanged = false;
  replicateEntries(state);
}

function applyAllRules(state: State): void {
  followLease(state);
  if (!state.hasSlots) {
    applyPlannedRules(state);
    return;
  }
  giveUpHandOver(state);
  continueShutdown(state);
  beginRequestedHandOver(state);
  if (state.leadership !== undefined) returnToPreferred(state, state.leadership);
  continueSplit(state);
  commitPending(state);
  updateAlone(state);
  const intent = chooseEdit(state);
  publish(state);
  dropUnneededCopy(state, intent);
  forgetStoredCopy(state);
  sendLeaseRequest(state, intent);
  updateTargets(state);
  replicateEntries(state);
  commitPending(state);
  publish(state);
}

/** A planned shard has no data. Its Lease and its promises are prepared for the split. */
function applyPlannedRules(state: State): void {
  endPreparation(state);
  publish(state);
  sendLeaseRequest(state, proposePlannedEdit(state));
  updateTargets(state);
}

/**
 * Returns the intent of the first rule that wants to change the Lease. The most urgent rule comes
 * first.
 */
function chooseEdit(state: State): Intent | undefined {
  return (
    proposeRelease(state) ??
    proposeNextGeneration(state) ??
    proposeFreeLease(state) ??
    proposeCampaign(state) ??
    proposeAbdication(state) ??
    proposeHandOver(state) ??
    proposeRemoval(state) ??
    proposeAddition(state) ??
    proposeNoOp(state)
  );
}

/**
 * If a compare-and-set is unresolved and no rule wants another change, a no-op resolves it
 * (rule: unresolved-write-forgotten). The first edit after a split removes the parent from the Lease.
 */
function proposeNoOp(state: State): Intent | undefined {
  const lease = state.tracker.current;
  if (lease === undefined) return undefined;
  const isSplitOff = lease.parent !== undefined && state.leadership !== undefined;
  if (!state.tracker.hasUnresolved && !isSplitOff) return undefined;
  return { base: lease, edit: noEdit(lease) };
}

/** Sends the one request that is due, if there is one. */
function sendLeaseRequest(state: State, intent: Intent | undefined): void {
  const { tracker, writes, nowMs } = state;
  if (tracker.busy) return;
  if (needsNoRequest(state)) {
    finishShutdown(state);
    return;
  }
  if (tracker.readWanted) {
    readLeaseIfDue(state);
    return;
  }
  if (intent === undefined) {
    if (state.isShuttingDown) finishShutdown(state);
    if (isHandOverAwaitingStore(state) || isCampaignAwaitingStore(state)) {
      readLeaseIfDue(state, true);
    } else if (!state.stopped) rereadLease(state);
    return;
  }
  if (intent.data !== undefined && !ensureCopy(state, intent.data, intent.loads)) return;
  if (writes.dueMs > nowMs) return;
  const { confirmedAfter } = intent;
  if (confirmedAfter !== undefined && tracker.confirmedBy <= confirmedAfter) {
    readLeaseIfDue(state, true);
    return;
  }
  state.attempt = intent.edit;
  const edit = recordEligible(state, intent.base, recordSplit(state, intent));
  const write = tracker.write(intent.base, edit, intent.dueMs);
  // This edit can end the leadership or enlarge the in-sync set. The leader limits its reads and
  // writes before it sends the edit.
  if (state.leadership !== undefined) publish(state);
  emit(state, write);
}

/**
 * Reads the Lease repeatedly until a watch reports it. A node that shuts down does this as well: if
 * its cluster is deleted, it must not wait for other nodes only because the watch or their last
 * message was lost.
 */
function rereadLease(state: State): void {
  const { tracker, nowMs } = state;
  if (!tracker.unwatched && !state.isShuttingDown) {
    state.recheckAtMs = undefined;
  } else if (state.recheckAtMs === undefined) {
    state.recheckAtMs = nowMs + limits.recheckMs;
  } else if (state.recheckAtMs <= nowMs) {
    readLeaseIfDue(state);
  }
}

function readLeaseIfDue(state: State, orAny = false): void {
  const { tracker, reads, nowMs } = state;
  if (reads.dueMs > nowMs) return;
  state.recheckAtMs = undefined;
  emit(state, tracker.read(orAny));
}
