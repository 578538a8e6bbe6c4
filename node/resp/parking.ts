/**
 * Connections whose next command waits for a shard. They wake up when the control block or the
 * mutex of the shard changes. If this thread ends the batches of the shard itself, it calls
 * `changed` instead, because waiting on shared memory costs more than many commands.
 */

import type { Serving } from '../engine/shard-functions.ts';
import type { Engine } from '../engine/types.ts';
import type { Clock } from '../runtime/clock.ts';
import { serverLimits } from '../runtime/limits.ts';
import type { ThreadStatistics } from '../runtime/statistics.ts';
import { Turn } from '../runtime/turn.ts';

export interface Parked {
  /** When the command stops waiting, monotonic milliseconds. */
  readonly parkedUntilMs: number;
  /** The shard has changed: run the command again. It may park again. */
  wake(): void;
  /** Called at `parkedUntilMs`. If it returns true, the command runs again instead of giving up. */
  hasMoreTime?(): boolean;
  /** The command has waited too long: reply with an error. */
  giveUp(): void;
}

/** The maximal time that a command waits for its shard, as a multiple of the promise length. */
export function patiencePromises(serving: Serving): number {
  const waitsForReplicas =
    serving.role === 'leader' && !serving.writable && serving.readUntilMs !== 0;
  return waitsForReplicas ? serverLimits.shortagePatiencePromises : serverLimits.patiencePromises;
}

export interface ParkingContext {
  readonly engine: Engine;
  readonly clock: Clock;
  readonly statistics: ThreadStatistics;
  readonly turn?: Turn;
}

const nobody: readonly Parked[] = [];

export class Parking {
  readonly #context: ParkingContext;
  /** Connections that wait for a change in shared memory, by shard. */
  readonly #watched = new Map<number, Set<Parked>>();
  /**
   * Connections that wait for a call of `changed`, by shard. Arrays, because this path is hot and
   * nearly always has one entry.
   */
  readonly #notified: Parked[][] = [];
  #changed: number[] = [];
  /** For large commands that wait for memory: whether they skip a wake-up. */
  readonly #staysParked = new WeakMap<Parked, () => boolean>();
  readonly #requestWake: () => void;
  #timer: NodeJS.Timeout | undefined;
  #timerDueMs = Number.POSITIVE_INFINITY;
  #count = 0;

  constructor(context: ParkingContext) {
    const { turn = new Turn() } = context;
    this.#context = context;
    // Deferred: a shard that changes all the time must not starve the sockets.
    this.#requestWake = turn.on('wake', () => this.#wakeChanged());
  }

  /**
   * Parks a connection until its shard changes. `isNotified`: this thread calls `changed` when the
   * shard is available. Returns false if too many connections wait already; then this one was not
   * added.
   */
  park(who: Parked, shard: number, isNotified = false): boolean {
    if (this.#count >= serverLimits.parkedMax) {
      return false;
    }
    this.#staysParked.delete(who);
    this.#changeCount(1);
    this.#context.statistics.add('parkedTotal', 1);
    if (isNotified) this.#addNotified(who, shard);
    else this.#addWatched(who, shard);
    return true;
  }

