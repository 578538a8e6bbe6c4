/**
 * Only leaders report sizes. A shard without a leader still needs room on its nodes, for example
 * when a restarted node loads its volume. So moves must not use that room.
 */
import type { Observed } from '../observe-cluster.ts';
import type { Figures, ShardLoad } from '../reconcile-context.ts';
import { isFree } from './current-assignments.ts';

/** Returns the bytes of each shard: as reported, else as before, else the average of the others. */
export function estimateShardBytes(
  { cluster, shards }: Observed,
  reported: ReadonlyMap<number, ShardLoad>,
  before: Figures | undefined,
): ReadonlyMap<number, number> {
  const sizes = new Map([...reported].map(([shard, { bytes }]) => [shard, bytes]));
  // These shards restart empty. A wrong lack of room would allow evictions that lose more data.
  if (cluster.spec.replicationFactor === 1 && cluster.spec.persistence?.mode !== 'Log') {
    return sizes;
  }
  const total = [...sizes.values()].reduce((sum, bytes) => sum + bytes, 0);
  const average = sizes.size === 0 ? undefined : Math.ceil(total / sizes.size);
  for (const [shard, { content }] of shards) {
    if (sizes.has(shard) || (content !== undefined && isFree(content))) continue;
    const bytes = before?.estimatedBytes?.get(shard) ?? average;
    if (bytes !== undefined) sizes.set(shard, bytes);
  }
  return sizes;
}
