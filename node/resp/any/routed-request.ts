/** What the router knows about one request of a client, over all its attempts. */
import type { Session } from '@r-db/proto/write-sessions.ts';
import { messages } from '../../engine/reply-texts.ts';
import type {
  ForwardedOutcome,
  ForwardedRequest,
} from '../../replication/peers/forwarded-messages.ts';
import { serverLimits } from '../../runtime/limits.ts';
import type { Attempts, ClientRequest } from './client-request.ts';
import { markRefusalsUnknown } from './partial-writes.ts';
import { replyEnd } from './reply-end.ts';
import {
  noRoomForReplies,
  notServed,
  readLost,
  refusedByNode,
  repliesLost,
  unknownOutcome,
} from './request-errors.ts';
import type { Requester } from './request-executor.ts';
import type { RequestRouter } from './request-router.ts';

const minus = 0x2d;

/** Replies to a read whose shard has another leader now. */
const redirects = [messages.MOVED, messages.CLUSTER_DOWN].map((text) => Buffer.from(text));

/** Whether the reply at `start` sends the client to another node. The command was not executed. */
export function isRedirect(replies: Uint8Array, start: number): boolean {
  if (replies[start] !== minus) return false;
  return redirects.some((text) => text.every((byte, index) => replies[start + index] === byte));
}

/** A request on its way to the leader. */
export class RoutedRequest implements Attempts, ForwardedRequest, Requester {
  readonly request: ClientRequest;
  readonly sinceMs: number;
  /** At the time of the last attempt. */
  shard = 0;
  session: Session | undefined;
  number = 0;
  /** The leader may have executed the commands with the ID of this request. */
  mayBeExecuted = false;
  hasLostAttempt: boolean;
  isFinal = false;
  hasWaited = false;
  forwardedNumber = 0;
  /** The last attempt whose node has got the notice that the client has given up. */
  cancelledNumber = 0;
  /** Length of replies that had no room. Requesting them again without room would only keep the leader busy. */
  replyBytes = 0;
  /** The length at which `refusesReplies` has ended the current attempt; 0: it has not. */
  refusedBytes = 0;
  /** Replies without room, if the request writes. Then it isn't sent again. */
  kept: Uint8Array | undefined;
  /** The first node whose connection ended before its answer. */
  lostAt: string | undefined;
  readonly #router: RequestRouter;

  constructor(router: RequestRouter, request: ClientRequest, sinceMs: number) {
    this.#router = router;
    this.request = request;
    this.sinceMs = sinceMs;
    this.hasLostAttempt = request.hasLostAttempt === true;
  }

  get firstSlot(): number {
    return this.request.firstSlot;
  }

  get lastSlot(): number {
    return this.request.lastSlot;
  }

  get commands(): Uint8Array {
    return this.request.commands;
  }

  get protocol(): 2 | 3 {
    return this.request.protocol;
  }

  get database(): number {
    return this.request.database;
  }

  get keys(): readonly string[] | undefined {
    return this.request.keys;
  }

  get id(): ForwardedRequest['id'] {
    const { session, number } = this;
    return session && { session: session.id, number, answeredBelow: session.answeredBelow };
  }

  get isGone(): boolean {
    return this.request.isGone;
  }

  get isAbandonedWrite(): boolean {
    const { request } = this;
    return (request.writes || request.isFlush === true) && request.hasLeft === true;
  }

  get isOutdated(): boolean {
    // A request with replies was executed already.
    if (!this.isAbandonedWrite || this.replyBytes > 0) return false;
    return this.#router.services.clock.monotonicMs() - this.sinceMs > serverLimits.abandonedWriteMs;
  }

  /** Whether the commands only read keys. */
  get isRead(): boolean {
    const { writes, isFlush = false, node } = this.request;
    return !writes && !isFlush && node === undefined;
  }

  /** The error if the commands may have run. Reads have changed nothing, so the client can repeat them. */
  get unknownOutcome(): Buffer {
    if (this.isRead) return this.replyBytes > 0 ? noRoomForReplies : readLost;
    return this.replyBytes > 0 ? repliesLost : unknownOutcome;
  }

  /** The error if no attempt has succeeded until the deadline. */
  get refusal(): Buffer {
    // Long replies must not get -CLUSTERDOWN, because it counts as a redirect. The reads would be sent again
    // one by one, and the leader would copy each reply.
    if (this.replyBytes > 0) return noRoomForReplies;
    const { node } = this.request;
    return node === undefined ? notServed : refusedByNode(node);
  }

  /** Only single reads and transactions are repeated here. The sender separates the reads of a longer request. */
  isRedirected(replies: Uint8Array): boolean {
    const { count, isTransaction } = this.request;
    if (isTransaction !== true) return count === 1 && isRedirect(replies, 0);
    // If the leadership has ended between MULTI and EXEC, any of the commands can be redirected. EXEC has an error then, and
    // nothing was executed.
    let isRedirected = false;
    let last = 0;
    for (let at = 0; at < replies.length; at = replyEnd(replies, at)) {
      isRedirected ||= isRedirect(replies, at);
      last = at;
    }
    return isRedirected && replies[last] === minus;
  }

  /**
   * A refusal proves nothing about an attempt without an answer. Another replica can hold its
   * entry, and commits it if it becomes the leader.
   */
  get #canTakeEffect(): boolean {
    return this.mayBeExecuted || this.hasLostAttempt;
  }

  /** Returns the leader's replies as the client must see them. */
  qualifyReplies(replies: Uint8Array): Uint8Array {
    return this.#canTakeEffect && this.request.writes ? markRefusalsUnknown(replies) : replies;
  }

  /** The same for an error of the router. */
  qualifyRefusal(refusal: Buffer): Buffer {
    return this.#canTakeEffect ? this.unknownOutcome : refusal;
  }

  refusesReplies(bytes: number): boolean {
    if (!this.isRead || !this.#router.mustAwaitRoom(this.request, bytes)) return false;
    this.refusedBytes = bytes;
    return true;
  }

  onAnswer(outcome: ForwardedOutcome, replies: Uint8Array): void {
    this.#router.onOutcome(this, outcome, replies);
  }
}
