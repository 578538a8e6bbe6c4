/**
 * A cache is never enough to give up data. Before each write, the operator reads the shard Lease,
 * the node Leases and the pods from the API server, in this order. Then it decides again.
 */
import type { Lease } from '@r-db/leases/lease-store.ts';
import {
  formatShardLease,
  listHolders,
  parseShardLease,
  type ShardLeaseContent,
} from '@r-db/proto/leases.ts';
import { recordRefusal } from '../apply-object.ts';
import { ApiError } from '../object-api.ts';
import type { Observed } from '../observe-cluster.ts';
import { type Loss, lossOf } from '../plan/lost-shards.ts';
import type { Context } from '../reconcile-context.ts';
import { readLease, reloadNodes } from './reload-nodes.ts';

export interface ConfirmedLoss {
  readonly lease: Lease;
  readonly content: ShardLeaseContent;
  readonly loss: Loss;
  /** With the current nodes of the members. */
  readonly observed: Observed;
}

/** Returns undefined if a member of the in-sync set may live. */
export async function reloadLoss(
  context: Context,
  shard: number,
): Promise<ConfirmedLoss | undefined> {
  const { observed, tools, cluster } = context;
  const store = tools.leases(cluster.metadata.namespace);
  const name = observed.shards.get(shard)?.lease.name;
  const lease = name === undefined ? undefined : await readLease(store, name);
  const parsed = lease && parseShardLease(lease);
  if (lease === undefined || !parsed?.ok) return undefined;
  const { content } = parsed;
  const fresh = await reloadNodes(context, listHolders(content));
  const time = { history: tools.history, nowMs: tools.nowMs() };
  const loss = lossOf(content, fresh, time);
  return loss && { lease, content, loss: { ...loss, shard }, observed: fresh };
}

/** Returns false if the operator may not change Leases. Throws ApiError if the Lease has changed. */
export async function writeShard(
  context: Context,
  lease: Lease,
  content: ShardLeaseContent,
  annotations: Readonly<Record<string, string | null>> = {},
): Promise<boolean> {
  const { tools, cluster } = context;
  const store = tools.leases(cluster.metadata.namespace);
  const write = formatShardLease(content, tools.nowMs());
  const change = { ...write, annotations: { ...write.annotations, ...annotations } };
  const outcome = await store.update(lease, change);
  if (outcome.kind === 'won') return true;
  if (outcome.kind !== 'refused' || outcome.reason !== 'Forbidden') {
    throw new ApiError('Conflict', outcome.message);
  }
  recordRefusal(context, `Lease ${lease.name}`, new ApiError('Forbidden', outcome.message));
  return false;
}
