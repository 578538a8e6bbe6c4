/**
 * Clients that wait until a list or a sorted set has elements, as with BLPOP. Their commands run again, in the order
 * in which they began to wait, when the engine has counted an arrival for their keys. The engine
 * counts arrivals of all threads, and those that a leader replicates to this node.
 *
 * A client can also wait for a shard that another node leads, or whose leader changes. So each command also runs
 * again from time to time. Long commands take turns, because thousands of them would keep the thread busy.
 */

import type { ArrivalFunctions } from '../engine/arrival-functions.ts';
import { ArrivalWake } from '../engine/arrival-wake.ts';
import type { Engine } from '../engine/types.ts';
import type { ClientTime } from '../runtime/client-time.ts';
import type { Clock } from '../runtime/clock.ts';
import { serverLimits } from '../runtime/limits.ts';
import type { ThreadStatistics } from '../runtime/statistics.ts';
import { AwaitedKeys, type AwaitingCommand } from './awaited-keys.ts';

export interface WaitingClient extends AwaitingCommand {
  /** The slot of the keys. */
  readonly slot: number;
  /** Clients with the same name compete for the same elements. */
  readonly queue?: string | undefined;
  /** `Engine.arrivals` of this slot when the command found no elements. */
  readonly seen: number;
  /** When the client stops waiting, monotonic milliseconds. */
  readonly untilMs: number;
  /** Bytes that each attempt reads. */
  readonly commandBytes: number;
  /** Runs the command again. Then call `wait` or `remove`. */
  retry(): void;
  /** Replies with an error, or with the null of a time-out, and stops waiting. */
  end(error?: string): void;
}

export interface WaitingContext {
  readonly engine: ArrivalFunctions & Pick<Engine, 'arena'>;
  readonly clock: Clock;
  readonly time: Pick<ClientTime, 'runLater'>;
  readonly statistics: Pick<ThreadStatistics, 'set'>;
}

interface UnblockRequest {
  readonly error: string | undefined;
  readonly resolve: (isUnblocked: boolean) => void;
}

export class WaitingClients {
  readonly #context: WaitingContext;
  /**
   * When to run each command again at the latest; infinite while it runs. In the order of their arrival. A
   * connection has at most one entry, so their number is limited.
   */
  readonly #retryMs = new Map<WaitingClient, number>();
  /** The keys of short commands, once their slot has had an arrival. */
  readonly #keys = new Map<WaitingClient, AwaitedKeys>();
  /** Long commands that wait for their turn to run again, oldest first. */
  readonly #due = new Set<WaitingClient>();
  /** When the next one of them may run, monotonic milliseconds. */
  #nextTurnMs = Number.NEGATIVE_INFINITY;
  /** Their last attempts can still wait for the thread. More of them would pile up in front of other clients. */
  #hasBacklog = false;
  /** Requests that wait for the end of an attempt, at most one for each entry of `#retryMs`. */
  readonly #unblocks = new Map<WaitingClient, UnblockRequest>();
  /** The last result of `findOldest`, because all clients of a queue ask at the same time. */
  #lastFound: WaitingClient | undefined;
  #timer: NodeJS.Timeout | undefined;
  readonly #wake: ArrivalWake;

  constructor(context: WaitingContext) {
    this.#context = context;
    this.#wake = new ArrivalWake(context.engine.arena, () => this.#check());
  }

