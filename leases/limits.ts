/** Bounds of this package. Each name has the unit, and each comment the reason. */

/**
 * Default time for a request to the store. With less time, requests fail that a busy API server
 * would still answer, and leave a compare-and-set unresolved. With more time, a shard stays in
 * doubt for longer.
 */
export const requestTimeoutMs = 5_000;

/** Size of a Lease in a list or a watch, counted as in `ObjectBound`. The operator caches no larger one either. */
export const leaseBytesMax = 256 * 1024;

/**
 * Changes that the store in memory keeps, so that tests can read old states by lists and watches.
 */
export const memoryHistoryChangesMax = 4_096;

/**
 * Bytes of one frame between processes. A list of 1,024 shard Leases takes about 2 MiB. If a peer
 * announces a longer frame, the connection is closed before any memory is allocated.
 */
export const channelFrameBytesMax = 16 * 1024 * 1024;

/** Requests of one client in flight: a campaign for every shard, and as many reads. */
export const channelRequestsMax = 4_096;

/**
 * Part of a request's time that the server leaves for the transfer of its answer. With a smaller
 * part, a busy client times out before the server can report that nothing was sent. With a larger
 * part, a slow store has less time.
 */
export const channelTimeoutMargin = 0.05;

/** Watches of one client. A node has two. */
export const channelWatchesMax = 64;

/**
 * Bytes that may wait for a slow client. Beyond this, its connection is closed, and the client
 * lists again. A process that hangs must not fill the memory of the server.
 */
export const channelQueuedBytesMax = 2 * channelFrameBytesMax;

/** Delays before a new connection. They double from the first to the last, with jitter. */
export const channelReconnectFirstMs = 20;
export const channelReconnectLastMs = 1_000;

/**
 * Interval at which the server of a channel sends the age of its watches. Clients compute their own
 * age from it.
 */
export const channelHeartbeatMs = 1_000;

/**
 * Messages to another thread without an acknowledgement. They are counted, because a MessagePort
 * does not report the length of its queue. The list of a large cluster has 1,024 Leases. One
 * acknowledgement covers several messages.
 */
export const portUnacknowledgedMax = 4_096;
export const portAcknowledgeEvery = 64;

if (portAcknowledgeEvery > portUnacknowledgedMax / 2) {
  throw new Error('a full port must still get acknowledgements');
}
