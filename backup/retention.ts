/** Deletes old backups. */
import type { BackupStore } from './backup-store.ts';
import { incompleteMs } from './limits.ts';
import { beginOf, clusterOf, isMadeBy, listBackups, manifestOf } from './manifest.ts';

export interface Retention {
  /** The backup that is now complete. It always stays. */
  readonly backup: string;
  /** Backups of other clusters stay, also of a deleted one with the same name. */
  readonly clusterId: string;
  readonly keep: number;
}

/**
 * Deletes all backups of a cluster but the newest `keep`, and incomplete ones that are a day older than the
 * newest. Returns the names of the deleted backups.
 */
export async function deleteOldBackups(
  store: BackupStore,
  retention: Retention,
): Promise<readonly string[]> {
  const { backup: newest } = retention;
  const cluster = clusterOf(newest);
  const complete = (await listBackups(store)).filter((name) => clusterOf(name) === cluster);
  const objects = await store.list();
  const folders = new Set(objects.map((name) => name.slice(0, name.lastIndexOf('/'))));
  const incomplete = [...folders].filter(
    (name) =>
      clusterOf(name) === cluster &&
      !complete.includes(name) &&
      beginOf(name) <= beginOf(newest) - incompleteMs,
  );
  const earlier = complete.filter((name) => name < newest);
  const old = [...(await findSurplus(store, earlier, retention)), ...incomplete].sort();
  for (const backup of old) {
    // Without its manifest, the rest is no backup.
    await store.remove(manifestOf(backup));
    for (const name of objects.filter((one) => one.startsWith(`${backup}/`))) {
      await store.remove(name);
    }
  }
  return old;
}

/** Deletes the files of a backup that has failed. It is complete if only the answer for its manifest was lost. */
export async function deleteIncompleteBackup(store: BackupStore, backup: string): Promise<void> {
  const objects = (await store.list()).filter((name) => name.startsWith(`${backup}/`));
  if (objects.includes(manifestOf(backup))) return;
  for (const name of objects) await store.remove(name);
}

/** `earlier`: the complete backups before the newest, the oldest first. */
async function findSurplus(
  store: BackupStore,
  earlier: readonly string[],
  { clusterId, keep }: Retention,
): Promise<readonly string[]> {
  // Then none can be too many, and no manifest needs to be read.
  if (earlier.length < keep) return [];
  const own: string[] = [];
  for (const backup of earlier.toReversed()) {
    if (await isMadeBy(store, { backup, clusterId })) own.push(backup);
  }
  return own.slice(keep - 1);
}
