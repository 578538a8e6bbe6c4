/**
 * Removes the nodes of a cluster that should have fewer. A pod goes when no Lease names its node any
 * more, and the node itself reports that it has no copy. The Lease of the node goes after the pod.
 */

import { LeaseStoreError } from '@r-db/leases/lease-store-error.ts';
import { parseShardLease } from '@r-db/proto/leases.ts';
import { recordRefusal } from '../apply-object.ts';
import { limits } from '../limits.ts';
import { ApiError, eachBounded } from '../object-api.ts';
import { ordinalOf } from '../object-names.ts';
import type { ObservedNode } from '../observe-cluster.ts';
import { isReady } from '../plan/pod-health.ts';
import { isNamed, nodesIn } from '../plan/remaining-nodes.ts';
import { copiesOf } from '../plan/serving-copies.ts';
import { wantedPlacement } from '../plan/wanted-placement.ts';
import { fetchReplicasOf } from '../query-node.ts';
import { type Context, requestRecheck } from '../reconcile-context.ts';
import { claimOfNode } from '../specs/volumes.ts';
import { wantedNodes } from '../wanted-nodes.ts';
import { checkLeasesNow } from './check-leases.ts';
import { listLeases } from './confirm-survival.ts';

/**
 * Returns how many pods the StatefulSet should have now. It always removes the highest ordinal, so a
 * node that still has data keeps all lower ones.
 */
export async function countPods(context: Context): Promise<number> {
  const count = await countObservedPods(context);
  // The write fails if the cached StatefulSet is old, so only a lower number can remove pods.
  const replicas = context.observed.statefulSet?.spec?.['replicas'];
  if (typeof replicas === 'number' && replicas <= count) return count;
  if (typeof replicas === 'number' && wantedPlacement(context).needsAllPods) return replicas;
  const named = await countNamedPods(context);
  // A node can write any name into a Lease. That may keep pods, but must not add any to an existing StatefulSet.
  return Math.max(count, typeof replicas === 'number' ? Math.min(named, replicas) : named);
}

/** Asks the API server, because old caches can lack whole nodes. */
async function countNamedPods(context: Context): Promise<number> {
  const names = (await listLeases(context, 'Shard')).flatMap((lease) => {
    const parsed = parseShardLease(lease);
    return parsed.ok ? nodesIn(parsed.content) : [];
  });
  const { name } = context.cluster.metadata;
  return names.reduce((count, node) => Math.max(count, (ordinalOf(name, node) ?? -1) + 1), 0);
}

async function countObservedPods(context: Context): Promise<number> {
  const { observed, cluster } = context;
  let doubtful: readonly number[] | undefined;
  for (const node of observed.nodes.toReversed()) {
    if (!node.isLeaving) break;
    if (isNamed(observed, node.name) || (await mayHoldCopy(context, node))) return node.ordinal + 1;
    if (!keepsClaim(context, node)) continue;
    doubtful ??= await listDoubtfulShards(context);
    if (await mayStoreCopy(context, node, doubtful)) return node.ordinal + 1;
  }
  return wantedNodes(cluster);
}

/** Deletes the Leases of nodes whose pods have gone for good. */
export async function deleteNodeLeases(context: Context): Promise<void> {
  const { observed, findings, cluster, tools } = context;
  const pods = Number(findings.statefulSet?.spec?.['replicas'] ?? Number.POSITIVE_INFINITY);
  const gone = observed.nodes.filter(
    ({ isLeaving, pod, ordinal }) => isLeaving && pod === undefined && ordinal >= pods,
  );
  const store = tools.leases(cluster.metadata.namespace);
  await eachBounded(gone, limits.requestsAtOnce, async ({ lease }) => {
    if (lease === undefined) return;
    const { name, uid } = lease.lease;
    try {
      await store.delete(name, uid);
    } catch (error) {
      if (!(error instanceof LeaseStoreError)) throw error;
      const { code, message } = error;
      if (code !== 'Forbidden') throw new ApiError('Unavailable', message, { cause: error });
      recordRefusal(context, `Lease ${name}`, new ApiError(code, message));
    }
  });
}

/** Asks a running node, because the Leases in the operator's cache can be old. */
async function mayHoldCopy(context: Context, node: ObservedNode): Promise<boolean> {
  if (!isReady(node.pod)) return false;
  const answer = await fetchReplicasOf(context, node);
  const isEmpty = answer?.replicas.every(({ leading, generation }) => !leading && generation === 0);
  if (isEmpty === true) return false;
  requestRecheck(context.findings, limits.releaseRetryMs);
  return true;
}

/** True if the node has a claim, and a lower number of pods would let the operator delete it. */
function keepsClaim({ observed }: Context, { name, ordinal }: ObservedNode): boolean {
  const replicas = Number(observed.statefulSet?.spec?.['replicas'] ?? 0);
  if (replicas > 0 && ordinal >= replicas) return false;
  return observed.claims.some(({ metadata }) => metadata.name === claimOfNode(name));
}

/**
 * Returns the shards whose Leases can be restored ones, and can lack the node with the data (rule: recover-by-old-lease).
 * A running leader notices such a Lease, but only its answer shows that. Otherwise the shard has no leader.
 */
async function listDoubtfulShards(context: Context): Promise<number[]> {
  const { observed, findings } = context;
  await checkLeasesNow(context);
  const { silentNodes, outdatedShards } = findings;
  return [...observed.shards.keys()].filter((shard) => {
    const { leader } = copiesOf(observed)(shard);
    return leader === undefined || silentNodes.has(leader) || outdatedShards.has(shard);
  });
}

/** False if the node reports that its volume has no copy of these shards. */
async function mayStoreCopy(
  context: Context,
  node: ObservedNode,
  shards: readonly number[],
): Promise<boolean> {
  if (shards.length === 0) return false;
  const answer = node.pod && (await fetchReplicasOf(context, node));
  const lacksCopy = (shard: number): boolean =>
    answer?.replicas.find((one) => one.shard === shard)?.storedCopy?.length === 0;
  if (shards.every(lacksCopy)) return false;
  requestRecheck(context.findings, limits.releaseRetryMs);
  return true;
}
