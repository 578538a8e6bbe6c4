/** The client: the API for applications. */
import type { ReadShardResponse } from '@r-db/proto/generated/rdb/v1/backup.ts';
import type { StatsResponse } from '@r-db/proto/generated/rdb/v1/cluster.ts';
import { listenForAbort } from './abort-listeners.ts';
import { formatAddress, grpcPort } from './addresses.ts';
import { checkOptions, checkTimeout } from './check-options.ts';
import {
  checkOperations,
  type DeleteOptions,
  type Operation,
  op,
  type ReadOptions,
  type ReadResult,
  type SetOptions,
  type SetResult,
  type TouchOptions,
  type TouchResult,
} from './client-operations.ts';
import type { Topology } from './client-topology.ts';
import { type Bytes, type Value, wrongType } from './client-values.ts';
import { type EarlierOperations, KeyOrder } from './key-order.ts';
import { type ScanEntry, type ScanOptions, scanKeys } from './key-scan.ts';
import { connectTimeoutMsDefault, timeoutMsDefault } from './limits.ts';
import { chooseAccess, parseTarget, type TlsOptions } from './login.ts';
import { moveReplica, type ReplicaMove } from './move-replica.ts';
import { errorFromCall, RdbError } from './rdb-error.ts';
import { readShard } from './read-shard.ts';
import { Router } from './router.ts';
import { findTlsProblem } from './tls-settings.ts';
import { transferLeadership } from './transfer-leadership.ts';

export interface ConnectOptions {
  /**
   * Some nodes of the cluster, as `host:port` of their gRPC listener (default port 7379). One that
   * answers is enough. A URL can contain a user: `rdb://user:password@host:port`.
   */
  readonly addresses: readonly string[];
  /** Name of the user. Default: the one in a URL, or `default`. */
  readonly user?: string;
  /** Password of the user. Default: the one in a URL. */
  readonly password?: string;
  /** Connects with TLS, as with `rdbs://` in an address. */
  readonly tls?: TlsOptions;
  /** Time for a call including its retries, in milliseconds. Default 15000. */
  readonly timeoutMs?: number;
  /** Time until one of the addresses must answer, in milliseconds. Default 5000. */
  readonly connectTimeoutMs?: number;
  /** Ends `connect` early: it rejects with the reason of the signal. */
  readonly signal?: AbortSignal;
}

export interface CallOptions {
  /**
   * Time for this call including its retries, in milliseconds. Default: `timeoutMs` of `connect`.
   */
  readonly timeoutMs?: number;
  /**
   * Ends the call early: it rejects with the reason of the signal. A write that was already sent
   * may still happen.
   */
  readonly signal?: AbortSignal;
}

/** The result of one operation of a batch, or its error. */
export type Outcome<Result> =
  { readonly ok: true; readonly value: Result } | { readonly ok: false; readonly error: RdbError };

/** The outcomes of a batch, in the order of its operations. */
export type Outcomes<Operations extends readonly Operation[]> = {
  -readonly [I in keyof Operations]: Outcome<
    Operations[I] extends Operation<infer Result> ? Result : never
  >;
};

/** Statistics of one node. */
export type NodeStats = StatsResponse;

/**
 * Connects to a cluster. Requests the topology from the addresses and follows its changes.
 *
 * @throws RdbError UNAVAILABLE if no address answers in time; the message has the failure of each
 *   address. INVALID if an option is unknown or invalid. UNAUTHENTICATED if the password is missing or
 *   wrong.
 */
export async function connect(options: ConnectOptions): Promise<Client> {
  checkOptions('connect', options);
  if (options.tls !== undefined) checkOptions('tls', options.tls);
  if (!Array.isArray(options.addresses)) {
    throw wrongType('addresses must be an array', options.addresses);
  }
  const targets = options.addresses.map((text) => {
    const target = parseTarget(text);
    if (target !== undefined) return target;
    // The text can contain a password, or its beginning if a list was split at a comma in it.
    const shown = text
      .replace(/^(\w+:\/\/)?.*@/s, '$1…@')
      .replace(/^(rdbs?:\/\/[^:@]*:)[^@]*$/, '$1…');
    throw new RdbError(
      'INVALID',
      `"${shown}" is not an address; use host:port, such as 127.0.0.1:${grpcPort}`,
    );
  });
  const seeds = targets.map(({ address }) => formatAddress(address));
  if (seeds.length === 0) throw new RdbError('INVALID', 'addresses must name at least one node');
  const timeoutMs = checkTimeout(options.timeoutMs ?? timeoutMsDefault);
  const connectTimeoutMs = checkTimeout(options.connectTimeoutMs ?? connectTimeoutMsDefault);
  const why = options.tls && findTlsProblem(options.tls);
  if (why !== undefined) {
    throw new RdbError('INVALID', `TLS needs a certificate and its key in the format PEM: ${why}`);
  }
  options.signal?.throwIfAborted();
  const router = new Router(seeds, chooseAccess(targets, options));
  try {
    await waitForFirstTopology(router, { seeds, connectTimeoutMs, signal: options.signal });
    await router.chooseTunnel();
  } catch (error) {
    await router.close();
    throw error;
  }
  return new Client(router, timeoutMs);
}

