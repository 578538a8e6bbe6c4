/**
 * Counters in shared memory. Data threads write them and the main thread reads them, so a scrape
 * interrupts no thread. Each thread writes its own row with plain stores, because 64-bit stores are
 * never torn. Values that all threads change together (open connections, client IDs) are atomic.
 */
import { commands } from '../engine/redis-commands.ts';
import { errorCodes } from './error-codes.ts';
import { durationBuckets } from './limits.ts';

export const counterNames = [
  'connectionsAccepted',
  'connectionsRefused',
  'inputBytes',
  'outputBytes',
  'durationSeconds',
  'protocolErrors',
  'slowConsumers',
  'slowSenders',
  'overloads',
  'slowScripts',
  'largeScripts',
  'failedLogins',
  'refusedLogins',
  /** Connections of Redis clients that have not logged in yet. */
  'waitingLogins',
  'parked',
  'blockedClients',
  'parkedTotal',
  'parkTimeouts',
  'heldLocalBytes',
  'heldArenaBytes',
  'spooledBytes',
  'favoredSpools',
  'unsentBytes',
  'callBytes',
  'usedPeakBytes',
  'recentPeakBytes',
  'recentPeakMs',
  'unknownCommands',
  'grpcConnections',
  'forwardedRequests',
  'repeatedRequests',
  'failedRequests',
  'forwardedReplyBytes',
  'forwardingRoomBytes',
  /** Messages of publish/subscribe that were given to threads, and those that their clients have. */
  'queuedBytes',
  'deliveredBytes',
  'droppedMessages',
  /** 1: publishers must wait for other nodes. */
  'slowNodes',
  /** Memory of the subscriptions of this thread's clients. */
  'subscriptionBytes',
  'loopDelayMeanSeconds',
  'loopDelayP99Seconds',
  'loopDelayMaxSeconds',
  /** When the thread last ran its tick, monotonic milliseconds. */
  'movedMs',
  'commitSeconds',
  'peersUp',
  /** 1: the disk stores nothing now. */
  'diskFailing',
  /** Copies of shards that are being loaded from the data directory. */
  'copiesLoading',
  /** Since when writes can lack a sync on the volume, monotonic milliseconds. 0: all are synced. */
  'unsyncedSinceMs',
  'peerRefusalsKey',
  'peerRefusalsBroken',
  'peerRefusalsOther',
  'clockBehindSeconds',
  'replicationLogBytes',
  'replicationBatchBytes',
  'replicationPeerBytes',
  'replicationCutBytes',
  'replicationSessionBytes',
] as const;
export type CounterName = (typeof counterNames)[number];

const bucketsAt = counterNames.length;
const callsAt = bucketsAt + durationBuckets.length + 1;
const errorsAt = callsAt + commands.length;
const commitBucketsAt = errorsAt + commands.length;
const errorCodesAt = commitBucketsAt + durationBuckets.length + 1;
const rowLength = errorCodesAt + errorCodes.length;

const shared = { connections: 0, clientIds: 1 } as const;
/** Distance between the client IDs of two nodes. It exceeds the counter of 32 bits, so their IDs never meet. */
const clientIdsOfNode = 10_000_000_000;
const sharedBytes = 64;

/** Creates the shared memory for the counters of all threads. */
export function makeStatistics(threads: number): SharedArrayBuffer {
  return new SharedArrayBuffer(sharedBytes + threads * rowLength * 8);
}

/** The counters of one thread. Only this thread writes them. */
export class ThreadStatistics {
  readonly #values: Float64Array;
  readonly #shared: Int32Array;

  constructor(buffer: SharedArrayBuffer, thread: number) {
    this.#values = new Float64Array(buffer, sharedBytes + thread * rowLength * 8, rowLength);
    this.#shared = new Int32Array(buffer, 0, sharedBytes / 4);
  }

  add(name: CounterName, amount: number): void {
    const index = counterIndex[name];
    this.#values[index] = (this.#values[index] ?? 0) + amount;
  }

  /**
   * Counts received bytes. Like `add`, but without a look-up by name, because it runs for every
   * chunk.
   */
  addInputBytes(bytes: number): void {
    const values = this.#values;
    values[inputBytesAt] = (values[inputBytesAt] ?? 0) + bytes;
  }

  addOutputBytes(bytes: number): void {
    const values = this.#values;
    values[outputBytesAt] = (values[outputBytesAt] ?? 0) + bytes;
  }

  set(name: CounterName, value: number): void {
    this.#values[counterIndex[name]] = value;
  }

  get(name: CounterName): number {
    return this.#values[counterIndex[name]] ?? 0;
  }

