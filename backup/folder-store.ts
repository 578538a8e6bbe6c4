/** Backups in a folder, for example on a mounted volume. */
import { createReadStream } from 'node:fs';
import { mkdir, open, readdir, rename, rm, rmdir } from 'node:fs/promises';
import { dirname, join, resolve } from 'node:path';
import { type BackupStore, MissingObjectError } from './backup-store.ts';

/** Files that are not complete have this ending. */
const partial = '.partial';

export class FolderStore implements BackupStore {
  readonly name: string;

  constructor(folder: string) {
    this.name = resolve(folder);
  }

  async reserve(backup: string): Promise<boolean> {
    await mkdir(this.name, { recursive: true });
    try {
      await mkdir(join(this.name, backup));
      // Otherwise a power failure could undo this, but not the removal of older backups.
      await syncFolder(this.name);
      return true;
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code !== 'EEXIST') throw error;
      return false;
    }
  }

  async write(name: string, content: AsyncIterable<Uint8Array>): Promise<void> {
    const path = join(this.name, name);
    await mkdir(dirname(path), { recursive: true });
    // The group can read, because the Job of a restore can have another user with the same fsGroup.
    const file = await open(path + partial, 'w', 0o640);
    try {
      for await (const chunk of content) await file.writeFile(chunk);
      await file.sync();
    } finally {
      await file.close();
    }
    await rename(path + partial, path);
    await syncFolder(dirname(path));
  }

  async *read(name: string): AsyncGenerator<Uint8Array> {
    try {
      yield* createReadStream(join(this.name, name), { highWaterMark: 1024 * 1024 });
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code !== 'ENOENT') throw error;
      throw new MissingObjectError(`${name} is missing`);
    }
  }

  async list(): Promise<readonly string[]> {
    return (await listFiles(this.name)).sort();
  }

  async remove(name: string): Promise<void> {
    const path = join(this.name, name);
    await rm(path, { force: true });
    // Other backups may still be in the folder.
    await rmdir(dirname(path)).catch(() => undefined);
  }
}

async function syncFolder(path: string): Promise<void> {
  const folder = await open(path, 'r');
  await folder.sync().finally(() => folder.close());
}

/** Returns the paths of all files below a folder, with `/` between their parts. */
async function listFiles(folder: string): Promise<string[]> {
  const entries = await readdir(folder, { withFileTypes: true }).catch(
    (error: NodeJS.ErrnoException) => {
      if (error.code === 'ENOENT') return [];
      throw error;
    },
  );
  const paths = entries.filter((entry) => entry.isFile()).map(({ name }) => name);
  for (const entry of entries) {
    // Most volumes have this folder, which only root can read.
    if (!entry.isDirectory() || entry.name === 'lost+found') continue;
    for (const path of await listFiles(join(folder, entry.name))) {
      paths.push(`${entry.name}/${path}`);
    }
  }
  return paths;
}
