/**
 * Checks the commands of a client that can't do everything: it has not logged in, its user has limited
 * rights, or it listens to channels in RESP2. Also finds the keys that a client with a cache reads. The runner gets only commands that the client may run.
 * This is the only check, so it also covers transactions and commands that other nodes execute.
 *
 * The guard and the engine must never understand a frame differently (`parser-agreement.test.ts`).
 */
import { accessLimits } from '../access/limits.ts';
import type { User } from '../access/user.ts';
import { type CommandRow, canWrite } from '../engine/command-table/command-row.ts';
import { engineLimits } from '../engine/limits.ts';
import { messages } from '../engine/reply-texts.ts';
import { serverLimits } from '../runtime/limits.ts';
import type { ScriptRunner } from '../scripts/script-runner.ts';
import { CommandReader } from './any/command-reader.ts';
import { encodeCommand } from './any/encode-command.ts';
import { splitInline } from './any/inline-command.ts';
import type { Client } from './client-state.ts';
import type { CommandRunner, RunnerOptions } from './command-runner.ts';
import { type Container, fits, word } from './commands/command.ts';
import { isKey, keysOf } from './commands/command-keys.ts';
import { serverCommands } from './commands/index.ts';
import { findSentinelPortProblem, sentinelUser } from './commands/sentinel-port.ts';
import { isForeign, unknownCommand } from './dispatch.ts';
import { noRoomForInput } from './input-allowance.ts';
import { ShownCommands } from './monitor/shown-commands.ts';
import { findOtherDatabase, namesDatabase } from './own-database.ts';
import { switchMasterChannel } from './pubsub/sentinel-events.ts';
import { findSortProblem, scriptPermission } from './script-permission.ts';
import { type ClientTracking, findWrittenKeys } from './tracking/client-tracking.ts';

const star = 0x2a;
const lineFeed = 0x0a;

const switchMasterBytes = Buffer.from(switchMasterChannel);
/** Subcommands of CLIENT that only concern the own connection, with which clients begin. */
const introductions: ReadonlySet<string> = new Set(['SETINFO', 'SETNAME', 'MAINT_NOTIFICATIONS']);

const reader = new CommandReader();

export class CommandGuard {
  readonly #options: RunnerOptions;
  readonly #client: Client;
  readonly #runner: CommandRunner;
  readonly #scripts: Pick<ScriptRunner, 'permission'>;
  /** The revision of the rights with which the last command was checked. */
  #checkedRights = 0;
  #isFirstStep = true;

  constructor(options: RunnerOptions, runner: CommandRunner) {
    this.#options = options;
    this.#scripts = options.context.scripts;
    this.#client = options.client;
    this.#runner = runner;
  }

