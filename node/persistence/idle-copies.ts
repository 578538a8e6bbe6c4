/**
 * Moves a stored copy that is not in memory to the end of the log. Its shard can wait for days, and the copy would
 * keep all later files. Its frames are repeated as a duplicate, which counts only after the frame `moved`.
 */

import type { StoredName } from '../replication/core/stored-copy.ts';
import { type CopyIndex, isFrameOf, type StoredCopy } from './copy-index.ts';
import { namesOf } from './copy-names.ts';
import { VolumeError } from './errors.ts';
import { limits } from './limits.ts';
import { duplicateOffset, type FrameFields } from './log-frame.ts';
import { readLog, type StoredLog } from './log-reader.ts';
import type { LogWriter } from './log-writer.ts';

export interface IdleCopiesOptions extends StoredLog {
  readonly index: CopyIndex;
  readonly log: Pick<LogWriter, 'end' | 'waitingBytes' | 'whenWritten'>;
  /** A copy is idle when the log has grown by so many bytes without it. */
  readonly idleBytes: number;
  readonly append: (fields: FrameFields, content: Uint8Array, names: readonly StoredName[]) => void;
  /** Loads read the old place of their copies. */
  readonly isLoading: () => boolean;
  readonly onWarning: (message: string) => void;
}

export class IdleCopies {
  readonly #options: IdleCopiesOptions;
  /** The end of the log at the start of the node, or after the last failure. Most copies are loaded soon after the start. */
  #waitsFrom: number;

  constructor(options: IdleCopiesOptions) {
    this.#options = options;
    this.#waitsFrom = options.log.end;
  }

  /** Returns false if the copy is not idle, or can't be read. Only one call can be in progress. */
  async moveCopy(shard: number): Promise<boolean> {
    const { index, log, idleBytes, isLoading, onWarning } = this.#options;
    const copy = index.complete(shard);
    const until = index.endOf(shard);
    const isUnused = (): boolean => index.endOf(shard) === until && !isLoading();
    const hasWaited = log.end - Math.max(until, this.#waitsFrom) >= idleBytes;
    if (copy === undefined || !hasWaited || !isUnused()) return false;
    // A snapshot that has paused can continue, and then needs its first frames in their place.
    if (index.hasBegun(shard)) return false;
    this.#appendEmpty('drop', shard + duplicateOffset);
    try {
      await this.#writeDuplicate(shard, { copy, until });
      if (isUnused()) {
        this.#appendEmpty('moved', shard);
        return true;
      }
    } catch (error) {
      // The files of a copy that was dropped meanwhile can be gone.
      if (isUnused()) onWarning(`the log can't be shortened: ${(error as Error).message}`);
    }
    this.#appendEmpty('drop', shard + duplicateOffset);
    this.#waitsFrom = log.end;
    return false;
  }

  async #writeDuplicate(
    shard: number,
    { copy, until }: { readonly copy: StoredCopy; readonly until: number },
  ): Promise<void> {
    const { folder, index, log, append } = this.#options;
    const duplicate = shard + duplicateOffset;
    const end = await readLog(
      this.#options,
      { from: copy.from, until },
      async (header, content) => {
        if (!isFrameOf(header, shard, copy)) return;
        const { kind, epoch, sequence, applied } = header;
        append(
          { kind, shard: duplicate, epoch, sequence, applied },
          content,
          namesOf(header, content),
        );
        if (log.waitingBytes < limits.compactWaitingBytesMax) return;
        await new Promise<void>((resolve) => log.whenWritten(resolve));
      },
    );
    if (end.position < until || index.complete(duplicate) === undefined) {
      throw new VolumeError(`the copy of shard ${shard} in ${folder} is damaged`);
    }
  }

  #appendEmpty(kind: 'drop' | 'moved', shard: number): void {
    this.#options.append({ kind, shard, epoch: 0, sequence: 0, applied: 0 }, new Uint8Array(0), []);
  }
}
