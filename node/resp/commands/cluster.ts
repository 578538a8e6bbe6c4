import { slotInDatabase } from '../../engine/database-functions.ts';
import { serverLimits } from '../../runtime/limits.ts';
import type { Topology, TopologyNode } from '../../runtime/topology.ts';
import { externalAddressesOf } from '../external-addresses.ts';
import type { Reply } from '../resp-reply.ts';
import { describeNode, epochOf, ledRanges, nodesWithSlots, slotsLed } from './cluster-layout.ts';
import { type Call, container, parseInteger, type Subcommand, shownText } from './command.ts';
import { externalTopology } from './external-topology.ts';
import { busyShard } from './shard-patience.ts';
import { keysInSlot } from './slot-keys.ts';

const notAnInteger = 'ERR value is not an integer or out of range';

const slots: Subcommand = {
  name: 'SLOTS',
  arity: 2,
  usage: '',
  help: ['Return information about slots range mappings: first, last, leader.'],
  run: (call) => {
    offerRouting(call, (topology) => {
      const ranges = ledRanges(topology);
      call.reply.array(ranges.length);
      for (const range of ranges) {
        const { id: nodeId, addresses } = range.leader;
        call.reply.array(3);
        call.reply.integer(range.firstSlot);
        call.reply.integer(range.lastSlot);
        call.reply.array(4);
        call.reply.bulk(addresses?.resp.host ?? '');
        call.reply.integer(addresses?.resp.port ?? 0);
        call.reply.bulk(nodeId);
        call.reply.map(0);
      }
    });
  },
};

const shards: Subcommand = {
  name: 'SHARDS',
  arity: 2,
  usage: '',
  help: ['Return information about slot range mappings and the nodes associated with them.'],
  run: (call) => {
    offerRouting(call, (topology) => {
      // Redis calls a master with all its slots a shard. A master without slots is listed too.
      const groups = nodesWithSlots(topology, call.services.identity.node);
      call.reply.array(groups.length);
      for (const { node, slots: led, hasFailed } of groups) {
        call.reply.map(2);
        call.reply.bulk('slots');
        call.reply.array(led.length * 2);
        for (const slot of led.flat()) {
          call.reply.integer(slot);
        }
        call.reply.bulk('nodes');
        call.reply.array(1);
        writeMaster(call.reply, node, hasFailed);
      }
    });
  },
};

function writeMaster(reply: Reply, node: TopologyNode, hasFailed: boolean): void {
  const host = node.addresses?.resp.host ?? '';
  reply.map(7);
  reply.bulk('id');
  reply.bulk(node.id);
  reply.bulk('port');
  reply.integer(node.addresses?.resp.port ?? 0);
  reply.bulk('ip');
  reply.bulk(host);
  reply.bulk('endpoint');
  reply.bulk(host);
  reply.bulk('role');
  reply.bulk('master');
  reply.bulk('replication-offset');
  reply.integer(0);
  reply.bulk('health');
  reply.bulk(hasFailed || node.incarnation === undefined ? 'fail' : 'online');
}

const nodes: Subcommand = {
  name: 'NODES',
  arity: 2,
  usage: '',
  help: [
    'Return cluster configuration seen by node. Output format:',
    '<id> <ip:port@cport> <flags> <master> <pings> <pongs> <epoch> <link> <slot> ...',
  ],
  run: (call) => {
    offerRouting(call, (topology) => {
      const self = call.services.identity.node;
      const lines = nodesWithSlots(topology, self).map(({ node, slots: led, hasFailed }) =>
        describeNode(node, led, {
          self: node.name === self,
          hasFailed,
          epoch: epochOf(topology, node.name),
        }),
      );
      call.reply.verbatim(lines.map((line) => `${line}\n`).join(''));
    });
  },
};

const info: Subcommand = {
  name: 'INFO',
  arity: 2,
  usage: '',
  help: ['Return information about the cluster.'],
  run: (call) => {
    if (refuseInOtherDatabase(call)) return;
    const topology = call.services.topology.current();
    const led = topology === undefined ? 0 : slotsLed(topology);
    const known = topology?.nodes.filter((node) => node.addresses !== undefined) ?? [];
    const leaders = new Set(topology?.shards.flatMap((shard) => shard.leader ?? []));
    const epoch = topology?.shards.reduce((highest, shard) => Math.max(highest, shard.epoch), 0);
    const fields: readonly [string, string | number][] = [
      ['cluster_state', led === 16_384 ? 'ok' : 'fail'],
      ['cluster_slots_assigned', led],
      ['cluster_slots_ok', led],
      ['cluster_slots_pfail', 0],
      ['cluster_slots_fail', 16_384 - led],
      ['cluster_known_nodes', known.length],
      ['cluster_size', leaders.size],
      ['cluster_current_epoch', epoch ?? 0],
      [
        'cluster_my_epoch',
        topology === undefined ? 0 : epochOf(topology, call.services.identity.node),
      ],
    ];
    call.reply.verbatim(fields.map(([name, value]) => `${name}:${value}\r\n`).join(''));
  },
};

const myId: Subcommand = {
  name: 'MYID',
  arity: 2,
  usage: '',
  help: ['Return the node id.'],
  run: (call) => {
    withTopology(call, (topology) => {
      const own = topology.nodes.find((node) => node.name === call.services.identity.node);
      if (own === undefined) {
        call.reply.error('CLUSTERDOWN this node has not found its own Lease yet');
      } else {
        call.reply.bulk(own.id);
      }
    });
  },
};

const myShardId: Subcommand = {
  ...myId,
  name: 'MYSHARDID',
  help: ['Return the shard id of this node. Every node is a master, so it is the node id.'],
};

