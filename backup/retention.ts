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
  const abandoned = findAbandoned(objects, { cluster, nowMs: beginOf(newest) });
  const earlier = complete.filter((name) => name < newest);
  const old = [...(await findSurplus(store, earlier, retention)), ...abandoned].sort();
  await deleteBackups(store, { backups: old, objects });
  return old;
}

interface Moment {
  readonly cluster: string | undefined;
  /** Milliseconds since 1970. */
  readonly nowMs: number;
}

/**
 * Deletes the incomplete backups of a cluster that began at least a day ago, and returns their names.
 * Call this before a backup. Otherwise their files could fill the store, and no backup would succeed again.
 */
export async function deleteAbandonedBackups(
  store: BackupStore,
  moment: Moment,
): Promise<readonly string[]> {
  const objects = await store.list();
  const backups = findAbandoned(objects, moment);
  await deleteBackups(store, { backups, objects });
  return backups;
}

function findAbandoned(objects: readonly string[], { cluster, nowMs }: Moment): readonly string[] {
  const names = new Set(objects);
  const folders = new Set(objects.map((name) => name.slice(0, name.lastIndexOf('/'))));
  return [...folders].filter(
    (name) =>
      clusterOf(name) === cluster &&
      !names.has(manifestOf(name)) &&
      beginOf(name) <= nowMs - incompleteMs,
  );
}

async function deleteBackups(
  store: BackupStore,
  { backups, objects }: Record<'backups' | 'objects', readonly string[]>,
): Promise<void> {
  for (const backup of backups) {
    // Without its manifest, the rest is no backup.
    await store.remove(manifestOf(backup));
    for (const name of objects.filter((one) => one.startsWith(`${backup}/`))) {
      await store.remove(name);
    }
  }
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
