/** Reads Leases and pods from the API server, for decisions that must not rest on a cache. */
import { resourceTypes } from '@r-db/kubernetes/resources.ts';
import type { LeaseAdmin } from '@r-db/leases/lease-store.ts';
import { LeaseStoreError } from '@r-db/leases/lease-store-error.ts';
import { type Member, nodeLeaseName, parseNodeLease } from '@r-db/proto/leases.ts';
import type { Pod } from '../kubernetes-objects.ts';
import { ApiError } from '../object-api.ts';
import type { Observed, ObservedNode } from '../observe-cluster.ts';
import type { Context } from '../reconcile-context.ts';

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
