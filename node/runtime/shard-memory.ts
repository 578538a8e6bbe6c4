import type { Engine } from '../engine/types.ts';

/** Both sides of the index together need this on average, including their free places (docs/engine.md). */
const indexBytesOfKey = 13;

/**
 * Returns the number of keys of a shard, and the bytes that a copy of it needs. The operator decides with
 * these bytes whether data fits into a node. With short keys and values, over a quarter of them is the index.
 */
export function measureShard(
  engine: Pick<Engine, 'shardStatistics'>,
  shard: number,
): Readonly<Record<'keys' | 'bytes', number>> {
  const { keys, bytes } = engine.shardStatistics(shard);
  return { keys, bytes: bytes + keys * indexBytesOfKey };
}
