/**
 * Bounds of the recorded clients and of the checks, each with its reason. Names contain the unit.
 */

/**
 * Interval between two operations of a task over RESP. It is the resolution of a shard's
 * unavailability.
 */
export const respIntervalMs = 40;

/** A gRPC call costs ten times a RESP command, and the machine has other work. */
export const grpcIntervalMs = 100;

/**
 * After this time without an answer, a node is suspect. Meanwhile another process asks the other
 * nodes.
 */
export const stuckMs = 150;

/**
 * After this time, an operation over RESP is given up with an unknown outcome. It is longer than a
 * failover.
 */
export const attemptMs = 2_000;

/** An operation has certainly failed if no node accepted it in this time. */
export const operationMs = 3_000;

/** Limit for a new connection. Nothing answers through a cut network. */
export const connectMs = 500;

/** The address of a node is cached for this time. A new pod has another address. */
export const nameMs = 1_000;

/** Delay before another node is asked for the leader. */
export const askAgainMs = 20;

/** A node that refused a connection is not tried again for this time. A start takes longer. */
export const goneMs = 200;

/**
 * Operations of one task without an answer. After that, the task waits, because unknown outcomes
 * are expensive to check.
 */
export const outstandingMax = 3;

/** Timeout of the gRPC client, including retries. It is enough for a failover and two attempts without an answer. */
export const grpcTimeoutMs = 5_000;

/**
 * Keys of each kind in a shard. With more keys, each has fewer operations, so that its check stays
 * short.
 */
export const keysOfAKind = 2;

/** A node that ends can close a connection without a command for this time: docs/guarantees.md. */
export const idleMs = 1_000;

/** Final reads retry until every key has answered. This is longer than any failover. */
export const finalReadsMs = 30_000;

/** Steps of our own search for one key. A history of 1,000 operations takes a few thousand. */
export const stepsMax = 2_000_000;

/** Time limit of Porcupine for a whole history. It takes a second or two. */
export const judgeSeconds = 60;

/** Maximal length of a reply. Our clients write no longer values. */
export const replyBytesMax = 2 * 1024 * 1024;

if (stuckMs >= attemptMs) throw new RangeError('attemptMs must be longer than stuckMs');
if (connectMs >= operationMs || attemptMs >= operationMs) {
  throw new RangeError('operationMs must be long enough for more than one node');
}
