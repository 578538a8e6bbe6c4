/**
 * Bounds the replies that the router has accepted, and that clients have not received yet.
 *
 * The length of a reply is only known when it arrives. If it has no room, the router requests it again later.
 * It requests only as many as will fit. Otherwise all waiting reads would run again for each one that succeeds.
 *
 * A slow client can keep a long reply for minutes. So such replies only delay other long ones.
 */

import type { ClientRequest } from './client-request.ts';
import { forwardingLimits } from './limits.ts';
import type { RoutedRequest } from './routed-request.ts';

/** The held replies of a client that reads. */
export interface Sending {
  readonly bytes: number;
  /** Later replies of its pipeline. It must collect those in between before it can read them. */
  readonly restBytes: number;
}

export class ReplyRoom {
  heldBytes = 0;
  /** When replies that had to wait last got room, monotonic milliseconds. */
  advancedMs = Number.NEGATIVE_INFINITY;
  readonly #bytesMax: number;
  /** Requests whose replies are on their way again, with the time of the attempt, oldest first. */
  readonly #expected = new Map<RoutedRequest, number>();
  #expectedBytes = 0;
  /** The part of `heldBytes` in long replies that only wait for their clients. */
  #longSendingBytes = 0;
  readonly #withLongRest = new Set<Sending>();

  constructor(bytesMax: number) {
    this.#bytesMax = bytesMax;
  }

  /** Whether half of the room is in use. */
  get isCrowded(): boolean {
    return this.heldBytes - this.#countPassable(this.#longestRestBytes) > this.#bytesMax / 2;
  }

  /** The client begins to read these held replies. */
  beginSending(sending: Sending): void {
    if (this.#isLong(sending.bytes)) this.#longSendingBytes += sending.bytes;
    if (this.#isLong(sending.restBytes)) this.#withLongRest.add(sending);
  }

  endSending(sending: Sending): void {
    if (this.#isLong(sending.bytes)) this.#longSendingBytes -= sending.bytes;
    this.#withLongRest.delete(sending);
  }

  #isLong(bytes: number): boolean {
    return bytes > this.#bytesMax * forwardingLimits.longReplyShare;
  }

  /** Shorter replies ignore these bytes. They stay within the memory that one client can borrow anyway. */
  #countPassable(restBytes = 0): number {
    return Math.min(this.#longSendingBytes + restBytes, forwardingLimits.collectedReplyBytesMax);
  }

  get #longestRestBytes(): number {
    let longest = 0;
    for (const { restBytes } of this.#withLongRest) longest = Math.max(longest, restBytes);
    return longest;
  }

  /** Whether replies that have arrived fit. Expected ones don't count, because their leader may not answer. */
  hasRoom(bytes: number, request: ClientRequest): boolean {
    return this.#fits(bytes, request, this.heldBytes);
  }

  /** Returns whether the replies should be requested again now. Then they count until `endAttempt`. */
  beginAttempt(routed: RoutedRequest, nowMs: number): boolean {
    for (const [late, sinceMs] of this.#expected) {
      if (nowMs - sinceMs < forwardingLimits.expectedRepliesMs) break;
      this.endAttempt(late);
    }
    const { replyBytes, request } = routed;
    if (!this.#fits(replyBytes, request, this.heldBytes + this.#expectedBytes)) return false;
    this.#expected.set(routed, nowMs);
    this.#expectedBytes += replyBytes;
    return true;
  }

  /** Call this before `replyBytes` of the request changes. */
  endAttempt(routed: RoutedRequest): void {
    const { replyBytes } = routed;
    if (replyBytes > 0 && this.#expected.delete(routed)) this.#expectedBytes -= replyBytes;
  }

  /**
   * A single reply always fits. Of the clients that have begun to collect replies, one can always continue.
   * Otherwise they would wait for each other.
   */
  #fits(bytes: number, request: ClientRequest, usedBytes: number): boolean {
    const { heldBytes = 0, collectedBytes = 0 } = request;
    const isLong = this.#isLong(collectedBytes + bytes);
    // Replies pass only one rest, and only if all else fits completely. So the client of that rest can continue.
    const neededBytes = usedBytes + bytes - this.#countPassable(this.#longestRestBytes);
    if (!isLong && neededBytes <= this.#bytesMax) return true;
    const passed = isLong ? 0 : this.#countPassable();
    const others = usedBytes - passed - heldBytes - collectedBytes;
    if (collectedBytes > 0) return others <= this.#bytesMax;
    return others === 0 || bytes <= heldBytes || others + bytes <= this.#bytesMax;
  }
}
