/**
 * A data thread with its engine and its RESP server. The replication home also runs the gRPC server
 * and the cores of all shards. `data-thread-worker.ts` starts it in a worker. It communicates with the main
 * thread only by messages.
 */
import { randomFillSync } from 'node:crypto';
import { channelStore } from '@r-db/leases/channel-store.ts';
import { parsePeerKeys } from '@r-db/proto/peer-keys.ts';
import { unreachable } from '@r-db/proto/unreachable.ts';
import type { Settings } from '../config/schema.ts';
import { attachEngine } from '../engine/engine.ts';
import type { GrpcContext } from '../grpc/grpc-context.ts';
import type { GrpcServer } from '../grpc/grpc-server.ts';
import { followOrders, type HostLink, sendReport } from '../replication/agent-link.ts';
import { BatchTurns } from '../replication/batch-turns.ts';
import { Batches } from '../replication/batches.ts';
import { writeMoveRequest } from '../replication/move-requests.ts';
import { peerIdentityOf } from '../replication/peers/peer-hello.ts';
import { TcpTransport } from '../replication/peers/tcp-transport.ts';
import { ShardHost } from '../replication/shard-host.ts';
import type { ShardHostOptions } from '../replication/shard-host-options.ts';
import { ShardTime } from '../replication/shard-time.ts';
import { AwayEnd, HomeEnd, replicationHome } from '../replication/thread-links.ts';
import { RequestExecutor } from '../resp/any/request-executor.ts';
import { RequestRouter } from '../resp/any/request-router.ts';
import type { Question } from '../resp/questions.ts';
import type { Services } from '../resp/resp-context.ts';
import { RespServer } from '../resp/resp-server.ts';
import type { AnyPort } from '../resp/resp-server-options.ts';
import { TopologyHolder } from '../resp/topology-holder.ts';
import { measureBusyShare } from '../runtime/busy-share.ts';
import { ClientLog } from '../runtime/client-log.ts';
import { systemClock } from '../runtime/clock.ts';
import { watchGarbage } from '../runtime/garbage-watch.ts';
import { serverLimits } from '../runtime/limits.ts';
import { listen } from '../runtime/listen.ts';
import { makeLog } from '../runtime/log.ts';
import { watchLoopDelay } from '../runtime/loop-delay.ts';
import { recordPeakMemory } from '../runtime/memory-figures.ts';
import { PeerRefusals } from '../runtime/peer-refusals.ts';
import { observeProcessMemory } from '../runtime/process-memory.ts';
import { schedulerOn } from '../runtime/scheduler.ts';
import { SpareMemory } from '../runtime/spare-memory.ts';
import type { ThreadStatistics } from '../runtime/statistics.ts';
import type { NodeAddresses, Topology } from '../runtime/topology.ts';
import { threadMicroseconds } from '../scripts/processor-time.ts';
import { inputMeter } from '../sockets/traffic-meters.ts';
import { Evictor } from './evictor.ts';
import { processLimits } from './limits.ts';
import { makeServices } from './make-services.ts';
import { makeVolume } from './make-volume.ts';
import { watchPauses } from './pause-watch.ts';
import { Sweeper } from './sweeper.ts';
import type { FromThread, ThreadStart, ToThread } from './thread-messages.ts';
import { ThreadQuestions } from './thread-questions.ts';
import { watchSockets } from './watch-sockets.ts';

/** Starts the thread. The returned function handles messages of the main thread. */
export function startDataThread(
  start: ThreadStart,
  post: (message: FromThread) => void,
): (message: ToThread) => void {
  const thread = new DataThread(start, post);
  void thread.listen();
  return (message) => thread.handleMessage(message);
}

