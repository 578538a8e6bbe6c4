/** The lines in which MONITOR shows commands. Their format is that of Redis. */
import { isAdminCommand } from '../../access/user.ts';
import { engineLimits } from '../../engine/limits.ts';
import { serverLimits } from '../../runtime/limits.ts';
import { CommandReader } from '../any/command-reader.ts';
import { readInline } from '../any/inline-command.ts';
import type { Client } from '../client-state.ts';
import { fits, parseInteger, word } from '../commands/command.ts';

/** A command in a range of bytes, with its line. */
export interface ShownCommand {
  readonly start: number;
  readonly end: number;
  /** Undefined: MONITOR doesn't show the command. */
  readonly line: string | undefined;
}

export interface LineOptions {
  readonly client: Pick<Client, 'address' | 'database' | 'user'>;
  /** Milliseconds since the Unix epoch. */
  readonly nowMs: number;
  readonly monotonicMs: number;
}

const reader = new CommandReader();
const star = 0x2a;
const lineFeed = 0x0a;
const hidden = '(redacted)';

/** Describes the commands from `start` on, up to an incomplete one, or until their lines are long. */
export function describeCommands(
  bytes: Uint8Array,
  start: number,
  { client, nowMs, monotonicMs }: LineOptions,
): readonly ShownCommand[] {
  const commands: ShownCommand[] = [];
  const microseconds = (nowMs % 1000) * 1000 + Math.floor((monotonicMs % 1) * 1000);
  const time = `${Math.floor(nowMs / 1000)}.${String(Math.floor(microseconds)).padStart(6, '0')}`;
  let { database } = client;
  let length = 0;
  for (let at = start; at < bytes.length && length < serverLimits.monitoredBytes;) {
    const end = readCommand(bytes, at, client.user);
    if (end === at) break;
    const words = shownWords();
    // As in Redis, the line shows the database that the command has chosen.
    if (words !== undefined) database = databaseAfter(database);
    const line = words && `+${time} [${database} ${client.address}] ${words.join(' ')}\r\n`;
    commands.push({ start: at, end, line });
    length += line?.length ?? 0;
    at = end;
  }
  return commands;
}

/** Reads the command at `start`, and returns its end. Returns `start` if it is incomplete or invalid. */
function readCommand(bytes: Uint8Array, start: number, user: Client['user']): number {
  if (bytes[start] === star) return reader.read(bytes, start, bytes.length) ? reader.end : start;
  const limit = Math.min(bytes.length, start + engineLimits.lineBytesMax);
  const end = bytes.subarray(start, limit).indexOf(lineFeed) + 1 + start;
  const command = end === start ? undefined : readInline(bytes, start, end, user);
  return command !== undefined && reader.read(command, 0, command.length) ? end : start;
}

/** Returns the quoted words of the command in the reader. Undefined: Redis doesn't show it. */
function shownWords(): string[] | undefined {
  const row = reader.row() ?? reader.manyKeysRow();
  if (row === undefined || !fits(row.arity, reader.count)) return undefined;
  const second = row.adminSubcommands.length === 0 ? '' : word(reader.argument(1));
  // Scripts have the flag `skip_monitor`, but only because Redis shows them earlier than other commands.
  if (isAdminCommand(row, second)) return undefined;
  const secrets = secretPositions(row.name);
  const words: string[] = [];
  let left: number = serverLimits.monitoredCommandBytes;
  for (let index = 0; index < reader.count; index++) {
    if (left <= 0 || index === engineLimits.commandArgumentsMax) {
      words.push(`"... (${reader.count - index} more arguments)"`);
      break;
    }
    const argument = reader.argument(index);
    words.push(secrets.has(index) ? `"${hidden}"` : quote(argument, left));
    left -= argument.length;
  }
  return words;
}

const noSecrets: ReadonlySet<number> = new Set();
/** From this position on, each argument can be a password. That includes subcommands that only Redis has. */
const firstSecrets: ReadonlyMap<string, number> = new Map([
  ['AUTH', 1],
  ['ACL', 2],
  ['SENTINEL', 2],
]);

/** Returns the positions of user names and passwords. */
function secretPositions(name: string): ReadonlySet<number> {
  const { count } = reader;
  const first = firstSecrets.get(name);
  if (first !== undefined) {
    return new Set(Array.from({ length: count - first }, (_, index) => first + index));
  }
  if (name !== 'HELLO') return noSecrets;
  const positions = new Set<number>();
  for (let index = 1; index < count; index++) {
    const option = word(reader.argument(index));
    if (option === 'AUTH') positions.add(++index).add(++index);
    if (option === 'SETNAME') index++;
  }
  return positions;
}

/** Returns the database that is selected after the command in the reader. */
function databaseAfter(database: number): number {
  const name = reader.row()?.name;
  if (name === 'RESET') return 0;
  const chosen = name === 'SELECT' ? parseInteger(Buffer.from(reader.argument(1))) : undefined;
  const isValid = chosen !== undefined && chosen >= 0 && chosen < engineLimits.databases;
  return isValid ? chosen : database;
}

const escapes: Readonly<Record<string, string>> = {
  ...{ '"': '\\"', '\\': '\\\\', '\n': '\\n', '\r': '\\r' },
  ...{ '\t': '\\t', '\x07': '\\a', '\b': '\\b' },
};

/** Quotes at most `bytesMax` bytes of an argument, as Redis does. */
function quote(argument: Uint8Array, bytesMax: number): string {
  const text = Buffer.from(argument.subarray(0, bytesMax)).toString('latin1');
  const quoted = text.replace(
    /[^ !#-[\]-~]/g,
    (one) => escapes[one] ?? `\\x${one.charCodeAt(0).toString(16).padStart(2, '0')}`,
  );
  const more = argument.length - text.length;
  return more > 0 ? `"${quoted}... (${more} more bytes)"` : `"${quoted}"`;
}
