/**
 * Sends requests of clients on the port `any` to the leaders of their shards, and repeats them
 * until they are answered. So a client only notices a failover by the time that a command takes.
 *
 * Requests to other nodes share the frames of an event-loop turn. Writes carry request IDs, so the
 * leader executes a repeated write once. A request that may crash nodes is not repeated
 * (docs/adr/0018-a-crashing-command-is-not-repeated.md).
 */

import { unreachable } from '@r-db/proto/unreachable.ts';
import { Sessions } from '@r-db/proto/write-sessions.ts';
import { type Incarnation, nodeOf } from '../../replication/core/identity.ts';
import type { Forwarding, PeerLink } from '../../replication/peer-network.ts';
import type {
  ArrivingAnswer,
  ForwardedAnswer,
  ForwardedOutcome,
  ForwardedRequest,
  RequestConnection,
} from '../../replication/peers/forwarded-messages.ts';
import { serverLimits } from '../../runtime/limits.ts';
import { spareLimits } from '../../runtime/spare-limits.ts';
import type { SpareMemory } from '../../runtime/spare-memory.ts';
import type { ThreadStatistics } from '../../runtime/statistics.ts';
import type { Services } from '../resp-context.ts';
import { SlicedReads } from '../sliced-reads.ts';
import { AbandonedRequests } from './abandoned-requests.ts';
import type { ClientRequest } from './client-request.ts';
import { IncomingRequests } from './incoming-requests.ts';
import { KeptReplies } from './kept-replies.ts';
import { forwardingLimits } from './limits.ts';
import { mustAwaitBacklog } from './peer-backlog.ts';
import { ReceiverCounts } from './receiver-counts.ts';
import { ReplyRoom, type Sending } from './reply-room.ts';
import { lostTwice, mayCrash, outOfMemory, repliesLost } from './request-errors.ts';
import type { RequestExecutor } from './request-executor.ts';
import { RoutedRequest } from './routed-request.ts';
import { repliesTooLong } from './too-long-replies.ts';

/** The connections to other nodes. */
export interface RequestNetwork {
  /** All connected nodes. */
  readonly connected: readonly Incarnation[];
  /** Describes them. */
  readonly links: readonly PeerLink[];
  connectionTo(node: string): RequestConnection | undefined;
  /** For how long a node has had no connection. Undefined: it has one, or its process has certainly ended. */
  missingMs(node: string): number | undefined;
  /** Sends the messages of a connection at the end of the turn. */
  requestFlush(connection: RequestConnection): void;
}

export interface RouterOptions {
  readonly statistics: ThreadStatistics;
  readonly services: Services;
  readonly executor: RequestExecutor;
  readonly spare: SpareMemory;
  /** Undefined: this node has no peers. */
  readonly network: RequestNetwork | undefined;
  /** Returns the node that leads a shard, unless it is this one. */
  leaderOf(shard: number): string | undefined;
  /** Bytes of replies that clients have not received yet. */
  readonly replyBytesMax: number;
  readonly random: (bytes: Uint8Array) => void;
}

const nothing = new Uint8Array(0);

export class RequestRouter implements Forwarding {
  readonly services: Services;
  readonly receiverCounts = new ReceiverCounts(this);
  /** Commands that collect long replies of all shards. */
  readonly reads: SlicedReads;
  /** Shards that have not answered `askAvailableShards` the last time, by the command. */
  readonly unavailableShards = { info: new Set<number>(), script: new Set<number>() };
  /** Each waiting client can have an entry, under the `forwardedNumber` of its last attempt (arrival-watches.ts). */
  readonly arrivalListeners = new Map<number, () => void>();
  readonly #options: RouterOptions;
  readonly #sessions: Sessions;
  readonly #kept: KeptReplies;
  readonly #room: ReplyRoom;
  /** Requests that other nodes execute, by their numbers. */
  readonly #sent = new Map<RequestConnection, Map<number, RoutedRequest>>();
  readonly #abandoned: AbandonedRequests;
  readonly #incoming: IncomingRequests;
  /** Requests that have no leader at the moment. */
  readonly #waiting: RoutedRequest[] = [];
  #timer: NodeJS.Timeout | undefined;
  #number = 0;
  #isDraining = false;
  /** The numbers of other nodes, by name. */
  readonly #nodeNumbers = new Map<string, number>();

