/**
 * Decides when the next part of a snapshot is taken from the engine, for all shards of a node.
 *
 * Two limits apply:
 * - Bytes per second. Without this limit, snapshots would take all time from clients. The limit
 *   rises while the thread has idle time, and falls while it has none.
 * - Unacknowledged bytes. Without this limit, parts would pile up if the network or a replica is
 *   slow, and this node would run out of memory.
 *
 * A backup can wait minutes for its store, so its parts never block those of replicas. The memory
 * for gRPC calls counts its messages.
 */

import type { Scheduler } from '@r-db/kubernetes/scheduler.ts';
import type { Incarnation } from './core/identity.ts';
import { limits } from './limits.ts';

/** A replica, or all backups together. */
type CutReceiver = Incarnation | 'backups';

export interface CutRequest {
  readonly to: CutReceiver;
  /**
   * Takes the part and returns its bytes. Undefined: the shard is busy, and `take` is called again.
   */
  readonly takePart: () => number | undefined;
}

export interface CutPaceOptions {
  readonly scheduler: Scheduler;
  /**
   * Bytes that all replicas together can leave unacknowledged. A single replica can use half of
   * them. The last part can exceed this limit.
   */
  readonly bytesMax: number;
  /** Returns the part of the time, from 0 to 1, that this thread was busy since the last call. */
  readonly takeBusyShare: () => number;
}

export class CutPace {
  readonly #options: CutPaceOptions;
  readonly #waiting: CutRequest[] = [];
  readonly #unacknowledged = new Map<CutReceiver, number>();
  #bytes = 0;
  #bytesPerSecond: number = limits.cutBytesPerSecondMin;
  #bytesPerSecondMax: number = limits.cutBytesPerSecondMax;
  /** When the rate was last adapted. */
  #adaptedMs = Number.NEGATIVE_INFINITY;
  /** Earliest time at which the next part is taken. */
  #atMs = Number.NEGATIVE_INFINITY;
  #scheduled = false;

  constructor(options: CutPaceOptions) {
    this.#options = options;
  }

  /** Bytes that are sent and not acknowledged. */
  get bytes(): number {
    return this.#bytes;
  }

  /** Sets the highest rate, also if the thread is idle. */
  limitRate(bytesPerSecond: number): void {
    this.#bytesPerSecondMax = Math.min(bytesPerSecond, limits.cutBytesPerSecondMax);
  }

  schedule(request: CutRequest): void {
    this.#waiting.push(request);
    this.#setTimer();
  }

  /** Counts a part that is about to be sent. The caller must call `release` later. */
  hold(to: CutReceiver, bytes: number): void {
    this.#unacknowledged.set(to, (this.#unacknowledged.get(to) ?? 0) + bytes);
    this.#bytes += bytes;
  }

  /** The part is acknowledged, rejected or given up. */
  release(to: CutReceiver, bytes: number): void {
    const left = (this.#unacknowledged.get(to) ?? 0) - bytes;
    if (left > 0) this.#unacknowledged.set(to, left);
    else this.#unacknowledged.delete(to);
    this.#bytes -= bytes;
    this.#setTimer();
  }

  #setTimer(afterMs = 0): void {
    if (this.#scheduled || this.#nextIndex() < 0) return;
    this.#scheduled = true;
    const { scheduler } = this.#options;
    const waitMs = Math.max(afterMs, this.#atMs - scheduler.nowMs());
    scheduler.after(waitMs, () => this.#takeDue());
  }

  /** Returns the first request whose replica has acknowledged enough, or -1. */
  #nextIndex(): number {
    const { bytesMax } = this.#options;
    const bytesOf = (to: CutReceiver): number => this.#unacknowledged.get(to) ?? 0;
    if (this.#bytes - bytesOf('backups') >= bytesMax) return -1;
    return this.#waiting.findIndex(({ to }) =>
      to === 'backups' ? this.#bytes < bytesMax : bytesOf(to) < bytesMax / 2,
    );
  }

  #takeDue(): void {
    this.#scheduled = false;
    const nowMs = this.#options.scheduler.nowMs();
    this.#adaptRate(nowMs);
    let busy = 0;
    while (this.#atMs <= nowMs && busy < this.#waiting.length) {
      const index = this.#nextIndex();
      if (index < 0) return;
      const [request] = this.#waiting.splice(index, 1) as [CutRequest];
      const bytes = request.takePart();
      if (bytes === undefined) {
        this.#waiting.push(request);
        busy++;
        continue;
      }
      // Start from now. Otherwise an idle time would allow a burst.
      const bytesPerSecond = Math.min(this.#bytesPerSecond, this.#bytesPerSecondMax);
      this.#atMs = Math.max(this.#atMs, nowMs) + (bytes / bytesPerSecond) * 1_000;
    }
    this.#setTimer(busy > 0 ? limits.retryMs : 0);
  }

  #adaptRate(nowMs: number): void {
    const elapsedMs = nowMs - this.#adaptedMs;
    if (elapsedMs < limits.cutAdaptMs) return;
    this.#adaptedMs = nowMs;
    const busyShare = this.#options.takeBusyShare();
    const { cutBytesPerSecondMin: min, cutBytesPerSecondMax: max } = limits;
    // After a pause, the measured time was mostly one without snapshots.
    if (elapsedMs > limits.cutAdaptMs * 3) this.#bytesPerSecond = min;
    else if (busyShare < limits.cutBusyShare) {
      this.#bytesPerSecond = Math.min(max, this.#bytesPerSecond * 1.5);
    } else if (busyShare > limits.cutBusyShareMax) {
      this.#bytesPerSecond = Math.max(min, this.#bytesPerSecond / 1.5);
    }
  }
}
