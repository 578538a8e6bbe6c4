/**
 * Limits the time that clients get in one turn of a thread's event loop. Work that does not fit
 * continues in the next turns, in order of arrival. Long replies have their own queue (`sendLater`).
 * Between two turns, the thread reads messages of other nodes and runs its timers.
 * So client requests delay heartbeats and promises by at most this
 * time. On an overloaded thread, work that has waited gets some more (`runWoken`, `timeForWaiting`).
 */
import type { Clock } from './clock.ts';
import { serverLimits } from './limits.ts';
import type { Turn } from './turn.ts';

export class ClientTime {
  readonly #clock: Pick<Clock, 'monotonicMs'>;
  readonly #requestRun: () => void;
  readonly #waiting: (() => void)[] = [];
  readonly #sending: (() => void)[] = [];
  /** How long `#waiting` has run in the last turn. Undefined: that turn belonged to `#sending`. */
  #waitingRunMs: number | undefined;
  /**
   * When the time for clients ends in this turn, monotonic milliseconds; 0: no client has run in
   * this turn.
   */
  #overMs = 0;
  /** When the clock was last read in this turn, monotonic milliseconds. */
  #readMs = 0;
  /** A single command has taken long in this turn. */
  #wasLong = false;
  /** After a long command in the last turn, all of this turn belongs to the waiting tasks. */
  #isReserved = false;
  /** The last result of `isOver`, and the bytes of commands and replies since then. */
  #wasOver = false;
  #bytes = 0;
  /** When the time for overdue commands ends in this turn, monotonic milliseconds; 0: none has run. */
  readonly #overtimeEndMs = { resp: 0, grpc: 0 };
  /** A command of this length ends the current time. */
  #longMs: number = serverLimits.longCommandMs;
  /** Set if the last turn had no time for some tasks. `otherMs`: how long other work had taken before that. */
  #backlog: { readonly sinceMs: number; readonly otherMs: number } | undefined;

