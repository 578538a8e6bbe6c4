/**
 * A cache is never enough to give up data. Before each write, the operator reads the shard Lease,
 * the node Leases and the pods from the API server, in this order. Then it decides again.
 */
import { resourceTypes } from '@r-db/kubernetes/resources.ts';
import type { Lease, LeaseAdmin } from '@r-db/leases/lease-store.ts';
import { LeaseStoreError } from '@r-db/leases/lease-store-error.ts';
import {
  formatShardLease,
  listHolders,
  type Member,
  nodeLeaseName,
  parseNodeLease,
  parseShardLease,
  type ShardLeaseContent,
} from '@r-db/proto/leases.ts';
import { recordRefusal } from '../apply-object.ts';
import type { Pod } from '../kubernetes-objects.ts';
import { ApiError } from '../object-api.ts';
import type { Observed, ObservedNode } from '../observe-cluster.ts';
import { type Loss, lossOf } from '../plan/lost-shards.ts';
import type { Context } from '../reconcile-context.ts';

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

/** Returns the observed state, with the Leases and pods that the nodes of these members have at the API server. */
export async function reloadNodes(context: Context, members: readonly Member[]): Promise<Observed> {
  const { observed } = context;
  const names = new Set(members.map(({ node }) => node));
  const nodes: ObservedNode[] = [];
  for (const old of observed.nodes) {
    nodes.push(names.has(old.name) ? await reloadNode(context, old) : old);
  }
  return { ...observed, nodes };
}

async function reloadNode({ cluster, tools }: Context, old: ObservedNode): Promise<ObservedNode> {
  const { namespace, name } = cluster.metadata;
  const lease = await readLease(tools.leases(namespace), nodeLeaseName(name, old.ordinal));
  const parsed = lease && parseNodeLease(lease);
  const pod = await tools.api.get(resourceTypes.Pod, { namespace, name: old.name });
  return {
    ...old,
    pod: pod as Pod | undefined,
    lease: lease && { lease, content: parsed?.ok ? parsed.content : undefined },
  };
}

export async function readLease(store: LeaseAdmin, name: string) {
  try {
    return await store.get(name);
  } catch (error) {
    if (!(error instanceof LeaseStoreError)) throw error;
    const code = error.code === 'Forbidden' ? 'Forbidden' : 'Unavailable';
    throw new ApiError(code, error.message, { cause: error });
  }
}
