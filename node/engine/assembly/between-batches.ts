/**
 * Background work in replicated shards. Under steady writes, the next batch begins at each commit, so timers never
 * find such a shard free. The replication home calls these exports after a commit, before its clients continue.
 */
import { SWEEP_BATCHES_MAX } from './generated/constants';
import { threadAt } from './arena-layout';
import { compactHeap, isCompactionAt } from './compact';
import { compressValues, isCompressionAt } from './compression/compress';
import { hasBatch } from './twin/gather';
import { tryLock, unlock } from './twin/lock';
import { finishReplay } from './twin/replay';
import { shardAt, STATE_IDLE, STATE_SWAPPED } from './twin/shard';

export { isCompressionWalking } from './compression/compress';

/** Whether a walk of compaction or compression has reached this shard, and can continue now. */
export function canContinueWalk(shardId: u32): bool {
  const shard = shardAt(shardId);
  return !hasBatch(shard) && (isCompactionAt(shard) || isCompressionAt(shard));
}

/** Does one slice of each of these walks. Returns false if none can continue soon. */
export function continueWalks(id: u32, shardId: u32): bool {
  const shard = shardAt(shardId);
  // The commit can have left a part of the replay.
  settleShard(id, shardId);
  if (shard.state != STATE_IDLE) return shard.replayed != 0;
  const compacts = isCompactionAt(shard) && compactHeap(threadAt(id));
  const compresses = isCompressionAt(shard) && compressValues(threadAt(id));
  return compacts || compresses;
}

/** A sweep can fill a batch, so some batches belong to the clients. */
export function isSweepDue(shardId: u32): bool {
  const shard = shardAt(shardId);
  return shard.isSweepBehind != 0 && shard.batch % (SWEEP_BATCHES_MAX + 1) != 0;
}

/** Replays a swapped batch if its readers have left in the meantime. */
export function settleShard(id: u32, shardId: u32): void {
  const thread = threadAt(id);
  const shard = shardAt(shardId);
  if (shard.state != STATE_SWAPPED || !tryLock(thread, shard)) return;
  if (shard.state == STATE_SWAPPED) finishReplay(thread, shard);
  unlock(shard);
}
