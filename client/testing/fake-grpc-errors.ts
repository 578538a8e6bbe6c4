/** Errors of gRPC calls, with google.rpc.ErrorInfo as real nodes send it. */
import { Metadata, status } from '@grpc/grpc-js';
import { errorTable, type ReasonName } from '@r-db/proto/error-table.ts';
import { ErrorInfo } from '@r-db/proto/generated/google/rpc/error_details.ts';
import { Status } from '@r-db/proto/generated/google/rpc/status.ts';
import type { OperationError } from '@r-db/proto/generated/rdb/v1/errors.ts';

/** The error of a refused transfer of leadership. */
export const handOverError = (message: string, reason: ReasonName = 'SHARD_MOVING'): Error =>
  withReason({ code: status[errorTable[reason].grpc], details: message, reason, metadata: {} });

/** An error with the address of the leader, if there is one. */
export function grpcError(
  code: number,
  details: string,
  { leader }: Partial<OperationError> = {},
): Error {
  if (leader?.grpc === undefined) {
    return Object.assign(new Error(details), { code, details, metadata: new Metadata() });
  }
  const { shard, node, grpc } = leader;
  const metadata = { shard: String(shard), leader: node, grpc: `${grpc.host}:${grpc.port}` };
  return withReason({ code, details, reason: 'NOT_LEADER', metadata });
}

function withReason(failure: {
  readonly code: number;
  readonly details: string;
  readonly reason: ReasonName;
  readonly metadata: Record<string, string>;
}): Error {
  const { code, details, reason, metadata: more } = failure;
  const info = ErrorInfo.encode({ reason, domain: 'rdb.dev', metadata: more }).finish();
  const any = { typeUrl: 'type.googleapis.com/google.rpc.ErrorInfo', value: info };
  const encoded = Status.encode({ code, message: details, details: [any] }).finish();
  const metadata = new Metadata();
  metadata.set('grpc-status-details-bin', Buffer.from(encoded));
  return Object.assign(new Error(details), { code, details, metadata });
}
