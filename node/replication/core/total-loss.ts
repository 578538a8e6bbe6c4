/**
 * Total loss: every member of the in-sync set is certainly gone, and no replica is eligible
 * (rule: loss-assumed).
 *
 * This incarnation is certain only about earlier containers of its own pod. It never claims their
 * data, except a copy on its own volume (stored-copy.ts). Under `Reset` it starts the next generation
 * with an empty copy. Under `Hold` it reports the loss, and a person decides. The operator judges
 * whether other incarnations are gone, and chooses the stored copy that continues.
 */

import { assignmentRank, emitEvent, type Intent, type State } from './core-state.ts';
import { proposeReinstatement } from './eligible.ts';
import { nextEpoch, nextGeneration } from './identity.ts';
import { type CurrentLease, noEdit } from './lease.ts';
import { isConnected } from './replicate.ts';
import { hasSplit } from './split.ts';
import { isOlderThanCopy, proposeRecovery } from './stored-copy.ts';

export function proposeNextGeneration(state: State): Intent | undefined {
  const lease = state.tracker.current;
  if (lease === undefined || state.isShuttingDown) return undefined;
  if (lease.recoverFrom === undefined) {
    if (!haveMembersEnded(state, lease) || isOlderThanCopy(state, lease)) return undefined;
  }
  // A living copy is better than one that this node can't load.
  if (state.hasLoadFailed && lease.eligible?.some((one) => isConnected(state, one))) {
    return proposeReinstatement(lease);
  }
  const recovery = proposeRecovery(state, lease);
  // Otherwise another node has the chosen copy.
  if (recovery !== undefined || lease.recoverFrom !== undefined) return recovery;
  // The own volume comes first, because eligible replicas can be unreachable for a long time.
  if (lease.eligible !== undefined) return proposeReinstatement(lease);
  if (state.totalLoss === 'Hold') {
    if (state.lossReportedFor !== lease.generation) {
      state.lossReportedFor = lease.generation;
      emitEvent(state, { kind: 'total-loss', generation: lease.generation, action: 'held' });
    }
    return undefined;
  }
  // Nobody knows whether the split was committed. So the child first begins empty, as an own shard.
  const { child } = state;
  if (child !== undefined && !hasSplit(state, child.shard)) return removeLostLeader(lease);
  const { self } = state.options;
  const generation = nextGeneration(lease.generation);
  // Another node is preferred. So this one only records the loss, and leaves the free Lease to that
  // node. A read comes first, because a list reports one Lease after the other. Until the answer,
  // this node also learns about a planned child.
  if (assignmentRank(state, lease) !== 0) {
    const { epoch } = lease;
    return {
      base: lease,
      edit: { cause: 'TotalLoss', epoch, generation, leader: undefined, inSync: [] },
      confirmedAfter: 0,
    };
  }
  const epoch = nextEpoch(lease.epoch);
  return {
    base: lease,
    edit: { cause: 'Restart', epoch, generation, leader: self, inSync: [self] },
    data: generation,
  };
}

/**
 * A late request of the old leader could still add a living member, and the shard would not be lost.
 * After this change, such a request fails. Only then does the plan of a split end.
 */
function removeLostLeader(lease: CurrentLease): Intent | undefined {
  if (lease.leader === undefined) return undefined;
  return { base: lease, edit: { ...noEdit(lease), leader: undefined } };
}

/** Call this when the edit in flight has won. The next leader finds a free Lease, so it reports no loss. */
export function reportRecordedLoss(state: State): void {
  const edit = state.tracker.writing;
  if (edit?.cause !== 'TotalLoss') return;
  emitEvent(state, { kind: 'total-loss', generation: edit.generation, action: 'reset' });
}

export const isLost = (state: State, lease: CurrentLease): boolean =>
  haveMembersEnded(state, lease) && lease.eligible === undefined;

const haveMembersEnded = ({ options }: State, { inSync }: CurrentLease): boolean =>
  inSync.length > 0 && inSync.every((member) => options.gone.has(member));
