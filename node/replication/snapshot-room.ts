/**
 * Decides when the leader of a shard evicts keys for a full replica that receives a snapshot.
 *
 * No batch waits for such a replica, so its free memory can be out of date. Therefore the leader evicts
 * one step at a time, and waits until the replica has applied it. It gives up if the steps don't help.
 */

import type { SnapshotReceiver } from './core/snapshot-sender.ts';
import type { FollowerMemory } from './follower-memory.ts';
import { limits } from './limits.ts';

interface EvictionSteps {
  /** The last installed part, and the number of steps since then. */
  readonly cuts: number;
  readonly count: number;
  /** The next step waits for this sequence. Undefined: the last step is not in the log yet. */
  readonly awaited: number | undefined;
}

export class SnapshotRoom {
  readonly #memory: Pick<FollowerMemory, 'least'>;
  /** The key is the number of the snapshot. */
  #steps = new Map<number, EvictionSteps>();

  constructor(memory: Pick<FollowerMemory, 'least'>) {
    this.#memory = memory;
  }

  /** Returns the free bytes of the fullest receiver for which a step is due. Infinity: there is none. */
  takeEvictionStep(receivers: Iterable<SnapshotReceiver>): number {
    const before = this.#steps;
    this.#steps = new Map();
    let least = Number.POSITIVE_INFINITY;
    for (const { to, snapshot, cuts, applied, logEnd } of receivers) {
      const freeBytes = this.#memory.least([to]);
      // Without a part of this shard, evictions would free nothing there.
      if (cuts === 0 || freeBytes >= limits.followerFreeBytesMin) continue;
      const last = before.get(snapshot);
      const count = last?.cuts === cuts ? last.count : 0;
      const isApplied = last?.awaited !== undefined && applied >= last.awaited;
      if (isApplied && count < limits.snapshotEvictionStepsMax) {
        least = Math.min(least, freeBytes);
        this.#steps.set(snapshot, { cuts, count: count + 1, awaited: undefined });
      } else {
        this.#steps.set(snapshot, { cuts, count, awaited: last?.awaited ?? logEnd });
      }
    }
    return least;
  }
}
