/** Combines the topology with the statistics of each node. */
import {
  type CallOptions,
  type Client,
  type NodeStats,
  RdbError,
  type Topology,
  type TopologyNode,
  type TopologyShard,
} from '../mod.ts';

export interface NodeStatus {
  readonly node: TopologyNode;
  /** Number of shards that the node leads, according to the topology. */
  readonly leads: number;
  /** Number of shards that the node should hold a copy of. */
  readonly replicas: number;
  /** Number of these shards whose in-sync set contains the node. */
  readonly inSync: number;
  readonly stats: NodeStats | undefined;
  /** Why there are no statistics. */
  readonly problem: string | undefined;
}

export interface ReplicaStatus {
  readonly node: string;
  readonly inSync: boolean;
  /** Sequence of its last entry; undefined if the node did not answer. */
  readonly sequence: number | undefined;
  /** Number of entries that it lacks, compared with the leader. */
  readonly lag: number | undefined;
}

export function nodeStatuses(
  client: Client,
  topology: Topology,
  options: CallOptions,
): Promise<NodeStatus[]> {
  return Promise.all(topology.nodes.map((node) => nodeStatus(client, topology, { node, options })));
}

/**
 * Removes leaders that don't lead by their own answer. A Lease names a node that has lost its data
 * in a restart, until the operator decides about the shard.
 */
export function withoutLostLeaders(topology: Topology, nodes: readonly NodeStatus[]): Topology {
  const shards = topology.shards.map((shard) => {
    const answers = nodes.flatMap(({ node, stats }) => {
      const own = stats?.shards.find((one) => one.shard === shard.shard);
      return own === undefined ? [] : [{ node: node.name, leads: own.leader }];
    });
    const isLost =
      answers.some(({ node }) => node === shard.leader) && !answers.some(({ leads }) => leads);
    if (!isLost) return shard;
    const hasData = (node: string) => node !== shard.leader || holdsKeys(nodes, node, shard.shard);
    return { ...shard, leader: undefined, inSync: shard.inSync.filter(hasData) };
  });
  return { ...topology, shards };
}

/**
 * The replicas of a shard, the leader first. Nodes answer at slightly different times, so a busy
 * shard shows a small lag even if all replicas are in sync.
 */
export function replicasOf(shard: TopologyShard, nodes: readonly NodeStatus[]): ReplicaStatus[] {
  const names = [...(shard.leader === undefined ? [] : [shard.leader]), ...shard.followers];
  const sequenceOf = (name: string | undefined): number | undefined => {
    const stats = nodes.find(({ node }) => node.name === name)?.stats;
    const found = stats?.shards.find((one) => one.shard === shard.shard);
    return found === undefined ? undefined : Number(found.sequence);
  };
  const leading = sequenceOf(shard.leader);
  return names.map((node) => {
    const sequence = sequenceOf(node);
    const lag =
      leading === undefined || sequence === undefined ? undefined : Math.max(0, leading - sequence);
    return { node, inSync: shard.inSync.includes(node), sequence, lag };
  });
}

/** Number of entries that the slowest follower lacks; undefined if no follower is known. */
export function lagOf(shard: TopologyShard, nodes: readonly NodeStatus[]): number | undefined {
  const lags = replicasOf(shard, nodes)
    .filter(({ node }) => node !== shard.leader)
    .flatMap(({ lag }) => lag ?? []);
  return lags.length === 0 ? undefined : Math.max(...lags);
}

/** Whether the shard has a leader and all copies are in sync. */
export function isWhole({ leader, assigned, inSync }: TopologyShard): boolean {
  return leader !== undefined && assigned.every((name) => inSync.includes(name));
}

export function keysOf(stats: NodeStats): bigint {
  return stats.shards.reduce((sum, { keys }) => sum + keys, 0n);
}

const holdsKeys = (nodes: readonly NodeStatus[], name: string, shard: number): boolean =>
  nodes
    .find(({ node }) => node.name === name)
    ?.stats?.shards.some((one) => one.shard === shard && one.keys > 0n) ?? false;

/** Counts the shards of a node in a topology. */
export function countShards(
  { shards }: Topology,
  { name }: TopologyNode,
): Pick<NodeStatus, 'leads' | 'replicas' | 'inSync'> {
  const held = shards.filter(({ assigned, inSync }) => [...assigned, ...inSync].includes(name));
  return {
    leads: shards.filter(({ leader }) => leader === name).length,
    replicas: held.length,
    inSync: held.filter(({ inSync }) => inSync.includes(name)).length,
  };
}

async function nodeStatus(
  client: Client,
  topology: Topology,
  { node, options }: { node: TopologyNode; options: CallOptions },
): Promise<NodeStatus> {
  const base = { node, ...countShards(topology, node) };
  if (node.grpc === undefined) {
    return { ...base, stats: undefined, problem: 'its address is unknown' };
  }
  try {
    return { ...base, stats: await client.stats(node.grpc, options), problem: undefined };
  } catch (error) {
    if (!(error instanceof RdbError)) throw error;
    return { ...base, stats: undefined, problem: error.message };
  }
}
