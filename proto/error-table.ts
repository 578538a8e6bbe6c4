/**
 * All reasons why an operation can fail, with their status codes and the reaction of a client.
 * docs/errors.md shows this table, and a test compares the two.
 */
import { ErrorReason } from './generated/rdb/v1/errors.ts';

/** Domain of `google.rpc.ErrorInfo`. */
export const errorDomain = 'rdb.dev';

export type ReasonName = Exclude<keyof typeof ErrorReason, 'UNSPECIFIED'>;

/** How a client reacts to an error without asking its caller. */
export type Retry =
  /** Send the request to the node that the error names, at once. Nothing was done. */
  | 'elsewhere'
  /** Wait, longer each time, then send the request again. Nothing was done. */
  | 'backoff'
  /**
   * A write may have happened. Send it again only with the same request ID, or if it may happen
   * twice.
   */
  | 'same-request'
  /**
   * Report the error to the caller. The request fails again until something changes, or the caller
   * must decide.
   */
  | 'never';

export interface ErrorRow {
  /** Name of a gRPC status code. */
  readonly grpc: GrpcCode;
  /** First word of the RESP error. Several if commands differ, none if RESP has no such error. */
  readonly resp: readonly string[];
  readonly retry: Retry;
  readonly meaning: string;
  readonly advice: string;
}

export type GrpcCode =
  | 'FAILED_PRECONDITION'
  | 'UNAVAILABLE'
  | 'ABORTED'
  | 'DEADLINE_EXCEEDED'
  | 'RESOURCE_EXHAUSTED'
  | 'INVALID_ARGUMENT'
  | 'OUT_OF_RANGE'
  | 'UNAUTHENTICATED'
  | 'PERMISSION_DENIED'
  | 'DATA_LOSS';

