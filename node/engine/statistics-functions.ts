/** The functions of the engine that report its counters and its memory. */

export interface StatisticsFunctions {
  shardStatistics(shard: number): {
    /** Number of keys, including uncommitted changes. */
    readonly keys: number;
    /** Memory of the records, without the index. */
    readonly bytes: number;
    /** Number of keys with an expiry, including uncommitted ones. */
    readonly expiring: number;
    /** Sequence of the last committed command. */
    readonly sequence: bigint;
  };
  /**
   * Number of commands that ran on a shard since the start, on all threads. It wraps around at 2 ** 32, so only
   * differences are useful.
   */
  operationsOf(shard: number): number;
  memoryStatistics(): Readonly<Record<MemoryKind, number>>;
  /** Compressed values: their number, their length as written, and the length of their codes. */
  compressionStatistics(): {
    readonly values: number;
    readonly valueBytes: number;
    readonly storedBytes: number;
  };
  /**
   * Calls and errors of each command since the start, for all threads together. The order is that
   * of the command table.
   */
  commandStatistics(): readonly { readonly calls: number; readonly errors: number }[];
  /** Number of keys that reads over RESP and gRPC looked for, and that they didn't find. */
  readStatistics(): { readonly keys: number; readonly misses: number };
  /** Number of error replies over RESP, by code. */
  errorStatistics(): ReadonlyMap<string, number>;
  expiredKeys(): number;
  /** Fields of hashes that were removed because they had expired. */
  expiredFields(): number;
}

/**
 * Kinds of memory in an arena, in bytes.
 * - `budget`: the memory that ordinary writes can use
 * - `used`: the part of the budget that is in use, for `records`, `index` and `buffers`
 * - `touched`: the most memory that can be resident, because WebAssembly never returns memory
 * - `reserved`: the address space
 */
export type MemoryKind =
  'budget' | 'used' | 'touched' | 'records' | 'index' | 'buffers' | 'reserved';
