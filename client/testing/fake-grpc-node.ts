/** A node of the fake cluster: the gRPC services, and the faults that tests order. */
import { setTimeout as sleep } from 'node:timers/promises';
import {
  Metadata,
  Server,
  ServerCredentials,
  type ServerUnaryCall,
  type ServerWritableStream,
  type sendUnaryData,
} from '@grpc/grpc-js';
import type { ReasonName } from '@r-db/proto/error-table.ts';
import {
  type ClusterServer,
  ClusterService,
  type ShardInfo,
  type TopologyRequest,
  type TopologyResponse,
} from '@r-db/proto/generated/rdb/v1/cluster.ts';
import { Consistency, type RequestId } from '@r-db/proto/generated/rdb/v1/common.ts';
import { ErrorReason, type OperationError } from '@r-db/proto/generated/rdb/v1/errors.ts';
import {
  type BatchRequest,
  type BatchResponse,
  type KeyValueServer,
  KeyValueService,
  type Operation,
  type ScanRequest,
  type ScanResponse,
} from '@r-db/proto/generated/rdb/v1/key_value.ts';
import type { Cluster } from './fake-grpc-cluster.ts';
import { grpcError, handOverError } from './fake-grpc-errors.ts';
import { failed, type Outcome, versionOf } from './fake-shard.ts';

/** Age that followers report for their answers, in milliseconds. */
export const fakeStalenessMs = 7;

/**
 * A fault of a batch:
 * - a reason: each operation fails with it, and nothing is executed;
 * - `break`: the connection breaks, and nothing is executed;
 * - `hang`: no answer ever arrives, and nothing is executed;
 * - `late`: no answer ever arrives, and the batch is executed after the next one;
 * - `after`: the batch is executed, and then the fault happens.
 */
export type Fault =
  ReasonName | 'break' | 'hang' | 'late' | { readonly after: ReasonName | 'break' | 'hang' };

export interface FakeNode {
  readonly name: string;
  readonly address: string;
  readonly port: number;
  /** The keys of each received batch. */
  readonly batches: string[][];
  /** Faults of the next batches. */
  readonly faults: Fault[];
  /** Number of next batches that are executed, but get a broken connection instead of an answer. */
  breaksAfterExecuting: number;
  /** While set, batches and scans wait for it. */
  hold: Promise<void> | undefined;
  /** Time between the headers and the end of each answer to a batch, as on a slow network. */
  transferMs: number;
  /** Refusals (SHARD_MOVING) of the next transfers of leadership. */
  readonly handOverRefusals: HandOverRefusal[];
  /** The gRPC port in the topology. */
  advertisedPort: number;
  /** While true, topology streams stay open and send nothing. */
  silent: boolean;
  /** Closes the port and all connections. */
  kill(): void;
  /** If set, the node calls it instead of answering a request for its statistics. */
  holdStats: (() => void) | undefined;
  /** The node leads nothing any more, as after a restart. The topology still names it. */
  loseShards(): void;
  openTopologies(): number;
}

export interface HandOverRefusal {
  /** `break`: the connection breaks instead. */
  readonly reason?: 'OUTCOME_UNKNOWN' | 'break';
  readonly message: string;
  readonly afterMs: number;
}

export class GrpcNode implements FakeNode {
  readonly name: string;
  readonly port: number;
  advertisedPort: number;
  readonly batches: string[][] = [];
  #hasLostShards = false;
  readonly faults: FakeNode['faults'] = [];
  breaksAfterExecuting = 0;
  readonly handOverRefusals: HandOverRefusal[] = [];
  hold: Promise<void> | undefined;
  transferMs = 0;
  silent = false;
  holdStats: (() => void) | undefined;
  readonly #cluster: Cluster;
  readonly #server: Server;
  readonly #late: (() => void)[] = [];
  readonly #topologyStreams = new Set<ServerWritableStream<TopologyRequest, TopologyResponse>>();

  static async start(cluster: Cluster, name: string): Promise<GrpcNode> {
    const server = new Server({
      'grpc.max_receive_message_length': -1,
      'grpc.max_send_message_length': -1,
    });
    const port = await new Promise<number>((resolve, reject) => {
      server.bindAsync('127.0.0.1:0', ServerCredentials.createInsecure(), (error, bound) =>
        error ? reject(error) : resolve(bound),
      );
    });
    return new GrpcNode(cluster, { name, port, server });
  }

