/**
 * Redirects clients while the node reads its volume. That can take minutes, and the cores must not see a Lease
 * before. Without this, clients with an old map of the slots would get `-CLUSTERDOWN` for shards that others serve.
 */
import { leaseSelector, parseShardLease, shardOfLeaseName } from '@r-db/proto/leases.ts';
import { incarnation, nodeOf } from './core/identity.ts';
import type { Redirects } from './redirects.ts';
import type { ShardHostOptions } from './shard-host-options.ts';

/** Follows the leaders in the Leases until `work` has ended, and returns its result. */
export async function redirectDuring<Result>(
  work: Promise<Result>,
  redirects: Pick<Redirects, 'setEarlyLeader'>,
  options: Pick<ShardHostOptions, 'store' | 'cluster' | 'shards' | 'self'>,
): Promise<Result> {
  const { store, cluster, shards } = options;
  const own = nodeOf(incarnation(options.self));
  const watch = store.watch(leaseSelector(cluster, 'Shard'), ({ kind, lease }) => {
    const shard = shardOfLeaseName(cluster, lease.name);
    const parsed = parseShardLease(lease);
    if (shard === undefined || shard >= shards || kind !== 'put' || !parsed.ok) return;
    const leader = parsed.content.leader?.node;
    redirects.setEarlyLeader(shard, leader === own ? undefined : leader);
  });
  try {
    return await work;
  } finally {
    await watch[Symbol.asyncDispose]();
  }
}
