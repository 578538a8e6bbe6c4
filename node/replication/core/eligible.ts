/**
 * Eligible replicas: former members that still hold every committed write (rule: last-member-trusted).
 *
 * A leader without enough members commits nothing, so the members that it has removed miss nothing. The
 * Lease lists them while the set has only one running member. They give no promises and never campaign.
 * But if the whole set has certainly ended, they become members again, and the shard keeps its data.
 * Kafka has the same concept, eligible leader replicas (KIP-966).
 */

import { type Intent, minInSync, type State } from './core-state.ts';
import type { Incarnation } from './identity.ts';
import { type CurrentLease, type LeaseEdit, listHolders, noEdit } from './lease.ts';
import { limits } from './limits.ts';
import { hasProcessEnded, mayBeRunning } from './membership.ts';
import { hasPendingSplit } from './split.ts';

/** Adds the eligible replicas to an edit. Every edit of this replica passes through here. */
export function recordEligible(state: State, base: CurrentLease, edit: LeaseEdit): LeaseEdit {
  const eligible = chooseEligible(state, base, edit);
  return eligible.length === 0 ? edit : { ...edit, eligible };
}

/**
 * Returns the replicas that are eligible after an edit. An omitted one only loses its protection. A listed
 * one stays complete, because nothing commits from then on (rule: commit-past-eligible).
 */
export function chooseEligible(state: State, base: CurrentLease, edit: LeaseEdit): Incarnation[] {
  const isSameData = edit.generation === base.generation && base.inSync.length > 0;
  if (!isSameData || !state.hasSlots) return [];
  const running = edit.inSync.filter(
    (member) => member === state.options.self || mayBeRunning(state, member),
  );
  if (running.length >= Math.min(minInSync(state), limits.membersWithoutEligible)) return [];
  if (blocksSplit(state, base)) return [];
  const removed = base.inSync.filter(
    (one) => !edit.inSync.includes(one) && isCopyCertain(state, base, one),
  );
  const staying = (base.eligible ?? []).filter((one) => !edit.inSync.includes(one));
  return [...new Set([...staying, ...removed])].filter((one) => mayKeepCopy(state, one));
}

/** Only eligible replicas can join while a split is pending. The shard must not wait for them if another one is ready. */
function blocksSplit(state: State, { eligible = [] }: CurrentLease): boolean {
  const joining = state.leadership?.joining;
  return joining !== undefined && !eligible.includes(joining) && hasPendingSplit(state);
}

/** Until the first commit of a new shard, a member can lack a copy (rule: campaign-without-copy). */
function isCopyCertain(state: State, { leader }: CurrentLease, member: Incarnation): boolean {
  const { log, splitSequence, leadership } = state;
  if (splitSequence === undefined || log.applied.sequence > splitSequence) return true;
  return member === leader || leadership?.progress.get(member)?.held !== undefined;
}

function mayKeepCopy(state: State, one: Incarnation): boolean {
  // A replica only removes itself when it shuts down.
  if (one === state.options.self || state.leaving.has(one)) return false;
  return (
    !hasProcessEnded(state, one) && state.leadership?.progress.get(one)?.snapshot === undefined
  );
}

/**
 * All members have ended, so the eligible replicas return to the set. One of them then campaigns. The
 * ended members stay, because their volumes can be needed if none does.
 */
export function proposeReinstatement(lease: CurrentLease): Intent {
  const inSync = [...new Set(listHolders(lease))];
  return { base: lease, edit: { ...noEdit(lease), cause: 'Reinstate', leader: undefined, inSync } };
}
