/**
 * Bounds the replies that a leader has collected for requests that it has not answered yet.
 * Such a request waits for the next event-loop turn, for its shard, or for a commit.
 */
import { forwardingLimits } from './limits.ts';

const { unfinishedReplyBytes, collectedReplyBytesMax } = forwardingLimits;

export class UnfinishedReplies {
  /** The replies of all unfinished requests. */
  bytes = 0;
  /** Requests that only wait for the next turn, with the length of their replies. */
  readonly #paused = new Map<object, number>();
  #pausedBytes = 0;
  /** These requests and those that yield to them, oldest first. Without this order, new requests could starve old ones. */
  readonly #queue = new Set<object>();

  /** Whether a request should send its first replies instead of waiting for its shard. */
  get isCrowded(): boolean {
    return this.bytes > unfinishedReplyBytes;
  }

  /** Whether writes must not begin, because their replies would wait for a commit, too. */
  get isFull(): boolean {
    return this.bytes - this.#pausedBytes > collectedReplyBytesMax;
  }

  /**
   * Whether the request must let the oldest paused one finish first, which only needs processor time.
   * If all took turns, all long replies would be in memory at once.
   */
  mustYield(request: object): boolean {
    const isLong = this.#pausedBytes > unfinishedReplyBytes && this.#paused.size > 1;
    return isLong && this.#queue.keys().next().value !== request;
  }

  markPaused(request: object, bytes: number): void {
    if (bytes > 0 || this.mustYield(request)) this.#queue.add(request);
    if (bytes === 0) return;
    this.#pausedBytes += bytes - (this.#paused.get(request) ?? 0);
    this.#paused.set(request, bytes);
  }

  /** The request has all its replies, or waits for something other than a turn. */
  endPause(request: object): void {
    if (this.#queue.size === 0) return;
    this.#queue.delete(request);
    this.#pausedBytes -= this.#paused.get(request) ?? 0;
    this.#paused.delete(request);
  }
}
