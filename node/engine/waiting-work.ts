/** Background work that waits for a busy shard (assembly/between-batches.ts). */
import type { EngineExports } from './exports.ts';

export class WaitingWork {
  readonly #exports: EngineExports;
  readonly #thread: number;

  constructor(exports: EngineExports, thread: number) {
    this.#exports = exports;
    this.#thread = thread;
  }

  /** Whether compaction or compression has reached this shard, and it has no batch now. */
  canContinueWalk(shard: number): boolean {
    return this.#exports.canContinueWalk(shard) !== 0;
  }

  /** Does one slice of these walks. Returns false if another slice would do nothing. */
  continueWalks(shard: number): boolean {
    return this.#exports.continueWalks(this.#thread, shard) !== 0 && this.canContinueWalk(shard);
  }

  /** Whether the next batch of this shard should begin with a sweep. */
  isSweepDue(shard: number): boolean {
    return this.#exports.isSweepDue(shard) !== 0;
  }

  /** If this is true after `compress` has returned false, a shard was busy. Then call `compress` again in a few milliseconds. */
  get isCompressionWalking(): boolean {
    return this.#exports.isCompressionWalking() !== 0;
  }
}