  constructor({ clock, turn }: { clock: Pick<Clock, 'monotonicMs'>; turn: Turn }) {
    this.#clock = clock;
    this.#requestRun = turn.on('later', () => {
      const isWaiting = this.#hasTasks;
      if (isWaiting && this.#overMs !== 0) this.#readClock();
      const isReserved = isWaiting && this.#wasLong && !this.#isReserved;
      this.#endTurn();
      this.#isReserved = isReserved;
      if (isReserved) this.#requestRun();
      else if (isWaiting) void this.#runWaiting();
    });
  }

  get #hasTasks(): boolean {
    return this.#waiting.length + this.#sending.length > 0;
  }

  #readClock(): number {
    const nowMs = this.#clock.monotonicMs();
    this.#wasLong ||= nowMs - this.#readMs >= this.#longMs;
    this.#readMs = nowMs;
    return nowMs;
  }

  /** Counts `bytes` more of commands and replies, for the next `isOverAfter`. */
  addWork(bytes: number): void {
    this.#bytes += bytes;
  }

  /**
   * Like `isOver`, after `bytes` more of commands and replies. For the hot path: it reads the clock
   * only once in some thousand bytes.
   */
  isOverAfter(bytes: number): boolean {
    this.#bytes += bytes;
    const isKnown =
      !this.#isReserved && this.#overMs !== 0 && this.#bytes < serverLimits.clockBytes;
    return isKnown ? this.#wasOver : this.isOver;
  }

  /**
   * Whether the time for clients is used up in this turn. Check it between pieces of work of at
   * most about one millisecond.
   */
  get isOver(): boolean {
    if (this.#isReserved) return true;
    if (this.#overMs === 0) {
      this.#beginTurn(serverLimits.clientTurnMs);
      this.#requestRun();
    }
    this.#bytes = 0;
    this.#wasOver = this.#readClock() >= this.#overMs || this.#wasLong;
    return this.#wasOver;
  }

  /** Calls `task` once in a later turn, after the tasks that already wait. */
  runLater(task: () => void): void {
    this.#waiting.push(task);
    this.#requestRun();
  }

  /**
   * Like `runLater`, for a task that sends a long reply. These tasks get every second turn, and as much time as the
   * others. Behind all waiting commands, the replies would fill the memory before a client gets one.
   */
  sendLater(task: () => void): void {
    this.#sending.push(task);
    this.#requestRun();
  }

  /** Resolves in a later turn. The caller may then work until `isOver`. */
  nextTurn(): Promise<void> {
    return new Promise((resolve) => this.runLater(resolve));
  }

  /**
   * Runs a command whose shard is available again, and which has waited since `sinceMs` (monotonic). An overdue one gets
   * time of its own. Otherwise a busy thread could postpone it each time, until another writer has taken the shard.
   * Each protocol has its own overtime, because a commit wakes gRPC calls earlier in the turn than Redis commands.
   */
  runWoken(sinceMs: number, task: () => void, protocol: 'resp' | 'grpc' = 'resp'): void {
    const nowMs = this.#clock.monotonicMs();
    const isOverdue = nowMs - sinceMs >= serverLimits.overdueMs && this.isOver;
    if (isOverdue) this.#overtimeEndMs[protocol] ||= nowMs + serverLimits.overtimeMs;
    if (isOverdue && nowMs < this.#overtimeEndMs[protocol]) this.#runInOvertime(task);
    else task();
  }

  #runInOvertime(task: () => void): void {
    const [overMs, wasLong, isReserved] = [this.#overMs, this.#wasLong, this.#isReserved];
    this.#wasOver = this.#wasLong = this.#isReserved = false;
    this.#bytes = 0;
    this.#beginTurn(serverLimits.longCommandMs);
    try {
      task();
    } finally {
      [this.#overMs, this.#wasLong, this.#isReserved] = [overMs, wasLong, isReserved];
      this.#wasOver = true;
    }
  }

  async #runWaiting(): Promise<void> {
    const backlog = this.#backlog;
    const otherMs = backlog === undefined ? 0 : this.#clock.monotonicMs() - backlog.sinceMs;
    // One slow turn can be a pause of the thread, so the shorter of two counts.
    const shareMs = timeForWaiting(Math.min(otherMs, backlog?.otherMs ?? 0));
    const isSendingDue = this.#waitingRunMs !== undefined || this.#waiting.length === 0;
    const isSending = isSendingDue && this.#sending.length > 0;
    const [tasks, others] = isSending
      ? [this.#sending, this.#waiting]
      : [this.#waiting, this.#sending];
    const hasOthers = others.length > 0;
    const owedMs = isSending && hasOthers ? (this.#waitingRunMs ?? 0) : 0;
    const forMs = Math.max(shareMs, Math.min(owedMs, serverLimits.laterTurnMsMax));
    this.#beginTurn(forMs);
    const beganMs = this.#readMs;
    // Commands can follow a sent reply, so the owed time must not allow longer ones.
    this.#longMs = Math.max(shareMs, serverLimits.longCommandMs);
    // Tasks that are added during this loop wait for the next turn.
    let left = tasks.length;
    for (; left > 0 && !this.isOver; left--) {
      tasks.shift()?.();
      // Code that awaited `nextTurn` runs first, as far as it can: `nextTick` fires when no promise
      // callback is left.
      await undefined;
      await new Promise<void>((resolve) => process.nextTick(resolve));
    }
    const endedMs = this.#readClock();
    this.#waitingRunMs = isSending ? undefined : endedMs - beganMs;
    this.#backlog = left > 0 || hasOthers ? { sinceMs: endedMs, otherMs } : undefined;
    this.#endTurn();
    if (this.#hasTasks) this.#requestRun();
  }

  #beginTurn(forMs: number): void {
    this.#readMs = this.#clock.monotonicMs();
    this.#overMs = this.#readMs + forMs;
  }

  #endTurn(): void {
    this.#overMs = 0;
    this.#overtimeEndMs.resp = this.#overtimeEndMs.grpc = 0;
    this.#longMs = serverLimits.longCommandMs;
    this.#wasLong = false;
    this.#wasOver = false;
  }
}

/** Replication and reads can take `otherMs` in each turn. With a fixed time, some hundred tasks would then wait for seconds. */
function timeForWaiting(otherMs: number): number {
  const { laterTurnMs, laterTurnMsMax, slowTurnMs } = serverLimits;
  return Math.max(laterTurnMs, Math.min(otherMs - slowTurnMs, laterTurnMsMax));
}
