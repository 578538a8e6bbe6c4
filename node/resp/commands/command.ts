/**
 * The interface of commands that run in JavaScript. Each command is one data object, in its own
 * file with its own test.
 */

import { type KeyCounts, slotOfDatabase } from '../../engine/database-functions.ts';
import { engineLimits } from '../../engine/limits.ts';
import { ledShards } from '../../runtime/led-shards.ts';
import type { Client } from '../client-state.ts';
import type { Reporter } from '../pubsub/remote-subscribers.ts';
import type { Subscriber } from '../pubsub/subscriptions.ts';
import type { Services } from '../resp-context.ts';
import type { Reply } from '../resp-reply.ts';

/** The connection that a command came from. */
export interface Caller {
  /** The connection of the node that has sent the command, unless it is this node. */
  readonly peer?: Reporter | undefined;
  readonly client: Client;
  /** Nobody can receive the reply any more. */
  readonly isClosed: boolean;
  readonly heldBytes: number;
  readonly unsentBytes: number;
  /** The only shard that the command covers. Undefined: all shards that this node leads. */
  readonly onlyShard?: number;
  /** Undefined: the caller can't get messages. */
  readonly subscriber: Subscriber | undefined;
  readonly settings: CallerSettings;
}

export interface CallerSettings {
  setProtocol(version: 2 | 3): void;
  setReadOnly(readOnly: boolean): void;
  setDatabase(database: number): void;
}

export interface Call {
  /**
   * The command name and its arguments. They are copies, so they stay valid while the command
   * waits.
   */
  readonly arguments: readonly Buffer[];
  /** Very many names, as valid bulk strings of RESP. Then `arguments` has only the command name. */
  readonly packedNames?: Buffer | undefined;
  readonly connection: Caller;
  readonly services: Services;
  readonly reply: Reply;
}

export interface ServerCommand {
  /** Upper case. */
  readonly name: string;
  /** Number of arguments as Redis counts it, name included. Negative: the minimal number. */
  readonly arity: number;
  /** Accepts as many arguments as the engine, because it works in slices. */
  readonly isLong?: boolean;
  /** Accepts all names that fit into the memory for waiting commands, and reads `packedNames`. */
  readonly takesAllNames?: boolean;
  /** The command spends its time waiting, so the slow log leaves it out. */
  readonly mostlyWaits?: boolean;
  /** Writes exactly one reply, or none if the connection closes. */
  run(call: Call): void | Promise<void>;
}

/** A subcommand of a container command, for example `CLIENT ID`. Its arity counts both words. */
export interface Subcommand extends ServerCommand {
  /** The arguments, as HELP shows them. `help` describes what the subcommand does. */
  readonly usage: string;
  readonly help: readonly string[];
}

/**
 * Returns the shards that a command without keys covers, whatever database the client has selected.
 * A shard that starts here is among them, because no other node covers its keys.
 */
export function allCoveredShards({ connection, services }: Call): readonly number[] {
  const { onlyShard } = connection;
  const { engine } = services;
  if (onlyShard !== undefined) return [onlyShard];
  return engine.shardNumbers().filter((shard) => engine.serving(shard).role !== 'elsewhere');
}

/** Returns the shards of the client's database that a command without keys covers. */
export function coveredShards(call: Call): readonly number[] {
  const { database } = call.connection.client;
  // A database that has moved to another node must cause an error, and not look empty.
  return database === 0
    ? allCoveredShards(call)
    : [call.services.engine.shardOfSlot(slotOfDatabase(database))];
}

/**
 * Returns a function that checks whether a shard, or a half of a split one, has left this node since this call.
 * A read that has waited in a queue must then fail, because `coveredShards` would omit those keys without an error.
 */
export function watchShardMoves(call: Call): () => boolean {
  const { client, onlyShard } = call.connection;
  // Reads of a single shard fail in any case. The port `any` follows its split.
  if (client.database !== 0 || onlyShard !== undefined) return () => false;
  // Thousands of reads can wait, so each keeps only one bit for a cell.
  const encodeCells = () =>
    coveredShards(call)
      .map((shard) => call.services.engine.cellsOf(shard))
      .reduce((bits, { first, end }) => bits | ((1n << BigInt(end)) - (1n << BigInt(first))), 0n);
  const before = encodeCells();
  return () => (before & ~encodeCells()) !== 0n;
}

