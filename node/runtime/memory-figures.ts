/**
 * The present memory use of each part of the node, for the metrics and INFO.
 * `node/server/memory-budget.ts` has the bounds of these parts.
 */
import { getHeapStatistics } from 'node:v8';
import type { Engine } from '../engine/types.ts';
import { measureResidentBytes } from './process-memory.ts';
import type { ProcessStatistics } from './statistics.ts';

export interface MemoryFigures {
  readonly resident: number;
  readonly heap: number;
  /** Short incomplete and waiting commands. Long ones are in the arena. */
  readonly input: number;
  readonly unsent: number;
  readonly calls: number;
  readonly log: number;
  readonly batches: number;
  readonly peers: number;
  readonly cuts: number;
  readonly sessions: number;
}

/**
 * Returns bytes by kind. The memory of the arena is not included; `engine.memoryStatistics` reports
 * it.
 */
export function memoryFigures(statistics: ProcessStatistics): MemoryFigures {
  return {
    resident: measureResidentBytes(),
    heap: getHeapStatistics().used_heap_size,
    input: statistics.sum('heldLocalBytes'),
    unsent: statistics.sum('unsentBytes') + statistics.sum('forwardedReplyBytes'),
    calls: statistics.sum('callBytes'),
    log: statistics.sum('replicationLogBytes'),
    batches: statistics.sum('replicationBatchBytes'),
    peers: statistics.sum('replicationPeerBytes'),
    cuts: statistics.sum('replicationCutBytes'),
    sessions: statistics.sum('replicationSessionBytes'),
  };
}

/** Returns the highest memory use of the arena that was seen by this function, in bytes. */
export function recordPeakMemory(engine: Engine, statistics: ProcessStatistics): number {
  const peak = Math.max(engine.memoryStatistics().used, statistics.sum('usedPeakBytes'));
  statistics.rows[0]?.set('usedPeakBytes', peak);
  return peak;
}
