/** CLIENT PAUSE: the commands of this thread's clients wait until the pause is over. */
import { type CommandRow, canWrite } from '../engine/command-table/command-row.ts';
import type { Clock } from '../runtime/clock.ts';

export interface PauseOptions {
  readonly durationMs: number;
  /** False: only commands that can write wait. */
  readonly isForAll: boolean;
}

/** Other commands that wait with those that write, as in Redis. A transaction can contain writes. */
const alsoWrites: ReadonlySet<string> = new Set(['EXEC', 'PUBLISH', 'SPUBLISH']);

/** Node.js can't wait longer. The timer then starts again. */
const timerMsMax = 2 ** 31 - 1;

export class ClientPause {
  readonly #clock: Clock;
  #isForAll = false;
  /** When the pause ends, monotonic milliseconds; 0: there is none. */
  #untilMs = 0;
  #timer: NodeJS.Timeout | undefined;
  /** Connections whose next command waits. Each has at most one entry. */
  readonly #waiting = new Set<() => void>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  get isActive(): boolean {
    return this.#untilMs !== 0;
  }

  /** Begins a pause. If there is one, the longer time and the stricter kind apply. */
  begin({ durationMs, isForAll }: PauseOptions): void {
    this.#isForAll ||= isForAll;
    this.#untilMs = Math.max(this.#untilMs, this.#clock.monotonicMs() + durationMs);
    this.#startTimer();
  }

  #startTimer(): void {
    clearTimeout(this.#timer);
    const leftMs = Math.ceil(this.#untilMs - this.#clock.monotonicMs());
    if (leftMs <= 0) this.end();
    else this.#timer = setTimeout(() => this.#startTimer(), Math.min(leftMs, timerMsMax)).unref();
  }

  end(): void {
    clearTimeout(this.#timer);
    this.#untilMs = 0;
    this.#isForAll = false;
    const waiting = [...this.#waiting];
    this.#waiting.clear();
    for (const resume of waiting) resume();
  }

  mustWait(row: CommandRow | undefined): boolean {
    if (!this.isActive || this.#isForAll) return this.isActive;
    return row !== undefined && (canWrite(row) || alsoWrites.has(row.name));
  }

  /** Calls `resume` once, at the end of the pause, unless the connection closes before. */
  wait(resume: () => void, closed: AbortSignal): void {
    const forget = (): void => void this.#waiting.delete(onEnd);
    const onEnd = (): void => {
      closed.removeEventListener('abort', forget);
      resume();
    };
    closed.addEventListener('abort', forget);
    this.#waiting.add(onEnd);
  }
}
