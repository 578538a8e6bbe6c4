import type { ClientTime } from './client-time.ts';

type Time = Pick<ClientTime, 'isOver' | 'nextTurn'>;

interface Waiter {
  readonly isGone: () => boolean;
  readonly wake: (hasTurn: boolean) => void;
}

/** Runs tasks one after the other, because each of them can take much memory. */
export class OneAtATime {
  readonly #time: Time;
  readonly #waiters = new Set<Waiter>();
  #isRunning = false;
  /** The number of waiters after the last search for abandoned ones. */
  #checkedCount = 0;

  constructor(time: Time) {
    this.#time = time;
  }

  /**
   * Runs `task` after all earlier tasks have ended. Once `isGone` returns true, it can run earlier, and must then end at once.
   * Otherwise closed connections could leave any number of tasks behind one that takes hours.
   */
  async run<Result>(task: () => Promise<Result>, isGone: () => boolean): Promise<Result> {
    const hasTurn = await this.#awaitTurn(isGone);
    // Otherwise thousands of short tasks would run in one turn of the event loop.
    if (this.#time.isOver) await this.#time.nextTurn();
    if (!hasTurn) return task();
    try {
      return await task();
    } finally {
      const [next] = this.#waiters;
      if (next === undefined) this.#isRunning = false;
      else this.#wakeWaiter(next, true);
    }
  }

  /** Lets the waiting tasks end whose clients have gone. */
  endAbandoned(): void {
    for (const waiter of this.#waiters) if (waiter.isGone()) this.#wakeWaiter(waiter, false);
    this.#checkedCount = this.#waiters.size;
  }

  #awaitTurn(isGone: () => boolean): Promise<boolean> {
    if (!this.#isRunning) {
      this.#isRunning = true;
      return Promise.resolve(true);
    }
    if (this.#waiters.size > 2 * this.#checkedCount) this.endAbandoned();
    return new Promise((wake) => this.#waiters.add({ isGone, wake }));
  }

  #wakeWaiter(waiter: Waiter, hasTurn: boolean): void {
    this.#waiters.delete(waiter);
    waiter.wake(hasTurn);
  }
}
