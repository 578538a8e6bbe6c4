/** Converts between the Lease in the store and the Lease that the core knows. */

import type { Lease, LeaseChange } from '@r-db/leases/lease-store.ts';
import { recoveryCause } from '@r-db/proto/choose-copy.ts';
import {
  formatShardLease,
  type LastFailover,
  labelNames,
  type Member,
  memberText,
  parseShardLease,
  shardLeaseName,
} from '@r-db/proto/leases.ts';
import { epoch, generation, type Incarnation, incarnation, revision } from './core/identity.ts';
import type { Cause, LeaseEdit, ShardLease } from './core/lease.ts';

/** Identifies the cluster whose Leases a node follows. */
export interface ClusterIdentity {
  /** metadata.name of the RDbCluster. */
  readonly cluster: string;
  /** metadata.uid of the RDbCluster. */
  readonly clusterId: string;
}

export type ShardLeaseReading =
  | { readonly ok: true; readonly lease: ShardLease }
  | { readonly ok: false; readonly message: string };

/** Reads the Lease of a shard. Rejects unreadable Leases, and those of another cluster or kind. */
export function readShardLease(
  lease: Lease,
  { shard, ...identity }: ClusterIdentity & { readonly shard: number },
): ShardLeaseReading {
  const problem = explainForeignLease(lease, identity, 'Shard');
  if (problem !== undefined) return { ok: false, message: `Lease ${lease.name}: ${problem}` };
  const expected = shardLeaseName(identity.cluster, shard);
  if (lease.name !== expected) {
    return { ok: false, message: `Lease ${lease.name}: the name must be ${expected}` };
  }
  const parsed = parseShardLease(lease);
  if (!parsed.ok) return { ok: false, message: `Lease ${lease.name}: ${parsed.error.message}` };
  const { content } = parsed;
  return {
    ok: true,
    lease: {
      uid: lease.uid,
      version: lease.resourceVersion,
      revision: revision(content.revision),
      epoch: epoch(content.epoch),
      generation: generation(content.generation),
      leader: content.leader === undefined ? undefined : incarnationOf(content.leader),
      inSync: content.inSync.map(incarnationOf),
      eligible: content.eligible?.map(incarnationOf),
      assignment: content.assignment,
      firstSlot: content.firstSlot,
      lastSlot: content.lastSlot,
      parent: content.parent,
      splitEpoch: content.splitEpoch === undefined ? undefined : epoch(content.splitEpoch),
      recoverFrom: content.recoverFrom && incarnationOf(content.recoverFrom),
    },
  };
}

/**
 * Returns why a Lease doesn't belong to this cluster, or undefined. Nodes neither follow nor write
 * such a Lease.
 */
export function explainForeignLease(
  lease: Lease,
  { cluster, clusterId }: ClusterIdentity,
  kind: 'Node' | 'Shard',
): string | undefined {
  if (lease.labels[labelNames.cluster] !== cluster) {
    return `label ${labelNames.cluster} is ${shown(lease.labels[labelNames.cluster])}: it must be "${cluster}"`;
  }
  if (lease.labels[labelNames.kind] !== kind) {
    return `label ${labelNames.kind} is ${shown(lease.labels[labelNames.kind])}: it must be "${kind}"`;
  }
  const owners = ownersOf(lease);
  if (owners.includes(clusterId)) return undefined;
  return `owned by ${owners.length === 0 ? 'nothing' : owners.join(', ')}: it must be owned by the RDbCluster of UID ${clusterId}`;
}

export interface EditTimes {
  /** Wall clock, milliseconds since 1970. */
  readonly nowMs: number;
  /** Between the failure of the old leader and its detection by this node. 0: unknown. */
  readonly detectionMs: number;
  /** Between the detection and this write. */
  readonly promotionMs: number;
}

/** Returns the change of the stored Lease for an edit of the core. */
export function changeOf(base: Lease, edit: LeaseEdit, times: EditTimes): LeaseChange {
  const parsed = parseShardLease(base);
  if (!parsed.ok) throw new Error(`edit of an unreadable Lease: ${parsed.error.message}`);
  const { content } = parsed;
  return formatShardLease(
    {
      assignment: content.assignment,
      inSync: edit.inSync.map(memberOf),
      eligible: edit.eligible?.map(memberOf),
      leader: edit.leader === undefined ? undefined : memberOf(edit.leader),
      epoch: edit.epoch,
      generation: edit.generation,
      revision: content.revision + 1,
      lastFailover: failoverOf(content.leader, edit, times) ?? content.lastFailover,
      firstSlot: content.firstSlot,
      lastSlot: content.lastSlot,
      parent: edit.parent,
      splitEpoch: edit.splitEpoch ?? content.splitEpoch,
    },
    times.nowMs,
  );
}

/** Causes of an unplanned change of leader. */
const failoverCauses: Partial<Record<Cause, string>> = {
  Campaign: 'LeaderLost',
  Restart: 'ContainerRestarted',
  Recovery: recoveryCause,
};

function failoverOf(
  before: Member | undefined,
  { cause }: LeaseEdit,
  times: EditTimes,
): LastFailover | undefined {
  const failoverCause = failoverCauses[cause];
  if (before === undefined || failoverCause === undefined) return undefined;
  return {
    node: before.node,
    cause: failoverCause,
    time: new Date(times.nowMs).toISOString(),
    detectionMilliseconds: Math.round(times.detectionMs),
    promotionMilliseconds: Math.round(times.promotionMs),
  };
}

export const incarnationOf = (member: Member): Incarnation => incarnation(memberText(member));

export function memberOf(value: Incarnation): Member {
  const slash = value.indexOf('/');
  return { node: value.slice(0, slash), incarnation: value.slice(slash + 1) };
}

function ownersOf({ raw }: Lease): string[] {
  const { metadata } = raw as { metadata?: { ownerReferences?: unknown } };
  const references = metadata?.ownerReferences;
  if (!Array.isArray(references)) return [];
  return references.map((reference: { uid?: unknown }) => String(reference?.uid));
}

const shown = (value: string | undefined): string =>
  value === undefined ? 'missing' : JSON.stringify(value);
