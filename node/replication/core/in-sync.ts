/**
 * The in-sync set while compare-and-sets are in progress (rules: grow-late, shrink-early).
 *
 * The stored set is one of several: the confirmed one, or the result of any unresolved edit.
 * `maximal` is their union. Every replica in it must hold a write before it commits, and must have
 * promised before the leader serves reads. `minimal` is their intersection: the replicas that are
 * certainly in the set.
 */

import { type InSyncSets, isBroken, minInSync, type State } from './core-state.ts';
import type { Incarnation } from './identity.ts';
import type { BreakableRule } from './rules.ts';

/** The sets of the last valid Lease. While the Lease is lost, they don't change. */
export function inSyncSets(state: State): InSyncSets {
  const { tracker, options } = state;
  const { changes } = tracker;
  if (state.sets.changes !== changes) {
    const edits = tracker.possibleEdits;
    const mayNameOtherLeader = edits.some(({ leader }) => leader !== options.self);
    const sets = setsOf(tracker.lastKnown?.inSync ?? [], edits);
    const eligible = new Set([tracker.lastKnown, ...edits].flatMap((one) => one?.eligible ?? []));
    state.sets = { ...sets, eligible, mayNameOtherLeader, changes };
  }
  return state.sets;
}

export function setsOf(
  confirmed: readonly Incarnation[],
  edits: readonly { readonly inSync: readonly Incarnation[] }[],
): Pick<InSyncSets, 'maximal' | 'minimal'> {
  const maximal = new Set(confirmed);
  let minimal = new Set(confirmed);
  for (const { inSync } of edits) {
    for (const member of inSync) maximal.add(member);
    minimal = minimal.intersection(new Set(inSync));
  }
  return { maximal, minimal };
}

/**
 * The replicas that must acknowledge a batch before it commits: `maximal`
 * (rule: commit-by-majority).
 */
export const commitSet = (state: State): ReadonlySet<Incarnation> =>
  without(state, commitRules.early, commitRules.late);

/** The replicas whose promises a read needs: `maximal` (rule: read-unchecked). */
export const promiseSet = (state: State): ReadonlySet<Incarnation> =>
  without(state, promiseRules.early, promiseRules.late);

const commitRules = {
  early: ['shrink-early', 'shrink-early-commit'],
  late: ['grow-late', 'grow-late-commit'],
} as const satisfies Record<string, readonly BreakableRule[]>;
const promiseRules = {
  early: ['shrink-early', 'shrink-early-promise'],
  late: ['grow-late', 'grow-late-promise'],
} as const satisfies Record<string, readonly BreakableRule[]>;

/** Whether enough copies are certainly in sync (rule: minimum-of-maximal). */
export function enoughInSync(state: State): boolean {
  const { maximal, minimal } = inSyncSets(state);
  let count = minimal.size;
  if (isBroken(state, 'minimum-of-maximal')) count = maximal.size;
  if (isBroken(state, 'minimum-of-confirmed')) count = state.tracker.lastKnown?.inSync.length ?? 0;
  return count >= minInSync(state) && !mustWaitForEligible(state);
}

/** An eligible replica must not miss a commit, so the leader removes it first (rule: commit-past-eligible). */
export const mustWaitForEligible = (state: State): boolean =>
  inSyncSets(state).eligible.size > 0 && !isBroken(state, 'commit-past-eligible');

/** Whether the Lease can count on the copy of this replica. */
export function mayBeHolder(state: State, one: Incarnation): boolean {
  const { maximal, eligible } = inSyncSets(state);
  return maximal.has(one) || eligible.has(one);
}

/**
 * Returns `maximal`. With a rule that the simulation breaks, unresolved changes count too early or
 * too late.
 */
function without(
  state: State,
  early: readonly BreakableRule[],
  late: readonly BreakableRule[],
): ReadonlySet<Incarnation> {
  const { maximal, minimal } = inSyncSets(state);
  if (state.options.replication.broken === undefined) return maximal;
  const confirmed = new Set(state.tracker.lastKnown?.inSync ?? []);
  if (early.some((rule) => isBroken(state, rule))) {
    return new Set([...maximal].filter((one) => minimal.has(one) || !confirmed.has(one)));
  }
  return late.some((rule) => isBroken(state, rule)) ? confirmed : maximal;
}
