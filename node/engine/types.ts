/**
 * The interface of the storage engine. It separates JavaScript from WebAssembly.
 *
 * The main thread makes one `Arena` of shared memory, and every thread attaches an `Engine` to it.
 * Data threads have the numbers 0 to threads - 1. The main thread attaches as `threads`. It reads
 * statistics, but no data.
 *
 * JavaScript handles chunks, not single commands. It copies the bytes of a connection into `input`.
 * Then `execute` runs as many commands as possible. It returns one of the reasons in `Stop`, and
 * `result` contains the details. Commands that WebAssembly doesn't implement return as `Stop.Call`.
 */

import type { ArrivalFunctions } from './arrival-functions.ts';
import type { DatabaseFunctions } from './database-functions.ts';
import type { EncodedRun } from './encoded-batches.ts';
import type { EventMode } from './event-codes.ts';
import type { EvictionFunctions } from './eviction-functions.ts';
import type { KeptEvents } from './kept-events.ts';
import type { PublishingEngine } from './kept-messages.ts';
import type { ReplicationFunctions } from './replication-functions.ts';
import type { ScriptCalls, ScriptHost } from './script-calls.ts';
import type { ShardFunctions } from './shard-functions.ts';
import type { ScanOptions, ScanResult } from './shard-scanner.ts';
import type { StatisticsFunctions } from './statistics-functions.ts';
import type { Operation, OperationOptions, OperationResult } from './typed-operations.ts';
import type { WaitingWork } from './waiting-work.ts';

/** Why `execute` returned. */
export const Stop = {
  /** The whole input is consumed. */
  Done: 0,
  /**
   * The input ends inside a command. Call again when at least `result.needed` bytes from
   * `result.consumed` on are available.
   */
  Incomplete: 1,
  /** The output window is full. Send it, then call again from `result.consumed`. */
  OutputFull: 2,
  /**
   * JavaScript must execute this command. `result.command` is its row in the command table, or -1
   * if it is unknown. `result.arguments` contains its arguments. `consumed` is behind it.
   */
  Call: 3,
  /**
   * The command at `consumed` must wait for the shard `result.shard`. `result.reason` is a
   * `ParkReason`. No part of the command was executed.
   */
  Park: 4,
  /**
   * The reply contains `result.length` bytes of a long value, from `result.offset` on. The value is
   * pinned at `result.address`. The RESP header is already in the output. Send the bytes and CRLF,
   * then call `unpin(address)`. `consumed` is behind the command.
   */
  LongValue: 5,
  /**
   * The input violates the protocol or a limit. The error is in the output. Send it and close the
   * connection.
   */
  ProtocolError: 6,
} as const;
export type Stop = (typeof Stop)[keyof typeof Stop];

export const ParkReason = {
  /** Another thread holds the mutex of the shard. Wait with `waitForShard`. */
  Busy: 0,
  /**
   * This node leads or will soon lead, but can't serve the command yet. Wait until the control
   * block changes.
   */
  NotServing: 1,
  /** A batch of the shard is in flight, or the gathered one is full. */
  Frozen: 2,
  /** There is no memory. Wait with `waitForShard` until keys are evicted. */
  Memory: 3,
  /** The command waits for elements (arrival-functions.ts). */
  Empty: 4,
} as const;
export type ParkReason = (typeof ParkReason)[keyof typeof ParkReason];

/** The options of an arena. */
export interface ArenaOptions {
  /**
   * Address space to reserve, at most 16 GiB. Only pages that are used need memory. From 4 GiB on, the engine uses
   * 64-bit addresses, which are slower.
   */
  readonly reservedBytes: number;
  /** The lowest address of the heap. Tests set it, to use high addresses with little memory. */
  readonly heapStart?: number;
  /**
   * The most memory that the heap ever uses. Ordinary writes can use `memoryStatistics().budget` of
   * it, and are refused above that. The rest is reserved for work that must not fail.
   */
  readonly budgetBytes: number;
  /** Number of data threads. */
  readonly threads: number;
  /**
   * Number of shards in a new cluster (1 to 1024). Cell c belongs to shard floor(c * shards / 1024),
   * until a shard splits.
   */
  readonly shards: number;
  /** The seed of the hash. Each cluster has its own, and clients must never see it. */
  readonly hashSeed: bigint;
  readonly keyBytesMax: number;
  readonly valueBytesMax: number;
}

export interface Arena {
  readonly memory: WebAssembly.Memory;
  readonly module: WebAssembly.Module;
  readonly options: ArenaOptions;
}

/**
 * The result of installing a cut. Unless it is `installed`, nothing has changed.
 * - `out-of-memory`: the budget is used up.
 * - `old`: the copy has applied later entries, and the cut could restore keys that they removed.
 * - `busy`: try again, as after `apply` returned false.
 */
