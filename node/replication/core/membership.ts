/**
 * Changes of the in-sync set (rules: shrink-early, grow-not-caught-up).
 *
 * A removal is always safe, because the member counts for commits and reads (`maximal`) until the
 * removal is resolved. An addition needs a replica that has acknowledged the whole log in this
 * epoch, including the pending batch. The new member counts from the moment before its
 * compare-and-set is sent, because it can be stored from then on.
 */

import { type Intent, isBroken, type Leadership, promiseMs, type State } from './core-state.ts';
import { chooseEligible } from './eligible.ts';
import { type Incarnation, nodeOf } from './identity.ts';
import { inSyncSets } from './in-sync.ts';
import type { CurrentLease } from './lease.ts';
import { limits } from './limits.ts';
import { mayGrow } from './split.ts';

/** Removes members from the set, and eligible replicas that have ended or are no longer needed. */
export function proposeRemoval(state: State): Intent | undefined {
  const led = ledLease(state);
  if (led === undefined) return undefined;
  const { lease, leadership } = led;
  // (rule: shrink-unstored)
  if (!leadership.isStored && !isBroken(state, 'shrink-unstored')) return undefined;
  const { self } = state.options;
  const staying = lease.inSync.filter(
    (member) => member === self || !mustRemove(state, leadership, lease, member),
  );
  const responsive = staying.filter(
    (member) => member === self || !isSilent(state, leadership, member, silenceMs(state)),
  );
  const inSync = mayBeIsolated(state, lease, leadership, responsive)
    ? staying.filter(
        (one) => one === self || !isSilent(state, leadership, one, isolatedAfterMs(state)),
      )
    : responsive;
  const { epoch, generation, leader, eligible = [] } = lease;
  const edit = { cause: 'Shrink', epoch, generation, leader, inSync } as const;
  const isUnchanged =
    inSync.length === lease.inSync.length &&
    chooseEligible(state, lease, edit).length === eligible.length;
  return isUnchanged ? undefined : { base: lease, edit };
}

export function proposeAddition(state: State): Intent | undefined {
  const led = ledLease(state);
  if (led === undefined) return undefined;
  const { lease, leadership } = led;
  const { maximal } = inSyncSets(state);
  const joining = lease.assignment
    .map((node) => connectedIncarnation(state, node))
    .find((one) => one !== undefined && !maximal.has(one) && hasCaughtUp(state, leadership, one));
  // An unresolved addition can have made this replica a member. Another request to add it resolves
  // that as well.
  const again = state.tracker.hasUnresolved
    ? [...maximal].find((one) => !lease.inSync.includes(one))
    : undefined;
  const added = again ?? joining;
  // A planned shard must keep the new member even if this request can't be sent yet.
  leadership.joining = added;
  if (added === undefined || !mayGrow(state, leadership, added)) return undefined;
  const { epoch, generation, leader } = lease;
  const inSync = [...lease.inSync, added];
  return { base: lease, edit: { cause: 'Grow', epoch, generation, leader, inSync } };
}

/**
 * Whether this leader can be cut off from the others. That is possible if it now gets answers from
 * too few members to accept writes, and got enough before. The others could continue without it,
 * but only if they stay in the set until they campaign. A leader that has received nothing since it
 * leads doesn't wait. Otherwise two nodes without a connection would take the leadership from each
 * other forever.
 */
function mayBeIsolated(
  state: State,
  lease: CurrentLease,
  leadership: Leadership,
  responsive: readonly Incarnation[],
): boolean {
  const enough = state.minInSync;
  if (responsive.length >= enough || lease.inSync.length < enough) return false;
  if (lease.assignment.length - 1 < enough) return false;
  return lease.inSync.some((member) => lastMessageAtMs(leadership, member) > leadership.sinceMs);
}

/** How long all others must be silent before a leader continues alone. */
export function isolatedAfterMs(state: State): number {
  return promiseMs(state) * limits.isolationPromises;
}

/**
 * When the member last sent an acknowledgement or promise in this epoch. If it sent none, the start
 * of the leadership.
 */
export const lastMessageAtMs = (leadership: Leadership, member: Incarnation): number =>
  leadership.progress.get(member)?.lastMessageAtMs ?? leadership.sinceMs;

/**
 * How long a member can be silent before it is removed. After the promise length was reduced, the
 * old length still applies for a while, because heartbeats were sent at the old rate.
 */
export function silenceMs(state: State): number {
  const { previousPromise, nowMs } = state;
  const lengthMs =
    previousPromise !== undefined && nowMs < previousPromise.untilMs
      ? previousPromise.promiseMs
      : 0;
  return Math.max(lengthMs, promiseMs(state)) * limits.silencePromises;
}

function mustRemove(
  state: State,
  leadership: Leadership,
  lease: CurrentLease,
  member: Incarnation,
): boolean {
  if (state.leaving.has(member)) return true;
  if (hasProcessEnded(state, member)) return true;
  // Only a snapshot can bring this member up to date, and a member must not drop its copy.
  if (leadership.progress.get(member)?.snapshot !== undefined) return true;
  if (!lease.assignment.includes(nodeOf(member))) {
    const nodes = new Set(lease.inSync.map(nodeOf));
    if (lease.assignment.every((node) => nodes.has(node))) return true;
  }
  return false;
}

/** Whether the member's process has certainly ended. */
export function hasProcessEnded({ peers }: State, member: Incarnation): boolean {
  const peer = peers.get(nodeOf(member));
  return peer !== undefined && (peer.incarnation !== member || peer.state === 'refused');
}

/** False if the member has ended, or has lost its connection. One that never connected can be running. */
export const mayBeRunning = (state: State, member: Incarnation): boolean =>
  state.peers.get(nodeOf(member))?.state !== 'down' && !hasProcessEnded(state, member);

const isSilent = (
  state: State,
  leadership: Leadership,
  member: Incarnation,
  forMs: number,
): boolean => state.nowMs - lastMessageAtMs(leadership, member) >= forMs;

function hasCaughtUp(state: State, leadership: Leadership, one: Incarnation): boolean {
  const progress = leadership.progress.get(one);
  if (progress === undefined || state.leaving.has(one)) return false;
  // Its last promise can outlast the silence that is allowed. Without this check, it would join and
  // leave the set as fast as the API server answers.
  if (isSilent(state, leadership, one, silenceMs(state))) return false;
  // With a valid promise, the new member does not interrupt reads.
  if (progress.promisedUntilMs <= state.nowMs) return false;
  if (isBroken(state, 'grow-not-caught-up')) return true;
  const needed = isBroken(state, 'grow-without-pending')
    ? leadership.batchStart
    : state.log.last.sequence;
  return progress.held !== undefined && progress.held >= needed;
}

function connectedIncarnation(state: State, node: string): Incarnation | undefined {
  const peer = state.peers.get(node);
  return peer?.state === 'up' ? peer.incarnation : undefined;
}

function ledLease(state: State): { lease: CurrentLease; leadership: Leadership } | undefined {
  const lease = state.tracker.current;
  const { leadership } = state;
  if (lease === undefined || leadership === undefined || lease.epoch !== leadership.epoch) {
    return undefined;
  }
  return { lease, leadership };
}
