/** Errors of the client. There is one class; `reason` distinguishes the cases. */
import { type ServiceError, status } from '@grpc/grpc-js';
import {
  errorDomain,
  errorTable,
  isReasonName,
  type ReasonName,
  reasonName,
} from '@r-db/proto/error-table.ts';
import { ErrorInfo, RetryInfo } from '@r-db/proto/generated/google/rpc/error_details.ts';
import { Status } from '@r-db/proto/generated/google/rpc/status.ts';
import type { Address } from '@r-db/proto/generated/rdb/v1/common.ts';
import type { OperationError } from '@r-db/proto/generated/rdb/v1/errors.ts';
import { parseAddress } from './addresses.ts';

/** The reasons that nodes return (docs/errors.md), and those that only the client knows. */
export type Reason =
  | ReasonName
  /** No node was reachable. Nothing was done. */
  | 'UNAVAILABLE'
  /** The client is closed. */
  | 'CLOSED'
  /** The server does not know the call. It has another version, or is not a node of r_db. */
  | 'UNIMPLEMENTED'
  /** A bug in a node. Its log has the details. */
  | 'INTERNAL';

export interface LeaderAddress {
  readonly shard: number;
  readonly node: string;
  readonly grpc: Address | undefined;
}

export interface RdbErrorDetails {
  readonly retryAfterMs?: number;
  readonly leader?: LeaderAddress;
  readonly cause?: unknown;
  /** Whether the operation only reads. A read can be retried even if its outcome is unknown. */
  readonly reads?: boolean;
}

/** The error of a failed call. Decide by `reason`; the message is for people and can change. */
export class RdbError extends Error {
  override readonly name = 'RdbError';
  readonly reason: Reason;
  /**
   * Whether the same call can succeed later and is safe to repeat. The client has already retried
   * it until the deadline.
   */
  readonly retryable: boolean;
  /** Time to wait before a retry, in milliseconds, if the node gave one. */
  readonly retryAfterMs: number | undefined;
  /** The leader of the shard. Only with NOT_LEADER. */
  readonly leader: LeaderAddress | undefined;

  constructor(reason: Reason, message: string, details: RdbErrorDetails = {}) {
    super(`${reason}: ${message}`, 'cause' in details ? { cause: details.cause } : {});
    this.reason = reason;
    this.retryable = isRetryable(reason, details.reads ?? false);
    this.retryAfterMs = details.retryAfterMs;
    this.leader = details.leader;
  }
}

/** How the client handles a reason by itself. */
export function retryPolicyOf(reason: Reason): 'elsewhere' | 'backoff' | 'same-request' | 'never' {
  if (isReasonName(reason)) return errorTable[reason].retry;
  return reason === 'UNAVAILABLE' ? 'backoff' : 'never';
}

/** Whether the attempt that failed may have had an effect. */
export function isOutcomeUnknown({ reason }: RdbError): boolean {
  return reason === 'OUTCOME_UNKNOWN' || reason === 'DEADLINE_EXCEEDED' || reason === 'INTERNAL';
}

/** Converts the error of one operation in a batch. */
export function errorFromOperation(error: OperationError, reads: boolean): RdbError {
  const { reason, message, leader, retryAfterMs } = error;
  const name = reasonName(reason);
  if (name === undefined) return new RdbError('INTERNAL', `unknown reason ${reason}: ${message}`);
  return new RdbError(name, message, {
    reads,
    ...(retryAfterMs === undefined ? {} : { retryAfterMs }),
    ...(leader === undefined ? {} : { leader }),
  });
}

/**
 * Converts the error of a whole gRPC call. `sent` is true if the request may have reached the
 * node. If it may have, and the node gave no reason, the outcome of a write is unknown.
 */
export function errorFromCall(
  error: ServiceError,
  { reads, sent }: { reads: boolean; sent: boolean },
): RdbError {
  const parsed = parseErrorDetails(error);
  const details = { reads, cause: error, ...parsed?.details };
  if (parsed !== undefined) return new RdbError(parsed.reason, error.details, details);
  // grpc-js rejects long messages itself. Only the text of its error shows that.
  if (error.code === status.RESOURCE_EXHAUSTED && error.details.includes('larger than')) {
    return new RdbError('TOO_LARGE', error.details, details);
  }
  // It also sends nothing if a field has a wrong type or range.
  if (error.code === status.INTERNAL && error.details.startsWith('Request message serialization')) {
    return new RdbError('INVALID', error.details, details);
  }
  // grpc-js reports most resets as INTERNAL, although no node has sent that status.
  const isReset = error.code === status.INTERNAL && error.details.startsWith('Received RST_STREAM');
  switch (isReset ? status.UNAVAILABLE : error.code) {
    case status.UNIMPLEMENTED:
      return new RdbError('UNIMPLEMENTED', error.details, details);
    case status.DEADLINE_EXCEEDED:
      return new RdbError('DEADLINE_EXCEEDED', error.details, details);
    // The node cancelled the call, because it lacked memory for all concurrent requests.
    case status.RESOURCE_EXHAUSTED:
    case status.UNAVAILABLE:
    case status.CANCELLED:
    case status.UNKNOWN:
      if (reads || !sent) return new RdbError('UNAVAILABLE', error.details, details);
      return new RdbError('OUTCOME_UNKNOWN', `the connection broke: ${error.details}`, details);
    default:
      if (reads || !sent) return new RdbError('INTERNAL', error.details, details);
      return new RdbError('OUTCOME_UNKNOWN', error.details, details);
  }
}

function isRetryable(reason: Reason, reads: boolean): boolean {
  const retry = retryPolicyOf(reason);
  return retry === 'elsewhere' || retry === 'backoff' || (retry === 'same-request' && reads);
}

interface ParsedError {
  readonly reason: ReasonName;
  readonly details: { readonly retryAfterMs?: number; readonly leader?: LeaderAddress };
}

/**
 * Reads google.rpc.ErrorInfo and RetryInfo from the trailer; undefined if there is no reason of
 * r_db.
 */
function parseErrorDetails({ metadata }: ServiceError): ParsedError | undefined {
  const encoded = metadata?.get('grpc-status-details-bin')[0];
  if (!(encoded instanceof Uint8Array)) return undefined;
  const { details } = Status.decode(encoded);
  const value = (type: string) =>
    details.find(({ typeUrl }) => typeUrl.endsWith(`/google.rpc.${type}`))?.value;
  const infoBytes = value('ErrorInfo');
  const retryBytes = value('RetryInfo');
  if (infoBytes === undefined) return undefined;
  const { reason, domain, metadata: more } = ErrorInfo.decode(infoBytes);
  if (domain !== errorDomain || !isReasonName(reason)) return undefined;
  const delay = retryBytes && RetryInfo.decode(retryBytes).retryDelay;
  const grpc = more['grpc'] === undefined ? undefined : parseAddress(more['grpc']);
  const leader =
    more['leader'] === undefined
      ? undefined
      : { shard: Number(more['shard']), node: more['leader'], grpc };
  return {
    reason,
    details: {
      ...(delay ? { retryAfterMs: Number(delay.seconds) * 1000 + delay.nanos / 1e6 } : {}),
      ...(leader ? { leader } : {}),
    },
  };
}
