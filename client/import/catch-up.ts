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
  /** Whether the backlog of the first copy is as short as it will get. It stays true. */
  hasCaughtUp = false;
  /** Whether a pause that began now would be short. */
  isClose = false;
  /** The speed of the last round. */
  #bytesPerMs = 0;
  #roundStart: LagSample | undefined;
  #lastRoundMs = Number.POSITIVE_INFINITY;

  addSample(sample: LagSample): void {
    const { nowMs, offset, applied } = sample;
    this.#roundStart ??= sample;
    if (applied >= this.#roundStart.offset) this.#endRound(this.#roundStart, sample);
    const lagBytes = offset - applied;
    const isSpeedRecent = nowMs - this.#roundStart.nowMs <= steadyLagMsMax;
    const shortPauseBytes = isSpeedRecent ? this.#bytesPerMs * steadyLagMsMax : 0;
    this.hasCaughtUp ||= lagBytes <= lagBytesMax;
    this.isClose = lagBytes <= Math.max(lagBytesMax, shortPauseBytes);
  }

  #endRound(start: LagSample, sample: LagSample): void {
    const roundMs = sample.nowMs - start.nowMs;
    this.hasCaughtUp ||= this.#lastRoundMs <= roundMs && roundMs <= steadyLagMsMax;
    this.#bytesPerMs = (sample.applied - start.applied) / Math.max(roundMs, 1);
    this.#roundStart = sample;
    this.#lastRoundMs = roundMs;
  }
}
