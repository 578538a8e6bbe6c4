/**
 * Applies the commands of a live source to a cluster, in their order within each database.
 *
 * A command only has the right effect if it finds its keys as it found them at the source. In any doubt,
 * all keys that it can change are *stale*, and the source sends them again. These are the reasons for doubt:
 *
 * - The cluster can't execute the command, or refuses it.
 * - A key or a field can have expired, because the cluster executes the command later than the source.
 * - A key can have a value from before the import.
 * - Another key of the command is stale, or has a newer copy.
 *
 * A copy is newer than the command. So further commands about the key are left out until the stream
 * reaches the moment of the copy.
 *
 * If the cluster refuses a copy, the key is deleted and reported as *missing*. No command runs on it.
 */
import { unreachable } from '@r-db/proto/unreachable.ts';
import { RdbError } from '../rdb-error.ts';
import type { Words } from '../redis/command-buffer.ts';
import type { OnReply, RedisConnection } from '../redis/redis-connection.ts';
import { type Reply, ReplyError } from '../redis/reply-parser.ts';
import type { DatabaseMap } from './database-map.ts';
import type { ExpiringKeys } from './expiring-keys.ts';
import type { RequireOwnKey } from './foreign-slots.ts';
import { groupCommands, type PlannedCommand } from './group-commands.ts';
import { type ImportReport, wrongDatabase } from './import-report.ts';
import { commandsOf } from './key-commands.ts';
import { nameOf, parseName } from './key-names.ts';
import {
  databases,
  expiryMarginMs,
  missingRetryMs,
  rememberedKeysMax,
  scannedKeys,
} from './limits.ts';
import { functionLibrary } from './rdb-file.ts';
import { reasonOfReply, refusalIn, refuseLongCommand } from './refused-commands.ts';
import { canSetExpiry, overwritesKeys, usesFields } from './replicated-keys.ts';
import type { ReplicatedCommand } from './replication-link.ts';
import { keysOf, readKeyAndOffset } from './source-keys.ts';

export interface StreamWriterOptions {
  /** A connection to the port `any`, which executes commands on all keys. */
  readonly cluster: Pick<RedisConnection, 'isFull' | 'room' | 'send' | 'settled'>;
  readonly source: Pick<RedisConnection, 'callWords'>;
  readonly report: ImportReport;
  readonly databaseMap: DatabaseMap;
  /** It must already contain the keys of the first copy. */
  readonly expiring: ExpiringKeys;
  /** The cluster can have keys from before the import. */
  readonly replaces: boolean;
  /** The longest value that the cluster accepts. */
  readonly valueBytesMax: number;
  /** Copies need no such check, because the source refuses to send the keys of other masters. */
  readonly requireOwnKey?: RequireOwnKey;
  /** Default: `rememberedKeysMax`. */
  readonly keysMax?: number;
}

export class StreamWriter {
  readonly #options: StreamWriterOptions;
  readonly #stale = new Set<string>();
  /** The copy of each key contains all commands up to this position. */
  readonly #copied = new Map<string, number>();
  /** The keys of `#copied` whose last copy was only needed to match that of another key. */
  readonly #realigned = new Set<string>();
  /** Up to this position, any key can have a newer copy that `#copied` has dropped. */
  #forgottenUntil = -1;
  /** Missing keys that have changed, so they might fit now. They wait for `#retryAtMs`. */
  readonly #postponed = new Set<string>();
  #retryAtMs = 0;
  #retries = true;
  /** The database of the source's next command, and that of the connection to the cluster. */
  #database: number;
  #selected = 0;
  #failure: RdbError | undefined;
  /** The cluster has all commands of the source up to this position. */
  applied = 0;
  /** Number of commands that the cluster has executed. It omits SELECT, which depends on the batches. */
  commands = 0;

  constructor(options: StreamWriterOptions) {
    this.#options = options;
    this.#database = options.databaseMap.toCluster(0);
  }

