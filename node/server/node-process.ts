/**
 * The main thread of a node. It owns the arena, the data threads, the agent and the metrics port.
 * `main.ts` passes it a configuration and a LeaseStore.
 */
import { randomBytes } from 'node:crypto';
import { isDeepStrictEqual } from 'node:util';
import type { LeaseStore } from '@r-db/leases/lease-store.ts';
import { nodeLeaseDurationSeconds } from '@r-db/proto/leases.ts';
import { formatFigures } from '@r-db/proto/node-figures.ts';
import { formatReplicas } from '@r-db/proto/node-replicas.ts';
import { parsePeerKeys } from '@r-db/proto/peer-keys.ts';
import { findValidityProblem } from '@r-db/tls/tls-secret.ts';
import { type AccessSettings, UserReader } from '../access/read-users.ts';
import type { UserTable } from '../access/user-directory.ts';
import { Agent } from '../agent/agent.ts';
import {
  readDirectories,
  readDirectory,
  reloadSettings,
  watchDirectory,
} from '../config/configuration-directory.ts';
import type { Sources } from '../config/read-settings.ts';
import type { Settings } from '../config/schema.ts';
import { attachEngine, createArena } from '../engine/engine.ts';
import type { Engine } from '../engine/types.ts';
import { type MetricsServer, startMetricsServer } from '../metrics/http.ts';
import type { MetricSources } from '../metrics/metric-definition.ts';
import { writableBytes } from '../replication/replication-memory.ts';
import { makeShardTime } from '../replication/shard-time.ts';
import { makeThreadLinks, replicationHome, type ThreadLinks } from '../replication/thread-links.ts';
import { type MeshPorts, makeThreadMesh } from '../resp/pubsub/thread-mesh.ts';
import { checkPorts } from '../runtime/check-ports.ts';
import { systemClock } from '../runtime/clock.ts';
import { makeGarbageCheck } from '../runtime/garbage-watch.ts';
import { type Histograms, requestHistograms } from '../runtime/histograms.ts';
import { ledShards } from '../runtime/led-shards.ts';
import { LoadMeter, processCpuSeconds } from '../runtime/load-meter.ts';
import type { Logger } from '../runtime/log.ts';
import { type LoopDelay, watchLoopDelay } from '../runtime/loop-delay.ts';
import { observeProcessMemory } from '../runtime/process-memory.ts';
import { schedulerOn } from '../runtime/scheduler.ts';
import { reservedConnections } from '../runtime/serving-memory.ts';
import { measureShard } from '../runtime/shard-memory.ts';
import { SpareMemory } from '../runtime/spare-memory.ts';
import { makeStatistics, ProcessStatistics } from '../runtime/statistics.ts';
import type { NodeIdentity } from '../runtime/topology.ts';
import { boundCompilerMemory } from '../scripts/lua/compiler-flags.ts';
import { makeScriptMemory } from '../scripts/shared-scripts.ts';
import type { Certificates } from '../sockets/tls-acceptor.ts';
import { AdvertisedName } from './advertised-name.ts';
import { expiryOf, reloadCertificates } from './certificates.ts';
import { Compressor } from './compressor.ts';
import type { NodeConfiguration } from './configuration.ts';
import { DataThreads } from './data-threads.ts';
import { processLimits } from './limits.ts';
import { serveLeases } from './open-lease-store.ts';

export interface NodeOptions {
  readonly configuration: NodeConfiguration;
  readonly sources: Sources;
  readonly store: LeaseStore;
  /** The requests to the API server, if the store is in Kubernetes. Labels: verb, code. */
  readonly kubernetesRequests: Histograms;
  readonly version: string;
  readonly log: Logger;
  /** Called for failures after which the process can't continue. */
  readonly onFailure: (failure: Error) => void;
}

export class NodeProcess {
  readonly identity: NodeIdentity;
  readonly #options: NodeOptions;
  readonly #clock = systemClock();
  readonly #startedMs = Date.now();
  readonly #statistics: ProcessStatistics;
  readonly #engine: Engine;
  readonly #agent: Agent;
  readonly #advertisedName: AdvertisedName;
  readonly #threads: DataThreads;
  readonly #load: LoadMeter;
  readonly #userReader = new UserReader();
  readonly #compressor: Compressor;
  readonly #leaseRequests = requestHistograms();
  readonly #disposables: Disposable[] = [];
  #metrics: MetricsServer | undefined;
  #mainLoop: LoopDelay = { mean: 0, p99: 0, max: 0 };
  #settings: Settings;
  #certificates: Certificates | undefined;
  #listening = false;
  #stopping: Promise<boolean> | undefined;

