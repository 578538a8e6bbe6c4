/** The RESP listener of one data thread, with all its connections. */
import type { Socket } from 'node:net';
import { setTimeout as wait } from 'node:timers/promises';
import { serverLimits } from '../runtime/limits.ts';
import { Listeners } from '../runtime/listeners.ts';
import type { ThreadStatistics } from '../runtime/statistics.ts';
import { clientSockets } from '../sockets/client-sockets.ts';
import { backlogEvent } from '../sockets/guard-tls.ts';
import { type ProbedHandle, probedHandleOf } from '../sockets/private-handle.ts';
import { type Certificates, TlsAcceptor } from '../sockets/tls-acceptor.ts';
import { ForwardingRoom } from './any/forwarding-room.ts';
import { forwardingLimits } from './any/limits.ts';
import type { RequestRouter } from './any/request-router.ts';
import { RoomReserve } from './any/room-reserve.ts';
import { ScriptSharing } from './any/script-sharing.ts';
import { BrokenWaiters } from './broken-waiters.ts';
import { ClientPause } from './client-pause.ts';
import { ClientPlaces } from './client-places.ts';
import { Client } from './client-state.ts';
import { sentinelUser } from './commands/sentinel-port.ts';
import { ConnectionDrain } from './connection-drain.ts';
import { answerQuestion } from './connection-survey.ts';
import { Dispatcher } from './dispatch.ts';
import { InputAllowance } from './input-allowance.ts';
import { InputBacklogs } from './input-backlogs.ts';
import { Intake } from './intake.ts';
import { inputLimits } from './limits.ts';
import { MovedChannels } from './moved-channels.ts';
import { EventTypesSharing } from './notifications/event-types-sharing.ts';
import type { EventTypesChange } from './notifications/shared-event-types.ts';
import { Outbox } from './outbox.ts';
import { Parking } from './parking.ts';
import { SubscriberSharing } from './pubsub/subscriber-sharing.ts';
import type { Answer, Question } from './questions.ts';
import { ReceivedInput } from './received-input.ts';
import { RespConnection } from './resp-connection.ts';
import type { ConnectionContext, Services } from './resp-context.ts';
import type { ExternalPorts, RespOptions, Times } from './resp-server-options.ts';
import { SlowSenders } from './slow-senders.ts';
import { SpoolMemory } from './spool-memory.ts';
import { limitStrangerRecords } from './stranger-records.ts';
import { deliverRedirections } from './tracking/deliver-redirections.ts';
import { UnsentReplies } from './unsent-replies.ts';
import { WaitingClients } from './waiting-clients.ts';
import { cutOffWaitingInput } from './waiting-input.ts';

/** The port of a connection. */
interface Entrance {
  /** Executes the commands of connections to this port. Undefined: this node does. */
  readonly router?: RequestRouter;
  readonly isExternal: boolean;
  readonly isSentinel?: boolean;
}

const smallBounds = {
  inputBytes: 16 * 2 ** 20,
  outputBytes: 32 * 2 ** 20,
};

export class RespServer {
  readonly #services: Services;
  readonly #statistics: ThreadStatistics;
  readonly #context: ConnectionContext;
  readonly #unsent: UnsentReplies;
  /** Maximal length of replies that clients have not received. */
  readonly #outputBytes: number;
  readonly #senders: SlowSenders;
  readonly #tls: TlsAcceptor | undefined;
  readonly #connections = new Map<number, RespConnection>();
  readonly #brokenWaiters = new BrokenWaiters(this.#connections);
  readonly #movedChannels: MovedChannels;
  readonly #places: ClientPlaces;
  readonly #backlogs: InputBacklogs;
  /** All open ports. `direct` and `any` come first. */
  readonly #listeners: Listeners[] = [];
  readonly #timer: NodeJS.Timeout;
  readonly #times: Times;
  readonly #options: RespOptions;
  #router: RequestRouter | undefined;
  #scriptSharing: ScriptSharing | undefined;
  #eventTypesSharing: EventTypesSharing | undefined;
  #subscriberSharing: SubscriberSharing | undefined;
  #external: Promise<ExternalPorts> | undefined;
  /** Set when the node shuts down. */
  #drain: ConnectionDrain | undefined;
  /** When the next tick is due, monotonic milliseconds. */
  #tickDueMs = 0;

