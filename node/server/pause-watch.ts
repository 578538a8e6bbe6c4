/** Explains failovers without a dead node: a data thread that pauses for a whole promise loses its shards. */
import { processLimits } from './limits.ts';

/** A time in which the event loop of a thread didn't turn. */
export interface Pause {
  readonly pauseMs: number;
  /** Processor time of the thread meanwhile. If it is much lower, the thread waited for a processor or the kernel. */
  readonly cpuMs: number;
}

export interface PauseWatchOptions {
  readonly monotonicMs: () => number;
  readonly cpuMicroseconds: () => number;
  readonly promiseMs: () => number;
  readonly onPause: (pause: Pause) => void;
}

const { loggedPauseShare, pauseCheckMs } = processLimits;

/** Returns a function to call every `pauseCheckMs`. */
export function makePauseCheck(options: PauseWatchOptions): () => void {
  const { monotonicMs, cpuMicroseconds, promiseMs, onPause } = options;
  let before = { atMs: monotonicMs(), cpuMs: cpuMicroseconds() / 1000 };
  return () => {
    const now = { atMs: monotonicMs(), cpuMs: cpuMicroseconds() / 1000 };
    const pauseMs = Math.round(now.atMs - before.atMs - pauseCheckMs);
    const cpuMs = Math.round(now.cpuMs - before.cpuMs);
    before = now;
    if (pauseMs >= promiseMs() * loggedPauseShare) onPause({ pauseMs, cpuMs });
  };
}

/** Watches this thread until it ends. */
export function watchPauses(options: PauseWatchOptions): void {
  setInterval(makePauseCheck(options), pauseCheckMs).unref();
}