  /**
   * Resolves when clients can connect. Throws PortError, or an error of the engine if there is too
   * little memory.
   */
  static async start(options: NodeOptions): Promise<NodeProcess> {
    const { configuration } = options;
    const host = await checkPorts(
      configuration.bindAddress,
      [
        { setting: 'RDB_RESP_PORT', port: configuration.respPort },
        { setting: 'RDB_ANY_PORT', port: configuration.anyPort },
        { setting: 'RDB_GRPC_PORT', port: configuration.grpcPort },
        { setting: 'RDB_PEER_PORT', port: configuration.peerPort },
        { setting: 'RDB_METRICS_PORT', port: configuration.metricsPort },
      ].filter(({ port }) => port !== 0),
    );
    const node = new NodeProcess(options, host);
    const address = { host, port: configuration.metricsPort };
    const sources = node.#metricsServerSources();
    node.#metrics = await startMetricsServer(sources, address, configuration.certificates);
    // Only connections to this port let strangers leave garbage in the main thread.
    const memory = observeProcessMemory(configuration.budget.memoryLimitBytes);
    node.#metrics.http.on('connection', makeGarbageCheck(new SpareMemory(memory, node.#clock)));
    await node.#threads.listening;
    // Not earlier, because a thread can't use the code cache of Node.js after a flag has changed.
    boundCompilerMemory();
    node.#listening = true;
    return node;
  }

