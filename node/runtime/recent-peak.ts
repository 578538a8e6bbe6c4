/**
 * The highest use of the arena in the last second. Long commands can fill it for a few milliseconds, and
 * writes are refused then. Samples of the present use would not show why.
 */
import { serverLimits } from './limits.ts';
import type { ProcessStatistics, ThreadStatistics } from './statistics.ts';

interface MemorySample {
  readonly usedBytes: number;
  /** Milliseconds since the Unix epoch. */
  readonly nowMs: number;
}

/** Call this before the buffer of a long command is freed. */
export function recordRecentPeak(row: ThreadStatistics, { usedBytes, nowMs }: MemorySample): void {
  if (usedBytes < peakOfThread(row, nowMs)) return;
  row.set('recentPeakBytes', usedBytes);
  row.set('recentPeakMs', nowMs);
}

/** Returns bytes, at least those of the present sample. */
export function readRecentPeak({ rows }: ProcessStatistics, present: MemorySample): number {
  return Math.max(present.usedBytes, ...rows.map((row) => peakOfThread(row, present.nowMs)));
}

function peakOfThread(row: ThreadStatistics, nowMs: number): number {
  const isRecent = nowMs - row.get('recentPeakMs') <= serverLimits.recentPeakMs;
  return isRecent ? row.get('recentPeakBytes') : 0;
}
