/**
 * Finds the clients of a thread whose commands arrive slowly. They are disconnected if they take
 * longer than any working client needs, and earlier if other commands have no room. Until then
 * those other commands wait here.
 */
import type { Clock } from '../runtime/clock.ts';
import type { Place } from './input-allowance.ts';
import { inputLimits } from './limits.ts';

/** A command of which some bytes have arrived. Times are monotonic milliseconds. */
export interface IncompleteCommand {
  readonly bytes: number;
  readonly place: Place;
  readonly begunMs: number;
  readonly lastBytesMs: number;
}

/** A connection that receives commands, as far as this file uses it. */
export interface Sender {
  readonly incomplete: IncompleteCommand | undefined;
  cutOffSender(): void;
  retryRoomless(nowMs: number): boolean;
}

interface SlowSender {
  readonly sender: Sender;
  readonly place: Place;
  readonly rate: number;
}

export class SlowSenders {
  /** Connections whose incomplete command has no room, oldest first. */
  readonly roomless = new Set<Sender>();
  readonly #clock: Pick<Clock, 'monotonicMs'>;
  readonly #all: () => Iterable<Sender>;
  /** The result of the last search. The slowest sender comes last. */
  #slow: Partial<Record<Place, SlowSender[]>> = {};
  #searchAgainMs = 0;
  #retries = false;
  #checkedMs = 0;

  constructor(clock: Pick<Clock, 'monotonicMs'>, all: () => Iterable<Sender>) {
    this.#clock = clock;
    this.#all = all;
  }

  /**
   * Disconnects the slowest sender to make room on the heap or in the arena. Returns false if no
   * client is slow there.
   */
  cutOffSlowest(place: Place): boolean {
    const nowMs = this.#clock.monotonicMs();
    if (this.#wasLate(nowMs)) return false;
    if (nowMs >= this.#searchAgainMs) this.#searchSenders(nowMs);
    const slow = this.#slow[place] ?? [];
    for (let next = slow.pop(); next !== undefined; next = slow.pop()) {
      const command = next.sender.incomplete;
      if (command?.place !== place || !Number.isFinite(slowRate(command, nowMs))) continue;
      next.sender.cutOffSender();
      return true;
    }
    return false;
  }

  /** One search serves many calls. Otherwise thousands of slow senders would stall the thread for seconds. */
  #searchSenders(nowMs: number): void {
    const found: SlowSender[] = [];
    for (const sender of this.#all()) {
      const command = sender.incomplete;
      if (command === undefined) continue;
      const rate = slowRate(command, nowMs);
      if (Number.isFinite(rate)) found.push({ sender, rate, place: command.place });
    }
    found.sort((left, right) => right.rate - left.rate);
    this.#slow = Object.groupBy(found, ({ place }) => place);
    this.#searchAgainMs = this.#clock.monotonicMs() + inputLimits.senderSearchMs;
  }

  /**
   * Room was released. Schedules a retry of the commands that wait for it, outside of the current
   * call.
   */
  onRoom(): void {
    if (this.#retries || this.roomless.size === 0) return;
    this.#retries = true;
    setImmediate(() => {
      this.#retries = false;
      this.#retryRoomless();
    });
  }

  /** Disconnects late senders and retries waiting commands. Called at every tick of the server. */
  check(): void {
    const nowMs = this.#clock.monotonicMs();
    const wasLate = this.#wasLate(nowMs);
    this.#checkedMs = nowMs;
    if (wasLate || nowMs >= this.#searchAgainMs) this.#slow = {};
    // Timers run before the thread reads again.
    if (wasLate) this.#searchAgainMs = nowMs + inputLimits.senderSearchMs;
    for (const sender of wasLate ? [] : this.#all()) {
      const command = sender.incomplete;
      if (command !== undefined && isLate(command, nowMs)) sender.cutOffSender();
    }
    this.#retryRoomless();
  }

  /**
   * Whether this thread was stalled. Then it has not read what clients sent in the meantime, so
   * they only look slow.
   */
  #wasLate(nowMs: number): boolean {
    return nowMs - this.#checkedMs > inputLimits.senderSilenceMs / 2;
  }

  #retryRoomless(): void {
    const nowMs = this.#clock.monotonicMs();
    for (const sender of this.roomless) {
      if (sender.retryRoomless(nowMs)) this.roomless.delete(sender);
    }
  }
}

/**
 * Returns the rate at which the command arrives, in bytes per millisecond. Infinity if its client is
 * fast enough.
 */
function slowRate({ bytes, begunMs, lastBytesMs }: IncompleteCommand, nowMs: number): number {
  const { senderBytesPerMsMin, senderPatienceMs, senderSilenceMs } = inputLimits;
  const elapsedMs = Math.max(1, nowMs - begunMs);
  const rate = bytes / elapsedMs;
  const isSilent = nowMs - lastBytesMs >= senderSilenceMs;
  const isSlow = elapsedMs >= senderPatienceMs && rate < senderBytesPerMsMin;
  return isSilent || isSlow ? rate : Number.POSITIVE_INFINITY;
}

/** Whether the command takes longer than any working client needs. */
function isLate({ bytes, begunMs, lastBytesMs }: IncompleteCommand, nowMs: number): boolean {
  const { begunBytesPerMsMin, begunPatienceMs, begunSilenceMs } = inputLimits;
  return (
    nowMs - lastBytesMs > begunSilenceMs ||
    nowMs - begunMs > begunPatienceMs + bytes / begunBytesPerMsMin
  );
}
