/**
 * Notifies the clients of one thread when keys that they cache have changed (CLIENT TRACKING).
 *
 * - The command guard reports each key that such a client reads, before the command runs.
 * - It also reports the client's own writes. So their messages come directly behind the replies.
 * - The engine reports the keys of all writes, expiries and evictions while anybody listens.
 * - A message follows the replies to all commands that the client has sent. So an older value never comes after it.
 *
 * If the thread can't know which keys have changed, or is far behind them, the clients must drop all.
 * No step waits for work that clients add meanwhile. So a cache is never wrong for long.
 */
import type { User } from '../../access/user.ts';
import { ChangedKeys } from '../../engine/changed-keys.ts';
import type { Engine } from '../../engine/types.ts';
import type { ClientTime } from '../../runtime/client-time.ts';
import type { Clock } from '../../runtime/clock.ts';
import { serverLimits } from '../../runtime/limits.ts';
import type { RequestRouter } from '../any/request-router.ts';
import type { Subscriber } from '../pubsub/subscriptions.ts';
import type { Services } from '../resp-context.ts';
import { NodeReaders } from './changed-keys-command.ts';
import {
  ClientTracking,
  listReadKeys,
  type ReadKeys,
  type TrackingOptions,
} from './client-tracking.ts';
import { invalidationFrame, listMessages } from './invalidations.ts';
import { OtherNodes } from './other-nodes.ts';
import { Redirects } from './redirects.ts';
import { ReportedChanges } from './reported-changes.ts';
import { TrackedKeys } from './tracked-keys.ts';
import { TrackedPrefixes } from './tracked-prefixes.ts';
import { UnsentChanges } from './unsent-changes.ts';

export interface TrackingContext extends Pick<Services, 'ask'> {
  readonly engine: Engine;
  readonly time: ClientTime;
  readonly clock: Pick<Clock, 'monotonicMs'>;
  /** Returns how much memory the names of cached keys can use. It can fall. */
  keyBytesMax(): number;
}

/** The cost of a message for one client, expressed in bytes of commands. */
const costOfPush = 512;
/** The same for a change that one client must get. */
const costOfChange = 16;

const prefixBytesOf = (options: TrackingOptions | undefined): number =>
  options?.mode === 'broadcast' ? TrackedPrefixes.costOf(options.prefixes) : 0;

export class Tracking {
  readonly #context: TrackingContext;
  /** By ID. */
  readonly #clients = new Map<number, Subscriber>();
  readonly #keys: TrackedKeys;
  /** Clients that have read keys whose names the thread doesn't remember. They drop all at the next change of any key. */
  readonly #manyKeys = new Set<Subscriber>();
  readonly #prefixes = new TrackedPrefixes();
  readonly #changed: ChangedKeys;
  /** Other nodes that read the changed keys of this one. */
  readonly readers = new NodeReaders();
  /** Only the thread with the port `any` asks other nodes. */
  #others: OtherNodes | undefined;
  readonly #reported = new ReportedChanges();
  readonly #unsent = new UnsentChanges<Subscriber>(serverLimits.unsentChangesMax);
  readonly #redirects: Redirects;
  #timer: NodeJS.Timeout | undefined;
  /** Clients that wait for the first answers of the other nodes. */
  #starting = 0;
  /** Memory of the names that open transactions will read. */
  #queuedBytes = 0;
  #isChecking = false;
  #isCheckRequested = false;

