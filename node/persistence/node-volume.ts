/** The volume of one node: the copies of its shards in one log. */

import { join } from 'node:path';
import type { Scheduler } from '@r-db/kubernetes/scheduler.ts';
import type { StoredCopyName } from '@r-db/proto/choose-copy.ts';
import { type LogEntry, type Position, start } from '../replication/core/position.ts';
import type { CopyName, StoredName } from '../replication/core/stored-copy.ts';
import type {
  CopySource,
  LoadedCopy,
  LoadedLog,
  ReplicaVolume,
} from '../replication/replica-volume.ts';
import { CopyIndex, isFrameOf, type StoredCopy } from './copy-index.ts';
import { encodeNames, encodeShards } from './copy-names.ts';
import type { Disk } from './disk.ts';
import { watchProgress } from './disk-health.ts';
import { VolumeError } from './errors.ts';
import { IdleCopies } from './idle-copies.ts';
import { limits } from './limits.ts';
import { CopyLoad } from './load-copies.ts';
import { LogCompaction } from './log-compaction.ts';
import { duplicateOffset, type FrameFields, type LogSalt, publicSalt } from './log-frame.ts';
import { logFileName, readLog, type StoredLog } from './log-reader.ts';
import { LogWriter } from './log-writer.ts';
import { recoverLog } from './recover-log.ts';
import { namesOfCopy } from './stored-copies.ts';
import { checkOwner, refuseForeignFiles, type VolumeOwner } from './volume-owner.ts';

export interface NodeVolumeOptions {
  readonly folder: string;
  readonly owner: VolumeOwner;
  readonly disk: Disk;
  readonly scheduler: Scheduler;
  /** Entries count as written only after a sync. The default is false: syncs follow soon. */
  readonly syncsAlways?: boolean;
  /** Resolves when no other process uses the folder. */
  readonly lock: (folder: string) => Promise<Disposable>;
  readonly onWarning: (message: string) => void;
  /** The disk stores nothing now, and the reason. Undefined: it works again. */
  readonly onDiskChange?: (problem: string | undefined) => void;
  /** Called with the number of copies that are being loaded, after each change. */
  readonly onLoading?: (copies: number) => void;
  /**
   * Called when this changes: since when confirmed writes can lack a sync, in the time of the scheduler. Undefined: all
   * writes are synced.
   */
  readonly onUnsynced?: (sinceMs: number | undefined) => void;
  /** The process must end. */
  readonly onFailure: (error: Error) => void;
  /** Only tests change them. */
  readonly sizes?: { readonly fileBytes: number; readonly compactBytesMin: number };
}

interface RequestedLoad {
  readonly copy: StoredCopy;
  readonly load: CopyLoad;
  readonly resolve: (log: LoadedLog | undefined) => void;
  readonly reject: (error: unknown) => void;
}

const none = new Uint8Array(0);
const syncReport = { kind: 'synced', shard: 0, epoch: 0, sequence: 0, applied: 0 } as const;

export class NodeVolume implements ReplicaVolume, AsyncDisposable {
  readonly syncsAlways: boolean;
  readonly #options: NodeVolumeOptions;
  readonly #folder: string;
  readonly #index = new CopyIndex();
  /** `open` reads it from the volume. */
  #salt: LogSalt = publicSalt;
  #source: CopySource | undefined;
  #writer: LogWriter | undefined;
  #compaction: LogCompaction | undefined;
  /** The positions at which the files of the log begin. */
  readonly #files: number[] = [];
  #isRemoving = false;
  #isShardListDue = false;
  #lock: Disposable | undefined;
  #loads: RequestedLoad[] = [];
  #isLoading = false;
  /** The last frame only reports a sync. It needs no further report. */
  #isQuiet = true;
  /** When the first frame after the last quiet time was added. */
  #busySinceMs = 0;
  #isFailing = false;
  #onFailing: (isFailing: boolean) => void = () => {};

