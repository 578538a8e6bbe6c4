import { Glob } from '../../engine/glob.ts';
import { engineLimits } from '../../engine/limits.ts';
import { cellOfCursor, cursorOfCell } from '../../engine/scan-cursor.ts';
import type { CellRange } from '../../engine/shard-functions.ts';
import type { ScanOptions, ScanResult } from '../../engine/shard-scanner.ts';
import type { ValueType } from '../../engine/value-types.ts';
import { serverLimits } from '../../runtime/limits.ts';
import { matchingEntries } from '../../runtime/scan-match.ts';
import type { Services } from '../resp-context.ts';
import {
  type Call,
  coveredShards,
  coverSplits,
  parseInteger,
  type ServerCommand,
  shownText,
  watchShardMoves,
  word,
} from './command.ts';

/**
 * A cursor of the engine has 62 bits. Clients get the leading 53, because node-redis 4 keeps them in
 * a double. So a page begins a little early, and very rarely repeats a key. Redis allows this, too.
 */
const hiddenCursorBits = 9n;

/**
 * The cells of a shard that this node leads. Cells are scanned in order. So a cursor stays valid when
 * shards move or split, and also on another node that leads the same cells later.
 */
interface LedRange extends CellRange {
  readonly shard: number;
}

interface Options {
  readonly match: Glob | undefined;
  readonly type: ValueType | undefined;
  readonly count: number;
}

/** What a client scans. */
interface Scanned extends Services {
  readonly database: number;
  isGone(): boolean;
}

export const scan: ServerCommand = {
  name: 'SCAN',
  arity: -2,
  run: async (call) => {
    const { arguments: given, reply } = call;
    const cursor = parseCursor(given[1]);
    if (cursor === undefined) {
      return reply.error('ERR invalid cursor');
    }
    const options = parseOptions(given.slice(2));
    if ('error' in options) {
      return reply.error(options.error);
    }
    const found = await collectPage(call, cursor, options);
    if (found === undefined) {
      return reply.error('TRYAGAIN The shard that the cursor is in is busy, try again later');
    }
    reply.array(2);
    reply.bulk(String(found.cursor >> hiddenCursorBits));
    return reply.bulks(found.keys);
  },
};

interface Page {
  readonly cursor: bigint;
  readonly keys: readonly Uint8Array[];
}

/** Like `collect`, within the memory that the SCANs of a thread share. */
async function collectPage(
  call: Call,
  cursor: bigint,
  options: Options,
): Promise<Page | undefined> {
  const { connection, services } = call;
  const { fullScans, slowScans } = services.reads;
  const isGone = () => connection.isClosed;
  const { database } = connection.client;
  // A page can have any length, so a SCAN need not wait for the memory of others.
  if (fullScans.size < serverLimits.fullScansMax) fullScans.add(call);
  const bytesMax = fullScans.has(call) ? serverLimits.scanBytesMax : serverLimits.shortScanBytes;
  const collectShards = (keepsLongKeys: boolean) =>
    coverSplits(call, () => {
      const ranges = coveredShards(call)
        .map((shard) => ({ shard, ...services.engine.cellsOf(shard) }))
        .sort((a, b) => a.first - b.first);
      const endCursor = endCursorOf(call, ranges);
      return collect(
        { ...services, isGone, database },
        { cursor, ranges, endCursor, options, bytesMax, keepsLongKeys },
      );
    });
  const hasShardMoved = watchShardMoves(call);
  const collectLater = async () => (hasShardMoved() ? undefined : collectShards(true));
  let page = await collectShards(fullScans.has(call));
  fullScans.delete(call);
  while (page === 'long-keys') page = await slowScans.run(collectLater, isGone);
  return page;
}

interface Scan {
  readonly cursor: bigint;
  readonly ranges: readonly LedRange[];
  /** The cursor that the client gets behind the last range. */
  readonly endCursor: bigint;
  readonly options: Options;
  /** The page ends when its keys have this length. */
  readonly bytesMax: number;
  /** Whether it can keep keys of more than `shortScanBytes` while their match takes several turns. */
  readonly keepsLongKeys: boolean;
}

/** A scan of a single shard continues with the next one, which another node can lead. */
function endCursorOf({ connection }: Call, ranges: readonly LedRange[]): bigint {
  // Another database than 0 is in a single shard.
  if (connection.client.database !== 0) return 0n;
  const end = ranges.at(-1)?.end ?? engineLimits.cellCount;
  const isWhole = connection.onlyShard === undefined || end === engineLimits.cellCount;
  return isWhole ? 0n : cursorOfCell(end);
}

/**
 * Returns keys from the cursor on; undefined: a shard could not be read within the time that a
 * command may wait, or the client has gone. `long-keys`: it needs `keepsLongKeys`.
 */
