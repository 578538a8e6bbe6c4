/** Bounds of the soak test, each with its reason. Names contain the unit. */

const mebibyte = 1024 * 1024;

export const soakLimits = {
  /** Memory limit of each node. It is the smallest documented one, so that memory is full soon. */
  nodeMemoryBytes: 512 * mebibyte,
  /** Each further data thread adds this to the limit, so that it doesn't take the room for data. */
  threadMemoryBytes: 64 * mebibyte,
  /** Longest value. Large values are the hard case for memory management. */
  valueBytesMax: 1_000_000,
  /** Shortest value. It has room for the number of the write, by which a read identifies it. */
  valueBytesMin: 10,
  /** Keys of one shard. This limits the time of the final reads and of the deletions. */
  keysOfShardMax: 400,
  /** Time to fill a node. After that the round continues with the data that is there. */
  fillMs: 30_000,
  /**
   * Every operation must have its answer in this time. Values of a megabyte share two processors.
   */
  answerMs: 10_000,
  /** Time before the first fault and between two faults. */
  calmMs: 3_000,
  /** Longest time that a process is stopped. It covers several promises. */
  stopMs: 4_000,
  /** After this time from the end of a fault, every shard must accept reads and writes. */
  healthyMs: 10_000,
  /**
   * After this further time, every copy must be in sync. A full node receives its snapshot with at
   * least 10 MiB a second.
   */
  wholeMs: 60_000,
  /** Time for a change on Kubernetes, such as the replacement of all pods of a full cluster. */
  changeMs: 300_000,
  /** Strings that stay for a whole test on Kubernetes. They take 2 % of the memory. */
  lastingStrings: 10_000,
  /** Log of a nearly empty node: the 256 MiB that are never compacted, and one file. */
  emptiedLogBytesMax: 320 * mebibyte,
  /** After this time from the last deletion, a full cluster must accept writes. */
  emptiedMs: 1_000,
  /**
   * Above this share of the budget, a node may reject writes. The rest is for batches in flight.
   */
  fullShare: 0.85,
  /**
   * Interval between two samples of memory, leaders and processes. Shorter ones would load the
   * nodes.
   */
  observeMs: 500,
  /** Samples after an out-of-memory error until it is judged, because reports arrive late. */
  looksAfterRefusal: 2,
  /** Interval between two operations of one shard's writer during the faults. */
  churnMs: 25,
  /** Interval between two operations of a recorded task, because 64 shards share two processors. */
  recordedIntervalMs: 500,
  /** Shards with collections. Each has two queues, a hash, a sorted set and a stream. */
  collectionShards: 3,
  /**
   * Fields of a hash, members of a sorted set, and first entries of a stream. This is enough for
   * many pages, and one command can read them all.
   */
  entriesMax: 3_000,
  /** Longest value in a hash or a stream. */
  entryBytesMax: 1_000,
  /** Entries of a stream that one command reads. It returns at most 65,536 IDs, fields and values. */
  streamEntriesMax: 32_768,
  /** Jobs in a long queue. This is enough for many pages, and one command can read them all. */
  jobsMax: 5_000,
  jobBytes: 100,
  /** Consumers of a queue. Two can get the same job if the queue has a fault. */
  consumers: 2,
  /** For this time, a consumer waits for a job. It delays the end of the faults. */
  blockSeconds: 1,
  /** Jobs of one push, and concurrent writes while a collection grows. */
  writesAtOnce: 50,
  /** Number of hostile connections of one kind at a time. */
  hostileConnections: 70,
  /** Time for which a hostile client keeps its connections. */
  hostileMs: 5_000,
  /** Commands of a random pipeline. This is enough to pass through several states of a connection. */
  erraticCommandsMax: 40,
  /** Longest life of its connection. So some end before their replies, and some after them. */
  erraticStayMs: 20,
  /** Chunks of up to 64 KiB on a delayed link. They are about as much as the largest window of TCP. */
  delayedChunksMax: 128,
  /** Number of printed violations of one kind. Further ones are only counted. */
  violationsShown: 5,
} as const;
