/**
 * Decides whether a node that shuts down is still needed: its copy can be the only one, it can
 * count for commits, or clients can be waiting.
 */

import type { State } from './core-state.ts';
import { type Incarnation, nodeOf } from './identity.ts';
import { listHolders } from './lease.ts';
import { limits } from './limits.ts';
import { hasProcessEnded } from './membership.ts';
import { isConnected } from './replicate.ts';
import { isSuccessorAwaited } from './successor.ts';

/**
 * Whether another node is assigned a copy and does not shut down. It will be able to lead later,
 * even if it is away now, or its disk fails. Until then this replica stays as long as it can, because it can have the
 * only copy.
 */
export function isReplicaExpected(state: State): boolean {
  const { tracker, options, peers, leaving } = state;
  // The cluster was probably deleted.
  if (state.missingLeases >= limits.missingLeasesMax && !tracker.readWanted) return false;
  return (tracker.lastKnown?.assignment ?? []).some((node) => {
    if (node === nodeOf(options.self)) return false;
    const one = peers.get(node)?.incarnation;
    if (one === undefined || leaving.get(one) !== false) return true;
    // The nodes of a deleted cluster don't restart.
    return tracker.lost === undefined && state.restarting.includes(one);
  });
}

/**
 * Called when the shutdown begins. Nodes that have left already don't shut down together with this
 * one, so they probably restart. A copy on a volume needn't wait for them, and would delay a hibernation.
 */
export function findRestarting(state: State): Incarnation[] {
  if (state.options.hasVolume === true) return [];
  return [...state.leaving.keys()].filter((one) => !isConnected(state, one));
}

/**
 * Whether the leader can have added this replica to the in-sync set just before it died, unnoticed
 * by any watch. That is possible if the replica holds the whole log. One look at the Lease after
 * the start of the shutdown decides it, by a read or a watch.
 */
export const mayHaveJoinedSet = ({
  data,
  complete,
  tracker,
  options,
  atShutdown,
}: State): boolean =>
  data.kind === 'present' &&
  data.used &&
  complete &&
  tracker.lastKnown !== undefined &&
  !tracker.lastKnown.inSync.includes(options.self) &&
  atShutdown?.lease === tracker.lastKnown &&
  atShutdown.confirmedBy === tracker.confirmedBy &&
  tracker.lost === undefined;

/**
 * Whether this replica must not end yet: it is a member or eligible, and not all others shut down.
 */
export function mustStay(state: State): boolean {
  // The data of a planned shard is in its parent.
  if (!state.hasSlots) return false;
  // Waiting clients still need a redirect target.
  if (isSuccessorAwaited(state)) return true;
  const { tracker, options, leaving } = state;
  const { self } = options;
  const lease = tracker.lastKnown;
  if (lease === undefined || !listHolders(lease).includes(self)) return mayHaveJoinedSet(state);
  // The leader was asked to remove this replica (`leave`). It counts until the Lease no longer
  // lists it.
  const others = (tracker.current?.inSync ?? []).filter(
    (one) => one !== self && !leaving.has(one) && !hasProcessEnded(state, one),
  );
  return others.length > 0 || isReplicaExpected(state);
}
