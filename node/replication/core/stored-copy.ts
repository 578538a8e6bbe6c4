/**
 * A node with a volume stores the log of each of its copies. After the loss of all members of the
 * in-sync set, the copy on a volume continues (rules: commit-unstored, recover-outside-set).
 *
 * The shell writes everything in the order of the effects. So a stored entry proves that all earlier
 * ones are stored, too. The leader commits a batch only when its own volume has it.
 */

import { emit, type Intent, isBroken, type MessageOrigin, type State } from './core-state.ts';
import {
  type Generation,
  type Incarnation,
  nextEpoch,
  nextGeneration,
  nodeOf,
} from './identity.ts';
import type { CurrentLease } from './lease.ts';
import type { LogEntry, Position } from './position.ts';
import type { MessageBody } from './replica-messages.ts';

/**
 * The name of a stored copy: the incarnation that wrote it, and its generation. A copy that was
 * loaded has a second name until the Lease shows which one counts.
 */
export interface CopyName {
  readonly incarnation: Incarnation;
  readonly generation: Generation;
}

/** A name of the copy on the volume, with the last entry that was stored under it. */
export interface StoredName extends CopyName {
  readonly epoch: number;
  readonly sequence: number;
}

/** Asks the shell to store entries of the log. It answers with `stored`. */
export function storeEntries(state: State, entries: readonly LogEntry[]): void {
  if (entries.length === 0) return;
  state.unstored++;
  emit(state, { kind: 'store', entries, applied: state.log.applied.sequence });
}

/**
 * Sends the acknowledgement of a follower. With `sync: Always`, it waits for all entries that the volume has got so far
 * (rule: ack-unstored). It replaces an earlier one that waits for the same entries.
 */
export function acknowledgeWhenStored(
  state: State,
  { from, message: { epoch, generation } }: MessageOrigin,
  body: Extract<MessageBody, { kind: 'acknowledgement' }>,
): void {
  const { options, unstored } = state;
  const effect = { kind: 'send', to: from, message: { generation, epoch, body } } as const;
  if (options.syncsAlways && unstored > 0 && !isBroken(state, 'ack-unstored')) {
    state.waitingAcknowledgements[unstored - 1] = effect;
  } else emit(state, effect);
}

/**
 * Frees the space of a copy on the volume that can't continue any more: another replica leads, and the
 * set doesn't contain the writer of the copy. That replica must be connected. The Lease can name a leader
 * that has ended, and this copy can be the last one (rule: last-copy-forgotten).
 */
export function forgetStoredCopy(state: State): void {
  const lease = state.tracker.current;
  const { storedCopy, data, peers } = state;
  if (storedCopy.length === 0 || lease?.leader === undefined || data.kind !== 'absent') return;
  const peer = peers.get(nodeOf(lease.leader));
  if (peer?.incarnation !== lease.leader || peer.state !== 'up') return;
  if (isOlderThanCopy(state, lease) || belongsToSet(storedCopy, lease)) return;
  const isAssigned = lease.assignment.includes(nodeOf(state.options.self));
  if (isAssigned && canStoredCopyFollow(state, lease.generation)) return;
  state.storedCopy = [];
  emit(state, { kind: 'forget-copy' });
}

/**
 * The volume keeps the old copy until the end of a snapshot, and a release has no end. So that copy would keep all
 * later files of the log, until the disk is full.
 */
export function forgetReleasedCopy(state: State): void {
  if (!state.options.hasVolume) return;
  state.storedCopy = [];
  emit(state, { kind: 'forget-copy' });
}

/**
 * Somebody has restored an old state of the API server. The set in this Lease proves nothing, and only
 * the operator can compare the copies of all nodes (rule: recover-by-old-lease).
 */
export const isOlderThanCopy = ({ storedCopy }: State, { epoch }: CurrentLease): boolean =>
  storedCopy.some((name) => name.epoch > epoch);

/**
 * Whether the copy on the volume is an earlier state of this generation. Then a follower needs only the later
 * entries (rule: recovered-as-member). Without an entry in its generation, the copy was loaded for a
 * leadership that may never have begun.
 */
export function canStoredCopyFollow(state: State, generation: Generation): boolean {
  const { storedCopy, splits } = state;
  const last = storedCopy.at(-1);
  if (last === undefined || last.epoch === 0 || splits.length > 0) return false;
  return last.generation === generation || isBroken(state, 'recover-same-generation');
}

/**
 * Whether a loaded copy continues the log of its leader with these entries. Committed entries that a copy no longer
 * keeps count as equal. For a copy from a volume, the leader must first name its last entry, or a later
 * one (rule: recovered-as-member). The Leases can have been lost since, and this generation has begun again.
 */
export function continuesLoadedLog({ log }: State, { epoch, sequence }: Position): boolean {
  const { applied } = log;
  if (sequence === applied.sequence) return epoch === applied.epoch;
  return sequence > applied.sequence && log.holds({ epoch, sequence });
}

/** The copy follows with the log from its volume, and no leader has confirmed that log. */
export const isLogUnconfirmed = ({ snapshotAsOf }: State): boolean =>
  snapshotAsOf === Number.POSITIVE_INFINITY;

/**
 * After a failed load, an empty copy replaces the stored one. That waits until the leader has removed its writer
 * from the set, because only this volume may have the last writes (rule: last-copy-forgotten).
 */
export function mustKeepUnloadedCopy(state: State, generation: Generation): boolean {
  // A follower also accepts messages while the Lease is lost.
  const lease = state.tracker.lastKnown;
  if (!state.hasLoadFailed || lease?.generation !== generation) return false;
  return belongsToSet(state.storedCopy, lease);
}

const belongsToSet = (names: readonly CopyName[], lease: CurrentLease): boolean =>
  names.some(
    (name) => name.generation === lease.generation && lease.inSync.includes(name.incarnation),
  );

/** The copy comes from the volume, and this incarnation has neither led nor followed with it. */
export const hasUnusedLoadedCopy = ({ data }: State): boolean =>
  data.kind === 'present' && !data.used && data.isLoaded === true;

/**
 * All members of the set are gone. If the copy on this node's volume belonged to one of them, it holds
 * every committed write, and begins the next generation. If there were several members, the Lease
 * names the copy that continues.
 */
export function proposeRecovery(state: State, lease: CurrentLease): Intent | undefined {
  if (!isChosenCopy(state, lease)) return undefined;
  const generation = nextGeneration(lease.generation);
  const { self } = state.options;
  const epoch = nextEpoch(lease.epoch);
  return {
    base: lease,
    edit: { cause: 'Recovery', epoch, generation, leader: self, inSync: [self] },
    data: generation,
    loads: true,
  };
}

function isChosenCopy({ storedCopy, options }: State, lease: CurrentLease): boolean {
  const { recoverFrom } = lease;
  if (recoverFrom === undefined) return belongsToSet(storedCopy, lease);
  // `storedCopy` lacks the copy that this process has written. If it is a member, it counts as ended,
  // and another process has reported its volume (rule: recover-while-member-lives).
  if (recoverFrom === options.self) return !lease.inSync.includes(options.self);
  return storedCopy.some((name) => name.incarnation === recoverFrom);
}