  private constructor(options: NodeOptions, host: string) {
    const { configuration, log, store } = options;
    this.#options = options;
    this.#settings = configuration;
    this.#certificates = configuration.certificates;
    const problem =
      this.#certificates && findValidityProblem(this.#certificates, this.#clock.nowMs());
    if (problem !== undefined) log.error(`${configuration.tlsDirectory} ${problem}`);
    this.identity = identityOf(configuration, options.version);
    const { threads, shards } = configuration;
    const arena = createArena({
      reservedBytes: configuration.budget.reservedBytes,
      budgetBytes: configuration.budget.budgetBytes,
      threads,
      shards,
      hashSeed: BigInt(`0x${configuration.hashSeed}`),
      keyBytesMax: configuration.keyBytesMax,
      valueBytesMax: configuration.valueBytesMax,
    });
    this.#engine = attachEngine(arena, threads);
    this.#load = new LoadMeter({
      engine: this.#engine,
      nowMs: () => this.#clock.monotonicMs(),
      cpuSeconds: processCpuSeconds,
    });
    this.#disposables.push(this.#load.start());
    this.#compressor = new Compressor(this.#engine);
    this.#compressor.enable(configuration.compression === 'Automatic');
    this.#disposables.push(this.#compressor);
    const statistics = makeStatistics(threads);
    this.#statistics = new ProcessStatistics(statistics, threads);
    this.#agent = new Agent({
      identity: this.identity,
      shards,
      minInSyncReplicas: () => this.#settings.minInSyncReplicas,
      hasVolume: this.#settings.dataDirectory !== undefined,
      store,
      scheduler: schedulerOn(this.#clock),
      wallMs: this.#clock.nowMs,
      random: Math.random,
      log,
      serveLeases,
      onRequest: ({ verb, code, seconds }) =>
        this.#leaseRequests.observe({ verb, result: code }, seconds),
    });
    this.#advertisedName = new AdvertisedName({
      host: configuration.advertiseHost,
      scheduler: schedulerOn(this.#clock),
      warn: (message) => log.warn(message),
    });
    this.#disposables.push(this.#advertisedName);
    const links = makeThreadLinks(threads);
    const scripts = makeScriptMemory();
    const mesh = makeThreadMesh(threads);
    const users = this.#readUsers(configuration, readPasswords(configuration));
    const { nowMs: wallMs, monotonicMs } = this.#clock;
    const shardTime = makeShardTime({ wallMs, monotonicMs });
    this.#threads = new DataThreads({
      starts: Array.from({ length: threads }, (_, thread) => ({
        arena,
        identity: this.identity,
        settings: this.#threadSettings(),
        users,
        certificates: configuration.certificates,
        memoryBounds: configuration.budget.bounds,
        memoryLimitBytes: configuration.budget.memoryLimitBytes,
        host,
        thread,
        threads,
        statistics,
        scripts,
        startedMs: this.#startedMs,
        shardTime,
        link: thread === replicationHome ? this.#agent.openHostLink() : undefined,
        links: links[thread] as ThreadLinks,
        mesh: mesh[thread] as MeshPorts,
        seed: randomBytes(4).readUInt32LE(),
      })),
      onFailure: options.onFailure,
    });
    this.#agent.subscribe(() => this.#broadcastTopology());
    this.#agent.start();
    this.#disposables.push(
      watchLoopDelay((delay) => {
        this.#mainLoop = delay;
      }),
    );
    this.#watchDirectories();
  }

  get metricsPort(): number {
    const address = this.#metrics?.http.address();
    return typeof address === 'object' && address !== null ? address.port : 0;
  }

  /** Returns the ports for clients. */
  ports(): Promise<{ readonly respPort: number; readonly grpcPort: number }> {
    return this.#threads.listening;
  }

  /** Returns the reason why the node isn't ready; undefined if it is. */
  readinessProblem(): string | undefined {
    if (this.#stopping !== undefined) {
      return 'shutting down';
    }
    if (!this.#listening) {
      return 'the data threads are starting';
    }
    const { ready, reasons } = this.#agent.readiness();
    return ready ? this.#advertisedName.problem : reasons.join('; ');
  }

  /**
   * Hands over its shards, accepts no more connections, answers the commands in flight, and ends.
   * Returns true if all of that was done within the grace period.
   */
  stop(): Promise<boolean> {
    this.#stopping ??= this.#stop();
    return this.#stopping;
  }

  async #stop(): Promise<boolean> {
    const graceMs = this.#settings.shutdownGraceSeconds * 1000;
    const deadlineMs = this.#clock.monotonicMs() + graceMs;
    // Health reports the shutdown. But clients can still connect, because other nodes redirect them
    // here until the shards have new leaders.
    this.#threads.postToAll({ kind: 'stopping' });
    const handedOver = await this.#agent.shutdown(graceMs * (1 - processLimits.drainShare));
    await this.#threads.drain(Math.max(0, deadlineMs - this.#clock.monotonicMs()));
    await this.#agent[Symbol.asyncDispose]();
    for (const ending of this.#disposables) {
      ending[Symbol.dispose]();
    }
    this.#metrics?.http.close();
    this.#metrics?.http.closeAllConnections();
    await this.#threads.terminate();
    return handedOver;
  }

  #broadcastTopology(): void {
    const topology = this.#agent.current();
    if (topology === undefined) {
      return;
    }
    this.#advertisedName.startCheck({ isOnlyNode: topology.nodes.length === 1 });
    this.#threads.postToAll({ kind: 'topology', topology });
  }

  #watchDirectories(): void {
    const { configurationDirectory, secretsDirectory, passwordsDirectory, tlsDirectory } =
      this.#settings;
    const directories = [
      configurationDirectory,
      secretsDirectory,
      passwordsDirectory,
      tlsDirectory,
    ];
    for (const directory of directories) {
      if (directory === undefined) continue;
      const watcher = watchDirectory(directory, () => this.#reloadSettings());
      this.#disposables.push({ [Symbol.dispose]: () => watcher.close() });
    }
  }

  /**
   * Returns the settings for the data threads. They accept only connections for which the node has
   * reserved memory at its start.
   */
  #threadSettings(): Settings {
    const { budget, certificates } = this.#options.configuration;
    const reserved = reservedConnections(budget.bounds.serving, certificates !== undefined);
    const connectionsMax = Math.min(this.#settings.connectionsMax, reserved);
    return { ...this.#settings, connectionsMax };
  }

  #reloadSettings(): void {
    const { log, sources } = this.#options;
    let files: ReadonlyMap<string, string>;
    let passwords: ReadonlyMap<string, string>;
    try {
      files = readDirectories(this.#settings);
      passwords = readPasswords(this.#settings);
    } catch (error) {
      log.error({ err: error }, `settings not reloaded: ${(error as Error).message}`);
      return;
    }
    const { settings, changed, rejected } = reloadSettings(this.#settings, sources, files);
    for (const problem of rejected) log.error(`setting not taken: ${problem}`);
    if (changed.length > 0) {
      this.#settings = settings;
      log.level = settings.logLevel;
      this.#compressor.enable(settings.compression === 'Automatic');
      log.info({ changed }, 'settings reloaded');
      this.#threads.postToAll({ kind: 'settings', settings: this.#threadSettings() });
    }
    this.#reloadCertificates();
    this.#threads.postToAll({ kind: 'users', users: this.#readUsers(this.#settings, passwords) });
  }

  #reloadCertificates(): void {
    const { log } = this.#options;
    const current = this.#certificates;
    if (current === undefined) return;
    const { certificates, problems } = reloadCertificates(
      current,
      this.#settings,
      this.#clock.nowMs(),
    );
    for (const problem of problems) log.error(`certificates not reloaded: ${problem}`);
    if (isDeepStrictEqual(certificates, current)) return;
    this.#certificates = certificates;
    this.#threads.postToAll({ kind: 'certificates', certificates });
    this.#metrics?.setCertificates(certificates);
    log.info({ expires: new Date(expiryOf(certificates)).toISOString() }, 'certificates reloaded');
  }

  /** Logs each user whose password can't be used. */
  #readUsers(settings: AccessSettings, passwords: ReadonlyMap<string, string>): UserTable {
    const { table, problems } = this.#userReader.read(settings, passwords);
    for (const problem of problems) this.#options.log.error(problem);
    return table;
  }

  #metricsServerSources() {
    return {
      metrics: async (openMetrics: boolean) => {
        const { exposeMetrics: expose } = await import('../metrics/exposition.ts');
        const followers = this.#settings.perShardMetrics ? await this.#agent.followers() : [];
        return await expose({ ...this.#metricSources(), followers }, openMetrics);
      },
      livenessProblem: () => this.#livenessProblem(),
      readinessProblem: () => this.readinessProblem(),
      answerer: {
        node: this.identity.node,
        clusterId: this.identity.clusterId,
        keys: () => parsePeerKeys(this.#settings.peerKey),
        needsTls: this.#options.configuration.certificates !== undefined,
      },
      replicas: () => this.#replicas(),
      figures: async () => this.#figures(),
    };
  }

  async #replicas(): Promise<string | undefined> {
    const replicas = await this.#agent.replicas();
    if (replicas === undefined) return undefined;
    const { node, incarnation, clusterId } = this.identity;
    const { minInSyncReplicas } = this.#settings;
    return formatReplicas({ node, incarnation, clusterId, minInSyncReplicas, replicas });
  }

  #figures(): string {
    const engine = this.#engine;
    const budgetBytes = writableBytes(engine);
    const memoryUsed = engine.memoryStatistics().used / budgetBytes;
    const { cpuCores, operationsPerSecond } = this.#load.current();
    const led = ledShards(engine).map((shard) => {
      const { keys, bytes } = measureShard(engine, shard);
      return { shard, keys, bytes, operationsPerSecond: round(operationsPerSecond(shard)) };
    });
    const { nodeLeaseAgeMs = 0 } = this.#agent.statistics();
    return formatFigures({
      memoryUsed,
      budgetBytes,
      ...(cpuCores === undefined ? {} : { cpuCores: round(cpuCores) }),
      splitsShards: true,
      ...(this.#statistics.sum('diskFailing') > 0 && { isDiskFailing: true }),
      ...(nodeLeaseAgeMs > nodeLeaseDurationSeconds * 1_000 && { isCutOff: true }),
      ...(this.#agent.isIsolated && { isIsolated: true }),
      led,
    });
  }

  #livenessProblem(): string | undefined {
    const nowMs = this.#clock.monotonicMs();
    const stuck = this.#statistics.rows.findIndex((row) => {
      const movedMs = row.get('movedMs');
      return movedMs > 0 && nowMs - movedMs > processLimits.livenessMs;
    });
    return stuck < 0
      ? undefined
      : `data thread ${stuck} has not moved for ${processLimits.livenessMs / 1000} s`;
  }

  #metricSources(): Omit<MetricSources, 'followers'> {
    return {
      version: this.identity.version,
      node: this.identity.node,
      statistics: this.#statistics,
      engine: this.#engine,
      perShard: this.#settings.perShardMetrics,
      connectionsMax: this.#threadSettings().connectionsMax,
      subscriptionBytesMax: this.#options.configuration.budget.bounds.serving.subscriptionBytes,
      startedMs: this.#startedMs,
      mainLoop: this.#mainLoop,
      monotonicMs: this.#clock.monotonicMs(),
      topology: this.#agent.current(),
      agent: this.#agent.statistics(),
      certificateExpiresMs: this.#certificates && expiryOf(this.#certificates),
      leaseRequests: this.#leaseRequests,
      kubernetesRequests: this.#options.kubernetesRequests,
    };
  }
}

function readPasswords({ passwordsDirectory }: Settings): ReadonlyMap<string, string> {
  return passwordsDirectory === undefined ? new Map() : readDirectory(passwordsDirectory);
}

/** Three decimals: more would only make the answer longer. */
const round = (amount: number): number => Math.round(amount * 1000) / 1000;

function identityOf(configuration: NodeConfiguration, version: string): NodeIdentity {
  const { cluster, clusterId, node, podUid, advertiseHost: host } = configuration;
  return {
    cluster,
    clusterId,
    node,
    ordinal: Number(node.slice(node.lastIndexOf('-') + 1)),
    podUid,
    incarnation: randomBytes(8).toString('hex'),
    addresses: {
      resp: { host, port: configuration.respPort },
      grpc: { host, port: configuration.grpcPort },
      peer: { host, port: configuration.peerPort },
    },
    version,
  };
}
