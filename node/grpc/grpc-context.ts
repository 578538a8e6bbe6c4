/** Everything that the gRPC services of a data thread need. */

import type { UserDirectory } from '../access/user-directory.ts';
import type { Engine } from '../engine/types.ts';
import type { Batches } from '../replication/batches.ts';
import type { CopyReader } from '../replication/copy-reader.ts';
import type { Sessions } from '../replication/core/session-table.ts';
import type { HandOverOrder, HandOverRefusal } from '../replication/hand-over-orders.ts';
import type { MoveOrder } from '../replication/move-requests.ts';
import type { ClientTime } from '../runtime/client-time.ts';
import type { Topology } from '../runtime/topology.ts';
import type { CallMemory } from './call-memory.ts';
import type { DecodedBatches } from './decoded-batches.ts';

export interface Clock {
  /** Shard time in whole milliseconds since the Unix epoch. */
  nowMs(): number;
  /** The clock of `readUntilMs` in control blocks. */
  monotonicMs(): number;
}

/** The newest topology that this thread has received. */
export interface TopologySource {
  /** Undefined until the first one arrives. */
  current(): Topology | undefined;
  /** Calls `listener` after each change. The returned function ends the subscription. */
  subscribe(listener: () => void): () => void;
}

export interface GrpcIdentity {
  readonly cluster: string;
  readonly node: string;
  readonly incarnation: string;
  readonly version: string;
}

/** Figures of the whole process, for `Cluster.Stats`. */
export interface ProcessFigures {
  readonly uptimeMs: number;
  /** Open client connections of all threads, RESP and gRPC. */
  readonly connections: number;
  /** The port whose commands can concern every key. */
  readonly anyPort: number;
}

export interface GrpcContext {
  readonly users: UserDirectory;
  readonly engine: Engine;
  readonly clock: Clock;
  readonly time: ClientTime;
  readonly topology: TopologySource;
  readonly identity: GrpcIdentity;
  readonly figures: () => ProcessFigures;
  readonly parking: WaitingOperations;
  readonly memory: Pick<CallMemory, 'hasRoom' | 'canEncode' | 'countRead' | 'releaseRead'>;
  readonly decoded: DecodedBatches;
  readonly batches: Batches;
  /** The other node that leads a shard, if this node knows it before the topology shows it. */
  readonly otherLeader: (shard: number) => string | undefined;
  /** The session table of a shard, with the answers of writes that have a request ID. */
  readonly sessions: (shard: number) => Sessions | undefined;
  /** Whether writes of the shard wait for other replicas. */
  readonly isReplicated: (shard: number) => boolean;
  /**
   * Begins to hand leadership over to a node. Returns the reason if that is refused. The topology
   * shows the result.
   */
  readonly handOver: (order: HandOverOrder) => Promise<HandOverRefusal | undefined>;
  /** Begins to read a shard that this node leads (`ShardHost.readCopy`). */
  readonly readCopy: (shard: number) => CopyReader | 'elsewhere' | 'in-use';
  /** Requests a move from the operator. Returns why that failed; undefined: it is requested. */
  readonly requestMove: (order: MoveOrder) => Promise<string | undefined>;
  /**
   * Called when something fails between a write and its record. The write would be executed again
   * if the client repeats it. So this ends the process, which discards the write before it is
   * replicated.
   */
  readonly onUnrecorded: (fault: unknown) => void;
  /** Aborts when the node shuts down. Calls that don't end by themselves end then. */
  readonly closing: AbortSignal;
}

/** Bounds the operations of a thread that wait for shards. */
export class WaitingOperations {
  readonly #operationsMax: number;
  readonly #bytesMax: number;
  #operations = 0;
  #bytes = 0;

  constructor({ operationsMax, bytesMax }: { operationsMax: number; bytesMax: number }) {
    this.#operationsMax = operationsMax;
    this.#bytesMax = bytesMax;
  }

  get operations(): number {
    return this.#operations;
  }

  /**
   * Returns false if there is no room. Otherwise the caller must call `leave` with the same
   * numbers. An empty parking accepts any single batch.
   */
  enter(operations: number, bytes: number): boolean {
    const fits =
      this.#operations + operations <= this.#operationsMax && this.#bytes + bytes <= this.#bytesMax;
    if (!fits && this.#operations > 0) return false;
    this.#operations += operations;
    this.#bytes += bytes;
    return true;
  }

  leave(operations: number, bytes: number): void {
    this.#operations -= operations;
    this.#bytes -= bytes;
  }
}
