/** Compares random keys of a source with those of the cluster. */
import { randomInt } from 'node:crypto';
import { RdbError } from '../rdb-error.ts';
import type { RedisConnection } from '../redis/redis-connection.ts';
import { type Reply, ReplyError } from '../redis/reply-parser.ts';
import { nameOf } from './key-names.ts';
import { comparedLifetimeMs, databases, samplePositions, samplesPerDatabase } from './limits.ts';
import { decodeKey, parsePage, type SourceKey } from './source-keys.ts';

const sizeCommands = {
  string: 'STRLEN',
  list: 'LLEN',
  set: 'SCARD',
  hash: 'HLEN',
  'sorted set': 'ZCARD',
  stream: 'XLEN',
} as const;

/**
 * Returns how many keys were equal. Rejects with INVALID if one is different. The source must not change
 * meanwhile. Long collections only need the same number of elements.
 */
export async function compareSamples(
  source: RedisConnection,
  cluster: RedisConnection,
  isMissing: (name: string) => boolean = () => false,
): Promise<number> {
  const keyspace = String(await source.call('INFO', 'keyspace'));
  let compared = 0;
  for (const [, digits] of keyspace.matchAll(/^db(\d+):/gm)) {
    const database = Number(digits);
    if (database >= databases) continue;
    await Promise.all([source, cluster].map((server) => server.call('SELECT', database)));
    await Promise.all(
      (await pickKeys(source)).map(async (key) => {
        if (isMissing(nameOf(database, key))) return;
        if (await isEqual(key, { source, cluster, database })) compared++;
        else {
          throw new RdbError('INVALID', `the key "${key}" in database ${database} is different`);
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

async function isEqual(
  key: Buffer,
  {
    source,
    cluster,
    database,
  }: {
    readonly source: RedisConnection;
    readonly cluster: RedisConnection;
    readonly database: number;
  },
): Promise<boolean> {
  const [dumped, lifetimeMs] = await Promise.all([
    source.call('DUMP', key),
    source.call('PTTL', key),
  ]);
  const expected = await decodeKey({ database, key }, dumped, lifetimeMs);
  // The key has expired, or the cluster can't store it, which the report lists.
  const [part] = expected.parts;
  if (part === undefined) return true;
  // It can expire in the cluster before it is read there.
  if (Number(lifetimeMs) >= 0 && Number(lifetimeMs) < comparedLifetimeMs) return true;
  const ending = findEndingFields(expected);
  if (2 * ending.size === expected.parts.flatMap(({ elements }) => elements).length) return true;
  const found = await cluster.call('DUMP', key).catch((error: unknown) => {
    if (error instanceof ReplyError) return error;
    throw error;
  });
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
