/** Starts a gRPC server on a free port, with the given engine and controls for tests. */

import {
  type ClientReadableStream,
  credentials,
  type Metadata,
  type ServiceError,
} from '@grpc/grpc-js';
import { ErrorInfo, RetryInfo } from '@r-db/proto/generated/google/rpc/error_details.ts';
import { Status } from '@r-db/proto/generated/google/rpc/status.ts';
import { ClusterClient } from '@r-db/proto/generated/rdb/v1/cluster.ts';
import { KeyValueClient } from '@r-db/proto/generated/rdb/v1/key_value.ts';
import { shardToSlots } from '@r-db/proto/slots.ts';
import { UserReader } from '../../access/read-users.ts';
import { UserDirectory } from '../../access/user-directory.ts';
import type { Engine } from '../../engine/types.ts';
import { Batches } from '../../replication/batches.ts';
import { Sessions } from '../../replication/core/session-table.ts';
import type { HandOverOrder, HandOverRefusal } from '../../replication/hand-over-orders.ts';
import type { MoveOrder } from '../../replication/move-requests.ts';
import { ClientTime } from '../../runtime/client-time.ts';
import type { Topology } from '../../runtime/topology.ts';
import { Turn } from '../../runtime/turn.ts';
import type { Certificates } from '../../sockets/tls-acceptor.ts';
import type { CallMemoryOptions } from '../call-memory.ts';
import type { GrpcContext } from '../grpc-context.ts';
import { type GrpcServer, startGrpcServer } from '../grpc-server.ts';

export interface GrpcHarness extends AsyncDisposable {
  readonly server: GrpcServer;
  readonly address: string;
  readonly keyValue: KeyValueClient;
  readonly cluster: ClusterClient;
  readonly batches: Batches;
  readonly sessions: (shard: number) => Sessions;
  readonly faults: unknown[];
  countRefusals(): number;
  /** Faults that would have ended a real process. */
  readonly unrecorded: readonly unknown[];
  /** Hand-overs that clients have requested. */
  readonly handOvers: readonly HandOverOrder[];
  /** The answer to requested hand-overs. Undefined: accepted. */
  readonly refusal: { handOver: HandOverRefusal | undefined; move?: string };
  /** Moves that were requested from the operator. */
  readonly moves: readonly MoveOrder[];
  /** Resolves at the first requested hand-over. */
  handOverRequested(): Promise<void>;
  setTopology(topology: Topology | undefined): void;
  /** Leaders of other shards that this node knows before the topology shows them. */
  readonly otherLeaders: Map<number, string>;
}

/** `workMs` is the clock that measures the time of clients in a turn of the event loop. */
export async function startGrpcHarness(
  engine: Engine,
  {
    connectionsMax = 100,
    callBytesMax = 2 ** 28,
    certificates = undefined as Certificates | undefined,
    spare = undefined as CallMemoryOptions['spare'],
    readCopy = (() => 'elsewhere') as GrpcContext['readCopy'],
    isReplicated = false,
    users = new UserDirectory(),
    workMs = (): number => Math.floor(performance.now()),
    monotonicMs = (): number => Math.floor(performance.now()),
  } = {},
): Promise<GrpcHarness> {
  const faults: unknown[] = [];
  let refusals = 0;
  const unrecorded: unknown[] = [];
  const tables = new Map<number, Sessions>();
  const sessions = (shard: number): Sessions => {
    const known = tables.get(shard) ?? new Sessions();
    tables.set(shard, known);
    return known;
  };
  const otherLeaders = new Map<number, string>();
  const handOvers: HandOverOrder[] = [];
  const moves: MoveOrder[] = [];
  const refusal: GrpcHarness['refusal'] = { handOver: undefined };
  const asked = Promise.withResolvers<void>();
  const listeners = new Set<() => void>();
  let current: Topology | undefined;
  const clock = { nowMs: () => Date.now(), monotonicMs };
  const batches = new Batches({ engine, onGathered: () => undefined });
  const server = await startGrpcServer({
    users,
    engine,
    clock,
    time: new ClientTime({ clock: { monotonicMs: workMs }, turn: new Turn() }),
    topology: {
      current: () => current,
      subscribe: (listener) => {
        listeners.add(listener);
        return () => listeners.delete(listener);
      },
    },
    identity: {
      cluster: 'test',
      node: 'test-0',
      incarnation: '00000000000000aa',
      version: '0.1.0',
    },
    figures: () => ({ uptimeMs: 1234.5, connections: 3, anyPort: 6380 }),
    batches,
    otherLeader: (shard) => otherLeaders.get(shard),
    sessions,
    isReplicated: () => isReplicated,
    readCopy,
    spare,
    requestMove: async (order) => {
      moves.push(order);
      return refusal.move;
    },
    handOver: async (order) => {
      handOvers.push(order);
      asked.resolve();
      return refusal.handOver;
    },
    onUnrecorded: (fault) => unrecorded.push(fault),
    host: '127.0.0.1',
    port: 0,
    certificates,
    connectionsMax,
    callBytesMax,
    onCutOff: () => undefined,
    onRefused: () => refusals++,
    onFault: (fault) => faults.push(fault),
  });
  const address = `127.0.0.1:${server.port}`;
  const options = { 'grpc.max_receive_message_length': -1, 'grpc.use_local_subchannel_pool': 1 };
  const keyValue = new KeyValueClient(address, credentials.createInsecure(), options);
  const cluster = new ClusterClient(address, credentials.createInsecure(), options);
  return {
    server,
    address,
    keyValue,
    cluster,
    batches,
    sessions,
    faults,
    countRefusals: () => refusals,
    unrecorded,
    handOvers,
    moves,
    refusal,
    otherLeaders,
    handOverRequested: () => asked.promise,
    setTopology: (topology) => {
      current = topology;
      for (const listener of [...listeners]) listener();
    },
    [Symbol.asyncDispose]: async () => {
      keyValue.close();
      cluster.close();
      await server.close(0);
    },
  };
}