  constructor(context: TrackingContext) {
    this.#context = context;
    this.#keys = new TrackedKeys(
      () => context.keyBytesMax() - this.#prefixes.bytes - this.#queuedBytes,
    );
    this.#changed = new ChangedKeys(context.engine.arena);
    this.#redirects = new Redirects(context.ask);
  }

  /** Lets clients on the port `any` cache keys of all nodes. */
  followNodes(router: RequestRouter): void {
    this.#others = new OtherNodes({
      router,
      onChanges: ({ keys, isIncomplete }) => {
        // This thread needs longer for the changes than the other nodes.
        const isLate = this.#reported.isFull;
        if (isIncomplete || isLate) this.#dropAll();
        if (isLate) this.#reported.clear();
        this.#reported.addKeys(keys);
        this.#check();
      },
    });
  }

  /**
   * Begins to track the keys of a client, or changes its options. Without memory for its prefixes,
   * it returns an error and changes nothing.
   */
  async start(who: Subscriber, options: TrackingOptions): Promise<string | undefined> {
    this.#starting++;
    if (!who.isDirect) await this.#others?.open();
    this.#starting--;
    const error = who.isClosed ? undefined : this.#addClient(who, options);
    this.#closeIfUnused();
    return error;
  }

  #addClient(who: Subscriber, options: TrackingOptions): string | undefined {
    const { client } = who;
    const before = client.tracking?.options;
    // After a refusal, redis-py keeps the connection and caches on it. So only further prefixes can fail.
    const growth = prefixBytesOf(options) - prefixBytesOf(before);
    if (growth > 0 && this.#prefixes.bytes + growth > this.#context.keyBytesMax()) {
      return 'OOM this node has no memory for more prefixes';
    }
    if (before?.mode === 'broadcast') this.#prefixes.delete(who, before.prefixes);
    if (client.tracking === undefined) client.tracking = new ClientTracking(options);
    else client.tracking.options = options;
    if (options.mode === 'broadcast') this.#prefixes.add(who, options.prefixes);
    client.updateGuard();
    this.#clients.set(client.id, who);
    this.#changed.listen();
    this.followCopies(client);
    this.#timer ??= setInterval(() => this.#check(), serverLimits.changedKeysMs).unref();
    return undefined;
  }

  /** Call this after READONLY, because this node then also answers with its copies of other nodes' shards. */
  followCopies({ readOnly, tracking }: Subscriber['client']): void {
    if (readOnly && tracking !== undefined) this.#changed.listenToCopies();
  }

  /** Ends tracking. The client gets no more messages. */
  stop(who: Subscriber): void {
    if (!this.#clients.delete(who.client.id)) return;
    this.#queuedBytes -= who.client.tracking?.queuedBytes ?? 0;
    const { options } = who.client.tracking ?? {};
    if (options?.mode === 'broadcast') this.#prefixes.delete(who, options.prefixes);
    who.client.tracking = undefined;
    who.client.updateGuard();
    this.#unsent.takeChanges(who);
    this.#manyKeys.delete(who);
    this.#redirects.deleteClient(who);
    this.#closeIfUnused();
  }

  #closeIfUnused(): void {
    if (this.#clients.size > 0 || this.#starting > 0) return;
    clearInterval(this.#timer);
    this.#timer = undefined;
    this.#changed.close();
    this.#others?.close();
    this.#keys.clear();
    this.#reported.clear();
  }

  /** The client can cache these keys after its next command. Call it before the command runs. */
  rememberReads(who: Subscriber, keys: ReadKeys): void {
    if (keys === 'many' || !this.#makeRoomForNames()) {
      this.#manyKeys.add(who);
      return;
    }
    for (const key of keys) this.#keys.add(key, who.client.id);
    if (this.#keys.excessBytes === 0 || this.#isCheckRequested) return;
    this.#isCheckRequested = true;
    // Not now: a message must not come before the reply.
    setImmediate(() => {
      this.#isCheckRequested = false;
      this.#check();
    });
  }

  /**
   * Clients can read new names faster than the thread forgets old ones in its slices. Then the readers do that work.
   * Returns false if that would take too long, because the memory for names has shrunk.
   */
  #makeRoomForNames(): boolean {
    const { trackedExcessBytesMax, forgottenBytesSlice } = serverLimits;
    const overBytes = this.#keys.excessBytes - trackedExcessBytesMax;
    if (overBytes <= 0) return true;
    if (overBytes > trackedExcessBytesMax) return false;
    for (const key of this.#keys.listExcess(overBytes + forgottenBytesSlice)) {
      this.#invalidateKey(key);
    }
    return true;
  }

  /**
   * The next command of the client can change these keys. The engine reports that some milliseconds later, when
   * the client may have read its cache already. Call `sendTo` after the command.
   */
  expectWrites(who: Subscriber, keys: ReadKeys): void {
    if (keys === 'many' || this.#manyKeys.has(who)) {
      this.#unsent.addAllKeys(who);
      return;
    }
    for (const key of keys) if (this.#keys.has(key, who.client.id)) this.#unsent.addKey(who, key);
  }

  /**
   * Call this directly before the reply to a command that has waited. A message can have overtaken that reply, or
   * can have ended the tracking of its keys. So they get another one. `notifications`: the client's count before the wait.
   */
  repeatMessages(
    { id, tracking }: Subscriber['client'],
    command: Uint8Array,
    notifications: number | undefined,
  ): void {
    if (tracking === undefined || tracking.notifications === notifications) return;
    const who = this.#clients.get(id);
    if (who === undefined) return;
    const keys = listReadKeys(command);
    if (keys === 'many') {
      this.#unsent.addAllKeys(who);
      return;
    }
    for (const key of keys) {
      const isAffected = tracking.remembersReads
        ? !this.#keys.has(key, id)
        : tracking.options.prefixes.some((prefix) => key.startsWith(prefix));
      if (isAffected) this.#unsent.addKey(who, key);
    }
  }

  /** Counts the names that the client's open transaction will read. Call it after the client's commands have run. */
  countQueued({ tracking }: Subscriber['client']): void {
    if (tracking === undefined) return;
    const room = this.#context.keyBytesMax() - this.#prefixes.bytes;
    const others = this.#queuedBytes - tracking.queuedBytes;
    tracking.limitQueued(room * serverLimits.trackedQueuedShare - others);
    this.#queuedBytes = others + tracking.queuedBytes;
  }

  #check(): void {
    if (this.#isChecking || this.#clients.size === 0) return;
    this.#isChecking = true;
    void this.#sendChanges().finally(() => {
      this.#isChecking = false;
    });
  }

  /** Works in slices, because there can be many changes and many clients. */
  async #sendChanges(): Promise<void> {
    const { clock } = this.#context;
    const { changedKeysSlice, changesLateMs } = serverLimits;
    // All unread changes are younger than this time.
    let caughtUpMs = clock.monotonicMs();
    for (;;) {
      if (this.#changed.hasLostShard()) this.#dropAll();
      this.#others?.findNodes();
      const readMs = clock.monotonicMs();
      const { keys, isIncomplete } = this.#changed.read(changedKeysSlice);
      if (isIncomplete) this.#dropAll();
      const changes = [...keys, ...this.#reported.takeKeys()];
      const deadlineMs = caughtUpMs + changesLateMs;
      const hasReadAll = keys.length < changedKeysSlice;
      // Sending can take all the time. Then `#addChanges` never waits, and doesn't look at the clock.
      const isLate = !hasReadAll && readMs > deadlineMs;
      if (isLate || !(await this.#addChanges(changes, deadlineMs))) {
        this.#changed.skipUnread();
        this.#reported.clear();
        this.#dropAll();
        caughtUpMs = clock.monotonicMs();
      } else if (hasReadAll) caughtUpMs = readMs;
      await this.#sendAll();
      if (keys.length === 0 && !isIncomplete && this.#reported.isEmpty) return;
    }
  }

  /** Finds the clients that must drop these keys. Returns false if it has given up at `deadlineMs` (monotonic). */
  async #addChanges(keys: readonly string[], deadlineMs: number): Promise<boolean> {
    const { time, clock } = this.#context;
    let keptBytes = this.#unsent.bytes;
    for (const cost of this.#listSteps(keys)) {
      if (this.#unsent.bytes - keptBytes > serverLimits.gatheredChangesBytesMax) {
        await this.#sendAll();
        keptBytes = this.#unsent.bytes;
      } else if (time.isOverAfter(cost)) await time.nextTurn();
      else continue;
      if (clock.monotonicMs() > deadlineMs) return false;
    }
    return true;
  }

  /** Handles one key in each step, and yields its cost, expressed in bytes of commands. */
  *#listSteps(changed: readonly string[]): Generator<number> {
    for (const key of changed) yield this.#addChange(key) + this.#prefixes.costOfSearch;
    for (const key of this.#keys.listExcess()) {
      // Without memory for its name, the key counts as changed.
      this.#invalidateKey(key);
      yield costOfPush;
    }
  }

  #invalidateKey(key: string): void {
    for (const id of this.#keys.take(key)) {
      const who = this.#clients.get(id);
      if (who !== undefined) this.#unsent.addKey(who, key);
    }
  }

  /** Returns the cost of its work, expressed in bytes of commands. */
  #addChange(key: string): number {
    for (const who of this.#manyKeys) this.#unsent.addAllKeys(who);
    this.#manyKeys.clear();
    this.#invalidateKey(key);
    // Thousands of clients can have the same user, and a key can be long.
    const permitted = new Map<User, boolean>();
    let clients = 0;
    for (const who of this.#prefixes.find(key)) {
      const { user } = who.client;
      if (!permitted.has(user)) permitted.set(user, user.mayAccess(Buffer.from(key, 'latin1')));
      if (permitted.get(user) === true) this.#unsent.addKey(who, key);
      clients++;
    }
    return clients * costOfChange + permitted.size * key.length;
  }

  #dropAll(): void {
    this.#keys.clear();
    for (const who of this.#clients.values()) this.#unsent.addAllKeys(who);
  }

  async #sendAll(): Promise<void> {
    const { time } = this.#context;
    let writes = 0;
    for (const who of this.#unsent.listClients()) {
      // The names of one client can have megabytes.
      if (time.isOver || writes >= serverLimits.pushWritesMax) {
        await time.nextTurn();
        writes = 0;
      }
      if (!who.hasMissingReplies) writes++;
      this.sendTo(who);
    }
  }

  /** Sends the changes that a client doesn't know yet. They must not come before a reply with an older value. */
  sendTo(who: Subscriber): void {
    const { tracking, protocol } = who.client;
    if (tracking === undefined || !this.#unsent.has(who)) return;
    if (who.hasMissingReplies) {
      if (this.#unsent.isShort) this.#unsent.addAllKeys(who);
      return;
    }
    tracking.notifications++;
    const changes = this.#unsent.takeChanges(who) ?? 'all';
    if (tracking.options.redirect !== 0) {
      this.#redirects.addChanges(who, changes);
    } else if (protocol === 3) {
      // In RESP2, the client could not distinguish the message from a reply.
      who.push(invalidationFrame(listMessages(changes, tracking.options), 3));
    }
  }
}
