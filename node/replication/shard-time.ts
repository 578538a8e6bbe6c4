/**
 * The time that decides when keys expire.
 *
 * It never runs backwards, not even after a failover: a leader sends its time with its heartbeats,
 * and its followers are never behind it. It follows the wall clock slowly, so a wrong clock doesn't
 * expire keys. A metric and a log message report the difference.
 *
 * All threads read it as the monotonic clock plus an offset in shared memory. Only the replication
 * home changes the offset.
 */

import { limits } from './limits.ts';

export interface ShardTimeOptions {
  /** Wall clock, milliseconds since 1970. */
  readonly wallMs: () => number;
  /** All threads must use the same monotonic clock. */
  readonly monotonicMs: () => number;
  /** One number in shared memory. */
  readonly offset: Float64Array;
  /** Called when the wall clock has jumped, or when a peer's time is ignored. */
  readonly onTrouble: (message: string) => void;
}

/** Creates the shared offset. Call this before any thread starts. */
export function makeShardTime(
  clock: Pick<ShardTimeOptions, 'wallMs' | 'monotonicMs'>,
): Float64Array {
  const offset = new Float64Array(new SharedArrayBuffer(Float64Array.BYTES_PER_ELEMENT));
  offset[0] = clock.wallMs() - clock.monotonicMs();
  return offset;
}

export class ShardTime {
  readonly #options: ShardTimeOptions;
  #adjustedMs: number;
  /** A difference is reported once, when it begins. */
  #apart = false;
  /** Nodes whose time is ignored. Each is reported once, too. */
  readonly #ignored = new Set<string>();

  constructor(options: ShardTimeOptions) {
    this.#options = options;
    this.#adjustedMs = options.monotonicMs();
  }

  /** Whole milliseconds since 1970. */
  nowMs(): number {
    return Math.floor(this.#options.monotonicMs() + this.#offset);
  }

  /** Milliseconds by which the wall clock is ahead of this time. */
  get behindMs(): number {
    const { wallMs, monotonicMs } = this.#options;
    return wallMs() - monotonicMs() - this.#offset;
  }

  /**
   * Moves this time towards the wall clock, by a small part of the elapsed time. Call this
   * regularly.
   */
  adjust(): void {
    const { monotonicMs, onTrouble } = this.#options;
    const nowMs = monotonicMs();
    const most = (nowMs - this.#adjustedMs) * limits.clockSlew;
    this.#adjustedMs = nowMs;
    const behindMs = this.behindMs;
    this.#move(Math.max(-most, Math.min(most, behindMs)));
    const apart = Math.abs(behindMs) > limits.clockApartMs;
    if (apart && !this.#apart) {
      onTrouble(
        `the wall clock is ${Math.round(behindMs)} ms from the time that expires keys, which follows it slowly: check whether the clock is correct`,
      );
    }
    this.#apart = apart;
  }

  /** Follows the time that a leader has sent, so that this node is never behind when it leads. */
  followLeader(node: string, clockMs: number): void {
    const aheadMs = clockMs - this.#options.monotonicMs() - this.#offset;
    if (aheadMs <= limits.clockBelievedMs) {
      this.#ignored.delete(node);
      if (aheadMs > 0) this.#move(aheadMs);
    } else if (!this.#ignored.has(node)) {
      this.#ignored.add(node);
      this.#options.onTrouble(
        `the clock of ${node} is ${Math.round(aheadMs)} ms ahead of this node's, and is ignored above ${limits.clockBelievedMs} ms: correct one of the two clocks`,
      );
    }
  }

  get #offset(): number {
    return this.#options.offset[0] ?? 0;
  }

  #move(byMs: number): void {
    // Only one thread writes. The others see the old or the new number.
    this.#options.offset[0] = this.#offset + byMs;
  }
}
