/** Finds the commands of a chunk and their arguments, to decide where each command runs. */
import { crc16 } from '@r-db/proto/slots.ts';
import { firstStream, keysBehindStreams } from '../../engine/command-table/stream-keys.ts';
import { slotOfDatabase } from '../../engine/database-functions.ts';
import { engineLimits } from '../../engine/limits.ts';
import { type CommandRow, commands } from '../../engine/redis-commands.ts';

const star = 0x2a;
const dollar = 0x24;
const carriageReturn = 0x0d;
const lineFeed = 0x0a;
const openBrace = 0x7b;
const closeBrace = 0x7d;
const invalid = -1;
const incomplete = -2;
/** Longer numbers are never valid in a frame. */
const digitsMax = 10;
/** An empty argument, with its length and both line ends. */
const argumentBytesMin = 6;
const { argumentsMax, commandArgumentsMax } = engineLimits;
/** All their arguments are keys. MSET is missing, because clients rely on its single step. */
const commandsInSteps: ReadonlySet<string> = new Set(['DEL', 'UNLINK', 'EXISTS', 'TOUCH', 'MGET']);

/** How much of an incomplete command has been read. */
export interface CommandPart {
  /** Offset of the first incomplete argument, from the start of the command. */
  readonly offset: number;
  readonly index: number;
  readonly count: number;
}

/** Reads one command after the other. The fields describe the last one. */
export class CommandReader {
  /** Offset behind the command. */
  end = 0;
  /** Number of arguments, including the name. */
  count = 0;
  /**
   * After `read` has returned false: the length that the command has at least, if only its end is
   * missing. 0: it is no valid frame.
   */
  needed = 0;
  /** Where `readRest` can continue, if `needed` is above 0. Undefined: at the start. */
  part: CommandPart | undefined;
  /** Start and end of each argument. Of a command with too many arguments, only the first ones. */
  readonly bounds: number[] = [];
  #bytes: Uint8Array = new Uint8Array(0);
  #at = 0;
  #length = 0;

  /**
   * Reads the command at `start`. Returns false if it is not a whole frame: it is incomplete,
   * invalid, or an inline command.
   */
  read(bytes: Uint8Array, start: number, length: number): boolean {
    this.#bytes = bytes;
    this.#at = start;
    this.#length = length;
    this.needed = 0;
    const count = this.#readNumber(star);
    if (count <= 0) return this.#fail(start, count === incomplete ? length + 1 : 0);
    if (count > argumentsMax) return this.#fail(start, 0);
    return this.#readArguments(start, 0, count);
  }

  /** As `read`, for a command whose first part has been read. The arguments of that part are unknown afterwards. */
  readRest(bytes: Uint8Array, start: number, { offset, index, count }: CommandPart): boolean {
    this.#bytes = bytes;
    this.#at = start + offset;
    this.#length = bytes.length;
    return this.#readArguments(start, index, count);
  }

