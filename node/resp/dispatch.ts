/** From `Stop.Call` to the command's own file. */

import { engineLimits } from '../engine/limits.ts';
import { commandNumber } from '../engine/redis-commands.ts';
import type { ExecuteResult } from '../engine/types.ts';
import { serverLimits } from '../runtime/limits.ts';
import type { ThreadStatistics } from '../runtime/statistics.ts';
import { type Caller, fits, type ServerCommand, shownText, word } from './commands/command.ts';
import { serverCommands } from './commands/index.ts';
import { sentinelPortCommands } from './commands/sentinel-port.ts';
import type { InputAllowance } from './input-allowance.ts';
import { noRoomForArguments, reserveSearchArguments } from './long-searches.ts';
import { eventTypesCommand } from './notifications/event-types-command.ts';
import { countReceiversCommand } from './pubsub/count-receivers-command.ts';
import { subscriberCountsCommand } from './pubsub/subscriber-counts-command.ts';
import type { Services } from './resp-context.ts';
import type { Reply } from './resp-reply.ts';
import { changedKeysCommand } from './tracking/changed-keys-command.ts';

/** Commands between nodes. They are not in the command table, and clients get the error for unknown commands. */
const nodeCommands: ReadonlyMap<string, ServerCommand> = new Map(
  [changedKeysCommand, countReceiversCommand, eventTypesCommand, subscriberCountsCommand].map(
    (command) => [command.name, command],
  ),
);

/** The arguments of a command that the engine leaves to JavaScript. */
export type CalledCommand = Pick<
  ExecuteResult,
  'arguments' | 'argumentCount' | 'argumentBytes' | 'copyArguments' | 'isPacked'
>;

export class Dispatcher {
  readonly #services: Services;
  readonly #statistics: ThreadStatistics;
  readonly #allowance: InputAllowance;

  constructor(services: Services, statistics: ThreadStatistics, allowance: InputAllowance) {
    this.#allowance = allowance;
    this.#services = services;
    this.#statistics = statistics;
  }

  /** A promise: the command is not done yet. Never throws, never rejects. */
  run(connection: Caller, called: CalledCommand, reply: Reply): Promise<void> | undefined {
    const { arguments: views, argumentBytes, argumentCount } = called;
    const name = word(views[0]);
    if (isForeign(name)) {
      this.#statistics.add('protocolErrors', 1);
      connection.client.quits = true;
      return undefined;
    }
    // A caller without a connection is another node.
    const command =
      (connection.client.isSentinel ? sentinelPortCommands : serverCommands).get(name) ??
      (connection.subscriber === undefined ? nodeCommands.get(name) : undefined);
    const rowIndex = commandNumber(name);
    if (command === undefined) {
      this.#statistics.add('unknownCommands', 1);
      reply.error(unknownCommand(views));
      return undefined;
    }
    const problem = fits(command.arity, argumentCount)
      ? sizeProblem(command, argumentBytes, argumentCount)
      : 'wrong number of arguments';
    if (problem !== undefined) {
      reply.error(`ERR ${problem} for '${name.toLowerCase()}' command`);
      this.#count(rowIndex, reply);
      return undefined;
    }
    const releaseArguments = reserveSearchArguments(this.#allowance, name, argumentBytes);
    if (releaseArguments === undefined) {
      reply.error(noRoomForArguments);
      this.#count(rowIndex, reply);
      return undefined;
    }
    const heldBytes = command.takesAllNames ? heldBytesOfNames(called) : 0;
    if (heldBytes > 0 && !this.#allowance.takeBytes('heap', heldBytes)) {
      releaseArguments();
      reply.error('ERR there is no room for so many names: send several commands');
      this.#count(rowIndex, reply);
      return undefined;
    }
    // The engine's views are gone with its next call; rare and short commands may be copied.
    // The arguments of a command that waits must not keep a pool of buffers alive.
    const copies =
      command.isLong || command.mostlyWaits
        ? called.copyArguments()
        : views.map((view) => Buffer.from(view));
    const packedNames = called.isPacked ? copies[1] : undefined;
    const given = packedNames === undefined ? copies : copies.slice(0, 1);
    connection.client.lastCommand = lastCommand(given);
    const done = command.run({
      arguments: given,
      packedNames,
      connection,
      services: this.#services,
      reply,
    });
    if (done === undefined) releaseArguments();
    else void done.then(releaseArguments);
    if (heldBytes > 0) {
      void Promise.resolve(done).then(() => this.#allowance.giveBack('heap', heldBytes));
    }
    if (done === undefined) {
      this.#count(rowIndex, reply);
      return undefined;
    }
    // It waits most of the time.
    if (rowIndex < 0) return done;
    // Only a command with several slices can be slow.
    const { clock, slowLog } = this.#services;
    const startedMs = clock.monotonicMs();
    return done.then(() => {
      this.#count(rowIndex, reply);
      if (command.mostlyWaits === true) return;
      slowLog.add(given, connection.client, clock.monotonicMs() - startedMs);
    });
  }

  #count(rowIndex: number, reply: Reply): void {
    if (rowIndex >= 0) {
      this.#statistics.countCommand(rowIndex, reply.failed);
    }
  }
}

/**
 * Whether this is the first word of a line that a browser sends: of an HTTP request, or of a TLS
 * greeting. A web page chooses what comes behind it, so the connection closes before that is
 * executed. Redis does the same for HTTP.
 */
export function isForeign(name: string): boolean {
  return name === 'POST' || name === 'HOST:' || name.startsWith('\x16\x03');
}

/** What commands in JavaScript copy, decode, quote or keep is bounded here, for all of them. */
export function sizeProblem(
  { isLong, takesAllNames }: ServerCommand,
  bytes: number,
  count: number,
): string | undefined {
  if (takesAllNames) return undefined;
  const calledBytesMax = isLong ? serverLimits.longCallBytesMax : serverLimits.calledBytesMax;
  const calledArgumentsMax = isLong ? count : engineLimits.calledArgumentsMax;
  if (bytes > calledBytesMax) return `more than ${calledBytesMax} bytes of arguments`;
  return count > calledArgumentsMax ? `more than ${calledArgumentsMax} arguments` : undefined;
}

/** Returns the memory that must be counted while a command works through its names. */
function heldBytesOfNames({
  argumentBytes,
  argumentCount,
}: {
  readonly argumentBytes: number;
  readonly argumentCount: number;
}): number {
  const bytes = argumentBytes + argumentCount * serverLimits.argumentObjectBytes;
  return bytes > serverLimits.uncountedNamesBytesMax ? bytes : 0;
}

/** As Redis words it: at most 128 bytes of name and of arguments. */
export function unknownCommand(given: readonly Uint8Array[]): string {
  const name = shownText(given[0], 128);
  let shown = '';
  for (const argument of given.slice(1)) {
    if (shown.length >= 128) {
      break;
    }
    shown += `'${shownText(argument, 128 - shown.length)}' `;
  }
  return `ERR unknown command '${name}', with args beginning with: ${shown}`;
}

/** `client|list` of CLIENT LIST. */
export function lastCommand(given: readonly Buffer[]): string {
  const name = word(given[0]).toLowerCase();
  // A connection keeps this text, so it must not be a part of a longer one.
  const isContainer = name === 'client' || name === 'cluster';
  const second = shownText(given[1], 32).toLowerCase();
  return isContainer && /^[a-z-]+$/.test(second) ? `${name}|${second}` : name;
}
