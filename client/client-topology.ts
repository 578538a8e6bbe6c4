/** The topology of a cluster as the client sees it. The functions in this file are pure. */
import type {
  LastFailover as FailoverInfo,
  NodeInfo,
  ShardInfo,
  TopologyResponse,
} from '@r-db/proto/generated/rdb/v1/cluster.ts';
import type { LastFailover } from '@r-db/proto/leases.ts';
import { findShard } from '@r-db/proto/slot-ranges.ts';
import { formatAddress } from './addresses.ts';
import type { LeaderAddress } from './rdb-error.ts';

/** A node of the cluster. */
export interface TopologyNode {
  readonly name: string;
  readonly id: string;
  readonly incarnation: string;
  /** `host:port` of the gRPC listener; undefined while it is unknown. */
  readonly grpc: string | undefined;
  /** `host:port` of the RESP listener; undefined while it is unknown. */
  readonly resp: string | undefined;
  readonly zone: string;
  readonly host: string;
}

export interface TopologyShard {
  readonly shard: number;
  /** Never changes. The shard ends where the next shard begins. */
  readonly firstSlot: number;
  readonly lastSlot: number;
  /** Name of the node that leads the shard; undefined if no node does. */
  readonly leader: string | undefined;
  readonly followers: readonly string[];
  readonly inSync: readonly string[];
  readonly epoch: number;
  readonly generation: number;
  /**
   * The last change of leader without a hand-over; undefined if there was none, or if it is
   * unknown.
   */
  readonly lastFailover?: LastFailover | undefined;
  /**
   * Nodes that should hold a copy, preferred leader first. Those that are not in `inSync` are
   * catching up. While a copy moves, the node that loses it comes last.
   */
  readonly assigned: readonly string[];
  /** The move that a person has requested, `demo-0>demo-2`, until the operator has decided. */
  readonly requestedMove?: string | undefined;
  /** The last refused move with the reason. */
  readonly refusedMove?: string | undefined;
}

/** A snapshot of the cluster. */
export interface Topology {
  readonly cluster: string;
  readonly clusterId: string;
  /** Version of r_db on the node that sent the topology. */
  readonly version: string;
  /**
   * Whether nodes remember answers. A write that is sent again with its request ID then happens
   * only once.
   */
  readonly retriesOnce: boolean;
  readonly nodes: readonly TopologyNode[];
  /** Sorted by number. Numbers can have gaps, because shards can split and merge. */
  readonly shards: readonly TopologyShard[];
}

/**
 * Applies a message of a node. It can be older than the known state, because nodes learn of changes
 * at different times. So the higher (generation, epoch) of each shard wins. Returns undefined if
 * the message has only changes and there is no state that they belong to.
 */
export function applyTopology(
  known: Topology | undefined,
  message: TopologyResponse,
): Topology | undefined {
  const base = known !== undefined && known.clusterId === message.clusterId ? known : undefined;
  if (base === undefined && !message.complete) return undefined;
  const nodes = new Map(message.complete ? [] : base?.nodes.map((node) => [node.name, node]));
  for (const node of message.nodes) nodes.set(node.name, fromNode(node));
  for (const name of message.removedNodes) nodes.delete(name);
  const knownShards = new Map(base?.shards.map((shard) => [shard.shard, shard]));
  const shards = new Map(message.complete ? [] : knownShards);
  for (const shard of message.shards) {
    const before = knownShards.get(shard.shard);
    const after = fromShard(shard);
    shards.set(shard.shard, before !== undefined && isOlder(after, before) ? before : after);
  }
  for (const shard of message.removedShards) shards.delete(shard);
  return {
    cluster: message.info?.cluster ?? base?.cluster ?? '',
    clusterId: message.clusterId,
    version: message.info?.version ?? base?.version ?? '',
    retriesOnce: message.info?.retriesOnce ?? base?.retriesOnce ?? false,
    nodes: [...nodes.values()].sort((a, b) =>
      a.name.localeCompare(b.name, 'en', { numeric: true }),
    ),
    shards: [...shards.values()].sort((a, b) => a.shard - b.shard),
  };
}

