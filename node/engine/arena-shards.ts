/** Creates, drops, splits and lists the shards of an arena. `ShardFunctions` describes the methods. */
import { EngineError } from './engine-error.ts';
import type { EngineExports, EngineInstance } from './exports.ts';
import { engineLimits } from './limits.ts';
import { slotsPerCell } from './scan-cursor.ts';
import type { CellRange } from './shard-functions.ts';

export class ArenaShards {
  readonly #exports: EngineExports;
  readonly #thread: number;

  constructor({ exports, thread }: EngineInstance) {
    this.#exports = exports;
    this.#thread = thread;
  }

  createShard(shard: number): void {
    const made = this.#exports.createShard(this.#thread, shard);
    if (made < 0) {
      throw new EngineError(
        'INVALID_STATE',
        `shard ${shard} is being dropped: call dropShard until it returns true`,
      );
    }
    if (made === 0) {
      throw new EngineError(
        'OUT_OF_MEMORY',
        `the budget has no room for an empty copy of shard ${shard}`,
      );
    }
  }

  dropShard(shard: number, recordsMax: number): boolean {
    const result = this.#exports.dropShard(this.#thread, shard, recordsMax);
    if (result < 0) {
      throw new EngineError(
        'INVALID_STATE',
        `this node leads shard ${shard}: publish another role before you drop it`,
      );
    }
    return result === 1;
  }

  splitShard(shard: number, newShard: number, firstCell: number): boolean {
    const result = this.#exports.splitShard(this.#thread, shard, newShard, firstCell);
    if (result < 0) {
      const { first, end } = this.cellsOf(shard);
      throw new EngineError(
        'INVALID_STATE',
        `shard ${shard} can't split at cell ${firstCell} into shard ${newShard}: the cell must be between ${first} and ${end}, the new shard must have no cells, and neither may be being dropped`,
      );
    }
    return result === 1;
  }

  cellsOf(shard: number): CellRange {
    return {
      first: this.#exports.firstCellOfShard(shard),
      end: this.#exports.endCellOfShard(shard),
    };
  }

  shardNumbers(): readonly number[] {
    const shards: number[] = [];
    for (let cell = 0; cell < engineLimits.cellCount;) {
      const shard = this.#exports.shardNumberOfSlot(cell * slotsPerCell);
      shards.push(shard);
      cell = Math.max(cell + 1, this.#exports.endCellOfShard(shard));
    }
    return shards.sort((a, b) => a - b);
  }
}
