/** The functions of the engine that evict keys when memory is short. */
import type { EvictionPolicy } from '@r-db/proto/eviction-policies.ts';

/** The memory that a parked command waits for. */
export interface AwaitedRoom {
  /** What the command had allocated before it failed. */
  readonly undoneBytes: number;
  /** Has the effect of another failed attempt, without its work. Returns false if the command should run instead. */
  parkAgain(): boolean;
}

export interface EvictionFunctions {
  /** Sets what happens to writes without memory. `spareBytes`: the memory that `evict` keeps free. */
  setEvictionPolicy(policy: EvictionPolicy, spareBytes: number): void;
  /** The `spareBytes` that this thread has set. 0: the policy evicts nothing. */
  spareBytes(): number;
  /** Sets how much memory the fullest follower of a shard lacks. Its leader then evicts keys. */
  setFollowerMissing(shard: number, bytes: number): void;
  /**
   * Limits the evictions for followers to unimportant keys. The closer their missing memory is to `rangeBytes`,
   * the more keys count as unimportant. 0: any key can be evicted.
   */
  setEarlyEviction(rangeBytes: number): void;
  /**
   * Returns how many bytes this thread should evict now. Also wakes writes that wait for memory. Each
   * thread should call this regularly if keys are evicted.
   */
  bytesToEvict(): number;
  /**
   * Evicts keys in one slice, and returns their bytes. It can be less than `bytes`. 0: no key can be
   * evicted now. `random` selects the keys that are compared.
   */
  evict(bytes: number, random: bigint, nowMs: number, monotonicMs: number): number;
  /** Number of keys that this node has evicted. */
  evictedKeys(): number;
  /** Whether full memory is no problem, because keys can be evicted. */
  evictsKeys(): boolean;
  /**
   * For a command that got no buffer: lets the next `waitForShard` end when eviction has made room.
   * Returns false if no keys can be evicted.
   */
  parkForEviction(shard: number): boolean;
  /** Call it directly after `execute` has parked a command with `ParkReason.Memory`. */
  awaitedRoom(shard: number): AwaitedRoom;
  /** Free objects in slabs. They count as free memory if keys are evicted. Otherwise 0. */
  reusableBytes(): number;
}
