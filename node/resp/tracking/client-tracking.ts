/** What CLIENT TRACKING has set for one client, and which of its commands read keys that it can cache. */
import { type CommandRow, canWrite } from '../../engine/command-table/command-row.ts';
import { serverLimits } from '../../runtime/limits.ts';
import { CommandReader } from '../any/command-reader.ts';
import { fits } from '../commands/command.ts';
import { isKey, keysOf } from '../commands/command-keys.ts';

/** Which keys the client caches. `broadcast`: perhaps all, so the node remembers none. */
export type TrackingMode = 'reads' | 'opt-in' | 'opt-out' | 'broadcast';

export interface TrackingOptions {
  readonly mode: TrackingMode;
  /** Only for the mode `broadcast`. One character for each byte. An empty one means all keys. */
  readonly prefixes: readonly string[];
  /** NOLOOP: no messages about the client's own writes. */
  readonly skipsOwnWrites: boolean;
  /** ID of the client that gets the messages; 0: the client itself. */
  readonly redirect: number;
}

/** The keys of a command. `many`: they are so many or so long that nobody lists them. */
export type ReadKeys = readonly string[] | 'many';

const nothing: readonly string[] = [];
/** Memory of a queued key in addition to its name. */
const queuedKeyBytes = 32;

export class ClientTracking {
  options: TrackingOptions;
  /** The client that gets the messages has gone. */
  isRedirectBroken = false;
  /** CLIENT CACHING was called: the opposite of the mode applies to the next command or transaction. */
  isCachingSet = false;
  /** How often the client was notified. */
  notifications = 0;
  /** Memory of the queued keys at the last call of `limitQueued`. */
  queuedBytes = 0;
  /** Keys of the commands that wait for EXEC. */
  #queued: ReadKeys | undefined;
  /** The state at the last call of `keepState`. */
  #kept: { readonly isCachingSet: boolean; readonly queued: ReadKeys | undefined } | undefined;

  constructor(options: TrackingOptions) {
    this.options = options;
  }

  get remembersReads(): boolean {
    return this.options.mode !== 'broadcast';
  }

  /** Call this before a series of `findReadKeys`. */
  keepState(): void {
    this.#kept = { isCachingSet: this.isCachingSet, queued: this.#queued };
  }

  /**
   * Returns to the state of the last `keepState`, because not all commands since then were executed. Then call
   * `findReadKeys` for those that were. The others are read again later.
   */
  restoreState(): void {
    this.isCachingSet = this.#kept?.isCachingSet ?? false;
    this.#queued = this.#kept?.queued;
  }

  /** Ends a series of `findReadKeys`. Forgets the queued keys if they need more than `bytesMax`. */
  limitQueued(bytesMax: number): void {
    const keys = typeof this.#queued === 'object' ? this.#queued : nothing;
    const bytes = keys.reduce((sum, { length }) => sum + length + queuedKeyBytes, 0);
    const hasRoom = bytes === 0 || bytes <= bytesMax;
    if (!hasRoom) this.#queued = 'many';
    this.queuedBytes = hasRoom ? bytes : 0;
    this.#kept = undefined;
  }

  /** Returns the keys that the client can cache after the command in the reader. Call it before the command runs. */
  findReadKeys(row: CommandRow, reader: CommandReader): ReadKeys {
    if (!fits(row.arity, reader.count)) {
      this.skipCommand(row);
      return nothing;
    }
    // CLIENT CACHING itself is no next command.
    if (row.name === 'CLIENT') return nothing;
    if (row.name === 'MULTI') {
      // A nested MULTI is refused, and the transaction continues.
      this.#queued ??= [];
      return nothing;
    }
    const isEnd = row.name === 'EXEC' || row.name === 'DISCARD' || row.name === 'RESET';
    const queued = this.#queued;
    if (queued !== undefined && !isEnd) {
      const more = this.#isCached ? keysRead(row, reader) : nothing;
      const isMany = more === 'many' || queued === 'many';
      this.#queued = isMany ? 'many' : limitKeys([...queued, ...more]);
      return nothing;
    }
    const keys = queued ?? (this.#isCached ? keysRead(row, reader) : nothing);
    this.#queued = undefined;
    this.isCachingSet = false;
    return row.name === 'DISCARD' ? nothing : keys;
  }

  /** A command was refused. It still ends the effect of CLIENT CACHING, and EXEC ends its transaction. */
  skipCommand(row?: CommandRow): void {
    if (row?.name === 'EXEC') this.#queued = undefined;
    if (this.#queued === undefined) this.isCachingSet = false;
  }

  get #isCached(): boolean {
    const { mode } = this.options;
    if (mode === 'opt-in') return this.isCachingSet;
    // The flag can remain from an earlier mode.
    return mode !== 'opt-out' || !this.isCachingSet;
  }
}

/** As in Redis, only commands that can't write count, and scripts with all their keys. */
function keysRead(row: CommandRow, reader: CommandReader): ReadKeys {
  return row.flags.includes('readonly') || row.group === 'scripting'
    ? listKeys(row, reader)
    : nothing;
}

/** Returns the keys that one whole command reads. Those of an inline command are not listed. */
export function listReadKeys(command: Uint8Array): ReadKeys {
  if (command.length === 0) return nothing;
  const reader = new CommandReader();
  if (!reader.read(command, 0, command.length)) return 'many';
  const row = reader.row();
  return row === undefined ? nothing : keysRead(row, reader);
}

/** Returns the keys that the command in the reader can change. */
export function findWrittenKeys(row: CommandRow, reader: CommandReader): ReadKeys {
  if (!canWrite(row) || !fits(row.arity, reader.count)) return nothing;
  // FLUSHALL and FLUSHDB
  return row.keys.length === 0 ? 'many' : listKeys(row, reader);
}

function listKeys(row: CommandRow, reader: CommandReader): ReadKeys {
  if (reader.count > serverLimits.trackedArgumentsMax) return 'many';
  return limitKeys(findKeys(row, reader));
}

function limitKeys(keys: readonly string[]): ReadKeys {
  const { hashedNameBytesMax, trackedArgumentsMax, trackedNamesBytesMax } = serverLimits;
  let bytes = 0;
  for (const { length } of keys) {
    if (length > hashedNameBytesMax) return 'many';
    bytes += length;
  }
  return keys.length > trackedArgumentsMax || bytes > trackedNamesBytesMax ? 'many' : keys;
}

function findKeys(row: CommandRow, reader: CommandReader): readonly string[] {
  const isSimple = row.keys.every((spec) => !spec.counted && spec.keyword === undefined);
  if (!isSimple) {
    const words = Array.from({ length: reader.count }, (_, index) => reader.argument(index));
    return keysOf(
      row,
      words.map((word) => Buffer.from(word)),
    ).map(({ key }) => textOf(key));
  }
  const keys: string[] = [];
  for (const spec of row.keys.filter(isKey)) {
    const last = spec.last < 0 ? reader.count + spec.last : spec.last;
    for (let index = spec.first; index <= last && index < reader.count; index += spec.step) {
      keys.push(textOf(reader.argument(index)));
    }
  }
  return keys;
}

const textOf = (key: Uint8Array): string =>
  Buffer.from(key.buffer, key.byteOffset, key.length).toString('latin1');
