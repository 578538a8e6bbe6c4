/** Decides when this node creates, keeps and drops its copy of the shard. */

import { type Data, emit, type Intent, isBroken, type State } from './core-state.ts';
import { type Generation, nodeOf } from './identity.ts';
import { listHolders } from './lease.ts';
import { canStoredCopyFollow, hasUnusedLoadedCopy, mustKeepUnloadedCopy } from './stored-copy.ts';

/**
 * Drops a copy that nothing needs: one of an older generation (rule: old-generation-kept), or one
 * outside the in-sync set that will not join it. While the Lease is lost or unknown, every copy is
 * kept.
 *
 * A quorum read can report the next generation before the watch does. Until then, the Lease of another
 * shard can still prove that the log of this copy holds a committed split, whose data that shard needs.
 */
export function dropUnneededCopy(state: State, intent: Intent | undefined): void {
  const { data } = state;
  if (data.kind !== 'present') return;
  // This node followed with the copy on its volume, which now begins the next generation.
  const isLoadedAgain = intent?.loads === true && intent.data !== data.generation;
  if (isLoadedAgain) state.following = undefined;
  else if (isCopyNeeded(state, data, intent)) return;
  if (data.generation < (state.tracker.current?.generation ?? 0)) {
    // Messages of an older generation are refused from now on.
    state.following = undefined;
    if (state.log.hasPending && !isRangeKnown(state)) return;
  }
  // A late request of an earlier process can have begun the generation for which the copy was loaded.
  // Then it is needed for the next one.
  const keepsStored = isLoadedAgain || hasUnusedLoadedCopy(state);
  state.data = { kind: 'dropping' };
  const { generation } = data;
  emit(state, { kind: 'drop-data', generation, ...(keepsStored && { keepsStored }) });
}

/**
 * Whether the copy exists. If not, starts to create it, unless an older copy is still being
 * dropped, or its slots may have changed (rule: range-from-old-leases).
 */
export function ensureCopy(state: State, generation: Generation, loads?: true): boolean {
  const { data } = state;
  if (data.kind === 'present' && data.generation === generation) return true;
  if (loads === undefined && mustKeepUnloadedCopy(state, generation)) return false;
  const mayCreate = state.hasSlots && isRangeKnown(state);
  if (data.kind === 'absent' && mayCreate && state.writes.dueMs <= state.nowMs) {
    state.data = { kind: 'creating', generation, ...(loads && { loads }) };
    const follows =
      loads === undefined && !state.hasLoadFailed && canStoredCopyFollow(state, generation);
    const from = follows ? ({ loads: true, follows } as const) : { ...(loads && { loads }) };
    emit(state, { kind: 'create-data', generation, ...from });
  }
  return false;
}

const isRangeKnown = (state: State): boolean =>
  state.tracker.isGenerationWatched || isBroken(state, 'range-from-old-leases');

function isCopyNeeded(
  state: State,
  { generation, used }: Extract<Data, { kind: 'present' }>,
  intent: Intent | undefined,
): boolean {
  const lease = state.tracker.current;
  const { self } = state.options;
  if (lease === undefined || state.isShuttingDown) return true;
  if (generation < lease.generation) return false;
  // The copy was split off since this state of the Lease.
  if (lease.parent !== undefined) return true;
  // A shard with a free Lease starts with an empty copy. The remains of an earlier leadership can
  // lack later writes.
  if (intent?.data === generation && !used) return true;
  // Only its own leadership may use a copy from the volume. For all others, its log is unknown.
  if (hasUnusedLoadedCopy(state)) {
    return state.tracker.possibleEdits.some((edit) => edit.leader === self);
  }
  // A follower that will join the set keeps its copy, no matter which node leads.
  if (generation === lease.generation && lease.inSync.length > 0) {
    if (lease.assignment.includes(nodeOf(self))) return true;
  }
  // The leader can count on entries that this replica acknowledged, and can add it to the set. So
  // the copy stays while that leader leads, even if a Lease in between lists other members.
  if (state.following !== undefined) return true;
  const mayLead = state.tracker.possibleEdits.some(
    (edit) => edit.generation === generation && edit.inSync.includes(self),
  );
  return mayLead || (generation === lease.generation && listHolders(lease).includes(self));
}
