/** Nodes compress values later. A faster writer would fill them with data that fits once it is compressed. */
import type { Words } from '../redis/command-buffer.ts';
import type { RedisConnection } from '../redis/redis-connection.ts';
import { delay } from '../retry-delay.ts';
import { compressionCheckBytes, compressionPollMs } from './limits.ts';

export class CompressionPace {
  /** The connections of each node that may compress. */
  readonly #nodes: Set<readonly RedisConnection[]>;
  readonly #signal: AbortSignal;
  #bytes = 0;
  #check: Promise<void> | undefined;

  constructor(nodes: readonly (readonly RedisConnection[])[], signal: AbortSignal) {
    this.#nodes = new Set(nodes);
    this.#signal = signal;
  }

  /** Whether the writer must call `awaitNodes` before it sends more. */
  get isDue(): boolean {
    return this.#bytes >= compressionCheckBytes;
  }

  countCommand(words: Words): void {
    if (this.#nodes.size === 0) return;
    for (const word of words) {
      this.#bytes += (word instanceof Uint8Array ? word : String(word)).length;
    }
  }

  /** Waits until each node has room. Several callers continue in their order. */
  awaitNodes(): Promise<void> {
    this.#check ??= Promise.all([...this.#nodes].map((node) => this.#awaitNode(node))).then(() => {
      this.#bytes = 0;
      this.#check = undefined;
    });
    return this.#check;
  }

  async #awaitNode(node: readonly RedisConnection[]): Promise<void> {
    await Promise.all(node.map((redis) => redis.settled()));
    for (;;) {
      // The user may lack the permission, and the next write reports a broken connection.
      const info = String(await node[0]?.call('INFO', 'memory').catch(() => ''));
      if (!info.includes('compression_enabled:1')) this.#nodes.delete(node);
      if (!info.includes('compression_behind:1')) return;
      await delay(compressionPollMs, this.#signal);
    }
  }
}
