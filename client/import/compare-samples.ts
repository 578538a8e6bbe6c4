/** Compares random keys of a source with those of the cluster. */
import { randomInt } from 'node:crypto';
import { RdbError } from '../rdb-error.ts';
import type { RedisConnection } from '../redis/redis-connection.ts';
import { type Reply, ReplyError } from '../redis/reply-parser.ts';
import { DatabaseMap } from './database-map.ts';
import { nameOf } from './key-names.ts';
import {
  comparedBytesMax,
  comparedElementsMax,
  comparedLifetimeMs,
  databases,
  samplePositions,
  samplesPerDatabase,
} from './limits.ts';
import { decodeKey, parsePage, type SourceKey } from './source-keys.ts';

const sizeCommands = {
  string: 'STRLEN',
  list: 'LLEN',
  set: 'SCARD',
  hash: 'HLEN',
  'sorted set': 'ZCARD',
  stream: 'XLEN',
} as const;

interface SampleOptions {
  readonly databaseMap?: DatabaseMap;
  /** Whether the cluster can lack the key with this name. */
  readonly isMissing?: (name: string) => boolean;
}

/**
 * Returns how many keys were equal. Rejects with INVALID if one is different. The source must not change
 * meanwhile. Long values only need the same length, because their content would prolong the pause.
 */
export async function compareSamples(
  source: RedisConnection,
  cluster: RedisConnection,
  { databaseMap = new DatabaseMap(), isMissing = () => false }: SampleOptions = {},
): Promise<number> {
  const keyspace = String(await source.call('INFO', 'keyspace'));
  let compared = 0;
  for (const [line, digits] of keyspace.matchAll(/^db(\d+):.*/gm)) {
    const sourceDatabase = Number(digits);
    const database = databaseMap.toCluster(sourceDatabase);
    if (database >= databases) continue;
    const hasExpiringFields = /(subexpiry|volatile_items)=[1-9]/.test(line);
    await Promise.all([source.call('SELECT', sourceDatabase), cluster.call('SELECT', database)]);
    await Promise.all(
      (await pickKeys(source)).map(async (key) => {
        if (isMissing(nameOf(database, key))) return;
        const result = await isEqual(key, { source, cluster, database, hasExpiringFields });
        if (result === true) compared++;
        if (result === false) {
          const place = databaseMap.describe(database);
          throw new RdbError('INVALID', `the key "${key}" in ${place} is different`);
        }
      }),
    );
  }
  return compared;
}

/** During a pause, RANDOMKEY never ends in many versions of Redis if all keys of the database have expired. */
async function pickKeys(source: RedisConnection): Promise<readonly Buffer[]> {
  const pages = Array.from({ length: samplePositions }, () =>
    source.call('SCAN', randomInt(2 ** 32), 'COUNT', samplesPerDatabase / samplePositions),
  );
  // This page has all keys of a small database.
  pages.push(source.call('SCAN', 0, 'COUNT', samplesPerDatabase));
  const keys = (await Promise.all(pages)).flatMap((page) => parsePage(page).keys);
  const distinct = new Map(keys.map((key) => [key.toString('latin1'), key]));
  return [...distinct.values()].slice(0, samplesPerDatabase);
}

interface Comparison {
  readonly source: RedisConnection;
  readonly cluster: RedisConnection;
  readonly database: number;
  /** Some hash of this database has a field with an expiry. */
  readonly hasExpiringFields: boolean;
}

async function isEqual(key: Buffer, comparison: Comparison): Promise<boolean | 'skipped'> {
  const { source, cluster, hasExpiringFields } = comparison;
  const long = await measureLongValue(source, key);
  const lifetimeMs = await source.call('PTTL', key);
  // It can expire in the cluster before it is read there.
  if (lifetimeMs !== -1 && Number(lifetimeMs) < comparedLifetimeMs) return 'skipped';
  if (long === undefined) return await hasEqualContent(key, lifetimeMs, comparison);
  const size = Number(await cluster.call(long.command, key).catch(returnRefusal));
  const canShrink = long.command === sizeCommands.hash && hasExpiringFields;
  // Only the content shows whether all fields have expired.
  if (canShrink && size === 0) return await hasEqualContent(key, lifetimeMs, comparison);
  const isPermanent = (await cluster.call('PTTL', key)) === -1;
  if (isPermanent !== (lifetimeMs === -1)) return false;
  return canShrink ? size <= long.size : size === long.size;
}

