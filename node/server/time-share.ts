/** Limits background work between batches to a share of the thread's time, because clients wait meanwhile. */
import { processLimits } from './limits.ts';

export class TimeShare {
  #creditMs = 0;
  #countedMs = 0;

  /** Runs slices until one returns false, or the share is used up. */
  runSlices(runSlice: () => boolean): void {
    const { betweenBatchesShare, betweenBatchesMsMax } = processLimits;
    const startMs = performance.now();
    const earnedMs = (startMs - this.#countedMs) * betweenBatchesShare;
    const endMs = startMs + Math.min(this.#creditMs + earnedMs, betweenBatchesMsMax);
    while (performance.now() < endMs && runSlice());
    // A longer slice was probably interrupted by another process.
    this.#creditMs = Math.max(endMs - performance.now(), -betweenBatchesMsMax);
    this.#countedMs = startMs;
  }
}
