import type { Observed } from '../observe-cluster.ts';

/** True while a shard has no Lease. Then it is unknown which nodes have its data, so any node can have the last copy. */
export function lacksShardLease({
  shards,
  shardCount,
}: Pick<Observed, 'shards' | 'shardCount'>): boolean {
  return shards.size < shardCount;
}
