/**
 * Decides when an attempt to connect has taken too long. The wait for DNS doesn't count, because a closed channel
 * doesn't cancel its lookup. New attempts would fill the queue of Node.js faster than it empties.
 */
import { promises as dns } from 'node:dns';
import { connectAttemptMs } from './limits.ts';

export class ConnectAttempt {
  /** In monotonic milliseconds. It is unknown until DNS has answered. */
  #deadlineMs = Number.POSITIVE_INFINITY;
  readonly #timer: NodeJS.Timeout;

  constructor(host: string) {
    this.#timer = setTimeout(() => this.#setDeadline(host), connectAttemptMs / 2).unref();
  }

  get hasExpired(): boolean {
    return performance.now() >= this.#deadlineMs;
  }

  cancelLookup(): void {
    clearTimeout(this.#timer);
  }

  /** grpc-js doesn't report the end of its lookup, but this one waits behind it. */
  async #setDeadline(host: string): Promise<void> {
    await dns.lookup(host).catch(() => undefined);
    this.#deadlineMs = performance.now() + connectAttemptMs / 2;
  }
}
