/**
 * Gives other data threads their turn in a shard with steady writes. The replication home commits a batch and seals
 * the next one in the same event-loop turn. A busy thread would nearly always miss that moment.
 */
import { limits } from './limits.ts';

export class BatchTurns {
  readonly #scheduleSeal: (shard: number) => void;
  /** By shard: the threads that wait for a turn. */
  readonly #requests = new Map<number, Set<number>>();
  /** The shards whose open batch waits for these threads, with the end of that wait. */
  readonly #timers = new Map<number, NodeJS.Timeout>();

  constructor(scheduleSeal: (shard: number) => void) {
    this.#scheduleSeal = scheduleSeal;
  }

  /** The batch after the next commit waits for this thread. */
  requestTurn(shard: number, thread: number): void {
    this.#requests.set(shard, (this.#requests.get(shard) ?? new Set()).add(thread));
  }

  /** Call this before anything is written to the next batch. */
  handleCommit(shard: number): void {
    if (!this.#requests.has(shard) || this.#timers.has(shard)) return;
    const timer = setTimeout(() => this.#endTurn(shard), limits.threadTurnMsMax);
    this.#timers.set(shard, timer.unref());
  }

  /** A thread has written to the open batch. */
  handleGathered(shard: number, thread: number): void {
    const threads = this.#requests.get(shard);
    threads?.delete(thread);
    if (threads?.size === 0) this.#endTurn(shard);
    else if (threads === undefined || !this.#timers.has(shard)) this.#scheduleSeal(shard);
  }

  #endTurn(shard: number): void {
    clearTimeout(this.#timers.get(shard));
    this.#timers.delete(shard);
    this.#requests.delete(shard);
    this.#scheduleSeal(shard);
  }
}
