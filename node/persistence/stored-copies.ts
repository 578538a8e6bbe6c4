/** Reads the volume of a node that does not run. */

import { join } from 'node:path';
import type { StoredCopyName } from '@r-db/proto/choose-copy.ts';
import { memberOf } from '../replication/shard-lease.ts';
import { CopyIndex, type StoredCopy } from './copy-index.ts';
import type { Disk } from './disk.ts';
import { listLogFiles } from './log-reader.ts';
import { indexLog } from './recover-log.ts';
import { readLogSalt } from './volume-owner.ts';

/** The names of complete copies, by shard. */
export type StoredCopyNames = ReadonlyMap<number, readonly StoredCopyName[]>;

/** Returns the names of all complete copies. Throws VolumeError if synced data is damaged. */
export async function readStoredCopies(disk: Disk, folder: string): Promise<StoredCopyNames> {
  const logFolder = join(folder, 'log');
  if ((await listLogFiles(disk, logFolder)).length === 0) return new Map();
  const index = new CopyIndex();
  await indexLog({ disk, folder: logFolder, salt: await readLogSalt(disk, folder), index });
  return new Map([...index.copies()].map(([shard, copy]) => [shard, namesOfCopy(copy)]));
}

/** Returns no names if there is no copy. */
export const namesOfCopy = (copy: StoredCopy | undefined): readonly StoredCopyName[] =>
  (copy?.names ?? []).map(({ incarnation, ...name }) => ({
    ...name,
    member: memberOf(incarnation),
  }));

/** The length of the log. */
export async function logBytesOf(disk: Disk, folder: string): Promise<number> {
  let bytes = 0;
  for (const { path } of await listLogFiles(disk, join(folder, 'log'))) {
    const file = await disk.open(path);
    bytes += await file.size();
    await file.close();
  }
  return bytes;
}

/** Syncs everything that a killed process has written. */
export async function syncLog(disk: Disk, folder: string): Promise<void> {
  for (const { path } of await listLogFiles(disk, join(folder, 'log'))) {
    const file = await disk.open(path);
    try {
      await file.sync();
    } finally {
      await file.close();
    }
  }
}
