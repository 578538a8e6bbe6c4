/**
 * SENTINEL, for applications that are configured for Redis Sentinel. Every node accepts all commands
 * of all clients. So there is nothing to discover, and each reply names the one address of the
 * cluster, whatever name the application has for its master.
 */

import { clusterNodeId } from '@r-db/proto/external-addresses.ts';
import type { Settings } from '../../config/schema.ts';
import type { NodeIdentity } from '../../runtime/topology.ts';
import { externalAddressesOf } from '../external-addresses.ts';
import type { Reply } from '../resp-reply.ts';
import { type Call, container, type Subcommand, shownText } from './command.ts';

/** Port of the Service that the operator creates. */
const servicePort = 6379;
/**
 * The name in most configurations. Some clients list all masters and look for theirs, instead of
 * asking for its name.
 */
const usualName = 'mymaster';

export const listMasterNames = (cluster: string): string[] => [...new Set([usualName, cluster])];

export interface ServiceAddress {
  readonly host: string;
  readonly port: number;
}

/** Returns the Service. Outside of Kubernetes there is none, so the node names itself. */
export function serviceAddress(
  { cluster, addresses }: Pick<NodeIdentity, 'cluster' | 'addresses'>,
  { leases, namespace, anyPort }: Pick<Settings, 'leases' | 'namespace' | 'anyPort'>,
): ServiceAddress {
  return leases === 'kubernetes'
    ? { host: `${cluster}.${namespace}.svc`, port: servicePort }
    : { host: addresses.resp.host, port: anyPort };
}

function addressOf({ services, connection }: Call): ServiceAddress {
  const settings = services.settings();
  const external = connection.client.isExternal ? externalAddressesOf(settings) : undefined;
  return external?.cluster ?? serviceAddress(services.identity, settings);
}

const getAddress: Subcommand = {
  name: 'GET-MASTER-ADDR-BY-NAME',
  arity: 3,
  usage: '<master-name>',
  help: ['Return the address of the cluster, for every name.'],
  run: (call) => {
    const { host, port } = addressOf(call);
    call.reply.bulks([host, String(port)]);
  },
};

const master: Subcommand = {
  name: 'MASTER',
  arity: 3,
  usage: '<master-name>',
  help: ['Show the cluster as a master with this name.'],
  run: (call) => writeInstance(call, 'master', shownText(call.arguments[2])),
};

const masters: Subcommand = {
  name: 'MASTERS',
  arity: 2,
  usage: '',
  help: [`Show the cluster as a master, with its own name and as ${usualName}.`],
  run: (call) => {
    const names = listMasterNames(call.services.identity.cluster);
    call.reply.array(names.length);
    for (const name of names) writeInstance(call, 'master', name);
  },
};

/** Each node also serves all reads, so applications that read from a replica get the same address. */
const replicas: Subcommand = {
  name: 'REPLICAS',
  arity: 3,
  usage: '<master-name>',
  help: ['Show the cluster as the only replica.'],
  run: (call) => {
    const { host, port } = addressOf(call);
    call.reply.array(1);
    writeInstance(call, 'slave', `${host}:${port}`);
  },
};

/**
 * Predis uses this older name. It reads from a listed replica by default, and refuses one whose ROLE
 * is `master`. node-redis uses REPLICAS, and its `replicaPoolSize` fails without a replica.
 */
const slaves: Subcommand = {
  ...replicas,
  name: 'SLAVES',
  help: ['Show no replica, so that older clients read from the master.'],
  run: ({ reply }) => reply.array(0),
};

const sentinels: Subcommand = {
  name: 'SENTINELS',
  arity: 3,
  usage: '<master-name>',
  help: ['Show other Sentinels. There are none, because the Service leads to all nodes.'],
  run: ({ reply }) => reply.array(0),
};

const checkQuorum: Subcommand = {
  name: 'CKQUORUM',
  arity: 3,
  usage: '<master-name>',
  help: ['Confirm that a failover is possible.'],
  run: ({ reply }) =>
    reply.simple('OK 1 usable Sentinels. Quorum and failover authorization can be reached'),
};

/** Writes the fields that clients read, with the values of a healthy instance. */
function writeInstance(call: Call, role: 'master' | 'slave', name: string): void {
  const { host, port } = addressOf(call);
  const fields: Readonly<Record<string, string>> = {
    ...{ name, ip: host, port: String(port) },
    ...{ runid: clusterNodeId(call.services.identity.clusterId), flags: role },
    ...{ 'link-pending-commands': '0', 'link-refcount': '1' },
    ...{ 'last-ping-sent': '0', 'last-ok-ping-reply': '0', 'last-ping-reply': '0' },
    ...{ 'down-after-milliseconds': '30000', 'info-refresh': '0', 'role-reported': role },
    ...(role === 'master' ? masterFields : { ...replicaFields, 'master-host': host }),
    ...(role === 'master' ? {} : { 'master-port': String(port) }),
  };
  writeFields(call.reply, fields);
}

const masterFields = {
  ...{ 'config-epoch': '0', 'num-slaves': '1', 'num-other-sentinels': '0', quorum: '1' },
  ...{ 'failover-timeout': '180000', 'parallel-syncs': '1' },
};
const replicaFields = {
  ...{ 'master-link-down-time': '0', 'master-link-status': 'ok' },
  ...{ 'slave-priority': '100', 'slave-repl-offset': '0' },
};

function writeFields(reply: Reply, fields: Readonly<Record<string, string>>): void {
  const entries = Object.entries(fields);
  reply.map(entries.length);
  for (const [name, value] of entries) {
    reply.bulk(name);
    reply.bulk(value);
  }
}

export const sentinel = container('SENTINEL', [
  ...[checkQuorum, getAddress, master, masters],
  ...[replicas, slaves, sentinels],
  // Valkey's names of the same subcommands.
  { ...getAddress, name: 'GET-PRIMARY-ADDR-BY-NAME' },
  { ...master, name: 'PRIMARY' },
  { ...masters, name: 'PRIMARIES' },
]);