  /**
   * Call it after `park`, if the last engine call found no memory. Each write and each eviction changes the
   * shard. A large command sleeps through these changes until it has a chance.
   */
  awaitRoom(who: Parked, shard: number): void {
    const { engine, clock } = this.#context;
    const room = engine.awaitedRoom(shard);
    if (room.undoneBytes < serverLimits.costlyRetryBytes) return;
    const retryMs = clock.monotonicMs() + serverLimits.costlyRetryMs;
    this.#staysParked.set(who, () => {
      if (clock.monotonicMs() >= Math.min(retryMs, who.parkedUntilMs)) return false;
      return engine.serving(shard).role === 'leader' && room.parkAgain();
    });
  }

  #addNotified(who: Parked, shard: number): void {
    while (this.#notified.length <= shard) this.#notified.push([]);
    const waiting = this.#notified[shard];
    if (waiting === undefined || waiting.length === 0) this.#notified[shard] = [who];
    else waiting.push(who);
    this.#startTimer(who.parkedUntilMs);
  }

  #addWatched(who: Parked, shard: number): void {
    const waiting = this.#watched.get(shard);
    if (waiting !== undefined) {
      waiting.add(who);
      return;
    }
    const first = new Set([who]);
    this.#watched.set(shard, first);
    void this.#watch(shard, first);
  }

  /**
   * Wakes the connections that wait for this shard. Called when a batch of the shard is committed
   * or rolled back.
   */
  shardChanged(shard: number): void {
    if ((this.#notified[shard] ?? nobody).length === 0) return;
    this.#changed.push(shard);
    this.#requestWake();
  }

  /** Removes a connection that has closed. */
  remove(who: Parked): void {
    for (const waiting of this.#watched.values()) {
      if (waiting.delete(who)) this.#changeCount(-1);
    }
    for (const [shard, waiting] of this.#notified.entries()) {
      if (!waiting.includes(who)) continue;
      this.#notified[shard] = waiting.filter((one) => one !== who);
      this.#changeCount(-1);
    }
  }

  #wakeChanged(): void {
    const shards = this.#changed;
    this.#changed = [];
    for (const shard of shards) {
      const waiting = this.#notified[shard] ?? nobody;
      // Connections that park again go into a new list.
      this.#notified[shard] = [];
      this.#wakeAll(waiting);
    }
  }

  /**
   * Starts the timer for the first command that times out. The timer also ends all others that are
   * late by then.
   */
  #startTimer(untilMs: number): void {
    if (this.#timerDueMs <= untilMs) return;
    clearTimeout(this.#timer);
    this.#timerDueMs = untilMs;
    const waitMs = Math.max(1, Math.ceil(untilMs - this.#context.clock.monotonicMs()));
    this.#timer = setTimeout(() => {
      this.#timerDueMs = Number.POSITIVE_INFINITY;
      const nowMs = this.#context.clock.monotonicMs();
      let nextMs = Number.POSITIVE_INFINITY;
      for (const [shard, waiting] of this.#notified.entries()) {
        const late = waiting.filter(({ parkedUntilMs }) => parkedUntilMs <= nowMs);
        if (late.length > 0) {
          this.#notified[shard] = waiting.filter(({ parkedUntilMs }) => parkedUntilMs > nowMs);
        }
        for (const who of late) this.#giveUp(who);
        for (const { parkedUntilMs } of this.#notified[shard] ?? nobody) {
          nextMs = Math.min(nextMs, parkedUntilMs);
        }
      }
      if (nextMs < Number.POSITIVE_INFINITY) this.#startTimer(nextMs);
    }, waitMs).unref();
  }

  async #watch(shard: number, waiting: Set<Parked>): Promise<void> {
    const { engine, clock } = this.#context;
    while (waiting.size > 0) {
      let untilMs = Number.POSITIVE_INFINITY;
      for (const who of waiting) {
        untilMs = Math.min(untilMs, who.parkedUntilMs);
      }
      await engine.waitForShard(shard, Math.max(1, Math.ceil(untilMs - clock.monotonicMs())));
      // A shard that changes all the time must not starve the sockets.
      await new Promise(setImmediate);
      const woken = [...waiting].filter((who) => this.#staysParked.get(who)?.() !== true);
      for (const who of woken) waiting.delete(who);
      this.#wakeAll(woken);
    }
    this.#watched.delete(shard);
  }

  #wakeAll(woken: readonly Parked[]): void {
    const nowMs = this.#context.clock.monotonicMs();
    for (const who of woken) {
      if (nowMs >= who.parkedUntilMs) {
        this.#giveUp(who);
      } else {
        this.#changeCount(-1);
        who.wake();
      }
    }
  }

  #giveUp(who: Parked): void {
    this.#changeCount(-1);
    if (who.hasMoreTime?.() === true) {
      who.wake();
      return;
    }
    this.#context.statistics.add('parkTimeouts', 1);
    who.giveUp();
  }

  #changeCount(change: number): void {
    this.#count += change;
    this.#context.statistics.set('parked', this.#count);
  }
}
