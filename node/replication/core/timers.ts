/** Computes when the core needs a `tick` although nothing else happens. */

import { campaignStepMs, freeDueMs } from './campaign.ts';
import type { State } from './core-state.ts';
import { preferredDueMs } from './hand-over.ts';
import { inSyncSets, mustWaitForEligible } from './in-sync.ts';
import { isolatedAfterMs, lastMessageAtMs, silenceMs } from './membership.ts';
import { isBehind } from './replicate.ts';
import { refusalDueMs } from './shortage.ts';
import { isSuccessorAwaited } from './successor.ts';

/** The times of retries and further reads. They don't matter while a request is in flight. */
function storeDues({ tracker, reads, writes, nowMs, recheckAtMs }: State): number[] {
  return tracker.busy ? [] : [reads.dueMs, writes.dueMs, recheckAtMs ?? nowMs];
}

function leaderDues(state: State): number[] {
  const { leadership, options, tracker, previousPromise } = state;
  if (leadership === undefined) return [];
  const dues: number[] = [];
  if (!tracker.busy) {
    for (const member of inSyncSets(state).maximal) {
      if (member === options.self) continue;
      const silentSinceMs = lastMessageAtMs(leadership, member);
      dues.push(silentSinceMs + silenceMs(state), silentSinceMs + isolatedAfterMs(state));
    }
    const preferredMs = preferredDueMs(state, leadership);
    if (preferredMs !== undefined) dues.push(preferredMs);
  }
  if (state.isDiskFailing) dues.push(state.abdicationDueMs);
  if (previousPromise !== undefined) dues.push(previousPromise.untilMs);
  if (leadership.tooFewReplicasSinceMs !== undefined) {
    dues.push(refusalDueMs(state, leadership.tooFewReplicasSinceMs));
  }
  if (mustWaitForEligible(state)) dues.push(refusalDueMs(state, leadership.sinceMs));
  if (leadership.handOver !== undefined) dues.push(leadership.handOver.giveUpAtMs);
  if (leadership.split !== undefined) dues.push(leadership.split.giveUpAtMs);
  dues.push(leadership.splitNotBeforeMs);
  if (leadership.handOverRequest !== undefined) dues.push(leadership.handOverRequest.untilMs);
  return dues;
}

/**
 * The earliest time for which any rule except a campaign waits. If a member answers later, its time
 * moves, and the rules are evaluated once in vain.
 */
export function rulesDueMs(state: State): number {
  const dues = [...storeDues(state), ...leaderDues(state), freeDueMs(state)];
  if (isSuccessorAwaited(state)) dues.push(state.successorAwaited?.untilMs ?? state.nowMs);
  return earliest(dues, state.nowMs);
}

export function wakeAtMs(state: State): number | undefined {
  if (state.stopped) return undefined;
  const { rulesDueMs } = state;
  let wakeMs = rulesDueMs > state.nowMs ? rulesDueMs : Number.POSITIVE_INFINITY;
  const campaignMs = campaignStepMs(state);
  if (!state.tracker.busy && campaignMs > state.nowMs && campaignMs < wakeMs) wakeMs = campaignMs;
  const { leadership } = state;
  if (leadership === undefined) return orNever(wakeMs);
  const commitMs = leadership.commitMessageDueMs ?? Number.POSITIVE_INFINITY;
  if (commitMs > state.nowMs && commitMs < wakeMs) wakeMs = commitMs;
  const pacedMs = leadership.commitDueMs ?? Number.POSITIVE_INFINITY;
  if (pacedMs > state.nowMs && pacedMs < wakeMs) wakeMs = pacedMs;
  for (const { progress } of leadership.targets) {
    const { resendAtMs, snapshot } = progress;
    const cutMs = snapshot?.resendAtMs ?? Number.POSITIVE_INFINITY;
    if (cutMs > state.nowMs && cutMs < wakeMs) wakeMs = cutMs;
    if (resendAtMs > state.nowMs && resendAtMs < wakeMs && isBehind(state, progress)) {
      wakeMs = resendAtMs;
    }
  }
  return orNever(wakeMs);
}

const orNever = (wakeMs: number): number | undefined =>
  wakeMs === Number.POSITIVE_INFINITY ? undefined : wakeMs;

function earliest(dues: readonly number[], afterMs: number): number {
  let earliestMs = Number.POSITIVE_INFINITY;
  for (const dueMs of dues) if (dueMs > afterMs && dueMs < earliestMs) earliestMs = dueMs;
  return earliestMs;
}
