/**
 * The splits of a cluster, stored in an annotation of the ConfigMap. With it, the operator knows which
 * Leases must exist, and can create a deleted one again.
 */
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
