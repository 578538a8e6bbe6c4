/**
 * Bounds of the process and of its background work: expiry, eviction and compression. Each has its unit in its
 * name and its reason in its comment. `runtime/limits.ts` has the bounds of serving clients.
 */

const mebibyte = 1024 * 1024;

export const processLimits = {
  /** A data thread logs its pauses from this part of a promise on. */
  loggedPauseShare: 0.5,
  /** How often it looks for a pause. Longer: the logged figures include more of the time before the pause. */
  pauseCheckMs: 100,
  /** Time between two corrections of the time of expiry, if no heartbeat causes one. Longer: it jumps further ahead. */
  clockCheckMs: 1_000,
  /**
   * Young generation of a data thread's heap. Under load, V8 lets it grow to several times this
   * size and keeps the memory. With a million keys, that costs 20 bytes for each key. Smaller: more
   * scavenges, which take less than 1 % of the time here.
   */
  youngGenerationMebibytes: 6,
  /** Expired records that are removed in one slice: about 0.2 ms. */
  sweepRecordsMax: 512,
  /**
   * Time between two searches of a thread for expired keys. If a slice was full, the next search
   * follows at once.
   */
  sweepMs: 100,
  /**
   * After commits, sweeps use at most this share of the time, and this time at once. Eviction gets the same, and so do
   * compaction and compression together. More: replies wait longer. Less: fast writes can outrun this work.
   */
  betweenBatchesShare: 1 / 4,
  betweenBatchesMsMax: 1.5,
  /** Time between two looks for values to compress. */
  compressionIdleMs: 100,
  /**
   * Compression works for this time, and then pauses. So it uses at most a fifth of a core. It doesn't pause
   * while more than half of the memory is used.
   */
  compressionWorkMs: 1,
  compressionPauseMs: 4,
  /** Time between two checks whether leaders must evict keys because their followers are full. */
  followerMemoryMs: 50,
  /** Time between two checks whether keys must be evicted, while memory is nearly full. */
  evictionMs: 5,
  /** The same after an eviction. Other nodes evict their share in the meantime. */
  evictionPauseMs: 1,
  /**
   * Share of the budget that eviction keeps free, and the least number of bytes. Less: writes wait for
   * evictions more often. The minimum is well above `followerFreeBytesAgain` of the replication.
   */
  evictionSpareShare: 1 / 32,
  evictionSpareBytesMin: 16 * mebibyte,
  /** The most that eviction keeps free, as a share of a small budget. */
  evictionSpareShareMax: 1 / 4,
  /** With replicas, all leaders keep so many times this memory free. Less: in a burst, the fullest node evicts alone. */
  evictionSharedSpares: 3 / 2,
  /** They evict when this part of it was missing. Less: the smallest step of the engine outweighs their shares. */
  evictionStepSpares: 1 / 8,
  /** So much earlier, they begin to evict unimportant keys. Less: a few long values skip this range. More: it stays unused. */
  earlyEvictionBytes: 8 * mebibyte,
  /** A thread that has not moved for this time makes the process unhealthy. */
  livenessMs: 30_000,
  /**
   * How long a starting node waits for DNS to resolve its name, and the time between two lookups. CoreDNS
   * usually caches an answer for 30 s. After 60 s, the operator reports a pod that is not ready.
   */
  advertisedNameWaitMs: 40_000,
  advertisedNameRetryMs: 250,
  /**
   * Share of the grace period that is reserved for closing connections. Hand-overs get the rest.
   */
  drainShare: 0.25,
} as const;

/** The bounds of the kernel's buffers for clients (socket-memory.ts). */
export const socketMemoryLimits = {
  /** Their room, as a share of the free memory. More: long replies can use up the rest before the next check. */
  roomShare: 1 / 2,
  /** The smallest room, which fits into the reserve. Less: fifty writers of long values lose connections to a full node. */
  roomBytesMin: 64 * mebibyte,
  /** Above this share of the room, connections end with a reset. More: closed sockets keep memory that nothing can free. */
  resetShare: 1 / 4,
  /** Sockets that the node can't close count up to this share. More: they let the node disconnect every other client. */
  ownerlessShare: 1 / 2,
  /** The share of a full room that stays after the node has disconnected clients. More: the next scan follows at once. */
  keptShare: 3 / 4,
  /** Time between two looks at the host's socket memory. Longer: input and gRPC answers exceed the room by more. */
  checkMs: 50,
  /** Growth beyond a level that causes a scan of all sockets. Less: the traffic of other pods causes more scans. */
  scanGrowthBytes: 4 * mebibyte,
  /** Share of the time for scans without such growth. They notice if the sockets of other pods have shrunk. */
  scanTimeShare: 1 / 200,
  /** The shortest and the longest time between these scans. */
  scanMsMin: 1000,
  scanMsMax: 10_000,
} as const;
