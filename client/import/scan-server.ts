/** Copies the keys of a server that accepts no replicas, as many hosted services do. */
import type { SlotRange } from '@r-db/proto/slots.ts';
import type { Words } from '../redis/command-buffer.ts';
import type { RedisAddress, RedisConnection } from '../redis/redis-connection.ts';
import { type Reply, ReplyError } from '../redis/reply-parser.ts';
import { connectSource } from './connect-source.ts';
import type { FollowOptions } from './follow-server.ts';
import { wrongDatabase } from './import-report.ts';
import { commandsOf } from './key-commands.ts';
import { nameOf } from './key-names.ts';
import { databases, scannedKeys } from './limits.ts';
import { requireOwnSlots } from './own-slots.ts';
import { functionLibrary } from './rdb-file.ts';
import { decodeKey, expiryOf, parsePage, type SourceKey } from './source-keys.ts';

/** Resolves when the cluster has all keys. Changes during the copy can be missing. `slots`: those of a master in a cluster. */
export async function scanServer(
  address: RedisAddress & { readonly slots?: readonly SlotRange[] },
  options: FollowOptions,
): Promise<void> {
  const { writer, report, databaseMap } = options;
  await using source = await connectSource(address, options);
  const progress = report.addSource(source.name);
  progress.warning = 'it accepts no replicas, so writes during the copy can be missing';
  // Both commands travel together, so the answers belong to the same moment.
  const readWithSlots = async (...words: Words): Promise<Reply> => {
    const [reply] = await Promise.all([
      source.callWords(words),
      requireOwnSlots(source, address.slots),
    ]);
    return reply;
  };
  const keyspace = String(await readWithSlots('INFO', 'keyspace'));
  for (const [, digits] of keyspace.matchAll(/^db(\d+):/gm)) {
    const sourceDatabase = Number(digits);
    const database = databaseMap.toCluster(sourceDatabase);
    await source.call('SELECT', sourceDatabase);
    let cursor = '0';
    do {
      options.signal.throwIfAborted();
      const page = await readWithSlots('SCAN', cursor, 'COUNT', scannedKeys);
      const { next, keys } = parsePage(page);
      cursor = next;
      const found = await Promise.all(keys.map((key) => readKey(source, { database, key })));
      for (const decode of found) await writeKey(options, database, await decode());
    } while (cursor !== '0');
  }
  const libraries = await countLibraries(source);
  for (let left = libraries; left > 0; left--) report.addProblem(functionLibrary);
  await writer.settle();
  progress.phase = 'done';
}

/** Returns 0 if the server has no functions, as before Redis 7, or refuses to list them. */
async function countLibraries(source: RedisConnection): Promise<number> {
  try {
    const libraries = await source.call('FUNCTION', 'LIST');
    return Array.isArray(libraries) ? libraries.length : 0;
  } catch (error) {
    if (!(error instanceof ReplyError)) throw error;
    return 0;
  }
}

type Place = Parameters<typeof decodeKey>[0];

/**
 * Returns a function that decodes the key later, because a decoded page can need gigabytes. A server without `DUMP`, such as
 * version 0.1 of r_db, can only send its strings.
 */
async function readKey(
  source: RedisConnection,
  place: Place,
): Promise<() => SourceKey | Promise<SourceKey>> {
  const { key } = place;
  const read = (command: string) =>
    Promise.all([source.call(command, key), source.call('PTTL', key)]);
  try {
    const [dumped, lifetimeMs] = await read('DUMP');
    const readAtMs = Date.now();
    return () => decodeKey({ ...place, readAtMs }, dumped, lifetimeMs);
  } catch (error) {
    if (!isReply(error, 'ERR unknown command')) throw error;
  }
  try {
    const [value, lifetimeMs] = await read('GET');
    if (!Buffer.isBuffer(value)) return () => ({ key, parts: [], refused: undefined });
    const string = { type: 'string', elements: [value], expireAtMs: expiryOf(lifetimeMs) } as const;
    return () => ({ key, parts: [{ ...place, ...string }], refused: undefined });
  } catch (error) {
    if (!isReply(error, 'WRONGTYPE')) throw error;
    return () => ({
      key,
      parts: [],
      refused: 'the source lacks DUMP, so only strings can be copied',
    });
  }
}

const isReply = (error: unknown, start: string): boolean =>
  error instanceof ReplyError && error.message.startsWith(start);

async function writeKey(
  { writer, report }: FollowOptions,
  database: number,
  { key, parts, refused }: SourceKey,
): Promise<void> {
  const reason = database < databases ? refused : wrongDatabase;
  if (reason !== undefined) {
    report.addMissingKey(nameOf(database, key), reason);
    return await writer.removeKey(database, key);
  }
  if (parts.length === 0) return;
  // SCAN can return a key twice.
  const commands = parts.flatMap((part, index) => commandsOf(part, index === 0));
  await writer.write(database, key, commands);
  report.keys++;
}
