/** Converts results of the engine to answers of the gRPC protocol. */
import type { OperationError } from '@r-db/proto/generated/rdb/v1/errors.ts';
import type { OperationResult as WireResult } from '@r-db/proto/generated/rdb/v1/key_value.ts';
import { unreachable } from '@r-db/proto/unreachable.ts';
import type { Operation, OperationResult } from '../engine/typed-operations.ts';
import { ParkReason } from '../engine/types.ts';
import type { GrpcContext } from './grpc-context.ts';
import { retryAfterMs } from './limits.ts';
import { notLeaderError } from './not-leader-error.ts';
import { operationError } from './status.ts';
import { writeVersion } from './tokens.ts';

const noBytes = new Uint8Array(0);

type Outcome = NonNullable<WireResult['outcome']>;

/** Converts one result. `result.status` is 'park' only for operations that have waited too long. */
export function toWireResult(
  context: GrpcContext,
  operation: Operation,
  result: OperationResult,
  details: { readonly generation: number; readonly stalenessMs: number | undefined },
): WireResult {
  const { kind } = operation;
  const isGone = result.status === 'condition-failed' && 'ifVersion' in operation;
  const failed = errorOfResult(
    context,
    isGone ? { ...result, status: 'version-mismatch' } : result,
  );
  if (failed !== undefined) return errorResult(failed);
  const found = result.status === 'ok';
  const version =
    result.version === undefined || !found
      ? noBytes
      : writeVersion({ generation: details.generation, version: result.version });
  return { outcome: outcomeOf(kind, result, { found, version, stalenessMs: details.stalenessMs }) };
}

export function errorResult(error: OperationError): WireResult {
  return { outcome: { $case: 'error', value: error } };
}

function outcomeOf(
  kind: Operation['kind'],
  result: OperationResult,
  {
    found,
    version,
    stalenessMs,
  }: { found: boolean; version: Uint8Array; stalenessMs: number | undefined },
): Outcome {
  const expiry = expiryOf(result);
  switch (kind) {
    case 'get': {
      const staleness = stalenessMs === undefined ? {} : { stalenessMs };
      return {
        $case: 'get',
        value: { found, value: result.value ?? noBytes, version, ...expiry, ...staleness },
      };
    }
    case 'set':
      return { $case: 'set', value: { applied: found, version } };
    case 'delete':
      return { $case: 'delete', value: { deleted: found } };
    case 'increment':
      return { $case: 'increment', value: { value: result.number ?? 0n, version } };
    case 'append':
      return { $case: 'append', value: { length: result.number ?? 0n, version } };
    case 'touch':
      return { $case: 'touch', value: { found, version, ...expiry } };
    default:
      return unreachable(kind);
  }
}

function expiryOf({ expireAtMs }: OperationResult): { expireAtMs?: bigint } {
  return expireAtMs === undefined ? {} : { expireAtMs };
}

function errorOfResult(context: GrpcContext, result: OperationResult): OperationError | undefined {
  switch (result.status) {
    case 'ok':
    case 'not-found':
    case 'condition-failed':
      return undefined;
    case 'version-mismatch':
      return operationError('VERSION_MISMATCH', 'the key has another version than if_version');
    case 'not-an-integer':
      return operationError('NOT_AN_INTEGER', 'the value is not a signed 64-bit integer');
    case 'wrong-type':
      return operationError('WRONG_TYPE', 'the key contains a collection, not a string');
    case 'overflow':
      return operationError('OVERFLOW', 'the sum would be outside the signed 64-bit integers');
    case 'out-of-memory':
      return operationError('OUT_OF_MEMORY', "the node's memory budget is used up");
    case 'too-large':
      return operationError('TOO_LARGE', 'the value would be longer than the limit of the node');
    case 'not-leader':
      return notLeaderError(context, result.shard);
    case 'not-enough-in-sync':
      return operationError(
        'NOT_ENOUGH_IN_SYNC',
        `shard ${result.shard} has fewer replicas in sync than minInSyncReplicas`,
        { retryAfterMs: retryAfterMs },
      );
    case 'park':
      return parkedTooLong(result);
    default:
      return unreachable(result.status);
  }
}

/** Explains why an operation that waited too long wasn't executed. */
function parkedTooLong({ reason, shard }: OperationResult): OperationError {
  const extras = { retryAfterMs: retryAfterMs };
  if (reason === ParkReason.Memory) {
    return operationError('OUT_OF_MEMORY', "the node's memory budget is used up");
  }
  return reason === ParkReason.NotServing
    ? operationError('NO_LEADER', `shard ${shard} is changing its leader`, extras)
    : operationError('OVERLOADED', `shard ${shard} is busy with other writes`, extras);
}
