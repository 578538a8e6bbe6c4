/**
 * The splits of a cluster, stored in an annotation of the ConfigMap. With it, the operator knows which
 * Leases must exist, and can create a deleted one again.
 */
import type { NodeReplicas } from '@r-db/proto/node-replicas.ts';
import { slotRangesOfLeases } from '@r-db/proto/slot-ranges.ts';
import { shardToSlots } from '@r-db/proto/slots.ts';
import { annotationOf, type KubernetesObject } from '../kubernetes-objects.ts';
import { annotations } from '../object-names.ts';

export interface ShardSplit {
  readonly firstSlot: number;
  /** The shard that had the slots. Undefined if only the Lease of the new shard is known. */
  readonly parent: number | undefined;
}

/** `8192/0,4096/3`: the first new shard begins at slot 8192 and was part of shard 0. */
export function formatKnownSplits(splits: readonly ShardSplit[]): string {
  return splits.map(({ firstSlot, parent = '' }) => `${firstSlot}/${parent}`).join(',');
}

/** Returns the splits in the order of the new shards. Ignores everything after an invalid part. */
export function readKnownSplits(configMap: KubernetesObject | undefined): ShardSplit[] {
  const text = configMap && annotationOf(configMap, annotations.splits);
  const splits: ShardSplit[] = [];
  for (const part of (text ?? '').split(',')) {
    const match = /^(\d{1,5})\/(\d{0,4})$/.exec(part);
    if (match === null) break;
    const [, firstSlot, parent] = match;
    splits.push({ firstSlot: Number(firstSlot), parent: parent ? Number(parent) : undefined });
  }
  return splits;
}

/**
 * Returns the splits that nodes know, from the shard `next` on, in the order of the shards. After a restore of etcd,
 * no object contains them any more (rule: restored-lease-trusted).
 */
export function findReportedSplits(answers: readonly NodeReplicas[], next: number): ShardSplit[] {
  const replicas = Map.groupBy(
    answers.flatMap((answer) => answer.replicas),
    ({ shard }) => shard,
  );
  const splits: ShardSplit[] = [];
  for (;;) {
    const reports = replicas.get(next + splits.length) ?? [];
    const firstSlot = reports.find((one) => one.firstSlot !== undefined)?.firstSlot;
    if (firstSlot === undefined) return splits;
    splits.push({ firstSlot, parent: reports.find((one) => one.parent !== undefined)?.parent });
  }
}

/**
 * Returns the last slot by shard. It is undefined for a shard that still has the slots with which the
 * cluster began. `splits`: without a planned one.
 */
export function findLastSlots(
  initialShards: number,
  splits: readonly ShardSplit[],
): (number | undefined)[] {
  if (splits.length === 0) return [];
  const starts = splits.map(
    ({ firstSlot }, index) => [initialShards + index, { firstSlot }] as const,
  );
  const ranges = slotRangesOfLeases(initialShards, starts);
  return Array.from({ length: initialShards + splits.length }, (_, shard) => {
    const lastSlot = ranges.slotsOf(shard)?.lastSlot;
    const initial = shard < initialShards ? shardToSlots(shard, initialShards) : undefined;
    return lastSlot === initial?.lastSlot ? undefined : lastSlot;
  });
}
