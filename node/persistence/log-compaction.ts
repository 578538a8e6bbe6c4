/**
 * Keeps the log short. When it is long, the copy that begins first is stored again, and the files
 * before all copies are removed. So the log needs no second file format, and no pause.
 * A copy is also stored again if its entries would take long to load, or much more memory than it uses now.
 */

import type { Scheduler } from '@r-db/kubernetes/scheduler.ts';
import type { CopySource } from '../replication/replica-volume.ts';
import type { CopyIndex } from './copy-index.ts';
import { limits } from './limits.ts';
import type { LogWriter } from './log-writer.ts';

export interface LogCompactionOptions {
  readonly index: CopyIndex;
  readonly source: CopySource;
  readonly scheduler: Scheduler;
  readonly log: Pick<LogWriter, 'end' | 'waitingBytes' | 'whenWritten'>;
  /** Stores a copy again that `source` doesn't have. Returns false if that is impossible now. */
  readonly moveCopy: (shard: number) => Promise<boolean>;
  /** The log is not compacted below this length. */
  readonly bytesMin: number;
}

export class LogCompaction {
  readonly #options: LogCompactionOptions;
  #isRunning = false;

  constructor(options: LogCompactionOptions) {
    this.#options = options;
  }

  /** Call this after each sync. Stores each copy again at most once, until the rest of the log is short. */
  async compact(logBytes: number): Promise<void> {
    const { log } = this.#options;
    this.measureShrinkage();
    if (this.#isRunning) return;
    this.#isRunning = true;
    const roundFrom = log.end;
    try {
      await this.#rewriteShrunkCopies('all');
      await this.#shortenLog({ logBytes, roundFrom });
      // The last sync can have ended during the round.
      if (log.end > roundFrom) await this.#rewriteShrunkCopies('all');
    } finally {
      this.#isRunning = false;
    }
  }

  async #shortenLog({ logBytes, roundFrom }: Record<'logBytes' | 'roundFrom', number>) {
    const { index, bytesMin, log, moveCopy } = this.#options;
    for (let bytes = logBytes; index.oldest !== undefined;) {
      const excess = bytes / Math.max(bytesMin, index.cutBytes * limits.compactGrowth) - 1;
      if (excess <= 0) return await this.#rewriteSlowCopy();
      // Otherwise fast writes could fill the disk, and then nothing could be stored again.
      const hurry = Math.min(excess / limits.compactExcessMax, 1);
      const shard = index.oldest;
      const isRewritten = await this.#rewrite(shard, limits.compactIdleTimes * (1 - hurry));
      if (!isRewritten && !(await moveCopy(shard))) return;
      await this.#pause(limits.busyMs);
      // A round can take minutes. Larger copies wait for its end, because the log grows until then.
      await this.#rewriteShrunkCopies('halved');
      const from = index.complete(index.oldest)?.from ?? log.end;
      if (from >= roundFrom) return;
      bytes = log.end - from;
    }
  }

  /** Also call this during a load, because only the log of an earlier process shows its peaks. */
  measureShrinkage(): ReadonlyMap<number, number> {
    const { index, source } = this.#options;
    return index.measureShrinkage((shard) => source.memory?.bytesOf(shard) ?? 0);
  }

  /**
   * A load repeats the peak of each shard, possibly after other shards have taken the memory that it freed.
   * So the node could not load its own data. `halved`: only copies that have lost at least half of their peak.
   */
  async #rewriteShrunkCopies(which: 'all' | 'halved'): Promise<void> {
    const { memory } = this.#options.source;
    if (memory === undefined) return;
    const largestFirst = [...this.measureShrinkage()].sort(([, left], [, right]) => right - left);
    let restBytes = largestFirst.reduce((sum, [, bytes]) => sum + bytes, 0);
    for (const [shard, bytes] of largestFirst) {
      if (restBytes <= memory.budgetBytes * limits.compactShrinkageShare) return;
      if (which === 'halved' && memory.bytesOf(shard) > bytes) continue;
      await this.#rewrite(shard, limits.compactIdleTimes);
      restBytes -= bytes;
    }
  }

  /** A short log can take hours to load, because each patch copies its whole value. One copy is enough for a call. */
  async #rewriteSlowCopy(): Promise<void> {
    for (const shard of this.#options.index.slowShards) {
      if (await this.#rewrite(shard, limits.compactIdleTimes)) return;
    }
  }

  /**
   * Returns false if the shard has no copy to store. `idleTimes`: waits after each part, as a multiple of the time
   * that it took. It doesn't wait while other frames arrive faster than `compactSpeedMin` allows.
   */
  async #rewrite(shard: number, idleTimes: number): Promise<boolean> {
    const { source, scheduler, log } = this.#options;
    let behindBytes = 0;
    let startMs = scheduler.nowMs();
    for (;;) {
      const before = log.end;
      const step = source.rewritePart(shard);
      if (step === 'none' || step === 'complete') return step === 'complete';
      const after = log.end;
      behindBytes = Math.max(0, behindBytes - (after - before));
      const tookMs = scheduler.nowMs() - startMs;
      const hasRoom = log.waitingBytes < limits.compactWaitingBytesMax;
      const mustHurry = behindBytes > 0 && step === 'part' && hasRoom;
      if (mustHurry && tookMs < limits.compactSliceMs) continue;
      if (mustHurry) await new Promise<void>((resolve) => scheduler.after(0, resolve));
      else await this.#pause(Math.max(behindBytes > 0 ? 0 : tookMs * idleTimes, limits.busyMs));
      behindBytes += (log.end - after) * limits.compactSpeedMin;
      behindBytes = Math.min(behindBytes, limits.compactBehindBytesMax);
      startMs = scheduler.nowMs();
    }
  }

  /** Also waits for the disk, so that parts don't pile up in memory. */
  async #pause(waitMs: number): Promise<void> {
    const { scheduler, log } = this.#options;
    await new Promise<void>((resolve) => scheduler.after(waitMs, resolve));
    await new Promise<void>((resolve) => log.whenWritten(resolve));
  }
}
