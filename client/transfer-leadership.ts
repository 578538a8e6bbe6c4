/**
 * Transfers the leadership of a shard: sends the request to the leader, and follows the leader if
 * it changes.
 */
import { Metadata, type ServiceError } from '@grpc/grpc-js';
import type { TransferLeadershipResponse } from '@r-db/proto/generated/rdb/v1/cluster.ts';
import { leaderAddress } from './client-topology.ts';
import {
  backoffMsMax,
  backoffMsMin,
  handOverRetryMs,
  redirectsAtOnceMax,
  seedTimeoutMs,
} from './limits.ts';
import type { NodeChannel } from './node-channel.ts';
import { errorFromCall, isOutcomeUnknown, RdbError, retryPolicyOf } from './rdb-error.ts';
import { backoffMs, delay } from './retry-delay.ts';
import type { Router } from './router.ts';

export interface LeadershipTransfer {
  readonly shard: number;
  /** Name of the new leader. */
  readonly to: string;
}

/**
 * Returns the new epoch. Rejects with RdbError if the leader refuses or the time ends. A repeated
 * request does no harm, because the node then leads already.
 */
export async function transferLeadership(
  router: Router,
  transfer: LeadershipTransfer,
  { timeoutMs, signal }: { timeoutMs: number; signal: AbortSignal },
): Promise<number> {
  const startMs = performance.now();
  const endMs = startMs + timeoutMs;
  let redirects = 0;
  let hasLostAnswer = false;
  for (let attempt = 1; ; attempt++) {
    signal.throwIfAborted();
    const leftMs = Math.max(1, endMs - performance.now());
    try {
      const topology = router.topologyFollower.current;
      const address = topology && leaderAddress(topology, transfer.shard);
      if (address === undefined) {
        throw new RdbError('NO_LEADER', `shard ${transfer.shard} has no known leader`);
      }
      return await sendTransfer(router.channelTo(address), transfer, leftMs);
    } catch (thrown) {
      const error =
        thrown instanceof RdbError
          ? thrown
          : errorFromCall(thrown as ServiceError, { reads: true, sent: true });
      // The refusal of another attempt would hide that this one can still succeed.
      if (error.reason === 'OUTCOME_UNKNOWN') throw error;
      // `sendTransfer` throws RdbError only before it sends the request.
      hasLostAnswer ||=
        error !== thrown && (error.reason === 'UNAVAILABLE' || isOutcomeUnknown(error));
      if (error.leader !== undefined) router.topologyFollower.applyHint(error.leader);
      if (retryPolicyOf(error.reason) === 'elsewhere' && ++redirects <= redirectsAtOnceMax) {
        continue;
      }
      const range = { minMs: backoffMsMin, maxMs: backoffMsMax };
      const waitMs = Math.max(error.retryAfterMs ?? 0, backoffMs(attempt, range, Math.random));
      const isRefused = error.reason === 'SHARD_MOVING';
      // Report the reason of the refusal early instead of retrying until the deadline.
      const isFinal = isRefused && performance.now() - startMs >= handOverRetryMs;
      if (isFinal || !error.retryable || waitMs >= endMs - performance.now()) {
        if (!hasLostAnswer || isOutcomeUnknown(error)) throw error;
        const message = `an attempt had no answer, so the transfer can still happen: ${error.message}`;
        throw new RdbError('OUTCOME_UNKNOWN', message, { cause: error });
      }
      await delay(waitMs, signal);
    }
  }
}

async function sendTransfer(
  channel: NodeChannel,
  { shard, to }: LeadershipTransfer,
  leftMs: number,
): Promise<number> {
  try {
    await channel.waitUntilReady(Math.min(seedTimeoutMs, leftMs));
  } catch (error) {
    const message = error instanceof Error ? error.message : String(error);
    throw new RdbError('UNAVAILABLE', message, { cause: error });
  }
  const deadline = Date.now() + leftMs;
  const { epoch } = await new Promise<TransferLeadershipResponse>((resolve, reject) => {
    channel.cluster.transferLeadership(
      { shard, to },
      new Metadata(),
      { deadline },
      (error, response) => {
        if (error) reject(error);
        else resolve(response);
      },
    );
  });
  return Number(epoch);
}