  /**
   * As `CommandRunner.run`. Nearly all clients can do everything. So this function is so short that V8
   * inlines it.
   */
  run(base: number, end: number, nowMs: number, monotonicMs: number, atOnce: boolean): number {
    return mayRunAll(this.#client) && this.#scripts.permission === undefined
      ? this.#runner.run(base, end, nowMs, monotonicMs, atOnce)
      : this.#runGuarded(base, end, nowMs, monotonicMs, atOnce);
  }

  #runGuarded(
    base: number,
    end: number,
    nowMs: number,
    monotonicMs: number,
    atOnce: boolean,
  ): number {
    const { client, context, owner } = this.#options;
    const run = (from: number, length: number): number => {
      const isFree = client.user.isUnlimited && !client.isListening && !client.isChecked;
      return isFree && this.#scripts.permission === undefined
        ? this.#runner.run(from, length, nowMs, monotonicMs, atOnce)
        : this.#runPermitted(from, length, nowMs, monotonicMs, atOnce);
    };
    if (!client.isMonitored) return run(base, end);
    this.#runner.shown ??= new ShownCommands(context.pubsub);
    return this.#runner.shown.runAll({
      ...{ client, owner, nowMs, monotonicMs, run, runner: this.#runner },
      bytes: context.engine.view(base, end),
    });
  }

  #runPermitted(
    base: number,
    end: number,
    nowMs: number,
    monotonicMs: number,
    atOnce: boolean,
  ): number {
    const { client, context, output, owner } = this.#options;
    const runner = this.#runner;
    if (atOnce) runner.blocked = undefined;
    runner.needed = 0;
    const bytes = context.engine.view(base, end);
    let at = 0;
    let commands = 0;
    const wasStranger = !client.user.isLoggedIn;
    for (let step = 0; at < end && owner.runs; step++) {
      if (atOnce && wasStranger && client.user.isLoggedIn) {
        // The rest can now wait in the room of users.
        runner.waitForTurn();
        break;
      }
      // A login must not wait for its turn, because only a few strangers can keep the input behind it.
      const isLogin = this.#isFirstStep && !client.user.isLoggedIn && beginsWithLogin(bytes);
      this.#isFirstStep = false;
      if (!isLogin && this.#mustStop(step, atOnce)) break;
      if (this.#isStillIncomplete(bytes, at)) break;
      this.#failOutdatedTransaction();
      const permittedEnd = mayRunAll(client) ? end : this.#findPermitted(bytes, at);
      if (permittedEnd > at) {
        const { tracking } = client;
        // The command of one client can let others continue before it returns.
        const { permission } = this.#scripts;
        this.#scripts.permission = scriptPermission(client.user.limitedKeys);
        const ignoresTime = atOnce || isLogin;
        commands += runner.run(base + at, permittedEnd - at, nowMs, monotonicMs, ignoresTime);
        this.#scripts.permission = permission;
        const from = at;
        at += runner.consumed;
        if (at < permittedEnd && tracking?.remembersReads) repeatReads(tracking, bytes, from, at);
        if (runner.consumed === 0) break;
      } else if (this.#waitsForPause(bytes, at)) {
        break;
      } else {
        const refusedEnd = this.#refuse(bytes, at);
        if (refusedEnd === at) break;
        at = refusedEnd;
        commands++;
      }
      // A step can be slow although it has few bytes, so the next one reads the clock.
      context.time.addWork(serverLimits.clockBytes);
    }
    runner.consumed = at;
    context.tracking.countQueued(client);
    output.endReplies();
    return commands;
  }

  /** Lets the commands wait if the time for clients is used up. If they can't wait, closes the connection after some steps. */
  #mustStop(step: number, atOnce: boolean): boolean {
    const runner = this.#runner;
    const stepsMax = atOnce ? accessLimits.strangerStepsAtOnceMax : accessLimits.strangerStepsMax;
    const hasSteps = this.#client.user.isLoggedIn || step < stepsMax;
    const hasTime = atOnce ? step < accessLimits.stepsAtOnceMax : !runner.mustWaitForTurn();
    if (hasSteps && hasTime) return false;
    if (atOnce) this.#options.owner.fail(noRoomForInput);
    else runner.waitForTurn();
    return true;
  }

  /** A long command arrives in many chunks. Reading all its arguments for each of them would take seconds. */
  #isStillIncomplete(bytes: Uint8Array, start: number): boolean {
    const { part } = this.#runner;
    this.#runner.part = undefined;
    return part !== undefined && !reader.readRest(bytes, start, part) && this.#awaitRest();
  }

  /** Returns false if the incomplete command in the reader is invalid or too long. */
  #awaitRest(): boolean {
    const { needed, part } = reader;
    if (needed === 0 || needed > this.#commandBytesMax) return false;
    this.#runner.needed = needed;
    this.#runner.part = part;
    return true;
  }

  get #commandBytesMax(): number {
    const { client, context } = this.#options;
    return client.user.isLoggedIn ? context.commandBytesMax : accessLimits.strangerBytesMax;
  }

  /** Queued commands aren't checked again, so they must not run with changed rights. */
  #failOutdatedTransaction(): void {
    const { revision, isUnlimited } = this.#client.user;
    if (revision !== this.#checkedRights && !isUnlimited) this.#runner.failTransaction();
    this.#checkedRights = revision;
  }

  /** Returns the end of the commands that the client may run in one step, up to the next login. */
  #findPermitted(bytes: Uint8Array, start: number): number {
    const { client } = this.#options;
    let at = start;
    client.tracking?.keepState();
    const commandsMax = client.user.isLoggedIn ? accessLimits.stepCommandsMax : 1;
    for (let left = commandsMax; at < bytes.length && left > 0;) {
      left -= bytes[at] === star ? 1 : accessLimits.inlineCommandCost;
      const end = readCommand(bytes, at, client.user);
      if (end === at || findProblem(client) !== undefined || isListenersPing(client)) break;
      if (this.#isPaused()) break;
      at = end;
      const row = reader.row();
      if (row !== undefined) this.#trackKeys(row);
      // After these commands, the client can have other rights, or other keys can be tracked.
      const isChange = row?.flags.includes('no_auth') === true || row?.name === 'CLIENT';
      if (isChange || row?.group === 'pubsub') break;
    }
    return at;
  }

  /** Whether the command in the reader must wait for the end of a pause. */
  #isPaused(): boolean {
    const { client, context } = this.#options;
    if (!client.isPaused || client.isSentinel) return false;
    client.isPaused = context.pause.isActive;
    client.updateGuard();
    return context.pause.mustWait(reader.row() ?? reader.manyKeysRow());
  }

  /** Lets the next command wait if it is permitted, but paused. */
  #waitsForPause(bytes: Uint8Array, start: number): boolean {
    const { client, context, owner } = this.#options;
    const isWhole = client.isPaused && readCommand(bytes, start, client.user) > start;
    if (!isWhole || findProblem(client) !== undefined || !this.#isPaused()) return false;
    const runner = this.#runner;
    runner.blocked = 'waiting';
    client.isDelayed = true;
    context.pause.wait(() => {
      client.isDelayed = false;
      runner.blocked = undefined;
      if (!owner.isClosed) owner.advance();
    }, client.closedSignal);
    return true;
  }

  /** The client can cache the keys that the command in the reader reads, and must drop those that it writes. */
  #trackKeys(row: CommandRow): void {
    const { client, context, output } = this.#options;
    const { tracking } = client;
    if (tracking?.remembersReads !== true) return;
    const written = findWrittenKeys(row, reader);
    if (written.length > 0) context.tracking.expectWrites(output, written);
    const keys = tracking.findReadKeys(row, reader);
    if (keys.length > 0) context.tracking.rememberReads(output, keys);
  }

  /**
   * Replies to a command that the client may not run, and returns its end. Returns `start` if there is
   * no whole command.
   */
  #refuse(bytes: Uint8Array, start: number): number {
    const { client, context, owner } = this.#options;
    const end = readCommand(bytes, start, client.user);
    if (end > start) {
      const problem = findProblem(client);
      if (problem === undefined && isListenersPing(client)) {
        const message = reader.count > 1 ? Buffer.from(reader.argument(1)) : '';
        this.#runner.replyWith((reply) => reply.bulks(['pong', message]));
      } else {
        this.#runner.hideCommand(bytes.byteOffset + start);
        this.#runner.deny(problem ?? notPermitted, reader.row());
      }
      return end;
    }
    if (this.#awaitRest()) return start;
    context.statistics.add('protocolErrors', 1);
    const tooLong = client.user.isLoggedIn
      ? `a command may have at most ${context.commandBytesMax} bytes`
      : 'unauthenticated bulk length';
    owner.fail(`ERR Protocol error: ${reader.needed === 0 ? 'invalid request' : tooLong}`);
    return start;
  }
}

