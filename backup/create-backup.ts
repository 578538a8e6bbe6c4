/** Writes the data of a running cluster into a store. */
import { createHash } from 'node:crypto';
import { Readable } from 'node:stream';
import { pipeline } from 'node:stream/promises';
import { createZstdCompress } from 'node:zlib';
import type { Client } from '@r-db/client/rdb-client.ts';
import { RdbError } from '@r-db/client/rdb-error.ts';
import { delay } from '@r-db/client/retry-delay.ts';
import type { ReadShardResponse, ShardFormat } from '@r-db/proto/generated/rdb/v1/backup.ts';
import { slotCount } from '@r-db/proto/limits.ts';
import { type BackupStore, MissingObjectError } from './backup-store.ts';
import { encrypt } from './encrypt.ts';
import { BackupError } from './errors.ts';
import { attemptsMax, discardMs, retryMs, shardsAtOnce, turnMsMax } from './limits.ts';
import {
  fileOfShard,
  type Manifest,
  nameOfBackup,
  type ShardObject,
  writeManifest,
} from './manifest.ts';
import { deleteIncompleteBackup } from './retention.ts';
import { encodeShard } from './shard-file.ts';

export interface BackupOptions {
  readonly client: Pick<Client, 'topology' | 'readShard'>;
  readonly store: BackupStore;
  /** Encrypts the files. Undefined: they are not encrypted. */
  readonly key?: Buffer | undefined;
  readonly signal: AbortSignal;
  /** Called after each shard. */
  readonly onProgress?: (done: number, of: number) => void;
  /** Called when a shard must be read again. A repeated refusal is reported once. */
  readonly onRetry?: (shard: number, reason: string) => void;
}

export interface CreatedBackup {
  readonly name: string;
  readonly manifest: Manifest;
}

/** Returns the name of the backup. Throws BackupError or RdbError if it could not be completed. */
export async function createBackup(options: BackupOptions): Promise<CreatedBackup> {
  const { store } = options;
  let start: BackupStart | undefined;
  try {
    start = await reserveName(options);
    return await writeBackup(options, start);
  } catch (error) {
    if (start !== undefined) await discardBackup(options, start.name);
    if (!(error instanceof Error && 'syscall' in error)) throw error;
    throw new BackupError(`can't write to ${store.name}: ${error.message}`);
  }
}

/** The next attempt can need the room. If the store still fails, a later backup deletes the files. */
async function discardBackup({ store, signal }: BackupOptions, backup: string): Promise<void> {
  const ended = new AbortController();
  const deleting = deleteIncompleteBackup(store, backup).catch(() => undefined);
  await (signal.aborted ? Promise.race([deleting, delay(discardMs, ended.signal)]) : deleting);
  ended.abort();
}

interface BackupStart {
  readonly name: string;
  readonly startedAt: string;
}

/** Names contain whole seconds, so a backup waits for the next second if another one has its name. */
async function reserveName({ client, store, signal }: BackupOptions): Promise<BackupStart> {
  const { cluster } = client.topology();
  for (let attempt = 1; attempt <= attemptsMax; attempt++) {
    const startedAt = new Date().toISOString();
    const name = nameOfBackup({ cluster, startedAt });
    if ((await store.reserve?.(name)) !== false) return { name, startedAt };
    await delay(1000, signal);
  }
  throw new BackupError(`too many backups begin in ${store.name} now: try again later`);
}

async function writeBackup(
  options: BackupOptions,
  { name, startedAt }: BackupStart,
): Promise<CreatedBackup> {
  const { client, store, key, signal } = options;
  const { cluster, clusterId, version } = client.topology();
  const written: ShardObject[] = [];
  for (let attempt = 1; !isWhole(written); attempt++) {
    if (attempt > attemptsMax) throw new BackupError('shards are being split: try again later');
    // After a split, the client first has to learn about the new shard.
    if (attempt > 1) await delay(retryMs * attempt, signal);
    await writeShards(options, { backup: name, written });
  }
  const shards = withoutOverlaps(written);
  const files = shards.map(({ file }) => `${name}/${file}`);
  await requireFiles(options, files);
  const manifest: Manifest = {
    ...{ format: 1, cluster, clusterId, version, startedAt },
    ...{ completedAt: new Date().toISOString(), isEncrypted: key !== undefined, shards },
  };
  await writeManifest(store, { backup: name, manifest, key });
  return { name, manifest };
}

/** A person who makes room can delete the first files. `--keep` would then prefer this backup to a good one. */
async function requireFiles(options: BackupOptions, files: readonly string[]): Promise<void> {
  const { store } = options;
  // Without `--keep`, a backup needs no permission to list the store.
  const objects = new Set(await store.list().catch(() => files));
  for (const file of files) {
    // The list of some stores lags behind their writes.
    if (!objects.has(file)) await requireReadable(options, file);
  }
}

