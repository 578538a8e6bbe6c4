/** Identifies the cluster and the node to which a volume belongs, and keeps the salt of its log. */

import { createHash, randomBytes } from 'node:crypto';
import { join } from 'node:path';
import { damagedVolumeAdvice } from '@r-db/proto/damaged-volume.ts';
import type { Disk, DiskFile } from './disk.ts';
import { VolumeError } from './errors.ts';
import { type LogSalt, publicSalt, saltBytes, saltOf } from './log-frame.ts';
import { isLogFileName } from './log-reader.ts';

export interface VolumeOwner {
  readonly node: string;
  /**
   * The stored data depends on it, so the volume keeps a copy for a person who has lost the Secrets. Each cluster
   * has a random seed, unless it continues with the volumes of a deleted one.
   */
  readonly hashSeed: string;
}

/** Format 1 has no salt of its own. Such a volume keeps its format. */
const format = 2;
const ownerFile = 'owner.json';
/** Names that a node creates before its owner file, and those of file systems and storage systems. */
const expectedName = /^(?:lock$|log$|lost\+found$|[.#@$])/;

/** Returns the fields that must match. Errors show them, so they contain only a hash of the seed. */
function identifyOwner({ node, hashSeed }: VolumeOwner): Record<string, string> {
  return { node, hashSeedCheck: hashSecret(hashSeed) };
}

const hashSecret = (hex: string): string =>
  createHash('sha256').update(hex.toLowerCase()).digest('hex').slice(0, 16);

/**
 * Throws VolumeError if a folder without an owner has other files. A claim of another application can have the name
 * that a pod uses. The operator takes the claim of a working node for its own, and deletes it when the node leaves.
 */
export async function refuseForeignFiles(disk: Disk, folder: string): Promise<void> {
  const names = await disk.list(folder);
  if (names.includes(ownerFile)) return;
  const inLog = (await disk.list(join(folder, 'log'))).filter((name) => !isLogFileName(name));
  const foreign = [...names, ...inLog.map((name) => `log/${name}`)].find(
    (name) => !expectedName.test(name),
  );
  if (foreign === undefined) return;
  throw new VolumeError(
    `${folder} has files of another application, such as ${foreign}. A new node needs an empty volume: if the files are still needed, give the cluster another name`,
  );
}

/** Marks a new volume with its owner, and returns the salt of its log. Throws VolumeError if it belongs to another one. */
export async function checkOwner(disk: Disk, folder: string, owner: VolumeOwner): Promise<LogSalt> {
  const file = await disk.create(join(folder, ownerFile));
  try {
    const found = (await readOwner(disk, folder, file)) ?? (await writeOwner(file, owner));
    requireOwner(found, { folder, owner });
    // An existing file needs the sync, too. Its writer may have been killed before its own sync.
    await file.sync();
    await disk.syncFolder(folder);
    return saltOfOwner(found);
  } finally {
    await file.close();
  }
}

/** Reads a volume that has a log, and changes nothing. Throws VolumeError if its owner is damaged or too new. */
export async function readLogSalt(disk: Disk, folder: string): Promise<LogSalt> {
  if (!(await disk.list(folder)).includes(ownerFile)) throw describeDamage(folder);
  const file = await disk.open(join(folder, ownerFile));
  try {
    const found = await readOwner(disk, folder, file);
    if (found === undefined) throw describeDamage(folder);
    return saltOfOwner(found);
  } finally {
    await file.close();
  }
}

type StoredOwner = Readonly<Record<string, unknown>>;

const describeDamage = (folder: string): VolumeError =>
  new VolumeError(`${join(folder, ownerFile)} is damaged. ${damagedVolumeAdvice}`);

const saltOfOwner = ({ logSalt }: StoredOwner): LogSalt =>
  typeof logSalt === 'string' ? saltOf(Buffer.from(logSalt, 'hex')) : publicSalt;

/** Returns undefined for a new volume. Throws VolumeError if the owner is damaged or too new. */
async function readOwner(
  disk: Disk,
  folder: string,
  file: DiskFile,
): Promise<StoredOwner | undefined> {
  const bytes = Buffer.alloc(await file.size());
  await file.read(bytes, 0);
  const found = parseOwner(bytes);
  if (Number(found['format']) > format) {
    throw new VolumeError(
      `a newer build of r_db has written ${folder}, in format ${found['format']}. Nothing was changed: start that build again, or a later one`,
    );
  }
  if (isWhole(found)) return found;
  if ((await disk.list(join(folder, 'log'))).length > 0) throw describeDamage(folder);
  return undefined;
}

async function writeOwner(file: DiskFile, owner: VolumeOwner): Promise<StoredOwner> {
  const logSalt = randomBytes(saltBytes).toString('hex');
  const secrets = { hashSeed: owner.hashSeed, logSalt, logSaltCheck: hashSecret(logSalt) };
  const stored = { format, ...identifyOwner(owner), ...secrets };
  await file.truncate(0);
  await file.write(Buffer.from(JSON.stringify(stored)), 0);
  return stored;
}

function requireOwner(
  found: StoredOwner,
  { folder, owner }: { readonly folder: string; readonly owner: VolumeOwner },
): void {
  for (const [name, value] of Object.entries(identifyOwner(owner))) {
    if (found[name] === value) continue;
    const recovery =
      name === 'hashSeedCheck'
        ? ', or restore its seed (docs/persistence.md#if-the-secret-of-the-volumes-is-lost)'
        : '';
    throw new VolumeError(
      `${folder} belongs to another cluster or node: its ${name} is ${found[name]}, not ${value}. Choose another folder${recovery}`,
    );
  }
}

/** Returns no fields if the file is empty or no JSON. */
function parseOwner(bytes: Buffer): StoredOwner {
  try {
    return { ...JSON.parse(bytes.toString()) };
  } catch {
    return {};
  }
}

/** With a wrong salt, no frame would be valid, and the start would cut off the whole log. */
function isWhole(found: StoredOwner): boolean {
  const { format: version, logSalt, logSaltCheck } = found;
  const hasRightSalt =
    version === 1
      ? logSalt === undefined
      : version === format && typeof logSalt === 'string' && logSaltCheck === hashSecret(logSalt);
  return hasRightSalt && 'node' in found && 'hashSeedCheck' in found;
}
