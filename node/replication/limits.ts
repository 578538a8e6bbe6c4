/** Bounds of the shell around the replication cores. Each name contains its unit. */

const mebibyte = 1024 * 1024;

export const limits = {
  /**
   * Shares of the memory for messages between nodes. Above the first one, publishers wait. Above the second one, nodes
   * that take their bytes slowly lose messages of publish/subscribe. The rest remains for replication.
   */
  slowPublicationShare: 1 / 2,
  publicationShareMax: 3 / 4,
  /** Highest valid sequence. No shard reaches it, and all numbers up to it are exact. */
  sequenceMax: 2 ** 52,
  /**
   * Concurrent requests to the LeaseStore for all shards of a node. Without this limit, a node that
   * takes over hundreds of shards would overload the API server.
   */
  requestsInFlightMax: 16,
  /**
   * The same limit at the start of a burst. Lower: after the loss of a node, its shards wait for
   * each other, up to 0.1 s with a busy API server. Higher: each failover begins with more TLS
   * handshakes.
   */
  requestsInFlightFirst: 5,
  /**
   * Milliseconds without an answer after which the limit doubles. Longer: a dead connection delays
   * a failover.
   */
  requestsStepMs: 50,
  /**
   * Milliseconds during which campaigning shards share one read of the store. Longer: a failover
   * takes longer. Shorter: shards miss the shared read, because their timers differ slightly.
   */
  gatherReadsMs: 2,
  /** Milliseconds between two reads while the LeaseStore rejects connections at once. */
  storeProbeMs: 300,
  /**
   * Milliseconds without an answer after which another read is sent. The time doubles up to the
   * second value. Shorter: a slow API server gets more requests and connections. Longer: it takes
   * longer to replace a dead connection, and to notice that the network works again.
   */
  storeReadFirstMs: 250,
  storeReadMostMs: 2_000,
  /**
   * Concurrent reads of this kind. Lower: if all of them hang, the node notices nothing until they
   * time out after 5 s.
   */
  storeReadsInFlightMax: 5,
  /**
   * Batches in flight from which on other batches wait. Lower: quiet nodes answer later. Higher:
   * busy nodes send more frames.
   */
  roundBatchesMin: 4,
  /**
   * Longest time in milliseconds that such batches wait. Some followers answer late or not at all.
   */
  roundMs: 1,
  /**
   * Inputs of a shard that wait for an effect. From then on, messages of peers are dropped. Fewer: a short
   * wait costs a message, which comes again late. More: they fill the memory while a disk hangs.
   */
  waitingInputsMax: 64,
  /** Records that one event-loop turn frees. This takes about a millisecond. */
  dropRecordsMax: 2_000,
  /**
   * Milliseconds until a retry, when another thread or a lack of memory has prevented an action.
   */
  retryMs: 1,
  /**
   * How long an open batch waits for another data thread that has requested a turn. Shorter: it ends before
   * the event-loop turn of a busy thread. Longer: other writers wait longer if that thread has nothing to write.
   */
  threadTurnMsMax: 10,
  /**
   * Free bytes that every follower of a shard must have. Below the first value, the leader rejects
   * writes that need memory. It accepts them again from the second value on. Lower: more writes are
   * in flight when a follower is full. The values are close, so that a client that deletes a little
   * can write a little.
   */
  followerFreeBytesMin: 8 * mebibyte,
  followerFreeBytesAgain: 8.25 * mebibyte,
  /** The budget of a follower that hasn't reported one yet. More: leaders evict keys that fit into a small follower. */
  assumedBudgetBytes: 512 * mebibyte,
  /** Batches up to this size are always sent, and members accept them, because most of them delete data. */
  smallBatchBytes: mebibyte,
  /**
   * Bytes that every follower has in reserve for longer batches (`heapReserveParts` of the engine).
   */
  followerSpareBytes: 4 * mebibyte,
  /**
   * Share of the budget by which log entries can exceed it. Leaders reject writes earlier. Lower:
   * batches in flight to a full follower wait for deletions, and so do their clients.
   */
  entriesBeyondBudget: 1 / 8,
  /**
   * The same for parts of snapshots. A new node must be able to store the data of nodes that are
   * full, so this exceeds `bookkeepingBeyondBudget`. From 1/16 on, removals would find no memory.
   */
  cutsBeyondBudget: 3 / 64,
  /**
   * Steps of eviction for a full replica that installs no further part of its snapshot. Each takes about 5 % of the
   * shard. Fewer: a replica far beyond its budget gets no room. More: a broken one costs more keys.
   */
  snapshotEvictionStepsMax: 8,
  /**
   * Share of the budget that a nearly full node loads before it waits for compression again. Higher: a full cache
   * evicts more. Lower: more walks through all values.
   */
  loadStepShare: 1 / 256,
  /** The same for entries from the volume. The node can have been full during the whole log. */
  replayStepShare: 1 / 32,
  /** The same for bookkeeping, such as that of XREADGROUP: a quarter of the engine's reserve, as on leaders. */
  bookkeepingBeyondBudget: 1 / 32,
  /** The load of a follower leaves so many times the spare memory of eviction free. Early eviction can begin there. */
  loadKeptSpares: 2,
  /** It also leaves this much for the writes and snapshots of other shards. More: fewer full nodes can use their volume. */
  loadMarginBytes: 4 * mebibyte,
  /** It measures the memory after so many bytes of a shard. Fewer: millions of short entries load more slowly. */
  loadCheckBytes: 32 * 1024,
  /** Size of one part of a snapshot. Larger: fewer round trips, but longer event-loop turns. */
  cutBytes: 256 * 1024,
  /** Writes in one message of a backup, without the last entry. Smaller: backups keep up with fewer writes. */
  backupEntriesBytes: 512 * 1024,
  /**
   * A copy from a volume gives no versions in this range, because clients can know lost versions. No
   * shard writes so often in the time that a power failure can lose.
   */
  versionGap: 2n ** 30n,
  /**
   * Rate of all snapshots that a node sends, while clients keep its thread busy. Higher: faster
   * catch-up, but less time for clients.
   */
  cutBytesPerSecondMin: 22 * mebibyte,
  /** The same on an idle thread. It is above what a thread can send, and bounds only bursts. */
  cutBytesPerSecondMax: 1024 * mebibyte,
  /** Interval in milliseconds in which the rate follows the load. Shorter: it follows noise. */
  cutAdaptMs: 50,
  /**
   * The rate rises while the thread is busy for less than the first share of the time, and falls
   * above the second one. Higher: clients wait longer for their turn.
   */
  cutBusyShare: 0.75,
  cutBusyShareMax: 0.9,
  /**
   * The following bounds are a share of the memory limit, and a maximum. Applied log entries of all
   * shards, kept for followers. Smaller: a broken connection causes a snapshot more often.
   */
  logShare: 1 / 32,
  logBytesMax: 128 * mebibyte,
  /** Part of that bound which the shards divide equally, so that busy ones can't take the logs of others. */
  logGuaranteedShare: 1 / 4,
  /**
   * Sealed batches that are not resolved. Smaller: clients that write long values wait for each
   * other.
   */
  batchShare: 1 / 32,
  batchBytesMax: 128 * mebibyte,
  /** Frames to and from other nodes. Smaller: a slow follower more often gets its entries twice. */
  peerShare: 1 / 32,
  peerBytesMax: 128 * mebibyte,
  /** Unacknowledged parts of snapshots. Smaller: slower catch-up over slow networks. */
  cutShare: 1 / 128,
  cutsInFlightBytesMax: 16 * mebibyte,
  /** Client sessions with their answers. Smaller: clients that rarely write lose their sessions. */
  sessionShare: 1 / 64,
  sessionBytesMax: 64 * mebibyte,
  /**
   * Speed at which the expiry time follows the wall clock: 36 s per hour. Higher: a wrong clock
   * expires keys.
   */
  clockSlew: 0.01,
  /**
   * Difference in milliseconds between these two clocks that is logged. Synchronized clocks differ
   * less.
   */
  clockApartMs: 2_000,
  /** A leader's time that is further ahead than this is ignored, in milliseconds. */
  clockBelievedMs: 60_000,
  /**
   * Shards that a node hands over at the same time when it shuts down. More: each one waits longer
   * for the store, and serves nobody meanwhile. Fewer: a node with hundreds of shards needs seconds
   * more.
   */
  handOversAtOnce: 4,
  /**
   * Milliseconds after which the next hand-over begins, even if the current one has not finished.
   */
  handOverPatienceMs: 250,
  /** Share of a promise after which a node that shuts down repeats its request to be removed. */
  leavePromises: 0.2,
  /**
   * Milliseconds that the wall clock can gain on the monotonic clock between two heartbeats. A
   * larger gain means that the host was suspended. The value equals the margin of a default
   * promise. Lower: setting the wall clock breaks connections.
   */
  suspendedMs: 50,
  /**
   * Milliseconds for each shard of the node, between two heartbeats because of new leaderships. Longer:
   * a new leader waits longer for the promises that reads need. Shorter: a node that takes over
   * hundreds of shards spends most of its time on heartbeats.
   */
  heartbeatShardMs: 0.03,
  /**
   * Delay of a heartbeat in milliseconds that shows that this node got no processor time. Longer:
   * peers count as silent although this node could not read. Shorter: the shards are asked
   * needlessly.
   */
  stalledMs: 20,
  /**
   * Longest time in milliseconds between the readings of both clocks. After a longer time they
   * can't be compared.
   */
  clocksReadMs: 5,
  /**
   * Attempts to write a requested move into a Lease that others change at the same time. More would
   * only delay the error.
   */
  moveRequestAttempts: 4,
} as const;
