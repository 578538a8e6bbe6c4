/** Bounds the blocks of the arena in which long pipelines wait (`input-spool.ts`). */
import type { Engine } from '../engine/types.ts';
import type { ProcessStatistics, ThreadStatistics } from '../runtime/statistics.ts';
import type { InputSpool } from './input-spool.ts';
import { inputLimits } from './limits.ts';

const { spoolBlockBytes } = inputLimits;

export interface SpoolMemoryOptions {
  readonly engine: Engine;
  readonly statistics: ThreadStatistics;
  /** The counters of all threads. */
  readonly totals: Pick<ProcessStatistics, 'sum'>;
}

/** Allocates the blocks of a thread's spools. All threads share one bound. */
export class SpoolMemory {
  readonly #options: SpoolMemoryOptions;
  /** The number of blocks of each spool. */
  readonly #blocks = new Map<InputSpool, number>();
  /** The only spool of the node that can grow beyond the common part of the room, if it is in this thread. */
  #favored: InputSpool | undefined;
  /** When the spools were last within their room, monotonic milliseconds. */
  #fittedMs = 0;

  constructor(options: SpoolMemoryOptions) {
    this.#options = options;
  }

  /** Returns undefined if a bound is reached. */
  allocateBlock(spool: InputSpool): Uint8Array | undefined {
    const { engine, statistics } = this.#options;
    const address = this.#claimRoom(spool) ? engine.allocateBuffer(spoolBlockBytes) : 0;
    if (address === 0) {
      if (spool === this.#favored && !this.#blocks.has(spool)) this.#setFavored(undefined);
      return undefined;
    }
    this.#blocks.set(spool, (this.#blocks.get(spool) ?? 0) + 1);
    statistics.add('spooledBytes', spoolBlockBytes);
    return engine.view(address, spoolBlockBytes);
  }

  freeBlock(spool: InputSpool, block: Uint8Array): void {
    const { engine, statistics } = this.#options;
    engine.freeBuffer(block.byteOffset);
    statistics.add('spooledBytes', -spoolBlockBytes);
    const count = this.#blocks.get(spool) ?? 0;
    if (count > 1) this.#blocks.set(spool, count - 1);
    else this.#blocks.delete(spool);
    if (spool !== this.#favored) return;
    const commonBytes = this.#growthBytesMax * inputLimits.commonSpoolsShare;
    if (count <= 1 || this.#spooledBytes <= commonBytes) this.#setFavored(undefined);
  }

  /**
   * The room shrinks when data grows, and a spool behind BLPOP can stay for ever. Disconnects the client of the
   * largest spool if all have exceeded the room for `patienceMs`. Called at every tick.
   */
  cutOffExcess(nowMs: number, patienceMs: number): void {
    if (this.#blocks.size === 0 || this.#spooledBytes <= this.#roomBytes) this.#fittedMs = nowMs;
    if (nowMs - this.#fittedMs <= patienceMs) return;
    const [largest] = this.#blocks.entries().reduce((a, b) => (a[1] < b[1] ? b : a));
    this.#options.statistics.add('slowConsumers', 1);
    largest.owner.destroy();
  }

  #claimRoom(spool: InputSpool): boolean {
    const { totals } = this.#options;
    const share = (this.#spooledBytes + spoolBlockBytes) / this.#growthBytesMax;
    if (share > 1) return false;
    if (share <= inputLimits.commonSpoolsShare) return true;
    // The beginnings of many pipelines must not fill the room, because then none of them could end.
    if (totals.sum('favoredSpools') === 0) this.#setFavored(spool);
    // Two threads can do that at the same moment. The next tick tries again.
    if (totals.sum('favoredSpools') > 1) this.#setFavored(undefined);
    return spool === this.#favored;
  }

  #setFavored(spool: InputSpool | undefined): void {
    this.#favored = spool;
    this.#options.statistics.set('favoredSpools', spool === undefined ? 0 : 1);
  }

  /** The part of the room that data has left. A cache frees the rest while the spools grow. */
  get #growthBytesMax(): number {
    const { used, budget } = this.#options.engine.memoryStatistics();
    const freeBytes = budget * (1 + inputLimits.spoolReserveShare) - used;
    return Math.min(this.#roomBytes, this.#spooledBytes + Math.max(0, freeBytes));
  }

  get #spooledBytes(): number {
    return this.#options.totals.sum('spooledBytes');
  }

  get #roomBytes(): number {
    const { spoolShareMin, spoolShareMax, spoolFreeShare } = inputLimits;
    const { used, budget } = this.#options.engine.memoryStatistics();
    const bytes = (budget - used + this.#spooledBytes) * spoolFreeShare;
    return Math.min(budget * spoolShareMax, Math.max(budget * spoolShareMin, bytes));
  }
}