/** Returns the option `users` of a server that requires this password of the user `default`. */
export function makePasswordUsers(password: string): UserDirectory {
  const settings = { users: '[]', password, passwordsDirectory: undefined };
  return new UserDirectory(new UserReader().read(settings, new Map()).table);
}

/** Returns the topology of a cluster. `leaders[i % length]` leads shard i. */
export function makeTopology(shards: number, leaders: readonly string[], version = 1): Topology {
  const names = [...new Set([...leaders, 'test-0', 'test-1'])].filter((name) => name !== '').sort();
  return {
    clusterId: 'cluster-uid',
    version,
    nodes: names.map((name, i) => ({
      name,
      id: String(i).repeat(40),
      addresses: {
        resp: { host: '127.0.0.1', port: 6379 + i },
        grpc: { host: '127.0.0.1', port: 7379 + i },
        peer: { host: '127.0.0.1', port: 8379 + i },
      },
      incarnation: undefined,
      zone: undefined,
      host: undefined,
    })),
    shards: Array.from({ length: shards }, (_, shard) => {
      const leader = leaders[shard % leaders.length] || undefined;
      const members = leader === undefined ? [] : [leader];
      const range = shardToSlots(shard, shards);
      return {
        shard,
        ...range,
        leader,
        followers: [],
        inSync: members,
        assigned: members,
        epoch: 1,
        generation: 1,
      };
    }),
  };
}

type Unary<Request, Response> = (
  request: Request,
  callback: (error: ServiceError | null, response: Response) => void,
) => unknown;

/** Calls a unary method and returns a promise. */
export function callUnary<Request, Response>(
  client: object,
  method: Unary<Request, Response>,
  request: Request,
): Promise<Response> {
  return new Promise((resolve, reject) => {
    method.call(client, request, (error, response) => (error ? reject(error) : resolve(response)));
  });
}

/** Returns the error of a call that fails. */
export async function failureOf(
  promise: Promise<unknown>,
): Promise<ReturnType<typeof readFailure>> {
  try {
    await promise;
  } catch (error) {
    return readFailure(error as ServiceError);
  }
  throw new Error('the call did not fail');
}

export function readFailure(error: { code: number; details: string; metadata: Metadata }): {
  code: number;
  message: string;
  reason?: string;
  metadata?: Record<string, string>;
  retryAfterMs?: number;
} {
  const { code, details: message, metadata } = error;
  const encoded = metadata.get('grpc-status-details-bin')[0];
  if (!(encoded instanceof Buffer)) return { code, message };
  const { details } = Status.decode(encoded);
  const info = details.find(
    ({ typeUrl }) => typeUrl === 'type.googleapis.com/google.rpc.ErrorInfo',
  );
  const retry = details.find(
    ({ typeUrl }) => typeUrl === 'type.googleapis.com/google.rpc.RetryInfo',
  );
  const { reason, metadata: more } = ErrorInfo.decode(info?.value ?? new Uint8Array(0));
  const delay = retry && RetryInfo.decode(retry.value).retryDelay;
  return {
    code,
    message,
    reason,
    metadata: more,
    ...(delay ? { retryAfterMs: Number(delay.seconds) * 1000 + delay.nanos / 1e6 } : {}),
  };
}

/** Reads all messages of a server stream. */
export async function collectMessages<Message>(
  stream: ClientReadableStream<Message>,
): Promise<Message[]> {
  const messages: Message[] = [];
  for await (const message of stream as AsyncIterable<Message>) messages.push(message);
  return messages;
}
