/** The nodes and slots that CLUSTER commands report, derived from the topology. */
import type { Topology, TopologyNode } from '../../runtime/topology.ts';

export interface LedRange {
  readonly firstSlot: number;
  readonly lastSlot: number;
  readonly leader: TopologyNode;
}

export interface NodeSlots {
  readonly node: TopologyNode;
  /** The ranges of slots that the node leads, in order. */
  readonly slots: readonly (readonly [first: number, last: number])[];
  /**
   * The node has neither slots nor a copy in sync, as after its death. Clients then skip it in commands for all masters.
   * It must stay in the lists, because Lettuce follows no redirect to an unknown node.
   */
  readonly hasFailed: boolean;
}

/**
 * Ranges of slots with the same leader, in order. Slots without a leader get a substitute, which refuses
 * their commands and later redirects them. Lettuce and node-redis would never learn slots that are missing.
 *
 * Followers are left out. Every node follows some shards and leads others, and in Redis a node
 * is either a master or a replica. Clients that see a node in both roles keep only one of them:
 * they then skip the node when they scan, or send reads to a node that redirects them.
 */
export function ledRanges(topology: Topology): LedRange[] {
  const reachable = topology.nodes.filter(({ addresses }) => addresses !== undefined);
  const byName = new Map(reachable.map((node) => [node.name, node]));
  const ranges: LedRange[] = [];
  const shards = topology.shards.toSorted((a, b) => a.firstSlot - b.firstSlot);
  for (const { leader: name = '', assigned, firstSlot, lastSlot } of shards) {
    const [leader = reachable[0]] = [name, ...assigned].flatMap((one) => byName.get(one) ?? []);
    if (leader === undefined) return [];
    const last = ranges.at(-1);
    if (last?.leader === leader && last.lastSlot + 1 === firstSlot) {
      ranges[ranges.length - 1] = { ...last, lastSlot };
    } else {
      ranges.push({ firstSlot, lastSlot, leader });
    }
  }
  return ranges;
}

/**
 * Returns every node with a known address once, with the slots that it leads. `self`: the node that answers.
 *
 * A node that only follows stays a healthy master, although Spring with Jedis then can't list keys.
 * It can lead at any moment. Clients that remember it as a replica or as disconnected would then
 * skip its keys without an error.
 */
export function nodesWithSlots(topology: Topology, self?: string): NodeSlots[] {
  const working = new Set([self, ...topology.shards.flatMap(({ followers }) => followers)]);
  const ranges = Map.groupBy(ledRanges(topology), ({ leader }) => leader);
  return topology.nodes
    .filter((node) => node.addresses !== undefined)
    .map((node) => ({
      node,
      hasFailed: !ranges.has(node) && !working.has(node.name),
      slots: (ranges.get(node) ?? []).map(({ firstSlot, lastSlot }) => [firstSlot, lastSlot]),
    }));
}

export function slotsLed(topology: Topology): number {
  return topology.shards
    .filter((shard) => shard.leader !== undefined)
    .reduce((sum, shard) => sum + shard.lastSlot - shard.firstSlot + 1, 0);
}

/**
 * One line of CLUSTER NODES: `<id> <host:port@cport> <flags> <master> <ping> <pong> <epoch> <link>
 * <slots>`.
 */
export function describeNode(
  node: TopologyNode,
  slots: readonly (readonly [number, number])[],
  options: { readonly self: boolean; readonly epoch: number; readonly hasFailed?: boolean },
): string {
  const { resp, peer } = node.addresses ?? {};
  const host = resp?.host ?? '';
  const flags = `${options.self ? 'myself,' : ''}master${options.hasFailed ? ',fail' : ''}`;
  const ranges = slots.map(([first, last]) => (first === last ? `${first}` : `${first}-${last}`));
  const fields = [
    node.id,
    `${host}:${resp?.port ?? 0}@${peer?.port ?? 0}`,
    flags,
    '-',
    '0',
    '0',
    String(options.epoch),
    options.hasFailed || node.incarnation === undefined ? 'disconnected' : 'connected',
    ...ranges,
  ];
  return fields.join(' ');
}

/**
 * The highest epoch of the shards that a node leads. CLUSTER reports it as the configuration epoch
 * of Redis.
 */
export function epochOf(topology: Topology, name: string): number {
  return topology.shards
    .filter((shard) => shard.leader === name)
    .reduce((highest, shard) => Math.max(highest, shard.epoch), 0);
}
