/** Derives the content of the shard's control block from the state. */

import { emit, isBroken, type State } from './core-state.ts';
import { captureFreshness } from './freshness.ts';
import type { CoreServing } from './inputs-and-effects.ts';
import { readUntilMs } from './reads.ts';
import { hasInherited, mayWrite } from './replicate.ts';
import { isStartOverdue, refusesWrites } from './shortage.ts';
import { hasUnusedLoadedCopy } from './stored-copy.ts';
import { isSuccessorAwaited } from './successor.ts';

/** Publishes the control block if its content has changed. */
export function publish(state: State): void {
  const wanted = servingOf(state);
  if (isSameServing(wanted, state.serving)) return;
  captureFreshness(state);
  state.serving = wanted;
  emit(state, { kind: 'publish', serving: wanted });
}

function isSameServing(a: CoreServing, b: CoreServing): boolean {
  if (a.role !== 'leader' || b.role !== 'leader') return a.role === b.role;
  return (
    a.readUntilMs === b.readUntilMs &&
    a.writable === b.writable &&
    a.alone === b.alone &&
    a.tooFewReplicas === b.tooFewReplicas &&
    a.isDiskFailing === b.isDiskFailing &&
    a.epoch === b.epoch &&
    a.generation === b.generation
  );
}

function servingOf(state: State): CoreServing {
  const { leadership, tracker, options } = state;
  if (leadership === undefined) {
    const { data } = state;
    const isLoading =
      hasUnusedLoadedCopy(state) || (data.kind === 'creating' && data.loads === true);
    const taking = isLoading || (!state.isShuttingDown && tracker.writing?.leader === options.self);
    return { role: taking || isSuccessorAwaited(state) ? 'starting' : 'elsewhere' };
  }
  // The engine already has this state when the slots arrive, so their clients wait for the leader.
  if (!state.hasSlots) return { role: 'starting' };
  // The leader serves only after its inherited entries are committed. An earlier read can lack a
  // write that another leader acknowledged, and would still pass the check of the clock. The role
  // `leader` comes later and changes the leadership counter, which stops such a read.
  if (hasInherited(state, leadership) && !isBroken(state, 'take-over-reads-early')) {
    // Without a redirect target, the engine refuses commands instead of parking them.
    return { role: isStartOverdue(state, leadership) ? 'elsewhere' : 'starting' };
  }
  const { epoch, generation, alone } = leadership;
  const serving = {
    role: 'leader',
    epoch,
    generation,
    alone,
    readUntilMs: readUntilMs(state),
    writable: mayWrite(state, leadership),
  } as const;
  if (!refusesWrites(state, leadership)) return serving;
  return state.isDiskFailing
    ? { ...serving, isDiskFailing: true }
    : { ...serving, tooFewReplicas: true };
}
