/**
 * Creates the Leases of a cluster as the operator does: before the nodes start, with evenly
 * assigned shards.
 */

import type { LeaseAdmin, NewLease } from '@r-db/leases/lease-store.ts';
import {
  annotationNames,
  formatNodeLease,
  formatShardLease,
  type LeaseKind,
  type LeaseWrite,
  leaseLabels,
  nodeLeaseName,
  type ShardLeaseContent,
  shardLeaseName,
} from '@r-db/proto/leases.ts';
import { localhost, type NodePorts } from './cluster-ports.ts';

export interface ClusterShape {
  readonly cluster: string;
  /** UID of the cluster object, which owns the Leases. */
  readonly clusterId: string;
  readonly nodes: number;
  readonly shards: number;
  /** Copies of every shard, at most `nodes`. Default: 1. */
  readonly replicationFactor?: number;
  /** The node that should lead all shards. Undefined: the shards are divided among all nodes. */
  readonly leader?: number | undefined;
  /** By ordinal. Cluster clients keep the addresses that they get while the nodes start again. */
  readonly ports?: readonly NodePorts[];
}

/** The state of a cluster that was stopped and starts again. */
export interface EarlierLeases {
  /** By shard. Undefined: the shard begins empty. */
  readonly shards: readonly (ShardLeaseContent | undefined)[];
  /** By ordinal: the incarnations that have certainly ended, and the pod in which they ran. */
  readonly nodes: readonly { readonly podUid: string; readonly ended: readonly string[] }[];
}

/** Creates the Leases. Throws LeaseStoreError, for example `AlreadyExists`. */
export async function makeLeases(
  admin: LeaseAdmin,
  shape: ClusterShape,
  earlier: EarlierLeases = { shards: [], nodes: [] },
): Promise<void> {
  for (let ordinal = 0; ordinal < shape.nodes; ordinal++) {
    await admin.create(newNodeLease(shape, ordinal, earlier.nodes[ordinal]));
  }
  for (let shard = 0; shard < shape.shards; shard++) {
    const content = earlier.shards[shard];
    const name = shardLeaseName(shape.cluster, shard);
    const lease =
      content === undefined
        ? newShardLease(shape, shard)
        : newLease(shape, { name, kind: 'Shard', write: formatShardLease(content, 0) });
    await admin.create(lease);
  }
}

export interface PlannedSplit {
  /** The number of the new shard. */
  readonly shard: number;
  readonly parent: number;
  readonly firstSlot: number;
  readonly assignment: readonly string[];
}

/** Creates the Lease of a planned shard. The nodes then split its parent. */
export async function makePlannedShard(
  admin: LeaseAdmin,
  shape: Pick<ClusterShape, 'cluster' | 'clusterId'>,
  { shard, ...planned }: PlannedSplit,
): Promise<void> {
  const write = formatShardLease({ ...withoutLeader, ...planned }, 0);
  const name = shardLeaseName(shape.cluster, shard);
  await admin.create(newLease(shape, { name, kind: 'Shard', write }));
}

const withoutLeader = {
  inSync: [],
  leader: undefined,
  epoch: 0,
  generation: 1,
  revision: 1,
  lastFailover: undefined,
} as const;

/**
 * Returns a Lease without a leader, at epoch 0. One node leads neighbouring shards, so that its
 * slot ranges stay long. The followers of its shards are spread over all other nodes.
 */
function newShardLease(shape: ClusterShape, shard: number): NewLease {
  const { cluster, nodes, shards, replicationFactor = 1 } = shape;
  const leader = shape.leader ?? Math.floor((shard * nodes) / shards);
  const followers = Array.from({ length: nodes - 1 }, (_, index) => {
    const turned = (index + shard) % (nodes - 1);
    return (leader + 1 + turned) % nodes;
  });
  const assignment = [leader, ...followers].slice(0, replicationFactor);
  const names = assignment.map((ordinal) => `${cluster}-${ordinal}`);
  const write = formatShardLease({ ...withoutLeader, assignment: names }, 0);
  return newLease(shape, { name: shardLeaseName(cluster, shard), kind: 'Shard', write });
}

/** A Lease with a holder must have addresses. Nobody listens at this one, as the holder has ended. */
const nowhere = [{ host: localhost, port: 1 }];

function newNodeLease(
  shape: ClusterShape,
  ordinal: number,
  earlier?: EarlierLeases['nodes'][number],
): NewLease {
  const name = nodeLeaseName(shape.cluster, ordinal);
  const [last, ...ended] = earlier?.ended ?? [];
  const port = shape.ports?.[ordinal]?.resp;
  const resp = port === undefined ? nowhere : [{ host: localhost, port }];
  const write = formatNodeLease({
    member:
      last === undefined ? undefined : { node: `${shape.cluster}-${ordinal}`, incarnation: last },
    addresses: last === undefined ? undefined : { resp, grpc: nowhere, peer: nowhere },
    podUid: last === undefined ? undefined : earlier?.podUid,
    version: undefined,
    zone: undefined,
    host: undefined,
    renewTimeMs: undefined,
    revision: 1,
  });
  const annotations = { ...write.annotations, [annotationNames.ended]: ended.join(',') };
  return newLease(shape, { name, kind: 'Node', write: { ...write, annotations } });
}

function newLease(
  { cluster, clusterId }: Pick<ClusterShape, 'cluster' | 'clusterId'>,
  { name, kind, write }: { name: string; kind: LeaseKind; write: LeaseWrite },
): NewLease {
  const texts = Object.entries(write.annotations).filter(([, text]) => text !== null);
  return {
    name,
    labels: leaseLabels(cluster, kind),
    annotations: Object.fromEntries(texts) as Record<string, string>,
    spec: write.spec,
    ownerReferences: [
      { apiVersion: 'rdb.dev/v1alpha1', kind: 'RDbCluster', name: cluster, uid: clusterId },
    ],
  };
}
