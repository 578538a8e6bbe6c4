import { totalmem } from 'node:os';
import { redisPolicies } from '@r-db/proto/eviction-policies.ts';
import type { KeyCounts } from '../../engine/database-functions.ts';
import { mustLoadWait } from '../../replication/replication-memory.ts';
import { ledShards } from '../../runtime/led-shards.ts';
import { memoryFigures, recordPeakMemory } from '../../runtime/memory-figures.ts';
import { readRecentPeak } from '../../runtime/recent-peak.ts';
import type { Services } from '../resp-context.ts';
import { countKeys, type ServerCommand, word } from './command.ts';
import {
  commandFields,
  errorFields,
  type Fields,
  latencyFields,
  persistenceFields,
  replicationFields,
  statsFields,
} from './info-statistics.ts';

/** The Redis version that clients see. The replies are compatible with it. */
export const compatibleVersion = '7.4.2';

/** The data as the client sees it. */
export interface InfoView {
  /** The keys that INFO covers. */
  readonly databases: readonly KeyCounts[];
  /** Shards whose keys are missing there, because they are unavailable. Default: 0. */
  readonly uncountedShards?: number;
  /** False: the client has a database that is like a single Redis. A client that detects a cluster would leave it. */
  readonly isCluster: boolean;
}

type Section = (services: Services, view: InfoView) => Fields;

/** The sections, in the order and format of Redis. Only `r_db` is an addition. */
const sections: Readonly<Record<string, Section>> = {
  Server: (services, { isCluster }) => {
    const { identity, startedMs, clock, threads } = services;
    const uptimeSeconds = Math.floor((clock.nowMs() - startedMs) / 1000);
    return [
      ['redis_version', compatibleVersion],
      ['redis_mode', isCluster ? 'cluster' : 'standalone'],
      ['os', `${process.platform} ${process.arch}`],
      ['arch_bits', 64],
      ['multiplexing_api', 'libuv'],
      ['process_id', process.pid],
      ['run_id', identity.incarnation.padEnd(40, '0')],
      ['tcp_port', services.settings().respPort],
      ['server_time_usec', clock.nowMs() * 1000],
      ['uptime_in_seconds', uptimeSeconds],
      ['uptime_in_days', Math.floor(uptimeSeconds / 86_400)],
      ['io_threads_active', threads > 1 ? 1 : 0],
    ];
  },
  Clients: ({ statistics, settings }) => [
    ['connected_clients', statistics.connections()],
    ['maxclients', settings().connectionsMax],
    ['blocked_clients', statistics.sum('blockedClients')],
  ],
  Memory: ({ engine, statistics, settings }) => {
    const memory = engine.memoryStatistics();
    const { resident, ...figures } = memoryFigures(statistics);
    const peak = recordPeakMemory(engine, statistics);
    const recentPeak = readRecentPeak(statistics, { usedBytes: memory.used, nowMs: Date.now() });
    const system = totalmem();
    const compressed = engine.compressionStatistics();
    return [
      ['used_memory', memory.used],
      ['used_memory_human', human(memory.used)],
      ['used_memory_rss', resident],
      ['used_memory_rss_human', human(resident)],
      ['used_memory_peak', peak],
      ['used_memory_peak_human', human(peak)],
      ['used_memory_peak_perc', percent(memory.used, peak)],
      ['used_memory_recent_peak', recentPeak],
      ['used_memory_dataset', memory.records],
      ['used_memory_dataset_perc', percent(memory.records, memory.used)],
      ['used_memory_overhead', memory.index + memory.buffers],
      ['compressed_values', compressed.values],
      ['compressed_values_bytes', compressed.valueBytes],
      ['compressed_values_stored_bytes', compressed.storedBytes],
      ['compression_enabled', settings().compression === 'Automatic' ? 1 : 0],
      ['compression_behind', mustLoadWait(engine) ? 1 : 0],
      ['total_system_memory', system],
      ['total_system_memory_human', human(system)],
      ['maxmemory', memory.budget],
      ['maxmemory_human', human(memory.budget)],
      ['maxmemory_policy', redisPolicies[settings().whenFull]],
      ['mem_fragmentation_ratio', (resident / Math.max(1, memory.used)).toFixed(2)],
      ['mem_clients_normal', figures.input + figures.unsent + figures.calls],
      ['mem_replication_backlog', figures.log + figures.batches + figures.cuts],
      ['mem_cluster_links', figures.peers],
    ];
  },
  Persistence: persistenceFields,
  Stats: statsFields,
  Replication: replicationFields,
  CPU: () => {
    const { system, user } = process.cpuUsage();
    return [
      ['used_cpu_sys', (system / 1e6).toFixed(6)],
      ['used_cpu_user', (user / 1e6).toFixed(6)],
      // A node starts no other processes, but dashboards expect these fields.
      ['used_cpu_sys_children', '0.000000'],
      ['used_cpu_user_children', '0.000000'],
    ];
  },
  Commandstats: commandFields,
  Errorstats: errorFields,
  Latencystats: latencyFields,
  Cluster: (_, { isCluster }) => [['cluster_enabled', isCluster ? 1 : 0]],
  Keyspace: (_, { databases }) =>
    [...databases.entries()]
      .filter(([, { keys }]) => keys > 0)
      .map(([number, { keys, expiring }]) => [
        `db${number}`,
        `keys=${keys},expires=${expiring},avg_ttl=0`,
      ]),
  R_db: ({ engine, identity, settings, threads, topology }, { uncountedShards = 0 }) => [
    ['rdb_version', identity.version],
    ['rdb_cluster', identity.cluster],
    ['rdb_node', identity.node],
    ['rdb_incarnation', identity.incarnation],
    ['rdb_threads', threads],
    ['rdb_shards', settings().shards],
    ['rdb_shards_led', ledShards(engine).length],
    ['rdb_shards_uncounted', uncountedShards],
    ['rdb_topology_version', topology.current()?.version ?? 0],
  ],
};

/** As in Redis, these sections appear only on request. */
const onRequest = new Set(['Commandstats', 'Latencystats']);

export const info: ServerCommand = {
  name: 'INFO',
  arity: -1,
  run: (call) => {
    const view = { databases: countKeys(call), isCluster: true };
    call.reply.verbatim(infoText(call.services, call.arguments, view));
  },
};

/** `given`: the command and the names of sections. */
export function chooseSections(given: readonly Buffer[]): [string, Section][] {
  const wanted = given.slice(1).map(word);
  const all = wanted.includes('ALL') || wanted.includes('EVERYTHING');
  const usual = wanted.length === 0 || wanted.includes('DEFAULT');
  return Object.entries(sections).filter(
    ([name]) => all || (usual && !onRequest.has(name)) || wanted.includes(name.toUpperCase()),
  );
}

export function infoText(services: Services, given: readonly Buffer[], view: InfoView): string {
  const texts = chooseSections(given).map(([name, fields]) => {
    const lines = fields(services, view).map(([field, value]) => `${field}:${value}\r\n`);
    return `# ${name === 'R_db' ? 'r_db' : name}\r\n${lines.join('')}`;
  });
  return texts.join('\r\n');
}

function percent(part: number, whole: number): string {
  return `${((100 * part) / Math.max(1, whole)).toFixed(2)}%`;
}

function human(bytes: number): string {
  const units = ['B', 'K', 'M', 'G', 'T'];
  let value = bytes;
  let unit = 0;
  while (value >= 1024 && unit < units.length - 1) {
    value /= 1024;
    unit++;
  }
  return unit === 0 ? `${value}B` : `${value.toFixed(2)}${units[unit]}`;
}