  private constructor(options: RespOptions) {
    const { services, statistics } = options;
    const { engine, clock, time, batches, turn, pubsub, tracking } = services;
    this.#options = options;
    this.#services = services;
    this.#statistics = statistics;
    this.#movedChannels = new MovedChannels(services, this.#connections);
    this.#places = new ClientPlaces(services, statistics);
    this.#backlogs = new InputBacklogs(statistics, options.isProcessFull ?? (() => false));
    this.#times = options.times ?? serverLimits;
    const bounds = options.bounds ?? smallBounds;
    const allowance = new InputAllowance({
      engine,
      statistics,
      heapBytesMax: bounds.inputBytes / services.threads,
      cutOffSlowest: (place) => this.#senders.cutOffSlowest(place),
      onRoom: () => this.#senders.onRoom(),
    });
    const dispatcher = new Dispatcher(services, statistics, allowance);
    const outbox = new Outbox(turn);
    const { certificates } = options;
    this.#tls = certificates && new TlsAcceptor(certificates);
    // The port `any` holds replies too, so each gets half of the memory.
    this.#outputBytes = bounds.outputBytes / services.threads / (options.any === undefined ? 1 : 2);
    this.#unsent = new UnsentReplies({ statistics, bytesMax: this.#outputBytes });
    this.#senders = new SlowSenders(clock, () => this.#connections.values());
    this.#context = {
      engine,
      clock,
      time,
      statistics,
      totals: services.statistics,
      outbox,
      intake: new Intake({ engine, clock, outbox, statistics, turn }),
      received: new ReceivedInput(engine),
      parking: new Parking({ engine, clock, statistics, turn }),
      waiting: new WaitingClients({ engine, clock, statistics, time }),
      pause: new ClientPause(clock),
      scripts: services.scripts,
      batches,
      pubsub,
      tracking,
      notifications: services.notifications,
      endsBatches: options.endsBatches ?? false,
      sockets: options.sockets ?? 'fastest',
      allowance,
      spools: new SpoolMemory({ engine, statistics, totals: services.statistics }),
      forwardingRoom: new ForwardingRoom({ allowance, clock, time }),
      roomReserve: new RoomReserve({ allowance, clock, time }),
      commandBytesMax: engine.arena.options.valueBytesMax + serverLimits.commandOverheadBytes,
      unsent: this.#unsent,
      roomless: this.#senders.roomless,
      closing: new Set(),
      settings: services.settings,
      topology: services.topology,
      dispatch: (connection, called, reply) => dispatcher.run(connection, called, reply),
      onClosed: (connection) => this.#closed(connection),
    };
    pubsub.onMonitors = () => {
      for (const { client } of this.#connections.values()) {
        client.isMonitored = pubsub.hasMonitors;
        client.updateGuard();
      }
    };
    this.#timer = setInterval(() => this.#tick(), this.#times.tickMs).unref();
  }

  /** Rejects with the error of `listen` (EADDRINUSE, EACCES). */
  static async start(options: RespOptions): Promise<RespServer> {
    const server = new RespServer(options);
    try {
      await server.#listen(options.port, { isExternal: false });
      const { any } = options;
      if (any !== undefined) {
        const replyBytesMax = server.#outputBytes;
        server.#router = any.makeRouter({ ...server.#context, replyBytesMax });
        options.services.tracking.followNodes(server.#router);
        server.#scriptSharing = new ScriptSharing({
          router: server.#router,
          scripts: options.services.scripts.cache,
          monotonicMs: options.services.clock.monotonicMs,
        });
        const { notifications, ask, clock } = options.services;
        server.#eventTypesSharing = new EventTypesSharing({
          router: server.#router,
          eventTypes: notifications.eventTypes,
          monotonicMs: clock.monotonicMs,
          onChange: (change) => void ask({ kind: 'event-types', change }),
        });
        server.#subscriberSharing = new SubscriberSharing({
          router: server.#router,
          interest: options.services.pubsub.interest,
          time: options.services.time,
          monotonicMs: clock.monotonicMs,
        });
        await server.#listen(any.port, { router: server.#router, isExternal: false });
      }
    } catch (error) {
      clearInterval(server.#timer);
      server.stopAccepting();
      throw error;
    }
    return server;
  }

  /**
   * Opens the ports for clients outside of Kubernetes, once. The common one is a port `any`, and that of this node is a
   * port `direct`. Only the addresses in their replies differ. Rejects with the error of `listen`.
   */
  async openExternal(ports: ExternalPorts): Promise<ExternalPorts> {
    this.#external ??= this.#listenExternal(ports);
    try {
      return await this.#external;
    } catch (error) {
      this.#external = undefined;
      throw error;
    }
  }

  async #listenExternal({ port, nodePort }: ExternalPorts): Promise<ExternalPorts> {
    const router = this.#router;
    if (router === undefined) throw new Error('the port external needs the port any');
    return {
      port: await this.#listen(port, { router, isExternal: true }),
      nodePort: await this.#listen(nodePort, { isExternal: true }),
    };
  }

  /** Opens the port for clients of Redis Sentinel, and returns its number. Rejects with the error of `listen`. */
  openSentinel(port: number): Promise<number> {
    return this.#listen(port, { isExternal: false, isSentinel: true });
  }

  async #listen(port: number, entrance: Entrance): Promise<number> {
    const { host, reusePort } = this.#options;
    const listeners = await Listeners.open({
      host,
      port,
      shared: reusePort,
      sockets: {
        // A client that has closed its side still gets its replies.
        allowHalfOpen: true,
        // The connection itself starts reading, perhaps on the TCP handle.
        pauseOnConnect: true,
        noDelay: true,
        keepAlive: true,
        keepAliveInitialDelay: serverLimits.keepAliveSeconds * 1000,
      },
      onConnection: (socket) => this.#accept(socket, entrance),
    });
    this.#listeners.push(listeners);
    return listeners.port;
  }

  get port(): number {
    return this.#listeners[0]?.port ?? 0;
  }

  /** The port `any`; 0 if it is not open. */
  get anyPort(): number {
    return this.#listeners[1]?.port ?? 0;
  }

  /**
   * Wakes the commands that wait for this shard. Called when a batch of the shard was committed or
   * rolled back.
   */
  batchOver(shard: number): void {
    this.#context.parking.shardChanged(shard);
  }

  /** Answers for this thread. */
  answerQuestion(question: Question): Promise<Answer> {
    const { infoBaseline, slowLog } = this.#services;
    if (question.kind === 'reset-info') {
      infoBaseline.reset(question.counters);
      return Promise.resolve({ ids: [], lines: '' });
    }
    if (question.kind === 'event-types') return this.#changeEventTypes(question.change);
    if (question.kind === 'slow-commands') {
      const slow = slowLog.current;
      if (question.clears === 'commands') slowLog.clearCommands();
      if (question.clears === 'delays') slowLog.clearDelays();
      return Promise.resolve({ ids: [], lines: '', slow });
    }
    if (question.kind === 'links') {
      return Promise.resolve({ ids: [], lines: '', links: this.#router?.links ?? [] });
    }
    const { clock, time } = this.#services;
    if (question.kind === 'invalidate') {
      return deliverRedirections(this.#connections, question.redirections, time);
    }
    const { pause, waiting } = this.#context;
    if (question.kind === 'unpause') {
      pause.end();
      return Promise.resolve({ ids: [], lines: '' });
    }
    if (question.kind === 'pause') pause.begin(question);
    return answerQuestion(this.#connections, question, { clock, time, waiting });
  }

  /** Resolves when all other nodes know the change, or after some time. */
  async #changeEventTypes(change: EventTypesChange): Promise<Answer> {
    const { notifications } = this.#services;
    notifications.merge(change);
    const isLate = wait(serverLimits.askMs, false, { ref: false });
    const isShared = await Promise.race([this.#eventTypesSharing?.share(true) ?? true, isLate]);
    return { ids: [], lines: '', eventTypes: notifications.eventTypes.latest, isShared };
  }

  /** Applies to later connections. The main thread has validated the certificates. */
  setCertificates(certificates: Certificates): void {
    this.#tls?.update(certificates);
  }

  stopAccepting(): void {
    for (const listeners of this.#listeners) void listeners.close();
  }

  /** Closes each connection when it is quiet and has all its replies. Resolves when no connection is left. */
  async drain(): Promise<void> {
    this.#router?.beginDrain();
    await new Promise<void>((onDrained) => {
      this.#drain = new ConnectionDrain({
        clock: this.#services.clock,
        connections: this.#connections,
        listeners: this.#listeners,
        onDrained,
      });
    });
    clearInterval(this.#timer);
  }

  /** Closes all connections at once. */
  destroy(): void {
    this.stopAccepting();
    clearInterval(this.#timer);
    for (const connection of this.#connections.values()) {
      connection.destroy();
    }
    this.#drain?.checkDrained();
  }

  #accept(socket: Socket, entrance: Entrance): void {
    const { statistics } = this.#context;
    if (!this.#places.takePlace()) {
      this.#refuse(socket, 'ERR max number of clients reached');
      return;
    }
    const newcomer: Newcomer = { connection: socket, tcp: probedHandleOf(socket) };
    clientSockets.addSocket(socket, newcomer);
    if (this.#services.users.isRequired) {
      this.#places.addStranger(newcomer, socket.remoteAddress ?? '');
    }
    if (this.#tls === undefined) {
      this.#open(socket, entrance, newcomer);
      return;
    }
    const freePlace = (): void => {
      this.#places.removeStranger(newcomer);
      statistics.closeConnection();
    };
    this.#tls.accept(socket, {
      onAccepted: (accepted) => this.#open(accepted, entrance, newcomer),
      // Pools open connections in advance. They have the same bounds as on a port without TLS.
      onSilent: (plain) => this.#open(plain, entrance, newcomer),
      onPlain: (plain) => {
        freePlace();
        this.#refuse(plain, 'ERR this port requires TLS: use rediss:// or the option --tls');
      },
      onFailure: freePlace,
    });
  }

  /** Begins to serve a connection that is already counted. */
  #open(socket: Socket, { router, ...entrance }: Entrance, newcomer: Newcomer): void {
    const { statistics } = this.#context;
    const handle = this.#services.engine.openConnection();
    if (handle === 0) {
      this.#places.removeStranger(newcomer);
      statistics.closeConnection();
      this.#refuse(socket, 'OOM no memory is left for another connection');
      return;
    }
    this.#services.engine.allowSlices(handle);
    statistics.add('connectionsAccepted', 1);
    this.#drain?.recordNewcomer();
    const client = new Client({
      id: statistics.nextClientId(this.#services.identity.ordinal),
      address: `${showHost(socket.remoteAddress)}:${socket.remotePort ?? 0}`,
      localAddress: `${showHost(socket.localAddress)}:${socket.localPort ?? 0}`,
      nowMs: this.#services.clock.monotonicMs(),
      user: entrance.isSentinel ? sentinelUser : this.#services.users.guest,
      ...entrance,
      isForwarded: router !== undefined,
    });
    client.isPaused = this.#context.pause.isActive;
    client.isMonitored = this.#context.pubsub.hasMonitors;
    client.updateGuard();
    const { tcp } = newcomer;
    const connection = new RespConnection(this.#context, { socket, tcp, handle, client, router });
    limitStrangerRecords(socket, client);
    socket.on(backlogEvent, this.#places.addBacklog.bind(this.#places, newcomer));
    this.#backlogs.watchSocket(socket);
    this.#connections.set(client.id, connection);
    newcomer.connection = connection;
    client.endLoginWait = this.#places.removeStranger.bind(this.#places, newcomer);
  }

  #refuse(socket: Socket, error: string): void {
    this.#statistics.add('connectionsRefused', 1);
    socket.on('error', () => undefined);
    // Read and discard what the client sends. Unread input would cause a reset, and the client
    // would lose the error.
    socket.resume();
    socket.end(`-${error}\r\n`, () => socket.destroy());
  }

  #closed(connection: RespConnection): void {
    connection.client.endLoginWait?.();
    this.#context.closing.delete(connection);
    this.#connections.delete(connection.client.id);
    this.#statistics.closeConnection();
    this.#drain?.checkDrained();
  }

  /**
   * Disconnects clients that read no replies for too long, or that don't close a finished
   * connection.
   */
  #tick(): void {
    const { closing, clock, statistics } = this.#context;
    const nowMs = clock.monotonicMs();
    statistics.set('movedMs', nowMs);
    this.#services.rates.sample();
    // Timers run before the thread writes again. So after a stall, all readers would look silent.
    const observedMs = Math.min(nowMs, this.#tickDueMs);
    this.#tickDueMs = nowMs + this.#times.tickMs;
    this.#unsent.cutOffLate(observedMs - this.#times.slowConsumerMs);
    this.#context.spools.cutOffExcess(observedMs, this.#times.slowConsumerMs);
    this.#unsent.spoolInput(observedMs - inputLimits.spoolAfterMs);
    if (this.#context.forwardingRoom.hasWaiters && this.#router?.lacksReplyRoom) {
      // Commands keep the forwarding room while they wait for other clients to read.
      this.#unsent.freeReplyRoom(observedMs - forwardingLimits.blockingReaderMs);
    }
    const { used, budget } = this.#context.engine.memoryStatistics();
    if (used > budget * serverLimits.shortArenaShare) {
      this.#unsent.freeArena(observedMs - serverLimits.readerSilenceMs);
    }
    statistics.set('unsentBytes', this.#unsent.bytes);
    cutOffWaitingInput(this.#context, this.#connections);
    this.#brokenWaiters.closeBroken();
    this.#places.closeSurplus();
    this.#senders.check();
    const { forwardingRoom, roomReserve } = this.#context;
    forwardingRoom.scheduleWaiters();
    if (this.#router !== undefined) roomReserve.reviewWaiters(forwardingRoom, this.#router);
    this.#services.reads.endAbandoned();
    this.#router?.reads.endAbandoned();
    void this.#movedChannels.endMovedSubscriptions();
    this.#scriptSharing?.share();
    void this.#subscriberSharing?.share();
    this.#services.pubsub.remote.forgetClosedNodes();
    void this.#eventTypesSharing?.share();
    this.#drain?.scheduleClosing();
    const lingerMs = this.#drain === undefined ? this.#times.lingerMs : serverLimits.drainLingerMs;
    for (const connection of closing) {
      if (nowMs - connection.closingSinceMs > lingerMs && connection.unsentBytes === 0) {
        connection.destroy();
      }
    }
  }
}

/** A connection before its login. It is a socket until the end of the TLS handshake. */
interface Newcomer {
  connection: Socket | RespConnection;
  readonly tcp: ProbedHandle;
}

/**
 * Formats a host. IPv4 addresses get their usual form, also if the socket accepts both families.
 */
function showHost(address: string | undefined): string {
  const host = (address ?? '').replace(/^::ffff:/, '');
  return host.includes(':') ? `[${host}]` : host;
}
