/**
 * Appends frames to the log of a volume. Only one write and one sync are in progress at a time, so
 * that a slow disk can't occupy all threads of libuv. DNS requests need them, too.
 *
 * Small writes happen in this thread, because a hand-over to another thread costs more than the write. The
 * system only copies the bytes then. It can let a write wait for the disk during a sync, or if the disk is
 * slow. So other threads write at these times, and a disk that hangs can't stop this thread.
 *
 * Frames that arrive during a write go out together in the next one. A failed write is repeated at the
 * same place, because it fails when the disk is full. A failed sync is never repeated: the system may
 * have dropped the data, and the next sync would succeed without it (rule: sync-retried).
 */

import { join } from 'node:path';
import { crc32 } from 'node:zlib';
import type { Scheduler } from '@r-db/kubernetes/scheduler.ts';
import type { Disk, DiskFile } from './disk.ts';
import { DiskHealth } from './disk-health.ts';
import { limits } from './limits.ts';
import {
  type FrameFields,
  type FrameHeader,
  headerBytes,
  type LogSalt,
  writeHeader,
} from './log-frame.ts';
import { logFileName } from './log-reader.ts';

export interface LogWriterOptions {
  readonly disk: Disk;
  readonly folder: string;
  readonly salt: LogSalt;
  /** The log continues at this position, with a new file. */
  readonly position: number;
  readonly scheduler: Scheduler;
  /** A file begins at this position. */
  readonly onNewFile: (position: number) => void;
  /** Length at which the next file begins. */
  readonly fileBytes: number;
  /** `whenWritten` waits for the sync, which follows each write at once. */
  readonly syncsAlways: boolean;
  /** The log is synced up to this position. It has all frames that were added before `sinceMs`. */
  readonly onSynced: (position: number, sinceMs: number) => void;
  /** The disk stores nothing now, and the reason. Undefined: it works again. */
  readonly onDiskChange: (problem: string | undefined) => void;
  /** A sync has failed. The process must end, and start again with what the disk has. */
  readonly onFailure: (error: Error) => void;
}

/** A buffer of frames. They are written together. */
interface Block {
  readonly bytes: Buffer;
  used: number;
  /** When its first frame was added. */
  readonly addedMs: number;
  /** When its first frame was added, and the disk had time for all earlier bytes. */
  readonly sinceMs: number;
}

export class LogWriter {
  readonly #options: LogWriterOptions;
  /** The first one is being written, if `#isWriting`. Frames are added to the last one. */
  readonly #blocks: Block[] = [];
  #spare: Buffer | undefined;
  /** The position after the last frame. */
  #end: number;
  #written: number;
  #synced: number;
  #waiting: { readonly position: number; readonly task: () => void }[] = [];
  /** These tasks wait for a sync, which then follows at once. */
  #urgent: { readonly position: number; readonly task: () => void }[] = [];
  #file: { readonly from: number; readonly opened: DiskFile } | undefined;
  /** Files that are full, but not synced yet. */
  readonly #full: DiskFile[] = [];
  #isWriting = false;
  #isRequested = false;
  #isSyncing = false;
  #hasNewFolderEntry = false;
  #cancelSync: (() => void) | undefined;
  /** When the sync in progress began, and the disk had time for its bytes. */
  #syncSinceMs: number | undefined;
  readonly #health: DiskHealth;
  /** How many writes in a row took long in this thread. */
  #slowWrites = 0;
  /** Until then, other threads write. */
  #handsOverUntilMs = Number.NEGATIVE_INFINITY;
  #isClosed = false;

