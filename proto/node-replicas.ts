/**
 * The answer of a node to `GET /replicas` on its metrics port: the state of its replicas. The
 * operator requests it when the Lease of a shard was deleted. It then creates a new Lease that
 * lists only replicas with all data. After the loss of all replicas, it asks for stored copies.
 */
import type { StoredCopyName } from './choose-copy.ts';
import { memberText } from './lease-content.ts';
import { isRecord, type Member, memberOf } from './lease-fields.ts';
import {
  inSyncIncarnationsMax,
  replicasJsonBound,
  shardsMax,
  slotCount,
  storedNamesMax,
} from './limits.ts';
import { parseLimitedJson } from './parse-limited-json.ts';

export interface ReplicaState {
  readonly shard: number;
  /** Whether the node leads the shard in `epoch`, even if it does not serve it yet. */
  readonly leading: boolean;
  /** The highest epoch that the node has seen in Leases or messages. */
  readonly epoch: number;
  /** Generation of the node's copy; 0 if it has no copy, or an incomplete one. */
  readonly generation: number;
  /** The last entry of its log, committed or not. */
  readonly lastEpoch: number;
  readonly lastSequence: number;
  /**
   * Whether the node has found the Lease missing, or has never seen one. Until then, its in-sync
   * set can change.
   */
  readonly leaseLost: boolean;
  /** Revision and in-sync set of the last Lease that the node has seen. */
  readonly revision: number;
  readonly inSync: readonly Member[];
  /** The epoch of the log entry that split this shard off, if that Lease names it. */
  readonly splitEpoch?: number;
  /** The first slot of a shard that was split off or is planned, from that Lease. */
  readonly firstSlot?: number;
  /** The parent of a planned shard, from that Lease. */
  readonly parent?: number;
  /**
   * Only for a new shard that has no slots on this node yet. `Parent`: they belong to the shard from
   * which it will be split off. `Splitting`: the log of that shard contains the split.
   */
  readonly slots?: 'Parent' | 'Splitting';
  /**
   * The names of the complete copy on the node's volume; empty if there is none. Undefined: the node
   * has no volume, or has not read it yet.
   */
  readonly storedCopy?: readonly StoredCopyName[];
}

export interface NodeReplicas {
  readonly node: string;
  readonly incarnation: string;
  /** metadata.uid of the RDbCluster. */
  readonly clusterId: string;
  /** The current setting of the node. */
  readonly minInSyncReplicas: number;
  readonly replicas: readonly ReplicaState[];
}

export function formatReplicas({ replicas, ...node }: NodeReplicas): string {
  return `${JSON.stringify({
    ...node,
    replicas: replicas.map(({ inSync, storedCopy, ...replica }) => ({
      ...replica,
      inSync: inSync.map(memberText),
      storedCopy: storedCopy?.map(({ member, ...name }) => ({
        ...name,
        member: memberText(member),
      })),
    })),
  })}\n`;
}

/** Parses the answer; undefined if it is invalid. */
export function parseReplicas(text: string): NodeReplicas | undefined {
  const json = parseLimitedJson(text, replicasJsonBound);
  if (!isRecord(json)) return undefined;
  const { node, incarnation, clusterId, minInSyncReplicas } = json;
  const replicas = listOf(json['replicas'], shardsMax, replicaOf);
  const known =
    typeof node === 'string' &&
    typeof incarnation === 'string' &&
    typeof clusterId === 'string' &&
    isCount(minInSyncReplicas) &&
    memberOf(`${node}/${incarnation}`) !== undefined;
  if (!known || replicas === undefined) return undefined;
  return { node, incarnation, clusterId, minInSyncReplicas, replicas };
}

function replicaOf(json: unknown): ReplicaState | undefined {
  if (!isRecord(json)) return undefined;
  const { shard, leading, epoch, generation, lastEpoch, lastSequence, leaseLost, revision, slots } =
    json;
  const { splitEpoch, firstSlot, parent } = json;
  const inSync = listOf(json['inSync'], inSyncIncarnationsMax, (text) =>
    typeof text === 'string' ? memberOf(text) : undefined,
  );
  const isStored = json['storedCopy'] !== undefined;
  const storedCopy = isStored
    ? listOf(json['storedCopy'], storedNamesMax, storedNameOf)
    : undefined;
  const known =
    isCount(shard) &&
    typeof leading === 'boolean' &&
    isCount(epoch) &&
    isCount(generation) &&
    isCount(lastEpoch) &&
    isCount(lastSequence) &&
    typeof leaseLost === 'boolean' &&
    isCount(revision) &&
    (splitEpoch === undefined || isCount(splitEpoch)) &&
    (firstSlot === undefined || (isCount(firstSlot) && firstSlot < slotCount)) &&
    (parent === undefined || (isCount(parent) && parent < shard)) &&
    (slots === undefined || slots === 'Parent' || slots === 'Splitting');
  if (!known || inSync === undefined || (isStored && storedCopy === undefined)) return undefined;
  return {
    shard,
    leading,
    epoch,
    generation,
    lastEpoch,
    lastSequence,
    leaseLost,
    revision,
    inSync,
    ...(splitEpoch === undefined ? {} : { splitEpoch }),
    ...(firstSlot === undefined ? {} : { firstSlot }),
    ...(parent === undefined ? {} : { parent }),
    ...(slots === undefined ? {} : { slots }),
    ...(storedCopy === undefined ? {} : { storedCopy }),
  };
}

function storedNameOf(json: unknown): StoredCopyName | undefined {
  if (!isRecord(json)) return undefined;
  const { generation, epoch, sequence } = json;
  const member = typeof json['member'] === 'string' ? memberOf(json['member']) : undefined;
  if (member === undefined) return undefined;
  if (!isCount(generation) || !isCount(epoch) || !isCount(sequence)) return undefined;
  return { member, generation, epoch, sequence };
}

function listOf<T>(
  json: unknown,
  max: number,
  read: (one: unknown) => T | undefined,
): T[] | undefined {
  if (!Array.isArray(json) || json.length > max) return undefined;
  const list = json.map(read).filter((one) => one !== undefined);
  return list.length === json.length ? list : undefined;
}

const isCount = (value: unknown): value is number =>
  typeof value === 'number' && Number.isSafeInteger(value) && value >= 0;