export type CutInstalled = 'installed' | 'out-of-memory' | 'old' | 'busy';

/** The engine of one thread. Threads must not share it. */
export interface Engine
  extends ArrivalFunctions,
    DatabaseFunctions,
    EvictionFunctions,
    PublishingEngine,
    ReplicationFunctions,
    ShardFunctions,
    StatisticsFunctions {
  readonly arena: Arena;
  /**
   * The input window of this thread. Copy a chunk here, then call `execute`. The address never
   * changes.
   */
  readonly input: Uint8Array;
  /** The output window of this thread. Replies are appended from `outputStart` on. */
  readonly output: Uint8Array;
  /** Details about the last call of `execute`. */
  readonly result: ExecuteResult;
  /** Runs the scripts of EVAL and its relatives, with the help of `scriptCalls`. */
  scriptHost: ScriptHost | undefined;
  readonly scriptCalls: ScriptCalls;
  /** `execute` reads this clock between commands, to end slow calls. By default, no time passes. */
  readMonotonicMs: () => number;

  /**
   * Allocates the state of a connection, for example its protocol version. Returns 0 if there is no
   * memory left.
   */
  openConnection(): number;
  closeConnection(connection: number): void;
  /**
   * Long commands of the connection run in slices from now on. After `Stop.OutputFull`, the caller executes the same
   * bytes again, and soon: other writers of the shard wait until then.
   */
  allowSlices(connection: number): void;
  /** Undoes the slices of a long command that the caller can't continue now. It then begins again. */
  undoSlices(connection: number): void;
  /** Sets the RESP version of the replies. */
  setProtocol(connection: number, version: 2 | 3): void;
  /** Sets whether the connection reads copies of shards that other nodes lead. */
  setReadOnly(connection: number, readOnly: boolean): void;
  /**
   * Called when all batches that calls of this connection reported are resolved.
   *
   * Until then, the connection must see its own uncommitted writes. So its reads of replicated
   * shards use the gathered data. Such reads also report the batch, and park with the reason Frozen
   * while it is in flight. `kept`: the writes are committed, not rolled back.
   */
  settleConnection(connection: number, kept?: boolean): void;
  /** Called when the caller has refused a command (`commandNumber`). Its transaction then fails, or ends if it is EXEC. */
  refuseCommand(connection: number, command?: number): void;
  /** Called when the caller executes a command of which `execute` has seen the beginning. */
  forgetIncomplete(connection: number): void;
  /**
   * Runs the commands in the bytes [start, end) from the arena address `base` on. That is the input
   * window or a buffer. Replies are written from `outputStart` of the output window on.
   *
   * `nowMs` is the time of the shard in milliseconds since the epoch. `monotonicMs` is on the same
   * clock as `readUntilMs`.
   *
   * When the call returns, its writes are committed. Writes to replicated shards are only gathered.
   * `gathered` contains the batches that the replies depend on.
   */
  execute(
    connection: number,
    base: number,
    start: number,
    end: number,
    outputStart: number,
    nowMs: number,
    monotonicMs: number,
  ): Stop;

  /**
   * Prefetches the memory that short chunks of many connections will need. Changes nothing.
   * `starts`: arena address of a list (u32) with the start of each chunk and the end of the last
   * one, counted from the arena address `base`. The chunks must be adjacent.
   */
  loadAhead(base: number, starts: number, chunks: number): void;

  /**
   * Allocates a buffer in the arena, for commands that are longer than the input window. It counts
   * in the budget. Returns 0 if there is no memory.
   */
  allocateBuffer(bytes: number): number;
  freeBuffer(address: number): void;
  /** Returns a view of bytes in the arena, without copying them. */
  view(address: number, length: number): Uint8Array;
  unpin(address: number): void;

  /**
   * Runs typed operations in order, for gRPC. As with `execute`, writes to replicated shards are
   * only gathered. Reads see the earlier writes of the same call.
   *
   * If an operation must wait, it has the status `park`, and the caller runs it again later. All
   * operations behind it also return `park` and aren't executed, so that none overtakes it.
   *
   * Values in results are copies.
   */
  batch(
    operations: readonly Operation[],
    nowMs: number,
    monotonicMs: number,
    options?: OperationOptions,
  ): OperationResult[];
  /**
   * Runs an encoded `rdb.v1.BatchRequest`, as `batch` does. It ends early at an operation that fails, waits or has a long
   * value, and when the answer has more than `valueBytesMax` bytes of values.
   *
   * Returns undefined if only `batch` can run it, for example because it has request IDs. Nothing was executed then.
   */
  encodedBatch(
    request: Uint8Array,
    nowMs: number,
    monotonicMs: number,
    valueBytesMax: number,
  ): EncodedRun | undefined;
  /**
   * The unresolved batches that the replies of this thread's last `execute`, `batch`, `encodedBatch` or `sweep`
   * depend on.
   */
  readonly gathered: Gathered;
  /**
   * Returns live keys of one shard that this node leads, with the guarantee of Redis' SCAN. The
   * cursor 0n begins the scan. A returned cursor of 0n is its end. A cursor before the cells of the
   * shard begins at the first one (scan-cursor.ts).
   */
  scan(
    shard: number,
    cursor: bigint,
    options: ScanOptions,
    nowMs: number,
    monotonicMs: number,
  ): ScanResult;

  /** Removes at most `recordsMax` expired keys of the given shards. Returns how many. */
  sweep(shards: readonly number[], recordsMax: number, nowMs: number): number;
  /**
   * Does a slice of compaction, which joins free memory and empties sparse slabs. Returns true if
   * there is more to do as soon as clients have been served. Each thread should call this
   * regularly. It does nothing if there is too little to gain.
   */
  compact(): boolean;
  /** Sweeps, compaction and compression that a batch has stopped. Continue them right after its commit. */
  readonly waitingWork: WaitingWork;
  /** Sets which changes `keptEvents` gets, for all threads. The default is `off`. */
  setEventMode(mode: EventMode): void;
  /** The changes that this thread has made visible, for keyspace notifications. */
  readonly keptEvents: KeptEvents;
  /**
   * Sets whether the arena compresses values, for all threads. If not, values that are already compressed stay
   * so until they are written. The default is false.
   */
  setCompression(enabled: boolean): void;
  /**
   * Does a slice of compression: learns a dictionary, or compresses some values. Returns true if there is more
   * to do as soon as clients have been served. Each thread should call this regularly.
   */
  compress(): boolean;
  /**
   * Whether a load must wait until `compress` has visited all values. Ask before each part, and again while waiting.
   * `keptBytes`: the part of the budget that writes can't fill. `stepShare`: the least share of it between two waits.
   */
  awaitsCompression(pace: { readonly keptBytes: number; readonly stepShare: number }): boolean;
}

