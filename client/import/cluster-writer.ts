/** Writes keys into a cluster, over several connections to each node. */
import { SlotRanges } from '@r-db/proto/slot-ranges.ts';
import { parseAddress } from '../addresses.ts';
import type { Access } from '../login.ts';
import type { Client } from '../rdb-client.ts';
import { RdbError } from '../rdb-error.ts';
import type { Words } from '../redis/command-buffer.ts';
import { type RedisAddress, RedisConnection } from '../redis/redis-connection.ts';
import { ReplyError } from '../redis/reply-parser.ts';
import { delay } from '../retry-delay.ts';
import { CompressionPace } from './compression-pace.ts';
import { EvictionCounter } from './eviction-counter.ts';
import { connectionsPerNode, databases, defaultValueBytesMax, nodesPollMs } from './limits.ts';
import { reasonOfReply, refusalIn, refuseLongCommand } from './refused-commands.ts';

interface WriterConnection {
  readonly address: RedisAddress;
  readonly redis: RedisConnection;
  /** The database of the next command. */
  database: number;
}

export interface WriterOptions {
  readonly access: Access;
  /** Time to connect to a node, in milliseconds. */
  readonly timeoutMs: number;
  /** Its abort closes the connections at once, and drops the commands that are not sent yet. */
  readonly signal: AbortSignal;
  /** Called if the cluster refuses a command because of its key or value. */
  readonly onRefusal: (key: Buffer, reason: string, database: number) => void;
  /** Deletes such a key. A restore keeps the other parts, because no server has them anymore. */
  readonly removesRefusedKeys?: boolean;
}

/**
 * The commands of a key use the same connection, so their order stays. They go to the port `any` of the
 * node that led the key at the start. If another node leads it later, the first one forwards them.
 */
export class ClusterWriter implements AsyncDisposable {
  readonly #connections: readonly WriterConnection[];
  /** The connections to the leader of each shard. */
  readonly #ofShard: ReadonlyMap<number, readonly WriterConnection[]>;
  readonly #ranges: SlotRanges;
  readonly #options: WriterOptions;
  readonly #pace: CompressionPace;
  readonly #removed = new WeakSet<Buffer>();
  #failure: RdbError | undefined;
  readonly evictions: EvictionCounter;
  /** The longest value that the cluster accepts. */
  valueBytesMax = defaultValueBytesMax;
  /** Whether the cluster evicts keys for lack of memory. False if the user can't read its settings. */
  evicts = false;
  /** Whether it also evicts keys without an expiry. */
  evictsAllKeys = false;

