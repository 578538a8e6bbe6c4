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
import { type CurrentLease, type LeaseEdit, noEdit } from './lease.ts';
import { limits } from './limits.ts';
import { hasProcessEnded, mayBeRunning } from './membership.ts';
import { splitOf } from './split-entry.ts';

/** Adds the eligible replicas to an edit. Every edit of this replica passes through here. */
export function recordEligible(state: State, base: CurrentLease, edit: LeaseEdit): LeaseEdit {
  const eligible = chooseEligible(state, base, edit);
  return eligible.length === 0 ? edit : { ...edit, eligible };
}

/**
 * Returns the replicas that are eligible after an edit. To omit one is always safe. To list one is
 * safe because nothing commits from then on (rule: commit-past-eligible).
 */
export function chooseEligible(state: State, base: CurrentLease, edit: LeaseEdit): Incarnation[] {
  const isSameData = edit.generation === base.generation && base.inSync.length > 0;
  if (!isSameData || !state.hasSlots) return [];
  const running = edit.inSync.filter(
    (member) => member === state.options.self || mayBeRunning(state, member),
  );
  if (running.length >= Math.min(minInSync(state), limits.membersWithoutEligible)) return [];
  // Nobody joins before a pending split is committed, so it must not wait for a second member.
  if (state.log.pending.some(({ content }) => splitOf(content) !== undefined)) return [];
  return [...(base.eligible ?? []), ...base.inSync].filter(
    (one) => !edit.inSync.includes(one) && mayKeepCopy(state, one),
  );
}

function mayKeepCopy(state: State, one: Incarnation): boolean {
  if (state.leaving.has(one) || hasProcessEnded(state, one)) return false;
  return state.leadership?.progress.get(one)?.snapshot === undefined;
}

/**
 * All members were earlier containers of this pod, so the eligible replicas return to the set. One of
 * them then campaigns. The ended members stay, because their volumes can be needed if none does.
 */
export function proposeReinstatement(state: State): Intent | undefined {
  const lease = state.tracker.current;
  if (lease?.eligible === undefined || state.isShuttingDown) return undefined;
  if (!haveMembersEnded(state, lease)) return undefined;
  const inSync = [...new Set([...lease.inSync, ...lease.eligible])];
  return { base: lease, edit: { ...noEdit(lease), cause: 'Reinstate', leader: undefined, inSync } };
}

/** This incarnation is only certain about earlier containers of its own pod. */
export const haveMembersEnded = ({ options }: State, { inSync }: CurrentLease): boolean =>
  inSync.length > 0 && inSync.every((member) => options.gone.has(member));