  constructor(options: LogWriterOptions) {
    this.#options = options;
    this.#health = new DiskHealth({
      scheduler: options.scheduler,
      waitsSinceMs: () => this.#waitsSinceMs,
      onChange: options.onDiskChange,
    });
    this.#end = options.position;
    this.#written = options.position;
    this.#synced = options.position;
  }

  /** The position of the next frame. */
  get end(): number {
    return this.#end;
  }

  /** Everything before this position survives what the writer promises. */
  get #stored(): number {
    return this.#options.syncsAlways ? this.#synced : this.#written;
  }

  /** Bytes that are not written yet. */
  get waitingBytes(): number {
    return this.#end - this.#written;
  }

  /** Reports a failed operation of other code on this disk. The disk then counts as failing, as after a failed write. */
  reportDiskError(problem: string): void {
    if (!this.#isClosed) this.#health.report(problem);
  }

  /** Adds a frame and returns its header. The content is copied. */
  append(fields: FrameFields, content: Uint8Array, checksum = crc32(content)): FrameHeader {
    const { length } = content;
    const header = { ...fields, length, checksum, synced: this.#synced, position: this.#end };
    const block = this.#blockFor(headerBytes + length);
    writeHeader(block.bytes, block.used, header, this.#options.salt);
    block.bytes.set(content, block.used + headerBytes);
    block.used += headerBytes + length;
    this.#end += headerBytes + length;
    this.#requestWrite();
    return header;
  }

  /**
   * Writes the waiting frames in this thread, if the disk probably takes them at once. Then the tasks of `whenWritten`
   * run in this call. Otherwise the writer continues by itself.
   */
  writeNow(): void {
    const [block] = this.#blocks;
    const file = this.#file;
    if (block === undefined || file === undefined || !this.#takesNow(block)) return;
    const { scheduler } = this.#options;
    const at = this.#written - file.from;
    if (at >= this.#options.fileBytes) return;
    const startMs = scheduler.nowMs();
    let isWritten = false;
    try {
      isWritten = file.opened.writeNow(block.bytes.subarray(0, block.used), at);
    } catch {
      // The next write has the same error, and reports it.
    }
    const endMs = scheduler.nowMs();
    const tookMs = endMs - startMs;
    this.#slowWrites = tookMs < limits.slowWriteMs ? 0 : this.#slowWrites + 1;
    if (this.#slowWrites >= limits.slowWritesMax) {
      this.#handsOverUntilMs = endMs + tookMs * limits.handOverTimes;
    }
    if (isWritten) this.#endWrite(block);
  }

  /** Runs the task when all frames that were added so far are written, and synced if necessary. */
  whenWritten(task: () => void): void {
    if (this.#stored === this.#end) task();
    else this.#waiting.push({ position: this.#end, task });
  }

  /** Runs the task when all frames that were added so far are synced. Other syncs don't delay it. */
  whenSynced(task: () => void): void {
    if (this.#synced === this.#end) {
      task();
      return;
    }
    this.#urgent.push({ position: this.#end, task });
    if (this.#cancelSync === undefined) return;
    this.#cancelSync();
    void this.#sync();
  }

  /** Frames that are not written are lost, as if the process had been killed. */
  async close(): Promise<void> {
    this.#isClosed = true;
    this.#health.close();
    this.#cancelSync?.();
    await this.#closeFiles();
  }

  /** Call this again when the operation in progress has ended. */
  async #closeFiles(): Promise<void> {
    if (this.#isWriting || this.#isSyncing) return;
    const files = [...this.#full.splice(0), this.#file?.opened];
    this.#file = undefined;
    await Promise.all(files.map((file) => file?.close()));
  }

  /** Clients can wait for writes, and with `syncsAlways` for syncs. */
  get #waitsSinceMs(): number | undefined {
    const [first] = this.#blocks;
    const writeMs = first && first.sinceMs + timeForBytesMs(first.used);
    if (this.#syncSinceMs === undefined) return writeMs;
    const extraMs = this.#options.syncsAlways ? 0 : limits.syncExtraMs;
    return Math.min(writeMs ?? Number.POSITIVE_INFINITY, this.#syncSinceMs + extraMs);
  }

  #takesNow({ used }: Block): boolean {
    const isBusy = this.#isWriting || this.#isSyncing || this.#isClosed;
    if (isBusy || this.#health.hasProblem || used > limits.writeNowBytesMax) return false;
    return this.#options.scheduler.nowMs() >= this.#handsOverUntilMs;
  }

  #blockFor(bytes: number): Block {
    const last = this.#blocks.at(-1);
    const isOut = this.#isWriting && this.#blocks.length === 1;
    if (last !== undefined && !isOut && last.used + bytes <= last.bytes.length) return last;
    const spare = bytes <= limits.bufferBytes ? this.#spare : undefined;
    if (spare !== undefined) this.#spare = undefined;
    const buffer = spare ?? Buffer.allocUnsafe(Math.max(bytes, limits.bufferBytes));
    const addedMs = this.#options.scheduler.nowMs();
    const sinceMs = addedMs + timeForBytesMs(this.waitingBytes);
    const block = { bytes: buffer, used: 0, addedMs, sinceMs };
    this.#blocks.push(block);
    return block;
  }

  /** The frames of all shards in this task of the event loop go out together. */
  #requestWrite(): void {
    if (this.#isWriting || this.#isRequested) return;
    this.#isRequested = true;
    queueMicrotask(() => {
      this.#isRequested = false;
      void this.#writeBlocks();
    });
  }

  async #writeBlocks(): Promise<void> {
    if (this.#isWriting || this.#isClosed) return;
    this.writeNow();
    if (this.#blocks.length === 0) return;
    this.#isWriting = true;
    for (let block = this.#blocks[0]; block !== undefined; block = this.#blocks[0]) {
      const bytes = block.bytes.subarray(0, block.used);
      const isWritten = await this.#writeUntilDone(bytes);
      if (!isWritten) {
        this.#isWriting = false;
        await this.#closeFiles();
        return;
      }
      this.#endWrite(block);
    }
    this.#isWriting = false;
  }

  #endWrite({ bytes, used }: Block): void {
    this.#blocks.shift();
    this.#written += used;
    if (bytes.length === limits.bufferBytes) this.#spare = bytes;
    this.#scheduleSync();
    this.#runWaiting();
  }

  /** Returns false if the writer was closed. */
  async #writeUntilDone(bytes: Buffer): Promise<boolean> {
    const { scheduler } = this.#options;
    this.#health.watch();
    while (!this.#isClosed) {
      try {
        const { opened, from } = await this.#currentFile();
        await opened.write(bytes, this.#written - from);
        return !this.#isClosed;
      } catch (error) {
        this.#health.report((error as Error).message);
        await new Promise<void>((resolve) => scheduler.after(limits.retryMs, resolve));
      }
    }
    return false;
  }

  async #currentFile(): Promise<{ readonly from: number; readonly opened: DiskFile }> {
    const file = this.#file;
    const { disk, folder, fileBytes, onNewFile } = this.#options;
    if (file !== undefined && this.#written - file.from < fileBytes) return file;
    const from = this.#written;
    const opened = await disk.create(join(folder, logFileName(from)));
    if (file !== undefined) this.#full.push(file.opened);
    this.#hasNewFolderEntry = true;
    this.#file = { from, opened };
    onNewFile(from);
    return this.#file;
  }

  #runWaiting(): void {
    const due = this.#waiting.findIndex(({ position }) => position > this.#stored);
    const tasks = this.#waiting.splice(0, due < 0 ? this.#waiting.length : due);
    for (const { task } of tasks) task();
  }

  #scheduleSync(): void {
    if (this.#cancelSync !== undefined || this.#isSyncing || this.#isClosed) return;
    const { scheduler, syncsAlways } = this.#options;
    if (syncsAlways || this.#urgent.length > 0) void this.#sync();
    else this.#cancelSync = scheduler.after(limits.syncMs, () => void this.#sync());
  }

  async #sync(): Promise<void> {
    this.#cancelSync = undefined;
    this.#isSyncing = true;
    const sinceMs = this.#options.scheduler.nowMs();
    this.#syncSinceMs = sinceMs + timeForBytesMs(this.#written - this.#synced);
    this.#health.watch();
    const { disk, folder, onSynced, onFailure } = this.#options;
    const position = this.#written;
    // Followers acknowledge entries before they are written, and this sync lacks those.
    const coveredMs = this.#blocks[0]?.addedMs ?? sinceMs;
    const full = [...this.#full];
    const current = this.#file?.opened;
    try {
      for (const file of full) await file.sync();
      await current?.sync();
      if (this.#hasNewFolderEntry) {
        this.#hasNewFolderEntry = false;
        await disk.syncFolder(folder);
      }
      this.#full.splice(0, full.length);
      for (const file of full) await file.close();
    } catch (error) {
      onFailure(error as Error);
      return;
    } finally {
      this.#isSyncing = false;
      this.#syncSinceMs = undefined;
    }
    if (this.#isClosed) {
      await this.#closeFiles();
      return;
    }
    this.#synced = position;
    this.#runWaiting();
    const urgent = this.#urgent;
    this.#urgent = urgent.filter((one) => one.position > position);
    for (const one of urgent) if (one.position <= position) one.task();
    onSynced(position, coveredMs);
    if (this.#written > position) this.#scheduleSync();
  }
}

/** How long a slow disk that works needs for so many bytes. */
const timeForBytesMs = (bytes: number): number => (bytes / limits.bytesPerSecondMin) * 1_000;
