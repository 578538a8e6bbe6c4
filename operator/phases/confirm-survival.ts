/**
 * Checks at the API server that the data of a pod survives its deletion. The operator's caches can be
 * old: a node that they show in sync may have restarted empty, or the pod may have got a shard.
 */
import { resourceTypes } from '@r-db/kubernetes/resources.ts';
import type { Lease } from '@r-db/leases/lease-store.ts';
import {
  type LeaseKind,
  leaseLabels,
  listHolders,
  type Member,
  parseNodeLease,
  parseShardLease,
  sameMember,
} from '@r-db/proto/leases.ts';
import { messageOf } from '../errors.ts';
import type { Pod } from '../kubernetes-objects.ts';
import { limits } from '../limits.ts';
import { ApiError, eachBounded } from '../object-api.ts';
import { planEvictions } from '../plan/evictions.ts';
import { isReady } from '../plan/pod-health.ts';
import { type Context, requestRecheck } from '../reconcile-context.ts';

/**
 * Returns false if a shard could lose its last copy, or has lost a copy that the caller has counted.
 * The next reconcile then decides again.
 * `lostLeases`: names of the Leases of shards whose data no process has any more.
 */
export async function confirmSurvival(
  context: Context,
  node: string,
  lostLeases: ReadonlySet<string> = new Set(),
): Promise<boolean> {
  const leases = await listLeases(context, 'Shard');
  if (hasUnseenDepartures(context, leases)) {
    requestRecheck(context.findings, limits.failoverSettledMs);
    return false;
  }
  const shards = leases.filter(({ name }) => !lostLeases.has(name)).map(parseShardLease);
  // A drain can evict these pods at any moment, perhaps because this node has their data.
  const { exempt = [] } = planEvictions(context);
  const others: (readonly Member[])[] = [];
  for (const shard of shards) {
    if (!shard.ok) return false;
    const { inSync, assignment } = shard.content;
    const holders = [...assignment, ...listHolders(shard.content).map((member) => member.node)];
    // A shard that no node has taken yet has no data.
    if (inSync.length > 0 && holders.includes(node)) {
      // The leader removes copies from nodes that are not assigned.
      const staying = assignment.filter((one) => one !== node && !exempt.includes(one));
      others.push(inSync.filter((one) => staying.includes(one.node)));
    }
  }
  const serving = others.length === 0 ? [] : await findServingMembers(context, others.flat());
  const isSafe = others.every((members) =>
    members.some((member) => serving.some((one) => sameMember(one, member))),
  );
  if (!isSafe) requestRecheck(context.findings, limits.failoverSettledMs);
  return isSafe;
}

/** True if the cache still shows a member that has left its in-sync set. A deletion could then stop writes. */
function hasUnseenDepartures({ observed }: Context, leases: readonly Lease[]): boolean {
  const current = new Map(leases.map((lease) => [lease.name, parseShardLease(lease)]));
  return [...observed.shards.values()].some(({ lease, content }) => {
    const parsed = current.get(lease.name);
    if (content === undefined || !parsed?.ok) return false;
    const { inSync } = parsed.content;
    return content.inSync.some((member) => !inSync.some((one) => sameMember(one, member)));
  });
}

/** Returns the current incarnations of these nodes, as far as their pods are ready. */
async function findServingMembers(
  context: Context,
  members: readonly Member[],
): Promise<readonly Member[]> {
  const { tools, cluster } = context;
  const { namespace } = cluster.metadata;
  const wanted = new Set(members.map(({ node }) => node));
  const serving: Member[] = [];
  await eachBounded(await listLeases(context, 'Node'), limits.requestsAtOnce, async (lease) => {
    const parsed = parseNodeLease(lease);
    const { member, podUid } = parsed.ok ? parsed.content : {};
    if (member === undefined || !wanted.has(member.node)) return;
    const pod = await tools.api.get(resourceTypes.Pod, { namespace, name: member.node });
    if (pod?.metadata.uid === podUid && isReady(pod as Pod | undefined)) serving.push(member);
  });
  return serving;
}

/** Reads from the API server. Throws ApiError if it doesn't answer. */
export async function listLeases(
  { tools, cluster }: Context,
  kind: LeaseKind,
): Promise<readonly Lease[]> {
  const { namespace, name } = cluster.metadata;
  try {
    return await tools.leases(namespace).list(leaseLabels(name, kind));
  } catch (error) {
    throw new ApiError('Unavailable', messageOf(error), { cause: error });
  }
}