  /**
   * Resolves when the cluster has the effects of the commands. Calls must not overlap. Rejects if the
   * cluster or a connection has failed.
   */
  async apply(commands: readonly ReplicatedCommand[]): Promise<void> {
    const { cluster, databaseMap } = this.#options;
    const { planned, lastDatabase } = groupCommands(commands, this.#database, databaseMap);
    this.#database = lastDatabase;
    const askedKeys = await this.#askForAllKeys(planned);
    for (const command of planned) {
      if (cluster.isFull) await cluster.room();
      this.#applyCommand(command, askedKeys.get(command));
    }
    // Only the replies show all stale keys.
    await this.#waitForReplies();
    const isRetry =
      this.#retries &&
      commands.length > 0 &&
      this.#postponed.size > 0 &&
      performance.now() >= this.#retryAtMs;
    if (isRetry) for (const name of this.#postponed) this.#stale.add(name);
    const stale = [...this.#stale];
    this.#stale.clear();
    await this.#copyKeys(stale);
    this.applied = commands.at(-1)?.offset ?? this.applied;
    if (isRetry) this.#retryAtMs = performance.now() + missingRetryMs;
    this.#forgetCopies();
  }

  /** From now on, only writes of the source lead to copies. So others can use the connections during its pause. */
  endRetries(): void {
    this.#retries = false;
  }

  /** Copies the missing keys that have changed since their last copy. Call it after the last write of the source. */
  async copyPostponedKeys(): Promise<void> {
    await this.#copyKeys([...this.#postponed]);
  }

  #applyCommand(command: PlannedCommand, askedKeys: readonly Buffer[] = []): void {
    const { words, offset, database, execution } = command;
    switch (execution.kind) {
      case 'flush':
        if (this.#options.replaces) {
          throw new RdbError(
            'INVALID',
            `the source has executed ${words[0]}, which would delete the keys that --replace keeps: import again, while nobody flushes`,
          );
        }
        for (const name of this.#copied.keys()) {
          if (this.#hasInCopy(name, offset)) this.#stale.add(name);
        }
        for (const name of this.#options.report.missing.keys()) this.#stale.add(name);
        if (database < databases) this.#selectDatabase(database);
        else if (/^FLUSHDB$/i.test(String(words[0]))) return;
        this.#send(words);
        return;
      case 'execute':
        this.#repeatCommand({ ...command, words: execution.words ?? words }, execution.keys);
        return;
      case 'transfer':
        this.#markStale(
          execution.changed.map(({ database, key }) => nameOf(database, key)),
          offset,
        );
        return;
      case 'copy':
        this.#markStale(namesOf(database, askedKeys), offset);
        return;
      default:
        unreachable(execution);
    }
  }

  #repeatCommand(command: PlannedCommand, keys: readonly Buffer[]): void {
    const { words, offset, database } = command;
    const { expiring, replaces, report, requireOwnKey } = this.#options;
    for (const key of keys) requireOwnKey?.(key);
    const names = namesOf(database, keys);
    const overwrites = overwritesKeys(words);
    const isUnknown = (name: string): boolean =>
      this.#stale.has(name) ||
      report.canBeMissing(name) ||
      (replaces && !overwrites && !this.#copied.has(name));
    if (
      database >= databases ||
      offset <= this.#forgottenUntil ||
      names.some((name) => isUnknown(name) || this.#hasInCopy(name, offset)) ||
      (usesFields(words) && keys.some((key) => expiring.withFields.canHave(key)))
    ) {
      this.#markStale(names, offset, overwrites);
      return;
    }
    const checked = overwrites ? [] : keys.filter((key) => expiring.all.canHave(key));
    // One key can pass its expiry to the other one.
    if (checked.length > 0 || canSetExpiry(words)) for (const key of keys) expiring.all.add(key);
    this.#selectDatabase(database);
    this.#sendChecked(command, names, checked);
  }

  /** Sends a command. Its keys become stale unless it succeeds, and all of `checked` have lived until its reply. */
  #sendChecked(
    { words, offset }: ReplicatedCommand,
    names: readonly string[],
    checked: readonly Buffer[],
  ): void {
    const sentMs = performance.now();
    let lifetimeMs = Number.POSITIVE_INFINITY;
    for (const key of checked) {
      this.#send(['PTTL', key], (reply) => {
        // A missing key has -2, and an error proves no lifetime either.
        if (reply === -1) return;
        lifetimeMs = Math.min(lifetimeMs, reply instanceof Error ? 0 : Number(reply));
      });
    }
    this.#send(words, (reply) => {
      const isRefused = refusalIn(reply) !== undefined;
      const isInDoubt =
        isRefused ||
        lifetimeMs < performance.now() - sentMs + expiryMarginMs ||
        names.some((name) => this.#stale.has(name));
      if (isInDoubt) this.#markStale(names, offset);
      if (!isRefused) this.#judgeReply(words, reply);
    });
  }

