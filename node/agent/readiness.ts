/** Decides whether a node is ready, and explains what it waits for. Pure. */

import { type Member, memberText, type ShardLeaseContent, sameMember } from '@r-db/proto/leases.ts';
import type { NodeLeaseState } from './node-lease.ts';

export interface Readiness {
  readonly ready: boolean;
  /** One sentence for each thing that the node waits for; empty if it is ready. */
  readonly reasons: readonly string[];
}

export interface ReadinessInput {
  readonly stopping: boolean;
  /** The node was ready before. Only shutdown and isolation end that, but no fault of the store. */
  readonly wasReady: boolean;
  /** Why the node is isolated from the leaders; undefined: it is not. */
  readonly isolation: string | undefined;
  readonly nodeLease: NodeLeaseState;
  readonly watchReady: boolean;
  /** Shards whose Leases this process has never seen, from `findMissingLeases`. */
  readonly missingLeases: readonly string[];
  readonly hasVolume: boolean;
  /** The node has a volume, and can still refuse it. */
  readonly isOpeningVolume: boolean;
  readonly self: Member;
  /** Copies that must be in sync for a write. */
  readonly minInSyncReplicas: number;
  /** Incarnations that have certainly ended. */
  readonly ended: ReadonlySet<string>;
  /**
   * Shards that were assigned to this node when it started, with the present content of their
   * Leases.
   */
  readonly assigned: ReadonlyMap<number, ShardLeaseContent | undefined>;
}

export function readinessOf(input: ReadinessInput): Readiness {
  const reasons = reasonsOf(input);
  return { ready: reasons.length === 0, reasons };
}

function reasonsOf(input: ReadinessInput): string[] {
  if (input.stopping) return ['shutting down'];
  if (input.isolation !== undefined) return [input.isolation];
  if (input.wasReady) return [];
  const { nodeLease } = input;
  if (nodeLease.kind === 'waiting') return [nodeLease.reason];
  if (nodeLease.kind === 'superseded') return [`incarnation ${nodeLease.by} has the node's Lease`];
  if (!input.watchReady) return ['the shard Leases were not listed yet'];
  if (input.isOpeningVolume) return ['the volume is not open yet'];
  // The node may have to copy these shards. If it were ready without them, a drain could evict their last copy.
  if (input.missingLeases.length > 0) {
    return [describeShards('no valid Lease from the operator', input.missingLeases)];
  }
  const lacking = new Map<Lack, number[]>(lacks.map((lack) => [lack, []]));
  for (const [shard, lease] of input.assigned) {
    const lack = lackOf(lease, input);
    if (lack !== undefined) lacking.get(lack)?.push(shard);
  }
  return [...lacking].flatMap(([lack, shards]) =>
    shards.length === 0 ? [] : [describeShards(lack, shards)],
  );
}

const lacks = ['no leader yet', 'not in sync', 'too few replicas in sync for writes'] as const;

type Lack = (typeof lacks)[number];

/**
 * Returns the reason why this node can't serve its part of a shard yet, or why the shard accepts no
 * writes.
 */
function lackOf(content: ShardLeaseContent | undefined, input: ReadinessInput): Lack | undefined {
  if (content === undefined) return undefined;
  const { leader, assignment, inSync } = content;
  // All copies are lost and a person must accept that. The node is ready, because waiting would not
  // help.
  if (leader !== undefined && input.ended.has(memberText(leader))) return undefined;
  // The shard was assigned to other nodes since the start, so this node will never be in sync.
  if (!assignment.includes(input.self.node)) return undefined;
  if (leader === undefined) return 'no leader yet';
  if (!inSync.some((one) => sameMember(one, input.self))) return 'not in sync';
  const needed = Math.min(input.minInSyncReplicas, assignment.length);
  return inSync.length < needed ? 'too few replicas in sync for writes' : undefined;
}

function describeShards(problem: string, shards: readonly (number | string)[]): string {
  const more = shards.length > 5 ? ', ...' : '';
  return `${problem}: ${shards.length} shards (${shards.slice(0, 5).join(', ')}${more})`;
}