  /**
   * Records the duration of commands that arrived together: from their arrival until their replies
   * were ready.
   */
  observeCommands(seconds: number, commands: number): void {
    let bucket = 0;
    while (bucket < durationBuckets.length && seconds > (durationBuckets[bucket] ?? 0)) {
      bucket++;
    }
    const values = this.#values;
    values[bucketsAt + bucket] = (values[bucketsAt + bucket] ?? 0) + commands;
    values[secondsAt] = (values[secondsAt] ?? 0) + seconds * commands;
  }

  bucket(index: number): number {
    return this.#values[bucketsAt + index] ?? 0;
  }

  /** Records the time from the sealing of a replicated batch until its commit. */
  observeCommit(seconds: number): void {
    let bucket = 0;
    while (bucket < durationBuckets.length && seconds > (durationBuckets[bucket] ?? 0)) {
      bucket++;
    }
    const values = this.#values;
    values[commitBucketsAt + bucket] = (values[commitBucketsAt + bucket] ?? 0) + 1;
    this.add('commitSeconds', seconds);
  }

  commitBucket(index: number): number {
    return this.#values[commitBucketsAt + index] ?? 0;
  }

  /** `code` is an index in `errorCodes`. -1 is ignored. */
  countError(code: number): void {
    if (code < 0) return;
    const values = this.#values;
    values[errorCodesAt + code] = (values[errorCodesAt + code] ?? 0) + 1;
  }

  errorsOf(code: number): number {
    return this.#values[errorCodesAt + code] ?? 0;
  }

  countCommand(command: number, failed: boolean): void {
    const values = this.#values;
    values[callsAt + command] = (values[callsAt + command] ?? 0) + 1;
    if (failed) {
      values[errorsAt + command] = (values[errorsAt + command] ?? 0) + 1;
    }
  }

  command(command: number): { readonly calls: number; readonly errors: number } {
    return {
      calls: this.#values[callsAt + command] ?? 0,
      errors: this.#values[errorsAt + command] ?? 0,
    };
  }

  /**
   * Counts one more open connection of the process. Returns false if there are already
   * `connectionsMax`.
   */
  openConnection(connectionsMax: number): boolean {
    if (Atomics.add(this.#shared, shared.connections, 1) < connectionsMax) {
      return true;
    }
    Atomics.sub(this.#shared, shared.connections, 1);
    return false;
  }

  closeConnection(): void {
    Atomics.sub(this.#shared, shared.connections, 1);
  }

  /** Open RESP connections of the process. */
  connections(): number {
    return Atomics.load(this.#shared, shared.connections);
  }

  /**
   * Returns the next client ID. As in Redis, IDs rise over all threads. Those of other nodes differ, because two connections
   * of an application can reach different nodes. Otherwise `CLIENT KILL` and `REDIRECT` would find a stranger.
   */
  nextClientId(ordinalOfNode: number): number {
    const number = (Atomics.add(this.#shared, shared.clientIds, 1) + 1) >>> 0;
    return ordinalOfNode * clientIdsOfNode + number;
  }
}

const counterIndex = Object.fromEntries(
  counterNames.map((name, index) => [name, index]),
) as Readonly<Record<CounterName, number>>;
const inputBytesAt = counterIndex.inputBytes;
const outputBytesAt = counterIndex.outputBytes;
const secondsAt = counterIndex.durationSeconds;

/** The counters of all threads, for reading. */
export class ProcessStatistics {
  readonly rows: readonly ThreadStatistics[];

  constructor(buffer: SharedArrayBuffer, threads: number) {
    this.rows = Array.from(
      { length: threads },
      (_, thread) => new ThreadStatistics(buffer, thread),
    );
  }

  sum(name: CounterName): number {
    return this.rows.reduce((total, row) => total + row.get(name), 0);
  }

  bucket(index: number): number {
    return this.rows.reduce((total, row) => total + row.bucket(index), 0);
  }

  commitBucket(index: number): number {
    return this.rows.reduce((total, row) => total + row.commitBucket(index), 0);
  }

  command(command: number): { readonly calls: number; readonly errors: number } {
    let calls = 0;
    let errors = 0;
    for (const row of this.rows) {
      const one = row.command(command);
      calls += one.calls;
      errors += one.errors;
    }
    return { calls, errors };
  }

  /** Number of commands that ran in JavaScript. */
  calls(): number {
    return commands.reduce((sum, _, command) => sum + this.command(command).calls, 0);
  }

  /** Excludes the errors of the engine, which `engine.errorStatistics()` returns. */
  errorsOf(code: number): number {
    return this.rows.reduce((total, row) => total + row.errorsOf(code), 0);
  }

  connections(): number {
    return this.rows[0]?.connections() ?? 0;
  }
}
