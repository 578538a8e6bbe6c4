/** Gives backups a reader for the copy of a shard. Each shard has one reader at most. */
import { slotsPerCell } from '@r-db/proto/limits.ts';
import type { Engine } from '../engine/types.ts';
import { CopyReader } from './copy-reader.ts';
import type { CutPace } from './cut-pace.ts';
import type { ShardRunner } from './shard-runner.ts';

export interface BackupReadsOptions {
  readonly engine: Pick<Engine, 'cellsOf'>;
  readonly pace: CutPace;
  /** The host adds the runners of new shards to this array. */
  readonly runners: readonly ShardRunner[];
}

export class BackupReads {
  readonly #options: BackupReadsOptions;
  /** The shards that backups read now. */
  readonly #copiesRead = new Set<number>();

  constructor(options: BackupReadsOptions) {
    this.#options = options;
  }

  /** `ShardHost.readCopy` describes the results. */
  readCopy(shard: number): CopyReader | 'elsewhere' | 'in-use' {
    const { engine, pace, runners } = this.#options;
    const runner = runners[shard];
    if (runner?.core.serving.role !== 'leader') return 'elsewhere';
    if (this.#copiesRead.has(shard)) return 'in-use';
    this.#copiesRead.add(shard);
    const { first, end } = engine.cellsOf(shard);
    const hasSplit = (): boolean => engine.cellsOf(shard).end !== end;
    return new CopyReader({
      copy: {
        slots: { first: first * slotsPerCell, last: end * slotsPerCell - 1 },
        setEntriesNeeded: (isNeeded) => runner.setEntriesNeeded(isNeeded),
        readCut: (cursor) => (hasSplit() ? 'moved' : runner.readCut(cursor)),
        readEntries: (range) =>
          runner.core.serving.role === 'leader'
            ? (runner.core.committedIn(range) ?? 'behind')
            : 'moved',
      },
      pace,
      onClose: () => this.#copiesRead.delete(shard),
    });
  }
}