export const errorTable: Readonly<Record<ReasonName, ErrorRow>> = {
  NOT_LEADER: {
    grpc: 'FAILED_PRECONDITION',
    resp: ['MOVED'],
    retry: 'elsewhere',
    meaning: "Another node leads the key's shard; the error names it.",
    advice: 'Follow the address at once. Cluster clients do so by themselves.',
  },
  NO_LEADER: {
    grpc: 'UNAVAILABLE',
    resp: ['CLUSTERDOWN'],
    retry: 'backoff',
    meaning: 'No node leads the shard now, or this node does not know the leader yet.',
    advice:
      'Retry with growing delays. If the error lasts, see `rdb shards` and `kubectl get leases`.',
  },
  NOT_ENOUGH_IN_SYNC: {
    grpc: 'UNAVAILABLE',
    resp: ['NOREPLICAS'],
    retry: 'backoff',
    meaning: 'Fewer replicas than `minInSyncReplicas` are in sync. Nothing was written.',
    advice: 'Retry with growing delays. Look for nodes that are not Ready.',
  },
  SHARD_MOVING: {
    grpc: 'UNAVAILABLE',
    resp: ['TRYAGAIN'],
    retry: 'backoff',
    meaning:
      'The leadership of the shard is being transferred, or can not be transferred now. Nothing was done.',
    advice:
      'Retry: a hand-over takes milliseconds. For `rdb lead`, the message has the reason of the refusal.',
  },
  OUTCOME_UNKNOWN: {
    grpc: 'ABORTED',
    resp: ['UNKNOWN'],
    retry: 'same-request',
    meaning: 'The write may or may not have happened. RESP also closes the connection.',
    advice: 'Read the key, or send the write again if it may happen twice.',
  },
  DEADLINE_EXCEEDED: {
    grpc: 'DEADLINE_EXCEEDED',
    resp: ['UNKNOWN'],
    retry: 'same-request',
    meaning: 'The deadline passed. A write may or may not have happened.',
    advice: 'Allow more time, or find out with `rdb status` why the cluster is slow.',
  },
  OUT_OF_MEMORY: {
    grpc: 'RESOURCE_EXHAUSTED',
    resp: ['OOM'],
    retry: 'never',
    meaning:
      'A node with a copy of the shard has no memory left for the write. Nothing was written.',
    advice:
      'Delete keys, let them expire, give the pods more memory, or add nodes. Then retry: after a large deletion, writes can still fail for some 100 ms.',
  },
  TOO_LARGE: {
    grpc: 'INVALID_ARGUMENT',
    resp: ['ERR'],
    retry: 'never',
    meaning: 'A key, value, batch or message exceeds its limit. The message names the limit.',
    advice: 'Split it. docs/client.md lists the limits.',
  },
  INVALID: {
    grpc: 'INVALID_ARGUMENT',
    resp: ['ERR'],
    retry: 'never',
    meaning: 'The request is invalid. The message names the field and the valid values.',
    advice: 'Correct the call.',
  },
  VERSION_MISMATCH: {
    grpc: 'FAILED_PRECONDITION',
    resp: [],
    retry: 'never',
    meaning: 'The key has another version than the write requires. Nothing was written.',
    advice: 'Read the key again, and decide with the new value.',
  },
  NOT_AN_INTEGER: {
    grpc: 'FAILED_PRECONDITION',
    resp: ['ERR'],
    retry: 'never',
    meaning: 'The value is not a signed 64-bit integer. Nothing was written.',
    advice: 'Store an integer first.',
  },
  WRONG_TYPE: {
    grpc: 'FAILED_PRECONDITION',
    resp: ['WRONGTYPE'],
    retry: 'never',
    meaning: 'The key contains a collection, such as a hash, and the call needs a string.',
    advice: 'Use the Redis commands for its type, or another key.',
  },
  OVERFLOW: {
    grpc: 'OUT_OF_RANGE',
    resp: ['ERR'],
    retry: 'never',
    meaning: 'The sum exceeds a signed 64-bit integer. Nothing was written.',
    advice: 'Start a new counter.',
  },
  UNAUTHENTICATED: {
    grpc: 'UNAUTHENTICATED',
    resp: ['NOAUTH', 'WRONGPASS'],
    retry: 'never',
    meaning: 'The client has not logged in, or its name or password is wrong.',
    advice: 'Send the name and the password of a user (docs/security.md).',
  },
  PERMISSION_DENIED: {
    grpc: 'PERMISSION_DENIED',
    resp: ['NOPERM'],
    retry: 'never',
    meaning: 'The user has no right to run this command or to access this key.',
    advice: 'Use another user, or change its rights in the `RDbCluster`.',
  },
  CROSS_SLOT: {
    grpc: 'INVALID_ARGUMENT',
    resp: ['CROSSSLOT'],
    retry: 'never',
    meaning: 'The command needs all its keys in one slot, but they are in several.',
    advice:
      'Give the keys a common hash tag, such as `{user1}name`, or use a gRPC batch, which has no such limit.',
  },
  OVERLOADED: {
    grpc: 'RESOURCE_EXHAUSTED',
    resp: ['BUSY'],
    retry: 'backoff',
    meaning: 'A bounded queue or answer of the node is full. The operation was not executed.',
    advice: 'Retry after the delay in the error, with fewer operations at once.',
  },
  SESSION_ENDED: {
    grpc: 'FAILED_PRECONDITION',
    resp: [],
    retry: 'never',
    meaning:
      'The session of the request ID has ended. The outcome of the write is no longer known.',
    advice: 'Read the key, and start a new session.',
  },
  GENERATION_CHANGED: {
    grpc: 'DATA_LOSS',
    resp: [],
    retry: 'never',
    meaning: 'The shard restarted after the version or token was created, empty or from a volume.',
    advice: 'Discard what you derived from the old data, and restart the scan.',
  },
  WATCH_GAP: {
    grpc: 'DATA_LOSS',
    resp: [],
    retry: 'never',
    meaning: 'Changes since the resume token are no longer available. Reserved for Watch.',
    advice: 'Read the keys again, then watch from now on.',
  },
};

const reasonNames = new Map<number, ReasonName>(
  (Object.keys(errorTable) as ReasonName[]).map((name) => [ErrorReason[name], name]),
);

/** Returns the name of a reason; undefined if this version does not know it. */
export function reasonName(reason: number): ReasonName | undefined {
  return reasonNames.get(reason);
}

export function isReasonName(text: string): text is ReasonName {
  return Object.hasOwn(errorTable, text);
}
