/** What clients learn about the volume of this node. */
import type { Serving } from '../engine/shard-functions.ts';
import type { Clock } from '../runtime/clock.ts';
import type { ProcessStatistics } from '../runtime/statistics.ts';

type Statistics = Pick<ProcessStatistics, 'sum'>;

export interface StorageState {
  readonly statistics: Statistics;
  readonly clock: Clock;
  /** Milliseconds since the Unix epoch. */
  readonly startedMs: number;
  settings(): { readonly dataDirectory?: string | undefined };
}

export const isLoading = (statistics: Statistics): boolean => statistics.sum('copiesLoading') > 0;

export const isDiskFailing = (statistics: Statistics): boolean => statistics.sum('diskFailing') > 0;

/** The volume has all writes that were confirmed before this time, in monotonic milliseconds. */
export function syncedUntilMs({ statistics, clock }: StorageState): number {
  const unsyncedSinceMs = statistics.sum('unsyncedSinceMs');
  return unsyncedSinceMs === 0 ? clock.monotonicMs() : unsyncedSinceMs;
}

/**
 * The same in milliseconds since the Unix epoch, for LASTSAVE and INFO. Without a volume, it is the start of the
 * process, as in a Redis that has never saved.
 */
export function savedUntilMs(state: StorageState): number {
  const { clock, settings, startedMs } = state;
  if (settings().dataDirectory === undefined) return startedMs;
  return clock.nowMs() - (clock.monotonicMs() - syncedUntilMs(state));
}

/**
 * The error for a command that has waited for its shard in vain, because the shard is being loaded or can't be
 * stored. Clients of Redis know both texts. Undefined: there is another reason.
 */
export function storageError(statistics: Statistics, serving: Serving): string | undefined {
  if (serving.role === 'starting' && isLoading(statistics)) {
    return 'LOADING Redis is loading the dataset in memory';
  }
  if (serving.role === 'leader' && !serving.writable && isDiskFailing(statistics)) {
    return 'MISCONF The disk of this node stores nothing, and no other node can lead the shard. Writes are refused until the disk works.';
  }
  return undefined;
}
