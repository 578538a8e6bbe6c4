/** A cluster that evicts keys refuses no write. So only the counters of its nodes show that the data does not fit. */
import { setTimeout as wait } from 'node:timers/promises';
import type { RedisConnection } from '../redis/redis-connection.ts';

interface CounterOptions {
  /** A node that doesn't answer in this time is left out. */
  readonly timeoutMs: number;
  /** Its abort closes the connections. */
  readonly signal: AbortSignal;
}

export class EvictionCounter {
  readonly #nodes: readonly RedisConnection[];
  readonly #options: CounterOptions;
  readonly #totals = new Map<RedisConnection, number>();

  /** `nodes`: one connection to each node. */
  constructor(nodes: readonly RedisConnection[], options: CounterOptions) {
    this.#options = options;
    this.#nodes = nodes;
  }

  /** Returns the number of keys that were evicted since the last call. The first call returns 0. */
  async countNewEvictions(): Promise<number> {
    const counts = await Promise.all(this.#nodes.map((node) => this.#countAt(node)));
    // Closed connections count as 0, so an import with missing keys would succeed.
    this.#options.signal.throwIfAborted();
    return counts.reduce((sum, count) => sum + count, 0);
  }

  async #countAt(node: RedisConnection): Promise<number> {
    // A node that has ended has lost its counter, and a dead host must not block the cut-over.
    const timeout = wait(this.#options.timeoutMs, '', { ref: false });
    const info = String(await Promise.race([node.call('INFO', 'stats').catch(() => ''), timeout]));
    const total = Number(/^evicted_keys:(\d+)/m.exec(info)?.[1]);
    if (Number.isNaN(total)) return 0;
    const before = this.#totals.get(node) ?? total;
    this.#totals.set(node, total);
    // CONFIG RESETSTAT lets the counter begin again.
    return total < before ? total : total - before;
  }
}
