/**
 * Combines `readinessOf` with the results of earlier probes. A node that was in sync once stays ready.
 *
 * After a restart of all nodes, one shard can wait for a disk or a person. That must not keep all pods out of the
 * Service, so a node is provisionally ready without this shard. It must catch up soon after the shard continues,
 * because the operator only repairs pods that are not ready.
 */
import { type Member, type ShardLeaseContent, sameMember } from '@r-db/proto/leases.ts';
import { limits } from './limits.ts';
import { type Readiness, type ReadinessInput, readinessOf } from './readiness.ts';

export class ReadinessHistory {
  #wasReady = false;
  /** When the node began to wait for its shards, monotonic milliseconds. */
  #sinceMs: number | undefined;
  #provisionalUntilMs = Number.NEGATIVE_INFINITY;

  /** Each probe calls this. `nowMs`: monotonic milliseconds. */
  judgeReadiness(present: Omit<ReadinessInput, 'wasReady'>, nowMs: number): Readiness {
    const input = { ...present, wasReady: this.#wasReady };
    const readiness = readinessOf(input);
    this.#wasReady ||= readiness.ready;
    if (this.#wasReady || !input.watchReady) return readiness;
    this.#sinceMs ??= nowMs;
    if (nowMs - this.#sinceMs >= limits.recoveryWaitMs && servesAllOthers(input)) {
      this.#provisionalUntilMs = nowMs + limits.recoveryCatchUpMs;
    }
    return nowMs < this.#provisionalUntilMs ? readinessOf({ ...input, wasReady: true }) : readiness;
  }
}

/** Whether the node serves some shards, and only lacks those that other nodes must recover. */
function servesAllOthers(input: ReadinessInput): boolean {
  const { assigned, self } = input;
  const others = [...assigned].filter(([, lease]) => lease && !needsOtherNodes(lease, self));
  const isServing = others.some(([, lease]) => lease?.inSync.some((one) => sameMember(one, self)));
  // Without volumes, the eviction of the next pod could take the last copy of a shard that has no Lease.
  const missingLeases = input.hasVolume ? [] : input.missingLeases;
  return isServing && readinessOf({ ...input, missingLeases, assigned: new Map(others) }).ready;
}

/** Whether the shard has no living leader, and this node can't change that. */
function needsOtherNodes({ inSync, recoverFrom }: ShardLeaseContent, self: Member): boolean {
  if (recoverFrom !== undefined) return recoverFrom.node !== self.node;
  // A living leader would have removed the earlier process of this node. A single member recovers by itself.
  return (
    inSync.length > 1 && inSync.some((one) => one.node === self.node && !sameMember(one, self))
  );
}
