/**
 * Reads the copy of one shard at its leader, for a backup. Clients go on to write meanwhile.
 *
 * Each part of the data has its own moment, as in snapshots for followers. So the reader also returns
 * the entries that were committed between two parts. They come from the log in memory, which keeps
 * them as long as it can. After a pause of the backup they can be many, so they get parts of their own.
 */

import type { LogEntry, Position } from './core/position.ts';
import type { LogRange } from './core/replica-log.ts';
import { engineOf } from './core/session-codec.ts';
import type { CutPace } from './cut-pace.ts';
import { limits } from './limits.ts';

export interface CopyPart {
  /** The content of the entries since the previous part, in their order. Apply them before `cut`. */
  readonly entries: readonly Uint8Array[];
  /** Empty if more entries come before it. */
  readonly cut: Uint8Array;
}

/** The data that begins at a cursor of the engine. Cursor 0 in the result: it is the last cut. */
export interface CopyCut {
  readonly cut: Uint8Array;
  readonly cursor: bigint;
  /** The last entry that the cut contains. */
  readonly at: Position;
}

/**
 * Why a copy can't be read. `moved`: this node no longer leads the shard, or
 * the shard has split. `behind`: the log no longer has all entries since the previous part.
 */
export type Unreadable = 'moved' | 'behind';

/** The shard, as the reader sees it. */
export interface ReadableCopy {
  /** The slots of the shard, inclusive. */
  readonly slots: { readonly first: number; readonly last: number };
  setEntriesNeeded(isNeeded: boolean): void;
  /** `busy`: try again soon. */
  readCut(cursor: bigint): CopyCut | 'busy' | 'moved';
  readEntries(range: LogRange): readonly LogEntry[] | Unreadable;
}

export interface CopyReaderOptions {
  readonly copy: ReadableCopy;
  readonly pace: Pick<CutPace, 'schedule' | 'hold' | 'release'>;
  readonly onClose: () => void;
}

export class CopyReader implements Disposable {
  readonly #options: CopyReaderOptions;
  #cursor = 0n;
  /** The last entry that the returned parts contain. */
  #after: Position | undefined;
  /** The next cut, until all entries before it were returned. */
  #waiting: CopyCut | undefined;
  #heldBytes = 0;
  #isClosed = false;

  constructor(options: CopyReaderOptions) {
    const { copy } = options;
    this.#options = options;
    copy.setEntriesNeeded(true);
  }

  get slots(): ReadableCopy['slots'] {
    return this.#options.copy.slots;
  }

  /** Returns whether the last part was returned. */
  get isAtEnd(): boolean {
    return this.#after !== undefined && this.#cursor === 0n;
  }

  /** Returns the next part. Call it when the previous part was sent, and not after the last one. */
  async next(): Promise<CopyPart | Unreadable> {
    const taken = this.#waiting ?? (await this.#takeCut());
    if (taken === 'moved') return taken;
    const { cut, cursor, at } = taken;
    const range = { after: this.#after ?? at, last: at.sequence };
    const read = this.#options.copy.readEntries({ ...range, bytesMax: limits.backupEntriesBytes });
    if (typeof read === 'string') return read;
    const entries = read.map(({ content }) => engineOf(content));
    const { epoch, sequence } = read.at(-1) ?? at;
    this.#after = { epoch, sequence };
    this.#waiting = sequence < at.sequence ? taken : undefined;
    if (this.#waiting !== undefined) return { entries, cut: new Uint8Array() };
    this.#cursor = cursor;
    return { entries, cut };
  }

  #takeCut(): Promise<CopyCut | 'moved'> {
    this.#release();
    const { copy, pace } = this.#options;
    return new Promise((resolve) => {
      pace.schedule({
        to: 'backups',
        takePart: () => {
          const taken = this.#isClosed ? 'moved' : copy.readCut(this.#cursor);
          if (taken === 'busy') return undefined;
          resolve(taken);
          if (taken === 'moved') return 0;
          this.#heldBytes = taken.cut.length;
          pace.hold('backups', this.#heldBytes);
          return this.#heldBytes;
        },
      });
    });
  }

  [Symbol.dispose](): void {
    if (this.#isClosed) return;
    this.#isClosed = true;
    this.#release();
    this.#options.copy.setEntriesNeeded(false);
    this.#options.onClose();
  }

  #release(): void {
    if (this.#heldBytes > 0) this.#options.pace.release('backups', this.#heldBytes);
    this.#heldBytes = 0;
  }
}
