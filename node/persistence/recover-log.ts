/** Reads the log at the start of a node, and prepares it for new frames. */

import { damagedVolumeAdvice } from '@r-db/proto/damaged-volume.ts';
import type { CopyIndex } from './copy-index.ts';
import { listedShardsOf, namesOf } from './copy-names.ts';
import type { DiskFile } from './disk.ts';
import { VolumeError } from './errors.ts';
import { limits } from './limits.ts';
import { type LogEnd, listLogFiles, readLog, type StoredLog } from './log-reader.ts';

export interface LogToIndex extends StoredLog {
  /** Gets all frames. */
  readonly index: CopyIndex;
  readonly onProgress?: () => void;
}

export interface RecoveredLog {
  /** The end of the log. */
  readonly position: number;
  /** The positions at which its files begin. */
  readonly files: readonly number[];
  /** Why a part of the unsynced end was not written again. */
  readonly writeError: Error | undefined;
}

/**
 * Removes the remains of a power failure behind the end of the log, and syncs the rest.
 * Throws VolumeError before any change if the log is damaged.
 */
export async function recoverLog(log: LogToIndex): Promise<RecoveredLog> {
  const { disk, folder, onProgress } = log;
  const { position, lost, synced } = await indexLog(log);
  log.index.forgetIncomplete();
  // The newest file goes first, so that a second failure leaves no gap.
  for (const { path } of lost.toReversed()) await disk.remove(path);
  const files = await listLogFiles(disk, folder);
  let writeError: Error | undefined;
  // The next frames will report that everything before them is synced. A killed process can have left several
  // files that are not.
  for (const { path, from } of files) {
    const file = await disk.open(path);
    try {
      const bytes = position - from;
      if ((await file.size()) > bytes) await file.truncate(bytes);
      const error = await writeAgain(file, Math.max(synced - from, 0), onProgress);
      writeError ??= error;
      await file.sync();
      onProgress?.();
    } finally {
      await file.close();
    }
  }
  await disk.syncFolder(folder);
  // An empty file at the end gets the next frames.
  const starts = files.map(({ from }) => from).filter((from) => from < position);
  return { position, files: starts, writeError };
}

/** Changes no file. `synced`: the log was certainly synced up to there. Throws VolumeError if it is damaged. */
export async function indexLog(log: LogToIndex): Promise<LogEnd & { readonly synced: number }> {
  const { folder, index, onProgress } = log;
  const listed = new Set<number>();
  let synced = 0;
  const end = await readLog(log, {}, (header, content) => {
    onProgress?.();
    index.add(header, namesOf(header, content));
    synced = header.synced;
    for (const shard of listedShardsOf(header, content)) listed.add(shard);
    if (header.kind === 'drop') listed.delete(header.shard);
  });
  const missing = [...listed].filter((shard) => index.complete(shard) === undefined);
  if (missing.length > 0) {
    throw new VolumeError(
      `the log in ${folder} is damaged: its oldest files are missing, with the data of ${missing.length} of its shards. ${damagedVolumeAdvice}`,
    );
  }
  return { ...end, synced };
}

/**
 * After a failed sync, Linux keeps the pages in its cache, but no later sync stores them unless they are written again.
 * Returns the first error of a write.
 */
async function writeAgain(
  file: DiskFile,
  from: number,
  onProgress?: () => void,
): Promise<Error | undefined> {
  let firstError: Error | undefined;
  const size = await file.size();
  for (let at = from; at < size; at += limits.readBytes) {
    const chunk = Buffer.allocUnsafe(Math.min(limits.readBytes, size - at));
    const read = await file.read(chunk, at);
    // Some file systems need space for this. A node with a full disk must still start, to report its copies.
    await file.write(chunk.subarray(0, read), at).catch((error: Error) => {
      firstError ??= error;
    });
    onProgress?.();
  }
  return firstError;
}