/** Returns the error if the client has lost the rights for a whole command that was permitted before. */
export function findLostRights(
  { user, database }: Client,
  command: Uint8Array,
): string | undefined {
  if (user.isUnlimited) return undefined;
  return readCommand(command, 0) > 0 ? findUsersProblem(user, database) : notPermitted;
}

const notPermitted = 'NOPERM this user has no permissions to run this command';

/** Only the commands from `start` to `end` were executed, so the others must not count yet. */
function repeatReads(
  tracking: ClientTracking,
  bytes: Uint8Array,
  start: number,
  end: number,
): void {
  tracking.restoreState();
  for (let at = start; at < end;) {
    const next = readCommand(bytes, at);
    if (next === at) return;
    at = next;
    const row = reader.row();
    if (row !== undefined) tracking.findReadKeys(row, reader);
  }
}

/**
 * Reads the command at `start` into the reader, and returns its end. Returns `start` if there is no
 * whole command; `reader.needed` then has the reason.
 */
function readCommand(bytes: Uint8Array, start: number, user?: User): number {
  if (bytes[start] === star) return reader.read(bytes, start, bytes.length) ? reader.end : start;
  reader.part = undefined;
  const limit = Math.min(bytes.length, start + engineLimits.lineBytesMax);
  const end = bytes.subarray(start, limit).indexOf(lineFeed) + 1 + start;
  if (end === start) {
    reader.needed = limit - start < engineLimits.lineBytesMax ? limit + 1 - start : 0;
    return start;
  }
  const line = Buffer.from(bytes.subarray(start, end)).toString('latin1');
  const words = splitInline(line, user);
  // An empty line has no effect, so it is checked like a command that everybody may run.
  const command = words && encodeCommand(words.length === 0 ? ['QUIT'] : words);
  const isRead = command !== undefined && reader.read(command, 0, command.length);
  if (!isRead) reader.needed = 0;
  return isRead ? end : start;
}

