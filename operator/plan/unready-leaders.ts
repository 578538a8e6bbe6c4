/**
 * Finds leaders that serve through the other nodes, although their pods are not ready. Such a node
 * still loads other shards, or has outlived the kubelet of its host. Its node Lease shows that it runs.
 */
import { nodeLeaseDurationSeconds, sameMember } from '@r-db/proto/leases.ts';
import type { ObservedNode } from '../observe-cluster.ts';
import type { Context } from '../reconcile-context.ts';
import { isNewCluster } from './current-assignments.ts';
import {
  isMarkedUnready,
  isTerminating,
  mayRunNode,
  passesProbe,
  runningSinceMs,
} from './pod-health.ts';

/** Returns such a leader for each of their shards. */
export function findUnreadyLeaders(context: Context): ReadonlyMap<number, ObservedNode> {
  const leaders = new Map<number, ObservedNode>();
  for (const node of findUnreadyNodes(context)) {
    for (const [shard, { content }] of context.observed.shards) {
      if (sameMember(content?.leader, node.lease?.content?.member)) leaders.set(shard, node);
    }
  }
  return leaders;
}

/** Returns how many copies in sync such nodes have of a shard, also as followers. They acknowledge writes. */
export function countUnreadyCopies(context: Context, shard: number): number {
  const inSync = context.observed.shards.get(shard)?.content?.inSync ?? [];
  return findUnreadyNodes(context).filter(({ lease }) =>
    inSync.some((member) => sameMember(member, lease?.content?.member)),
  ).length;
}

function findUnreadyNodes(context: Context): readonly ObservedNode[] {
  const { cluster, observed, nowMs } = context;
  return observed.nodes.filter((node) => {
    const { pod, lease } = node;
    if (!mayRunNode(pod) || passesProbe(pod)) return false;
    // New nodes lead just before their probes pass. `kubectl wait` must not return in between.
    if (isNewCluster(cluster) && !isOnLostHost(context, node)) return false;
    // Without a kubelet, the deletion of a pod doesn't end its process.
    if (isTerminating(pod) && !isOnLostHost(context, node)) return false;
    const { member, podUid, renewTimeMs = 0 } = lease?.content ?? {};
    const isRenewed = nowMs - renewTimeMs < nodeLeaseDurationSeconds * 1_000;
    return member !== undefined && podUid === pod.metadata.uid && isRenewed;
  });
}

/** Returns the names of those whose kubelet confirms that the process in the Lease still runs. */
export function findStartingLeaders(context: Context): ReadonlyMap<number, string> {
  const leaders = new Map<number, string>();
  for (const [shard, node] of findUnreadyLeaders(context)) {
    const { name, pod, lease } = node;
    if (pod === undefined || isMarkedUnready(pod) || isOnLostHost(context, node)) continue;
    const sinceMs = runningSinceMs(pod) ?? Number.POSITIVE_INFINITY;
    if (sinceMs <= (lease?.content?.renewTimeMs ?? 0)) leaders.set(shard, name);
  }
  return leaders;
}

/** Returns the names of those on lost hosts. They never get ready, so their shards must move without that. */
export function findLeadersOnLostHosts(context: Context): ReadonlyMap<number, string> {
  const leaders = new Map<number, string>();
  for (const [shard, node] of findUnreadyLeaders(context)) {
    if (isOnLostHost(context, node)) leaders.set(shard, node.name);
  }
  return leaders;
}

const isOnLostHost = ({ hosts }: Context, { pod }: ObservedNode): boolean =>
  hosts.get(pod?.spec?.nodeName ?? '')?.isLost === true;
