/**
 * Compresses stored values on the main thread, which has little else to do. So the threads of clients only wait
 * for a slice if they write to the same shard at the same time. In shards with steady batches, the sweeper continues the walk.
 */
import type { Engine } from '../engine/types.ts';
import { writableBytes } from '../replication/replication-memory.ts';
import { processLimits } from './limits.ts';

export class Compressor {
  readonly #engine: Engine;
  #timer: NodeJS.Timeout | undefined;

  constructor(engine: Engine) {
    this.#engine = engine;
    this.#schedule(processLimits.compressionIdleMs);
  }

  /** Whether values are compressed. Values that are already compressed stay so until they are written. */
  enable(enabled: boolean): void {
    this.#engine.setCompression(enabled);
  }

  #schedule(delayMs: number): void {
    this.#timer = setTimeout(() => this.#work(), delayMs).unref();
  }

  #work(): void {
    const end = performance.now() + processLimits.compressionWorkMs;
    let isMore = this.#engine.compress();
    while (isMore && performance.now() < end) isMore = this.#engine.compress();
    isMore ||= this.#engine.waitingWork.isCompressionWalking;
    this.#schedule(isMore ? this.#pauseMs() : processLimits.compressionIdleMs);
  }

  /** Clients may need the processor. But when memory gets short, it is more important to save some. */
  #pauseMs(): number {
    const isShort = this.#engine.memoryStatistics().used > writableBytes(this.#engine) / 2;
    return isShort ? 0 : processLimits.compressionPauseMs;
  }

  [Symbol.dispose](): void {
    clearTimeout(this.#timer);
  }
}