function mayRunAll({ user, isListening, isGuarded }: Client): boolean {
  return user.isUnlimited && !isListening && !isGuarded;
}

/** The commands of a client that listens in RESP2. */
const listenersCommands: ReadonlySet<string> = new Set([
  ...['SUBSCRIBE', 'UNSUBSCRIBE', 'PSUBSCRIBE', 'PUNSUBSCRIBE', 'SSUBSCRIBE', 'SUNSUBSCRIBE'],
  ...['PING', 'QUIT', 'RESET'],
]);

/** Whether the command in the reader is a PING whose reply must look like a message. */
function isListenersPing({ isListening }: Client): boolean {
  return isListening && reader.count <= 2 && reader.row()?.name === 'PING';
}

/** Returns the error if the client may not run the command in the reader. */
function findProblem(client: Client): string | undefined {
  if (reader.hasTooManyArguments) {
    return mayRunInSteps(client) ? undefined : messages.TOO_MANY_ARGUMENTS.slice(1).trimEnd();
  }
  const { user, database, isListening, isMonitor } = client;
  const problem =
    findUsersProblem(user, database) ?? (isMonitor ? findMonitorsProblem() : undefined);
  const row = isListening && problem === undefined ? reader.row() : undefined;
  if (row === undefined || listenersCommands.has(row.name) || !fits(row.arity, reader.count)) {
    return problem;
  }
  const name = fullName(row);
  return name === undefined
    ? undefined
    : `ERR Can't execute '${name}': only (P|S)SUBSCRIBE / (P|S)UNSUBSCRIBE / PING / QUIT / RESET are allowed in this context`;
}

/** Comparing so many keys with patterns would take too long, so the user needs all keys. Tracking them would, too. */
function mayRunInSteps({ user, database, isListening, isMonitor, tracking }: Client): boolean {
  const row = reader.manyKeysRow();
  if (row === undefined || isListening || isMonitor) return false;
  if (!canWrite(row) && tracking?.remembersReads === true) return false;
  return (
    user.isLoggedIn && user.mayRun(row, '') && user.hasAllKeys && user.mayUseDatabase(database)
  );
}

/** The error is that of Redis, where MONITOR turns the connection into a replica. */
function findMonitorsProblem(): string | undefined {
  const row = reader.row();
  const usesKeys = row !== undefined && (row.flags.includes('readonly') || canWrite(row));
  return usesKeys && fits(row.arity, reader.count)
    ? "ERR Replica can't interact with the keyspace"
    : undefined;
}

