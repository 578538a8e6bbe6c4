/**
 * Runs a RESP server in the test's own process, with an engine and a topology, but without Leases
 * and workers. No time passes during a call of the engine, so a busy machine divides no pipeline.
 */

import { shardToSlots } from '@r-db/proto/slots.ts';
import { UserDirectory, type UserTable } from '../../access/user-directory.ts';
import { readSettings } from '../../config/read-settings.ts';
import type { Settings } from '../../config/schema.ts';
import { minimalEnvironment } from '../../config/testing/minimal.ts';
import { freePort } from '../../dev/free-ports.ts';
import { attachEngine, createArena } from '../../engine/engine.ts';
import type { Engine } from '../../engine/types.ts';
import { Batches } from '../../replication/batches.ts';
import type { RequestRouter } from '../../resp/any/request-router.ts';
import { InfoBaseline } from '../../resp/info-counters.ts';
import { KeyspaceNotifications } from '../../resp/notifications/keyspace-notifications.ts';
import { PubSub, type PubSubOptions } from '../../resp/pubsub/pubsub.ts';
import { type MeshPorts, makeThreadMesh } from '../../resp/pubsub/thread-mesh.ts';
import type { Services } from '../../resp/resp-context.ts';
import { RespServer } from '../../resp/resp-server.ts';
import type { AnyPort, RespOptions, Times } from '../../resp/resp-server-options.ts';
import { SlicedReads } from '../../resp/sliced-reads.ts';
import { SlowLog } from '../../resp/slow-log.ts';
import { TopologyHolder } from '../../resp/topology-holder.ts';
import { Tracking } from '../../resp/tracking/tracking.ts';
import { ClientTime } from '../../runtime/client-time.ts';
import { type Clock, systemClock } from '../../runtime/clock.ts';
import { Rates } from '../../runtime/rates.ts';
import { makeStatistics, ProcessStatistics } from '../../runtime/statistics.ts';
import type { Address, NodeIdentity, Topology } from '../../runtime/topology.ts';
import { Turn } from '../../runtime/turn.ts';
import { ScriptRunner } from '../../scripts/script-runner.ts';
import { makeScriptMemory } from '../../scripts/shared-scripts.ts';
import { checkHandles } from './check-handles.ts';

export interface Served extends AsyncDisposable {
  readonly port: number;
  readonly engine: Engine;
  readonly services: Services;
  readonly statistics: ProcessStatistics;
  readonly topology: TopologyHolder;
  readonly servers: readonly RespServer[];
  change(settings: Partial<Settings>): void;
  /** Sets whether this node leads a shard. */
  lead(shard: number, leads: boolean): void;
}

export interface ServeOptions {
  readonly threads?: number;
  readonly shards?: number;
  readonly budgetBytes?: number;
  readonly valueBytesMax?: number;
  readonly settings?: Partial<Settings>;
  readonly users?: UserTable;
  readonly times?: Times;
  readonly bounds?: RespOptions['bounds'];
  readonly isProcessFull?: RespOptions['isProcessFull'];
  readonly endsBatches?: boolean;
  readonly certificates?: RespOptions['certificates'];
  readonly pubsubBounds?: Pick<PubSubOptions, 'queuedBytesMax' | 'subscriptionBytesMax'>;
  /** Makes the router of the port `any`. Undefined: the port is closed. */
  readonly any?: (
    services: Services,
    context: Parameters<AnyPort['makeRouter']>[0],
  ) => RequestRouter;
}

