/**
 * Memory that replication uses in addition to the arena. `node/server/memory-budget.ts` subtracts the sum
 * of the bounds from the memory limit. The data thread publishes the current values.
 */

import type { Engine } from '../engine/types.ts';
import { limits } from './limits.ts';

/** Bytes by purpose. The same type holds the bounds and the current values. */
export interface ReplicationMemory {
  /** Applied log entries that are kept for followers. */
  readonly logBytes: number;
  /** Batches that this node has sealed as a leader and that are not resolved yet. */
  readonly batchBytes: number;
  /** Frames that are not sent yet, and incomplete frames of other nodes. */
  readonly peerBytes: number;
  /** Parts of snapshots that are sent and not acknowledged yet. */
  readonly cutBytes: number;
  /** Client sessions, with the answers for repeated requests. */
  readonly sessionBytes: number;
}

/** Returns the bounds for a process with this memory limit. */
export function replicationBounds(memoryLimitBytes: number): ReplicationMemory {
  const share = (part: number, most: number): number =>
    Math.floor(Math.min(memoryLimitBytes * part, most));
  return {
    logBytes: share(limits.logShare, limits.logBytesMax),
    batchBytes: share(limits.batchShare, limits.batchBytesMax),
    peerBytes: share(limits.peerShare, limits.peerBytesMax),
    cutBytes: share(limits.cutShare, limits.cutsInFlightBytesMax),
    sessionBytes: share(limits.sessionShare, limits.sessionBytesMax),
  };
}

export const sumOfReplicationMemory = (memory: ReplicationMemory): number =>
  memory.logBytes + memory.batchBytes + memory.peerBytes + memory.cutBytes + memory.sessionBytes;

/**
 * Returns the bytes of the arena's budget that ordinary writes can fill. Leaders reject writes
 * while a follower has less than the rest free. On small nodes this rest is a large part of the
 * budget, so metrics must use this value.
 */
export function writableBytes(engine: Pick<Engine, 'memoryStatistics'>): number {
  return engine.memoryStatistics().budget - limits.followerFreeBytesMin;
}

/** Whether a load must wait until compression has made room. Ask before each part, and again while waiting. */
export function mustLoadWait(
  engine: Pick<Engine, 'awaitsCompression'>,
  stepShare: number = limits.loadStepShare,
): boolean {
  return engine.awaitsCompression({ keptBytes: limits.followerFreeBytesMin, stepShare });
}
