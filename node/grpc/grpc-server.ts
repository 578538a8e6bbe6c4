/**
 * The gRPC server of a node. It runs in the replication home, because only that thread has the
 * session tables and the outcome of writes.
 */
import type { Http2Session } from 'node:http2';
import type { Socket } from 'node:net';
import { TLSSocket } from 'node:tls';
import { type ConnectionInjector, Server, ServerCredentials } from '@grpc/grpc-js';
import { HealthService } from '@r-db/proto/generated/grpc/health/v1/health.ts';
import { BackupService } from '@r-db/proto/generated/rdb/v1/backup.ts';
import { ClusterService } from '@r-db/proto/generated/rdb/v1/cluster.ts';
import type { Engine } from '../engine/types.ts';
import type { Batches } from '../replication/batches.ts';
import { Listeners } from '../runtime/listeners.ts';
import { clientSockets } from '../sockets/client-sockets.ts';
import { type Certificates, TlsAcceptor } from '../sockets/tls-acceptor.ts';
import { findLoginProblem } from './authorize.ts';
import { backupService } from './backup-service.ts';
import { boundCall, http2ServerOf, insideOf, refuseCall, setHttp2Settings } from './bound-calls.ts';
import { CallMemory, type CallMemoryOptions } from './call-memory.ts';
import { clusterService } from './cluster-service.ts';
import { ConnectionPlaces } from './connection-places.ts';
import { DecodedBatches } from './decoded-batches.ts';
import {
  type Clock,
  type GrpcContext,
  type GrpcIdentity,
  type ProcessFigures,
  type TopologySource,
  WaitingOperations,
} from './grpc-context.ts';
import { HealthReporter } from './health-service.ts';
import { holdCall } from './held-calls.ts';
import { encodedKeyValueService, keyValueService } from './key-value-service.ts';
import {
  backupPatienceMs,
  callSweepMs,
  callsPerConnectionMax,
  connectionsPerTunnel,
  keepaliveMs,
  keepaliveTimeoutMs,
  messageOverheadBytesMax,
  parkedBytesMax,
  parkedOperationsMax,
  strangersShare,
  streamIdMax,
  tunnelBufferBytes,
} from './limits.ts';
import { decodeLater, paceCall } from './pace-calls.ts';
import { ReadPace } from './read-pace.ts';
import { reflectionService, ServiceV1, ServiceV1alpha } from './reflection-service.ts';
import { screenCalls } from './screen-calls.ts';
import { StrangerFloods } from './stranger-floods.ts';
import { TlsBuffers } from './tls-buffers.ts';
import { reportTooLarge } from './too-large.ts';
import { Tunnels } from './tunnels.ts';

export type { Clock, GrpcIdentity, ProcessFigures, TopologySource } from './grpc-context.ts';

export interface GrpcOptions {
  readonly users: GrpcContext['users'];
  readonly engine: Engine;
  readonly clock: Clock;
  readonly time: GrpcContext['time'];
  readonly topology: TopologySource;
  readonly identity: GrpcIdentity;
  /** Called for each `Cluster.Stats`. */
  readonly figures: () => ProcessFigures;
  readonly batches: Batches;
  readonly otherLeader: GrpcContext['otherLeader'];
  readonly sessions: GrpcContext['sessions'];
  readonly isReplicated: GrpcContext['isReplicated'];
  readonly handOver: GrpcContext['handOver'];
  readonly readCopy: GrpcContext['readCopy'];
  readonly requestMove: GrpcContext['requestMove'];
  readonly onUnrecorded: GrpcContext['onUnrecorded'];
  /** The address and the port to listen on. Port 0: any free port. */
  readonly host: string;
  readonly port: number;
  /** Undefined: clients use no TLS. */
  readonly certificates?: Certificates | undefined;
  /** Maximum number of connections. If all have logged in, further ones are closed at once. */
  readonly connectionsMax: number;
  /** Maximum bytes of all calls together, including their requests and answers. */
  readonly callBytesMax: number;
  readonly spare?: CallMemoryOptions['spare'];
  /** Called when a call was cut off because it waited for its client. */
  readonly onCutOff: () => void;
  /** Called when a new connection has found no place. */
  readonly onRefused: () => void;
  /** Called for unexpected errors in a call, to log them. The client gets INTERNAL. */
  readonly onFault: (fault: unknown) => void;
}

export interface GrpcServer {
  readonly port: number;
  /** Number of open connections. */
  connections(): number;
  /** Bytes of the open calls, including their requests and answers. */
  callBytes(): number;
  /** Sets the state that the health service reports. Calls are accepted in both states. */
  setServing(serving: boolean): void;
  /** Applies to later connections. The main thread has validated the certificates. */
  setCertificates(certificates: Certificates): void;
  /**
   * Accepts no more connections. Running calls can end within `graceMs`, and are cut off after
   * that.
   */
  close(graceMs: number): Promise<void>;
}

