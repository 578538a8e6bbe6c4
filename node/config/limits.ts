/** Bounds for the settings of a node. Each comment gives the reason for the value. */

export const mebibyte = 1024 * 1024;

export const limits = {
  /** With less memory, Node.js itself leaves too little for data. */
  memoryLimitBytesMin: 512 * mebibyte,
  /**
   * Memory of the process without data: code, the heap of the main thread, the caches of the agent.
   */
  processBytes: 90 * mebibyte,
  /**
   * Memory for one `rdb` command that runs in the pod of a full node. Measured: 19 MiB, without
   * code pages.
   */
  toolBytes: 24 * mebibyte,
  /** Memory of a data thread: its heap, its reply buffers, and its own copy of the gRPC code. */
  threadBytes: 40 * mebibyte,
  /**
   * More for each step of RDB_SCRIPT_LIMIT_FACTOR. Most of it is garbage. Measured: hostile scripts
   * took 634 MiB at factor 8.
   */
  scriptFactorBytes: 96 * mebibyte,
  /** With less room for data, a node does not start. */
  dataBytesMin: 64 * mebibyte,
  /**
   * The data budget must hold this many of the longest values: the received one, the stored one,
   * and its predecessor.
   */
  longestValuesMin: 4,
  /** Each node has one arena, of at most 16 GiB. Node.js allows no larger WebAssembly memory. */
  arenaBytesMax: 2 ** 34,
  /** Up to this size, the engine uses 32-bit addresses, which are faster: 65,535 pages of 64 KiB. */
  narrowArenaBytesMax: 65_535 * 65_536,
  /** Address space for windows, control blocks and statistics, in addition to the data budget. */
  arenaOverheadBytes: 64 * mebibyte,
  /**
   * The part of it that is really used: the windows of a thread, and the map of the heap (12 to 20
   * bytes for each 4 KiB).
   */
  arenaThreadBytes: 1.25 * mebibyte,
  arenaMapShare: 1 / 200,
  threadsMax: 64,
  shardsMax: 1024,
  connectionsMax: 1_000_000,
  /** With more, a script reaches its limits for writes first, which don't grow. */
  scriptLimitFactorMax: 8,
  /** Subscriptions of one thread. Larger: the growth of their tables pauses the thread too long. */
  subscriptionMebibytesMax: 128,
  /** Also bounds how many bytes the engine copies at once for a request. */
  keyBytesMax: 64 * 1024,
  valueBytesMax: 64 * mebibyte,
  /** Shorter promises expire during a pause of the garbage collector or of the host. */
  promiseMillisecondsMin: 100,
  /** With longer promises, a failover takes longer than any client waits. */
  promiseMillisecondsMax: 60_000,
  /** With less, a restarted node with some gigabytes of data needs hours to catch up. */
  copyBandwidthBytesMin: mebibyte,
  /** More than a thread can send, so this is no limit. */
  copyBandwidthBytesMax: 1024 * mebibyte,
  /** The kubelet allows more, but a value above one day is certainly a mistake. */
  shutdownGraceSecondsMax: 86_400,
  /** Each file of the configuration directory contains one value. The longest one is a list of users. */
  configurationFileBytesMax: 512 * 1024,
  configurationFilesMax: 256,
  /** A change of a mounted ConfigMap causes several events. Wait until they are over. */
  reloadDebounceMilliseconds: 50,
  /** Some network file systems send no file events. There, a change is noticed after this time. */
  reloadPollMilliseconds: 30_000,
} as const;