async function requireReadable({ store, signal }: BackupOptions, file: string): Promise<void> {
  try {
    for await (const _ of store.read(file, signal)) break;
  } catch (error) {
    signal.throwIfAborted();
    throw new BackupError(
      error instanceof MissingObjectError
        ? `${file} was deleted from ${store.name} during the backup: repeat it`
        : `${file} is not in the list of ${store.name}, and can't be read: ${(error as Error).message}`,
    );
  }
}

/**
 * Writes all shards whose slots are in no file yet, several at the same time. Shards whose writes were too fast
 * follow one by one, so that each gets the whole bandwidth of the store.
 */
async function writeShards(
  options: BackupOptions,
  { backup, written }: { readonly backup: string; readonly written: ShardObject[] },
): Promise<void> {
  const isWritten = (slot: number): boolean =>
    written.some(({ firstSlot, lastSlot }) => firstSlot <= slot && slot <= lastSlot);
  const { shards } = options.client.topology();
  const queue = shards.filter(({ firstSlot }) => !isWritten(firstSlot));
  const failure = new AbortController();
  const signal = AbortSignal.any([options.signal, failure.signal]);
  const busy: number[] = [];
  const writeOne = async (shard: number, isAlone: boolean): Promise<void> => {
    signal.throwIfAborted();
    const object = await writeShardAgain({ ...options, signal }, { backup, shard, isAlone });
    if (object === undefined) busy.push(shard);
    else {
      written.push(object);
      options.onProgress?.(written.length, shards.length);
    }
  };
  const writeNext = async (): Promise<void> => {
    for (let next = queue.shift(); next !== undefined; next = queue.shift()) {
      await writeOne(next.shard, false);
    }
  };
  const workers = Array.from({ length: shardsAtOnce }, writeNext);
  await Promise.all(workers.map((worker) => worker.catch((error) => failure.abort(error))));
  signal.throwIfAborted();
  for (const shard of busy) await writeOne(shard, true);
}

/** Repeats the shard while its leader changes or clients write too fast. Undefined: it must be read alone. */
async function writeShardAgain(
  options: BackupOptions,
  place: { readonly backup: string; readonly shard: number; readonly isAlone: boolean },
): Promise<ShardObject | undefined> {
  const { signal, onRetry } = options;
  const waitsUntilMs = performance.now() + turnMsMax;
  let lastMessage: string | undefined;
  for (let attempt = 1; ;) {
    let hasBegun = false;
    const onPart = (): void => {
      hasBegun = true;
    };
    try {
      return await writeShard(options, place, onPart);
    } catch (error) {
      signal.throwIfAborted();
      if (!(error instanceof RdbError) || !error.retryable || attempt === attemptsMax) throw error;
      if (hasBegun || error.message !== lastMessage) onRetry?.(place.shard, error.message);
      lastMessage = error.message;
      const isOverloaded = error.reason === 'OVERLOADED';
      if (isOverloaded && !place.isAlone) return undefined;
      await delay(Math.max(error.retryAfterMs ?? 0, retryMs * attempt), signal);
      // A node refuses at once while another backup reads the shard.
      const waitsForTurn = isOverloaded && !hasBegun && performance.now() < waitsUntilMs;
      if (!waitsForTurn) attempt++;
    }
  }
}

async function writeShard(
  { client, store, key, signal }: BackupOptions,
  { backup, shard }: { readonly backup: string; readonly shard: number },
  onPart: () => void,
): Promise<ShardObject> {
  const hash = createHash('sha256');
  const file = fileOfShard(shard);
  let format: ShardFormat | undefined;
  let bytes = 0;
  async function* noteFormat(): AsyncGenerator<ReadShardResponse> {
    for await (const part of client.readShard(shard, { signal })) {
      onPart();
      format ??= part.format;
      yield part;
    }
  }
  async function* count(chunks: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array> {
    for await (const chunk of chunks) {
      hash.update(chunk);
      bytes += chunk.length;
      yield chunk;
    }
  }
  await pipeline(
    Readable.from(encodeShard(noteFormat()), { objectMode: false }),
    createZstdCompress(),
    async (compressed: AsyncIterable<Uint8Array>) => {
      const content = key === undefined ? compressed : encrypt(compressed, key);
      await store.write(`${backup}/${file}`, count(content), signal);
    },
    { signal },
  );
  const { firstSlot = 0, lastSlot = 0 } = format ?? {};
  return { shard, firstSlot, lastSlot, file, bytes, sha256: hash.digest('hex') };
}

/** Returns files whose slots follow each other. A shard can have been read before and after its split. */
function withoutOverlaps(written: readonly ShardObject[]): readonly ShardObject[] {
  let next = 0;
  return written
    .toSorted((a, b) => a.firstSlot - b.firstSlot)
    .filter(({ firstSlot, lastSlot }) => {
      if (firstSlot !== next) return false;
      next = lastSlot + 1;
      return true;
    });
}

const isWhole = (written: readonly ShardObject[]): boolean =>
  withoutOverlaps(written).at(-1)?.lastSlot === slotCount - 1;
