interface Waiter {
  readonly isGone: () => boolean;
  readonly wake: (hasTurn: boolean) => void;
}

/** Runs tasks one after the other, because each of them can take much memory. */
export class OneAtATime {
  readonly #waiters = new Set<Waiter>();
  #isRunning = false;
  /** The number of waiters after the last search for abandoned ones. */
  #checkedCount = 0;

  /**
   * Runs `task` after all earlier tasks have ended. Once `isGone` returns true, it can run earlier, and must then end at once.
   * Otherwise closed connections could leave any number of tasks behind one that takes hours.
   */
  async run<Result>(task: () => Promise<Result>, isGone: () => boolean): Promise<Result> {
    if (!(await this.#awaitTurn(isGone))) return task();
    try {
      return await task();
    } finally {
      const [next] = this.#waiters;
      if (next === undefined) this.#isRunning = false;
      else this.#wakeWaiter(next, true);
    }
  }

  #awaitTurn(isGone: () => boolean): Promise<boolean> {
    if (!this.#isRunning) {
      this.#isRunning = true;
      return Promise.resolve(true);
    }
    if (this.#waiters.size > 2 * this.#checkedCount) {
      for (const waiter of this.#waiters) if (waiter.isGone()) this.#wakeWaiter(waiter, false);
      this.#checkedCount = this.#waiters.size;
    }
    return new Promise((wake) => this.#waiters.add({ isGone, wake }));
  }

  #wakeWaiter(waiter: Waiter, hasTurn: boolean): void {
    this.#waiters.delete(waiter);
    waiter.wake(hasTurn);
  }
}
