/**
 * Reads the log of a volume, and finds its end (rule: damage-cut-off).
 *
 * A power failure can lose any part that was not synced. So the first invalid frame is the end of the
 * log, if it comes after the last synced position. A later valid frame can prove that it was synced.
 * Then the volume is damaged, and nothing is cut off.
 */

import { join } from 'node:path';
import { crc32 } from 'node:zlib';
import { damagedVolumeAdvice } from '@r-db/proto/damaged-volume.ts';
import type { Disk, DiskFile } from './disk.ts';
import { VolumeError } from './errors.ts';
import { limits } from './limits.ts';
import { type FrameHeader, headerBytes, type LogSalt, readHeader } from './log-frame.ts';

export interface StoredLog {
  readonly disk: Disk;
  readonly folder: string;
  readonly salt: LogSalt;
}

export interface LogFile {
  readonly path: string;
  /** The position of its first byte in the log. */
  readonly from: number;
}

export interface LogEnd {
  readonly position: number;
  /** Files that contain nothing before the end. Only a power failure leaves them. */
  readonly lost: readonly LogFile[];
}

/** Called for each frame. `content` is valid until the returned promise resolves. */
export type OnFrame = (header: FrameHeader, content: Buffer) => void | Promise<void>;

const digits = 16;

export const logFileName = (position: number): string => String(position).padStart(digits, '0');

export const isLogFileName = (name: string): boolean => /^\d{16}$/.test(name);

/** Returns the files of the log, the oldest first. */
export async function listLogFiles(disk: Disk, folder: string): Promise<readonly LogFile[]> {
  const names = (await disk.list(folder)).filter(isLogFileName).sort();
  return names.map((name) => ({ path: join(folder, name), from: Number(name) }));
}

/**
 * Reads all frames from the file with the position `from` on. Throws VolumeError if a synced part is
 * damaged.
 */
export async function readLog(
  log: StoredLog,
  { from = 0, until = Number.POSITIVE_INFINITY }: { from?: number; until?: number },
  onFrame: OnFrame,
): Promise<LogEnd> {
  const { disk, folder, salt } = log;
  const all = await listLogFiles(disk, folder);
  const first = all.findLastIndex((file) => file.from <= from);
  const files = all.slice(Math.max(first, 0));
  let position = files[0]?.from ?? 0;
  for (const [index, file] of files.entries()) {
    if (file.from !== position) return await endAt(log, position, files.slice(index));
    const opened = await disk.open(file.path);
    try {
      const { end, isWhole } = await readFrames(opened, { from: position, until, salt }, onFrame);
      position = end;
      if (end >= until) break;
      if (!isWhole) return await endAt(log, position, files.slice(index));
    } finally {
      await opened.close();
    }
  }
  return { position, lost: [] };
}

/** Reads the frames of a file. `isWhole`: there is nothing after the last valid one. */
async function readFrames(
  file: DiskFile,
  { from, until, salt }: { readonly from: number; readonly until: number; readonly salt: LogSalt },
  onFrame: OnFrame,
): Promise<{ readonly end: number; readonly isWhole: boolean }> {
  let chunk: Buffer = Buffer.alloc(0);
  let at = 0;
  let end = from;
  const size = await file.size();
  /** Makes `bytes` available after `at`. Returns false if the file is shorter. */
  const fill = async (bytes: number): Promise<boolean> => {
    if (chunk.length - at >= bytes) return true;
    if (end - from + bytes > size) return false;
    const next = Buffer.allocUnsafe(Math.min(Math.max(bytes, limits.readBytes), size - end + from));
    const read = await file.read(next, end - from);
    chunk = next.subarray(0, read);
    at = 0;
    return read >= bytes;
  };
  while (end < until && (await fill(headerBytes))) {
    const header = readHeader(chunk, at, { position: end, salt });
    if (header === undefined || !(await fill(headerBytes + header.length))) break;
    const content = chunk.subarray(at + headerBytes, at + headerBytes + header.length);
    if (crc32(content) !== header.checksum) break;
    await onFrame(header, content);
    at += headerBytes + header.length;
    end += headerBytes + header.length;
  }
  return { end, isWhole: end - from === size };
}

/** The frame at `position` is invalid. Throws if it was synced. `files`: those from there on. */
async function endAt(
  { disk, folder, salt }: StoredLog,
  position: number,
  files: readonly LogFile[],
): Promise<LogEnd> {
  for (const { path, from } of files) {
    const file = await disk.open(path);
    try {
      const synced = await highestSynced(file, { from, after: position, salt });
      if (synced > position) {
        throw new VolumeError(
          `the log in ${folder} is damaged at position ${position}, although it was synced up to ${synced}. ${damagedVolumeAdvice}`,
        );
      }
    } finally {
      await file.close();
    }
  }
  return { position, lost: files.filter(({ from }) => from > position) };
}

/** Finds the valid headers after an invalid frame, and returns the highest synced position. */
async function highestSynced(
  file: DiskFile,
  { from, after, salt }: { readonly from: number; readonly after: number; readonly salt: LogSalt },
): Promise<number> {
  const size = await file.size();
  const chunk = Buffer.allocUnsafe(limits.readBytes);
  let synced = 0;
  let start = Math.max(after - from, 0);
  while (start + headerBytes <= size) {
    const read = await file.read(chunk, start);
    const bytes = chunk.subarray(0, read);
    let at = bytes.indexOf(salt.marker);
    for (; at >= 0; at = bytes.indexOf(salt.marker, at + 1)) {
      const header = readHeader(bytes, at, { position: from + start + at, salt });
      synced = Math.max(synced, header?.synced ?? 0);
    }
    // A header can begin at the end of the chunk.
    start += Math.max(read - headerBytes + 1, 1);
  }
  return synced;
}
