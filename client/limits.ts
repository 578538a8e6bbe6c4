/** Bounds of the client. The end of this file checks how they relate. */

import { sessionNumbersMax, sessionOffsetsMs } from '@r-db/proto/limits.ts';

const MiB = 1024 * 1024;

/**
 * Default time for a call including its retries. With less time, a slow failover becomes an error,
 * for example when a node hangs or a second node dies. With more time, callers learn late that a
 * shard is gone.
 */
export const timeoutMsDefault = 15_000;
/** Longest time that a timer of Node.js supports. */
export const timeoutMsMax = 2 ** 31 - 1;
/** Time until `connect` must have received a topology from one of the addresses. */
export const connectTimeoutMsDefault = 5_000;
/** Time for one address to answer before the client tries the next. */
export const seedTimeoutMs = 2_000;

/**
 * Operations in one Batch. More operations hardly reduce the cost of each, and delay the first
 * answer.
 */
export const batchOperationsMax = 512;
/** Bytes of keys and values in one Batch with several operations. The server allows 1 MiB. */
export const batchBytesMax = MiB;
/**
 * Batches in flight to one node. While all are in flight, operations wait, and the next batch is
 * larger.
 */
export const batchesPerNodeMax = 8;
/** Operations of a client without an answer. The client rejects more with OVERLOADED. */
export const operationsMax = 65_536;
/** Bytes of keys and values of these operations. */
export const operationBytesMax = 256 * MiB;

/**
 * Time for the first attempt of an operation that can be sent again. Each further attempt has twice
 * the time. With less time, busy nodes get all work twice. With more time, a node that hangs costs
 * more than its failover.
 */
export const attemptMsMin = 1_000;

/** An attempt with more time could outlast a failover, so the client looks for another leader while it waits. */
export const longAttemptMsMin = 2 * attemptMsMin;
/** Adds time for long or many values: bytes that even a slow network transfers in a millisecond. */
export const attemptBytesPerMs = 1_000;
/** Bytes of other operations that add time. With more, a call has no time for a second attempt. */
export const attemptSharedBytesMax = 10_000_000;
/**
 * The client replaces a topology stream that was silent for this time when an attempt gets no
 * answer.
 */
export const topologyDoubtMs = 1_000;

/** Ended sessions that a write survives if it certainly did not happen. After that it fails. */
export const sessionsEndedMax = 12;

/**
 * Redirects that an operation follows at once. Then it waits, because the nodes disagree about the
 * leader.
 */
export const redirectsAtOnceMax = 4;
/** Delay before the first retry. It doubles up to the maximum, with jitter. */
export const backoffMsMin = 10;
export const backoffMsMax = 500;

/**
 * Time during which the client repeats a hand-over that the leader refuses, because the leader may
 * soon learn that the node is in sync. The leader itself waits up to two seconds for the API
 * server, so a longer time would delay the error.
 */
export const handOverRetryMs = 1_000;

/** Time between two states of `rdb status --watch`. */
export const statusRefreshMs = 1_000;
/** Signals within this time count as one. Longer: a person must wait before a second Ctrl-C kills `rdb`. */
export const repeatedSignalMs = 2_000;

/** Delay before a connection is opened again: minimum and maximum. */
export const reconnectMsMin = 50;
export const reconnectMsMax = 2_000;
/**
 * Time after which the client abandons an attempt to connect, and resolves the name again. With
 * less, a slow network gets no connection. With more, a replaced pod is found later.
 */
export const connectAttemptMs = 4_000;
/**
 * Delay between a new topology and the connections to all nodes that lead a shard or can lead it
 * next. With these connections, the first call to a new leader is fast. With less delay, a command
 * line tool that needs one node connects to all. With more delay, a hand-over finds the client
 * without a connection.
 */
export const connectAheadMs = 50;
/**
 * Interval of keepalive pings on a silent connection, and time for the answer. Then the connection
 * is closed.
 */
export const keepaliveMs = 10_000;
export const keepaliveTimeoutMs = 5_000;
/**
 * Bytes that a node can send on a connection before the client reads them (flow control of HTTP/2).
 * With the default of 64 KiB, a megabyte needs 16 round trips, and other answers wait behind it.
 * With more, the answer to a keepalive ping could be too late on a slow network.
 */
export const receiveWindowBytes = MiB;

const relations: readonly [boolean, string][] = [
  [batchOperationsMax <= 4096, 'the server takes 4096 operations in a batch'],
  [batchBytesMax <= MiB, 'the server takes 1 MiB in a batch'],
  [batchOperationsMax * batchesPerNodeMax <= operationsMax, 'a client can use all batches'],
  [backoffMsMin < backoffMsMax && backoffMsMax < timeoutMsDefault, 'a call retries several times'],
  [attemptMsMin * 7 < timeoutMsDefault, 'a call survives three attempts without an answer'],
  [batchOperationsMax <= sessionNumbersMax, 'a session takes a batch'],
  [sessionOffsetsMs.length <= sessionsEndedMax, 'a write can try every offset of a session'],
  [seedTimeoutMs < connectTimeoutMsDefault, 'connect tries more than one address'],
  [keepaliveTimeoutMs < keepaliveMs, 'keepalive pings must not overlap'],
];
for (const [holds, what] of relations) if (!holds) throw new Error(`limits.ts: ${what}`);
