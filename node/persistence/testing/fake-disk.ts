/**
 * A disk in memory that behaves like a real one when the power fails: each page of 4 KiB that was
 * written since the last sync is either stored or lost, and so is each new file.
 */

import { dirname } from 'node:path';
import type { Disk, DiskFile } from '../disk.ts';

const pageBytes = 4_096;
const noFault = (): void => {};

export type DiskCall = 'open' | 'read' | 'write' | 'sync' | 'truncate' | 'remove' | 'syncFolder';

interface FakeFile {
  /** What programs read. */
  bytes: Buffer;
  /** What a power failure can't change. */
  synced: Buffer;
  /** Pages that were written since the last sync. */
  readonly dirty: Set<number>;
  /** Pages that no sync stores until they are written again. */
  failed?: Set<number>;
  /** The entry in its folder is synced. */
  isListed: boolean;
}

export class FakeDisk implements Disk {
  readonly files = new Map<string, FakeFile>();
  /** Removed files whose folder is not synced yet. They can return. */
  #removed = new Map<string, FakeFile>();
  /** Called before each operation. It can throw, or return a promise that delays the operation. */
  fault: (call: DiskCall, path: string) => void | Promise<void> = noFault;

  async makeFolder(): Promise<void> {}

  async list(folder: string): Promise<readonly string[]> {
    const paths = [...this.files.keys()].filter((path) => dirname(path) === folder);
    return paths.map((path) => path.slice(folder.length + 1));
  }

  async open(path: string): Promise<DiskFile> {
    await this.fault('open', path);
    const file = this.files.get(path);
    if (file === undefined) throw new Error(`ENOENT: ${path}`);
    return this.#handle(path, file);
  }

  async create(path: string): Promise<DiskFile> {
    await this.fault('open', path);
    let file = this.files.get(path);
    if (file === undefined) {
      const empty = Buffer.alloc(0);
      file = { bytes: empty, synced: empty, dirty: new Set(), isListed: false };
      this.files.set(path, file);
    }
    return this.#handle(path, file);
  }

  async remove(path: string): Promise<void> {
    await this.fault('remove', path);
    const file = this.files.get(path);
    if (file === undefined) return;
    this.files.delete(path);
    if (file.isListed) this.#removed.set(path, file);
  }

  async syncFolder(folder: string): Promise<void> {
    await this.fault('syncFolder', folder);
    for (const [path, file] of this.files) if (dirname(path) === folder) file.isListed = true;
    for (const path of this.#removed.keys()) {
      if (dirname(path) === folder) this.#removed.delete(path);
    }
  }

  /** Returns a disk with the current content. */
  copy(): FakeDisk {
    const next = new FakeDisk();
    for (const [path, file] of this.files) next.files.set(path, { ...file, dirty: new Set() });
    return next;
  }

  /** As Linux after a failed sync: programs can still read the pages, but they count as clean. */
  failWriteback(): void {
    for (const file of this.files.values()) {
      file.failed = new Set(file.dirty);
      file.dirty.clear();
    }
  }

  /** The power fails. `random` decides about each page and file that is not synced. */
  failPower(random: () => number): FakeDisk {
    const next = new FakeDisk();
    for (const [path, file] of [...this.files, ...this.#removed]) {
      const isRemoved = this.#removed.get(path) === file;
      if ((isRemoved || !file.isListed) && random() < 0.5) continue;
      const bytes = keepPages(file, random);
      next.files.set(path, { bytes, synced: bytes, dirty: new Set(), isListed: true });
    }
    return next;
  }

  #handle(path: string, file: FakeFile): DiskFile {
    return {
      size: async () => file.bytes.length,
      read: async (into, at) => {
        await this.fault('read', path);
        return file.bytes.copy(into, 0, at, at + into.length);
      },
      write: async (bytes, at) => {
        const given = Buffer.from(bytes);
        await this.fault('write', path);
        writeBytes(file, given, at);
      },
      writeNow: (bytes, at) => {
        // A fault can delay the write.
        if (this.fault !== noFault) return false;
        writeBytes(file, Buffer.from(bytes), at);
        return true;
      },
      sync: async () => {
        const { bytes } = file;
        const pages = [...file.dirty];
        await this.fault('sync', path);
        file.synced = withoutFailedPages(file, bytes);
        // Pages that were written during the sync can still be lost.
        if (file.bytes === bytes) for (const page of pages) file.dirty.delete(page);
      },
      truncate: async (length) => {
        await this.fault('truncate', path);
        markDirty(file, Math.min(length, file.bytes.length), file.bytes.length);
        file.bytes = Buffer.from(file.bytes.subarray(0, length));
      },
      close: async () => {},
    };
  }
}

function writeBytes(file: FakeFile, bytes: Buffer, at: number): void {
  const end = at + bytes.length;
  const next = Buffer.alloc(Math.max(file.bytes.length, end));
  file.bytes.copy(next);
  bytes.copy(next, at);
  file.bytes = next;
  markDirty(file, at, end);
}

function markDirty(file: FakeFile, from: number, to: number): void {
  for (let page = Math.floor(from / pageBytes); page * pageBytes < to; page++) {
    file.dirty.add(page);
    file.failed?.delete(page);
  }
}

function withoutFailedPages({ failed, synced }: FakeFile, bytes: Buffer): Buffer {
  if (failed === undefined) return bytes;
  const stored = Buffer.from(bytes);
  for (const page of failed) {
    const range = [page * pageBytes, (page + 1) * pageBytes] as const;
    synced.subarray(...range).copy(stored.subarray(...range).fill(0));
  }
  return stored;
}

function keepPages({ bytes, synced, dirty }: FakeFile, random: () => number): Buffer {
  // The new size is lost, too, if the last page is.
  const isLonger = random() < 0.8;
  const kept = Buffer.alloc(isLonger ? bytes.length : Math.min(synced.length, bytes.length));
  synced.copy(kept);
  for (const page of dirty) {
    if (random() < 0.5) {
      bytes.copy(kept, page * pageBytes, page * pageBytes, (page + 1) * pageBytes);
    }
  }
  return kept;
}
