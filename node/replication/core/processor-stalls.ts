/**
 * Handles a time without processor time for this node: its host is busy, or its container has used
 * up its CPU quota.
 *
 * In that time the node neither sent heartbeats nor read answers. So the time doesn't count as
 * silence of others, neither of the followers that it can remove, nor of the leader that it can
 * replace. This only changes how long this node waits. Promises run out by the clock in any case.
 */

import { promiseMs, type State } from './core-state.ts';
import { limits } from './limits.ts';

/** A time without processor time, in monotonic milliseconds. It has lasted `forMs`, until `nowMs`. */
export interface Stall {
  readonly forMs: number;
  readonly nowMs: number;
}

/** Subtracts a stall from the silence of all others. */
export function excuseSilence(state: State, { forMs, nowMs }: Stall): void {
  state.needsAllRules = true;
  state.stalledMs += forMs;
  for (const progress of state.leadership?.progress.values() ?? []) {
    progress.lastMessageAtMs = Math.min(nowMs, progress.lastMessageAtMs + forMs);
  }
}

/**
 * How much later this node campaigns because it got no processor time since its last promise. There
 * is a limit, so that a host that is always busy still replaces a dead leader.
 */
export const campaignDelayMs = (state: State): number =>
  Math.min(state.stalledMs, promiseMs(state) * limits.stalledPromises);