  private constructor(
    nodes: ReadonlyMap<string, readonly WriterConnection[]>,
    { shards }: ReturnType<Client['topology']>,
    options: WriterOptions,
  ) {
    this.#connections = [...nodes.values()].flat();
    this.#ranges = new SlotRanges(shards);
    this.#ofShard = new Map(
      shards.map(({ shard, leader = '' }) => [shard, nodes.get(leader) ?? this.#connections]),
    );
    this.#options = options;
    // After an interruption, clients can write again. Further commands would overwrite their keys.
    for (const { redis } of this.#connections) redis.closeOnAbort(options.signal);
    const ofNodes = [...nodes.values()].map((node) => node.map(({ redis }) => redis));
    this.#pace = new CompressionPace(ofNodes, options.signal);
    this.evictions = new EvictionCounter(
      ofNodes.flatMap((node) => node.slice(0, 1)),
      options,
    );
  }

  /** Connects to all nodes that answer. Rejects with UNAVAILABLE if none does, or with the reason of the signal. */
  static async open(
    client: Pick<Client, 'topology' | 'stats'>,
    options: WriterOptions,
  ): Promise<ClusterWriter> {
    const topology = await findNodes(client, options);
    const nodes = new Map<string, readonly WriterConnection[]>();
    const failures: string[] = [];
    await Promise.all(
      topology.nodes.map(async ({ name, grpc, resp }) => {
        const host = parseAddress(resp ?? '')?.host;
        if (host === undefined || grpc === undefined) return;
        try {
          const { anyPort: port } = await client.stats(grpc, options);
          const address = { ...options.access, host, port };
          const open = async (): Promise<WriterConnection> => ({
            address,
            redis: await RedisConnection.open(address, options),
            database: 0,
          });
          nodes.set(name, await Promise.all(Array.from({ length: connectionsPerNode }, open)));
        } catch (error) {
          if (options.signal.aborted) return;
          if (!(error instanceof RdbError) || !error.retryable) throw error;
          failures.push(error.message);
        }
      }),
    );
    // The nodes that have answered before an interruption must get no command.
    if (options.signal.aborted) {
      for (const { redis } of [...nodes.values()].flat()) await redis[Symbol.asyncDispose]();
      throw options.signal.reason;
    }
    if (nodes.size > 0) {
      const writer = new ClusterWriter(nodes, topology, options);
      const bytesMax = await writer.#readSetting('proto-max-bulk-len');
      writer.valueBytesMax = Number(bytesMax ?? defaultValueBytesMax);
      const policy = await writer.#readSetting('maxmemory-policy');
      writer.evicts = policy !== undefined && policy !== 'noeviction';
      writer.evictsAllKeys = policy?.startsWith('allkeys') === true;
      return writer;
    }
    throw new RdbError('UNAVAILABLE', `no node accepts Redis clients (${failures.join('; ')})`);
  }

  /** Opens another connection to a node. It accepts commands on all keys. */
  async connectAgain(): Promise<RedisConnection> {
    return await RedisConnection.open(this.#first.address, this.#options);
  }

  /** Returns the number of keys in all databases. */
  async countKeys(): Promise<number> {
    let keys = 0;
    for (let database = 0; database < databases; database++) {
      keys += Number(await this.#call(database, 'DBSIZE'));
    }
    return keys;
  }

  /** Deletes the keys of all databases. */
  async deleteAllKeys(): Promise<void> {
    await this.#call(0, 'FLUSHALL');
  }

  /** Sends commands of a key, whose parts must use one object as `key`. Rejects if the cluster or a connection has failed. */
  async write(database: number, key: Buffer, commands: readonly Words[]): Promise<void> {
    const connection = this.#connectionOf(database, key);
    if (this.#pace.isDue) await this.#pace.awaitNodes();
    if (connection.redis.isFull) await connection.redis.room();
    if (this.#failure !== undefined) throw this.#failure;
    this.#select(connection, database);
    for (const words of commands) {
      if (this.#removed.has(key)) return;
      const refusal = refuseLongCommand(words, this.valueBytesMax);
      if (refusal !== undefined) this.#judge(database, key, refusal);
      else {
        this.#pace.countCommand(words);
        connection.redis.send(words, (reply) => {
          if (reply instanceof Error) this.#judge(database, key, reply);
        });
      }
    }
  }

  /** Deletes a key behind the commands that were sent for it, and drops its further parts. */
  async removeKey(database: number, key: Buffer): Promise<void> {
    const words = ['DEL', key];
    if (database >= databases || this.#removed.has(key)) return;
    this.#removed.add(key);
    // A key whose name is refused doesn't exist.
    if (refuseLongCommand(words, this.valueBytesMax) !== undefined) return;
    const connection = this.#connectionOf(database, key);
    this.#select(connection, database);
    connection.redis.send(words, (reply) => {
      if (reply instanceof Error && !refusalIn(reply)) this.#judge(database, key, reply);
    });
    await connection.redis.room();
  }

  /** Waits for the answers to all commands. Rejects if the cluster or a connection has failed. */
  async settle(): Promise<void> {
    await Promise.all(this.#connections.map(({ redis }) => redis.settled()));
    if (this.#failure !== undefined) throw this.#failure;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all(this.#connections.map(({ redis }) => redis[Symbol.asyncDispose]()));
  }

  #connectionOf(database: number, key: Buffer): WriterConnection {
    const all = database === 0 ? this.#ofShard.get(this.#ranges.shardOfKey(key)) : undefined;
    const choice = all ?? this.#connections;
    const index = database === 0 ? (key[key.length - 1] ?? 0) : database;
    return choice[index % choice.length] as WriterConnection;
  }

  get #first(): WriterConnection {
    return this.#connections[0] as WriterConnection;
  }

  #select(connection: WriterConnection, database: number): void {
    if (connection.database === database) return;
    connection.database = database;
    connection.redis.send(['SELECT', database], (reply) => {
      if (reply instanceof RdbError) this.#failure ??= reply;
      else if (reply instanceof Error) this.#fail(reply.message);
    });
  }

  async #readSetting(name: string): Promise<string | undefined> {
    // The first write reports a broken connection.
    const setting = await this.#call(0, 'CONFIG', 'GET', name).catch(() => []);
    return Array.isArray(setting) && setting.length === 2 ? String(setting[1]) : undefined;
  }

  async #call(database: number, ...words: Words): Promise<unknown> {
    const connection = this.#first;
    this.#select(connection, database);
    try {
      return await connection.redis.call(...words);
    } catch (error) {
      if (!(error instanceof ReplyError)) throw error;
      throw new RdbError(
        reasonOfReply(error.message),
        `the cluster refuses ${words[0]}: ${error.message}`,
      );
    }
  }

  #judge(database: number, key: Buffer, error: ReplyError | RdbError): void {
    const reason = refusalIn(error);
    if (error instanceof RdbError) this.#failure ??= error;
    else if (reason !== undefined) {
      this.#options.onRefusal(key, reason, database);
      if (this.#options.removesRefusedKeys) void this.removeKey(database, key);
    } else this.#fail(error.message);
  }

  #fail(message: string): void {
    this.#failure ??= new RdbError(
      reasonOfReply(message),
      `the cluster refuses the import: ${message}`,
    );
  }
}

/** Nodes that have just started learn the addresses of all nodes a moment after the leaders. */
async function findNodes(
  client: Pick<Client, 'topology'>,
  { timeoutMs, signal }: Pick<WriterOptions, 'timeoutMs' | 'signal'>,
): Promise<ReturnType<Client['topology']>> {
  const untilMs = performance.now() + timeoutMs;
  for (;;) {
    const topology = client.topology();
    const isComplete = topology.nodes.some(({ grpc, resp }) => grpc && resp);
    if (isComplete || performance.now() > untilMs) return topology;
    await delay(nodesPollMs, signal);
    signal.throwIfAborted();
  }
}
