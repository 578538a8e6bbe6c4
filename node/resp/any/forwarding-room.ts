/**
 * Bounds the heap of the commands that have begun on the port `any`, and wait for their replies. It is a part of the
 * heap for input. While it is full, the next commands stay unparsed in the input of their connections, and begin in order.
 *
 * The last command can exceed the room, so each one fits. A command never needs more room after it has begun.
 * Commands that can wait for ever have other bounds (waiting-memory.ts, long-searches.ts).
 * During an outage, commands for healthy shards have a second room (room-reserve.ts).
 *
 * While a client doesn't read, its commands count as unsent replies instead (unsent-replies.ts). They return without waiting,
 * because others can need the memory of their replies. No new command begins until that excess has gone.
 */
import type { ClientTime } from '../../runtime/client-time.ts';
import type { Clock } from '../../runtime/clock.ts';
import type { InputAllowance } from '../input-allowance.ts';
import { forwardingLimits } from './limits.ts';
import type { Obstacle } from './outage.ts';

export interface ForwardingRoomOptions {
  readonly allowance: InputAllowance;
  readonly clock: Clock;
  readonly time: ClientTime;
  readonly isReserve?: boolean;
}

export interface RoomWaiter {
  /** The reason why its command did not get the reserve. */
  readonly obstacle: Obstacle | undefined;
  /** Called when there is room, or when the waiter has waited for too long. */
  endWaitForRoom(room: ForwardingRoom): void;
}

const { forwardingHeapShare, reserveHeapShare, abandonedRoomShare, forwardingRoomPatienceMs } =
  forwardingLimits;

export class ForwardingRoom {
  readonly #options: ForwardingRoomOptions;
  readonly bytesMax: number;
  #bytes = 0;
  /** The part of `#bytes` for short commands of closed connections. */
  #abandonedBytes = 0;
  /** In the order of their arrival, with its time in monotonic milliseconds. */
  readonly #waiters = new Map<RoomWaiter, number>();
  #isScheduled = false;

  constructor(options: ForwardingRoomOptions) {
    this.#options = options;
    const share = options.isReserve ? reserveHeapShare : forwardingHeapShare;
    this.bytesMax = Math.floor(options.allowance.heapBytesMax * share);
  }

  get isFull(): boolean {
    return this.#bytes > 0 && (this.#bytes >= this.bytesMax || this.#options.allowance.isHeapFull);
  }

  get hasWaiters(): boolean {
    return this.#waiters.size > 0;
  }

  get waiters(): Iterable<RoomWaiter> {
    return this.#waiters.keys();
  }

  /** Whether short commands can begin without room. Otherwise clients could leave any number of them behind. */
  get admitsShortCommands(): boolean {
    return this.#abandonedBytes < this.bytesMax * abandonedRoomShare;
  }

  /** Negative bytes give room back. */
  countBytes(bytes: number): void {
    const before = Math.min(this.#bytes, this.bytesMax);
    this.#bytes += bytes;
    // One very long command must not take the heap in which the others wait.
    this.#options.allowance.countForwarded(Math.min(this.#bytes, this.bytesMax) - before);
    this.#reportUse();
    if (bytes < 0) this.scheduleWaiters();
  }

  /** As `countBytes`, for the short command of a closed connection. */
  countAbandoned(bytes: number): void {
    this.#abandonedBytes += bytes;
    this.countBytes(bytes);
  }

  addWaiter(waiter: RoomWaiter): void {
    const { clock } = this.#options;
    if (!this.#waiters.has(waiter)) this.#waiters.set(waiter, clock.monotonicMs());
    this.#reportUse();
    this.scheduleWaiters();
  }

  isWaiter(waiter: RoomWaiter): boolean {
    return this.#waiters.has(waiter);
  }

  removeWaiter(waiter: RoomWaiter): void {
    this.#waiters.delete(waiter);
    this.#reportUse();
  }

  #reportUse(): void {
    // The waiters of the reserve also wait for the main room.
    if (this.#options.isReserve) return;
    this.#options.allowance.isForwarding = this.#bytes > 0 || this.hasWaiters;
  }

  /** Each tick calls this too, because no event reports overdue waiters, or heap that other input has freed. */
  scheduleWaiters(): void {
    if (this.#isScheduled || !this.hasWaiters) return;
    this.#isScheduled = true;
    this.#options.time.runLater(() => this.#wakeWaiters());
  }

  #wakeWaiters(): void {
    const { clock, time } = this.#options;
    this.#isScheduled = false;
    for (const [waiter, sinceMs] of this.#waiters) {
      const waitedMs = clock.monotonicMs() - sinceMs;
      if (this.isFull && waitedMs < forwardingRoomPatienceMs) return;
      this.removeWaiter(waiter);
      waiter.endWaitForRoom(this);
      if (time.isOver) break;
    }
    this.scheduleWaiters();
  }
}
