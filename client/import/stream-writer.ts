/**
 * Applies the commands of a live source to a cluster, in their order. Commands that the cluster can't
 * execute are replaced by new copies of their keys. Such a copy is newer than the command. So further
 * commands about the key are left out until the stream reaches the moment of the copy.
 *
 * During a long copy, keys can expire in the cluster although the source has extended their time since.
 * So late commands that need their key also lead to a new copy.
 */
import { RdbError } from '../rdb-error.ts';
import type { Words } from '../redis/command-buffer.ts';
import type { RedisConnection } from '../redis/redis-connection.ts';
import { ReplyError } from '../redis/reply-parser.ts';
import type { ImportReport } from './import-report.ts';
import { commandsOf } from './key-commands.ts';
import { needsKey, planExecution } from './replicated-keys.ts';
import type { ReplicatedCommand } from './replication-link.ts';
import { keysOf, readKeysAndOffset } from './source-keys.ts';

interface CopiedKey {
  readonly database: number;
  readonly key: Buffer;
  /** The copy contains all commands up to this position. */
  readonly offset: number;
}

export interface StreamWriterOptions {
  /** A connection to the port `any`, which executes commands on all keys. */
  readonly cluster: Pick<RedisConnection, 'isFull' | 'room' | 'send' | 'settled'>;
  readonly source: Pick<RedisConnection, 'call'>;
  readonly report: ImportReport;
}

export class StreamWriter {
  readonly #cluster: StreamWriterOptions['cluster'];
  readonly #source: StreamWriterOptions['source'];
  readonly #report: ImportReport;
  readonly #copied = new Map<string, CopiedKey>();
  #database = 0;
  #failure: RdbError | undefined;
  /** Position behind the last command that was passed to `apply`. */
  #sent = 0;
  #answered = 0;
  #unanswered = 0;
  /**
   * The source has executed the commands up to this position so long ago that their keys can have expired
   * in the cluster.
   */
  lateUntil = Number.POSITIVE_INFINITY;
  /** Number of commands that the cluster has executed. */
  commands = 0;

  constructor({ cluster, source, report }: StreamWriterOptions) {
    this.#cluster = cluster;
    this.#source = source;
    this.#report = report;
  }

  /** The cluster has all commands of the source up to this position. */
  get applied(): number {
    return this.#unanswered === 0 ? this.#sent : this.#answered;
  }

  /** Rejects if the cluster or a connection has failed, or if the cluster refuses a command. */
  async apply({ words, offset }: ReplicatedCommand): Promise<void> {
    if (this.#cluster.isFull) await this.#cluster.room();
    if (this.#failure !== undefined) throw this.#failure;
    this.#forgetCopies(offset);
    const execution = planExecution(words, this.#database);
    if (execution.kind === 'select') {
      this.#database = execution.database;
      this.#send(words, offset);
    } else if (execution.kind === 'flush') {
      this.#send(words, offset);
      for (const { database, key } of [...this.#copied.values()]) await this.#copy(database, [key]);
    } else if (execution.kind === 'execute') {
      const copied = execution.keys.filter((key) => this.#copied.has(nameOf(this.#database, key)));
      const isInDanger = offset <= this.lateUntil && needsKey(words);
      if (copied.length === 0 && !isInDanger) this.#send(words, offset);
      else if (copied.length < execution.keys.length) {
        await this.#copy(this.#database, execution.keys);
      }
    } else if (execution.kind === 'transfer') {
      for (const { database, key } of execution.changed) await this.#copy(database, [key]);
    } else if (execution.kind === 'copy') await this.#copyKeysOf(words);
    this.#sent = offset;
  }

  /** Waits for the answers to all commands. Rejects like `apply`. */
  async settle(): Promise<void> {
    await this.#cluster.settled();
    if (this.#failure !== undefined) throw this.#failure;
  }

  #send(words: Words, offset = this.#sent): void {
    this.#unanswered++;
    this.#cluster.send(words, (reply) => {
      this.#unanswered--;
      this.commands++;
      this.#answered = offset;
      if (reply instanceof RdbError) this.#failure ??= reply;
      else if (reply instanceof ReplyError) {
        const [name = '', key = ''] = words;
        this.#failure ??= new RdbError(
          'INVALID',
          `the cluster refuses ${name} of the key "${key}", which the source has executed: ${reply.message}`,
        );
      }
    });
  }

  async #copyKeysOf(words: readonly Buffer[]): Promise<void> {
    const name = String(words[0]).toUpperCase();
    let keys: readonly Buffer[];
    try {
      keys = await keysOf(this.#source, words);
    } catch (error) {
      if (!(error instanceof ReplyError)) throw error;
      if (name === 'FUNCTION') {
        this.#report.addProblem('a library of functions (FCALL)');
        return;
      }
      throw new RdbError(
        'INVALID',
        `the source has executed ${name}, which an import can't repeat: ${error.message}`,
      );
    }
    await this.#copy(this.#database, keys);
  }

  async #copy(database: number, keys: readonly Buffer[]): Promise<void> {
    const copy = await readKeysAndOffset(this.#source, database, keys);
    if (database !== this.#database) this.#send(['SELECT', database]);
    for (const { key, parts, refused } of copy.keys) {
      if (refused !== undefined) this.#report.addProblem(refused, key);
      this.#send(['DEL', key]);
      for (const part of parts) for (const words of commandsOf(part, false)) this.#send(words);
      const name = nameOf(database, key);
      // The oldest copy stays the first one.
      this.#copied.delete(name);
      this.#copied.set(name, { database, key, offset: copy.offset });
    }
    if (database !== this.#database) this.#send(['SELECT', this.#database]);
  }

  /** Copies before this position are in line with the stream. */
  #forgetCopies(offset: number): void {
    for (const [name, copy] of this.#copied) {
      if (copy.offset >= offset) return;
      this.#copied.delete(name);
    }
  }
}

const nameOf = (database: number, key: Buffer): string => `${database}:${key.toString('latin1')}`;