const replicas: Subcommand = {
  name: 'REPLICAS',
  arity: 3,
  usage: '<node-id>',
  help: ['Return the replicas of a node: none, because every node is a master.'],
  run: (call) => {
    withTopology(call, ({ nodes: known }) => {
      const wanted = shownText(call.arguments[2]);
      if (known.some(({ id }) => id === wanted)) call.reply.array(0);
      else call.reply.error(`ERR Unknown node ${wanted}`);
    });
  },
};

/** Older clients still send this name. */
const slaves: Subcommand = {
  ...replicas,
  name: 'SLAVES',
  help: ['Return the replicas of a node. This is the old name of REPLICAS.'],
};

const links: Subcommand = {
  name: 'LINKS',
  arity: 2,
  usage: '',
  help: [
    'Return information about the connections to other nodes. Each one is for both directions.',
  ],
  run: async (call) => {
    const answers = await call.services.ask({ kind: 'links' });
    const open = answers.flatMap((answer) => answer.links ?? []);
    withTopology(call, ({ nodes: known }) => {
      const { reply } = call;
      const ids = new Map(known.map(({ name, id }) => [name, id]));
      reply.array(open.length);
      for (const { node, isDialer, openedMs, unsentBytes } of open) {
        reply.map(6);
        reply.bulk('direction');
        reply.bulk(isDialer ? 'to' : 'from');
        reply.bulk('node');
        reply.bulk(ids.get(node) ?? '');
        reply.bulk('create-time');
        reply.integer(openedMs);
        reply.bulk('events');
        reply.bulk(unsentBytes > 0 ? 'rw' : 'r');
        reply.bulk('send-buffer-allocated');
        reply.integer(unsentBytes);
        reply.bulk('send-buffer-used');
        reply.integer(unsentBytes);
      }
    });
  },
};

const keySlot: Subcommand = {
  name: 'KEYSLOT',
  arity: 3,
  usage: '<key>',
  help: ['Return the hash slot for <key>.'],
  run: ({ arguments: given, connection, reply }) =>
    reply.integer(slotInDatabase(given[2] ?? Buffer.alloc(0), connection.client.database)),
};

const countKeysInSlot: Subcommand = {
  name: 'COUNTKEYSINSLOT',
  arity: 3,
  usage: '<slot>',
  help: ['Return the number of keys in <slot>.'],
  run: async (call) => {
    const slot = parseSlot(call, 'ERR Invalid slot');
    if (slot !== undefined) {
      let count = 0;
      const isRead = await keysInSlot(call, slot, () => {
        count++;
        return true;
      });
      if (isRead) call.reply.integer(count);
      else call.reply.error(busyShard);
    }
  },
};

const getKeysInSlot: Subcommand = {
  name: 'GETKEYSINSLOT',
  arity: 4,
  usage: '<slot> <count>',
  help: ['Return key names stored by current node in a slot.'],
  run: async (call) => {
    const asked = parseInteger(call.arguments[3]);
    if (asked === undefined) {
      return call.reply.error(notAnInteger);
    }
    const countMax = Math.min(asked, serverLimits.slotKeysMax);
    const slot = parseSlot(call, 'ERR Invalid slot or number of keys');
    if (slot === undefined) {
      return;
    }
    if (countMax < 0) {
      return call.reply.error('ERR Invalid slot or number of keys');
    }
    const keys: Uint8Array[] = [];
    let bytes = 0;
    const addKey = (key: Uint8Array): boolean => {
      if (keys.length < countMax) {
        keys.push(key);
        bytes += key.length;
      }
      return keys.length < countMax && bytes < serverLimits.scanBytesMax;
    };
    const isRead = await call.services.reads.keyLists.run(
      () => keysInSlot(call, slot, addKey),
      () => call.connection.isClosed,
    );
    if (isRead) call.reply.bulks(keys);
    else call.reply.error(busyShard);
  },
};

function parseSlot({ arguments: given, reply }: Call, outOfRange: string): number | undefined {
  const slot = parseInteger(given[2]);
  if (slot !== undefined && slot >= 0 && slot <= 16_383) {
    return slot;
  }
  reply.error(slot === undefined ? notAnInteger : outOfRange);
  return undefined;
}

/** Passes the topology with the addresses that the client can reach. */
function withTopology(
  { services, connection, reply }: Call,
  write: (topology: Topology) => void,
): void {
  const topology = services.topology.current();
  if (topology === undefined) {
    reply.error('CLUSTERDOWN this node has not read the Leases of the cluster yet');
    return;
  }
  const external = connection.client.isExternal
    ? externalAddressesOf(services.settings())
    : undefined;
  const { node } = services.identity;
  write(external === undefined ? topology : externalTopology(topology, external, node));
}

/**
 * Clients ask for the slots (rueidis) or the state (JuiceFS) to detect a cluster, and then use other keys or commands.
 * But another database than 0 is like a single Redis. hiredis-cluster expects exactly the error of such a server.
 */
function refuseInOtherDatabase({ connection, reply }: Call): boolean {
  const { isForwarded, database } = connection.client;
  if (!isForwarded || database === 0) return false;
  reply.error('ERR This instance has cluster support disabled');
  return true;
}

function offerRouting(call: Call, write: (topology: Topology) => void): void {
  if (refuseInOtherDatabase(call)) return;
  withTopology(call, (topology) => {
    if (topology.nodes.some(({ addresses }) => addresses !== undefined)) write(topology);
    else call.reply.error('CLUSTERDOWN no node has published its address yet');
  });
}

export const cluster = container('CLUSTER', [
  slots,
  shards,
  nodes,
  info,
  myId,
  myShardId,
  replicas,
  slaves,
  links,
  keySlot,
  countKeysInSlot,
  getKeysInSlot,
]);