/**
 * The batches that a call depends on. The arrays are views, and are valid until the thread's next
 * call.
 */
export interface Gathered {
  /** Length of the lists. If it is 0, the replies depend on no uncommitted write. */
  readonly count: number;
  /**
   * Only the first `count` elements are valid. If two batches of a shard took part, the shard is
   * listed twice. The earlier batch has ended, but it can have been rolled back.
   */
  readonly shards: Uint32Array;
  /**
   * Numbers of the batches, with 32 bits. The number of a shard rises by one with each resolved
   * batch, and can wrap.
   */
  readonly batches: Uint32Array;
  /** The call has also written to a shard without other replicas. No rollback undoes that. */
  readonly hasFinalWrites?: boolean;
}

export interface SealedBatch {
  readonly batch: number;
  /** The effects of the batch in binary form (docs/engine.md). The buffer belongs to the caller. */
  readonly content: Buffer;
  /** Bit n is set if calls of thread n depend on the batch. */
  readonly writers: bigint;
  /** Number of commands that changed something. */
  readonly commands: number;
}

export interface SnapshotCut {
  /** The buffer belongs to the caller. */
  readonly cut: Uint8Array;
  /** The cursor of the next cut; 0n if this was the last one. */
  readonly cursor: bigint;
}

export interface ExecuteResult {
  /** The work of the call, in units of about 0.5 µs. */
  readonly work: number;
  /** Offset of the first input byte that wasn't consumed. */
  readonly consumed: number;
  /** End of the replies in the output window. */
  readonly outputEnd: number;
  readonly needed: number;
  /** Number of consumed commands, including one for JavaScript. */
  readonly commands: number;
  /** Number of messages that the call has published. `keptMessages` has them. */
  readonly publications: number;
  readonly command: number;
  /**
   * Views of the arguments, beginning with the name. They are valid until the next call. There are
   * at most `calledArgumentsMax`, and others are omitted.
   */
  readonly arguments: readonly Uint8Array[];
  readonly argumentCount: number;
  /** The command has too many arguments. They appear as two: its name, and the rest of its frame. */
  readonly isPacked: boolean;
  /** Returns copies of all arguments. */
  copyArguments(): readonly Buffer[];
  /** Total length of all arguments. */
  readonly argumentBytes: number;
  readonly shard: number;
  readonly reason: ParkReason;
  readonly address: number;
  readonly length: number;
  readonly offset: number;
}
