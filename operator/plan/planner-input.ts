/** Describes the cluster to the planner: its nodes, and its shards with their data and load. */
import type { PlannerInput, PlannerNode } from '@r-db/planner/placement.ts';
import { annotationNames } from '@r-db/proto/leases.ts';
import type { ShardLease } from '../observe-cluster.ts';
import type { Context } from '../reconcile-context.ts';
import { awayNodes, currentAssignments, toPlanNodes } from './current-assignments.ts';
import { nodesOnCordonedHosts } from './evacuations.ts';
import { findSuspectNodes } from './unreachable-nodes.ts';

/** Allows only necessary moves. A caller that balances must check the age of the figures first. */
export function plannerInput(context: Context): PlannerInput {
  const { observed, cluster, tools, resolved, figures, nowMs } = context;
  const draining = new Set(nodesOnCordonedHosts(context).map(({ name }) => name));
  const nodes = toPlanNodes(observed, awayNodes(context)).map(
    (node): PlannerNode => ({
      ...node,
      state: node.state === 'Serving' && draining.has(node.name) ? 'Draining' : node.state,
      capacityBytes: capacityOf(context, node.name),
    }),
  );
  const remembered = (shard: number) =>
    tools.history.lastKnownShard(cluster.metadata.uid, shard)?.assignment;
  const { minInSyncReplicas } = resolved;
  const shards = currentAssignments(observed, remembered, { nodes, minInSyncReplicas });
  const suspects = new Set(findSuspectNodes(context));
  return {
    nodes,
    shards: shards.map((shard, index) => ({
      ...shard,
      // A suspect follower must not become the leader, but the planner would choose any copy in sync.
      inSync: new Set(
        [...shard.inSync].filter((one) => one === shard.leader || !suspects.has(one)),
      ),
      bytes: figures?.shards?.get(index)?.bytes ?? figures?.estimatedBytes?.get(index) ?? 0,
      isPinned: isPinned(observed.shards.get(index), nowMs),
    })),
    replicationFactor: cluster.spec.replicationFactor,
    spread: cluster.spec.scheduling?.spread,
    balance: false,
  };
}

/** All nodes have the same size. So a new node counts like the others until it has answered. */
function capacityOf({ figures }: Context, node: string): number | undefined {
  const own = figures?.nodes.get(node)?.budgetBytes;
  if (own !== undefined) return own;
  const known = [...(figures?.nodes.values() ?? [])].flatMap(
    ({ budgetBytes }) => budgetBytes ?? [],
  );
  return known.length === 0 ? undefined : Math.min(...known);
}

/** True if a person has placed the shard. The operator then moves it only if it must. */
function isPinned(shard: ShardLease | undefined, nowMs: number): boolean {
  return Date.parse(shard?.lease.annotations[annotationNames.pinnedUntil] ?? '') > nowMs;
}