/**
 * A connection to a cluster. Share one client in the whole process.
 *
 * The client sends each call to the node that leads the key's shard. Calls of one event-loop turn
 * share a message to each node. The client follows redirects and retries until the time of the call
 * ends, except where a retry could execute a write twice.
 *
 * Calls that you don't await can be executed in any order.
 */
export class Client implements AsyncDisposable {
  readonly #router: Router;
  readonly #timeoutMs: number;

  /** Use `connect`. */
  constructor(router: Router, timeoutMs: number) {
    this.#router = router;
    this.#timeoutMs = timeoutMs;
  }

  /** Returns the value of a key; undefined if the key does not exist. */
  async get(key: Bytes, options: ReadOptions & CallOptions = {}): Promise<Value | undefined> {
    return this.#runOperation(op.get(key, options), options);
  }

  /**
   * Returns the value of a key and its maximal age. Use it for reads with
   * `consistency: 'any-replica'`.
   */
  async read(key: Bytes, options: ReadOptions & CallOptions = {}): Promise<ReadResult> {
    return this.#runOperation(op.read(key, options), options);
  }

  /** Stores a value. Removes the expiry of the key, unless the options set or keep one. */
  async set(key: Bytes, value: Bytes, options: SetOptions & CallOptions = {}): Promise<SetResult> {
    return this.#runOperation(op.set(key, value, options), options);
  }

  /** Removes a key. Returns true if the key existed. */
  async delete(key: Bytes, options: DeleteOptions & CallOptions = {}): Promise<boolean> {
    return this.#runOperation(op.delete(key, options), options);
  }

  /**
   * Adds `by` to the integer that a key holds and returns the sum. A missing key counts as 0.
   * Rejects with NOT_AN_INTEGER if the value is not an integer, and with OVERFLOW if the sum
   * exceeds 64 bits.
   */
  async increment(
    key: Bytes,
    by: bigint | number = 1n,
    options: CallOptions = {},
  ): Promise<bigint> {
    checkOptions('call', options);
    return this.#runOperation(op.increment(key, by), options);
  }

  /** Appends to a value and returns its new length in bytes. A missing key counts as empty. */
  async append(key: Bytes, value: Bytes, options: CallOptions = {}): Promise<number> {
    checkOptions('call', options);
    return this.#runOperation(op.append(key, value), options);
  }

  /** Reads, sets or removes the expiry of a key. Returns undefined if the key does not exist. */
  async touch(
    key: Bytes,
    options: TouchOptions & CallOptions = {},
  ): Promise<TouchResult | undefined> {
    return this.#runOperation(op.touch(key, options), options);
  }

  /**
   * Runs many operations on any keys: `client.batch([op.get('a'), op.set('b', '1')])`. Each
   * operation has its own outcome. A batch is not a transaction, and it does not reject if an
   * operation fails. Operations on the same key keep their order, which costs a round trip for each write.
   */
  async batch<const Operations extends readonly Operation[]>(
    operations: Operations,
    options: CallOptions = {},
  ): Promise<Outcomes<Operations>> {
    checkOperations(operations);
    checkOptions('call', options);
    const order = new KeyOrder();
    const outcomes = await Promise.all(
      operations.map(async (operation): Promise<Outcome<unknown>> => {
        try {
          const value = await order.addOperation(operation, (earlier) =>
            this.#runOperation(operation, options, earlier),
          );
          return { ok: true, value };
        } catch (error) {
          if (!(error instanceof RdbError)) throw error;
          return { ok: false, error };
        }
      }),
    );
    return outcomes as Outcomes<Operations>;
  }

