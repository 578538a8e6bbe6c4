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
  let fresh = observed;
  for (const node of new Set(listHolders(content).map((member) => member.node))) {
    fresh = await reloadNode(context, store, { observed: fresh, node });
  }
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

/** Returns the observed state, with fresh data of one node from the API server. */
async function reloadNode(
  context: Context,
  store: LeaseAdmin,
  { observed, node }: { readonly observed: Observed; readonly node: string },
): Promise<Observed> {
  const { cluster, tools } = context;
  const old = observed.nodes.find(({ name }) => name === node);
  if (old === undefined) return observed;
  const { namespace, name } = cluster.metadata;
  const lease = await readLease(store, nodeLeaseName(name, old.ordinal));
  const parsed = lease === undefined ? undefined : parseNodeLease(lease);
  const pod = (await tools.api.get(resourceTypes.Pod, { namespace, name: node })) as
    | Pod
    | undefined;
  const fresh: ObservedNode = {
    ...old,
    pod,
    lease:
      lease === undefined
        ? undefined
        : { lease, content: parsed?.ok === true ? parsed.content : undefined },
  };
  return { ...observed, nodes: observed.nodes.map((other) => (other === old ? fresh : other)) };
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
