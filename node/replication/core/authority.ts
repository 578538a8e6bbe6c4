/**
 * Decides which messages of a peer are believed. The connection proves which node sent a message,
 * and the Lease names the leader. Claims in the message itself prove nothing more. So a faulty node
 * can neither depose a leader for good nor make a replica delete a copy that others count on.
 *
 * - In the known epoch, only the node that the Lease names is the leader. Any other node that
 *   claims it lies.
 * - The next epoch can begin before its Lease arrives here. A follower follows a node that can have
 *   won it, but gives up nothing for it. It believes no later epoch: the Lease will arrive, and the
 *   leader sends the message again.
 * - A replica never drops its copy because of a message while it is a member or eligible. The leader
 *   first removes it from the Lease.
 */

import { holdsCopy, type State } from './core-state.ts';
import { type Epoch, type Incarnation, nextEpoch, nodeOf } from './identity.ts';
import type { Input } from './inputs-and-effects.ts';
import { type CurrentLease, listHolders, type ShardLease } from './lease.ts';
import { continuesLoadedLog, isLogUnconfirmed } from './stored-copy.ts';

export type Verdict = 'follow' | 'ignore' | { readonly lie: string };

type MessageInput = Extract<Input, { kind: 'message' }>;

/**
 * Judges a message that only a leader sends. Its epoch is not lower than any that this replica has
 * seen.
 */
export function judgeLeader(
  state: State,
  lease: CurrentLease,
  { from, message }: MessageInput,
): Verdict {
  const { leadership, following, options } = state;
  const { epoch, body } = message;
  if (epoch === leadership?.epoch) {
    return { lie: `${from} claims epoch ${epoch}, which this node leads` };
  }
  if (epoch > nextEpoch(lease.epoch)) return 'ignore';
  const isNamed = epoch === lease.epoch && lease.leader === from;
  if (epoch === lease.epoch && lease.leader !== undefined && !isNamed) {
    return { lie: `${from} claims epoch ${epoch}, which ${lease.leader} leads` };
  }
  if (!isNamed && !mayHaveWon(lease, from)) return 'ignore';
  if (!isNamed && following?.epoch === epoch && following.leader !== from) return 'ignore';
  if (body.kind === 'snapshot-begin') {
    return isNamed && !listHolders(lease).includes(options.self) ? 'follow' : 'ignore';
  }
  // The old generation's copy must be dropped before this replica accepts entries of a new one.
  if (body.kind !== 'entries' || !holdsCopy(state, message.generation)) return 'follow';
  // Such entries are not added to a log from the volume. The replica asks for others, or for a snapshot.
  const isUnused = isLogUnconfirmed(state) && !continuesLoadedLog(state, body.previous);
  const contradiction = isUnused ? undefined : state.log.contradiction(body);
  if (contradiction !== undefined) return { lie: `${from}: ${contradiction}` };
  return isNamed || !state.log.isReplacedBy(body.entries) ? 'follow' : 'ignore';
}

/** Whether a peer can lead that epoch, as far as is known here. If not, it gets no promise. */
export function mayLeadEpoch(lease: CurrentLease, from: Incarnation, epoch: Epoch): boolean {
  if (epoch === lease.epoch) return lease.leader === undefined || lease.leader === from;
  return epoch <= nextEpoch(lease.epoch) && mayHaveWon(lease, from);
}

/**
 * Limits an epoch to the next one after the known Lease. The Lease will reach that number in any
 * case, so a false epoch can't keep a node from leading.
 */
export const believedEpoch = (state: State, epoch: Epoch): Epoch => {
  const known = state.tracker.lastKnown;
  return known === undefined || epoch <= nextEpoch(known.epoch) ? epoch : nextEpoch(known.epoch);
};

/**
 * Whether this is the message in which a leader sends its successor the Lease. All other Leases
 * come from the watch.
 */
export function isOwnHandOver(
  { tracker, options }: State,
  from: Incarnation,
  lease: ShardLease,
): boolean {
  const known = tracker.lastKnown;
  return (
    known !== undefined &&
    known.leader === from &&
    lease.leader === options.self &&
    lease.uid === known.uid &&
    lease.generation === known.generation &&
    lease.epoch === nextEpoch(known.epoch)
  );
}

/**
 * Only a member of the in-sync set can win the Lease. A free Lease can go to any node of the
 * assignment.
 */
const mayHaveWon = (lease: CurrentLease, from: Incarnation): boolean =>
  lease.inSync.length > 0 ? lease.inSync.includes(from) : lease.assignment.includes(nodeOf(from));
