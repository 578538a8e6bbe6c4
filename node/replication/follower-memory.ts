/**
 * The free memory of other nodes. Each node reports one number for all its shards, with every
 * acknowledgement and every answer to a heartbeat. So the number is current even without writes.
 */

import type { Incarnation } from './core/identity.ts';
import { limits } from './limits.ts';

export interface NodeMemory {
  readonly freeBytes: number;
  readonly budgetBytes: number;
}

export class FollowerMemory {
  readonly #freeBytes = new Map<Incarnation, number>();
  readonly #budgetBytes = new Map<Incarnation, number | undefined>();

  /** Returns whether the change can affect which writes are rejected. */
  set(follower: Incarnation, freeBytes: number): boolean {
    const before = this.#freeBytes.get(follower) ?? Number.POSITIVE_INFINITY;
    this.#freeBytes.set(follower, freeBytes);
    return levelOf(before) !== levelOf(freeBytes);
  }

  setBudget(follower: Incarnation, budgetBytes: number | undefined): void {
    this.#budgetBytes.set(follower, budgetBytes);
  }

  /** Returns the memory of those followers that have reported it. */
  listMemory(followers: Iterable<Incarnation>): NodeMemory[] {
    return [...followers].flatMap((follower) => {
      const freeBytes = this.#freeBytes.get(follower);
      const budgetBytes = this.#budgetBytes.get(follower) ?? limits.assumedBudgetBytes;
      return freeBytes === undefined ? [] : { freeBytes, budgetBytes };
    });
  }

  /** Call this when the follower is no longer connected. */
  delete(follower: Incarnation): void {
    this.#freeBytes.delete(follower);
    this.#budgetBytes.delete(follower);
  }

  /** Returns the smallest known value of these followers. Infinity: none is known. */
  least(followers: Iterable<Incarnation>): number {
    let least = Number.POSITIVE_INFINITY;
    for (const follower of followers) {
      least = Math.min(least, this.#freeBytes.get(follower) ?? least);
    }
    return least;
  }

  /**
   * Returns whether a batch of this size certainly fits into the memory of these followers. Other
   * connected nodes can send batches to them at the same time, so each node uses only its share.
   */
  fits(
    followers: Iterable<Incarnation>,
    { bytes, outBytes = 0 }: { readonly bytes: number; readonly outBytes: number | undefined },
  ): boolean {
    if (bytes <= limits.smallBatchBytes) return true;
    const least = this.least(followers) + limits.followerSpareBytes;
    return (bytes + outBytes) * Math.max(1, this.#freeBytes.size) <= least;
  }
}

function levelOf(freeBytes: number): number {
  if (freeBytes === 0) return 0;
  if (freeBytes < limits.followerFreeBytesMin) return 1;
  return freeBytes < limits.followerFreeBytesAgain ? 2 : 3;
}