export async function serveResp(options: ServeOptions = {}): Promise<Served> {
  const {
    threads = 1,
    shards = 4,
    budgetBytes = 64 * 2 ** 20,
    valueBytesMax = 16 * 2 ** 20,
    any,
  } = options;
  const arena = createArena({
    reservedBytes: budgetBytes * 2 + 64 * 2 ** 20,
    budgetBytes,
    threads,
    shards,
    hashSeed: 42n,
    keyBytesMax: 65_536,
    valueBytesMax,
  });
  const engines = Array.from({ length: threads }, (_, thread) =>
    checkHandles(attachEngine(arena, thread)),
  );
  const [engine] = engines;
  if (engine === undefined) throw new Error('no threads');
  let settings: Settings = {
    ...readSettings({ flags: new Map(), environment: minimalEnvironment }),
    shards,
    ...options.settings,
  };
  const shared = makeStatistics(threads);
  const statistics = new ProcessStatistics(shared, threads);
  const topology = new TopologyHolder();
  const servers: RespServer[] = [];
  // All threads share one port, so the kernel can't choose it for each of them.
  const port = threads > 1 ? await freePort() : 0;
  const identity = identityAt({ host: '127.0.0.1', port });
  const clock = systemClock();
  const offsetMs = clock.nowMs() - clock.monotonicMs();
  const nowMicroseconds = (): number => Math.floor((clock.monotonicMs() + offsetMs) * 1000);
  const scripts = makeScriptMemory();
  const mesh = makeThreadMesh(threads);
  const all = engines.map((own, thread): Services => {
    const batches = new Batches({ engine: own, onGathered: () => undefined });
    const { turn, time } = turnOf(clock);
    const pubsub = new PubSub({
      ...{ engine: own, batches, time, statistics, thread, ports: mesh[thread] as MeshPorts },
      ...(options.pubsubBounds ?? { queuedBytesMax: 2 ** 24, subscriptionBytesMax: 2 ** 24 }),
    });
    const ask: Services['ask'] = (question) =>
      Promise.all(servers.map((server) => server.answerQuestion(question)));
    return {
      engine: own,
      ...{ batches, clock, nowMicroseconds, turn, time },
      pubsub,
      identity,
      topology,
      statistics,
      rates: new Rates({ engine: own, statistics, clock }),
      reads: new SlicedReads(time),
      slowLog: new SlowLog({ thread, threads, nowMs: clock.nowMs }),
      scripts: new ScriptRunner({
        engine: own,
        memory: scripts,
        promiseMs: () => settings.promiseMilliseconds,
        nowMicroseconds,
        count: (name) => statistics.rows[thread]?.add(name, 1),
      }),
      infoBaseline: new InfoBaseline(),
      users: new UserDirectory(options.users),
      thread,
      threads,
      startedMs: Date.now(),
      settings: () => settings,
      ask,
      tracking: new Tracking({
        engine: own,
        time,
        clock,
        ask,
        keyBytesMax: () => pubsub.freeBytes,
      }),
      notifications: new KeyspaceNotifications({
        ...{ engine: own, pubsub, time, setting: settings.notifyKeyspaceEvents },
      }),
    };
  });
  for (const [thread, services] of all.entries()) {
    const row = statistics.rows[thread];
    if (row === undefined) throw new Error('no row');
    const reusePort = threads > 1;
    servers.push(
      await RespServer.start({
        services,
        statistics: row,
        host: '127.0.0.1',
        port,
        reusePort,
        certificates: options.certificates,
        endsBatches: options.endsBatches ?? false,
        isProcessFull: options.isProcessFull,
        ...(any === undefined
          ? {}
          : { any: { port: 0, makeRouter: (context) => any(services, context) } }),
        ...(options.times === undefined ? {} : { times: options.times }),
        ...(options.bounds === undefined ? {} : { bounds: options.bounds }),
      }),
    );
  }
  const lead = (shard: number, leads: boolean) =>
    engine.publish(
      shard,
      leads
        ? {
            role: 'leader',
            epoch: 1,
            generation: 1,
            readUntilMs: Number.POSITIVE_INFINITY,
            writable: true,
          }
        : { role: 'elsewhere' },
    );
  for (let shard = 0; shard < shards; shard++) {
    engine.createShard(shard);
    lead(shard, true);
  }
  const [first] = servers;
  const [services] = all;
  if (first === undefined || services === undefined) throw new Error('no threads');
  topology.set(ownTopology(shards, { host: '127.0.0.1', port: first.port }));
  return {
    port: first.port,
    engine,
    services,
    statistics,
    topology,
    servers,
    lead,
    change: (changes) => {
      settings = { ...settings, ...changes };
    },
    [Symbol.asyncDispose]: async () => {
      for (const server of servers) server.destroy();
    },
  };
}

function turnOf(clock: Clock): Pick<Services, 'turn' | 'time'> {
  const turn = new Turn();
  return { turn, time: new ClientTime({ clock, turn }) };
}

/** Returns a topology with one node that leads all shards. */
export function ownTopology(shards: number, resp: Address, version = 1): Topology {
  const { addresses, incarnation } = identityAt(resp);
  return {
    clusterId: 'b7a1',
    version,
    nodes: [
      {
        name: 'demo-0',
        id: 'd'.repeat(40),
        addresses,
        incarnation,
        zone: undefined,
        host: undefined,
      },
    ],
    shards: Array.from({ length: shards }, (_, shard) => ({
      shard,
      ...shardToSlots(shard, shards),
      leader: 'demo-0',
      followers: [],
      inSync: ['demo-0'],
      assigned: ['demo-0'],
      epoch: 1,
      generation: 1,
    })),
  };
}

function identityAt(resp: Address): NodeIdentity {
  return {
    cluster: 'demo',
    clusterId: 'b7a1',
    node: 'demo-0',
    ordinal: 0,
    podUid: '',
    incarnation: '00000000000000aa',
    addresses: {
      resp,
      grpc: { host: resp.host, port: resp.port + 1000 },
      peer: { host: resp.host, port: resp.port + 2000 },
    },
    version: '0.0.0-test',
  };
}
