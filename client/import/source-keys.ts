/** Reads single keys of a live source. */
import { setTimeout as wait } from 'node:timers/promises';
import { RdbError } from '../rdb-error.ts';
import type { Words } from '../redis/command-buffer.ts';
import type { RedisConnection } from '../redis/redis-connection.ts';
import { type Reply, ReplyError } from '../redis/reply-parser.ts';
import { ByteReader, FormatError } from './byte-reader.ts';
import { busyMsMax, expireAtMsMax, offsetPollMs } from './limits.ts';
import type { KeyPart } from './rdb-file.ts';
import { readValue } from './rdb-values.ts';

/** A key of the source at one moment. */
export interface SourceKey {
  readonly key: Buffer;
  /** Empty if the key doesn't exist. */
  readonly parts: readonly KeyPart[];
  /** Why r_db can't store the value. */
  readonly refused: string | undefined;
  /** The value has an unknown type, or is damaged. */
  readonly isUnreadable?: true;
}

/** Version and checksum behind a value. */
const footerBytes = 10;
const valkeyVersion = 80;

/** Returns the time of the expiry for a reply of PTTL. -2 means that the key has ended since it was read. */
export function expiryOf(lifetimeMs: Reply, readAtMs = Date.now()): bigint | undefined {
  if (lifetimeMs === -1) return undefined;
  const expireAtMs = BigInt(readAtMs) + BigInt(lifetimeMs as number | bigint);
  // The sum is too late by the time that the reply took.
  return expireAtMs < expireAtMsMax ? expireAtMs : expireAtMsMax;
}

/** Decodes the reply of DUMP. `lifetimeMs`: the reply of PTTL, at `readAtMs` or now. */
export async function decodeKey(
  { database, key, readAtMs }: Pick<KeyPart, 'database' | 'key'> & { readonly readAtMs?: number },
  dumped: Reply,
  lifetimeMs: Reply,
): Promise<SourceKey> {
  if (!Buffer.isBuffer(dumped)) return { key, parts: [], refused: undefined };
  const expireAtMs = expiryOf(lifetimeMs, readAtMs);
  const version = dumped.readUInt16LE(dumped.length - footerBytes);
  const value = dumped.subarray(1, dumped.length - footerBytes);
  const parts: KeyPart[] = [];
  const refused = await readValue(
    new ByteReader(
      (async function* () {
        yield value;
      })(),
    ),
    { rdbType: dumped[0] ?? 0, isValkey: version >= valkeyVersion },
    (part) => void parts.push({ ...part, database, key, expireAtMs }),
  ).catch((error: unknown) => {
    if (error instanceof FormatError) return error;
    throw error;
  });
  if (refused instanceof FormatError) {
    return { key, parts: [], refused: refused.message, isUnreadable: true };
  }
  return { key, parts: refused === undefined ? parts : [], refused: refused?.reason };
}

/** Reads a key, and returns the position in the replication stream that belongs to this moment. */
export async function readKeyAndOffset(
  source: Pick<RedisConnection, 'callWords'>,
  database: number,
  key: Buffer,
): Promise<SourceKey & { readonly offset: number }> {
  const commands: Words[] = [
    ['SELECT', database],
    ['DUMP', key],
    ['PTTL', key],
    ['INFO', 'replication'],
  ];
  const results = await retryWhileBusy(() =>
    Promise.all([['MULTI'], ...commands, ['EXEC']].map((words) => source.callWords(words))),
  );
  const replies = requireList(results.at(-1), 'EXEC');
  const error = replies.find((reply) => reply instanceof ReplyError);
  if (error !== undefined) {
    throw new RdbError('INVALID', `the source can't send its keys: ${error.message}`);
  }
  const [, dumped = null, lifetimeMs = -1, information] = replies;
  const offset = offsetIn(information);
  return { ...(await decodeKey({ database, key }, dumped, lifetimeMs)), offset };
}

/**
 * Returns the position behind the last command of the source, from the reply of `INFO replication`. Throws
 * RdbError if there is none, or if the source is a replica now.
 */
export function offsetIn(information: Reply | undefined): number {
  requireMaster(information);
  const offset = propertyIn(information, 'master_repl_offset');
  if (offset !== undefined) return Number(offset);
  throw new RdbError('INVALID', "the source doesn't show its position in INFO replication");
}

/** Throws RdbError if the reply of `INFO replication` is from a replica. A pause there stops no writes. */
export function requireMaster(information: Reply | undefined): void {
  if (propertyIn(information, 'role') !== 'slave') return;
  const [host, port] = ['master_host', 'master_port'].map((name) => propertyIn(information, name));
  throw new RdbError(
    'INVALID',
    `the source is a replica of ${host}:${port}: import from that server, because only it can pause writes`,
  );
}

export const propertyIn = (information: Reply | undefined, name: string): string | undefined =>
  new RegExp(`^${name}:(.*?)\\r?$`, 'm').exec(String(information))?.[1];

/** Returns the keys of a command. Rejects with ReplyError if it has none. */
export async function keysOf(
  source: Pick<RedisConnection, 'callWords'>,
  words: readonly Buffer[],
): Promise<readonly Buffer[]> {
  const reply = await retryWhileBusy(() => source.callWords(['COMMAND', 'GETKEYS', ...words]));
  return requireList(reply, 'COMMAND') as Buffer[];
}

/** Repeats a question while the source runs a long script. The end of its connection ends that. */
export async function retryWhileBusy<T>(ask: () => Promise<T>): Promise<T> {
  const untilMs = Date.now() + busyMsMax;
  for (;;) {
    try {
      return await ask();
    } catch (error) {
      const isBusy = error instanceof ReplyError && /^(EXECABORT .*)?BUSY\b/.test(error.message);
      if (!isBusy || Date.now() > untilMs) throw error;
      await wait(offsetPollMs);
    }
  }
}

/** Returns the next cursor and the keys from a reply of SCAN. */
export function parsePage(reply: Reply): {
  readonly next: string;
  readonly keys: readonly Buffer[];
} {
  const [next, keys] = requireList(reply, 'SCAN');
  return { next: String(next), keys: requireList(keys, 'SCAN') as Buffer[] };
}

/** Throws RdbError if the reply to the command is no list. */
export function requireList(reply: Reply | undefined, command: string): readonly Reply[] {
  if (Array.isArray(reply)) return reply;
  throw new RdbError('INVALID', `the source answers ${command} without a list, unlike Redis`);
}
