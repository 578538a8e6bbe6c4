/**
 * The replies of one thread that wait for batches in flight.
 *
 * When the engine writes to a replicated shard, the writes join the shard's open batch. The replies
 * of that call wait here. The replication home reports when each batch is committed or rolled back.
 */

import type { Gathered } from '../engine/types.ts';

/**
 * - `committed`: the batch is final.
 * - `unknown`: another leader can still commit the batch.
 * - `not-taken`: no follower received the batch, and it is rolled back.
 * - `no-memory`: as `not-taken`, because a follower has too little memory.
 */
export type Outcome = 'committed' | 'unknown' | 'not-taken' | 'no-memory';

export interface Holder {
  /** Called once for each batch that the holder waits for. */
  resolved(outcome: Outcome): void;
}

interface Waiting {
  readonly batch: number;
  readonly holders: Holder[];
}

export interface BatchesOptions {
  readonly engine: { readonly gathered: Gathered };
  /** This thread has written to the open batch of this shard. The replication home must seal it. */
  readonly onGathered: (shard: number) => void;
  /** See `requestTurn`. */
  readonly onOvertaken?: (shard: number) => void;
}

export class Batches {
  readonly #options: BatchesOptions;
  /** The index is the shard. */
  readonly #waiting: (readonly Waiting[])[] = [];
  readonly #endWaiters = new Map<number, Set<() => void>>();

  constructor(options: BatchesOptions) {
    this.#options = options;
  }

  /**
   * Makes `holder` wait for the batches that the last call of the engine has written to. Call this
   * directly after each call that can write. Returns the number of batches that `holder` waits for.
   * 0: all writes are committed.
   */
  hold(holder: Holder | undefined): number {
    const { gathered } = this.#options.engine;
    const { count } = gathered;
    for (let index = 0; index < count; index++) this.#holdBatch(gathered, index, holder);
    return count;
  }

  /** As `hold`, but returns a promise for each shard. Undefined: all writes are committed. */
  promises(): ReadonlyMap<number, Promise<Outcome>> | undefined {
    const { gathered } = this.#options.engine;
    const { count } = gathered;
    if (count === 0) return undefined;
    const promises = new Map<number, Promise<Outcome>>();
    for (let index = 0; index < count; index++) {
      const { promise, resolve } = Promise.withResolvers<Outcome>();
      this.#holdBatch(gathered, index, { resolved: resolve });
      const shard = gathered.shards[index] as number;
      const earlier = promises.get(shard);
      promises.set(shard, earlier === undefined ? promise : combineOutcomes([earlier, promise]));
    }
    return promises;
  }

  /**
   * Resolves at the next outcome of a batch of this shard, or with `latest`. Only the replication home learns all
   * outcomes. There the caller continues before the next batch is sealed.
   */
  async nextEnd(shard: number, latest: Promise<unknown>): Promise<void> {
    const { promise, resolve } = Promise.withResolvers<void>();
    const waiters = this.#endWaiters.get(shard) ?? new Set();
    this.#endWaiters.set(shard, waiters.add(resolve));
    await Promise.race([promise, latest]).finally(() => waiters.delete(resolve));
  }

  /** A command has found the shard's batch in flight again. The next batch should wait for it (batch-turns.ts). */
  requestTurn(shard: number): void {
    this.#options.onOvertaken?.(shard);
  }

  resolve(shard: number, batch: number, outcome: Outcome): void {
    for (const wake of this.#endWaiters.get(shard) ?? []) wake();
    this.#endWaiters.delete(shard);
    const waiting = this.#waiting[shard];
    if (waiting === undefined) return;
    const resolved = waiting.find((one) => one.batch === batch);
    if (resolved === undefined) return;
    this.#waiting[shard] =
      waiting.length === 1 ? noReplies : waiting.filter((one) => one !== resolved);
    for (const holder of resolved.holders) holder.resolved(outcome);
  }

  /** Gives up all batches of the shard. Their outcome will never be known. */
  abandon(shard: number): void {
    const waiting = this.#waiting[shard];
    // The array only reaches up to the highest shard that was written to.
    if (waiting === undefined) return;
    this.#waiting[shard] = noReplies;
    for (const { holders } of waiting) {
      for (const holder of holders) holder.resolved('unknown');
    }
  }

  /** The home can end a batch during the call of another thread. Its outcome still arrives after that call. */
  #holdBatch(gathered: Gathered, index: number, holder: Holder | undefined): void {
    const shard = gathered.shards[index] as number;
    this.#options.onGathered(shard);
    if (holder !== undefined) this.#addHolder(shard, gathered.batches[index] as number, holder);
  }

  #addHolder(shard: number, batch: number, holder: Holder): void {
    // An array without gaps is fast, and every write looks up its shard here.
    while (this.#waiting.length <= shard) this.#waiting.push(noReplies);
    const waiting = this.#waiting[shard] as readonly Waiting[];
    if (waiting.length === 0) {
      this.#waiting[shard] = [{ batch, holders: [holder] }];
      return;
    }
    // The outcome of the previous batch can still be on its way to this thread.
    const same = waiting.find((one) => one.batch === batch);
    if (same === undefined) this.#waiting[shard] = [...waiting, { batch, holders: [holder] }];
    else same.holders.push(holder);
  }
}

const noReplies: readonly Waiting[] = [];

/** If the batches end differently, only some of the writes can be kept. */
async function combineOutcomes(batches: readonly Promise<Outcome>[]): Promise<Outcome> {
  const [first = 'unknown', ...others] = await Promise.all(batches);
  return others.every((outcome) => outcome === first) ? first : 'unknown';
}
