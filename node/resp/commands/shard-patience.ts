import type { Services } from '../resp-context.ts';

export const busyShard = 'TRYAGAIN A shard of this node is busy, try again later';

/** Waits for a shard that is busy, but not longer than a command may wait. */
export class ShardPatience {
  readonly #services: Services;
  readonly #shard: number;
  #deadlineMs = 0;

  constructor(services: Services, shard: number) {
    this.#services = services;
    this.#shard = shard;
  }

  /** Returns false if the time is over. */
  async wait(): Promise<boolean> {
    const { engine, batches, clock, settings } = this.#services;
    const nowMs = clock.monotonicMs();
    if (this.#deadlineMs === 0) this.#deadlineMs = nowMs + 2 * settings().promiseMilliseconds;
    else batches.requestTurn(this.#shard);
    if (nowMs >= this.#deadlineMs) return false;
    const changed = engine.waitForShard(this.#shard, Math.ceil(this.#deadlineMs - nowMs));
    // That wait ends in a later turn, when steady writes have sealed the next batch.
    await batches.nextEnd(this.#shard, changed);
    return true;
  }

  /** The shard has answered, so the next wait has its full time. */
  renew(): void {
    this.#deadlineMs = 0;
  }
}
