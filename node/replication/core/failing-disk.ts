/**
 * A node whose disk is full, hangs or is too slow (rule: failing-disk-stays).
 *
 * It leaves the in-sync sets, so that the others continue without it. The shell sends Leave to all peers, as
 * during a shutdown. As a follower, this node acknowledges nothing. As a leader, it gives the leadership away. Once
 * the disk works, it opens new connections, catches up and joins again.
 */

import { emit, type Intent, type State } from './core-state.ts';
import { successors } from './hand-over.ts';
import { nextEpoch } from './identity.ts';
import { limits } from './limits.ts';

/**
 * Volumes with the same data fill up together. A successor with a full disk could not commit the batch in flight,
 * and would serve no reads. So a leader waits a moment, in which such members send Leave.
 */
export function handleDiskChange(state: State, isFailing: boolean): void {
  state.isDiskFailing = isFailing;
  if (isFailing) state.abdicationDueMs = state.nowMs + limits.abdicationMs;
}

/**
 * Gives the leadership to another member. Unlike in a hand-over, the batch in flight can't be committed first.
 * The successor inherits it, as after the death of a leader, and its clients get an unknown outcome. This node
 * stays in the set until the successor has stored its whole log (rule: shrink-unstored).
 */
export function proposeAbdication(state: State): Intent | undefined {
  const { tracker, leadership } = state;
  const lease = tracker.current;
  if (!state.isDiskFailing || lease === undefined) return undefined;
  if (state.nowMs < state.abdicationDueMs) return undefined;
  if (leadership === undefined || leadership.split !== undefined) return undefined;
  const [to] = successors(state);
  if (to === undefined) return undefined;
  const epoch = nextEpoch(lease.epoch);
  const { generation, inSync } = lease;
  return { base: lease, edit: { cause: 'HandOver', epoch, generation, leader: to, inSync } };
}

/** The volume has written the oldest unanswered `store`. */
export function handleStored(state: State): void {
  state.unstored--;
  const acknowledgement = state.waitingAcknowledgements.shift();
  if (acknowledgement !== undefined) emit(state, acknowledgement);
  if (state.unstored > 0) return;
  // A campaign has waited for this.
  if (state.campaignRead !== undefined) state.needsAllRules = true;
  const { leadership } = state;
  if (leadership === undefined || leadership.isStored) return;
  leadership.isStored = true;
  state.needsAllRules = true;
}
