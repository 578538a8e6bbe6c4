/** Bounds of the agent. Each has its unit in its name and its reason in its comment. */

import { nodeLeaseDurationSeconds, nodeLeaseRenewMs } from '@r-db/proto/leases.ts';

export const limits = {
  /**
   * Time between renewals of the node's Lease. This small write is the only cost of an idle node.
   */
  renewMs: nodeLeaseRenewMs,
  /**
   * The random part of that time. It prevents nodes that started together from writing together.
   */
  renewJitter: 0.2,
  /**
   * First and longest wait after a failed request. The longest wait bounds the recovery time after
   * an outage.
   */
  retryFirstMs: 250,
  retryMostMs: 10_000,
  /**
   * Time between checks for a node Lease that does not exist yet, because the operator has still to
   * create it.
   */
  missingMs: 500,
  /**
   * Changes within this time lead to one new topology, because a failover changes many shards at
   * once.
   */
  topologyBatchMs: 5,
  /**
   * Part of the main thread's time for new topologies while many Leases change, and the longest pause
   * between two. With 1,024 shards, each takes milliseconds, and requests of shards must not wait.
   */
  topologyTimeShare: 0.05,
  topologyBatchMostMs: 500,
  /** First and longest wait before the nodes are listed again while some addresses are unknown. */
  nodesFirstMs: 250,
  nodesMostMs: 30_000,
  /**
   * Time that the replication home has to report its replicas. Less than the 2 s after which the
   * operator asks again.
   */
  questionTimeoutMs: 1_500,
  /** Simultaneous queries to the replication home. One operator sends one at a time. */
  questionsMax: 16,
  /**
   * After this time, a shard that only other nodes can recover no longer delays the readiness. Shorter: a node is
   * ready before it has joined an ordinary recovery. Longer: one shard keeps clients from all others.
   */
  recoveryWaitMs: 20_000,
  /** The time in which it must then copy that shard. Shorter: the Service becomes empty. Longer: a repair begins later. */
  recoveryCatchUpMs: 180_000,
  /** Time between checks for isolation. A node that reaches a leader is ready again after it. */
  isolationCheckMs: 1_000,
  /** A node stays ready at least this long without a leader, so new connections don't count. */
  isolatedAfterMs: 5_000,
  /** A node that reaches no leader reads the node Leases of this many leaders, with this pause. */
  witnessesMax: 3,
  witnessReadMs: 2_000,
  /** After this many reads without a renewal, those Leases have expired. */
  witnessReadsMax: 30,
  /** A shutdown that takes longer logs what it waits for. Hand-overs normally take milliseconds. */
  slowShutdownMs: 10_000,
  /**
   * Remembered earlier starts of this pod. If a pod crashes more often in a row, the operator
   * resets its shards.
   */
  endedMax: 32,
} as const;

if (2 * limits.renewMs > nodeLeaseDurationSeconds * 1_000) {
  throw new Error('a node Lease must outlive a renewal that fails once');
}