class DataThread {
  readonly #start: ThreadStart;
  readonly #post: (message: FromThread) => void;
  readonly #services: Services;
  readonly #topology = new TopologyHolder();
  readonly #questions: ThreadQuestions;
  readonly #sweeper: Sweeper;
  readonly #evictor: Evictor;
  readonly #host: ShardHost | undefined;
  readonly #away: AwayEnd | undefined;
  readonly #turns = new BatchTurns((shard) => this.#host?.scheduleSeal(shard));
  readonly #log;
  #settings;
  readonly #time: ShardTime;
  #resp: RespServer | undefined;
  #grpc: GrpcServer | undefined;
  #peerTransport: TcpTransport | undefined;
  #requestMove: GrpcContext['requestMove'] = async () => 'this thread has no Leases';

  constructor(start: ThreadStart, post: (message: FromThread) => void) {
    const { arena, identity, thread, threads } = start;
    const wall = systemClock();
    this.#time = new ShardTime({
      wallMs: wall.nowMs,
      monotonicMs: wall.monotonicMs,
      offsets: start.shardTime,
      onTrouble: (message) => this.#log.error({}, message),
    });
    const clock = { nowMs: () => this.#time.nowMs(), monotonicMs: wall.monotonicMs };
    const engine = attachEngine(arena, thread);
    this.#start = start;
    this.#post = post;
    this.#settings = start.settings;
    this.#log = makeLog({ level: start.settings.logLevel, node: identity.node, thread });
    this.#questions = new ThreadQuestions(post);
    const batches = new Batches({
      engine,
      onGathered: (shard) => this.#onGathered(shard),
      onOvertaken: (shard) => this.#away?.requestTurn(shard),
    });
    this.#services = makeServices(start, {
      ...{ engine, batches, clock, topology: this.#topology, log: this.#log },
      nowMicroseconds: () => this.#time.nowMicroseconds(),
      settings: () => this.#settings,
      ask: (question) => this.#questions.askThreads(question),
    });
    const { pubsub } = this.#services;
    const row = this.#row;
    this.#sweeper = new Sweeper({ engine, batches, clock, thread, threads });
    this.#evictor = new Evictor({
      ...{ engine, batches, clock, policy: start.settings.whenFull },
      followerMemory: (shard) => this.#host?.pollFollowerMemory(shard) ?? [],
    });
    // The first keys can be loaded before its timer fires.
    this.#sweeper.sweep();
    if (start.link !== undefined) {
      const home = new HomeEnd(start.links, this.#turns);
      const host = this.#startHost(start.link, {
        onResolved: (batch, outcome) => {
          if (outcome === 'committed') {
            this.#turns.handleCommit(batch.shard);
            this.#sweeper.handleCommit(batch.shard);
            this.#evictor.handleCommit();
          }
          batches.resolve(batch.shard, batch.batch, outcome);
          this.#resp?.batchOver(batch.shard);
          home.resolved(batch, outcome);
          if (outcome === 'committed') {
            row?.observeCommit((clock.monotonicMs() - batch.sealedMs) / 1000);
          }
        },
        onAbandoned: (shard) => {
          batches.abandon(shard);
          this.#resp?.batchOver(shard);
          home.abandoned(shard);
        },
      });
      this.#host = host;
      setInterval(() => this.#time.adjust(), processLimits.clockCheckMs).unref();
      pubsub.network = host.network;
      if (host.network !== undefined) {
        host.network.onPublication = (publication) => pubsub.receiveFromNode(publication);
      }
    } else {
      this.#away = new AwayEnd(start.links, {
        onResolved: (shard, batch, outcome) => batches.resolve(shard, batch, outcome),
        onAbandoned: (shard) => batches.abandon(shard),
      });
    }
    this.#publishStatistics();
    watchPauses({
      monotonicMs: clock.monotonicMs,
      cpuMicroseconds: threadMicroseconds,
      promiseMs: () => this.#settings.promiseMilliseconds,
      onPause: (pause) => this.#log.info({ ...pause }, 'a data thread has paused'),
    });
  }

  /** Starts the replication of all shards of this node. Only the replication home does this. */
  #startHost(
    link: HostLink,
    callbacks: Pick<ShardHostOptions, 'onResolved' | 'onAbandoned'>,
  ): ShardHost {
    const { identity, settings, seed, host } = this.#start;
    const { engine, clock, statistics, thread, turn } = this.#services;
    const row = statistics.rows[thread];
    const refusals = new PeerRefusals({
      log: this.#log,
      monotonicMs: clock.monotonicMs,
      count: (name) => row?.add(name, 1),
    });
    const scheduler = schedulerOn(clock);
    const transport = new TcpTransport({
      self: peerIdentityOf(identity, settings, {
        hasSplits: () => engine.shardNumbers().length > settings.shards,
        usedContentFormat: () => engine.usedContentFormat(),
      }),
      keys: parsePeerKeys(settings.peerKey),
      scheduler,
      certificates: this.#start.certificates,
      onRefused: (refusal) => refusals.report(refusal, false),
    });
    this.#peerTransport = transport;
    const store = channelStore(link.leases);
    this.#requestMove = (order) => writeMoveRequest(store, identity.cluster, order);
    const shardHost = new ShardHost({
      cluster: identity.cluster,
      clusterId: identity.clusterId,
      self: `${identity.node}/${identity.incarnation}`,
      shards: settings.shards,
      totalLoss: settings.totalLoss,
      replication: replicationOf(settings),
      memoryBounds: this.#start.memoryBounds.replication,
      volume: makeVolume(this.#start, {
        scheduler,
        log: this.#log,
        row: this.#row,
        onFailure: endThread,
      }),
      engine,
      store,
      scheduler,
      atTurnEnd: (task) => turn.on('replicate', task),
      wallMs: () => Date.now(),
      takeBusyShare: measureBusyShare(),
      shardTime: this.#time,
      seed,
      ...callbacks,
      network: {
        transport,
        onPeers: (count) => row?.set('peersUp', count),
        onRefused: (refusal, byPeer) => refusals.report(refusal, byPeer),
      },
      onReport: (report) => sendReport(link, report),
    });
    shardHost.setCopyBandwidth(settings.copyBandwidth);
    const listenForPeers = async (): Promise<void> => {
      try {
        await listen(transport.server, { host, port: settings.peerPort, reusePort: false });
      } catch (error) {
        const message = (error as Error).message;
        this.#post({ kind: 'failed', setting: 'RDB_PEER_PORT', message });
      }
    };
    followOrders({ link, host: shardHost, startServers: () => void listenForPeers() });
    return shardHost;
  }

  get #row(): ThreadStatistics | undefined {
    return this.#services.statistics.rows[this.#start.thread];
  }

  #onGathered(shard: number): void {
    if (this.#away === undefined) this.#turns.handleGathered(shard, replicationHome);
    else this.#away.gathered(shard);
  }

  async listen(): Promise<void> {
    const { host, threads, thread } = this.#start;
    const { statistics } = this.#services;
    const row = statistics.rows[thread];
    if (row === undefined) {
      throw new Error(`no statistics for thread ${thread}`);
    }
    const bounds = this.#start.memoryBounds.serving;
    const limitBytes = this.#start.memoryLimitBytes;
    const memory = observeProcessMemory(limitBytes);
    const spare = new SpareMemory(memory, this.#services.clock);
    inputMeter.onMuchTraffic = watchGarbage(spare);
    watchSockets(this.#services, { ...memory, limitBytes }, this.#log);
    let setting = 'RDB_RESP_PORT';
    const faultLog = new ClientLog(this.#log, this.#services.clock.monotonicMs);
    try {
      this.#resp = await RespServer.start({
        services: this.#services,
        statistics: row,
        host,
        port: this.#settings.respPort,
        reusePort: threads > 1,
        endsBatches: thread === replicationHome,
        certificates: this.#start.certificates,
        bounds,
        isProcessFull: () => spare.isProcessFull(),
        ...(thread === replicationHome ? { any: this.#anyPort(spare) } : {}),
      });
      if (thread !== replicationHome) {
        this.#post({ kind: 'listening', respPort: this.#resp.port, grpcPort: undefined });
        return;
      }
      setting = 'RDB_GRPC_PORT';
      // The gRPC library is the slowest part of a start, so it loads while the other threads start.
      const { startGrpcServer: startGrpc } = await import('../grpc/grpc-server.ts');
      this.#grpc = await startGrpc({
        ...this.#services,
        figures: () => ({
          uptimeMs: Date.now() - this.#start.startedMs,
          connections: statistics.connections() + statistics.sum('grpcConnections'),
          anyPort: this.#settings.anyPort,
        }),
        otherLeader: (shard) => this.#host?.otherLeader(shard),
        sessions: (shard) => this.#host?.sessions(shard),
        isReplicated: (shard) => this.#host?.isReplicated(shard) ?? false,
        handOver: async (order) => this.#host?.handOver(order),
        readCopy: (shard) => this.#host?.readCopy(shard) ?? 'elsewhere',
        requestMove: this.#requestMove,
        host,
        certificates: this.#start.certificates,
        port: this.#settings.grpcPort,
        connectionsMax: Math.floor(
          bounds.grpcConnectionBytes /
            (serverLimits.grpcConnectionBytes +
              (this.#start.certificates === undefined ? 0 : serverLimits.tlsConnectionBytes)),
        ),
        callBytesMax: bounds.callBytes,
        spare,
        onCutOff: () => row.add('slowConsumers', 1),
        onRefused: () => row.add('connectionsRefused', 1),
        onUnrecorded: endThread,
        onFault: (fault) =>
          faultLog.writeLine('error', 'a gRPC call failed inside the node', fault),
      });
    } catch (error) {
      this.#post({ kind: 'failed', setting, message: (error as Error).message });
      return;
    }
    this.#grpc.setServing(true);
    await this.#openSentinelPort();
    void this.#openExternalPort();
    this.#post({ kind: 'listening', respPort: this.#resp.port, grpcPort: this.#grpc.port });
  }

  /** The port whose commands this node forwards to the leaders of their shards. */
  #anyPort(spare: SpareMemory): AnyPort {
    const { engine, clock, time, batches, pubsub, scripts } = this.#services;
    const network = this.#host?.network;
    const isReplicated = (shard: number): boolean => this.#host?.isReplicated(shard) ?? false;
    const promiseMs = (): number => this.#settings.promiseMilliseconds;
    const makeRouter: AnyPort['makeRouter'] = ({ parking, dispatch, ...context }) => {
      const sessions = (shard: number) => this.#host?.sessions(shard);
      const executor = new RequestExecutor({
        ...{ engine, clock, time, batches, pubsub, scripts, parking, dispatch },
        ...{ sessions, isReplicated, promiseMs, spare },
      });
      const router = new RequestRouter({
        ...{ ...context, services: this.#services, executor, network, spare },
        leaderOf: (shard) => this.#host?.otherLeader(shard),
        random: (bytes) => void randomFillSync(bytes),
      });
      if (network !== undefined) network.forwarding = router;
      return router;
    };
    return { port: this.#settings.anyPort, makeRouter };
  }

  /** Most clusters have no clients of Sentinel, so a node also starts if another program has this port. */
  async #openSentinelPort(): Promise<void> {
    try {
      await this.#resp?.openSentinel(this.#settings.sentinelPort);
    } catch (error) {
      const { message } = error as Error;
      this.#log.warn({}, `clients of Sentinel can't connect: ${message}. Change RDB_SENTINEL_PORT`);
    }
  }

  /** Clients outside of Kubernetes come only if there is an address for them. */
  async #openExternalPort(): Promise<void> {
    const { externalAddresses, externalPort: port, externalNodePort: nodePort } = this.#settings;
    if (this.#start.thread !== replicationHome || externalAddresses === '') return;
    try {
      await this.#resp?.openExternal({ port, nodePort });
    } catch (error) {
      const { message } = error as Error;
      this.#log.error({}, `clients outside of Kubernetes can't connect: ${message}`);
    }
  }

  handleMessage(message: ToThread): void {
    switch (message.kind) {
      case 'topology':
        this.#topology.set(message.topology);
        this.#host?.setAddresses(addressesOf(message.topology));
        break;
      case 'settings':
        this.#settings = message.settings;
        this.#log.level = message.settings.logLevel;
        this.#evictor.setPolicy(message.settings.whenFull);
        this.#services.notifications.setSetting(message.settings.notifyKeyspaceEvents);
        this.#host?.setTotalLoss(message.settings.totalLoss);
        this.#host?.setReplication(replicationOf(message.settings));
        this.#host?.setCopyBandwidth(message.settings.copyBandwidth);
        this.#host?.network?.setKeys(parsePeerKeys(message.settings.peerKey));
        void this.#openExternalPort();
        break;
      case 'users':
        this.#services.users.update(message.users);
        break;
      case 'certificates':
        this.#resp?.setCertificates(message.certificates);
        this.#grpc?.setCertificates(message.certificates);
        this.#peerTransport?.setCertificates(message.certificates);
        break;
      case 'ask':
        void this.#answerQuestion(message.number, message.question);
        break;
      case 'answers':
        this.#questions.receiveAnswers(message.number, message.answers);
        break;
      case 'stopping':
        this.#grpc?.setServing(false);
        break;
      case 'drain':
        void this.#drain(message.graceMs);
        break;
      case 'close':
        // Messages of the other threads can arrive in the same turn.
        setImmediate(() => void this.#closeHost(message.graceMs));
        break;
      default:
        unreachable(message);
    }
  }

  async #answerQuestion(number: number, question: Question): Promise<void> {
    const answer = (await this.#resp?.answerQuestion(question)) ?? { ids: [], lines: '' };
    this.#post({ kind: 'answer', number, answer });
  }

  /**
   * Closes all connections. Clients that are still connected after the grace period are cut off.
   */
  async #drain(graceMs: number): Promise<void> {
    this.#sweeper.stop();
    this.#evictor.stop();
    const late = setTimeout(() => this.#resp?.destroy(), graceMs);
    await Promise.all([this.#resp?.drain(), this.#grpc?.close(graceMs)]);
    clearTimeout(late);
    this.#post({ kind: 'drained' });
  }

  /** Clients of all threads need the host for their commits, redirects and messages. */
  async #closeHost(waitMs: number): Promise<void> {
    const sent = this.#host?.network?.closeAfterSending(waitMs);
    this.#start.link?.orders.close();
    await Promise.all([this.#host?.[Symbol.asyncDispose](), sent]);
    this.#post({ kind: 'closed' });
  }

  #publishStatistics(): void {
    const row = this.#services.statistics.rows[this.#start.thread];
    watchLoopDelay(({ mean, p99, max }) => {
      row?.set('loopDelayMeanSeconds', mean);
      row?.set('loopDelayP99Seconds', p99);
      row?.set('loopDelayMaxSeconds', max);
      row?.set('grpcConnections', this.#grpc?.connections() ?? 0);
      row?.set('callBytes', this.#grpc?.callBytes() ?? 0);
      if (this.#host === undefined) return;
      row?.set('clockBehindSeconds', this.#time.behindMs / 1000);
      recordPeakMemory(this.#services.engine, this.#services.statistics);
      const memory = this.#host.memory();
      row?.set('replicationLogBytes', memory.logBytes);
      row?.set('replicationBatchBytes', memory.batchBytes);
      row?.set('replicationPeerBytes', memory.peerBytes);
      row?.set('replicationCutBytes', memory.cutBytes);
      row?.set('replicationSessionBytes', memory.sessionBytes);
    });
  }
}

function replicationOf(settings: Settings): ShardHostOptions['replication'] {
  const { minInSyncReplicas: minInSync, promiseMilliseconds: promiseMs } = settings;
  return { minInSync, promiseMs };
}

function addressesOf({ nodes }: Topology): Map<string, NodeAddresses> {
  const addresses = new Map<string, NodeAddresses>();
  for (const { name, addresses: known } of nodes) {
    if (known !== undefined) addresses.set(name, known);
  }
  return addresses;
}

/**
 * Throws outside of the current call, whose caller could catch the error. An uncaught error ends
 * the thread and the process.
 */
function endThread(fault: unknown): void {
  process.nextTick(() => {
    throw fault;
  });
}
