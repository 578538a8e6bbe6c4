/** Identifies the cluster and the node to which a volume belongs. */

import { createHash } from 'node:crypto';
import { join } from 'node:path';
import { damagedVolumeAdvice } from '@r-db/proto/damaged-volume.ts';
import type { Disk } from './disk.ts';
import { VolumeError } from './errors.ts';
import { isLogFileName } from './log-reader.ts';

export interface VolumeOwner {
  readonly node: string;
  /**
   * The stored data depends on it, so the volume keeps a copy for a person who has lost the Secrets. Each cluster
   * has a random seed, unless it continues with the volumes of a deleted one.
   */
  readonly hashSeed: string;
}

const format = 1;
const ownerFile = 'owner.json';
/** Names that a node creates before its owner file, and those of file systems and storage systems. */
const expectedName = /^(?:lock$|log$|lost\+found$|[.#@$])/;

/** Returns the fields that must match. Errors show them, so they contain only a hash of the seed. */
function identifyOwner({ node, hashSeed }: VolumeOwner): Record<string, string> {
  const hash = createHash('sha256').update(hashSeed.toLowerCase()).digest('hex');
  return { node, hashSeedCheck: hash.slice(0, 16) };
}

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

/** Marks a new volume with its owner. Throws VolumeError if it belongs to another one. */
export async function checkOwner(disk: Disk, folder: string, owner: VolumeOwner): Promise<void> {
  const expected = { format, ...identifyOwner(owner), hashSeed: owner.hashSeed };
  const path = join(folder, ownerFile);
  const file = await disk.create(path);
  try {
    const bytes = Buffer.alloc(await file.size());
    await file.read(bytes, 0);
    const found = parseOwner(bytes);
    if (found === undefined) {
      const hasData = (await disk.list(join(folder, 'log'))).length > 0;
      if (hasData) throw new VolumeError(`${path} is damaged. ${damagedVolumeAdvice}`);
      await file.truncate(0);
      await file.write(Buffer.from(JSON.stringify(expected)), 0);
    } else requireOwner(found, { folder, owner });
    // An existing file needs the sync, too. Its writer may have been killed before its own sync.
    await file.sync();
    await disk.syncFolder(folder);
  } finally {
    await file.close();
  }
}

function requireOwner(
  found: NonNullable<ReturnType<typeof parseOwner>>,
  { folder, owner }: { readonly folder: string; readonly owner: VolumeOwner },
): void {
  if (found.format !== format) {
    throw new VolumeError(
      `a newer build of r_db has written ${folder}, in format ${found.format}. Nothing was changed: start that build again, or a later one`,
    );
  }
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

/** Undefined: the file is empty or damaged. */
function parseOwner(
  bytes: Buffer,
): ({ readonly format?: unknown } & Record<string, unknown>) | undefined {
  try {
    const parsed: { readonly format?: unknown } = { ...JSON.parse(bytes.toString()) };
    const isNewer = Number(parsed.format) > format;
    const isWhole = parsed.format === format && 'node' in parsed && 'hashSeedCheck' in parsed;
    return isNewer || isWhole ? parsed : undefined;
  } catch {
    return undefined;
  }
}
