/**
 * Lets a replica outside the in-sync set catch up with steady writes (rule: grow-not-caught-up).
 *
 * The next batch begins at each commit. So a replica that answers later than the members would
 * never hold the whole log. Therefore a commit waits until this replica lacks fewer entries than at
 * the last commit. That costs about as much time as its membership will. A later commit is always safe.
 * It also waits while it would push entries out of the log that the replica lacks. One batch can do that.
 *
 * A leader that shuts down also waits for a slow replica, which can soon have the only copy.
 */

import {
  type Leadership,
  type Progress,
  promiseMs,
  type State,
  type Target,
} from './core-state.ts';
import { limits } from './limits.ts';
import { silenceMs } from './membership.ts';
import type { Position } from './position.ts';

/** Call this when nothing else delays the commit. If it returns false, the batch must commit now. */
export function delayCommit(state: State, leadership: Leadership): boolean {
  const { nowMs } = state;
  const { targets } = leadership;
  if (targets.some((target) => fallsBehind(state, target))) {
    leadership.commitDueMs ??= nowMs + longestWaitMs(state);
    if (nowMs < leadership.commitDueMs) return true;
  }
  for (const target of targets) {
    if (fallsBehind(state, target)) {
      target.progress.unpacedUntilMs = nowMs + promiseMs(state) * limits.unpacedPromises;
    }
    target.progress.lagAtCommit = pacedLag(state, target);
  }
  return false;
}

function fallsBehind(state: State, target: Target): boolean {
  const held = pacedPosition(state, target);
  if (held !== undefined && state.log.canForgetAtCommit(held)) return true;
  const lag = pacedLag(state, target) ?? 0;
  return lag > 0 && lag >= (target.progress.lagAtCommit ?? Number.POSITIVE_INFINITY);
}

/** Returns the number of entries that a replica lacks. Undefined: this number may grow. */
function pacedLag(state: State, target: Target): number | undefined {
  const { log, isShuttingDown } = state;
  const held = pacedPosition(state, target);
  if (held === undefined) return undefined;
  // A snapshot can take minutes. It only delays writes that would restart it, except in a shutdown.
  const mustShrink =
    isShuttingDown || target.progress.snapshot === undefined || log.canForgetSoon(held);
  return mustShrink ? log.last.sequence - held.sequence : undefined;
}

/** Returns the last entry that a replica holds. Undefined: commits don't wait for it here. */
function pacedPosition(state: State, { to, progress }: Target): Position | undefined {
  const { nowMs, leaving, isShuttingDown } = state;
  const { isMember, sendAfter, held, snapshot } = progress;
  if (isMember) return undefined;
  const isSilent = nowMs - progress.lastMessageAtMs >= silenceMs(state);
  if (isSilent || leaving.has(to) || progress.outOfMemoryAnswers > 0) return undefined;
  const takesEntries = snapshot === undefined ? held !== undefined : snapshot.number !== undefined;
  return takesEntries && (isShuttingDown || !isTooSlow(state, progress)) ? sendAfter : undefined;
}

/** Such a member would slow down all writes. */
const isTooSlow = (state: State, { roundTripMs, unpacedUntilMs }: Progress): boolean =>
  state.nowMs < unpacedUntilMs || 2 * roundTripMs > longestWaitMs(state);

/** Slow disks, links or processors also delay the members. A replica like them must still be able to join. */
function longestWaitMs(state: State): number {
  if (state.isShuttingDown) return promiseMs(state) * limits.shutdownPacePromises;
  let waitMs = promiseMs(state) * limits.pacePromises;
  for (const { progress } of state.leadership?.targets ?? []) {
    if (progress.isMember) waitMs = Math.max(waitMs, progress.roundTripMs * limits.paceRoundTrips);
  }
  return Math.min(waitMs, promiseMs(state));
}