/** Full names of the services, for health and reflection. */
const serviceNames = ['rdb.v1.KeyValue', 'rdb.v1.Cluster', 'rdb.v1.Backup'];
/** The paths of their calls, which need a login. */
const ownServices = '/rdb.v1.';
const standardServices = [
  'grpc.health.v1.Health',
  'grpc.reflection.v1.ServerReflection',
  'grpc.reflection.v1alpha.ServerReflection',
];

/**
 * Resolves when the port is open. Rejects with the error of `listen`, such as EADDRINUSE or EACCES.
 */
export async function startGrpcServer(options: GrpcOptions): Promise<GrpcServer> {
  const { keyBytesMax, valueBytesMax } = options.engine.arena.options;
  const messageBytesMax = keyBytesMax + valueBytesMax + messageOverheadBytesMax;
  const { onCutOff, callBytesMax } = options;
  const monotonicMs = (): number => options.clock.monotonicMs();
  const strangers = new CallMemory({
    ...{ bytesMax: callBytesMax * strangersShare, monotonicMs, onCutOff },
  });
  const memory = new CallMemory({
    ...{ monotonicMs, onCutOff, spare: options.spare },
    get bytesMax() {
      return callBytesMax - strangers.bytes;
    },
  });
  const places: ConnectionPlaces = new ConnectionPlaces({
    connectionsMax: options.connectionsMax,
    perTunnel: connectionsPerTunnel[options.certificates === undefined ? 'plain' : 'secure'],
    countTunnels: () => tunnels.count,
    needsLogin: () => options.users.isRequired,
  });
  const tunnels = new Tunnels(options.topology, (client) => places.admitTunnel(client));
  const sockets = new WeakMap<Http2Session, Socket>();
  const closedSignals = new WeakMap<Http2Session, AbortSignal>();
  const buffers = options.spare && new TlsBuffers(options.spare);
  const unsentCounters = new WeakMap<Http2Session, (bytes: number) => void>();
  const loggedIn = new WeakSet<Http2Session>();
  const server = new Server({
    'grpc.max_receive_message_length': messageBytesMax,
    'grpc.max_send_message_length': -1,
    'grpc.max_concurrent_streams': callsPerConnectionMax,
    'grpc.keepalive_time_ms': keepaliveMs,
    'grpc.keepalive_timeout_ms': keepaliveTimeoutMs,
    'grpc.enable_channelz': 0,
    interceptors: [
      ({ path, requestStream, responseStream }, call) => {
        const needsLogin = options.users.isRequired && path.startsWith(ownServices);
        const { metadata, stream } = insideOf(call);
        const { session } = stream;
        const caller = { metadata, connection: session, getPeer: () => call.getPeer() };
        const problem = needsLogin ? findLoginProblem(options, caller) : undefined;
        if (problem !== undefined) return refuseCall(call, problem);
        if (needsLogin && session?.destroyed === false && !loggedIn.has(session)) {
          loggedIn.add(session);
          places.keepPlace(session.socket);
        }
        const isStranger = options.users.isRequired && !needsLogin;
        reportTooLarge(call);
        const refusal = boundCall(call, isStranger ? strangers : memory, {
          messageBytesMax,
          requestStream,
          responseStream,
          readingMs: path === BackupService.readShard.path ? backupPatienceMs : undefined,
          closeConnection: () => session && sockets.get(session)?.destroy(),
          closed: session && closedSignals.get(session),
          countUnsent: session && unsentCounters.get(session),
        });
        const paced = paceCall(call, options.time, () => holdCall({ metadata }));
        return requestStream ? refusal.countAnswers(paced) : paced;
      },
    ],
  });
  setHttp2Settings(server);
  const closing = new AbortController();
  const health = new HealthReporter(serviceNames, closing.signal);
  addServices(server, { health, closing: closing.signal, memory }, options);
  const sweep = setInterval(() => {
    memory.cutOffLate();
    strangers.cutOffLate();
    places.closeEnded(monotonicMs());
    buffers?.reclaimMemory(monotonicMs());
  }, callSweepMs).unref();
  const injector = server.createConnectionInjector(ServerCredentials.createInsecure());
  const tls = options.certificates && new TlsAcceptor(options.certificates, ['h2']);
  const floods = new StrangerFloods({
    monotonicMs,
    isStranger: (session) => options.users.isRequired && !loggedIn.has(session),
    readsRequests: (path) => !path.startsWith(ownServices),
    onFlood: (address) => places.closeStrangers(address),
  });
  const pace = new ReadPace(monotonicMs);
  http2ServerOf(server).on('session', (session) => {
    places.watchSession(session);
    floods.watchSession(session);
    session.on('stream', ({ id = 0 }) => {
      memory.countStream();
      if (id > streamIdMax) session.close();
    });
    const socket = places.findSocket(session.socket);
    if (socket === undefined) return;
    sockets.set(session, socket);
    const closed = new AbortController();
    closedSignals.set(session, closed.signal);
    // The default reason is an error with a stack trace, which is costly.
    socket.once('close', () => closed.abort('closed'));
    pace.watchSession(session, socket);
    if (buffers === undefined || session.encrypted !== true) return;
    const connection = { retire: () => session.close(), destroy: () => socket.destroy() };
    unsentCounters.set(session, buffers.addConnection(connection));
    socket.once('close', () => buffers.removeConnection(connection));
  });
  screenCalls(http2ServerOf(server), options.onFault);
  const listeners = await startListeners({ injector, tls, tunnels, places }, options);
  return {
    port: listeners.port,
    connections: () => places.connections,
    callBytes: () => memory.bytes + strangers.bytes,
    setServing: (serving) => health.setServing(serving),
    setCertificates: (certificates) => tls?.update(certificates),
    close: async (graceMs) => {
      await closeServer({ server, injector, listeners, health, closing, tunnels }, graceMs);
      clearInterval(sweep);
    },
  };
}

