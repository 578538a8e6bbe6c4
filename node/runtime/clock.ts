/** The clocks of a thread. */
export interface Clock {
  /**
   * Milliseconds since the Unix epoch, a whole number. In data threads, keys expire by this time.
   */
  nowMs(): number;
  /** Milliseconds of CLOCK_MONOTONIC, with fractions. Every thread gets the same time. */
  monotonicMs(): number;
}

/**
 * Returns the clocks of this thread. `performance.now()` counts from the start of the thread, so an
 * offset is added.
 */
export function systemClock(): Clock {
  const measureOffset = (): number => Number(process.hrtime.bigint()) / 1e6 - performance.now();
  // An interruption between the two readings lowers the result. The thread would then trust promises for too long.
  const offset = Math.max(measureOffset(), measureOffset(), measureOffset(), measureOffset());
  return {
    nowMs: () => Date.now(),
    monotonicMs: () => performance.now() + offset,
  };
}
