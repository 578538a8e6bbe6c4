/**
 * Handles a shortage of in-sync replicas: how long writes wait, and when they are refused. The same
 * happens while the disk of the leader fails, and no other replica can lead.
 *
 * A replica that gets no processor time for a moment, or that has just started, returns within one
 * or two promises. A client would notice a refused write, but not one that takes that much longer.
 * So writes wait first. Once the shortage has lasted `shortagePromises`, each further write is
 * refused at once.
 */

import { type Leadership, minInSync, promiseMs, type State } from './core-state.ts';
import { enoughInSync, mustWaitForEligible } from './in-sync.ts';
import { limits } from './limits.ts';

/**
 * Whether writes are refused. This also records when a shortage begins and ends, so call it after
 * every change of the set.
 */
export function refusesWrites(state: State, leadership: Leadership): boolean {
  if (enoughInSync(state) && !state.isDiskFailing) {
    leadership.tooFewReplicasSinceMs = undefined;
    return false;
  }
  leadership.tooFewReplicasSinceMs ??= enoughInSync(state)
    ? state.nowMs
    : lastEnoughAtMs(state, leadership);
  return state.nowMs >= refusalDueMs(state, leadership.tooFewReplicasSinceMs);
}

/** Whether a new leader has waited so long for a second member that it refuses reads and writes. */
export const isStartOverdue = (state: State, { sinceMs }: Leadership): boolean =>
  mustWaitForEligible(state) && state.nowMs >= refusalDueMs(state, sinceMs);

/**
 * The last time at which enough replicas answered. If a shortage begins with silence, it has lasted
 * since then.
 */
function lastEnoughAtMs(state: State, { progress, sinceMs }: Leadership): number {
  const lastMessageAtMs = [...progress.values()]
    .map((one) => one.lastMessageAtMs)
    .sort((a, b) => b - a);
  return lastMessageAtMs[minInSync(state) - 2] ?? sinceMs;
}

/** When a shortage that began at `sinceMs` starts to refuse writes. */
export const refusalDueMs = (state: State, sinceMs: number): number =>
  sinceMs + promiseMs(state) * limits.shortagePromises;
