/**
 * The topology that clients outside of Kubernetes see. They can't reach the nodes at their own
 * addresses.
 */
import { clusterNodeId, type ExternalAddresses } from '@r-db/proto/external-addresses.ts';
import { slotCount } from '@r-db/proto/limits.ts';
import type { NodeAddresses, Topology, TopologyNode } from '../../runtime/topology.ts';
import { externalAddressesOf } from '../external-addresses.ts';
import type { Services } from '../resp-context.ts';

/**
 * Returns one node with all slots, whose address is that of the cluster. If all nodes have external
 * addresses of their own, returns the whole topology with these. `self`: the name of this node.
 */
export function externalTopology(
  topology: Topology,
  { cluster, nodes }: ExternalAddresses,
  self: string,
): Topology {
  const known = listNamedNodes(topology, nodes);
  if (known.length > 0) {
    return { ...topology, nodes: known.map((node) => withAddress(node, nodes.get(node.name))) };
  }
  const whole: TopologyNode = {
    name: self,
    id: clusterNodeId(topology.clusterId),
    incarnation: 'any',
    addresses: addressesAt(cluster),
    zone: undefined,
    host: undefined,
  };
  const shard = {
    ...{ shard: 0, firstSlot: 0, lastSlot: slotCount - 1, leader: self },
    ...{ followers: [], inSync: [], assigned: [], epoch: 1, generation: 1 },
  };
  return { ...topology, nodes: [whole], shards: [shard] };
}

/**
 * Translates the address (host:port) in a redirect to the one that `externalTopology` names.
 * That can be the common address, which serves every key.
 */
export function findExternalTarget(
  services: Pick<Services, 'settings' | 'topology'>,
  address: string,
): string {
  const external = externalAddressesOf(services.settings());
  if (external === undefined) return address;
  const target = listNamedNodes(services.topology.current(), external.nodes).find(
    ({ addresses }) => addresses !== undefined && formatTarget(addresses.resp) === address,
  );
  return formatTarget((target && external.nodes.get(target.name)) ?? external.cluster);
}

/** As in Redis, IPv6 addresses have no brackets. Clients search for the last colon. */
const formatTarget = ({ host, port }: NodeAddresses['resp']): string => `${host}:${port}`;

/** Returns the nodes whose own external addresses clients get: all running ones, or none. */
function listNamedNodes(
  topology: Topology | undefined,
  external: ExternalAddresses['nodes'],
): readonly TopologyNode[] {
  const known = topology?.nodes.filter(({ addresses }) => addresses !== undefined) ?? [];
  return known.every(({ name }) => external.has(name)) ? known : [];
}

function withAddress(node: TopologyNode, address: NodeAddresses['resp'] | undefined): TopologyNode {
  return address === undefined ? node : { ...node, addresses: addressesAt(address) };
}

/** The other ports can't be reached from outside. */
function addressesAt(resp: NodeAddresses['resp']): NodeAddresses {
  return { resp, grpc: { ...resp, port: 0 }, peer: { ...resp, port: 0 } };
}