  /** Iterates over the keys. Returns each key at least once that exists during the whole scan. */
  scan(options: ScanOptions = {}): AsyncGenerator<ScanEntry, void, undefined> {
    return scanKeys(this.#router, options, this.#timeoutMs);
  }

  /** Returns the topology that this client knows now. */
  topology(): Topology {
    const { current } = this.#router.topologyFollower;
    if (current === undefined) throw new RdbError('CLOSED', 'the client is closed');
    return current;
  }

  /**
   * Calls `listener` after each change of the topology. Returns a function that removes the
   * listener. An error of the listener becomes a warning of the process.
   */
  onTopology(listener: (topology: Topology) => void): () => void {
    return this.#router.onTopology(listener);
  }

  /**
   * Transfers the leadership of a shard to another node and returns the new epoch. Rejects with
   * INVALID if that node is not in sync. Rejects with SHARD_MOVING if the node can't take over now,
   * for example because the API server does not answer; the message has the reason. After
   * OUTCOME_UNKNOWN, the transfer can still happen.
   */
  async transferLeadership(
    shard: number,
    to: string,
    { timeoutMs = this.#timeoutMs, signal }: CallOptions = {},
  ): Promise<number> {
    return transferLeadership(
      this.#router,
      { shard, to },
      { timeoutMs: checkTimeout(timeoutMs), signal: signal ?? new AbortController().signal },
    );
  }

  /**
   * Requests that a copy of a shard moves from one node to another. The operator then decides, and
   * the topology shows its decision and the progress. Rejects with INVALID if the request makes no
   * sense.
   */
  async moveReplica(
    move: ReplicaMove,
    { timeoutMs = this.#timeoutMs }: Pick<CallOptions, 'timeoutMs'> = {},
  ): Promise<void> {
    await moveReplica(this.#router, move, checkTimeout(timeoutMs));
  }

  /**
   * Reads a shard for a backup, in the internal format of the nodes. Needs the access level Admin.
   * Throws RdbError if the shard gets another leader meanwhile: begin again.
   */
  readShard(
    shard: number,
    { signal = new AbortController().signal }: Pick<CallOptions, 'signal'> = {},
  ): AsyncGenerator<ReadShardResponse, void, undefined> {
    return readShard(this.#router, shard, signal);
  }

  /** Returns the statistics of one node. `address` is its gRPC address in the topology. */
  async stats(
    address: string,
    { timeoutMs = this.#timeoutMs, signal }: CallOptions = {},
  ): Promise<NodeStats> {
    signal?.throwIfAborted();
    const aborted = Promise.withResolvers<never>();
    const removeListener = signal && listenForAbort(signal, () => aborted.reject(signal.reason));
    try {
      return await Promise.race([this.#fetchStats(address, timeoutMs), aborted.promise]);
    } finally {
      removeListener?.();
    }
  }

  async #fetchStats(address: string, timeoutMs: number): Promise<NodeStats> {
    const channel = this.#router.channelTo(address);
    try {
      await channel.waitUntilReady(timeoutMs);
    } catch (error) {
      const message = error instanceof Error ? error.message : String(error);
      throw new RdbError('UNAVAILABLE', message, { cause: error });
    }
    return channel.fetchStats(timeoutMs).catch((error) => {
      throw errorFromCall(error, { reads: true, sent: true });
    });
  }

  /** Accepts no more calls, waits for the calls in flight, then closes the client. */
  async drain(): Promise<void> {
    await this.#router.drain();
    await this.close();
  }

  /**
   * Closes the client at once. Calls in flight reject with CLOSED, or with OUTCOME_UNKNOWN for
   * writes that were sent.
   */
  async close(): Promise<void> {
    await this.#router.close();
  }

  /** Drains the client at the end of a block with `await using client = await connect(…)`. */
  async [Symbol.asyncDispose](): Promise<void> {
    await this.drain();
  }

  async #runOperation<Result>(
    operation: Operation<Result>,
    { timeoutMs, signal }: CallOptions,
    earlier?: EarlierOperations,
  ): Promise<Result> {
    const time = { timeoutMs: timeoutMs === undefined ? this.#timeoutMs : checkTimeout(timeoutMs) };
    return this.#router.runOperation(
      operation,
      signal === undefined ? time : { ...time, signal },
      earlier,
    );
  }
}

async function waitForFirstTopology(
  router: Router,
  {
    seeds,
    connectTimeoutMs,
    signal,
  }: { seeds: readonly string[]; connectTimeoutMs: number; signal: AbortSignal | undefined },
): Promise<void> {
  const received = new Promise<void>((resolve) => {
    const stop = router.onTopology(() => {
      stop();
      resolve();
    });
  });
  router.topologyFollower.start();
  let onTimeout: NodeJS.Timeout | undefined;
  let onAbort = (): void => undefined;
  const failed = new Promise<never>((_, reject) => {
    onAbort = () => reject(signal?.reason);
    signal?.addEventListener('abort', onAbort, { once: true });
    onTimeout = setTimeout(() => {
      const { failures } = router.topologyFollower;
      const why = failures.length > 0 ? failures.join('; ') : seeds.join(', ');
      reject(
        new RdbError('UNAVAILABLE', `no node answered within ${connectTimeoutMs} ms (${why})`),
      );
    }, connectTimeoutMs);
  });
  try {
    const refused = router.topologyFollower.refused.then((error) => {
      throw error;
    });
    await Promise.race([received, failed, refused]);
  } finally {
    clearTimeout(onTimeout);
    signal?.removeEventListener('abort', onAbort);
  }
}
