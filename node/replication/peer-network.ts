/**
 * Connects the cores with other nodes: passes on messages, and exchanges heartbeats and promises.
 */

import type { Scheduler } from '@r-db/kubernetes/scheduler.ts';
import type { PeerRefusal } from '@r-db/proto/generated/rdb/v1/peer.ts';
import { shardsMax } from '@r-db/proto/limits.ts';
import type { Publication } from '../engine/kept-messages.ts';
import type { Engine } from '../engine/types.ts';
import { LedTable, PeerHeartbeats } from './core/heartbeats.ts';
import { epoch, type Incarnation, incarnation, nodeOf } from './core/identity.ts';
import type { Input } from './core/inputs-and-effects.ts';
import { limits as coreLimits } from './core/limits.ts';
import type { Heartbeat, HeartbeatAnswer, ShardMessage } from './core/replica-messages.ts';
import type { BreakableRule } from './core/rules.ts';
import type { FollowerMemory } from './follower-memory.ts';
import { limits } from './limits.ts';
import type { MemoryReserve } from './memory-reserve.ts';
import {
  checkAnswer,
  checkHeartbeat,
  checkMessage,
  checkShard,
  type Recipient,
} from './message-checks.ts';
import type {
  ArrivingAnswer,
  ForwardedAnswer,
  ForwardedRequest,
  RequestConnection,
} from './peers/forwarded-messages.ts';
import { BrokenFrame } from './peers/frame-reader.ts';
import type { PeerConnection } from './peers/peer-connection.ts';
import type { MessageHandlers } from './peers/peer-frames.ts';
import type { PeerAddress } from './peers/peer-transport.ts';
import { Peers, type PeersOptions } from './peers/peers.ts';
import type { MessageContext, ReadMessage } from './peers/shard-messages.ts';
import type { ShardRunner } from './shard-runner.ts';
import type { ShardTime } from './shard-time.ts';
import { StallWatch } from './stall-watch.ts';
import { SuspensionWatch } from './suspension-watch.ts';

export interface PeerNetworkOptions {
  readonly self: Incarnation;
  readonly transport: PeersOptions['transport'];
  readonly runners: readonly ShardRunner[];
  readonly promiseMs: number;
  /** Only the simulation sets this. */
  readonly broken: BreakableRule | undefined;
  readonly scheduler: Scheduler;
  /** Wall clock, milliseconds since 1970. */
  readonly wallMs: () => number;
  readonly shardTime: Pick<ShardTime, 'nowMs' | 'followLeader' | 'adjust'>;
  /** Called with the number of connected nodes after each change. */
  readonly onPeers: (count: number) => void;
  /** It uses only a content format that all nodes can read. */
  readonly engine: Pick<Engine, 'limitContentFormat'>;
  readonly leases: Pick<MessageContext, 'write' | 'read'>;
  readonly reserve: MemoryReserve;
  readonly followerMemory: FollowerMemory;
  /** Bytes of frames to and from all other nodes. A single node can use half of them. */
  readonly peerBytesMax: number;
  /** Messages wait for `flush`. */
  readonly onSent: () => void;
  readonly onRefused: (refusal: PeerRefusal, byPeer: boolean) => void;
}

const notExecuted: ForwardedAnswer = { outcome: 'not-executed', replies: new Uint8Array(0) };

/** Handles commands that nodes forward for their clients. */
export interface Forwarding {
  onRequest(from: RequestConnection, number: number, request: ForwardedRequest): void;
  onAnswer(from: RequestConnection, number: number, answer: ForwardedAnswer): void;
  /** False: this node has no memory for the answer, and no longer expects it. */
  keepsAnswer(from: RequestConnection, answer: ArrivingAnswer): boolean;
  onClosed(connection: RequestConnection): void;
}

/** A connection to another node. There is one for both directions. */
export interface PeerLink {
  readonly node: string;
  /** This node has opened it. */
  readonly isDialer: boolean;
  /** Milliseconds since the Unix epoch. */
  readonly openedMs: number;
  /** Bytes that the kernel has not accepted yet. */
  readonly unsentBytes: number;
  /** For how long nothing has arrived. */
  readonly silentMs: number;
}

