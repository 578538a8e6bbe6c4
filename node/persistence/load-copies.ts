/**
 * Loads stored copies into the engine. It repeats what happened to a copy, in the same order: parts of
 * snapshots are installed between the entries between which they were installed then.
 */

import type { Epoch } from '../replication/core/identity.ts';
import type { LogEntry } from '../replication/core/position.ts';
import type { LoadedCopy, LoadedLog } from '../replication/replica-volume.ts';
import { VolumeError } from './errors.ts';
import { limits } from './limits.ts';
import type { FrameHeader } from './log-frame.ts';

export interface CopyLoadOptions {
  readonly shard: number;
  /** The position of the first frame of the copy. */
  readonly from: number;
  readonly into: LoadedCopy;
  /** Entries that are not known to be committed are returned instead of applied. */
  readonly follows: boolean;
  /** Waits a short time, because the engine is busy. */
  readonly pause: () => Promise<void>;
  /** Called for applied entries. Returns the bytes of memory that they have written. */
  readonly countReplay: (entries: readonly LogEntry[]) => number;
}

export class CopyLoad {
  readonly #options: CopyLoadOptions;
  /** Entries that are not known to be committed. A later entry can replace them. */
  #pending: LogEntry[] = [];
  /** The last applied entry; undefined if any entry can follow. */
  #applied: number | undefined;
  /** The epoch of that entry; undefined if it is not known. */
  #appliedEpoch: number | undefined;
  #isComplete = false;
  #isOther = false;
  #sliceBytes = 0;

  constructor(options: CopyLoadOptions) {
    this.#options = options;
  }

  get shard(): number {
    return this.#options.shard;
  }

  get from(): number {
    return this.#options.from;
  }

  /** Repeats the effect of a frame of this shard. `content` is copied if it is kept. */
  async add(header: FrameHeader, content: Buffer): Promise<void> {
    const { from, into } = this.#options;
    switch (header.kind) {
      case 'begin':
      case 'rewrite':
        if (header.position === from) {
          into.create();
          // A loaded copy has no position until its leadership begins.
          const isUnknown = header.kind === 'rewrite' && header.sequence === 0;
          this.#applied = isUnknown ? undefined : header.sequence;
          this.#appliedEpoch = isUnknown ? undefined : header.epoch;
        } else if (header.kind === 'begin') {
          // The frames that follow belong to another copy, which was never completed.
          this.#isOther = true;
        }
        return;
      case 'entry':
        if (this.#isOther) return;
        await this.#applyTo(header.applied);
        this.#addEntry(header, content);
        return;
      case 'cut':
        if (this.#isComplete) return;
        await this.#applyTo(header.applied);
        await this.#install(content);
        return;
      case 'end':
        if (this.#isComplete) return;
        await this.#applyTo(header.applied);
        into.complete(Uint8Array.from(content));
        this.#isComplete = true;
        return;
      case 'name':
        await this.#applyTo(Number.POSITIVE_INFINITY);
        this.#applied = undefined;
        this.#appliedEpoch = undefined;
        this.#isOther = false;
        return;
      case 'join':
        this.#isOther = false;
        return;
      case 'drop':
      case 'moved':
      case 'synced':
        return;
      default:
        header.kind satisfies never;
    }
  }

  /**
   * Applies the last entries, too, unless the copy follows. They may not have been committed, but the next
   * generation begins with them, as a new leader commits the entries that it inherits.
   */
  async finish(): Promise<LoadedLog | undefined> {
    if (!this.#options.follows) {
      await this.#applyTo(Number.POSITIVE_INFINITY);
      return undefined;
    }
    const sequence = this.#applied;
    const epoch = this.#appliedEpoch as Epoch | undefined;
    if (sequence === undefined || epoch === undefined) {
      throw new VolumeError(`the stored copy of shard ${this.shard} has no position`);
    }
    return { applied: { epoch, sequence }, pending: this.#pending };
  }

  #addEntry({ epoch, sequence, checksum, position }: FrameHeader, content: Buffer): void {
    const applied = this.#applied ?? sequence - 1;
    this.#applied = applied;
    if (sequence <= applied) return;
    const index = sequence - applied - 1;
    if (index > this.#pending.length) {
      throw new VolumeError(`an entry is missing before position ${position} of the log`);
    }
    if (this.#pending[index]?.epoch === epoch) return;
    this.#pending.length = index;
    const entry = { epoch: epoch as Epoch, sequence, checksum, content: Uint8Array.from(content) };
    this.#pending.push(entry);
  }

  async #applyTo(sequence: number): Promise<void> {
    const { into, pause, countReplay } = this.#options;
    const applied = this.#applied ?? 0;
    const count = Math.min(Math.max(sequence - applied, 0), this.#pending.length);
    if (count === 0) return;
    const entries = this.#pending.splice(0, count);
    while (!into.apply(entries)) await pause();
    this.#appliedEpoch = entries.at(-1)?.epoch;
    this.#applied = applied + count;
    // One chunk of the log can have thousands of patches, and each copies its whole value.
    this.#sliceBytes += countReplay(entries);
    if (this.#sliceBytes < limits.replaySliceBytes) return;
    this.#sliceBytes = 0;
    await pause();
  }

  async #install(cut: Buffer): Promise<void> {
    const { into, pause, shard } = this.#options;
    for (;;) {
      const outcome = into.install(cut);
      if (outcome === 'installed') return;
      if (outcome !== undefined && outcome !== 'busy') {
        throw new VolumeError(
          `there is no memory for the stored data of shard ${shard}: raise the memory limit of the node`,
        );
      }
      await pause();
    }
  }
}