  constructor(
    cluster: Cluster,
    { name, port, server }: { name: string; port: number; server: Server },
  ) {
    this.#cluster = cluster;
    this.#server = server;
    this.name = name;
    this.port = port;
    this.advertisedPort = port;
    server.addService(KeyValueService, this.#keyValue());
    server.addService(ClusterService, this.#clusterService());
  }

  get address(): string {
    return `127.0.0.1:${this.port}`;
  }

  kill(): void {
    this.#server.forceShutdown();
  }

  loseShards(): void {
    this.#hasLostShards = true;
  }

  openTopologies(): number {
    return this.#topologyStreams.size;
  }

  sendTopology(shards: readonly number[]): void {
    if (this.silent) return;
    for (const stream of this.#topologyStreams) stream.write(this.#topology(shards, false));
  }

  #keyValue(): KeyValueServer {
    const unused = (): never => {
      throw new Error('the client uses Batch and Scan only');
    };
    const names = ['get', 'set', 'delete', 'increment', 'append', 'touch', 'stream', 'watch'];
    return {
      ...(Object.fromEntries(names.map((name) => [name, unused])) as unknown as KeyValueServer),
      batch: (call, callback) => void this.#batch(call, callback),
      scan: (call) => void Promise.resolve(this.hold).then(() => this.#scan(call)),
    };
  }

  #clusterService(): ClusterServer {
    return {
      topology: (call) => {
        this.#topologyStreams.add(call);
        call.on('cancelled', () => this.#topologyStreams.delete(call));
        if (!this.silent) call.write(this.#topology(this.#cluster.leaders.keys(), true));
      },
      stats: (_call, callback) => {
        if (this.holdStats !== undefined) return this.holdStats();
        callback(null, {
          node: this.name,
          incarnation: '00000000000000ab',
          version: '0.1.0',
          uptimeMs: 61_000n,
          memory: {
            budget: 1_073_741_824n,
            used: 104_857_600n,
            records: 0n,
            index: 0n,
            buffers: 0n,
          },
          shards: [...this.#cluster.leaders.keys()].map((shard) => ({
            shard,
            leader: this.#leads(shard),
            epoch: BigInt(this.#cluster.epochs[shard] ?? 0),
            generation: 1n,
            sequence: this.#leads(shard) ? 9n : 7n,
            keys: BigInt(this.#cluster.data[shard]?.records.size ?? 0),
            bytes: 64n * BigInt(this.#cluster.data[shard]?.records.size ?? 0),
          })),
          connections: 1,
          expiredKeys: 0n,
          anyPort: 0,
        });
      },
      transferLeadership: ({ request: { shard, to } }, callback) => {
        const elsewhere = this.#elsewhere(shard);
        const refusal = this.handOverRefusals.shift();
        const reason = refusal?.reason;
        if (reason === 'break') this.#breakConnections();
        else if (refusal !== undefined) {
          setTimeout(() => callback(handOverError(refusal.message, reason)), refusal.afterMs);
        } else if (elsewhere !== undefined) callback(grpcError(9, elsewhere.message, elsewhere));
        else {
          const heir = this.#cluster.nodes.findIndex(({ name }) => name === to);
          if (heir < 0) callback(grpcError(3, `there is no node ${to}`));
          else {
            this.#cluster.lead(shard, heir);
            callback(null, { epoch: BigInt(this.#cluster.epochs[shard] ?? 0) });
          }
        }
      },
      moveReplica: ({ request }, callback) => {
        this.#cluster.moves.push(request);
        callback(null, { assignment: [request.to] });
        this.#cluster.onMove(request);
      },
    };
  }

  async #batch(
    call: ServerUnaryCall<BatchRequest, BatchResponse>,
    callback: sendUnaryData<BatchResponse>,
  ): Promise<void> {
    const { operations } = call.request;
    this.batches.push(
      operations.map(({ request }) => Buffer.from(request?.value.key ?? []).toString()),
    );
    await this.hold;
    if (this.transferMs > 0) {
      call.sendMetadata(new Metadata());
      await sleep(this.transferMs);
    }
    const fault = this.faults.shift();
    const id = call.request.requestId;
    const run = (): Outcome[] =>
      operations.map((operation, i) =>
        this.#execute(operation, id && { ...id, number: id.number + BigInt(i) }),
      );
    if (fault === 'late') {
      this.#late.push(run);
      return;
    }
    const executed = fault === undefined || typeof fault === 'object' ? run() : undefined;
    for (const late of this.#late.splice(0)) late();
    const instead = typeof fault === 'object' ? fault.after : fault;
    if (this.breaksAfterExecuting > 0) this.breaksAfterExecuting--;
    else if (instead !== 'break') {
      if (instead === 'hang') return;
      const outcomes =
        instead === undefined ? executed : operations.map(() => failed(instead, 'as ordered'));
      callback(null, { results: (outcomes ?? []).map((outcome) => ({ outcome })) });
      return;
    }
    this.#breakConnections();
  }

  /** Breaks all connections without a goodbye, as when a machine dies. The port stays open. */
  #breakConnections(): void {
    const { sessions } = this.#server as unknown as { sessions: Map<{ destroy(): void }, unknown> };
    for (const session of [...sessions.keys()]) session.destroy();
  }

  #execute({ request }: Operation, idByPlace: RequestId | undefined): Outcome {
    if (request === undefined) return failed('INVALID', 'no request');
    const shard = this.#cluster.ranges.shardOfKey(request.value.key);
    const elsewhere = this.#elsewhere(shard);
    const anyReplica =
      request.$case === 'get' && request.value.consistency === Consistency.ANY_REPLICA;
    if (elsewhere !== undefined && !anyReplica) return { $case: 'error', value: elsewhere };
    const data = this.#cluster.data[shard];
    if (data === undefined) return failed('INVALID', 'no such shard');
    if (request.$case === 'get') return data.get(request.value, elsewhere && fakeStalenessMs);
    const id = this.#cluster.retriesOnce ? (request.value.requestId ?? idByPlace) : undefined;
    return data.write(request, id);
  }

  /**
   * Sends pages of two keys. The token is the shard and the last key. Breaks connections between
   * pages on request.
   */
  #scan(call: ServerWritableStream<ScanRequest, ScanResponse>): void {
    const { shards, resumeToken, match, withValues } = call.request;
    const [place = '', after = ''] = Buffer.from(resumeToken).toString('latin1').split(/:(.*)/s);
    const first = place === '' ? 0 : shards.indexOf(Number(place));
    if (first < 0) return void call.emit('error', grpcError(3, 'the token is of another shard'));
    const prefix = Buffer.from(match).toString().replace(/\*$/, '');
    for (const [i, shard] of shards.slice(first).entries()) {
      const elsewhere = this.#elsewhere(shard);
      if (elsewhere !== undefined) {
        return void call.emit('error', grpcError(9, elsewhere.message, elsewhere));
      }
      const names = [...(this.#cluster.data[shard]?.records.keys() ?? [])].sort();
      let rest = names.filter((name) => i > 0 || name > after);
      do {
        const page = rest.slice(0, 2);
        rest = rest.slice(2);
        const next = shards[first + i + 1];
        const token =
          rest.length > 0 ? `${shard}:${page.at(-1)}` : next === undefined ? '' : `${next}:`;
        const entries = page
          .filter((name) => name.startsWith(prefix))
          .flatMap((name) => this.#cluster.data[shard]?.records.get(name) ?? [])
          .map(({ key, value, version, expireAtMs }) => ({
            key,
            version: versionOf(version),
            ...(withValues ? { value } : {}),
            ...(expireAtMs === undefined ? {} : { expireAtMs }),
          }));
        const shardsTotal = this.#cluster.data.length;
        call.write({ entries, resumeToken: Buffer.from(token, 'latin1'), shard, shardsTotal });
        if (this.breaksAfterExecuting > 0) {
          this.breaksAfterExecuting--;
          setImmediate(() => this.#breakConnections());
          return;
        }
      } while (rest.length > 0);
    }
    call.end();
  }

  #elsewhere(shard: number): OperationError | undefined {
    const leader = this.#cluster.leaders[shard];
    const node = leader === undefined ? undefined : this.#cluster.nodes[leader];
    if (node === this) return undefined;
    const none = { message: 'as it is', leader: undefined };
    if (node === undefined) return { ...none, reason: ErrorReason.NO_LEADER, retryAfterMs: 1 };
    const grpc = { host: '127.0.0.1', port: node.port };
    return {
      ...none,
      reason: ErrorReason.NOT_LEADER,
      leader: { shard, node: node.name, grpc, resp: grpc },
    };
  }

  #leads(shard: number): boolean {
    if (this.#hasLostShards) return false;
    return this.#cluster.nodes[this.#cluster.leaders[shard] ?? -1] === this;
  }

  #topology(shards: Iterable<number>, complete: boolean): TopologyResponse {
    const { nodes, data } = this.#cluster;
    return {
      clusterId: 'fake-cluster-uid',
      version: BigInt(++this.#cluster.version),
      complete,
      nodes: complete ? nodes.map((node, i) => node.info(i)) : [],
      removedNodes: [],
      removedShards: [],
      shards: [...shards].map((shard) => this.#shardInfo(shard)),
      shardsTotal: data.length,
      info: complete
        ? {
            cluster: 'fake',
            node: this.name,
            version: '0.1.0',
            retriesOnce: this.#cluster.retriesOnce,
            keyBytesMax: 65_536,
            valueBytesMax: 16_777_216,
          }
        : undefined,
    };
  }

  info(i: number): TopologyResponse['nodes'][number] {
    return {
      name: this.name,
      id: String(i).repeat(40),
      incarnation: '00000000000000ab',
      grpc: { host: '127.0.0.1', port: this.advertisedPort },
      resp: { host: '127.0.0.1', port: 6379 + i },
      zone: `zone-${i}`,
      host: 'machine',
    };
  }

  #shardInfo(shard: number): ShardInfo {
    const leader = this.#cluster.nodes[this.#cluster.leaders[shard] ?? -1]?.name ?? '';
    const names = this.#cluster.nodes.map(({ name }) => name);
    return {
      shard,
      ...(this.#cluster.ranges.slotsOf(shard) ?? { firstSlot: 0, lastSlot: 0 }),
      leader,
      followers: names.filter((name) => name !== leader),
      inSync: names,
      epoch: BigInt(this.#cluster.epochs[shard] ?? 0),
      generation: 1n,
      lastFailover: this.#cluster.failovers.get(shard),
      assigned: names,
      requestedMove: '',
      refusedMove: '',
      ...this.#cluster.changes.get(shard),
    };
  }
}
