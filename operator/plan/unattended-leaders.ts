/**
 * Finds leaders that have outlived the kubelet of their host. Kubernetes reports their pods as not ready, but they
 * still serve through the other nodes. So no failover happens, and only a new assignment can move their shards.
 */
import { nodeLeaseDurationSeconds, sameMember } from '@r-db/proto/leases.ts';
import type { Context } from '../reconcile-context.ts';

/** Returns the name of such a leader for each of their shards. */
export function findUnattendedLeaders({
  observed,
  hosts,
  nowMs,
}: Context): ReadonlyMap<number, string> {
  const leaders = new Map<number, string>();
  for (const { name, pod, lease } of observed.nodes) {
    const host = hosts.get(pod?.spec?.nodeName ?? '');
    if (host?.isLost !== true) continue;
    const { member, renewTimeMs = 0 } = lease?.content ?? {};
    if (renewTimeMs <= nowMs - nodeLeaseDurationSeconds * 1_000) continue;
    for (const [shard, { content }] of observed.shards) {
      if (member !== undefined && sameMember(content?.leader, member)) leaders.set(shard, name);
    }
  }
  return leaders;
}
