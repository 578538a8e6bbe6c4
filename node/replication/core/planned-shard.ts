/**
 * A planned shard: its slots still belong to its parent on this node (split.ts).
 *
 * The leader of the parent prepares the Lease of the planned shard. It then leads this shard without
 * a copy, and collects promises for it. The shard begins when the parent gives it slots. Until then
 * no replica campaigns, and the in-sync set changes only with that of the parent.
 */

import { emit, type Intent, isBroken, type State } from './core-state.ts';
import { retryEarlyMessage } from './follow-leader.ts';
import { unknownFreshness } from './freshness.ts';
import { type Epoch, nextGeneration } from './identity.ts';
import { inSyncSets, promiseSet } from './in-sync.ts';
import type { Input } from './inputs-and-effects.ts';
import { stepDown } from './leadership-changes.ts';
import { type CurrentLease, type LeaseEdit, noEdit } from './lease.ts';
import { promisedUntilMs } from './promises.ts';
import type { Preparation } from './split.ts';
import { isLost } from './total-loss.ts';

/**
 * Gives the planned shard up together with its parent (rule: planned-leader-kept). Once the log of
 * the parent contains the split, a shutdown first waits for the copy.
 */
export function endPreparation(state: State): void {
  const { leadership, parent } = state;
  if (leadership === undefined) return;
  const isLeading = parent?.kind === 'leading' && parent.epoch === leadership.epoch;
  const isLeaving = state.isShuttingDown && !(isLeading && parent.inSync === undefined);
  if (isLeaving || !isLeading) stepDown(state, leadership, 'OtherLeader');
}

/** Returns the change of the planned shard's Lease that is due, if there is one. */
export function proposePlannedEdit(state: State): Intent | undefined {
  const { tracker, isShuttingDown } = state;
  const lease = tracker.current;
  // The first change after the split removes the parent (rule: prepare-after-split).
  if (lease === undefined) return undefined;
  if (lease.parent === undefined && !isBroken(state, 'prepare-after-split')) return undefined;
  const edit = isShuttingDown
    ? undefined
    : (proposePreparation(state, lease) ?? endLost(state, lease));
  if (edit !== undefined) return edit;
  if (!tracker.hasUnresolved) return undefined;
  return { base: lease, edit: { ...noEdit(lease), parent: lease.parent } };
}

function proposePreparation(state: State, lease: CurrentLease): Intent | undefined {
  const { parent, options } = state;
  const { self } = options;
  if (parent?.kind !== 'leading' || parent.inSync === undefined) return undefined;
  const inSync = new Set(parent.inSync);
  const isOwn = lease.leader === self && lease.epoch === parent.epoch;
  if (
    isOwn &&
    inSync.size === lease.inSync.length &&
    lease.inSync.every((one) => inSync.has(one))
  ) {
    return undefined;
  }
  const epoch = preparationEpoch(state, lease, parent.epoch);
  if (epoch === undefined) return undefined;
  const { generation } = lease;
  const edit = { cause: 'Prepare', epoch, generation, leader: self, inSync: [...inSync] } as const;
  return { base: lease, edit: { ...edit, parent: lease.parent } };
}

/** A replaced leader of the parent must not take the Lease back (rule: prepare-by-old-leader). */
function preparationEpoch(
  state: State,
  { epoch, leader }: CurrentLease,
  parentEpoch: Epoch,
): Epoch | undefined {
  const isOwn = leader === state.options.self && epoch === parentEpoch;
  return epoch < parentEpoch || isOwn ? parentEpoch : undefined;
}

/**
 * All copies of the parent are gone, so the planned shard begins empty, like the parent. This also
 * ends a plan that nobody has prepared. Otherwise a late request could still prepare it.
 */
function endLost(state: State, lease: CurrentLease): Intent | undefined {
  if (state.parent?.kind !== 'lost') return undefined;
  if (lease.inSync.length > 0 && !isLost(state, lease)) return undefined;
  const generation = nextGeneration(lease.generation);
  const { epoch } = lease;
  return {
    base: lease,
    edit: { cause: 'TotalLoss', epoch, generation, leader: undefined, inSync: [] },
  };
}

/**
 * The edit that removes the parent records which entry split this shard off. A member of the in-sync
 * set can hold that entry as pending, and learn about the commit only after this shard has changed
 * its leader.
 */
export function recordSplit({ splitEpoch }: State, { base, edit }: Intent): LeaseEdit {
  const isRemoved = base.parent !== undefined && edit.parent === undefined;
  return isRemoved && splitEpoch > 0 ? { ...edit, splitEpoch } : edit;
}

/** What the parent needs to know before it splits. */
export function preparation(state: State): Preparation | undefined {
  const { leadership, tracker, nowMs } = state;
  const lease = tracker.current;
  if (leadership === undefined || lease?.epoch !== leadership.epoch) return undefined;
  if (tracker.possibleEdits.length > 0) return undefined;
  const hasPromises = promisedUntilMs(state, promiseSet(state)) > nowMs;
  return { epoch: leadership.epoch, inSync: [...inSyncSets(state).maximal], hasPromises };
}

/** The parent has given slots to this shard, and a copy if it had one. */
export function receiveSlots(
  state: State,
  { split: { generation, at }, copy }: Extract<Input, { kind: 'slots-received' }>,
): void {
  state.hasSlots = true;
  state.splitEpoch = at.epoch;
  state.splitSequence = at.sequence;
  state.parent = undefined;
  if (copy === 'none') return;
  state.log.reset(at);
  state.snapshotAsOf = 0;
  state.freshness = unknownFreshness();
  state.complete = true;
  if (copy === 'complete') {
    state.data = { kind: 'present', generation, used: true };
    retryEarlyMessage(state);
  } else {
    state.data = { kind: 'dropping' };
    emit(state, { kind: 'drop-data', generation });
  }
}
