/** Writes a backup into a running cluster, whatever the number of its nodes and shards. */
import { createHash } from 'node:crypto';
import { Readable } from 'node:stream';
import { pipeline } from 'node:stream/promises';
import { createZstdDecompress } from 'node:zlib';
import type { ClusterWriter, WriterOptions } from '@r-db/client/import/cluster-writer.ts';
import { ImportReport, type Problem } from '@r-db/client/import/import-report.ts';
import { partBytes } from '@r-db/client/import/limits.ts';
import { RdbError } from '@r-db/client/rdb-error.ts';
import { delay } from '@r-db/client/retry-delay.ts';
import { type BackupStore, MissingObjectError } from './backup-store.ts';
import { decrypt } from './encrypt.ts';
import { BackupError } from './errors.ts';
import { commandsOf } from './key-commands.ts';
import { attemptsMax, payloadBytesMax, retryMs } from './limits.ts';
import { LoadedShard } from './loaded-shard.ts';
import { type Manifest, readManifest, type ShardObject } from './manifest.ts';
import { decodeShard } from './shard-file.ts';

type Writer = Pick<ClusterWriter, 'write' | 'settle' | 'evicts'> &
  Partial<Pick<ClusterWriter, 'evictsAllKeys'>> &
  AsyncDisposable;

export interface RestoreOptions {
  readonly store: BackupStore;
  readonly backup: string;
  readonly key?: Buffer | undefined;
  /** Connects to the nodes that the cluster has now. */
  readonly openWriter: (onRefusal: WriterOptions['onRefusal']) => Promise<Writer>;
  readonly signal: AbortSignal;
  /** Called after each shard of the backup. */
  readonly onProgress?: (done: number, of: number) => void;
}

export interface RestoredKeys {
  /** Number of keys that are complete. */
  readonly keys: number;
  /** The keys of which the cluster has refused a command. */
  readonly problems: readonly Problem[];
}

/**
 * Checks the whole backup before it writes anything. Throws
 * BackupError if the backup is incomplete or damaged, and RdbError if the cluster has failed.
 */
export async function restoreBackup(options: RestoreOptions): Promise<RestoredKeys> {
  let hasBegun = false;
  const openWriter: RestoreOptions['openWriter'] = async (onRefusal) => {
    const writer = await options.openWriter(onRefusal);
    hasBegun = true;
    return writer;
  };
  try {
    return await restoreShards({ ...options, openWriter });
  } catch (error) {
    // Most reasons promise that nothing was written.
    if (hasBegun && error instanceof Error) {
      error.message += ' (the cluster can already have a part of the backup)';
    }
    throw error;
  }
}

async function restoreShards(options: RestoreOptions): Promise<RestoredKeys> {
  const { store, backup, key, onProgress } = options;
  const manifest = await readManifest(store, { backup, key });
  await checkFiles(options, manifest);
  const shard = new LoadedShard();
  let keys = 0;
  const problems: Problem[] = [];
  for (const [index, object] of manifest.shards.entries()) {
    await loadShard(options, object, shard);
    const written = await writeKeysAgain(options, shard);
    keys += written.keys;
    problems.push(...written.problems);
    onProgress?.(index + 1, manifest.shards.length);
  }
  return { keys, problems };
}

async function checkFiles(options: RestoreOptions, { shards }: Manifest): Promise<void> {
  const { store, backup } = options;
  for (const { file, sha256 } of shards) {
    const hash = createHash('sha256');
    try {
      for await (const chunk of readFile(options, file)) hash.update(chunk);
    } catch (error) {
      throw error instanceof MissingObjectError ? missingFile(options, file) : error;
    }
    if (hash.digest('hex') !== sha256) {
      throw damaged(store, { backup, why: `its file ${file} is damaged` });
    }
  }
}

async function* readFile(
  { store, backup, signal }: RestoreOptions,
  file: string,
): AsyncGenerator<Uint8Array> {
  signal.throwIfAborted();
  for await (const chunk of store.read(`${backup}/${file}`, signal)) {
    signal.throwIfAborted();
    yield chunk;
  }
}

