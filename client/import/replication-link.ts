/**
 * Receives the data of a live server as its replica: first an RDB file, then all commands that change
 * the data. If the connection breaks, it continues behind the last command.
 */
import { setTimeout as wait } from 'node:timers/promises';
import { RdbError } from '../rdb-error.ts';
import { silenceMsDefault } from '../redis/limits.ts';
import type { RedisAddress, RedisConnection, ServerStream } from '../redis/redis-connection.ts';
import { LongReplyError, ProtocolError, ReplyError, ReplyParser } from '../redis/reply-parser.ts';
import { ByteReader } from './byte-reader.ts';
import { connectSource } from './connect-source.ts';
import { gatherChunks } from './gather-chunks.ts';
import { acknowledgeMs, reconnectMs, reconnectsMax, startLineBytesMax } from './limits.ts';

interface LinkOptions {
  readonly timeoutMs: number;
  readonly signal: AbortSignal;
  /** The copy fails if the source sends nothing for this time. Default: five minutes. */
  readonly silenceMs?: number;
}

/** A command of the source, as the words that a client would send. */
export interface ReplicatedCommand {
  readonly words: readonly Buffer[];
  /** Position behind the command in the replication stream of the source. */
  readonly offset: number;
}

/** An RDB file ends with a mark of this length if the server didn't know its length before. */
const endMarkBytes = 40;
const lineFeed = 10;
/** Valkey sends the RDB format of this version. Without it, Valkey fails at the first hash field with an expiry. */
const valkeyVersion = '9.1.0';

export class ReplicationLink implements AsyncDisposable {
  readonly #address: RedisAddress;
  readonly #options: LinkOptions;
  readonly #keepAlive: NodeJS.Timeout;
  #connection: RedisConnection | undefined;
  #stream: ServerStream | undefined;
  #reader: ByteReader | undefined;
  /** Identifies the history that the offsets belong to. */
  #history = '?';
  #isClosed = false;
  /** Position behind the last command that was received. */
  #received = -1;
  /** Position behind the last command that the cluster has. `INFO` of the source shows it. */
  applied: number | undefined;

