/**
 * Notices that a disk is full, hangs or is too slow, and when it works again.
 *
 * A check runs only while operations are in progress. It counts checks in time instead of milliseconds, because
 * a busy host also delays the answers of a good disk.
 */

import type { Scheduler } from '@r-db/kubernetes/scheduler.ts';
import { limits } from './limits.ts';

export interface DiskHealthOptions {
  readonly scheduler: Scheduler;
  /** Since when the oldest operation waits for the disk; undefined if none does. */
  readonly waitsSinceMs: () => number | undefined;
  /** Called after each change. Undefined: the disk works. */
  readonly onChange: (problem: string | undefined) => void;
}

export class DiskHealth {
  readonly #options: DiskHealthOptions;
  #problem: string | undefined;
  #isChecking = false;
  /** How many checks in a row were in time and found a late operation. */
  #lateChecks = 0;
  /** How many checks in a row found a disk that works, since the last problem. */
  #goodChecks = 0;
  /** How many good checks end a problem. Doubles while the problem returns soon. */
  #goodChecksNeeded: number = limits.goodChecksMin;
  #endedAtMs = Number.NEGATIVE_INFINITY;
  #cancel = (): void => {};

  constructor(options: DiskHealthOptions) {
    this.#options = options;
  }

  /** The last report was a problem. */
  get hasProblem(): boolean {
    return this.#problem !== undefined;
  }

  /** Call this when an operation begins. */
  watch(): void {
    if (this.#isChecking) return;
    this.#isChecking = true;
    const { scheduler } = this.#options;
    const dueMs = scheduler.nowMs() + limits.checkMs;
    this.#cancel = scheduler.after(limits.checkMs, () => {
      this.#isChecking = false;
      this.#check(scheduler.nowMs() - dueMs < limits.checkMs);
    });
  }

  /** An operation has failed. */
  report(problem: string): void {
    this.#goodChecks = 0;
    this.watch();
    if (this.#problem !== undefined) return;
    const { scheduler, onChange } = this.#options;
    const { goodChecksMin, goodChecksMax, checkMs } = limits;
    const returnsSoon = scheduler.nowMs() - this.#endedAtMs < goodChecksMax * checkMs;
    const next = returnsSoon ? this.#goodChecksNeeded * 2 : goodChecksMin;
    this.#goodChecksNeeded = Math.min(next, goodChecksMax);
    this.#problem = problem;
    onChange(problem);
  }

  close(): void {
    this.#cancel();
    this.#isChecking = true;
  }

  #check(isInTime: boolean): void {
    const { scheduler, waitsSinceMs } = this.#options;
    const sinceMs = waitsSinceMs();
    const waitedMs = sinceMs === undefined ? 0 : scheduler.nowMs() - sinceMs;
    const isLate = waitedMs >= limits.checkMs;
    if (!isLate) this.#lateChecks = 0;
    else if (isInTime) this.#lateChecks++;
    this.#goodChecks = isLate ? 0 : this.#goodChecks + 1;
    if (this.#lateChecks >= limits.lateChecksMax) {
      this.report(`no answer for ${Math.round(waitedMs / 1_000)} s`);
    }
    if (this.#problem !== undefined && this.#goodChecks >= this.#goodChecksNeeded) {
      this.#problem = undefined;
      this.#endedAtMs = scheduler.nowMs();
      this.#options.onChange(undefined);
    }
    if (this.#problem !== undefined || sinceMs !== undefined) this.watch();
  }
}

/** Runs long work on a disk. Reports a problem if `onProgress` isn't called for seconds. The problem ends when the work succeeds. */
export async function watchProgress<T>(
  options: Omit<DiskHealthOptions, 'waitsSinceMs'>,
  work: (onProgress: () => void) => Promise<T>,
): Promise<T> {
  const { scheduler, onChange } = options;
  let progressMs = scheduler.nowMs();
  const health = new DiskHealth({ ...options, waitsSinceMs: () => progressMs });
  health.watch();
  try {
    const result = await work(() => {
      progressMs = scheduler.nowMs();
    });
    if (health.hasProblem) onChange(undefined);
    return result;
  } finally {
    health.close();
  }
}