/** `config|get` for CONFIG GET. Undefined: the command itself replies that it has no such form. */
function fullName({ name, runs }: CommandRow): string | undefined {
  const command = runs === 'server' ? serverCommands.get(name) : undefined;
  if (command === undefined || !('subcommands' in command) || reader.count < 2) {
    return name.toLowerCase();
  }
  const second = word(reader.argument(1));
  const { subcommands } = command as Container;
  const arity = second === 'HELP' ? 2 : subcommands.find((one) => one.name === second)?.arity;
  return arity === undefined || !fits(arity, reader.count)
    ? undefined
    : `${name}|${second}`.toLowerCase();
}

function findUsersProblem(user: User, database: number): string | undefined {
  const row = reader.row();
  if (row === undefined) {
    const words = allWords();
    return isForeign(word(words[0])) ? undefined : unknownCommand(words);
  }
  if (user === sentinelUser) return findSentinelPortProblem(row.name, reader.count);
  // The engine replies with the error.
  if (!fits(row.arity, reader.count) || row.flags.includes('no_auth')) return undefined;
  if (!user.isLoggedIn) {
    return isForSentinel(row) ? undefined : 'NOAUTH Authentication required.';
  }
  const subcommand = row.adminSubcommands.length === 0 ? '' : word(reader.argument(1));
  if (!user.mayRun(row, subcommand)) {
    const name = subcommand === '' ? row.name : `${row.name}|${subcommand}`;
    return `NOPERM this user has no permissions to run the '${name.toLowerCase()}' command`;
  }
  if (user.database !== undefined) {
    const words = namesDatabase(row) ? allWords() : [];
    const problem = findOtherDatabase(user, { row, words, selected: database });
    if (problem !== undefined) return `NOPERM ${problem}`;
  }
  return user.hasAllKeys ? undefined : findKeyProblem(user, row);
}

/**
 * Outside of Kubernetes, clients of Redis Sentinel ask at the port for data, mostly without a password.
 * They introduce themselves, check the role, ask for the master (SENTINEL has the flag `no_auth`), and wait for another one.
 */
function isForSentinel({ name }: CommandRow): boolean {
  if (name === 'ROLE') return true;
  const first = reader.argument(1);
  return name === 'CLIENT'
    ? introductions.has(word(first))
    : name === 'SUBSCRIBE' && reader.count === 2 && switchMasterBytes.equals(first);
}

function findKeyProblem(user: User, row: CommandRow): string | undefined {
  const isSpecial = row.keys.some(({ counted, keyword }) => counted || keyword !== undefined);
  const words = isSpecial || row.name.startsWith('SORT') ? allWords() : [];
  const problem = findSortProblem(row, words);
  if (problem !== undefined) return problem;
  const isAllowed = isSpecial
    ? keysOf(row, words).every(({ key }) => user.mayAccess(key))
    : row.keys.filter(isKey).every((spec) => {
        const last = spec.last < 0 ? reader.count + spec.last : spec.last;
        for (let index = spec.first; index <= last && index < reader.count; index += spec.step) {
          if (!user.mayAccess(reader.argument(index))) return false;
        }
        return true;
      });
  return isAllowed
    ? undefined
    : 'NOPERM this user has no permissions to access one of the keys used as arguments';
}

function allWords(): Buffer[] {
  return Array.from({ length: reader.count }, (_, index) => Buffer.from(reader.argument(index)));
}

/** Whether the first command is a short login. Others could stall the thread, if thousands of strangers sent them at once. */
function beginsWithLogin(bytes: Uint8Array): boolean {
  // Inline commands take longer to read, and libraries don't send them.
  if (bytes[0] !== star) return false;
  if (readCommand(bytes.subarray(0, accessLimits.promptLoginBytesMax), 0) === 0) return false;
  const name = reader.row()?.name;
  return reader.count <= accessLimits.loginArgumentsMax && (name === 'AUTH' || name === 'HELLO');
}
