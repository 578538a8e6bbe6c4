/** The bounds of persistence. */

export const limits = {
  /** Space of deleted copies returns in units of a file. A shorter file needs more syncs. */
  fileBytes: 64 * 2 ** 20,
  /** Records are copied into buffers of this size. Each buffer is one write. */
  bufferBytes: 2 ** 20,
  /**
   * While more bytes wait for the disk, this node stores no further entries. With the buffer that is
   * being written, this is the memory that persistence needs.
   */
  waitingBytesMax: 8 * 2 ** 20,
  /**
   * Followers already stop here. Otherwise the entries of other leaders would also stop the shards that
   * this node leads, and those could not even serve reads.
   */
  followerWaitingBytesMax: 4 * 2 ** 20,
  /** The thread of the clients writes at most so much itself. It needs less than 0.1 ms for this. */
  writeNowBytesMax: 64 * 2 ** 10,
  /**
   * After so many long writes in a row, other threads write for this multiple of the time that the last one took. So a
   * slow disk stops the clients for about 2% of the time. A busy host delays single writes, also with a fast disk.
   */
  slowWritesMax: 2,
  slowWriteMs: 20,
  handOverTimes: 50,
  /** A power failure loses at most the writes of this time and of one sync. */
  syncMs: 250,
  /** The log is read in chunks. One chunk keeps the thread busy for less than 5 ms. */
  readBytes: 256 * 2 ** 10,
  /** A load pauses after entries that have written this much memory, which takes about 5 ms. */
  replaySliceBytes: 16 * 2 ** 20,
  /** After a failed write, for example because the disk is full, the same write is repeated. */
  retryMs: 500,
  /** Interval of the checks whether the disk answers. A shorter one costs timers while nothing is wrong. */
  checkMs: 500,
  /**
   * After so many late checks, the disk counts as broken. Fewer: a disk that pauses for two seconds costs a
   * failover. More: writes wait for longer.
   */
  lateChecksMax: 6,
  /** A sync can take so much longer than a write. Clients don't wait for it. */
  syncExtraMs: 10_000,
  /**
   * A disk has so much more time for many bytes. Otherwise a slow disk would count as broken during each snapshot, and
   * the node would never catch up.
   */
  bytesPerSecondMin: 2 * 2 ** 20,
  /** A broken disk works again after so many good checks. More of them if it breaks again and again. */
  goodChecksMin: 2,
  goodChecksMax: 120,
  /** How long an earlier process of this node may need to end. */
  lockMs: 10_000,
  lockPollMs: 20,
  /** The engine is busy, so the same call is repeated. */
  busyMs: 1,
  /** Shards ask for their copies from separate timers. One that misses a pass through the log must wait for the next. */
  gatherLoadsMs: 20,
  /** A log below this size is never compacted. */
  compactBytesMin: 256 * 2 ** 20,
  /** The log is compacted when it is so many times as long as all copies together. */
  compactGrowth: 2,
  /**
   * A copy is also stored again if a load of its entries would write this much memory, which takes about 3 s. Less:
   * changes of a long value cause more writes to the disk.
   */
  compactReplayBytesMin: 8 * 2 ** 30,
  /** A large copy waits for this multiple of its length, because its own load takes longer. */
  compactReplayTimes: 128,
  /**
   * Copies are also stored again when they have together shrunk by this share of the memory budget. A load can exceed
   * the budget by as much. Less: removals cause more writes to the disk.
   */
  compactShrinkageShare: 1 / 8,
  /** A load measures the memory of its copies after so many bytes of the log. */
  loadMeasureBytes: 2 ** 20,
  /** After each part of a copy, a compaction waits for this multiple of the time that it took. */
  compactIdleTimes: 3,
  /** It waits less while the log grows, and not at all when the log is longer by this share. */
  compactExcessMax: 0.2,
  /** A compaction tries to store so many bytes for each byte of other frames. Otherwise a large copy could end only after the disk is full. */
  compactSpeedMin: 2,
  /** A compaction catches up by at most so much. Otherwise it would run without pauses long after a large snapshot. */
  compactBehindBytesMax: 64 * 2 ** 20,
  /** To catch up, a compaction stores parts for so long without a break. */
  compactSliceMs: 3,
  /** A compaction catches up only while fewer bytes wait for the disk. That slows followers down, and leaves room for leaders. */
  compactWaitingBytesMax: 6 * 2 ** 20,
} as const;

/** The memory of a volume: waiting frames, one more entry, and the buffers of a write and of reads. */
export const volumeBytesMax = (valueBytesMax: number): number =>
  limits.waitingBytesMax + valueBytesMax + 2 * limits.bufferBytes + limits.readBytes;