  constructor(options: RouterOptions) {
    this.#options = options;
    const { services, random } = options;
    this.services = services;
    this.reads = new SlicedReads(services.time);
    this.#abandoned = new AbandonedRequests(this.#sent, options.network);
    this.#incoming = new IncomingRequests(options);
    this.#kept = new KeptReplies(services.engine);
    this.#room = new ReplyRoom(options.replyBytesMax);
    this.#sessions = new Sessions({ nowMs: services.clock.nowMs, random });
  }

  /**
   * Returns the number of the node that leads this shard. Reads with the same number can share a
   * request. It is negative, so that it differs from the numbers of shards.
   */
  numberOfLeader(shard: number): number {
    const { leaderOf } = this.#options;
    if (this.services.engine.serving(shard).role !== 'elsewhere') return -1;
    const leader = leaderOf(shard) ?? '';
    const known = this.#nodeNumbers.get(leader);
    if (known !== undefined) return known;
    const number = -2 - this.#nodeNumbers.size;
    this.#nodeNumbers.set(leader, number);
    return number;
  }

  /** The incarnation that leads the shard. Empty: this node. Undefined: it is unknown. */
  incarnationOfLeader(shard: number): string | undefined {
    if (this.services.engine.serving(shard).role !== 'elsewhere') return '';
    const leader = this.#options.leaderOf(shard);
    return this.connected.find((one) => nodeOf(one) === leader);
  }

  /** All nodes that this one is connected to. */
  get connected(): readonly Incarnation[] {
    return this.#options.network?.connected ?? [];
  }

  /** Returns their names. */
  otherNodes(): string[] {
    return this.connected.map(nodeOf);
  }

  /** The connections to these nodes. */
  get connections(): RequestConnection[] {
    return this.otherNodes().flatMap((node) => this.#options.network?.connectionTo(node) ?? []);
  }

  /** Describes these connections. */
  get links(): readonly PeerLink[] {
    return this.#options.network?.links ?? [];
  }

  missingMs(node: string): number | undefined {
    return this.#options.network?.missingMs(node);
  }

  send(request: ClientRequest): void {
    this.#route(new RoutedRequest(this, request, this.services.clock.monotonicMs()));
  }

  #route(routed: RoutedRequest): void {
    const { executor, network, leaderOf } = this.#options;
    const { engine } = this.services;
    const shard = engine.shardOfSlot(routed.firstSlot);
    routed.shard = shard;
    const asked = routed.request.node;
    if (asked === undefined && engine.serving(shard).role !== 'elsewhere') {
      this.#identify(routed);
      executor.execute(routed, routed);
      return;
    }
    const node = asked ?? leaderOf(shard);
    const connection = node === undefined ? undefined : network?.connectionTo(node);
    if (asked !== undefined && connection === undefined) {
      this.#end(routed, nothing);
      return;
    }
    if (connection === undefined && routed.isAbandonedWrite) {
      this.#giveUp(routed);
      return;
    }
    if (connection === undefined || mustAwaitBacklog(connection, routed.commands)) {
      this.#retry(routed);
      return;
    }
    this.#options.statistics.add('forwardedRequests', 1);
    this.#identify(routed);
    const number = ++this.#number;
    routed.forwardedNumber = number;
    const sent = this.#sent.get(connection);
    if (sent === undefined) this.#sent.set(connection, new Map([[number, routed]]));
    else sent.set(number, routed);
    this.#abandoned.watchRequests();
    connection.forward(number, routed);
    network?.requestFlush(connection);
  }