  /** Lets a client wait. After a retry, it keeps its place. */
  wait(who: WaitingClient): void {
    const { clock, statistics } = this.#context;
    this.#retryMs.set(who, clock.monotonicMs() + serverLimits.elementRetryMs);
    this.#timer ??= setInterval(() => this.#check(), serverLimits.elementCheckMs).unref();
    this.#wake.listen();
    statistics.set('blockedClients', this.#retryMs.size);
    // Not in this call, because the connection has not stored the command yet.
    if (this.#unblocks.has(who)) queueMicrotask(() => this.#finishUnblock(who));
  }

  remove(who: WaitingClient): void {
    if (!this.#retryMs.delete(who)) return;
    if (this.#lastFound === who) this.#lastFound = undefined;
    this.#keys.delete(who);
    this.#due.delete(who);
    this.#unblocks.get(who)?.resolve(false);
    this.#unblocks.delete(who);
    this.#context.statistics.set('blockedClients', this.#retryMs.size);
    if (this.#retryMs.size > 0) return;
    clearInterval(this.#timer);
    this.#timer = undefined;
  }

  /** Whether a client waits between two attempts. During an attempt, its command can already have taken elements. */
  isAsleep(who: WaitingClient | undefined): boolean {
    return who !== undefined && Number.isFinite(this.#retryMs.get(who));
  }

  /**
   * Ends the waiting of a client early. A running attempt ends first, because it can have taken elements.
   * Resolves with false if something else ends the waiting, such as these elements or an earlier request.
   */
  unblock(who: WaitingClient, error: string | undefined): Promise<boolean> {
    if (!this.#retryMs.has(who) || this.#unblocks.has(who)) return Promise.resolve(false);
    const { promise, resolve } = Promise.withResolvers<boolean>();
    this.#unblocks.set(who, { error, resolve });
    this.#finishUnblock(who);
    return promise;
  }

  #finishUnblock(who: WaitingClient): void {
    const request = this.#unblocks.get(who);
    if (request === undefined || !this.isAsleep(who)) return;
    this.#unblocks.delete(who);
    who.end(request.error);
    request.resolve(true);
  }

  /** Returns the client that has waited longest for a queue. */
  findOldest(queue: string): WaitingClient | undefined {
    if (this.#lastFound?.queue !== queue) {
      this.#lastFound = this.#retryMs.keys().find((who) => who.queue === queue);
    }
    return this.#lastFound;
  }

  /** As `retry`, but the oldest client of the same queue runs first. Leaders report arrivals in the order of the last attempts. */
  retryAfterOldest(who: WaitingClient): void {
    const oldest = who.queue === undefined ? undefined : this.findOldest(who.queue);
    if (oldest !== undefined && oldest !== who) this.retry(oldest);
    this.retry(who);
  }

  /** Runs the command of a client again, unless it runs already or has ended. */
  retry(who: WaitingClient): void {
    if (!this.isAsleep(who)) return;
    this.#retryMs.set(who, Number.POSITIVE_INFINITY);
    this.#due.delete(who);
    who.retry();
  }

  #check(): void {
    const { clock } = this.#context;
    const nowMs = clock.monotonicMs();
    const turnMs = this.#nextTurnMs;
    this.#retryDue(nowMs);
    for (const [who, retryMs] of this.#retryMs) {
      if (retryMs === Number.POSITIVE_INFINITY) continue;
      if (nowMs >= who.untilMs) {
        // Its element can have arrived long ago. After a time-out, the next `XREAD $` would skip it.
        if (!this.#due.has(who)) who.end();
      } else if (nowMs >= retryMs || this.#noticeArrival(who)) {
        if (isShort(who) || this.#takeTurn(who, nowMs)) this.retry(who);
        else this.#due.add(who);
      }
    }
    if (this.#nextTurnMs !== turnMs) this.#awaitBacklog();
    if (this.#retryMs.size > 0) this.#wake.listen();
  }

  /** Returns whether the command must run again. */
  #noticeArrival(who: WaitingClient): boolean {
    const { engine } = this.#context;
    if (engine.arrivals(who.slot) === who.seen) return false;
    if (this.#keys.get(who)?.mayHaveElements === false) return false;
    if (isShort(who)) this.#keys.set(who, new AwaitedKeys(engine, who));
    return true;
  }

  #awaitBacklog(): void {
    this.#hasBacklog = true;
    this.#context.time.runLater(() => {
      this.#hasBacklog = false;
    });
  }

  #retryDue(nowMs: number): void {
    for (const who of this.#due) {
      if (!this.#takeTurn(who, nowMs)) return;
      this.retry(who);
    }
  }

  /** Returns false if long commands have used up their rate. */
  #takeTurn(who: WaitingClient, nowMs: number): boolean {
    if (this.#hasBacklog || nowMs <= this.#nextTurnMs) return false;
    const { longRetryBytesMax, longRetryBytesPerMs } = serverLimits;
    const startMs = Math.max(this.#nextTurnMs, nowMs - longRetryBytesMax / longRetryBytesPerMs);
    this.#nextTurnMs = startMs + who.commandBytes / longRetryBytesPerMs;
    return true;
  }
}

const isShort = (who: WaitingClient): boolean => who.commandBytes <= serverLimits.waitingShortBytes;