/** Counts the keys of each database in the shards that a command covers. */
export function countKeys(call: Call): readonly KeyCounts[] {
  const { engine } = call.services;
  const { onlyShard } = call.connection;
  // INFO doesn't wait for shards that start.
  const shards = new Set(onlyShard === undefined ? ledShards(engine) : [onlyShard]);
  const first = { keys: 0, expiring: 0 };
  for (const shard of shards) {
    const { keys, expiring } = engine.shardStatistics(shard);
    first.keys += keys;
    first.expiring += expiring;
  }
  const others: KeyCounts[] = [];
  for (let database = 1; database < engineLimits.databases; database++) {
    const isCovered = shards.has(engine.shardOfSlot(slotOfDatabase(database)));
    const counts = isCovered ? engine.databaseStatistics(database) : { keys: 0, expiring: 0 };
    others.push(counts);
    first.keys -= counts.keys;
    first.expiring -= counts.expiring;
  }
  return [first, ...others];
}

/** Repeats `run` if a shard was split meanwhile. Then `coveredShards` lacked the new shard. */
export async function coverSplits<Result>(
  { services: { engine } }: Call,
  run: () => Promise<Result>,
): Promise<Result> {
  for (;;) {
    const shards = engine.shardNumbers().length;
    const result = await run();
    if (engine.shardNumbers().length === shards) return result;
  }
}

/**
 * Decodes at most `bytesMax` bytes of an argument, one character for each byte. Long arguments are
 * never decoded as a whole.
 */
function startOf(argument: Uint8Array | undefined, bytesMax: number): string {
  return Buffer.from((argument ?? []).slice(0, bytesMax)).toString('latin1');
}

/**
 * Quotes an argument for an error message: at most `bytesMax` bytes and, as in Redis, only up to
 * the first zero byte.
 */
export function shownText(argument: Uint8Array | undefined, bytesMax = 512): string {
  return startOf(argument, bytesMax).split('\0', 1)[0] ?? '';
}

/**
 * Returns a name or an option in upper case. Cuts it at 128 characters, which is longer than every
 * known word.
 */
export function word(argument: Uint8Array | undefined): string {
  // The rules of Unicode would turn `ß` into `SS`.
  return startOf(argument, 128).replace(/[a-z]+/g, (letters) => letters.toUpperCase());
}

/**
 * Parses a signed 64-bit integer as Redis does; undefined: it is none. Beyond 2^53 the result is
 * the nearest number.
 */
export function parseInteger(argument: Buffer | undefined): number | undefined {
  const text = startOf(argument, 32);
  if (!/^(0|-?[1-9]\d{0,18})$/.test(text)) return undefined;
  return BigInt.asIntN(64, BigInt(text)) === BigInt(text) ? Number(text) : undefined;
}

export function fits(arity: number, count: number): boolean {
  return arity >= 0 ? count === arity : count >= -arity;
}

export interface Container extends ServerCommand {
  /** All subcommands except HELP, which every container has. */
  readonly subcommands: readonly Subcommand[];
}

/** Makes a command whose second word selects a subcommand, for example CLIENT. */
export function container(name: string, subcommands: readonly Subcommand[]): Container {
  const byName = new Map(subcommands.map((one) => [one.name, one]));
  return {
    name,
    arity: -2,
    subcommands,
    run: (call) => {
      const chosen = word(call.arguments[1]);
      if (chosen === 'HELP' && call.arguments.length === 2) {
        writeHelp(call.reply, name, subcommands);
        return undefined;
      }
      const subcommand = byName.get(chosen);
      if (subcommand === undefined) {
        const shown = shownText(call.arguments[1], 128);
        call.reply.error(`ERR unknown subcommand '${shown}'. Try ${name} HELP.`);
        return undefined;
      }
      if (!fits(subcommand.arity, call.arguments.length)) {
        const full = `${name}|${subcommand.name}`.toLowerCase();
        call.reply.error(`ERR wrong number of arguments for '${full}' command`);
        return undefined;
      }
      return subcommand.run(call);
    },
  };
}

/** Writes the help text as Redis does: one simple string for each line. */
function writeHelp(reply: Reply, name: string, subcommands: readonly Subcommand[]): void {
  const lines = [`${name} <subcommand> [<arg> [value] [opt] ...]. Subcommands are:`];
  for (const subcommand of [...subcommands].sort((a, b) => (a.name < b.name ? -1 : 1))) {
    lines.push(`${subcommand.name}${subcommand.usage === '' ? '' : ` ${subcommand.usage}`}`);
    lines.push(...subcommand.help.map((line) => `    ${line}`));
  }
  lines.push('HELP', '    Print this help.');
  reply.array(lines.length);
  for (const line of lines) {
    reply.simple(line);
  }
}