  /** Gives a request with writes its ID, which it keeps for all attempts. */
  #identify(routed: RoutedRequest): void {
    const { request, session } = routed;
    if (!request.writes || session !== undefined) return;
    const found = this.#sessions.findSession(request.count);
    routed.session = found;
    routed.number = found.reserveNumbers(request.count);
    found.useNumber(routed.number);
  }

  #wait(routed: RoutedRequest): void {
    this.#options.statistics.add('repeatedRequests', 1);
    routed.hasWaited = true;
    this.#waiting.push(routed);
    this.#startTimer();
  }

  #startTimer(): void {
    this.#timer ??= setTimeout(() => this.#retryWaiting(), forwardingLimits.forwardRetryMs);
  }

  #retryWaiting(): void {
    this.#timer = undefined;
    const waiting = this.#waiting.splice(0, forwardingLimits.forwardRetriesMax);
    if (this.#waiting.length > 0) this.#startTimer();
    const nowMs = this.services.clock.monotonicMs();
    const fits = this.#options.spare.makeReadCheck();
    for (const routed of waiting) {
      // Nobody expects the effect of this command any more, and later ones can have replaced it.
      if (routed.isGone) this.#end(routed, nothing);
      else if (routed.isOutdated) this.#giveUp(routed);
      else if (routed.replyBytes > 0 && !this.#room.beginAttempt(routed, nowMs)) {
        this.#retry(routed);
      } else if (routed.isRead && !fits(routed.replyBytes)) this.#retry(routed);
      else if (routed.kept === undefined) this.#route(routed);
      else this.#end(routed, Buffer.from(routed.kept));
    }
  }

  /** Handles the result of one attempt. */
  onOutcome(routed: RoutedRequest, outcome: ForwardedOutcome, replies: Uint8Array): void {
    switch (outcome) {
      case 'executed':
        if (routed.isRedirected(replies)) this.#retry(routed);
        else this.#acceptReplies(routed, routed.qualifyReplies(replies));
        return;
      case 'no-memory':
        this.#fail(routed, routed.qualifyRefusal(outOfMemory));
        return;
      case 'no-room': {
        const bytes = routed.refusedBytes || spareLimits.borrowingReplyBytes;
        routed.refusedBytes = 0;
        this.#awaitRoom(routed, Math.max(routed.replyBytes, bytes));
        return;
      }
      case 'fault':
        this.#fail(routed, mayCrash);
        return;
      case 'session-ended':
        this.#handleEndedSession(routed);
        return;
      case 'unknown':
        routed.mayBeExecuted = true;
        routed.hasLostAttempt = true;
        this.#retry(routed);
        return;
      case 'not-executed':
        this.#retry(routed);
        return;
      default:
        unreachable(outcome);
    }
  }

  #acceptReplies(routed: RoutedRequest, replies: Uint8Array): void {
    const { request } = routed;
    if (replies.length <= forwardingLimits.shortReplyBytes) this.#end(routed, replies);
    else if (this.#hasCollectedTooMuch(request)) {
      this.#fail(routed, request.writes ? repliesTooLong.write : repliesTooLong.read);
    } else if (this.mustAwaitRoom(request, replies.length)) {
      if (request.writes) routed.kept = this.#kept.keepReplies(replies);
      this.#awaitRoom(routed, replies.length);
    } else {
      if (routed.replyBytes > 0) this.#room.advancedMs = this.services.clock.monotonicMs();
      this.#end(routed, replies);
    }
  }

  /** Whether replies of this length can only be accepted later. */
  mustAwaitRoom(request: ClientRequest, bytes: number): boolean {
    const needsRoom = bytes > forwardingLimits.shortReplyBytes;
    return needsRoom && !this.#hasCollectedTooMuch(request) && !this.#room.hasRoom(bytes, request);
  }

  #hasCollectedTooMuch({ collectedBytes = 0 }: ClientRequest): boolean {
    const { replyBytesMax } = this.#options;
    return collectedBytes > Math.max(forwardingLimits.collectedReplyBytesMax, replyBytesMax);
  }

  #awaitRoom(routed: RoutedRequest, replyBytes: number): void {
    this.#room.endAttempt(routed);
    // Without a copy, the leader must repeat the replies later. It may have forgotten them, but not the writes.
    routed.mayBeExecuted ||= routed.request.writes;
    routed.replyBytes = replyBytes;
    this.#retry(routed);
  }

  /** Whether a request waits for the room that the replies of other clients have. */
  get lacksReplyRoom(): boolean {
    return this.#waiting.some(
      ({ replyBytes, request }) => replyBytes > 0 && !this.#room.hasRoom(replyBytes, request),
    );
  }

  /** Whether half of the room for replies is in use. */
  get isCrowded(): boolean {
    return this.#room.isCrowded;
  }

  /** These replies wait for their client. */
  hold(bytes: number): void {
    this.#room.heldBytes += bytes;
  }

  /** The client begins to read these held replies. Returns the function that releases them. */
  beginSending(sending: Sending): () => void {
    this.#room.beginSending(sending);
    return () => {
      this.#room.endSending(sending);
      this.release(sending.bytes);
    };
  }

  /** The client has received these replies. */
  release(bytes: number): void {
    this.#room.heldBytes -= bytes;
    this.#options.statistics.set('forwardedReplyBytes', this.#room.heldBytes);
  }

  /**
   * Called when the node ends. Requests then wait only briefly for a leader, because the next one
   * may be the successor of this node.
   */
  beginDrain(): void {
    this.#isDraining = true;
  }

  /** Sends the request again later, unless its client has gone or has waited for too long. */
  #retry(routed: RoutedRequest): void {
    this.#room.endAttempt(routed);
    if (routed.isGone) this.#end(routed, nothing);
    else if (this.services.clock.monotonicMs() < this.#deadlineOf(routed)) this.#wait(routed);
    else this.#giveUp(routed);
  }

  /** Returns monotonic milliseconds. */
  #deadlineOf({ sinceMs, replyBytes, kept }: RoutedRequest): number {
    const { forwardPatiencePromises, forwardPatienceMsMin, waitingRepliesMs } = forwardingLimits;
    const promiseMs = this.services.settings().promiseMilliseconds;
    if (this.#isDraining) return sinceMs + promiseMs * serverLimits.patiencePromises;
    const patienceMs = Math.max(forwardPatienceMsMin, promiseMs * forwardPatiencePromises);
    if (replyBytes === 0) return sinceMs + patienceMs;
    if (kept !== undefined) return sinceMs + forwardingLimits.keptRepliesMs;
    const latestMs = sinceMs + Math.max(patienceMs, waitingRepliesMs);
    // While other replies get room, the clients read, and the queue is only long.
    return Math.min(latestMs, Math.max(sinceMs, this.#room.advancedMs) + patienceMs);
  }

  #giveUp(routed: RoutedRequest): void {
    this.#fail(routed, routed.qualifyRefusal(routed.refusal));
  }

  /** If the writes certainly did not happen, another session can execute them. */
  #handleEndedSession(routed: RoutedRequest): void {
    const { session } = routed;
    if (routed.mayBeExecuted || session === undefined) {
      this.#fail(routed, routed.unknownOutcome);
      return;
    }
    session.releaseNumber(routed.number);
    this.#sessions.retireSession(session);
    routed.session = undefined;
    this.#retry(routed);
  }

  #fail(routed: RoutedRequest, error: Buffer): void {
    const { count, writes } = routed.request;
    this.#options.statistics.add('failedRequests', 1);
    // Reads can be for several shards, and the others may have a leader.
    routed.isFinal = writes;
    this.#end(routed, Buffer.concat(Array(count).fill(error)));
  }

  #end(routed: RoutedRequest, replies: Uint8Array): void {
    const { session, request, kept } = routed;
    this.#room.endAttempt(routed);
    if (kept !== undefined) this.#kept.freeReplies(kept);
    if (session !== undefined) {
      session.isKnownToNodes = true;
      session.releaseNumber(routed.number);
    }
    this.#room.heldBytes += replies.length;
    this.#options.spare.prepareCopy(replies.length + (request.collectedBytes ?? 0));
    request.onReplies(replies, routed);
  }

  // Messages of other nodes.

  onRequest(from: RequestConnection, number: number, request: ForwardedRequest): void {
    this.#incoming.serveRequest(from, number, request);
  }

  keepsAnswer(from: RequestConnection, { number, bytes, missingBytes }: ArrivingAnswer): boolean {
    const sent = this.#sent.get(from);
    const routed = sent?.get(number);
    // The answer of a certain node can't be requested again.
    if (routed === undefined || routed.request.node !== undefined) return true;
    const isRead = !routed.request.writes;
    if (this.#options.spare.canGrow({ bytes, missingBytes, isRead })) return true;
    sent?.delete(number);
    // The leader keeps no long answer.
    if (isRead) this.#awaitRoom(routed, bytes);
    else this.#fail(routed, repliesLost);
    return false;
  }

  onAnswer(from: RequestConnection, number: number, { outcome, replies }: ForwardedAnswer): void {
    if (outcome === 'arrival') {
      this.arrivalListeners.get(number)?.();
      return;
    }
    const sent = this.#sent.get(from);
    const routed = sent?.get(number);
    if (sent === undefined || routed === undefined) return;
    sent.delete(number);
    this.onOutcome(routed, outcome, replies);
  }

  /** The answers of this node are lost. It can have executed the requests. */
  onClosed(connection: RequestConnection): void {
    const sent = this.#sent.get(connection);
    if (sent === undefined) return;
    this.#sent.delete(connection);
    for (const routed of sent.values()) {
      const node = nodeOf(connection.peer);
      routed.lostAt ??= node;
      if (routed.lostAt === node) this.onOutcome(routed, 'unknown', nothing);
      else this.#fail(routed, lostTwice);
    }
  }
}