/** Returns the size of a long value and the command for it. Undefined: the value is short, or has another type. */
async function measureLongValue(source: RedisConnection, key: Buffer) {
  const type = String(await source.call('TYPE', key)).replace('zset', 'sorted set');
  if (!Object.hasOwn(sizeCommands, type)) return undefined;
  const command = sizeCommands[type as keyof typeof sizeCommands];
  const size = Number(await source.call(command, key));
  // Some servers refuse MEMORY. Then only the size decides.
  const isLong =
    size > (type === 'string' ? comparedBytesMax : comparedElementsMax) ||
    Number(await source.call('MEMORY', 'USAGE', key).catch(returnRefusal)) > comparedBytesMax;
  return isLong ? { command, size } : undefined;
}

function returnRefusal(error: unknown): ReplyError {
  if (error instanceof ReplyError) return error;
  throw error;
}

async function hasEqualContent(
  key: Buffer,
  lifetimeMs: Reply,
  { source, cluster, database }: Comparison,
): Promise<boolean | 'skipped'> {
  const dumped = await source.call('DUMP', key);
  const expected = await decodeKey({ database, key }, dumped, lifetimeMs);
  if (expected.isUnreadable) return false;
  // The key has expired, or the cluster can't store it, which the report lists.
  const [part] = expected.parts;
  if (part === undefined) return 'skipped';
  const ending = findEndingFields(expected);
  const { length } = expected.parts.flatMap(({ elements }) => elements);
  if (ending.size > 0 && 2 * ending.size === length) return 'skipped';
  const found = await cluster.call('DUMP', key).catch(returnRefusal);
  if (part.type === 'stream' || found instanceof ReplyError) {
    return await hasEqualSize(key, sizeCommands[part.type], {
      source,
      cluster,
      tolerance: ending.size,
    });
  }
  const copy = await decodeKey({ database, key }, found, await cluster.call('PTTL', key));
  const isExpiring = (one: SourceKey): boolean => one.parts[0]?.expireAtMs !== undefined;
  return (
    isExpiring(copy) === isExpiring(expected) &&
    contentOf(copy, ending) === contentOf(expected, ending)
  );
}

/** Returns the fields of a hash that expire soon or have expired. A paused source doesn't remove them. */
function findEndingFields({ parts }: SourceKey): ReadonlySet<string | undefined> {
  const untilMs = Date.now() + comparedLifetimeMs;
  return new Set(
    parts.flatMap(({ elements, fieldExpiries = [] }) =>
      [...fieldExpiries]
        .filter(([, expireAtMs]) => expireAtMs < untilMs)
        .map(([index]) => elements[index]?.toString('latin1')),
    ),
  );
}

async function hasEqualSize(
  key: Buffer,
  command: string,
  {
    source,
    cluster,
    tolerance,
  }: {
    readonly source: RedisConnection;
    readonly cluster: RedisConnection;
    readonly tolerance: number;
  },
): Promise<boolean> {
  const sizes: Reply[] = await Promise.all([source, cluster].map((one) => one.call(command, key)));
  return Math.abs(Number(sizes[0]) - Number(sizes[1])) <= tolerance;
}

/** Returns a text that is equal for equal values, whatever the order of their elements is. */
function contentOf({ parts }: SourceKey, ignoredFields: ReadonlySet<string | undefined>): string {
  const type = parts[0]?.type;
  const texts = parts.flatMap(({ elements }) => elements.map((one) => one.toString('latin1')));
  if (type === 'set') texts.sort();
  if (type !== 'hash' && type !== 'sorted set') return JSON.stringify([type, texts]);
  const pairs: [string, string | number][] = [];
  for (let index = 0; index + 1 < texts.length; index += 2) {
    const [name = '', value = ''] = texts.slice(index, index + 2);
    if (ignoredFields.has(name)) continue;
    pairs.push([name, type === 'hash' ? value : Number(value.replace('inf', 'Infinity'))]);
  }
  return JSON.stringify([type, pairs.sort(([a], [b]) => (a < b ? -1 : 1))]);
}
