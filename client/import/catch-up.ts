/**
 * Decides when an import is close enough to its source for the cut-over. The remaining lag prolongs the pause.
 *
 * If a large key must be copied all the time, the lag never gets short in bytes. So a lag of some seconds
 * is enough once it no longer shrinks. A *round* lasts until the cluster has all that the source had at its start.
 */
import { lagBytesMax, steadyLagMsMax } from './limits.ts';

export interface LagSample {
  /** Monotonic milliseconds. */
  readonly nowMs: number;
  /** Replication offsets: of the source's last command, and of the last one that the cluster has. */
  readonly offset: number;
  readonly applied: number;
}

export class CatchUp {
  /** It stays true. */
  isClose = false;
  #roundStart: LagSample | undefined;
  #lastRoundMs = Number.POSITIVE_INFINITY;

  addSample(sample: LagSample): void {
    const { nowMs, offset, applied } = sample;
    this.isClose ||= offset - applied <= lagBytesMax;
    this.#roundStart ??= sample;
    if (applied < this.#roundStart.offset) return;
    const roundMs = nowMs - this.#roundStart.nowMs;
    this.isClose ||= this.#lastRoundMs <= roundMs && roundMs <= steadyLagMsMax;
    this.#roundStart = sample;
    this.#lastRoundMs = roundMs;
  }
}
