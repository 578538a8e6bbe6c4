/** A leaving node serves clients until its pod goes. That can take long, and never happens if its data fits nowhere. */
import { listHolders, type ShardLeaseContent } from '@r-db/proto/leases.ts';
import type { Observed, ObservedNode } from '../observe-cluster.ts';
import { lacksShardLease } from './missing-leases.ts';

/** The nodes that stay, and the leaving ones that still have a pod or need one. */
export function remainingNodes(observed: Observed): ObservedNode[] {
  return observed.nodes.filter((node) => node.pod !== undefined || isNodeNeeded(observed, node));
}

/** False for a leaving node that has given up all of its shards. */
export function isNodeNeeded(observed: Observed, { isLeaving, name }: ObservedNode): boolean {
  return !isLeaving || isNamed(observed, name);
}

export function neededNodes(observed: Observed): ObservedNode[] {
  return observed.nodes.filter((node) => isNodeNeeded(observed, node));
}

/** True if a shard Lease names the node. Also true if a Lease is missing or can't be parsed. */
export function isNamed(observed: Pick<Observed, 'shards' | 'shardCount'>, node: string): boolean {
  if (lacksShardLease(observed)) return true;
  return [...observed.shards.values()].some(
    ({ content }) => content === undefined || nodesIn(content).includes(node),
  );
}

export function nodesIn(content: ShardLeaseContent): string[] {
  const { assignment, leader, recoverFrom } = content;
  const members = [...listHolders(content), leader, recoverFrom];
  return [...assignment, ...members.flatMap((one) => one?.node ?? [])];
}
