/** The state of one client connection that CLIENT commands show and change. */
import type { User } from '../access/user.ts';
import type { Gathered } from '../engine/types.ts';
import { inputLimits } from './limits.ts';
import type { ClientSubscriptions } from './pubsub/subscriptions.ts';
import type { ClientTracking } from './tracking/client-tracking.ts';
import type { WaitingClient } from './waiting-clients.ts';

export type ReplyMode = 'on' | 'off' | 'skip';

const none = new Uint32Array(0);

export class Client {
  readonly id: number;
  readonly address: string;
  readonly localAddress: string;
  /** The client uses an external port, so it can't reach the nodes at their own addresses. */
  readonly isExternal: boolean;
  /** The client uses the port `sentinel`, so its user never changes. */
  readonly isSentinel: boolean;
  /** This node forwards the commands of the client to their leaders, as on the port `any`. */
  readonly isForwarded: boolean;
  /** Monotonic milliseconds. */
  readonly bornMs: number;
  /** Who the client is. Before a login, this is the guest. */
  user: User;
  /** Called after a login, and when the connection ends. Until then, it gives way to new ones if the node is full. */
  endLoginWait: (() => void) | undefined;
  activeMs: number;
  name = '';
  libraryName = '';
  libraryVersion = '';
  protocol: 2 | 3 = 2;
  replies: ReplyMode = 'on';
  /** Number of CLIENT REPLY calls. A change shows that a command has set the mode. */
  replyChanges = 0;
  /** CLIENT REPLY ON runs now: its own reply is sent although replies were off. */
  turnsRepliesOn = false;
  readOnly = false;
  /** The database that SELECT has chosen. */
  database = 0;
  noEvict = false;
  noTouch = false;
  /** Close after the reply. */
  quits = false;
  lastCommand = 'NULL';
  /** The client has published a message. */
  publishes = false;
  /** The command that waits for elements. */
  waiting: WaitingClient | undefined;
  /** Ends WAIT early, with an error or as its time-out does. Undefined: the client is not in WAIT. */
  endReplicaWait: ((error: string | undefined) => void) | undefined;
  /** Undefined: the client has never subscribed to anything. */
  subscriptions: ClientSubscriptions | undefined;
  /** Undefined: the client gets no messages about changed keys. */
  tracking: ClientTracking | undefined;
  /** The commands of the client can have to wait for the end of CLIENT PAUSE. */
  isPaused = false;
  /** The command of the client only waits, for the end of a pause or for a time. */
  isDelayed = false;
  /** Other clients see the commands of this one with MONITOR. */
  isMonitored = false;
  /** They already see the next command, which waits for elements. */
  isNextShown = false;
  /** The guard must check each command: the client is paused or uses MONITOR, or the keys that it reads are tracked. */
  isChecked = false;
  /** The guard must read each command, to check it or to show it. */
  isGuarded = false;
  /** The client has closed its side of the connection, so it has probably given up. */
  hasLeft = false;
  /** Another node executes the last commands, and can already have read their keys. */
  awaitsReplies = false;
  /**
   * One bit for each replicated shard that this client wrote to. A Set would take 40 KB in clusters
   * of many shards.
   */
  #writtenShards = none;
  #closed: AbortController | undefined;

  constructor(options: {
    readonly id: number;
    readonly address: string;
    readonly localAddress: string;
    readonly nowMs: number;
    readonly user: User;
    readonly isExternal?: boolean;
    readonly isSentinel?: boolean;
    readonly isForwarded?: boolean;
  }) {
    this.id = options.id;
    this.address = options.address;
    this.localAddress = options.localAddress;
    this.isExternal = options.isExternal ?? false;
    this.isSentinel = options.isSentinel ?? false;
    this.isForwarded = options.isForwarded ?? false;
    this.bornMs = options.nowMs;
    this.user = options.user;
    this.activeMs = options.nowMs;
  }

  /**
   * The client can only run the few commands for subscribers. In RESP2, it could not distinguish other replies from
   * messages.
   */
  get isListening(): boolean {
    return this.protocol === 2 && this.subscriptions?.isEmpty === false;
  }

  /** The next command can wait for a long time, and has no effect before that. So the connection can close at once. */
  get isWaiting(): boolean {
    return this.waiting !== undefined || this.isDelayed;
  }

  /** The client uses MONITOR. */
  get isMonitor(): boolean {
    return (this.subscriptions?.names.monitor.size ?? 0) > 0;
  }

  /** Call this after a change of `tracking`, `isPaused`, `isMonitor` or `isMonitored`. */
  updateGuard(): void {
    this.isChecked = this.isPaused || this.isMonitor || this.tracking?.remembersReads === true;
    this.isGuarded = this.isChecked || this.isMonitored;
  }

  /**
   * Whether the socket stays open for input although no command can run: only then a closed connection is noticed. So
   * a client that waits for elements loses none when it has gone.
   */
  readsWhileWaiting(heldBytes: number): boolean {
    return this.isWaiting && heldBytes <= inputLimits.waitingInputBytesMax;
  }

  /**
   * Aborts when the connection closes, so that commands stop waiting for results that nobody can
   * receive.
   */
  get closedSignal(): AbortSignal {
    this.#closed ??= new AbortController();
    return this.#closed.signal;
  }

  close(): void {
    this.#closed?.abort();
  }

  recordWrites({ count, shards }: Gathered): void {
    for (let index = 0; index < count; index++) this.recordWrite(shards[index] as number);
  }

  recordWrite(shard: number): void {
    if (shard >= this.#writtenShards.length * 32) {
      const more = new Uint32Array((shard >>> 5) + 1);
      more.set(this.#writtenShards);
      this.#writtenShards = more;
    }
    const word = this.#writtenShards[shard >>> 5] ?? 0;
    this.#writtenShards[shard >>> 5] = word | (1 << (shard & 31));
  }

  get writtenShards(): readonly number[] {
    return [...this.#writtenShards].flatMap((word, index) =>
      Array.from({ length: 32 }, (_, bit) => index * 32 + bit).filter(
        (shard) => (word & (1 << (shard & 31))) !== 0,
      ),
    );
  }

  setReplies(mode: ReplyMode): void {
    // SKIP has no effect while replies are off.
    this.replies = mode === 'skip' && this.replies === 'off' ? 'off' : mode;
    this.replyChanges++;
    this.turnsRepliesOn = mode === 'on';
  }

  /** RESET: restores the state of a new connection. */
  reset(): void {
    this.name = '';
    this.protocol = 2;
    // The reply to RESET is sent although replies were off, but not if CLIENT REPLY SKIP was to
    // drop it.
    this.turnsRepliesOn = this.replies === 'off';
    this.replies = 'on';
    this.readOnly = false;
    this.noEvict = false;
    this.noTouch = false;
  }
}
