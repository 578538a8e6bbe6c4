/**
 * Memory bounds for serving clients, in addition to the arena. `node/server/memory-budget.ts` subtracts
 * their sum from the memory limit, and the data threads enforce them.
 */
import { serverLimits } from './limits.ts';

/** Bounds for the whole node, in bytes. */
export interface ServingMemory {
  /** Idle RESP connections. */
  readonly connectionBytes: number;
  /**
   * Short incomplete commands, and short commands that wait for their shard. Long ones are in the
   * arena.
   */
  readonly inputBytes: number;
  /** Replies that clients have not read, or that wait for their commit. */
  readonly outputBytes: number;
  /** Messages of publish/subscribe that are not delivered yet. */
  readonly publicationBytes: number;
  /** Subscriptions of all clients, and the names of keys that they cache. */
  readonly subscriptionBytes: number;
  /** Ended subscriptions that the garbage collector has not freed yet. Only reserved if their room is configured. */
  readonly endedSubscriptionBytes: number;
  /** Idle gRPC connections. */
  readonly grpcConnectionBytes: number;
  /** gRPC calls in progress, with their requests and responses. */
  readonly callBytes: number;
  /** Copies of long gRPC messages that the garbage collector has not freed yet. */
  readonly copyBytes: number;
}

export interface ServingMemoryInput {
  /** Bytes that the whole process can use. */
  readonly memoryLimitBytes: number;
  readonly threads: number;
  readonly connectionsMax: number;
  /** Whether clients use TLS. */
  readonly usesTls: boolean;
  readonly keyBytesMax: number;
  readonly valueBytesMax: number;
  /** Room for the subscriptions of each thread. Default: a share of the limit. */
  readonly subscriptionMebibytes?: number | undefined;
}

/** Returns the number of RESP connections for which a node has reserved memory. */
export function reservedConnections(
  { connectionBytes }: Pick<ServingMemory, 'connectionBytes'>,
  usesTls: boolean,
): number {
  const { connectionBytes: plain, tlsConnectionBytes } = serverLimits;
  return Math.floor(connectionBytes / (usesTls ? tlsConnectionBytes : plain));
}

export function servingBounds(input: ServingMemoryInput): ServingMemory {
  const { memoryLimitBytes: limit, threads, connectionsMax, subscriptionMebibytes = 0 } = input;
  const configuredBytes = subscriptionMebibytes * 2 ** 20 * threads;
  const message = input.keyBytesMax + input.valueBytesMax + serverLimits.commandOverheadBytes;
  const share = (part: number, mostOfThread: number): number =>
    Math.floor(Math.min(limit * part, mostOfThread * threads));
  return {
    connectionBytes: input.usesTls
      ? Math.floor(
          Math.min(
            limit * serverLimits.tlsConnectionShare,
            connectionsMax * serverLimits.tlsConnectionBytes,
          ),
        )
      : connectionsMax * serverLimits.connectionBytes,
    inputBytes: share(serverLimits.inputShare, serverLimits.inputBytesMax),
    outputBytes: share(serverLimits.outputShare, serverLimits.outputBytesMax),
    publicationBytes: share(serverLimits.publicationShare, serverLimits.publicationBytesMax),
    subscriptionBytes:
      configuredBytes || share(serverLimits.subscriptionShare, serverLimits.subscriptionBytesMax),
    endedSubscriptionBytes: configuredBytes * (serverLimits.heapGrowthMax - 1),
    grpcConnectionBytes: Math.floor(
      Math.min(
        limit * serverLimits.grpcConnectionShare,
        serverLimits.grpcConnectionsMax * serverLimits.grpcConnectionBytes,
      ),
    ),
    // The longest request and the longest response fit at the same time, however small the node is.
    callBytes: Math.floor(
      Math.max(Math.min(limit * serverLimits.callShare, serverLimits.callBytesMax), 2 * message),
    ),
    copyBytes: serverLimits.messageCopies * message,
  };
}
