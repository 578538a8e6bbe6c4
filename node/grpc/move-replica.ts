/** Cluster.MoveReplica: checks a request, and passes it to the operator by the shard's Lease. */
import type {
  MoveReplicaRequest,
  MoveReplicaResponse,
} from '@r-db/proto/generated/rdb/v1/cluster.ts';
import { formatRequestedMove } from '@r-db/proto/requested-move.ts';
import { findShard } from '@r-db/proto/slot-ranges.ts';
import type { Topology } from '../runtime/topology.ts';
import { CallError } from './calls.ts';
import type { GrpcContext } from './grpc-context.ts';
import { operationError } from './status.ts';

export async function moveReplica(
  { topology, requestMove }: Pick<GrpcContext, 'topology' | 'requestMove'>,
  request: MoveReplicaRequest,
): Promise<MoveReplicaResponse> {
  const current = topology.current();
  const { shard, to } = request;
  const assigned = findShard(current?.shards ?? [], shard)?.assigned ?? [];
  const from = request.from || (assigned.length === 1 ? (assigned[0] ?? '') : '');
  const problem = moveProblem(current, { shard, from, to });
  if (problem !== undefined) throw new CallError(operationError('INVALID', problem));
  const failure = await requestMove({ shard, from, to });
  if (failure !== undefined) {
    // The API server can have stored the request without answering.
    const message = `the request to move shard ${shard} was not confirmed: ${failure}`;
    throw new CallError(operationError('OUTCOME_UNKNOWN', message));
  }
  return { assignment: assigned.map((node) => (node === from ? to : node)) };
}

/** Returns what is wrong with a request, and what would be right. */
function moveProblem(
  topology: Topology | undefined,
  { shard, from, to }: MoveReplicaRequest,
): string | undefined {
  if (topology === undefined) return 'this node does not know the topology yet';
  const known = findShard(topology.shards, shard);
  if (known === undefined) {
    return `there is no shard ${shard}: the shards are 0 to ${topology.shards.at(-1)?.shard}`;
  }
  const names = topology.nodes.map(({ name }) => name);
  const holders = known.assigned.join(', ');
  if (!names.includes(to)) return `there is no node "${to}": the nodes are ${names.join(', ')}`;
  if (from === '') {
    return `shard ${shard} has copies on ${holders}: name the one that moves`;
  }
  if (!known.assigned.includes(from)) {
    return `${from} has no copy of shard ${shard}: the copies are on ${holders}`;
  }
  if (known.assigned.includes(to)) {
    return `${to} already has a copy of shard ${shard}. To let it lead, transfer the leadership`;
  }
  if (known.requestedMove !== undefined) {
    const pending = formatRequestedMove(known.requestedMove);
    return `another move of shard ${shard} is requested (${pending}): wait for it`;
  }
  return undefined;
}
