/**
 * The log for lines that clients can cause at any rate. A thread waits for each line that it writes, so
 * a flood would stop it for as long as the reader of the log needs.
 */
import { serverLimits } from './limits.ts';
import type { Logger } from './log.ts';

type Level = 'info' | 'warn' | 'error';

export class ClientLog {
  readonly #log: Pick<Logger, Level | 'isLevelEnabled'>;
  readonly #monotonicMs: () => number;
  #periodEndMs = Number.NEGATIVE_INFINITY;
  #bytesLeft = 0;
  #leftOut = 0;

  constructor(log: Pick<Logger, Level | 'isLevelEnabled'>, monotonicMs: () => number) {
    this.#log = log;
    this.#monotonicMs = monotonicMs;
  }

  /** Logs a line, unless this period has used its bytes. The next line has the number of dropped ones in `leftOut`. */
  writeLine(level: Level, message: string, err?: unknown): void {
    if (!this.#log.isLevelEnabled(level)) return;
    const { clientLogBytesMax, clientLogLineBytes, clientLogPeriodMs } = serverLimits;
    const nowMs = this.#monotonicMs();
    if (nowMs >= this.#periodEndMs) {
      this.#periodEndMs = nowMs + clientLogPeriodMs;
      this.#bytesLeft = clientLogBytesMax;
    }
    if (this.#bytesLeft <= 0) {
      this.#leftOut++;
      return;
    }
    // A control character takes six bytes in the log.
    const texts = JSON.stringify([message, err instanceof Error ? err.stack : undefined]);
    this.#bytesLeft -= clientLogLineBytes + Buffer.byteLength(texts);
    this.#log[level]({ err, leftOut: this.#leftOut || undefined }, message);
    this.#leftOut = 0;
  }
}