  #markStale(names: readonly string[], offset: number, overwrites = false): void {
    if (names.every((name) => this.#hasInCopy(name, offset))) return;
    for (const name of names) {
      // Copies of the same moment let the next commands run again. But if each command has a new
      // partner for a large key, the stream would never reach that moment. So it is only tried once.
      if (!this.#hasInCopy(name, offset)) this.#realigned.delete(name);
      else if (this.#realigned.has(name)) continue;
      else this.#realigned.add(name);
      const waits = !overwrites && this.#options.report.missing.has(name);
      (waits ? this.#postponed : this.#stale).add(name);
    }
  }

  /** Whether the last copy of the key contains the command at this position. */
  #hasInCopy(name: string, offset: number): boolean {
    return offset <= (this.#copied.get(name) ?? -1);
  }

  #selectDatabase(database: number): void {
    if (database === this.#selected) return;
    this.#selected = database;
    this.#send(['SELECT', database]);
  }

  #send(words: Words, onReply: OnReply = (reply) => this.#judgeReply(words, reply)): void {
    const refusal = refuseLongCommand(words, this.#options.valueBytesMax);
    if (refusal === undefined) this.#options.cluster.send(words, onReply);
    else onReply(refusal);
  }

  #judgeReply([name = '', key = '']: Words, reply: Reply | RdbError): void {
    if (name !== 'SELECT') this.commands++;
    if (reply instanceof RdbError) this.#failure ??= reply;
    else if (reply instanceof ReplyError) {
      this.#failure ??= new RdbError(
        reasonOfReply(reply.message),
        `the cluster refuses ${name} of the key "${key}", which the source has executed: ${reply.message}`,
      );
    }
  }

  async #waitForReplies(): Promise<void> {
    await this.#options.cluster.settled();
    if (this.#failure !== undefined) throw this.#failure;
  }

  /** Finds the keys of the commands that lead to copies, in one round trip to the source. */
  async #askForAllKeys(
    commands: readonly PlannedCommand[],
  ): Promise<ReadonlyMap<PlannedCommand, readonly Buffer[]>> {
    const answers = commands
      .filter(({ execution }) => execution.kind === 'copy')
      .map(async (command) => [command, await this.#askForKeys(command.words)] as const);
    return new Map(await Promise.all(answers));
  }

  async #askForKeys(words: readonly Buffer[]): Promise<readonly Buffer[]> {
    const name = String(words[0]).toUpperCase();
    if (name === 'EVAL' || name === 'EVALSHA') {
      throw new RdbError(
        'INVALID',
        'the source replicates scripts instead of their writes: set its lua-replicate-commands to yes, and import again with --flush',
      );
    }
    try {
      return await keysOf(this.#options.source, words);
    } catch (error) {
      if (!(error instanceof ReplyError)) throw error;
      if (name === 'FUNCTION') {
        const isDeletion = /^(DELETE|FLUSH)$/i.test(String(words[1]));
        if (!isDeletion) this.#options.report.addProblem(functionLibrary);
        return [];
      }
      throw new RdbError(
        'INVALID',
        `the source has executed ${name}, which an import can't repeat: ${error.message}`,
      );
    }
  }

  async #copyKeys(all: readonly string[]): Promise<void> {
    const names: string[] = [];
    for (const name of all) {
      // Replies count as used memory of the source. Many long ones would make it evict keys.
      if (this.#options.report.canBeTooLong(name)) await this.#copyKey(name);
      else names.push(name);
    }
    for (const group of Map.groupBy(names, (name) => parseName(name).database).values()) {
      while (group.length > 0) {
        await Promise.all(group.splice(0, scannedKeys).map((name) => this.#copyKey(name)));
      }
    }
  }

  async #copyKey(name: string): Promise<void> {
    const { source, report, expiring, databaseMap } = this.#options;
    const { database, key } = parseName(name);
    const sourceDatabase = databaseMap.toSource(database);
    const { parts, refused, offset } = await readKeyAndOffset(source, sourceDatabase, key);
    for (const part of parts) expiring.notePart(part);
    let reason = refused;
    if (database < databases) {
      const refusal = await this.#replaceKey(
        name,
        parts.flatMap((part) => commandsOf(part, false)),
      );
      if (refusal !== undefined) await this.#replaceKey(name, []);
      if (parts.length > 0) reason = refusal;
    } else if (parts.length > 0) reason = wrongDatabase;
    if (reason === undefined) report.missing.delete(name);
    else report.addMissingKey(name, reason);
    this.#postponed.delete(name);
    // The oldest copy stays the first one.
    this.#copied.delete(name);
    this.#copied.set(name, offset);
  }

  /** Deletes a key and executes the commands. Returns the reason of the first refusal. */
  async #replaceKey(name: string, commands: readonly Words[]): Promise<string | undefined> {
    const { database, key } = parseName(name);
    let first: string | undefined;
    this.#selectDatabase(database);
    for (const words of [['DEL', key], ...commands]) {
      this.#send(words, (reply) => {
        const reason = refusalIn(reply);
        if (reason === undefined) this.#judgeReply(words, reply);
        first ??= reason;
      });
    }
    await this.#waitForReplies();
    return first;
  }

  /** With `replaces`, old copies stay, because they show that the earlier value of a key is gone. */
  #forgetCopies(): void {
    const { replaces, keysMax = rememberedKeysMax } = this.#options;
    for (const [name, offset] of this.#copied) {
      if (this.#copied.size <= keysMax && (replaces || offset > this.applied)) return;
      this.#copied.delete(name);
      this.#realigned.delete(name);
      this.#forgottenUntil = Math.max(this.#forgottenUntil, offset);
    }
  }
}

const namesOf = (database: number, keys: readonly Buffer[]): readonly string[] =>
  keys.map((key) => nameOf(database, key));