  #readArguments(start: number, first: number, count: number): boolean {
    const { bounds } = this;
    const length = this.#length;
    for (let index = first; index < count; index++) {
      const offset = this.#at - start;
      const argumentLength = this.#readNumber(dollar);
      const from = this.#at;
      if (argumentLength === invalid) return this.#fail(start, 0);
      const end = argumentLength === incomplete ? length + 1 : from + argumentLength + 2;
      // The later arguments count, too. Otherwise a slow client could have each byte read all earlier ones again.
      if (end > length) {
        const leastEnd = end + (count - 1 - index) * argumentBytesMin;
        return this.#fail(start, leastEnd, { offset, index, count });
      }
      this.#at = end;
      if (index >= commandArgumentsMax) continue;
      bounds[2 * index] = from;
      bounds[2 * index + 1] = from + argumentLength;
    }
    this.count = count;
    this.end = this.#at;
    return true;
  }

  /** `end`: where the command ends at least; 0: it is invalid. */
  #fail(start: number, end: number, part?: CommandPart): false {
    this.part = part;
    this.needed = Math.max(0, end - start);
    return false;
  }

  /** Returns `invalid` if there is no line with a number, and `incomplete` if its end is missing. */
  #readNumber(type: number): number {
    const bytes = this.#bytes;
    let at = this.#at;
    if (at >= this.#length) return incomplete;
    if (bytes[at] !== type) return invalid;
    const last = Math.min(this.#length, ++at + digitsMax);
    let value = 0;
    for (; at < last; at++) {
      const digit = (bytes[at] as number) - 0x30;
      if (digit < 0 || digit > 9) break;
      value = value * 10 + digit;
    }
    if (at >= this.#length) return incomplete;
    const first = this.#at + 1;
    // The engine refuses leading zeros and empty numbers, too.
    const isNumber = bytes[first] === 0x30 ? at === first + 1 : at > first;
    if (!isNumber || bytes[at] !== carriageReturn) return invalid;
    if (at + 1 >= this.#length) return incomplete;
    if (bytes[at + 1] !== lineFeed) return invalid;
    this.#at = at + 2;
    return value;
  }

  /**
   * Whether the engine refuses the command. An object for each argument could need hundreds of megabytes.
   * Commands for subscriptions can have more names, but `bounds` has only the first ones.
   */
  get hasTooManyArguments(): boolean {
    return (
      this.count > commandArgumentsMax && this.#namedRow()?.name.endsWith('SUBSCRIBE') !== true
    );
  }

  /** Returns the row of the command in the command table. Undefined: it is unknown, or has too many arguments. */
  row(): CommandRow | undefined {
    return this.hasTooManyArguments ? undefined : this.#namedRow();
  }

  #namedRow(): CommandRow | undefined {
    const [start = 0, end = 0] = this.bounds;
    return findCommand(this.#bytes, start, end);
  }

  /** Returns the row of a command with too many arguments if the port `any` runs it in several steps. */
  manyKeysRow(): CommandRow | undefined {
    if (!this.hasTooManyArguments) return undefined;
    const row = this.#namedRow();
    return commandsInSteps.has(row?.name ?? '') ? row : undefined;
  }

  /** Returns a view of an argument. */
  argument(index: number): Uint8Array {
    return this.#bytes.subarray(this.bounds[2 * index], this.bounds[2 * index + 1]);
  }

  /** Whether this is a command like EVAL, for which the number of keys can be 0. */
  isScript({ group, routingKey }: CommandRow): boolean {
    return group === 'scripting' && routingKey > 0;
  }

  /** Returns the position of the key that decides where the command runs; 0: it has no key. */
  keyPosition(row: CommandRow): number {
    const { routingKey } = row;
    if (routingKey === keysBehindStreams) {
      return firstStream(this.count, (index) => this.argument(index));
    }
    // A subcommand without a key, such as OBJECT HELP.
    if (this.count <= routingKey) return 0;
    // The node of the client has its subscriptions.
    if (row.group === 'pubsub' && row.runs === 'server') return 0;
    return this.isScript(row) && !(this.#readCount(routingKey - 1) > 0) ? 0 : routingKey;
  }

  #readCount(index: number): number {
    return Number(Buffer.from(this.argument(index).slice(0, 12)).toString('latin1'));
  }

  /**
   * Returns the slot that decides where the command runs in a database. Undefined: it has no key. All
   * scripts of another database than 0 run where its keys are.
   */
  routingSlot(row: CommandRow, database: number): number | undefined {
    const key = this.keyPosition(row);
    if (key === 0 && (database === 0 || !this.isScript(row))) return undefined;
    // Channels don't belong to a database.
    return this.slotOf(key, row.group === 'pubsub' ? 0 : database);
  }

  /** Returns the slot of the key at an argument. */
  slotOf(index: number, database: number): number {
    if (database !== 0) return slotOfDatabase(database);
    return slotOfKey(this.#bytes, this.bounds[2 * index] ?? 0, this.bounds[2 * index + 1] ?? 0);
  }
}

/** As `keyToSlot`, for a key inside of other bytes. */
function slotOfKey(bytes: Uint8Array, start: number, end: number): number {
  for (let open = start; open < end; open++) {
    if (bytes[open] !== openBrace) continue;
    for (let close = open + 1; close < end; close++) {
      if (bytes[close] !== closeBrace) continue;
      return close === open + 1
        ? crc16(bytes, start, end) & 16383
        : crc16(bytes, open + 1, close) & 16383;
    }
    break;
  }
  return crc16(bytes, start, end) & 16383;
}

const rows = new Map<number, CommandRow[]>();
for (const row of commands) {
  const name = Buffer.from(row.name);
  const key = hashName(name, 0, name.length);
  rows.set(key, [...(rows.get(key) ?? []), row]);
}

function findCommand(bytes: Uint8Array, start: number, end: number): CommandRow | undefined {
  const candidates = rows.get(hashName(bytes, start, end));
  return candidates?.find(({ name }) => isName(name, bytes, start, end));
}

/** Upper and lower case letters have the same hash. */
function hashName(bytes: Uint8Array, start: number, end: number): number {
  let hash = end - start;
  for (let at = start; at < end; at++) hash = (hash * 31 + ((bytes[at] as number) | 32)) | 0;
  return hash;
}

function isName(name: string, bytes: Uint8Array, start: number, end: number): boolean {
  if (name.length !== end - start) return false;
  for (let index = 0; index < name.length; index++) {
    const byte = bytes[start + index] as number;
    const upper = byte >= 0x61 && byte <= 0x7a ? byte - 32 : byte;
    if (upper !== name.charCodeAt(index)) return false;
  }
  return true;
}
