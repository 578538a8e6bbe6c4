/** The functions of the engine that concern shards and their control blocks. */

export interface ShardFunctions {
  /**
   * Makes an empty copy of the shard, if there is none. Throws if there is no memory, or while the
   * previous copy is being dropped.
   */
  createShard(shard: number): void;
  /**
   * Frees at most `recordsMax` records of a shard that this node doesn't lead, and rolls back its
   * gathered batch. Returns true if nothing is left. From the first call on, reads of the copy are
   * redirected.
   */
  dropShard(shard: number, recordsMax: number): boolean;
  /**
   * Splits a shard. Its cells from `firstCell` on belong to `newShard` from then on. This takes
   * microseconds, whatever the size of the data.
   *
   * The new shard inherits the copy, the sequence, and whether writes gather. It doesn't inherit
   * the control block. So publish that of the new shard first, and its clients notice nothing.
   * A node without a copy of the shard must call this, too. It then redirects clients correctly.
   *
   * Returns false if a mutex is held, if a batch is unresolved, or if readers still use an old
   * side. Nothing has changed then, so try again. Throws `EngineError` INVALID_STATE if the new
   * shard already has cells, if `firstCell` isn't inside the shard, or while a copy is being
   * dropped.
   */
  splitShard(shard: number, newShard: number, firstCell: number): boolean;
  /** Returns the cells of a shard. Each cell has 16 slots. */
  cellsOf(shard: number): CellRange;
  /** Publishes the control block of a shard, and wakes all threads that wait for it. */
  publish(shard: number, serving: Serving): void;
  serving(shard: number): Serving;
  /** Returns the shard that has a slot now. Other threads can see a split slightly later. */
  shardOfSlot(slot: number): number;
  /** Returns the numbers of all shards that have slots now, in ascending order. */
  shardNumbers(): readonly number[];
  /**
   * Sets the address ("host:port") to which clients of a shard are redirected if another node leads
   * it. If it is undefined, the reply is CLUSTERDOWN. Only one thread may call this.
   */
  setRedirect(shard: number, address: string | undefined): void;
  /**
   * Resolves when the mutex or the control block of the shard has changed since the command parked,
   * or after `timeoutMs`. Never blocks.
   */
  waitForShard(shard: number, timeoutMs: number): Promise<void>;
}

/**
 * The content of a shard's control block. The home thread publishes it, and every thread reads it.
 */
export type Serving =
  /**
   * Another node leads, or none. `setRedirect` sets where clients must go.
   *
   * `replicaReadable`: connections in read-only mode, and `get` with `anyReplica`, can read the
   * copy here. Then the copy contains everything that was acknowledged before `freshAsOfMs`
   * (monotonic milliseconds). `generation` is the generation of that copy.
   */
  | {
      readonly role: 'elsewhere';
      readonly replicaReadable?: boolean;
      readonly generation?: number;
      readonly freshAsOfMs?: number;
    }
  /**
   * This node is becoming the leader, or has just stopped leading and doesn't know its successor
   * yet. Commands park.
   */
  | { readonly role: 'starting' }
  | {
      readonly role: 'leader';
      readonly epoch: number;
      readonly generation: number;
      /**
       * Until this time, reads are linearizable (monotonic milliseconds). Infinity with a single
       * copy. 0 if there is no promise yet, or if the leadership is being handed over.
       */
      readonly readUntilMs: number;
      readonly writable: boolean;
      /** A follower has no memory left. Commands that need memory are refused. */
      readonly refuseMemory?: boolean;
      /** It also has no reserve for bookkeeping, such as that of XREADGROUP. */
      readonly refuseReserve?: boolean;
      /**
       * Too few replicas have been in sync for too long. Writes don't park, but fail at once with
       * NOREPLICAS.
       */
      readonly tooFewReplicas?: boolean;
    };

/** A range of cells. `end` is the first cell behind it. If it equals `first`, the range is empty. */
export interface CellRange {
  readonly first: number;
  readonly end: number;
}
