/**
 * A leader without other replicas: the shard has one copy, or the nodes of a new assignment have
 * not come yet.
 *
 * While no other replica is in the in-sync set, can be in it, or is assigned, the engine commits
 * alone and writes no log entries, unless a volume or a backup needs them. When that ends, the log starts at a position that no replica can
 * hold. The writes from that time are in the copy but in no entry, so every other replica needs a
 * snapshot.
 */

import { emit, type Leadership, type State } from './core-state.ts';
import { nodeOf } from './identity.ts';
import { inSyncSets } from './in-sync.ts';

/** Begins or ends this state. Its end is published before anything is replicated. */
export function updateAlone(state: State): void {
  const { leadership, serving } = state;
  if (leadership === undefined) return;
  leadership.almostAlone = isWithoutOthers(state, leadership);
  const alone = leadership.almostAlone && !state.log.hasPending;
  if (alone === leadership.alone) return;
  leadership.alone = alone;
  if (alone) return;
  if (serving.role === 'leader') {
    state.serving = { ...serving, alone };
    emit(state, { kind: 'publish', serving: state.serving });
  }
  endAlone(state, leadership);
}

/** All writes that the engine committed alone count as one entry, which no replica has. */
export function endAlone({ log }: State, { epoch }: Leadership): void {
  log.reset({ epoch, sequence: log.last.sequence + 1 });
}

function isWithoutOthers(state: State, leadership: Leadership): boolean {
  const { self, hasVolume } = state.options;
  if (hasVolume || state.needsEntries) return false;
  const { maximal, minimal, eligible } = inSyncSets(state);
  if (maximal.size !== 1 || !minimal.has(self) || eligible.size > 0) return false;
  if (leadership.handOver !== undefined || leadership.split !== undefined) return false;
  const node = nodeOf(self);
  return state.tracker.lastKnown?.assignment.every((one) => one === node) ?? false;
}