export class PeerNetwork implements Disposable {
  /** Undefined: this node doesn't execute commands for others yet. */
  forwarding: Forwarding | undefined;
  /** Called with the messages that other nodes publish. */
  onPublication: (publication: Publication) => void = () => {};
  readonly #options: PeerNetworkOptions;
  readonly #peers: Peers;
  readonly #table = new LedTable();
  readonly #heartbeats = new Map<PeerConnection, PeerHeartbeats>();
  /** The time of the last heartbeat from the leader of each shard. */
  readonly #leaderHeartbeats = new Map<number, number>();
  #promiseMs: number;
  #cancelBeat = (): void => {};
  #beatAtMs = Number.POSITIVE_INFINITY;
  /** When this node last sent heartbeats. */
  #lastBeatMs = Number.NEGATIVE_INFINITY;
  readonly #suspension: SuspensionWatch;
  readonly #stalls: StallWatch;
  #leaving = false;
  #isDiskFailing = false;
  #closed = false;

  constructor(options: PeerNetworkOptions) {
    const { self, transport, leases, scheduler, wallMs, onRefused } = options;
    this.#options = options;
    this.#promiseMs = options.promiseMs;
    this.#suspension = new SuspensionWatch({ monotonicMs: () => scheduler.nowMs(), wallMs });
    this.#stalls = new StallWatch({
      monotonicMs: () => scheduler.nowMs(),
      onStall: (stall) => {
        this.#peers.excuseSilence(stall.forMs);
        for (const { core } of options.runners) core.recordStall(stall);
      },
    });
    this.#peers = new Peers({
      self,
      transport,
      context: {
        ...leases,
        self,
        freeBytes: () => options.reserve.freeBytes,
      },
      scheduler,
      promiseMs: () => this.#promiseMs,
      handlersOf: (connection) => this.#handlersOf(connection),
      onPeer: (peer, state, connection) => this.#handlePeer(peer, state, connection),
      onRefused,
      onClosed: (connection) => this.forwarding?.onClosed(connection),
      unsentBytesMax: options.peerBytesMax / 2,
    });
  }

  /** Returns monotonic milliseconds. The cores know every stall until then. */
  nowMs(): number {
    return this.#stalls.nowMs();
  }

  /** Bytes of unsent and incomplete frames of all connections. */
  get bytes(): number {
    return this.#peers.bytes;
  }

  setAddresses(addresses: ReadonlyMap<string, PeerAddress | undefined>): void {
    this.#peers.setAddresses(addresses);
    this.#options.engine.limitContentFormat(this.#peers.contentFormat);
  }

  /** The nodes that this one is connected to. */
  get connected(): Incarnation[] {
    return [...this.#heartbeats.keys()].filter(({ closed }) => !closed).map(({ peer }) => peer);
  }

  /** The connections to other nodes, for CLUSTER LINKS. */
  get links(): PeerLink[] {
    const open = [...this.#heartbeats.keys()].filter(({ closed }) => !closed);
    return open.map(({ peer, isDialer, openedMs, unsentBytes, silentMs }) => ({
      ...{ node: nodeOf(peer), isDialer, openedMs, unsentBytes, silentMs },
    }));
  }

  send(to: Incarnation, shard: number, message: ShardMessage): void {
    this.#peers.send(to, shard, message);
    if (this.#peers.waiting) this.#options.onSent();
  }

  /** Returns the connection to a node; undefined if there is none. */
  connectionTo(node: string): PeerConnection | undefined {
    return this.#peers.connectionTo(node);
  }

  missingMs(node: string): number | undefined {
    return this.#peers.missingMs(node);
  }

  flush(): void {
    this.#peers.flush();
  }

  /**
   * Sends a message to the subscribers of all other nodes. Nodes that are not connected lose it, as in Redis. Older
   * nodes ignore it. Returns how many connected nodes lose it, because they don't take their bytes.
   */
  broadcast(publication: Publication): number {
    const isFull =
      this.#peers.unsentBytes > this.#options.peerBytesMax * limits.publicationShareMax;
    let lost = 0;
    for (const connection of this.#heartbeats.keys()) {
      if (connection.closed) continue;
      if (isFull && connection.unsentBytes > 0) {
        lost++;
        continue;
      }
      connection.publish(publication);
      this.requestFlush(connection);
    }
    return lost;
  }

  /** Publishers must wait, because other nodes take their bytes too slowly. */
  get isSlow(): boolean {
    return this.#peers.unsentBytes > this.#options.peerBytesMax * limits.slowPublicationShare;
  }

  /**
   * Call this after each step of a core. A new leadership requests promises at once. Many of them
   * share their heartbeats, because each heartbeat renews the promises of all shards.
   */
  setLeading(shard: number, leading: Parameters<LedTable['set']>[1]): void {
    const { version } = this.#table;
    this.#table.set(shard, leading);
    if (this.#table.version === version) return;
    const { runners, scheduler } = this.#options;
    const nowMs = scheduler.nowMs();
    const earliestMs = this.#lastBeatMs + runners.length * limits.heartbeatShardMs;
    // A timer that is already due sends them in this turn.
    const isTimerDue = this.#beatAtMs <= nowMs;
    if (earliestMs > nowMs) this.#scheduleHeartbeats(earliestMs);
    else if (!isTimerDue) this.#sendHeartbeats();
  }

  /** Applies to all promises that are requested from now on. */
  setPromiseMs(promiseMs: number): void {
    // Peers have sent heartbeats at the old rate until now, so they don't count as silent.
    if (promiseMs < this.#promiseMs) this.#peers.excuseSilence(this.#promiseMs);
    this.#promiseMs = promiseMs;
    for (const beats of this.#heartbeats.values()) beats.promiseMs = promiseMs;
    this.#sendHeartbeats();
  }

  /** Keys of the cluster, newest first. */
  setKeys(keys: readonly Buffer[]): void {
    this.#peers.setKeys(keys);
  }

  /** Ends the connection to a peer that has broken a rule, and reports it. */
  refuse(peer: Incarnation, what: string): void {
    this.#peers.connection(peer)?.refuseBroken(what);
  }

  /** Returns when the leader of a shard last sent a heartbeat, in monotonic milliseconds. */
  leaderHeartbeatMs(shard: number): number | undefined {
    return this.#leaderHeartbeats.get(shard);
  }

  /** Asks all peers to remove this node from the in-sync sets, and repeats that until `dispose`. */
  leave(): void {
    this.#leaving = true;
    this.#peers.leave(false);
    this.#options.scheduler.after(this.#promiseMs * limits.leavePromises, () => {
      if (!this.#closed) this.leave();
    });
  }

  /** Asks the same while the disk fails. New connections end the request (rule: failing-disk-stays). */
  setDiskFailing(isFailing: boolean): void {
    this.#isDiskFailing = isFailing;
    if (isFailing) this.#peers.leave(!this.#leaving);
    else this.#peers.reconnect();
  }

  /** Call this directly before `dispose`. Resolves when the peers have read their messages, or after `waitMs`. */
  closeAfterSending(waitMs: number): Promise<void> {
    return this.#peers.closeAfterSending(waitMs);
  }

  [Symbol.dispose](): void {
    this.#closed = true;
    this.#cancelBeat();
    this.#peers[Symbol.dispose]();
  }

  #handlePeer(
    peer: Incarnation,
    state: 'up' | 'down' | 'refused',
    connection?: PeerConnection,
  ): void {
    for (const known of this.#heartbeats.keys()) {
      if (known.closed || nodeOf(known.peer) === nodeOf(peer)) this.#heartbeats.delete(known);
    }
    if (connection !== undefined) {
      connection.openedMs = this.#options.wallMs();
      this.#options.engine.limitContentFormat(this.#peers.contentFormat);
      const { broken } = this.#options;
      const beats = { peer, table: this.#table, promiseMs: this.#promiseMs, broken };
      this.#heartbeats.set(connection, new PeerHeartbeats(beats));
      const { self } = this.#options;
      if (this.#leaving || this.#isDiskFailing) connection.sendLeave(self, !this.#leaving);
      this.#sendHeartbeats();
    }
    if (state !== 'up') this.#options.followerMemory.delete(peer);
    this.#options.onPeers(this.#heartbeats.size);
    this.#sendInputToAll({ kind: 'peer', incarnation: peer, state });
  }

  #handlersOf(connection: PeerConnection): MessageHandlers {
    return {
      heartbeat: (beat, clockMs) => {
        checkHeartbeat(beat, this.#recipient);
        this.#followLeaderTime(connection, beat, clockMs);
        this.#handleHeartbeat(connection, beat);
      },
      heartbeatAnswer: (answer) => {
        checkAnswer(answer, this.#recipient);
        this.#handleHeartbeatAnswer(connection, answer);
      },
      message: (read) => this.#handleMessage(connection, read),
      leave: (id, returns) => {
        const leaving = incarnation(`${nodeOf(connection.peer)}/${id}`);
        if (leaving !== connection.peer) throw new BrokenFrame(`it asks to remove ${leaving}`);
        this.#sendInputToAll({ kind: 'leave', incarnation: leaving, returns });
      },
      request: (number, request) => {
        checkShard(request.shard, shardsMax);
        // A node that has just started doesn't know yet which shards were split off.
        const isKnown = request.shard < this.#options.runners.length;
        if (isKnown && this.forwarding !== undefined) {
          this.forwarding.onRequest(connection, number, request);
        } else {
          connection.answerRequest(number, notExecuted);
          this.requestFlush(connection);
        }
      },
      answer: (number, answer) => this.forwarding?.onAnswer(connection, number, answer),
      keepsAnswer: (answer) => this.forwarding?.keepsAnswer(connection, answer) ?? true,
      publication: (publication) => this.onPublication(publication),
    };
  }

  #handleMessage({ peer }: PeerConnection, { shard, message }: ReadMessage): void {
    checkMessage({ shard, message }, peer, shardsMax);
    const runner = this.#options.runners[shard];
    if (runner === undefined) return;
    const input = { kind: 'message', from: peer, message } as const;
    const { body } = message;
    if (body.kind === 'acknowledgement') this.#updateFollowerMemory(peer, body.freeBytes);
    if (body.kind !== 'entries' || body.entries.length === 0) {
      runner.input(input);
      return;
    }
    const { reserve } = this.#options;
    const bytes = reserve.costOf(body.entries);
    const fits = reserve.fits(bytes, runner.core.isCatchingUp(body.committed));
    runner.input(fits ? input : { ...input, noMemory: true });
    // Reserve memory for what the core holds now. The newest entries are nearly always all of them.
    if (!runner.core.hasPending) reserve.set(shard, 0);
    else if (fits) reserve.set(shard, bytes);
  }

  /**
   * Leaders reject writes before a batch must wait for a full follower, and accept them as soon as
   * it has memory again.
   */
  #updateFollowerMemory(follower: Incarnation, freeBytes: number | undefined): void {
    const { followerMemory, runners } = this.#options;
    if (freeBytes === undefined || !followerMemory.set(follower, freeBytes)) return;
    for (const runner of runners) runner.checkMemory();
  }

  get #recipient(): Recipient {
    // A peer can know a new shard earlier than this node.
    return { shards: shardsMax, nowMs: this.#options.scheduler.nowMs() };
  }

  /**
   * Only the time of a node that leads a shard counts. Its followers must not be behind when they
   * become leaders.
   */
  #followLeaderTime({ peer }: PeerConnection, { tableVersion }: Heartbeat, clockMs: number): void {
    if (tableVersion === 0 || clockMs === 0) return;
    this.#options.shardTime.followLeader(nodeOf(peer), clockMs);
  }

  #handleHeartbeat(connection: PeerConnection, beat: Heartbeat): void {
    this.#checkSuspended();
    const { scheduler, runners } = this.#options;
    const nowMs = scheduler.nowMs();
    const beats = this.#heartbeats.get(connection);
    const answer = beats?.answerHeartbeat(beat, nowMs, (row, from, untilMs) => {
      this.#leaderHeartbeats.set(row.shard, nowMs);
      // Without its Lease, this node can't judge who leads a new shard.
      const runner = runners[row.shard];
      if (runner === undefined) return { epoch: epoch(0), reason: 'epoch' };
      return runner.core.givePromise(row, from, untilMs);
    });
    if (beats === undefined || answer === undefined) return;
    // If a peer is rejected as the leader of a shard, its commit index means nothing.
    const refused = new Set(answer.refused.map(({ shard }) => shard));
    for (const row of beats.freshness(beat)) {
      if (!refused.has(row.shard)) runners[row.shard]?.recordFreshness(row);
    }
    const { reserve } = this.#options;
    reserve.refresh();
    const { freeBytes, budgetBytes } = reserve;
    connection.sendHeartbeatAnswer({ ...answer, freeBytes, budgetBytes });
    this.requestFlush(connection);
    if (beats.resume()) this.#sendHeartbeats();
  }

  #handleHeartbeatAnswer(connection: PeerConnection, answer: HeartbeatAnswer): void {
    this.#checkSuspended();
    const { scheduler, runners } = this.#options;
    const by = connection.peer;
    const beats = this.#heartbeats.get(connection);
    if (beats === undefined) return;
    this.#options.followerMemory.setBudget(by, answer.budgetBytes);
    this.#updateFollowerMemory(by, answer.freeBytes);
    for (const { shard, epoch, untilMs } of beats.handleAnswer(answer, scheduler.nowMs())) {
      runners[shard]?.input({ kind: 'promised', by, epoch, untilMs });
    }
    for (const { shard, epoch } of answer.refused) {
      runners[shard]?.input({ kind: 'promise-refused', by, epoch });
    }
  }

  #sendHeartbeats(): void {
    const { scheduler, runners, shardTime } = this.#options;
    this.#lastBeatMs = scheduler.nowMs();
    shardTime.adjust();
    this.#checkSuspended();
    for (const runner of runners) runner.checkMemory();
    let dueMs = Number.POSITIVE_INFINITY;
    for (const [connection, beats] of this.#heartbeats) {
      const nowMs = this.nowMs();
      const silentMs = nowMs - connection.lastReceivedMs;
      if (beats.dueMs <= nowMs && silentMs >= this.#promiseMs * coreLimits.silencePromises) {
        beats.skipHeartbeat(nowMs);
      }
      const beat = beats.nextHeartbeat(nowMs, (shard) =>
        runners[shard]?.core.confirmedCommitIndex(nowMs),
      );
      if (beat !== undefined) {
        connection.sendHeartbeat(beat, shardTime.nowMs());
        this.requestFlush(connection);
      }
      dueMs = Math.min(dueMs, beats.dueMs);
    }
    this.#scheduleHeartbeats(dueMs);
  }

  #scheduleHeartbeats(dueMs: number): void {
    const waitMs = this.#stalls.expectHeartbeats(Math.min(dueMs, this.#beatAtMs));
    if (dueMs >= this.#beatAtMs || this.#closed) return;
    this.#cancelBeat();
    this.#beatAtMs = dueMs;
    this.#cancelBeat = this.#options.scheduler.after(waitMs, () => {
      this.#beatAtMs = Number.POSITIVE_INFINITY;
      this.#sendHeartbeats();
    });
  }

  /**
   * After a suspension, the monotonic clock of this host has lost time. So no promise counts
   * (rule: promise-of-suspended).
   */
  #checkSuspended(): void {
    if (!this.#suspension.wasSuspended()) return;
    this.#sendInputToAll({ kind: 'suspended' });
    // Answers to earlier heartbeats must not count as promises.
    this.#heartbeats.clear();
    this.#peers.reconnect();
  }

  /** Sends the queued messages of a connection at the end of the turn. */
  requestFlush(connection: PeerConnection): void {
    this.#peers.markUnflushed(connection);
    this.#options.onSent();
  }

  #sendInputToAll(input: Input): void {
    for (const runner of this.#options.runners) runner.input(input);
  }
}
