/** The service `rdb.v1.Cluster`. */
import type { ServerUnaryCall, ServerWritableStream } from '@grpc/grpc-js';
import type {
  ClusterServer,
  ShardStats,
  StatsResponse,
  TopologyRequest,
  TopologyResponse,
  TransferLeadershipRequest,
  TransferLeadershipResponse,
} from '@r-db/proto/generated/rdb/v1/cluster.ts';
import { findShard } from '@r-db/proto/slot-ranges.ts';
import { measureShard } from '../runtime/shard-memory.ts';
import type { Topology, TopologyShard } from '../runtime/topology.ts';
import { listenForAbort } from './abort-listeners.ts';
import { requireAdmin, requireUser } from './authorize.ts';
import { CallError, endWithError, unaryHandler, waitLimitOf, writeMessage } from './calls.ts';
import type { GrpcContext } from './grpc-context.ts';
import { holdCall } from './held-calls.ts';
import { handOverBeginShare, handOverMsMax } from './limits.ts';
import { moveReplica } from './move-replica.ts';
import { notLeaderError } from './not-leader-error.ts';
import { operationError } from './status.ts';
import { topologyMessage } from './topology-message.ts';

export function clusterService(
  context: GrpcContext,
  onFault: (fault: unknown) => void,
): ClusterServer {
  const { time } = context;
  return {
    topology: (call) => {
      streamTopology(context, call)
        .finally(holdCall(call))
        .catch((error: unknown) => endWithError(call, error, onFault));
    },
    stats: unaryHandler(async (call) => {
      requireUser(context, call);
      if (time.isOver) await time.nextTurn();
      return nodeStatistics(context);
    }, onFault),
    transferLeadership: unaryHandler(async (call) => {
      requireAdmin(context, call);
      return await transferLeadership(context, call);
    }, onFault),
    moveReplica: unaryHandler(async (call) => {
      requireAdmin(context, call);
      return await moveReplica(context, call.request);
    }, onFault),
  };
}

/**
 * Sends the topology, and then its changes. A slow client gets fewer and larger changes. The call
 * ends when the node shuts down.
 */
async function streamTopology(
  context: GrpcContext,
  call: ServerWritableStream<TopologyRequest, TopologyResponse>,
): Promise<void> {
  requireUser(context, call);
  let sent: Topology | undefined;
  let wake = (): void => undefined;
  const unsubscribe = context.topology.subscribe(() => wake());
  const wakeUp = (): void => wake();
  call.once('cancelled', wakeUp);
  const stopListening = listenForAbort(context.closing, wakeUp);
  // This function ends before the client reads, which frees the objects of the message.
  const sendChange = (current: Topology): Promise<boolean> | boolean => {
    const message = topologyMessage(context, current, sent);
    return message === undefined || writeMessage(call, message);
  };
  try {
    while (!call.cancelled && !context.closing.aborted) {
      const changed = new Promise<void>((resolve) => {
        wake = resolve;
      });
      const current = context.topology.current();
      if (current !== undefined && current !== sent) {
        // All clients get a change at the same moment, which can take longer than a turn should.
        if (context.time.isOver) await context.time.nextTurn();
        requireUser(context, call);
        if (!(await sendChange(current))) return;
        sent = current;
        continue;
      }
      await changed;
    }
    call.end();
  } finally {
    unsubscribe();
    stopListening();
  }
}

/**
 * Answers when the topology shows the new leader. Throws CallError if that node doesn't lead in time.
 */