  private constructor(address: RedisAddress, options: LinkOptions) {
    this.#address = address;
    this.#options = options;
    options.signal.addEventListener('abort', () => void this[Symbol.asyncDispose]());
    this.#keepAlive = setInterval(() => {
      const { applied } = this;
      this.#stream?.write(applied === undefined ? '\n' : acknowledgement(applied));
    }, acknowledgeMs);
  }

  /** Rejects with ReplyError if the source doesn't accept replicas. */
  static async open(address: RedisAddress, options: LinkOptions): Promise<ReplicationLink> {
    const link = new ReplicationLink(address, options);
    try {
      await link.#connect();
      return link;
    } catch (error) {
      await link[Symbol.asyncDispose]();
      throw error;
    }
  }

  /** Offsets can only be compared with those of a server that has this `master_replid`. */
  get history(): string {
    return this.#history;
  }

  /** Passes all data of the source to `read`, in the format of RDB files. Call this once, first. */
  async copyAll(read: (reader: ByteReader) => Promise<void>): Promise<void> {
    const reader = this.#reader;
    if (reader === undefined) throw new Error('the link is not open');
    const endMark = await readStart(reader);
    await read(reader);
    if (endMark !== undefined && !(await reader.read(endMarkBytes)).equals(endMark)) {
      throw new RdbError('INVALID', 'the data of the source has a wrong end mark');
    }
    this.applied = this.#received;
    // Without this message, some servers keep the commands back.
    this.#stream?.write(acknowledgement(this.applied));
  }

  /** Returns the commands of the source since the copy, as they arrive. Ends with the signal. */
  async *commands(): AsyncGenerator<readonly ReplicatedCommand[]> {
    let failures = 0;
    for (;;) {
      for await (const commands of this.#receive()) {
        failures = 0;
        if (commands.length > 0) yield commands;
      }
      this.#options.signal.throwIfAborted();
      if (this.#isClosed) return;
      for (; ; failures++) {
        await wait(reconnectMs, undefined, { signal: this.#options.signal });
        try {
          await this.#connect();
          break;
        } catch (error) {
          const isDown = error instanceof RdbError && failures < reconnectsMax;
          if (!isDown || error.reason === 'INVALID') throw error;
        }
      }
    }
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#isClosed = true;
    clearInterval(this.#keepAlive);
    await this.#connection?.[Symbol.asyncDispose]();
  }

  async *#receive(): AsyncGenerator<readonly ReplicatedCommand[]> {
    const parser = new ReplyParser();
    let end = this.#received;
    for await (const chunk of gatherChunks(this.#reader?.remaining() ?? [])) {
      parser.push(chunk);
      end += chunk.length;
      const commands: ReplicatedCommand[] = [];
      for (let words = parseCommand(parser); words !== undefined; words = parseCommand(parser)) {
        this.#received = end - parser.unusedBytes;
        commands.push({ words, offset: this.#received });
      }
      yield commands;
    }
  }

  /** Starts the replication, or continues it behind the last command. */
  async #connect(): Promise<void> {
    await this.#connection?.[Symbol.asyncDispose]();
    this.#stream = undefined;
    const connection = await connectSource(this.#address, this.#options);
    this.#connection = connection;
    await connection.call('REPLCONF', 'capa', 'eof', 'capa', 'psync2');
    await connection.call('REPLCONF', 'version', valkeyVersion).catch((error: unknown) => {
      // Redis lacks this option.
      if (!(error instanceof ReplyError)) throw error;
    });
    const next = this.#received < 0 ? -1 : this.#received + 1;
    const stream = await connection.openStream('PSYNC', this.#history, next);
    const [kind, history, offset] = String(stream.reply).split(' ');
    if (kind === 'FULLRESYNC' && this.#received >= 0) {
      throw new RdbError(
        'INVALID',
        `${connection.name} no longer has the commands since the connection broke. Check its repl-backlog-size and client-output-buffer-limit; import again, with --flush`,
      );
    }
    if (kind === 'FULLRESYNC') this.#received = Number(offset);
    this.#history = history ?? this.#history;
    this.#stream = stream;
    this.#reader = new ByteReader(this.#requireWholeCopy(stream.data, connection));
  }

  /** Only commands can continue on a new connection. An end during the copy is no damage of the data. */
  async *#requireWholeCopy(
    data: ServerStream['data'],
    connection: RedisConnection,
  ): AsyncGenerator<Uint8Array> {
    const { silenceMs = silenceMsDefault } = this.#options;
    let problem = `the connection to ${connection.name} ended`;
    const giveUp = (): void => {
      problem = `${connection.name} has sent nothing for ${silenceMs / 1000} s`;
      void connection[Symbol.asyncDispose]();
    };
    // The timer stops while the caller writes a chunk, because a slow cluster must not end the copy.
    const watchSilence = () =>
      this.applied === undefined ? setTimeout(giveUp, silenceMs) : undefined;
    let timer = watchSilence();
    try {
      for await (const chunk of data) {
        clearTimeout(timer);
        yield chunk;
        timer = watchSilence();
      }
    } catch (error) {
      if (!isDisconnection(error)) throw error;
    } finally {
      clearTimeout(timer);
    }
    if (this.applied !== undefined) return;
    throw new RdbError(
      'INVALID',
      `${problem} during the copy. Look for the reason in its log, such as client-output-buffer-limit; import again, with --flush`,
    );
  }
}

/** Returns undefined until the next command has arrived. Throws INVALID for other data. */
function parseCommand(parser: ReplyParser): readonly Buffer[] | undefined {
  try {
    const words = parser.next();
    if (words === undefined) return undefined;
    if (Array.isArray(words) && words.length > 0 && words.every(Buffer.isBuffer)) return words;
  } catch (error) {
    if (error instanceof LongReplyError) {
      throw new RdbError(
        'INVALID',
        `a command of the source has ${error.excess}: import again with --flush, while nobody sends such commands`,
      );
    }
    if (!(error instanceof ProtocolError)) throw error;
  }
  throw new RdbError(
    'INVALID',
    'the source has sent something other than a command: import again with --flush, and without a proxy',
  );
}

const acknowledgement = (offset: number): string => {
  const text = String(offset);
  return `*3\r\n$8\r\nREPLCONF\r\n$3\r\nACK\r\n$${text.length}\r\n${text}\r\n`;
};

/** Reads `$<length>` or `$EOF:<mark>`, behind line ends that keep the connection open. Returns the mark. */
async function readStart(reader: ByteReader): Promise<Buffer | undefined> {
  const line: number[] = [];
  for (;;) {
    const [byte = 0] = await reader.read(1);
    if (byte !== lineFeed) line.push(byte);
    else if (line.length > 0) break;
    if (line.length > startLineBytesMax) {
      throw new RdbError(
        'INVALID',
        `the source has sent a line of more than ${startLineBytesMax} bytes instead of its data: import without a proxy`,
      );
    }
  }
  const text = Buffer.from(line).toString('latin1').trimEnd();
  if (/^\$\d+$/.test(text)) return undefined;
  const [, mark] = /^\$EOF:(.{40})$/.exec(text) ?? [];
  if (mark !== undefined) return Buffer.from(mark, 'latin1');
  throw new RdbError('INVALID', `the source can't send its data: ${text}`);
}

/** Errors of sockets have a code. */
const isDisconnection = (error: unknown): boolean => error instanceof Error && 'code' in error;
