/**
 * Detects that this node got no processor time: its heartbeats are overdue.
 *
 * A stall can begin at any instruction, and the interrupted code continues before any timer fires. So
 * code that judges the silence of peers reads its time here (rule: stall-taken-for-silence).
 */

import type { Stall } from './core/processor-stalls.ts';
import { limits } from './limits.ts';

export interface StallWatchOptions {
  readonly monotonicMs: () => number;
  /** Called once for each stall, before `nowMs` returns a time after it. */
  readonly onStall: (stall: Stall) => void;
}

export class StallWatch {
  readonly #options: StallWatchOptions;
  #expectedMs = Number.POSITIVE_INFINITY;

  constructor(options: StallWatchOptions) {
    this.#options = options;
  }

  /** Returns monotonic milliseconds. All stalls until then are reported. */
  nowMs(): number {
    const nowMs = this.#options.monotonicMs();
    const forMs = nowMs - this.#expectedMs;
    if (forMs >= limits.stalledMs) {
      this.#expectedMs = nowMs;
      this.#options.onStall({ forMs, nowMs });
    }
    return nowMs;
  }

  /** Sets the time of the next heartbeats, or Infinity. Returns the milliseconds until then. */
  expectHeartbeats(dueMs: number): number {
    const nowMs = this.nowMs();
    this.#expectedMs = Math.max(dueMs, nowMs);
    return this.#expectedMs - nowMs;
  }
}
