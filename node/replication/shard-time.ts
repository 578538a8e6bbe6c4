/**
 * The time that decides when keys expire.
 *
 * It follows the wall clock slowly, so a wrong clock doesn't expire keys. A metric and a log message
 * report the difference.
 *
 * A leader sends its time with its heartbeats. Followers can be behind by the delay of a heartbeat
 * plus a few milliseconds. So only a faster change of the leader can set the time of a shard back.
 *
 * All threads read it as the monotonic clock plus an offset in shared memory. Only the replication
 * home changes the offset. A lower offset doesn't set the time back: the time runs slower until it has
 * reached that offset.
 */

import { limits } from './limits.ts';

export interface ShardTimeOptions {
  /** Wall clock, milliseconds since 1970. */
  readonly wallMs: () => number;
  /** All threads must use the same monotonic clock. */
  readonly monotonicMs: () => number;
  /** Made by `makeShardTime`. */
  readonly offsets: Float64Array;
  /** Called when the wall clock has jumped, or when a peer's time is ignored. */
  readonly onTrouble: (message: string) => void;
}

/** The time is the later one of two clocks. These are the indexes of their offsets. */
const target = 0;
const slow = 1;
const slowRate = 1 - limits.clockSlew;

/** Creates the shared offsets. Call this before any thread starts. */
export function makeShardTime(
  clock: Pick<ShardTimeOptions, 'wallMs' | 'monotonicMs'>,
): Float64Array {
  const offsets = new Float64Array(new SharedArrayBuffer(2 * Float64Array.BYTES_PER_ELEMENT));
  offsets[target] = clock.wallMs() - clock.monotonicMs();
  offsets[slow] = Number.NEGATIVE_INFINITY;
  return offsets;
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
    return Math.floor(this.#timeAt(this.#options.monotonicMs()));
  }

  /** Whole microseconds since 1970, for TIME. Rate limiters use them as the name of a request, so they must not stall. */
  nowMicroseconds(): number {
    return Math.floor(this.#timeAt(this.#options.monotonicMs()) * 1000);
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
    this.#moveClocks({ slowMs: 0, targetMs: Math.max(-most, Math.min(most, behindMs)) });
    const apart = Math.abs(behindMs) > limits.clockApartMs;
    if (apart && !this.#apart) {
      onTrouble(
        `the wall clock is ${Math.round(behindMs)} ms from the time that expires keys, which follows it slowly: check whether the clock is correct`,
      );
    }
    this.#apart = apart;
  }

  /** Follows the time that a leader has sent, so that this node is hardly behind when it leads. */
  followLeader(node: string, clockMs: number): void {
    const nowMs = this.#options.monotonicMs();
    const aheadMs = clockMs - this.#timeAt(nowMs);
    if (aheadMs <= limits.clockBelievedMs) {
      this.#ignored.delete(node);
      // An unfinished correction continues. Otherwise leaders would undo each other's corrections.
      if (aheadMs > 0) this.#moveClocks({ slowMs: aheadMs, targetMs: aheadMs });
    } else if (!this.#ignored.has(node)) {
      this.#ignored.add(node);
      this.#options.onTrouble(
        `the clock of ${node} is ${Math.round(aheadMs)} ms ahead of this node's, and is ignored above ${limits.clockBelievedMs} ms: correct one of the two clocks`,
      );
    }
  }

  get #offset(): number {
    return this.#options.offsets[target] ?? 0;
  }

  #timeAt(monotonicMs: number): number {
    const targetMs = monotonicMs + this.#offset;
    return Math.max(targetMs, monotonicMs * slowRate + (this.#options.offsets[slow] ?? 0));
  }

  /** Restarts the slow clock `slowMs` after the current time, and adds `targetMs` to the other one. */
  #moveClocks({ slowMs, targetMs }: { slowMs: number; targetMs: number }): void {
    const { offsets, monotonicMs } = this.#options;
    const nowMs = monotonicMs();
    // Only one thread writes. The others read in the opposite order, so a lower target has its slow clock.
    // If this thread is interrupted here, their time can fall by a hundredth of the interruption.
    offsets[slow] = this.#timeAt(nowMs) + slowMs - nowMs * slowRate;
    offsets[target] = this.#offset + targetMs;
  }
}