async function collect(
  services: Scanned,
  { cursor: from, ranges, endCursor, options, bytesMax, keepsLongKeys }: Scan,
): Promise<Page | 'long-keys' | undefined> {
  const { engine, clock, database, time } = services;
  const deadlineMs = clock.monotonicMs() + services.settings().promiseMilliseconds;
  const keys: Uint8Array[] = [];
  let left = options.count;
  let turns: number = serverLimits.scanTurnsMax;
  let bytes = 0;
  let cursor = from;
  let index = indexOfRange(ranges, cursor);
  // A client that gets its own cursor back would never finish.
  const hasAdvanced = () => cursor >> hiddenCursorBits > from >> hiddenCursorBits;
  for (let range = ranges[index]; range !== undefined; range = ranges[index]) {
    if (services.isGone()) return undefined;
    const { shard, first, end } = range;
    const isLed = engine.serving(shard).role === 'leader';
    if (isLed && cursor <= cursorOfCell(first) && engine.shardStatistics(shard).keys === 0) {
      cursor = cursorOfCell(end);
      index++;
      continue;
    }
    const scanOptions: ScanOptions = {
      keysMax: Math.max(1, Math.min(left, serverLimits.scanKeysSlice)),
      bytesMax,
      withValues: false,
      database,
      ...(options.match === undefined ? {} : { match: options.match }),
      ...(options.type === undefined ? {} : { type: options.type }),
    };
    const part = engine.scan(shard, cursor, scanOptions, clock.nowMs(), clock.monotonicMs());
    if (part.status === 'not-leader') return undefined;
    if (part.status === 'park') {
      if (keys.length > 0 && hasAdvanced()) {
        return { cursor, keys };
      }
      const waitMs = deadlineMs - clock.monotonicMs();
      if (waitMs <= 0) {
        return undefined;
      }
      await engine.waitForShard(shard, Math.ceil(waitMs));
      continue;
    }
    if (!keepsLongKeys && hasLongUndecidedKeys(part)) return 'long-keys';
    for (const { key } of await matchingEntries(part.entries, options.match, services)) {
      keys.push(key);
      bytes += key.length;
    }
    // The COUNT of Redis limits the examined keys, not the matching ones.
    left -= Math.max(1, part.looked);
    const isAtEnd = part.cursor === 0n;
    cursor = isAtEnd ? cursorOfCell(end) : part.cursor;
    if (isAtEnd) index++;
    const isFull = left <= 0 || turns <= 0 || bytes >= bytesMax;
    if (isFull && hasAdvanced()) {
      return { cursor: index === ranges.length ? endCursor : cursor, keys };
    }
    if (time.isOver) {
      turns--;
      await time.nextTurn();
    }
  }
  return { cursor: endCursor, keys };
}

/** The engine exceeds the length of a short page if a single key, or a group of keys, is longer. */
function hasLongUndecidedKeys({ entries }: ScanResult): boolean {
  const bytes = entries.reduce((sum, { key }) => sum + key.length, 0);
  return bytes > serverLimits.shortScanBytes && entries.some(({ undecided }) => undecided);
}

/** Returns the index of the range that contains a cursor, or else of the next one. */
function indexOfRange(ranges: readonly LedRange[], cursor: bigint): number {
  const cell = cellOfCursor(cursor);
  const index = ranges.findIndex(({ end }) => end > cell);
  return index < 0 ? ranges.length : index;
}

/**
 * Returns the engine's cursor for that of a client. Redis parses it with strtoull, which accepts leading
 * spaces and a sign. A negative 64-bit integer is an error, but other negative numbers wrap around.
 */
export function parseCursor(argument: Buffer | undefined): bigint | undefined {
  const text = shownText(argument);
  const [, sign, digits] = /^[\t-\r ]*([+-]?)(\d{1,32})$/.exec(text) ?? [];
  if (digits === undefined || (parseInteger(argument) ?? 0) < 0) {
    return undefined;
  }
  const magnitude = BigInt(digits);
  if (magnitude >= 1n << 64n) return undefined;
  return BigInt.asUintN(64, sign === '-' ? -magnitude : magnitude) << hiddenCursorBits;
}

/** The types of Redis. */
const types: ReadonlyMap<string, ValueType> = new Map([
  ['string', 'string'],
  ['list', 'list'],
  ['set', 'set'],
  ['zset', 'zset'],
  ['hash', 'hash'],
  ['stream', 'stream'],
]);

function parseOptions(given: readonly Buffer[]): Options | { readonly error: string } {
  let match: Glob | undefined;
  let count = 10;
  let type: ValueType | undefined;
  for (let index = 0; index < given.length; index += 2) {
    const option = word(given[index]);
    const value = given[index + 1];
    if (value === undefined) {
      return { error: 'ERR syntax error' };
    }
    if (option === 'COUNT') {
      const wanted = parseInteger(value);
      if (wanted === undefined) {
        return { error: 'ERR value is not an integer or out of range' };
      }
      if (wanted < 1) {
        return { error: 'ERR syntax error' };
      }
      count = Math.min(wanted, serverLimits.scanKeysMax);
    } else if (option === 'MATCH') {
      if (value.length > serverLimits.patternBytesMax) {
        return { error: `ERR a pattern may have at most ${serverLimits.patternBytesMax} bytes` };
      }
      match = value.toString('latin1') === '*' ? undefined : new Glob(value);
    } else if (option === 'TYPE') {
      const name = word(value).toLowerCase();
      if (!types.has(name)) {
        return { error: `ERR unknown type name '${shownText(value)}'` };
      }
      type = types.get(name);
    } else {
      return { error: 'ERR syntax error' };
    }
  }
  return { match, type, count };
}
