/**
 * Lets a replica outside the in-sync set catch up with steady writes (rule: grow-not-caught-up).
 *
 * The next batch begins at each commit. So a replica that answers later than the members would
 * never hold the whole log. Therefore a commit waits until this replica lacks fewer entries than at
 * the last commit. That costs about as much time as its membership will. A later commit is always safe.
 */

import { type Leadership, promiseMs, type State, type Target } from './core-state.ts';
import { limits } from './limits.ts';
import { silenceMs } from './membership.ts';

/** Call this when nothing else delays the commit. If it returns false, the batch must commit now. */
export function delayCommit(state: State, leadership: Leadership): boolean {
  const { nowMs } = state;
  const { targets } = leadership;
  if (targets.some((target) => fallsBehind(state, target))) {
    leadership.commitDueMs ??= nowMs + promiseMs(state) * limits.pacePromises;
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
  const lag = pacedLag(state, target) ?? 0;
  return lag > 0 && lag >= (target.progress.lagAtCommit ?? Number.POSITIVE_INFINITY);
}

/** Returns the number of entries that a replica lacks. Undefined: commits don't wait for it here. */
function pacedLag(state: State, { to, progress }: Target): number | undefined {
  const { nowMs, log, leaving } = state;
  const { isMember, sendAfter, held, snapshot } = progress;
  if (isMember || sendAfter === undefined || nowMs < progress.unpacedUntilMs) return undefined;
  const isSilent = nowMs - progress.lastMessageAtMs >= silenceMs(state);
  if (isSilent || leaving.has(to) || progress.outOfMemoryAnswers > 0) return undefined;
  // Such a member would slow down all writes.
  if (2 * progress.roundTripMs > promiseMs(state) * limits.pacePromises) return undefined;
  // A snapshot can take minutes. It only delays writes if they would make it start again.
  const isPaced =
    snapshot === undefined
      ? held !== undefined
      : snapshot.number !== undefined && log.canForgetSoon(sendAfter);
  return isPaced ? log.last.sequence - sendAfter.sequence : undefined;
}