/** Applies the leader of a NOT_LEADER error. It counts until the topology reports a leader. */
export function applyHint(known: Topology, { shard, node, grpc }: LeaderAddress): Topology {
  const before = findShard(known.shards, shard);
  if (before === undefined || grpc === undefined) return known;
  const address = formatAddress(grpc);
  if (before.leader === node && leaderAddress(known, shard) === address) return known;
  const nodes = known.nodes.some(({ name }) => name === node)
    ? known.nodes.map((one) => (one.name === node ? { ...one, grpc: address } : one))
    : [...known.nodes, { ...unknownNode, name: node, grpc: address }];
  const shards = known.shards.map((one) => (one.shard === shard ? { ...one, leader: node } : one));
  return { ...known, nodes, shards };
}

/**
 * gRPC address of the shard's leader; undefined if there is no leader or its address is unknown.
 */
export function leaderAddress(topology: Topology, shard: number): string | undefined {
  const leader = findShard(topology.shards, shard)?.leader;
  if (leader === undefined) return undefined;
  return topology.nodes.find(({ name }) => name === leader)?.grpc;
}

/**
 * gRPC addresses of the replicas that may answer reads: the leader and all in sync. If none is
 * known, all replicas.
 */
export function replicaAddresses(topology: Topology, shard: number): string[] {
  const { leader, followers = [], inSync = [] } = findShard(topology.shards, shard) ?? {};
  const all = leader === undefined ? followers : [leader, ...followers];
  const names = all.filter((name) => inSync.includes(name));
  return (names.length > 0 ? names : all).flatMap(
    (name) => topology.nodes.find((node) => node.name === name)?.grpc ?? [],
  );
}

/**
 * gRPC addresses of all nodes that lead a shard or are in sync with one. Only these can lead next.
 */
export function inSyncAddresses({ nodes, shards }: Topology): string[] {
  const names = new Set(shards.flatMap(({ leader, inSync }) => [leader, ...inSync]));
  return nodes.flatMap(({ name, grpc }) => (names.has(name) && grpc !== undefined ? [grpc] : []));
}

/** Whether a shard is new, or has a later leadership than before. */
export function hasMoved(before: Topology | undefined, after: Topology, shard: number): boolean {
  const now = findShard(after.shards, shard);
  if (before === undefined || now === undefined) return false;
  const then = findShard(before.shards, shard);
  return then === undefined || isOlder(then, now);
}

/** Whether two topologies divide the slots into the same shards. */
export function hasSameShards(a: Topology, b: Topology): boolean {
  return (
    a.shards.length === b.shards.length &&
    a.shards.every(({ shard, firstSlot }, i) => {
      const other = b.shards[i];
      return other?.shard === shard && other.firstSlot === firstSlot;
    })
  );
}

const unknownNode = { id: '', incarnation: '', resp: undefined, zone: '', host: '' };

function isOlder(a: TopologyShard, b: TopologyShard): boolean {
  return a.generation === b.generation ? a.epoch < b.epoch : a.generation < b.generation;
}

function fromNode({ name, id, incarnation, grpc, resp, zone, host }: NodeInfo): TopologyNode {
  return {
    name,
    id,
    incarnation,
    grpc: grpc && formatAddress(grpc),
    resp: resp && formatAddress(resp),
    zone,
    host,
  };
}

function fromShard(shard: ShardInfo): TopologyShard {
  const { assigned, requestedMove, refusedMove } = shard;
  // Nodes of version 0.1 send no assignment.
  const holders = [shard.leader, ...shard.followers].filter((name) => name !== '');
  return {
    shard: shard.shard,
    firstSlot: shard.firstSlot,
    lastSlot: shard.lastSlot,
    leader: shard.leader === '' ? undefined : shard.leader,
    followers: shard.followers,
    inSync: shard.inSync,
    epoch: Number(shard.epoch),
    generation: Number(shard.generation),
    ...(shard.lastFailover && { lastFailover: fromFailover(shard.lastFailover) }),
    assigned: assigned.length > 0 ? assigned : holders,
    ...(requestedMove !== '' && { requestedMove }),
    ...(refusedMove !== '' && { refusedMove }),
  };
}

function fromFailover(message: FailoverInfo): LastFailover {
  return {
    node: message.node,
    cause: message.cause,
    time: new Date(Number(message.timeMs)).toISOString(),
    detectionMilliseconds: Number(message.detectionMs),
    promotionMilliseconds: Number(message.promotionMs),
  };
}
