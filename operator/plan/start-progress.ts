/**
 * Distinguishes a starting node that loads its data from one that is stuck. A large node needs minutes, which is no fault.
 * Only new highs count, so a node that repeats its copies makes no progress, and all progress has an end.
 */
import { sameMember } from '@r-db/proto/leases.ts';
import { limits } from '../limits.ts';
import type { Observed, ObservedNode } from '../observe-cluster.ts';
import { isStarting } from './pod-health.ts';

/** How far a node is with its start. */
interface StartLevel {
  /** The used share of its memory for data, from 0 to 1. */
  readonly memoryUsed: number;
  /** Copies that replace those of a volume need no further memory. */
  readonly copiesInSync: number;
}

export interface StartProgress extends StartLevel {
  /** When one of the levels last rose. Undefined: the operator has not seen that yet. */
  readonly advancedMs?: number;
}

interface StartSample {
  readonly before: ReadonlyMap<string, StartProgress> | undefined;
  /** `memoryUsed` of the starting nodes that have answered, by name. */
  readonly startingMemory: ReadonlyMap<string, number>;
  readonly nowMs: number;
}

/** Returns the progress of the starting nodes, by the UID of their pod. */
export function trackStarts(
  observed: Observed,
  { before, startingMemory, nowMs }: StartSample,
): ReadonlyMap<string, StartProgress> {
  const starts = new Map<string, StartProgress>();
  for (const node of observed.nodes) {
    const uid = node.pod?.metadata.uid;
    if (uid === undefined || !isStarting(node.pod)) continue;
    const last = before?.get(uid);
    const memoryUsed = startingMemory.get(node.name) ?? last?.memoryUsed;
    if (memoryUsed === undefined) continue;
    const copiesInSync = countCopiesInSync(observed, node);
    starts.set(uid, trackProgress(last, { memoryUsed, copiesInSync }, nowMs));
  }
  return starts;
}

export function trackProgress(
  before: StartProgress | undefined,
  level: StartLevel,
  nowMs: number,
): StartProgress {
  if (before === undefined) return level;
  const hasMoreData = level.memoryUsed >= before.memoryUsed + limits.startProgressShare;
  if (!hasMoreData && level.copiesInSync <= before.copiesInSync) return before;
  return {
    memoryUsed: Math.max(before.memoryUsed, level.memoryUsed),
    copiesInSync: Math.max(before.copiesInSync, level.copiesInSync),
    advancedMs: nowMs,
  };
}

function countCopiesInSync({ shards }: Observed, { lease }: ObservedNode): number {
  return [...shards.values()].filter(({ content }) =>
    content?.inSync.some((one) => sameMember(one, lease?.content?.member)),
  ).length;
}

/** Returns the milliseconds until a node without further progress has a fault. They can be negative. */
export function startPatienceMs(progress: StartProgress | undefined, nowMs: number): number {
  const advancedMs = progress?.advancedMs;
  return advancedMs === undefined ? 0 : advancedMs + limits.unhealthyAfterMs - nowMs;
}
