/**
 * The manifest of a backup lists its files with their checksums. It is written last, so a backup
 * without it is incomplete.
 */
import { createHmac, timingSafeEqual } from 'node:crypto';
import { slotCount } from '@r-db/proto/limits.ts';
import { type BackupStore, MissingObjectError } from './backup-store.ts';
import { BackupError } from './errors.ts';
import { manifestBytesMax } from './limits.ts';
import { readUpTo } from './read-up-to.ts';

export interface ShardObject {
  readonly shard: number;
  readonly firstSlot: number;
  readonly lastSlot: number;
  /** The name of the file in the folder of the backup. */
  readonly file: string;
  readonly bytes: number;
  /** SHA-256 of the file as it is stored, hexadecimal. */
  readonly sha256: string;
}

export interface Manifest {
  readonly format: 1;
  readonly cluster: string;
  /** Differs between clusters with the same name. Undefined: an older version has made the backup. */
  readonly clusterId?: string;
  /** Version of r_db. */
  readonly version: string;
  /** When the backup began and ended, in ISO 8601. */
  readonly startedAt: string;
  readonly completedAt: string;
  readonly isEncrypted: boolean;
  readonly shards: readonly ShardObject[];
}

const file = 'manifest.json';

export const manifestOf = (backup: string): string => `${backup}/${file}`;

/** Returns the name of a shard's file in the folder of a backup. */
export const fileOfShard = (shard: number): string => `shard-${shard}`;

/** The name of the cluster, and the time of the backup in a fixed length. */
const nameFormat = /^([^/]+)-(\d{4}-\d\d-\d\dT\d\d-\d\d-\d\dZ)$/;

export const nameOfBackup = ({
  cluster,
  startedAt,
}: Pick<Manifest, 'cluster' | 'startedAt'>): string =>
  `${cluster}-${startedAt.replace(/\.\d+/, '').replaceAll(':', '-')}`;

const timeOf = (backup: string): string => nameFormat.exec(backup)?.[2] ?? '';

/** Returns when the backup began, in milliseconds since 1970. */
export const beginOf = (backup: string): number =>
  Date.parse(timeOf(backup).replace(/-(\d\d)-(\d\dZ)$/, ':$1:$2'));

/** Returns the name of the cluster in the name of a backup; undefined if it is none. */
export const clusterOf = (backup: string): string | undefined => nameFormat.exec(backup)?.[1];

/** Returns the names of all complete backups, oldest first. */
export async function listBackups(store: BackupStore): Promise<readonly string[]> {
  const objects = await store.list();
  return objects
    .filter((name) => name.endsWith(`/${file}`))
    .map((name) => name.slice(0, -file.length - 1))
    .filter((name) => clusterOf(name) !== undefined)
    .sort((left, right) => (timeOf(left) < timeOf(right) ? -1 : 1));
}

/**
 * Returns the name of the newest complete backup. Throws BackupError if there is none, or if it isn't
 * clear which cluster is meant.
 */
export async function newestBackup(store: BackupStore): Promise<string> {
  const backups = await listBackups(store);
  const newest = backups.at(-1);
  if (newest === undefined) throw new BackupError(`${store.name} has no complete backup`);
  const clusters = [...new Set(backups.map(clusterOf))];
  if (clusters.length === 1) return newest;
  throw new BackupError(
    `${store.name} has backups of several clusters (${clusters.join(', ')}): name one, such as ${newest}`,
  );
}

/** `key`: signs the manifest, so that nobody can replace files of an encrypted backup. */
export async function writeManifest(
  store: BackupStore,
  { backup, manifest, key }: { backup: string; manifest: Manifest; key: Buffer | undefined },
): Promise<void> {
  const signature = key === undefined ? {} : { signature: sign(manifest, key) };
  const text = `${JSON.stringify({ ...manifest, ...signature }, null, 2)}\n`;
  async function* content() {
    yield Buffer.from(text);
  }
  await store.write(manifestOf(backup), content());
}

/** Throws BackupError if there is no complete backup with this name, or if the key is wrong. */
export async function readManifest(
  store: BackupStore,
  { backup, key }: { backup: string; key: Buffer | undefined },
): Promise<Manifest> {
  const refuse = (why: string): BackupError =>
    new BackupError(`backup ${backup} in ${store.name} can't be restored: ${why}`);
  const { signature, ...manifest } = await readJson(store, manifestOf(backup)).catch((error) => {
    if (error instanceof MissingObjectError) throw refuse('it is incomplete or does not exist');
    if (error instanceof SyntaxError) throw refuse('its manifest is damaged');
    throw error;
  });
  if (manifest.format !== 1) throw refuse('a newer version of r_db has made it');
  if (manifest.isEncrypted && key === undefined) throw refuse('it is encrypted: give its key');
  if (!manifest.isEncrypted && key !== undefined) {
    throw refuse(
      'it is not encrypted, so somebody may have replaced it: leave out the key only if you made it without one',
    );
  }
  if (key !== undefined && !isEqual(sign(manifest, key), signature)) {
    throw refuse('the key is wrong, or somebody has changed the manifest');
  }
  // The signature doesn't cover the name of the folder, so an old backup could pose as the newest one.
  if (key !== undefined && nameFormat.test(backup) && backup !== nameOfBackup(manifest)) {
    throw refuse(`it contains the backup ${nameOfBackup(manifest)}: give its folder that name`);
  }
  if (!hasFileForEachSlot(manifest)) {
    throw refuse('its manifest is damaged: some slots have no file');
  }
  // Anybody who can write to the store could otherwise name a file outside of the backup.
  if (!manifest.shards.every(hasFileOfShard)) {
    throw refuse('its manifest is damaged: it names a file that belongs to no shard');
  }
  return manifest;
}

/** The number is checked, too, because it becomes a part of the name. */
const hasFileOfShard = ({ shard, file }: ShardObject): boolean =>
  Number.isInteger(shard) && file === fileOfShard(shard);

function hasFileForEachSlot({ shards }: Manifest): boolean {
  if (!Array.isArray(shards)) return false;
  let next = 0;
  for (const one of shards) {
    if (typeof one?.file !== 'string' || one.firstSlot !== next) return false;
    next = one.lastSlot + 1;
  }
  return next === slotCount;
}

/**
 * Returns whether this cluster has made the backup, and not another one with the same name. A backup that
 * can't be restored belongs to nobody.
 */
export async function isMadeBy(
  store: BackupStore,
  { backup, clusterId }: { readonly backup: string; readonly clusterId: string },
): Promise<boolean> {
  try {
    const manifest = await readJson(store, manifestOf(backup));
    return (manifest.clusterId ?? clusterId) === clusterId;
  } catch (error) {
    if (error instanceof MissingObjectError || error instanceof SyntaxError) return false;
    throw error;
  }
}

async function readJson(
  store: BackupStore,
  name: string,
): Promise<Manifest & { readonly signature?: string }> {
  const content = await readUpTo(store.read(name), manifestBytesMax);
  if (content === undefined) throw new SyntaxError(`${name} is too long`);
  const manifest: unknown = JSON.parse(content.toString());
  if (!(manifest instanceof Object)) throw new SyntaxError(`${name} contains no object`);
  return manifest as Manifest;
}

const sign = (manifest: Manifest, key: Buffer): string =>
  createHmac('sha256', key).update(JSON.stringify(manifest)).digest('hex');

function isEqual(expected: string, found: unknown): boolean {
  const [left, right] = [
    Buffer.from(expected),
    Buffer.from(typeof found === 'string' ? found : ''),
  ];
  return left.length === right.length && timingSafeEqual(left, right);
}