async function transferLeadership(
  context: GrpcContext,
  call: ServerUnaryCall<TransferLeadershipRequest, TransferLeadershipResponse>,
): Promise<TransferLeadershipResponse> {
  const { topology, engine, identity, handOver, clock } = context;
  const { shard, to } = call.request;
  const before = shardOf(context, shard);
  if (before === undefined && !engine.shardNumbers().includes(shard)) {
    throw new CallError(operationError('INVALID', `there is no shard ${shard}`));
  }
  if (before?.leader !== identity.node) throw new CallError(notLeaderError(context, shard));
  if (to === identity.node) {
    // After a failover or a recovery, this node leads only until the preferred one returns.
    keepLeader(context, { shard, to });
    return { epoch: BigInt(before.epoch) };
  }
  const leftMs = waitLimitOf(call, clock).deadlineMs - clock.monotonicMs();
  const forMs = Math.max(0, Math.min(handOverMsMax, leftMs));
  const done = Promise.withResolvers<number>();
  const unsubscribe = topology.subscribe(() => {
    const now = shardOf(context, shard);
    // A failover can give the shard to a third node.
    if (now?.leader === to && now.epoch > before.epoch) done.resolve(now.epoch);
  });
  const timer = setTimeout(() => {
    const message = `shard ${shard} is not led by ${to} after ${Math.round(forMs)} ms: is it in sync?`;
    // The hand-over can have begun, and can still succeed.
    done.reject(new CallError(operationError('OUTCOME_UNKNOWN', message)));
  }, forMs);
  try {
    const withinMs = forMs * handOverBeginShare;
    const refusal = await Promise.race([handOver({ shard, node: to, withinMs }), done.promise]);
    if (typeof refusal === 'object') {
      throw new CallError(operationError(refusal.reason, refusal.message));
    }
    const epoch = BigInt(await done.promise);
    keepLeader(context, { shard, to });
    return { epoch };
  } finally {
    clearTimeout(timer);
    unsubscribe();
  }
}

/**
 * Requests that the operator makes the new leader the preferred one. Otherwise the leadership would
 * return after half a minute. The answer doesn't wait for it.
 */
function keepLeader(context: GrpcContext, { shard, to }: TransferLeadershipRequest): void {
  const assigned = shardOf(context, shard)?.assigned ?? [];
  const [from] = assigned;
  // A node outside the assignment loses its copy soon.
  if (from === undefined || from === to || !assigned.includes(to)) return;
  void context.requestMove({ shard, from, to });
}

function shardOf({ topology }: GrpcContext, shard: number): TopologyShard | undefined {
  return findShard(topology.current()?.shards ?? [], shard);
}

function nodeStatistics(context: GrpcContext): StatsResponse {
  const { engine, identity, figures } = context;
  const { budget, used, records, index, buffers } = engine.memoryStatistics();
  const { uptimeMs, connections, anyPort } = figures();
  return {
    node: identity.node,
    incarnation: identity.incarnation,
    version: identity.version,
    uptimeMs: BigInt(Math.floor(uptimeMs)),
    memory: {
      budget: BigInt(budget),
      used: BigInt(used),
      records: BigInt(records),
      index: BigInt(index),
      buffers: BigInt(buffers),
    },
    shards: engine
      .shardNumbers()
      .map((shard) => shardStatistics(context, shard))
      .filter((one) => one !== undefined),
    connections,
    expiredKeys: BigInt(engine.expiredKeys()),
    anyPort,
  };
}

/**
 * Returns undefined if this node has no replica of the shard. A follower reports the newest epoch
 * that it knows, not that of its last applied entry.
 */
function shardStatistics(context: GrpcContext, shard: number): ShardStats | undefined {
  const { engine, identity } = context;
  const serving = engine.serving(shard);
  const leader = serving.role === 'leader';
  const known = shardOf(context, shard);
  // A copy that catches up has figures, too: they show its progress.
  const isHeld =
    known?.followers.includes(identity.node) || known?.assigned.includes(identity.node);
  const held = leader ? serving : isHeld ? known : undefined;
  if (held === undefined) return undefined;
  const { keys, bytes } = measureShard(engine, shard);
  const { sequence } = engine.shardStatistics(shard);
  return {
    shard,
    leader,
    epoch: BigInt(held.epoch),
    generation: BigInt(held.generation),
    sequence,
    keys: BigInt(keys),
    bytes: BigInt(bytes),
  };
}