  constructor(options: NodeVolumeOptions) {
    this.#options = options;
    this.syncsAlways = options.syncsAlways ?? false;
    this.#folder = join(options.folder, 'log');
  }

  async open(source: CopySource): Promise<ReadonlyMap<number, readonly StoredName[]>> {
    const { folder, owner, disk, lock, scheduler, onWarning, onFailure } = this.#options;
    const { fileBytes, compactBytesMin } = this.#options.sizes ?? limits;
    this.#source = source;
    const watch = { scheduler, onChange: this.#handleDiskChange.bind(this) };
    await watchProgress(watch, () => refuseForeignFiles(disk, folder));
    // The wait for an earlier process is no fault of the disk.
    this.#lock = await lock(folder);
    const { position, files, writeError } = await watchProgress(watch, async (onProgress) => {
      await disk.makeFolder(this.#folder);
      this.#salt = await checkOwner(disk, folder, owner);
      return await recoverLog({ ...this.#storedLog, index: this.#index, onProgress });
    });
    this.#files.push(...files);
    this.#writer = new LogWriter({
      ...this.#storedLog,
      position,
      scheduler,
      fileBytes,
      syncsAlways: this.syncsAlways,
      onNewFile: (from) => {
        this.#files.push(from);
        this.#isShardListDue = true;
      },
      onSynced: (synced, sinceMs) => this.#handleSync(synced, sinceMs),
      onDiskChange: (problem) => this.#handleDiskChange(problem),
      onFailure: ({ message }) => {
        onFailure(new VolumeError(`a sync of ${folder} failed: ${message}`));
      },
    });
    if (writeError !== undefined) {
      this.#writer.reportDiskError(
        `the unsynced end of the log was not written again: ${writeError.message}`,
      );
    }
    const idleCopies = new IdleCopies({
      ...{ ...this.#storedLog, index: this.#index, log: this.#writer, onWarning },
      idleBytes: compactBytesMin,
      append: (fields, content, names) => this.#append(fields, content, { names }),
      isLoading: () => this.#isLoading || this.#loads.length > 0,
    });
    this.#compaction = new LogCompaction({
      ...{ index: this.#index, source, scheduler, bytesMin: compactBytesMin },
      log: this.#writer,
      moveCopy: (shard) => idleCopies.moveCopy(shard),
    });
    return new Map([...this.#index.copies()].map(([shard, { names }]) => [shard, names]));
  }

  storedNames(shard: number): readonly StoredCopyName[] | undefined {
    return this.#writer && namesOfCopy(this.#index.complete(shard));
  }

  watchDisk(onFailing: (isFailing: boolean) => void): void {
    this.#onFailing = onFailing;
  }

  isFullFor(role: 'leader' | 'follower'): boolean {
    // The core must go on, so that this node leaves the in-sync sets. It then stores nothing new.
    if (this.#isFailing) return false;
    const { waitingBytesMax, followerWaitingBytesMax } = limits;
    const most = role === 'leader' ? waitingBytesMax : followerWaitingBytesMax;
    return this.#log.waitingBytes > most;
  }

  whenWritten(task: () => void): void {
    this.#log.whenWritten(task);
  }

  writeNow(): void {
    this.#writer?.writeNow();
  }

  whenSynced(task: () => void): void {
    this.#log.whenSynced(task);
  }

  beginCopy(shard: number, name: CopyName, { epoch, sequence }: Position): void {
    const names = [{ ...name, epoch, sequence }];
    const fields = { kind: 'begin', shard, epoch, sequence, applied: sequence } as const;
    this.#append(fields, encodeNames(names), { names });
  }

  rewriteCopy(shard: number, { epoch, sequence }: Position): void {
    const names = this.#index.complete(shard)?.names ?? [];
    const fields = { kind: 'rewrite', shard, epoch, sequence, applied: sequence } as const;
    this.#append(fields, encodeNames(names), { names });
    // The new copy can contain keys that are removed before the next sync.
    this.#compaction?.measureShrinkage();
  }

  storeEntry(shard: number, entry: LogEntry, applied: number): void {
    const { epoch, sequence, content, checksum } = entry;
    this.#append({ kind: 'entry', shard, epoch, sequence, applied }, content, { checksum });
    this.#countReplay(shard, [entry]);
  }

  #countReplay(shard: number, entries: readonly LogEntry[]): number {
    const bytes = this.#source?.costOf?.(entries) ?? 0;
    this.#index.countReplay(shard, bytes);
    return bytes;
  }

  storeCut(shard: number, cut: Uint8Array, applied: number): void {
    this.#append({ kind: 'cut', shard, epoch: 0, sequence: 0, applied }, cut);
  }

  endCopy(shard: number, sessions: Uint8Array, applied: number): void {
    this.#append({ kind: 'end', shard, epoch: 0, sequence: 0, applied }, sessions);
  }

  addName(shard: number, name: CopyName, follows?: Position): void {
    const { epoch, sequence } = follows ?? start;
    const names = [{ ...name, epoch, sequence }];
    const kind = follows === undefined ? 'name' : 'join';
    const fields = { kind, shard, epoch: 0, sequence: 0, applied: 0 } as const;
    this.#append(fields, encodeNames(names), { names });
  }

  dropCopy(shard: number): void {
    this.#append({ kind: 'drop', shard, epoch: 0, sequence: 0, applied: 0 }, none);
  }

  loadCopy(shard: number, into: LoadedCopy, follows = false): Promise<LoadedLog | undefined> {
    const copy = this.#index.complete(shard);
    if (copy === undefined) {
      return Promise.reject(new VolumeError(`${this.#folder} has no copy of shard ${shard}`));
    }
    const { scheduler } = this.#options;
    const pause = () => new Promise<void>((resolve) => scheduler.after(limits.busyMs, resolve));
    const countReplay = (entries: readonly LogEntry[]) => this.#countReplay(shard, entries);
    const load = new CopyLoad({ shard, from: copy.from, into, follows, pause, countReplay });
    return new Promise((resolve, reject) => {
      this.#loads.push({ copy, load, resolve, reject });
      // The Leases of all shards arrive together. So one pass through the log loads all copies.
      scheduler.after(limits.gatherLoadsMs, () => void this.#loadCopies());
    });
  }

  /** As if the process had been killed: frames that are not written yet are lost. */
  async [Symbol.asyncDispose](): Promise<void> {
    await this.#writer?.close();
    this.#lock?.[Symbol.dispose]();
  }

  get #storedLog(): StoredLog {
    return { disk: this.#options.disk, folder: this.#folder, salt: this.#salt };
  }

  get #log(): LogWriter {
    if (this.#writer === undefined) throw new VolumeError(`${this.#folder} is not open`);
    return this.#writer;
  }

  #append(
    fields: FrameFields,
    content: Uint8Array,
    given: { readonly names?: readonly StoredName[]; readonly checksum?: number } = {},
  ): void {
    if (this.#isShardListDue) this.#appendShardList();
    this.#isShardListDue = fields.kind === 'end';
    const header = this.#log.append(fields, content, given.checksum);
    this.#index.add(header, given.names ?? []);
    this.#setQuiet(fields.kind === 'synced');
  }

  /** The node removes old files itself. So only this list in a later file shows that somebody else has removed one. */
  #appendShardList(): void {
    const shards = Array.from(this.#index.copies(), ([shard]) => shard);
    this.#log.append(syncReport, encodeShards(shards));
  }

  #setQuiet(isQuiet: boolean): void {
    if (isQuiet === this.#isQuiet) return;
    const { scheduler, onUnsynced } = this.#options;
    this.#isQuiet = isQuiet;
    this.#busySinceMs = scheduler.nowMs();
    onUnsynced?.(isQuiet ? undefined : this.#busySinceMs);
  }

  #handleDiskChange(problem: string | undefined): void {
    const { folder, onWarning, onDiskChange } = this.#options;
    this.#isFailing = problem !== undefined;
    if (this.#isFailing) {
      onWarning(
        `${folder} can't be written or read, so this node leaves its shards to others until it can: ${problem}`,
      );
    }
    onDiskChange?.(problem);
    this.#onFailing(this.#isFailing);
  }

  #handleSync(synced: number, sinceMs: number): void {
    void this.#removeFiles(synced);
    void this.#compaction?.compact(this.#measureNeededLog());
    // Without a later frame, nothing would show that the last frames were synced.
    if (this.#isQuiet) return;
    if (this.#log.end > synced) {
      // Writes that were confirmed before `sinceMs` are in the sync.
      this.#options.onUnsynced?.(Math.max(sinceMs, this.#busySinceMs));
      return;
    }
    this.#append(syncReport, none);
  }

  /** Omits the files that only wait for their removal. Otherwise each compaction would cause the next one. */
  #measureNeededLog(): number {
    const { oldest } = this.#index;
    const copy = oldest === undefined ? undefined : this.#index.complete(oldest);
    const first = copy && this.#files.findLast((from) => from <= copy.from);
    return this.#log.end - (first ?? this.#files[0] ?? 0);
  }

  /**
   * Removes the files before all copies. Each removal is synced before the next one. So a power
   * failure can bring back only the last one, and leaves no gap.
   */
  async #removeFiles(synced: number): Promise<void> {
    // A new copy can begin behind `synced` while files are removed.
    const needed = Math.min(this.#index.neededFrom(synced), synced);
    const { disk, folder, onWarning } = this.#options;
    if (this.#isRemoving) return;
    this.#isRemoving = true;
    try {
      for (let next = this.#files[1]; next !== undefined && next <= needed; next = this.#files[1]) {
        await disk.remove(join(this.#folder, logFileName(this.#files[0] ?? 0)));
        await disk.syncFolder(this.#folder);
        this.#files.shift();
      }
    } catch (error) {
      onWarning(`old files of ${folder} can't be removed: ${(error as Error).message}`);
    } finally {
      this.#isRemoving = false;
    }
  }

  async #loadCopies(): Promise<void> {
    if (this.#isLoading || this.#loads.length === 0) return;
    this.#isLoading = true;
    const loads = new Map(this.#loads.map((one) => [one.load.shard, one]));
    this.#loads = [];
    this.#options.onLoading?.(loads.size);
    const from = Math.min(...[...loads.values()].map(({ load }) => load.from));
    const until = this.#log.end;
    try {
      await new Promise<void>((resolve) => this.whenWritten(resolve));
      let measuredAt = from;
      const end = await readLog(this.#storedLog, { from, until }, async (header, content) => {
        if (header.position - measuredAt >= limits.loadMeasureBytes) {
          measuredAt = header.position;
          this.#compaction?.measureShrinkage();
        }
        const shard = header.shard % duplicateOffset;
        const requested = loads.get(shard);
        if (requested === undefined || !isFrameOf(header, shard, requested.copy)) return;
        try {
          await requested.load.add(header, content);
        } catch (error) {
          loads.delete(shard);
          requested.reject(error);
        }
      });
      if (end.position < until) {
        throw new VolumeError(
          `the log in ${this.#folder} is damaged: it ends at byte ${end.position} instead of ${until}`,
        );
      }
      for (const { load, resolve, reject } of loads.values()) {
        await load.finish().then(resolve, reject);
      }
    } catch (error) {
      // Damage of the log doesn't show that the disk fails now.
      if (!(error instanceof VolumeError)) {
        this.#log.reportDiskError(`a read of the log failed: ${(error as Error).message}`);
      }
      for (const { reject } of loads.values()) reject(error);
    } finally {
      this.#isLoading = false;
      this.#options.onLoading?.(0);
      void this.#loadCopies();
    }
  }
}