async function loadShard(
  options: RestoreOptions,
  { file, sha256 }: ShardObject,
  shard: LoadedShard,
): Promise<void> {
  const { store, backup, key, signal } = options;
  const hash = createHash('sha256');
  async function* readAndHash(): AsyncGenerator<Uint8Array> {
    for await (const chunk of readFile(options, file)) {
      hash.update(chunk);
      yield chunk;
    }
  }
  const stored = readAndHash();
  try {
    await pipeline(
      Readable.from(key === undefined ? stored : decrypt(stored, key), { objectMode: false }),
      createZstdDecompress(),
      (chunks: AsyncIterable<Uint8Array>) => shard.load(decodeShard(chunks)),
    );
    // A hostile store can now send another file that was encrypted with the same key.
    if (hash.digest('hex') !== sha256) throw new BackupError('it has changed during the restore');
  } catch (error) {
    signal.throwIfAborted();
    // The `--keep` of another backup can delete this one at any time.
    if (error instanceof MissingObjectError) throw missingFile(options, file);
    const { code, message } = error as NodeJS.ErrnoException;
    // Node.js reports an early end of the file as Z_BUF_ERROR.
    if (!(error instanceof BackupError) && !/^Z(STD)?_/.test(String(code))) throw error;
    throw damaged(store, { backup, why: `file ${file}: ${message}` });
  }
}

/**
 * Repeats the shard if a node ends meanwhile. The first command of each key replaces it.
 *
 * `RESTORE` is fast and keeps every detail of a stream, but needs several times the memory of its key.
 * So a cluster that refuses it gets the long keys of this shard in parts.
 */
async function writeKeysAgain(options: RestoreOptions, shard: LoadedShard): Promise<RestoredKeys> {
  const { openWriter, signal } = options;
  let wholeBytesMax = payloadBytesMax;
  const canRepeat = (error: unknown): boolean =>
    isTemporary(error) || (isOutOfMemory(error) && wholeBytesMax > partBytes);
  for (let attempt = 1; ; attempt++) {
    try {
      const report = new ImportReport();
      await using writer = await openWriter((...refusal) => report.refuseKey(...refusal));
      await writeKeys(shard, writer, { report, signal, wholeBytesMax }).catch(
        async (error: unknown) => {
          // The other nodes must finish these commands before they get them again.
          if (canRepeat(error)) await writer.settle();
          throw error;
        },
      );
      return report;
    } catch (error) {
      // An interruption also closes the connections.
      signal.throwIfAborted();
      if (!canRepeat(error) || attempt === attemptsMax) throw error;
      if (isOutOfMemory(error)) wholeBytesMax = partBytes;
      await delay(retryMs * attempt, signal);
    }
  }
}

const isTemporary = (error: unknown): boolean =>
  error instanceof RdbError && ['OUTCOME_UNKNOWN', 'UNAVAILABLE'].includes(error.reason);

const isOutOfMemory = (error: unknown): boolean =>
  error instanceof RdbError && error.reason === 'OUT_OF_MEMORY';

interface Attempt {
  readonly report: ImportReport;
  readonly signal: AbortSignal;
  /** Longer collections are written in parts. */
  readonly wholeBytesMax: number;
}

async function writeKeys(
  shard: LoadedShard,
  writer: Writer,
  { report, signal, wholeBytesMax }: Attempt,
): Promise<void> {
  const { evicts, evictsAllKeys = false } = writer;
  for (const database of shard.databases) {
    for (const entry of shard.keys(database)) {
      signal.throwIfAborted();
      const key = Buffer.from(entry.key);
      report.keys++;
      // A cache would evict other keys instead of refusing `RESTORE`. Only streams lose details in parts.
      const bytesMax = evicts && entry.type !== 'stream' ? partBytes : wholeBytesMax;
      for (const words of commandsOf(shard, entry, { wholeBytesMax: bytesMax, evictsAllKeys })) {
        await writer.write(database, key, [words]);
      }
    }
  }
  await writer.settle();
}

const missingFile = ({ store, backup }: RestoreOptions, file: string): BackupError =>
  damaged(store, { backup, why: `its file ${file} is missing` });

const damaged = (
  { name }: BackupStore,
  { backup, why }: { readonly backup: string; readonly why: string },
): BackupError => new BackupError(`backup ${backup} in ${name} can't be restored: ${why}`);