function addServices(
  server: Server,
  { health, closing, memory }: { health: HealthReporter; closing: AbortSignal; memory: CallMemory },
  options: GrpcOptions,
): void {
  const { engine, clock, time, topology, identity, figures, batches, onFault } = options;
  const { users, otherLeader, sessions, handOver, readCopy, requestMove, onUnrecorded } = options;
  const parking = new WaitingOperations({
    operationsMax: parkedOperationsMax,
    bytesMax: parkedBytesMax,
  });
  const context = {
    users,
    engine,
    clock,
    time,
    topology,
    identity,
    figures,
    parking,
    memory,
    decoded: new DecodedBatches({ memory, time }),
    batches,
    otherLeader,
    sessions,
    isReplicated: options.isReplicated,
    handOver,
    readCopy,
    requestMove,
    onUnrecorded,
    closing,
  };
  server.addService(encodedKeyValueService, keyValueService(context, onFault));
  server.addService(decodeLater(ClusterService), clusterService(context, onFault));
  server.addService(decodeLater(BackupService), backupService(context, onFault));
  server.addService(decodeLater(HealthService), health.service);
  const reflection = reflectionService([...serviceNames, ...standardServices], time);
  server.addService(decodeLater(ServiceV1), reflection);
  server.addService(decodeLater(ServiceV1alpha), reflection);
}

async function startListeners(
  {
    injector,
    tls,
    tunnels,
    places,
  }: Pick<Running, 'injector' | 'tunnels'> & {
    readonly tls: TlsAcceptor | undefined;
    readonly places: ConnectionPlaces;
  },
  { host, port, onRefused }: GrpcOptions,
): Promise<Listeners> {
  return await Listeners.open({
    host,
    port,
    shared: false,
    sockets: { noDelay: true, pauseOnConnect: true, highWaterMark: tunnelBufferBytes },
    onConnection: (socket) => {
      if (!places.admitConnection(socket)) {
        // Without an address, the client has already reset the connection.
        if (socket.remoteAddress !== undefined) onRefused();
        socket.destroy();
        return;
      }
      clientSockets.addSocket(socket, { connection: socket });
      if (tls === undefined) {
        tunnels.acceptNew(socket, () => injector.injectConnection(socket));
        return;
      }
      tls.accept(socket, {
        onAccepted: (accepted) => {
          if (accepted instanceof TLSSocket) injector.injectConnection(accepted);
          else tunnels.accept(accepted, () => injector.injectConnection(accepted));
        },
        // TLS begins inside of the tunnel.
        onPlain: (plain) => tunnels.accept(plain, () => plain.destroy()),
        onFailure: () => undefined,
      });
    },
  });
}

interface Running {
  readonly server: Server;
  readonly injector: ConnectionInjector;
  readonly listeners: Listeners;
  readonly health: HealthReporter;
  readonly closing: AbortController;
  readonly tunnels: Tunnels;
}

async function closeServer(
  { server, injector, listeners, health, closing, tunnels }: Running,
  graceMs: number,
): Promise<void> {
  health.setServing(false);
  closing.abort();
  const closed = listeners.close();
  tunnels.close();
  injector.drain(graceMs);
  await closed;
  injector.destroy();
  server.forceShutdown();
}
